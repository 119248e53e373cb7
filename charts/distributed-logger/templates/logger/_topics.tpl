{{/* The declared topics as JSON: the user's, and the collectors' and the audit's with their retention unless the user has set it. */}}
{{- define "distributed-logger.topics" -}}
{{- $collected := include "distributed-logger.remoteTopics" . | fromJson -}}
{{- if .Values.collector.enabled -}}
{{- range include "distributed-logger.collectorTopics" . | fromJsonArray -}}
{{- $_ := set $collected . (include "distributed-logger.collectorTopicSettings" $ | fromJson) -}}
{{- end -}}
{{- if .Values.collector.topicPerNamespace -}}
{{- $pattern := print .Values.collector.topic ".*" -}}
{{- $_ := set $collected $pattern (include "distributed-logger.namespaceTopicSettings" . | fromJson) -}}
{{- /* The main topic has a release's earlier history, which only an age from the user may delete. Each null also tells the loggers that
the pattern's limit is a default, which a larger one from before the pattern replaces. */ -}}
{{- $main := dict "retention.ms" nil "retention.bytes" nil -}}
{{- range .Values.logger.topics -}}
{{- if and (kindIs "map" .) (eq .name $pattern) -}}
{{- $own := .settings | default dict -}}
{{- if hasKey $own "retention.ms" }}{{ $_ := unset $main "retention.ms" }}{{ end -}}
{{- if or (hasKey $own "budget.bytes") (hasKey $own "retention.bytes") }}{{ $_ := unset $main "retention.bytes" }}{{ end -}}
{{- end -}}
{{- end -}}
{{- $_ := set $collected .Values.collector.topic $main -}}
{{- end -}}
{{- end -}}
{{- if .Values.collector.enabled -}}
{{- range include "distributed-logger.collectorTopics" . | fromJsonArray -}}
{{- /* Other new topics keep the timestamps of their producers. The pattern sets this for its main topic. */ -}}
{{- if not (include "distributed-logger.isPerNamespace" (list $ .)) }}{{ $_ := set (get $collected .) "message.timestamp.type" "LogAppendTime" }}{{ end -}}
{{- end -}}
{{- end -}}
{{- if .Values.api.audit }}{{ $_ := set $collected "__audit" (include "distributed-logger.auditTopicSettings" . | fromJson) }}{{ end -}}
{{- $topics := list -}}
{{- range .Values.logger.topics -}}
{{- $topic := ternary . (dict "name" .) (kindIs "map" .) | deepCopy -}}
{{- if and (eq $topic.name "__audit") (eq (dig "settings" "managed.by" "" $topic) "user") }}{{ $_ := unset $collected "__audit" }}{{ end -}}
{{- if hasKey $collected $topic.name -}}
{{- include "distributed-logger.addMissing" (list $topic (dict "settings" (get $collected $topic.name))) -}}
{{- $_ := unset $collected $topic.name -}}
{{- $topics = append $topics $topic -}}
{{- else -}}
{{- $topics = append $topics . -}}
{{- end -}}
{{- end -}}
{{- range $name, $settings := $collected }}{{ $topics = append $topics (dict "name" $name "settings" $settings) }}{{ end -}}
{{- toJson $topics -}}
{{- end -}}

{{/* Takes (list <values> <defaults>). Not `merge`, which would replace false, 0 and "". */}}
{{- define "distributed-logger.addMissing" -}}
{{- $values := index . 0 -}}
{{- range $name, $default := index . 1 -}}
{{- if not (hasKey $values $name) -}}
{{- $_ := set $values $name $default -}}
{{- else if and (kindIs "map" $default) (kindIs "map" (get $values $name)) -}}
{{- include "distributed-logger.addMissing" (list (get $values $name) $default) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/*
As JSON. Its four partitions together get a fortieth of a volume, beside the collector's half. Without a bucket, they get at most a fiftieth
of logger.retentionBytes: with the collector's two fifths, that stays below the warning about what topics keep.
*/}}
{{- define "distributed-logger.auditTopicSettings" -}}
{{- $bytes := divf (include "distributed-logger.bytes" .Values.logger.persistence.size) 160 | int64 -}}
{{- if include "distributed-logger.collectorTopicSettings" . | fromJson -}}
{{- with include "distributed-logger.number" (list . "logger.retentionBytes") | int64 }}{{ $bytes = min $bytes (div . 200) }}{{ end -}}
{{- end -}}
{{- dict "managed.by" "logger" "retention.ms" "90d" "retention.bytes" (toString $bytes) | toJson -}}
{{- end -}}

{{- define "distributed-logger.defaultTopic" -}}
{{- (and .Values.kafka.enabled .Values.kafka.topic) | default (include "distributed-logger.cluster" .) -}}
{{- end -}}

{{/* Fails for topics that the loggers would reject, where the schema cannot tell, and for a likely slip in a retention. The numbers are those of src/storage/log. */}}
{{- define "distributed-logger.checkTopics" -}}
{{- $names := dict -}}
{{- $partitions := 0 -}}
{{- $default := include "distributed-logger.defaultTopic" . -}}
{{- range include "distributed-logger.topics" . | fromJsonArray -}}
{{- $topic := ternary . (dict "name" .) (kindIs "map" .) -}}
{{- $count := int ($topic.partitions | default 1) -}}
{{- if has $topic.name (list "." "..") -}}
{{- fail (printf "logger.topics must not contain %q, which is not a valid topic name" $topic.name) -}}
{{- end -}}
{{- if and (hasSuffix "*" $topic.name) (or $topic.partitions (not (hasKey ($topic.settings | default dict) "budget.bytes"))) -}}
{{- fail (printf "logger.topics: the pattern %q needs the setting budget.bytes, and must not set partitions" $topic.name) -}}
{{- end -}}
{{- range $setting, $value := $topic.settings -}}
{{- if hasSuffix "retention.ms" $setting -}}
{{- include "distributed-logger.checkRetention" (list (printf "logger.topics: %s of %q" $setting $topic.name) $value) -}}
{{- end -}}
{{- end -}}
{{- if hasKey $names $topic.name -}}
{{- fail (printf "logger.topics must not contain %q twice" $topic.name) -}}
{{- end -}}
{{- $_ := set $names $topic.name true -}}
{{- if ne $topic.name $default -}}
{{- $partitions = add $partitions $count -}}
{{- else if gt $count 1 -}}
{{- fail (printf "logger.topics: %q is the default topic, which must have one partition" $topic.name) -}}
{{- end -}}
{{- end -}}
{{- if gt $partitions 16000 -}}
{{- fail (printf "logger.topics must have at most 16000 partitions in all, not %d" $partitions) -}}
{{- end -}}
{{- end -}}
