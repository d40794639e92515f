{{- /* The pod template. Each change restarts the pods, so whatever depends on their number is in the ConfigMap. */}}
{{- define "blumfeld.pod" -}}
{{- $name := include "blumfeld.name" . }}
{{- $rbac := include "blumfeld.rbac" . }}
{{- $tier := .Values.tier | default dict }}
{{- $init := .Values.init | default dict }}
{{- $initFiles := include "blumfeld.initFiles" . | fromJson }}
{{- $hasInit := or $initFiles $init.configMap }}
{{- $stopWait := ternary .Values.stopWaitSeconds 300 (hasKey .Values "stopWaitSeconds") | int }}
{{- $drainWait := ternary (.Values.drainWaitSeconds | default 2592000) 0 (not (empty $rbac)) | int }}
{{- $annotations := dict }}
{{- $drains := and $rbac (ne .Values.image (include "blumfeld.legacyImage" .)) }}
{{- if $drains }}{{ $_ := set $annotations "blumfeld/drains" "true" }}{{ end }}
{{- if $initFiles }}{{ $_ := set $annotations "checksum/init" (toJson $initFiles | sha256sum) }}{{ end -}}
metadata:
  labels: {{ merge (include "blumfeld.selector" . | fromYaml) (.Values.podLabels | default dict) (.Values.commonLabels | default dict) | toJson }}
  annotations: {{ merge $annotations (.Values.podAnnotations | default dict) | toJson }}
