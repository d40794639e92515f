{{- if (.Values.serviceMonitor).enabled }}
{{- $monitor := .Values.serviceMonitor }}
{{- $name := include "blumfeld.name" . }}
{{- $user := $monitor.user | default "prometheus" }}{{/* the console password works with any name */ -}}
# A ServiceMonitor can read the user name only from a Secret.
apiVersion: v1
kind: Secret
metadata: {{- include "blumfeld.metadata" (dict "root" . "suffix" "-metrics") | nindent 2 }}
data:
  username: {{ b64enc $user | quote }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {{- include "blumfeld.metadata" (dict "root" . "labels" $monitor.labels) | nindent 2 }}
spec:
  selector:
    matchLabels: {{- include "blumfeld.selector" . | nindent 6 }}
      app.kubernetes.io/component: pods
  endpoints:
    - port: kafka
      {{- with $monitor.interval }}
      interval: {{ quote . }}
      {{- end }}
      relabelings: # the alerts tell clusters apart by their job
        - { action: replace, targetLabel: job, replacement: "{{ include "blumfeld.namespace" . }}/{{ $name }}" }
      basicAuth:
        username: { name: {{ $name }}-metrics, key: username }
        {{- if .Values.users.secret }}
        password: { name: {{ quote .Values.users.secret }}, key: {{ quote $user }} }
        {{- else }}
        password: { name: {{ include "blumfeld.secret" . | quote }}, key: console-password }
        {{- end }}
      {{- with .Values.tls }}{{ if .secret }}
      scheme: https
      {{- $tls := dict "serverName" (include "blumfeld.host" $) }}
      {{- if .truststore }}{{ $_ := set $tls "ca" (dict "secret" (dict "name" .secret "key" .truststore)) }}{{ end }}
      {{- range $key, $value := $monitor.tlsConfig }}{{ $_ := set $tls $key $value }}{{ end }}
      tlsConfig: {{ toJson $tls }}
      {{- end }}{{ end }}
{{- end }}
