{{- /* Rendered manifests omit this hook, because kubectl would apply it as an ordinary, immutable pod. */}}
{{- if include "blumfeld.connected" . }}
{{- $labels := include "blumfeld.toolSelector" . | fromYaml }}
{{- $hook := dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation" }}
{{- $volumes := include "blumfeld.clientVolumes" . | fromYaml -}}
# Passes if a client can connect through the Service, and the cluster is healthy.
apiVersion: v1
kind: Pod
metadata: {{- include "blumfeld.metadata" (dict "root" . "suffix" "-test" "labels" $labels "annotations" $hook) | nindent 2 }}
spec:
  restartPolicy: Never
  {{- with .Values.serviceAccountName }}
  serviceAccountName: {{ quote . }}
  {{- end }}
  {{- include "blumfeld.podSettings" . | nindent 2 }}
  containers:
    - name: status
      {{- include "blumfeld.containerSettings" . | nindent 6 }}
      resources: {{ include "blumfeld.toolResources" . }}
      command: [blumfeld, cluster, status]
      args:
        - --brokers={{ include "blumfeld.host" . }}:9092
        - --command-config=/etc/blumfeld/config/client.properties
      env: [{ name: POD_NAME, value: unused }] # client.properties refers to it
      volumeMounts:
        {{- range $key, $_ := $volumes }}
        - { name: {{ $key }}, mountPath: /etc/blumfeld/{{ $key }}, readOnly: true }
        {{- end }}
  volumes:
    {{- range $key, $source := $volumes }}
    - {{ set $source "name" $key | toJson }}
    {{- end }}
{{- end }}
