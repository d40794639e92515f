{{- /* The properties that the chart manages, as YAML. Kubernetes replaces $(…), and the broker ${…}. */}}
{{- define "blumfeld.properties" -}}
{{- $protocol := include "blumfeld.protocol" . -}}
{{- $outside := .Values.outside.host -}}
node.id: $(POD_INDEX)
broker.rack: $(POD_ZONE)
log.dirs: /var/lib/kafka/data
listeners: INSIDE://:9092{{ if $outside }},OUTSIDE://:9094{{ end }}
advertised.listeners: INSIDE://$(POD_NAME).{{ include "blumfeld.domain" . }}:9092{{ if $outside }},OUTSIDE://${dir:/etc/blumfeld/config:outside-$(POD_INDEX)}{{ end }}
listener.security.protocol.map: INSIDE:{{ $protocol }},OUTSIDE:{{ $protocol }}
inter.broker.listener.name: INSIDE
blumfeld.console.hosts: {{ include "blumfeld.httpHosts" . }}
config.providers: dir
config.providers.dir.class: org.apache.kafka.common.config.provider.DirectoryConfigProvider
{{- with .Values.tls }}{{ if and .secret .keystore }}
ssl.keystore.location: /etc/blumfeld/tls/{{ .keystore }}
{{- else if .secret }}
ssl.keystore.type: PEM
ssl.keystore.key: ${dir:/etc/blumfeld/tls:tls.key}
ssl.keystore.certificate.chain: ${dir:/etc/blumfeld/tls:tls.crt}
{{- end }}{{ end }}
{{- with .Values.users }}{{ if .secret }}
sasl.enabled.mechanisms: SCRAM-SHA-512
sasl.mechanism.inter.broker.protocol: SCRAM-SHA-512
authorizer.class.name: org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users: User:{{ join ";User:" .admins }}
blumfeld.bootstrap.users: {{ range concat .admins .others | uniq }} SCRAM-SHA-512=[name={{ . }},password="${dir:/etc/blumfeld/users:{{ . }}}"]{{ end }}
{{- end }}{{ end }}
{{- end }}

{{- /* The properties that the value `properties` may override, as YAML. */}}
{{- define "blumfeld.defaultProperties" -}}
{{- if .Values.tls.secret }}
{{- /* Pods do not identify each other by this certificate, and one that is not reloaded would expire. */}}
ssl.allow.dn.changes: true
ssl.allow.san.changes: true
{{- end }}
{{- end }}

{{- /* Every name under which cluster DNS resolves a pod or its Services, and the value `consoleHosts`. */}}
{{- define "blumfeld.httpHosts" -}}
{{- $name := include "blumfeld.name" . }}
{{- $namespace := include "blumfeld.namespace" . }}
{{- $hosts := list (printf "$(POD_NAME).%s-pods" $name) }}
{{- range $prefix := list $name (print $name "-pods") (first $hosts) }}
  {{- range list "" ".svc" (print ".svc." ($.Values.clusterDomain | default "cluster.local")) }}
    {{- $hosts = append $hosts (print $prefix "." $namespace .) }}
  {{- end }}
{{- end }}
{{- concat $hosts (.Values.consoleHosts | default list) | join "," }}
{{- end }}
