{{- /* An upgrade with --reuse-values lacks the values that are newer than the release, so the templates repeat their defaults. */}}

{{- /*
The prefix of resource names, which also selects the volumes. It is the bare release name in every configuration that
chart 0.2.0 accepted. That version rejected `enabled`, so this value identifies a dependency that can have its own name.
*/}}
{{- define "blumfeld.name" -}}
{{- if .Values.fullnameOverride -}}
{{ .Values.fullnameOverride }}
{{- else if or .Values.nameOverride (and (not .Chart.IsRoot) (hasKey .Values "enabled")) -}}
{{ .Release.Name }}-{{ .Values.nameOverride | default .Chart.Name }}
{{- else -}}
{{ .Release.Name }}
{{- end }}
{{- end }}

{{- define "blumfeld.namespace" -}}
{{ .Values.namespaceOverride | default .Release.Namespace }}
{{- end }}

{{- /* The host name that clients bootstrap from. It needs no cluster domain, which pods have in their search list. */}}
{{- define "blumfeld.host" -}}
{{ include "blumfeld.name" . }}.{{ include "blumfeld.namespace" . }}.svc
{{- end }}

{{- /* What follows the name of a pod in its host name. */}}
{{- define "blumfeld.domain" -}}
{{ include "blumfeld.name" . }}-pods.{{ include "blumfeld.namespace" . }}.svc
{{- end }}

{{- define "blumfeld.selector" -}}
app.kubernetes.io/name: {{ .Values.nameOverride | default "blumfeld" | quote }}
app.kubernetes.io/instance: {{ include "blumfeld.name" . | quote }}
{{- end }}

{{- /* The labels of the pods that run no broker. They must not match blumfeld.selector. */}}
{{- define "blumfeld.toolSelector" -}}
app.kubernetes.io/name: blumfeld-tools
app.kubernetes.io/instance: {{ include "blumfeld.name" . | quote }}
{{- end }}

{{- /* The metadata of a resource. The argument has `root`, and optionally `suffix`, `labels` and `annotations`. */}}
{{- define "blumfeld.metadata" -}}
{{- $root := .root }}
{{- $chart := printf "blumfeld-%s" $root.Chart.Version | replace "+" "_" }}
{{- $standard := dict "helm.sh/chart" $chart "app.kubernetes.io/managed-by" $root.Release.Service }}
{{- $selector := include "blumfeld.selector" $root | fromYaml -}}
name: {{ print (include "blumfeld.name" $root) (.suffix | default "") | quote }}
namespace: {{ include "blumfeld.namespace" $root | quote }}
labels: {{- merge dict (.labels | default dict) $selector $standard ($root.Values.commonLabels | default dict) | toYaml | nindent 2 }}
{{- with merge dict (.annotations | default dict) ($root.Values.commonAnnotations | default dict) }}
annotations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- define "blumfeld.secret" -}}
{{ .Values.existingSecret | default (printf "%s-cluster" (include "blumfeld.name" .)) }}
{{- end }}

{{- define "blumfeld.protocol" -}}
{{ if .Values.users.secret }}SASL_{{ end }}{{ if .Values.tls.secret }}SSL{{ else }}PLAINTEXT{{ end }}
{{- end }}

{{- /* Not empty if Helm has access to the cluster: only then is even an empty list returned as an object. */}}
{{- define "blumfeld.connected" -}}
{{ if lookup "apps/v1" "StatefulSet" (include "blumfeld.namespace" .) "" }}true{{ end }}
{{- end }}

{{- /* Not empty if the chart may create Roles. */}}
{{- define "blumfeld.rbac" -}}
{{ if dig "create" true (.Values.rbac | default dict) }}true{{ end }}
{{- end }}

{{- define "blumfeld.serviceAccount" -}}
{{ .Values.serviceAccountName | default "default" }}
{{- end }}

{{- /*
The image that the release ran under chart 0.2.0, if any, which is assumed not to drain. A StatefulSet of that chart lacks
the annotation blumfeld/size.
*/}}
{{- define "blumfeld.legacyImage" -}}
{{- with lookup "apps/v1" "StatefulSet" (include "blumfeld.namespace" .) (include "blumfeld.name" .) }}
  {{- if dig "metadata" "annotations" "blumfeld/size" "" . }}
    {{- dig "metadata" "annotations" "blumfeld/legacy-image" "" . }}
  {{- else }}
    {{- (first .spec.template.spec.containers).image }}
  {{- end }}
{{- end }}
{{- end }}

{{- /* The number of pods with external access. A draining pod keeps its Service, which Helm deletes at the next upgrade. */}}
{{- define "blumfeld.outsideCount" -}}
{{- $existing := lookup "apps/v1" "StatefulSet" (include "blumfeld.namespace" .) (include "blumfeld.name" .) -}}
{{ max .Values.replicas (.Values.outside.minServices | default 0) (dig "status" "replicas" 0 $existing) }}
{{- end }}

{{- /* The port at which external clients reach a pod. The argument is a list of the value `outside` and the pod's ordinal. */}}
{{- define "blumfeld.outsidePort" -}}
{{ add (first .).port (ternary (last .) 0 (eq (first .).type "NodePort")) }}
{{- end }}

{{- /* The most recent size of the StatefulSet other than 0, or 0 if it is unknown. */}}
{{- define "blumfeld.lastSize" -}}
{{- $existing := lookup "apps/v1" "StatefulSet" (include "blumfeld.namespace" .) (include "blumfeld.name" .) -}}
{{ dig "spec" "replicas" 0 $existing | default (dig "metadata" "annotations" "blumfeld/size" 0 $existing) }}
{{- end }}

{{- /* The inline cluster file and the files that it refers to, as a JSON object from paths to base64. */}}
{{- define "blumfeld.initFiles" -}}
{{- $init := .Values.init | default dict }}
{{- $files := dict }}
{{- range $path, $text := $init.files }}
  {{- $_ := set $files $path (b64enc $text) }}
{{- end }}
{{- with $init.file }}
  {{- $_ := set $files ($init.key | default "cluster.yaml") (ternary . (toPrettyJson .) (kindIs "string" .) | b64enc) }}
{{- end }}
{{- toJson $files }}
{{- end }}

{{- /* The ConfigMap key for a path, which may contain characters that a key cannot. */}}
{{- define "blumfeld.initKey" -}}
{{ regexReplaceAll "[^-.\\w]" (base .) "_" | trunc 100 }}.{{ sha256sum . | trunc 8 }}
{{- end }}
