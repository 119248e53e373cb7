{{/* Fails for topics that the loggers would reject, where the schema cannot tell. The numbers are those of src/log. */}}
{{- define "distributed-logger.checkTopics" -}}
{{- $names := dict -}}
{{- $partitions := 0 -}}
{{- $default := (and .Values.kafka.enabled .Values.kafka.topic) | default (include "distributed-logger.cluster" .) -}}
{{- range .Values.logger.topics -}}
{{- $topic := ternary . (dict "name" .) (kindIs "map" .) -}}
{{- $count := int ($topic.partitions | default 1) -}}
{{- if has $topic.name (list "." "..") -}}
{{- fail (printf "logger.topics must not contain %q, which is no name for a topic" $topic.name) -}}
{{- end -}}
{{- if hasKey $names $topic.name -}}
{{- fail (printf "logger.topics must not contain %q twice" $topic.name) -}}
{{- end -}}
{{- $_ := set $names $topic.name true -}}
{{- if ne $topic.name $default -}}
{{- $partitions = add $partitions $count -}}
{{- else if gt $count 1 -}}
{{- fail (printf "logger.topics: %q is the default topic, which has one partition" $topic.name) -}}
{{- end -}}
{{- end -}}
{{- if gt $partitions 510 -}}
{{- fail (printf "logger.topics must have at most 510 partitions in all, not %d" $partitions) -}}
{{- end -}}
{{- end -}}
