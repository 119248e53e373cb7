{{- define "distributed-logger.collectorNamespace" -}}
{{- .Values.collector.namespace | default .Release.Namespace -}}
{{- end -}}

{{/* The metadata of the collector's objects in its namespace. */}}
{{- define "distributed-logger.collectorMetadata" -}}
name: {{ include "distributed-logger.fullname" . }}-collector
namespace: {{ include "distributed-logger.collectorNamespace" . | quote }}
labels:
  {{- include "distributed-logger.labels" (list . "collector") | nindent 2 }}
{{- end -}}

{{/* The base URL of the loggers that store the collected lines. */}}
{{- define "distributed-logger.loggersEndpoint" -}}
{{- if .Values.logger.enabled -}}
{{ include "distributed-logger.apiScheme" . }}://{{ include "distributed-logger.leaderServiceName" . }}.{{ .Release.Namespace }}.svc:{{ .Values.leaderService.port }}
{{- else -}}
{{ trimSuffix "/" .Values.collector.endpoint }}
{{- end -}}
{{- end -}}

{{/* The collector's topics as JSON, the main one first. */}}
{{- define "distributed-logger.collectorTopics" -}}
{{- prepend (values (.Values.collector.namespaceTopics | default dict) | sortAlpha) .Values.collector.topic | uniq | toJson -}}
{{- end -}}

{{/* The patterns of the namespaces that one topic includes and excludes, as JSON. Takes (list $ "topic"). */}}
{{- define "distributed-logger.collectorNamespaces" -}}
{{- $collector := (first .).Values.collector -}}
{{- $isMain := eq (last .) $collector.topic -}}
{{- $included := $isMain | ternary ($collector.includeNamespaces | default (list "*")) list -}}
{{- $excluded := $collector.excludeNamespaces | default list -}}
{{- range $namespace, $topic := $collector.namespaceTopics -}}
{{- if eq $topic (last $) }}{{ $included = append $included $namespace }}{{ else if $isMain }}{{ $excluded = append $excluded $namespace }}{{ end -}}
{{- end -}}
{{- dict "included" $included "excluded" $excluded | toJson -}}
{{- end -}}

{{/*
The settings of each of these topics, as JSON. Together they get half of a volume, or two fifths of logger.retentionBytes: appends are
refused once topics with a retention keep half of that. A bucket has its own retention, which a topic's would override.
*/}}
{{- define "distributed-logger.collectorTopicSettings" -}}
{{- if ne (include "distributed-logger.bucketUrl" . | default .Values.bucket.restoreFrom | default "off") "off" -}}
{}
{{- else -}}
{{- $room := divf (include "distributed-logger.bytes" .Values.logger.persistence.size) 2 | int64 -}}
{{- with include "distributed-logger.number" (list . "logger.retentionBytes") | int64 }}{{ $room = min $room (mulf . 0.4 | int64) }}{{ end -}}
{{- dict "retention.bytes" (div $room (include "distributed-logger.collectorTopics" . | fromJsonArray | len) | toString) | toJson -}}
{{- end -}}
{{- end -}}

{{/*
The settings of the namespaces' topics, as JSON. Their budget replaces the limit of the main topic. Only an empty topic is deleted, so
without an age those of deleted namespaces would stay. Where the user has declared more for the main topic, they get that instead.
*/}}
{{- define "distributed-logger.namespaceTopicSettings" -}}
{{- $room := get (include "distributed-logger.collectorTopicSettings" . | fromJson) "retention.bytes" -}}
{{- $settings := dict "budget.bytes" ($room | default "-1") "retention.bytes" nil "otlp.format" "line" "retention.ms" nil "managed.by" "pattern" -}}
{{- $bucketMs := include "distributed-logger.number" (list . "bucket.retentionMs") | int64 -}}
{{- $ageMs := empty $room | ternary $bucketMs (include "distributed-logger.number" (list . "logger.retentionMs") | int64) -}}
{{- if and $room (not $ageMs) -}}
{{- $ageMs = max 2592000000 $bucketMs -}}
{{- $_ := set $settings "retention.ms" (eq $ageMs $bucketMs | ternary (toString $ageMs) "30d") -}}
{{- end -}}
{{- range .Values.logger.topics -}}
{{- if and (kindIs "map" .) (eq .name $.Values.collector.topic) -}}
{{- with get (.settings | default dict) "retention.ms" -}}
{{- if and $ageMs (or (eq (toString .) "-1") (gt (include "distributed-logger.milliseconds" . | float64) (float64 $ageMs))) -}}
{{- $_ := set $settings "retention.ms" . -}}
{{- end -}}
{{- end -}}
{{- with get (.settings | default dict) "retention.bytes" -}}
{{- if and $room (or (eq (toString .) "-1") (gt (include "distributed-logger.bytes" . | float64) (float64 $room))) -}}
{{- $_ := set $settings "budget.bytes" . -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- $lenders := include "distributed-logger.budgetLenders" . -}}
{{- if and $room $lenders -}}
{{- $_ := set $settings "budget.bytes" (splitList "," $lenders | len | add1 | mul (int64 $room) | toString) -}}
{{- $_ := set $settings "budget.yields.to" $lenders -}}
{{- end -}}
{{- toJson $settings -}}
{{- end -}}

