{{- include "blumfeld.check" . }}
{{- include "blumfeld.checkUpgrade" . }}
{{- $pod := include "blumfeld.pod" . }}
{{- $size := .Values.replicas | default (include "blumfeld.lastSize" .) | toString }}
{{- $annotations := dict "blumfeld/pods" (sha256sum $pod) "blumfeld/size" $size }}
{{- with include "blumfeld.legacyImage" . }}{{ $_ := set $annotations "blumfeld/legacy-image" . }}{{ end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "blumfeld.metadata" (dict "root" . "annotations" $annotations) | nindent 2 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ include "blumfeld.name" . }}-pods
  podManagementPolicy: Parallel # no pod becomes ready before a majority of the voters runs
  selector:
    matchLabels: {{- include "blumfeld.selector" . | nindent 6 }}
  template: {{- $pod | nindent 4 }}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: {{ .Values.storage.size }} } }
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "blumfeld.metadata" (dict "root" .) | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "blumfeld.selector" . | nindent 6 }}
