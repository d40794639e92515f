{{- if (.Values.networkPolicy).enabled -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "blumfeld.metadata" (dict "root" .) | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "blumfeld.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    # Clients, replication, the console and metrics share this port.
    - ports: [{ port: 9092 }]
      from:
        - podSelector: { matchLabels: {{ include "blumfeld.selector" . | fromYaml | toJson }} }
        - podSelector: { matchLabels: {{ include "blumfeld.toolSelector" . | fromYaml | toJson }} }
        {{- range dig "from" (list (dict "podSelector" dict)) .Values.networkPolicy }}
        - {{ toJson . }}
        {{- end }}
    {{- if .Values.outside.host }}
    - ports: [{ port: 9094 }]
      {{- with .Values.networkPolicy.outsideFrom }}
      from: {{ toJson . }}
      {{- end }}
    {{- end }}
{{- end }}
