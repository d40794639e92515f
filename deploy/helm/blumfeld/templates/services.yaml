# The address with which clients begin.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "blumfeld.name" . | quote }}
  labels: {{- include "blumfeld.selector" . | nindent 4 }}
spec:
  selector: {{- include "blumfeld.selector" . | nindent 4 }}
  ports: [{ name: kafka, port: 9092, targetPort: kafka }]
---
# The host names of the pods. They need each other to become ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "blumfeld.name" . }}-pods
  labels: {{- include "blumfeld.selector" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "blumfeld.selector" . | nindent 4 }}
  ports: [{ name: kafka, port: 9092, targetPort: kafka }]
{{- with .Values.outside }}{{ if .host }}
{{- range $id := until (int $.Values.replicas) }}
{{- $port := include "blumfeld.outsidePort" (list $.Values.outside $id) }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "blumfeld.name" $ }}-outside-{{ $id }}
  labels: {{- include "blumfeld.selector" $ | nindent 4 }}
  annotations: {{ toJson $.Values.outside.annotations | replace "{id}" (toString $id) }}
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
