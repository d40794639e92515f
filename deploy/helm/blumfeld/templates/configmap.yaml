{{- $name := (include "blumfeld.name" .) }}
{{- $domain := include "blumfeld.domain" . }}
{{- $first := printf "%s-0.%s:9092" $name $domain }}
{{- $any := printf "%s:9092" (include "blumfeld.host" .) -}}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "blumfeld.metadata" (dict "root" .) | nindent 2 }}
data:
  # Only a pod with the first address can begin a cluster. The Service leads to ready pods; the names work before any is ready.
  join: {{ ternary (list $first $any) (list $any $first) .Values.newCluster | join "," }},{{ $name }}-1.{{ $domain }}:9092,{{ $name }}-2.{{ $domain }}:9092
  {{- with .Values.outside }}{{ if .host }}
  {{- range $id := until (int (include "blumfeld.outsideCount" $)) }}
  outside-{{ $id }}: "{{ replace "{id}" (toString $id) $.Values.outside.host }}:{{ include "blumfeld.outsidePort" (list $.Values.outside $id) }}"
  {{- end }}
  {{- end }}{{ end }}
  stopped: {{ .Values.stopped | default list | toJson | quote }}
  {{- (.Files.Glob "scripts/*").AsConfig | nindent 2 }}
  # For commands in a pod, and for a terminating pod that drains its broker.
  client.properties: |
    config.providers=env,dir
    config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
    config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider
    bootstrap.servers=${env:POD_NAME}.{{ $domain }}:9092
    security.protocol={{ include "blumfeld.protocol" . }}
    {{- if and .Values.tls.secret .Values.tls.truststore }}
    ssl.truststore.location=/etc/blumfeld/tls/{{ .Values.tls.truststore }}
    {{- end }}
    {{- if .Values.users.secret }}
    {{- $admin := first .Values.users.admins }}
    sasl.mechanism=SCRAM-SHA-512
    sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="{{ $admin }}" password="${dir:/etc/blumfeld/users:{{ $admin }}}";
    {{- end }}
