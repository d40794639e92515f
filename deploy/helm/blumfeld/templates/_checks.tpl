{{- /* The rules that values.schema.json cannot explain. */}}
{{- define "blumfeld.check" -}}
{{- $v := .Values }}
{{- if eq (toString $v.enabled) "false" }}
  {{- fail "enabled=false requires `condition: blumfeld.enabled` on the dependency in the parent's Chart.yaml" }}
{{- else if not $v.image }}
  {{- fail "set image to the name and tag of the image that you built with `make image` and pushed" }}
{{- else if not (regexMatch "^[a-z][-a-z0-9]{0,49}$" (include "blumfeld.name" .)) }}
  {{- fail "the release name is used in Service names: it must start with a letter, contain no dots, and have at most 50 characters; or set fullnameOverride" }}
{{- else if and (not $v.newCluster) (eq (int $v.replicas) 1) }}
  {{- fail "a single pod has no cluster to join: set newCluster to true" }}
{{- else if and ($v.serviceMonitor).enabled $v.users.secret (not ($v.serviceMonitor).user) }}
  {{- fail "set serviceMonitor.user to a user in users.secret that has Describe on the cluster, topics and groups" }}
{{- end }}
{{- with ($v.tier | default dict).url }}
  {{- $url := printf "%s/" . }}
  {{- $usable := regexMatch "^s3://[^@?#]+$" . }}
  {{- range $v.volumeMounts }}
    {{- $usable = or $usable (hasPrefix (printf "file://%s/" (clean .mountPath)) $url) }}
  {{- end }}
  {{- if not $usable }}
    {{- fail "tier.url must be s3://BUCKET/PREFIX without credentials, or file:///DIRECTORY under a volumeMounts entry shared by all pods" }}
  {{- end }}
{{- end }}
{{- if hasKey ($v.properties | default dict) "blumfeld.tier.secret.access.key" }}
  {{- fail "properties are visible on the pod's command line: put the object store credentials in tier.secret" }}
{{- end }}
{{- with $v.outside }}{{ if .host }}
  {{- if not (or .insecure (and $v.tls.secret $v.users.secret)) }}
    {{- fail "outside.host exposes the cluster to other networks: set tls.secret and users.secret, or outside.insecure" }}
  {{- else if and (eq .type "LoadBalancer") (not (contains "{id}" .host)) }}
    {{- fail "each pod has its own load balancer, so outside.host must contain {id}, as in kafka-{id}.example.com" }}
  {{- else if and (eq .type "NodePort") (eq (int .port) 9094) }}
    {{- fail "set outside.port to the start of a range of free node ports, such as 30900" }}
  {{- end }}
{{- end }}{{ end }}
{{- with $v.init }}
  {{- $hasFile := hasKey (include "blumfeld.initFiles" $ | fromJson) (.key | default "cluster.yaml") }}
  {{- if and (or .files .secret) (not $hasFile) (not .configMap) }}
    {{- fail "init has no cluster file: set init.file or init.configMap" }}
  {{- end }}
{{- end }}
{{- $own := include "blumfeld.properties" . | fromYaml }}
{{- range $key, $_ := $v.properties }}
  {{- if or (hasKey $own $key) (regexMatch "^(broker\\.id|log\\.dir|metadata\\.log\\.dir|process\\.roles|controller\\.(listener\\.names|quorum\\.(voters|bootstrap\\.servers)))$" $key) }}
    {{- fail (printf "remove %s from properties: it is managed by the chart" $key) }}
  {{- end }}
{{- end }}
{{- end }}

{{- /* Rejects an upgrade that would harm the running cluster. Tools that only render the chart skip these checks. */}}
{{- define "blumfeld.checkUpgrade" -}}
{{- $name := include "blumfeld.name" . }}
{{- $namespace := include "blumfeld.namespace" . }}
{{- $size := int .Values.replicas }}
{{- $existing := lookup "apps/v1" "StatefulSet" $namespace $name }}

{{- if and (not $existing) (not .Values.fullnameOverride) (ne $name .Release.Name) }}
  {{- $plain := lookup "apps/v1" "StatefulSet" $namespace .Release.Name }}
  {{- if eq (dig "spec" "selector" "matchLabels" "app.kubernetes.io/name" "" $plain) "blumfeld" }}
    {{- fail (printf "renaming %s to %s would start an empty cluster: set fullnameOverride=%[1]s to keep the volumes" .Release.Name $name) }}
  {{- end }}
{{- end }}

{{- with $existing }}
  {{- $ready := int (dig "status" "readyReplicas" 0 .) }}
  {{- $restarts := ne (dig "metadata" "annotations" "blumfeld/pods" "" .) (include "blumfeld.pod" $ | sha256sum) }}
  {{- if and $restarts (gt $ready 0) (lt $ready (int .spec.replicas)) (not $.Values.forceUpdate) }}
    {{- fail "a pod is not ready, and restarting another could cause a loss of quorum: fix that pod first, or set forceUpdate for this upgrade" }}
  {{- end }}

  {{- $last := int (include "blumfeld.lastSize" $) }}
  {{- if and (gt $size 0) (lt $size $last) }}
    {{- if eq (int .spec.replicas) 0 }}
      {{- fail (printf "the cluster was stopped with %d brokers, and stopped brokers cannot be drained: set replicas=%[1]d first" $last) }}
    {{- end }}
    {{- range $id := untilStep $size $last 1 }}
      {{- $pod := lookup "v1" "Pod" $namespace (printf "%s-%d" $name $id) }}
      {{- $serves := false }}
      {{- range dig "status" "conditions" list $pod }}
        {{- $serves = or $serves (and (eq .type "Ready") (eq .status "True")) }}
      {{- end }}
      {{- $drain := printf "run `kubectl -n %s exec %s-0 -- blumfeld cluster drain %d --yes` first" $namespace $name $id }}
      {{- if and $serves (lt $size 3) (ge $last 3) }}
        {{- fail (printf "fewer than three brokers cannot hold three replicas: reduce the replication factors, and %s" $drain) }}
      {{- else if and $serves (not (and (include "blumfeld.rbac" $) (dig "metadata" "annotations" "blumfeld/drains" "" $pod))) }}
        {{- fail (printf "pod %s-%d cannot drain itself, because its chart or image is too old, or rbac.create is false: %s" $name $id $drain) }}
      {{- else if and $serves (ne (dig "spec" "serviceAccountName" "default" $pod) (include "blumfeld.serviceAccount" $)) }}
        {{- fail (printf "pod %s-%d would lose the Role that it needs to drain itself: change serviceAccountName and replicas in separate upgrades" $name $id) }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}
