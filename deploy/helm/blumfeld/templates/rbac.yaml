{{- if include "blumfeld.rbac" . }}
{{- $name := include "blumfeld.name" . }}
{{- /* Kept, because terminating pods need it after a rollback to a chart that lacks it, and during an uninstallation. */}}
{{- $metadata := dict "root" . "suffix" "-scale" "annotations" (dict "helm.sh/resource-policy" "keep") -}}
# Lets a terminating pod find out whether it will be replaced. The scale subresource reveals only the number of pods.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- include "blumfeld.metadata" $metadata | nindent 2 }}
rules:
  - { apiGroups: [apps], resources: [statefulsets/scale], resourceNames: [{{ quote $name }}], verbs: [get] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- include "blumfeld.metadata" $metadata | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-scale }
subjects:
  - kind: ServiceAccount
    name: {{ include "blumfeld.serviceAccount" . | quote }}
    namespace: {{ include "blumfeld.namespace" . | quote }}
{{- end }}
