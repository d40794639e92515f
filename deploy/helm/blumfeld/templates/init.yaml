{{- with include "blumfeld.initFiles" . | fromJson -}}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "blumfeld.metadata" (dict "root" $ "suffix" "-init") | nindent 2 }}
binaryData: # a file need not be UTF-8
  {{- range $path, $content := . }}
  {{ include "blumfeld.initKey" $path | quote }}: {{ quote $content }}
  {{- end }}
{{- end }}