spec:
  {{- with .Values.serviceAccountName }}
  serviceAccountName: {{ quote . }}
  {{- end }}
  {{- include "blumfeld.podSettings" . | nindent 2 }}
  terminationGracePeriodSeconds: {{ add .Values.terminationGracePeriodSeconds $stopWait $drainWait }}
  {{- with .Values.priorityClassName }}
  priorityClassName: {{ quote . }}
  {{- end }}
  affinity: {{ include "blumfeld.affinity" . }}
  topologySpreadConstraints:
    {{- range list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
    - topologyKey: {{ . }}
      maxSkew: 1
      whenUnsatisfiable: {{ $.Values.spread }}
      labelSelector:
        matchLabels: {{- include "blumfeld.selector" $ | nindent 10 }}
    {{- end }}
  containers:
    - name: blumfeld
      {{- include "blumfeld.containerSettings" . | nindent 6 }}
      resources: {{ toJson .Values.resources }}
      command: [sh, /etc/blumfeld/config/start]
      args:
        - --container
        - --join=$(JOIN)
        - --secret-file=/etc/blumfeld/cluster/join-secret
        {{- range $key, $value := include "blumfeld.properties" . | fromYaml }}
        - {{ printf "--override=%s=%s" $key $value | quote }}
        {{- end }}
        {{- /* toJson, because Helm would print a large number with an exponent. Kubernetes turns $$ into $. */}}
        {{- $properties := include "blumfeld.defaultProperties" . | fromYaml }}
        {{- range $key, $value := .Values.properties }}{{ $_ := set $properties $key $value }}{{ end }}
        {{- range $key, $value := $properties }}
        - {{ printf "--override=%s=%s" $key (ternary $value (toJson $value) (kindIs "string" $value)) | replace "$" "$$" | quote }}
        {{- end }}
        {{- with $tier.url }}
        - {{ printf "--tier=%s" . | replace "$" "$$" | quote }}
        {{- end }}
        {{- range .Values.flags }}
        - {{ replace "$" "$$" . | quote }}
        {{- end }}
      {{- with $init.secret }}
      envFrom: [{ secretRef: { name: {{ tpl . $ | quote }} } }]
      {{- end }}
      env:
        - name: POD_NAME
          valueFrom: { fieldRef: { fieldPath: metadata.name } }
        - name: POD_INDEX
          valueFrom: { fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" } }
        - name: POD_ZONE # empty unless Kubernetes copies the label of the node to the pod
          valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } }
        - name: JOIN
          valueFrom: { configMapKeyRef: { name: {{ quote $name }}, key: join } }
        - name: BLUMFELD_POD # see cli/internal/pod
          value: {{ dict
            "namespace" (include "blumfeld.namespace" .)
            "statefulSet" $name
            "ordinal" "$(POD_INDEX)"
            "domain" (include "blumfeld.domain" .)
            "dataDir" "/var/lib/kafka/data"
            "credentials" (ternary "" "/etc/blumfeld/kubernetes" (empty $rbac))
            "stopWaitSeconds" $stopWait
            "shutdownSeconds" (int .Values.terminationGracePeriodSeconds) | toJson | quote }}
        - name: BLUMFELD_COMMAND_CONFIG
          value: /etc/blumfeld/config/client.properties
        {{- if $hasInit }}
        - name: BLUMFELD_INIT
          value: /etc/blumfeld/init/{{ $init.key | default "cluster.yaml" }}
        {{- end }}
        {{- if not .Values.users.secret }}
        - name: CONSOLE_PASSWORD_FILE
          value: /etc/blumfeld/cluster/console-password
        {{- end }}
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
          exec: { command: [sh, /etc/blumfeld/config/before-stop, "{{ $stopWait }}", {{ include "blumfeld.domain" . }}] }
      ports:
        - { name: kafka, containerPort: 9092 }
        {{- if .Values.outside.host }}
        - { name: outside, containerPort: 9094 }
        {{- end }}
      # A rolling update and the disruption budget wait for this probe. It never gives up: a restart would not help a
      # broker that waits for the others, or copies its replicas.
      startupProbe:
        httpGet: { port: kafka, path: "/readyz?in-sync" }
        periodSeconds: 2
        timeoutSeconds: 2
        failureThreshold: 100000000
      readinessProbe:
        httpGet: { port: kafka, path: /readyz }
        periodSeconds: 5
        timeoutSeconds: 5
      livenessProbe: # a fenced broker passes it
        httpGet: { port: kafka, path: /healthz }
        periodSeconds: 10
        timeoutSeconds: 10
        failureThreshold: 12
        terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
      {{- $volumes := include "blumfeld.clientVolumes" . | fromYaml }}
      {{- $_ := set $volumes "cluster" (include "blumfeld.clusterVolume" . | fromYaml) }}
      {{- with $tier.caSecret }}
        {{- $_ := set $volumes "tier-ca" (dict "secret" (dict "secretName" .)) }}
      {{- end }}
      {{- /* Volumes that chart 0.2.0 lacked have a prefix, because the value `volumes` may already use their names. */}}
      {{- if $rbac }}
        {{- /* A terminating pod's token is not renewed, and the kubelet lets that of a running pod become a day old. */}}
        {{- $_ := set $volumes "blumfeld-kubernetes" (include "blumfeld.credentialsVolume" (add $drainWait 86400) | fromYaml) }}
      {{- end }}
      {{- if $hasInit }}
        {{- $_ := set $volumes "blumfeld-init" (include "blumfeld.initVolume" . | fromYaml) }}
      {{- end }}
      volumeMounts:
        - { name: data, mountPath: /var/lib/kafka }
        - { name: tmp, mountPath: /tmp }
        {{- range .Values.volumeMounts }}
        - {{ toJson . }}
        {{- end }}
        {{- range $key, $_ := $volumes }}
        - { name: {{ $key }}, mountPath: /etc/blumfeld/{{ trimPrefix "blumfeld-" $key }}, readOnly: true }
        {{- end }}
  volumes:
    - { name: tmp, emptyDir: {} }
    {{- range .Values.volumes }}
    - {{ toJson . }}
    {{- end }}
    {{- range $key, $source := $volumes }}
    - {{ set $source "name" $key | toJson }}
    {{- end }}
{{- end }}

{{- /* The settings that brokers share with the chart's other pods. */}}
{{- define "blumfeld.podSettings" -}}
{{- $pullSecrets := .Values.imagePullSecrets | default list }}
{{- range (.Values.global).imagePullSecrets }}
  {{- $pullSecrets = append $pullSecrets (ternary (dict "name" .) . (kindIs "string" .)) }}
{{- end -}}
automountServiceAccountToken: false
enableServiceLinks: false # the broker would read KAFKA_* of a Service as properties
securityContext: {{ toJson .Values.podSecurityContext }}
imagePullSecrets: {{ uniq $pullSecrets | toJson }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
{{- end }}

{{- define "blumfeld.containerSettings" -}}
image: {{ quote .Values.image }}
{{- with .Values.imagePullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}

{{- /* The resources of a pod that runs one command. A ResourceQuota may require them. */}}
{{- define "blumfeld.toolResources" -}}
{ requests: { cpu: 10m, memory: 64Mi }, limits: { cpu: 500m, memory: 256Mi } }
{{- end }}

{{- /* The user's affinity, and an anti-affinity between hosts, because topology spread constraints skip nodes without a zone. */}}
{{- define "blumfeld.affinity" -}}
{{- $all := deepCopy (.Values.affinity | default dict) }}
{{- $anti := $all.podAntiAffinity | default dict }}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "blumfeld.selector" . | fromYaml)) }}
{{- $key := "requiredDuringSchedulingIgnoredDuringExecution" }}
{{- if eq .Values.spread "ScheduleAnyway" }}
  {{- $key = "preferredDuringSchedulingIgnoredDuringExecution" }}
  {{- $term = dict "weight" 100 "podAffinityTerm" $term }}
{{- end }}
{{- set $all "podAntiAffinity" (set $anti $key (append (get $anti $key | default list) $term)) | toJson }}
{{- end }}
