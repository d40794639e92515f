{{- /* The volume sources that client.properties needs, by their directory in /etc/blumfeld. */}}
{{- define "blumfeld.clientVolumes" -}}
config: { configMap: { name: {{ include "blumfeld.name" . | quote }} } }
{{- with .Values.users.secret }}
users: { secret: { secretName: {{ quote . }} } }
{{- end }}
{{- with .Values.tls.secret }}
tls:
  projected:
    sources:
      # A later source overrides an earlier one. So if the Secret has no ca.crt, commands trust the certificate itself.
      - secret: { name: {{ quote . }}, optional: true, items: [{ key: tls.crt, path: ca.crt }] }
      - secret: { name: {{ quote . }} }
{{- end }}
{{- end }}

{{- define "blumfeld.clusterVolume" -}}
secret:
  secretName: {{ include "blumfeld.secret" . | quote }}
  {{- if not .Values.existingSecret }}
  # Listing the keys makes the pod wait until they are generated.
  items: [{ key: join-secret, path: join-secret }, { key: console-password, path: console-password }]
  {{- end }}
{{- end }}

{{- /* The credentials for the Kubernetes API. The argument is the lifetime of the token in seconds. */}}
{{- define "blumfeld.credentialsVolume" -}}
projected:
  sources:
    - serviceAccountToken: { path: token, expirationSeconds: {{ . }} }
    - configMap: { name: kube-root-ca.crt }
{{- end }}

{{- /* One directory with the cluster file and everything that it refers to. */}}
{{- define "blumfeld.initVolume" -}}
projected:
  sources:
    {{- with .Values.init.configMap }}
    - configMap:
        name: {{ tpl . $ | quote }}
        {{- with $.Values.init.items }}
        items: {{ toJson . }}
        {{- end }}
    {{- end }}
    {{- with include "blumfeld.initFiles" . | fromJson }}
    - configMap:
        name: {{ include "blumfeld.name" $ }}-init
        items:
          {{- range $path, $_ := . }}
          - { key: {{ include "blumfeld.initKey" $path | quote }}, path: {{ quote $path }} }
          {{- end }}
    {{- end }}
    {{- with .Values.init.secret }}
    - secret: { name: {{ tpl . $ | quote }} }
    {{- end }}
{{- end }}
