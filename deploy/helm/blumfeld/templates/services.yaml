# The bootstrap address for clients.
apiVersion: v1
kind: Service
metadata: {{- include "blumfeld.metadata" (dict "root" .) | nindent 2 }}
spec:
  selector: {{- include "blumfeld.selector" . | nindent 4 }}
  ports: [{ name: kafka, port: 9092, targetPort: kafka }]
---
# The host names of the pods. They need each other to become ready.
apiVersion: v1
kind: Service
metadata: {{- include "blumfeld.metadata" (dict "root" . "suffix" "-pods" "labels" (dict "app.kubernetes.io/component" "pods")) | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "blumfeld.selector" . | nindent 4 }}
  ports: [{ name: kafka, port: 9092, targetPort: kafka }]
{{- with .Values.outside }}{{ if .host }}
{{- range $id := until (int (include "blumfeld.outsideCount" $)) }}
{{- $port := include "blumfeld.outsidePort" (list $.Values.outside $id) }}
{{- $annotations := $.Values.outside.annotations | default dict | toJson | replace "{id}" (toString $id) | fromJson }}
---
apiVersion: v1
kind: Service
metadata: {{- include "blumfeld.metadata" (dict "root" $ "suffix" (print "-outside-" $id) "annotations" $annotations) | nindent 2 }}
spec:
  type: {{ $.Values.outside.type }}
  publishNotReadyAddresses: true # a broker leads some partitions while it catches up with others
  selector: {{- include "blumfeld.selector" $ | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ include "blumfeld.name" $ }}-{{ $id }}
  ports:
    - name: outside
      port: {{ $port }}
      targetPort: outside
      {{- if eq $.Values.outside.type "NodePort" }}
      nodePort: {{ $port }}
      {{- end }}
{{- end }}
{{- end }}{{ end }}
