{{- include "blumfeld.check" . -}}
{{- $wait := ternary .Values.stopWaitSeconds 300 (hasKey .Values "stopWaitSeconds") | int -}}
{{- $tier := .Values.tier | default dict -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "blumfeld.name" . | quote }}
  labels: {{- include "blumfeld.selector" . | nindent 4 }}
  annotations: { blumfeld/pods: {{ include "blumfeld.podDigest" . | quote }} }
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ include "blumfeld.name" . }}-pods
  podManagementPolicy: Parallel # no pod becomes ready before a majority of the voters runs
  selector:
    matchLabels: {{- include "blumfeld.selector" . | nindent 6 }}
  # Each change below restarts the pods. So what depends on their number is in the ConfigMap.
  template:
    metadata:
      labels: {{ merge (include "blumfeld.selector" . | fromYaml) (.Values.podLabels | default dict) | toJson }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      {{- with .Values.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      automountServiceAccountToken: false
      enableServiceLinks: false # the broker would read KAFKA_* of a Service as properties
      terminationGracePeriodSeconds: {{ add .Values.terminationGracePeriodSeconds $wait }} # it includes preStop
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      securityContext: {{ toJson .Values.podSecurityContext }}
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      affinity: {{ include "blumfeld.affinity" . }}
      topologySpreadConstraints:
        {{- range list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
        - topologyKey: {{ . }}
          maxSkew: 1
          whenUnsatisfiable: {{ $.Values.spread }}
          labelSelector:
            matchLabels: {{- include "blumfeld.selector" $ | nindent 14 }}
        {{- end }}
      containers:
        - name: blumfeld
          image: {{ .Values.image | quote }}
          command: [sh, /etc/blumfeld/config/start]
          args:
            - --container
            - --join=$(JOIN)
            - --secret-file=/etc/blumfeld/cluster/join-secret
            {{- range $key, $value := include "blumfeld.properties" . | fromYaml }}
            - {{ printf "--override=%s=%s" $key $value | quote }}
            {{- end }}
            {{- /* toJson, because Helm would print a large number with an exponent. Kubernetes turns $$ into $. */}}
            {{- range $key, $value := .Values.properties }}
            - {{ printf "--override=%s=%s" $key (ternary $value (toJson $value) (kindIs "string" $value)) | replace "$" "$$" | quote }}
            {{- end }}
            {{- with $tier.url }}
            - {{ printf "--tier=%s" . | replace "$" "$$" | quote }}
            {{- end }}
            {{- range .Values.flags }}
            - {{ replace "$" "$$" . | quote }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_INDEX
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" } }
            - name: POD_ZONE # empty unless Kubernetes copies the label of the node to the pod
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } }
            - name: JOIN
              valueFrom: { configMapKeyRef: { name: {{ include "blumfeld.name" . | quote }}, key: join } }
            {{- if not .Values.users.secret }}
            - name: CONSOLE_PASSWORD_FILE
              value: /etc/blumfeld/cluster/console-password
            {{- end }}
            - name: BLUMFELD_COMMAND_CONFIG
              value: /etc/blumfeld/config/client.properties
            {{- if $tier.secret }}{{ range list "AWS_ACCESS_KEY_ID" "AWS_SECRET_ACCESS_KEY" }}
            - name: {{ . }}
              valueFrom: { secretKeyRef: { name: {{ quote $tier.secret }}, key: {{ . }} } }
            {{- end }}{{ end }}
            {{- if $tier.caSecret }}
            - name: AWS_CA_BUNDLE
              value: /etc/blumfeld/tier-ca/ca.crt
            {{- end }}
            {{- range .Values.env }}
            - {{ toJson . }}
            {{- end }}
          lifecycle:
            preStop:
              exec: { command: [sh, /etc/blumfeld/config/before-stop, "{{ $wait }}", {{ include "blumfeld.domain" . }}] }
          ports:
            - { name: kafka, containerPort: 9092 }
            {{- if .Values.outside.host }}
            - { name: outside, containerPort: 9094 }
            {{- end }}
          # A rolling update and the disruption budget wait for this probe. It never gives up: a restart would not help a broker
          # that waits for the others, or copies its replicas.
          startupProbe:
            httpGet: { port: kafka, path: "/readyz?in-sync" }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 100000000
          readinessProbe:
            httpGet: { port: kafka, path: /readyz }
            periodSeconds: 5
            timeoutSeconds: 5
          livenessProbe: # also a fenced broker passes it
            httpGet: { port: kafka, path: /healthz }
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 12
          resources: {{ toJson .Values.resources }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/kafka }
            - { name: tmp, mountPath: /tmp }
            {{- range .Values.volumeMounts }}
            - {{ toJson . }}
            {{- end }}
            - { name: config, mountPath: /etc/blumfeld/config, readOnly: true }
            {{- $secrets := dict "cluster" (include "blumfeld.secret" .) "tls" .Values.tls.secret "users" .Values.users.secret "tier-ca" $tier.caSecret }}
            {{- range $name, $secret := $secrets }}{{ if $secret }}
            - { name: {{ $name }}, mountPath: /etc/blumfeld/{{ $name }}, readOnly: true }
            {{- end }}{{ end }}
      volumes:
        - { name: tmp, emptyDir: {} }
        {{- range .Values.volumes }}
        - {{ toJson . }}
        {{- end }}
        - { name: config, configMap: { name: {{ include "blumfeld.name" . | quote }} } }
        {{- range $name, $secret := $secrets }}{{ if $secret }}
        - { name: {{ $name }}, secret: { secretName: {{ quote $secret }} } }
        {{- end }}{{ end }}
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
metadata:
  name: {{ include "blumfeld.name" . | quote }}
  labels: {{- include "blumfeld.selector" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "blumfeld.selector" . | nindent 6 }}