{{/*
The topics of namespaceTopics whose unused room goes to the namespaces' budget, with commas. A size that the user has declared stays as it
is, on either side. The loggers take a list of up to 1,000 characters.
*/}}
{{- define "distributed-logger.budgetLenders" -}}
{{- $main := .Values.collector.topic -}}
{{- $sized := list -}}
{{- range .Values.logger.topics -}}
{{- if and (kindIs "map" .) (pick (.settings | default dict) "retention.bytes" "budget.bytes") }}{{ $sized = append $sized .name }}{{ end -}}
{{- end -}}
{{- $lenders := list -}}
{{- range include "distributed-logger.collectorTopics" . | fromJsonArray | rest -}}
{{- if and (not (has . $sized)) (le (append $lenders . | join "," | len) 1000) }}{{ $lenders = append $lenders . }}{{ end -}}
{{- end -}}
{{- if not (or (has $main $sized) (has (print $main ".*") $sized)) }}{{ join "," $lenders }}{{ end -}}
{{- end -}}

{{/*
The size of a segment on a small volume with that budget; else empty. Two segments stay free and a third is being copied, so with the
default of 128 MiB such a volume would be full before the budget is.
*/}}
{{- define "distributed-logger.budgetSegmentBytes" -}}
{{- if and (or .Values.remoteClusters (and .Values.collector.enabled .Values.collector.topicPerNamespace)) (include "distributed-logger.collectorTopicSettings" . | fromJson) -}}
{{- $bytes := divf (include "distributed-logger.bytes" .Values.logger.persistence.size) 64 | int64 -}}
{{- if lt $bytes 134217728 }}{{ max $bytes 1048576 }}{{ end -}}
{{- end -}}
{{- end -}}

{{/* "true" if the lines of this topic go to one topic for each namespace. Takes (list $ "topic"). */}}
{{- define "distributed-logger.isPerNamespace" -}}
{{- $collector := (first .).Values.collector -}}
{{- if and $collector.topicPerNamespace (eq (last .) $collector.topic) }}true{{ end -}}
{{- end -}}

{{/* The Secrets that the collector mounts, as JSON: name and key for each volume. A pod can only mount those of its namespace. */}}
{{- define "distributed-logger.collectorSecrets" -}}
{{- $collector := .Values.collector -}}
{{- $isBeside := eq (include "distributed-logger.collectorNamespace" .) .Release.Namespace -}}
{{- $secrets := dict -}}
{{- if not .Values.logger.enabled -}}
{{- $_ := set $secrets "token" $collector.tokenSecret -}}
{{- if $collector.caSecret.name }}{{ $_ := set $secrets "endpoint-ca" $collector.caSecret }}{{ end -}}
{{- end -}}
{{- with and .Values.logger.enabled .Values.api.tls.secretName -}}
{{- if not (or $collector.caSecret.name $isBeside) -}}
{{- fail "collector.caSecret.name must be set: the collector runs in another namespace, so it cannot read the Secret of api.tls" -}}
{{- end -}}
{{- $_ := set $secrets "api-ca" (empty $collector.caSecret.name | ternary (dict "name" . "key" "ca.crt") $collector.caSecret) -}}
{{- end -}}
{{- if .Values.api.tokens.secretName -}}
{{- if not (or $collector.tokenSecret.name (and $isBeside .Values.api.tokens.clientSecret.name)) -}}
{{- fail "collector.tokenSecret.name must be set: the collector needs a token, in a Secret of its namespace" -}}
{{- end -}}
{{- $_ := set $secrets "token" (empty $collector.tokenSecret.name | ternary .Values.api.tokens.clientSecret $collector.tokenSecret) -}}
{{- end -}}
{{- toJson $secrets -}}
{{- end -}}
