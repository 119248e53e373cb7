{{/*
The files of one topic. The kubelet names them /var/log/pods/NAMESPACE_POD_UID/CONTAINER/RESTARTS.log, and appends .YYYYMMDD-HHMMSS and
later .gz when it rotates them. Rotated files are read too, because the collector may have been down. Takes (list $ "topic").

Each pattern of `include` walks through all directories at each poll, but `exclude` only compares names. One wide pattern is therefore
cheaper, but it depends on `exclude`. If collector.extraConfig changes how files are selected or read, each name gets its own pattern.
*/}}
{{- define "distributed-logger.collectorFiles" -}}
{{- $namespaces := include "distributed-logger.collectorNamespaces" . | fromJson -}}
{{- $hasCustomOperators := include "distributed-logger.hasCustomOperators" . -}}
{{- $custom := include "distributed-logger.customReceiver" . | fromJson -}}
{{- /* The Collector also accepts a nested key in the form "file_log/pods::exclude". */ -}}
{{- $hasJoinedKey := toJson (first .).Values.collector.extraConfig | regexMatch `::(include|exclude)"` -}}
{{- $isWide := not (or $hasCustomOperators $hasJoinedKey (hasKey $custom "include") (hasKey $custom "exclude")) -}}
include:
  {{- range $namespaces.included }}
  {{- if $isWide }}
  - /var/log/pods/{{ . }}_*/*/*.log*
  {{- else }}
  - /var/log/pods/{{ . }}_*/*/*.log
  - /var/log/pods/{{ . }}_*/*/*.log.????????-??????
  {{- if not $hasCustomOperators }}
  - /var/log/pods/{{ . }}_*/*/*.log.????????-??????.gz
  {{- end }}
  {{- end }}
  {{- end }}
{{- if or $isWide $namespaces.excluded }}
exclude:
  {{- if $isWide }}
  {{- include "distributed-logger.otherFiles" . | nindent 2 }}
  {{- end }}
  {{- range $namespaces.excluded }}
  - /var/log/pods/{{ . }}_*/*/*
  {{- end }}
{{- end }}
{{- end -}}

{{/* All names that match *.log* but are not the kubelet's finished log files, such as its .tmp files and the copies that logrotate makes. */}}
{{- define "distributed-logger.otherFiles" -}}
# No dot follows "log".
- /var/log/pods/*/*/*.log[!.]*
# The suffix has 0 to 14 characters, so it is shorter than a timestamp.
- /var/log/pods/*/*/*.log.{,?}{,??}{,????}{,???????}
# The suffix lacks the timestamp's dash.
- /var/log/pods/*/*/*.log.????????[!-]*
# Something other than ".gz" follows the timestamp.
- /var/log/pods/*/*/*.log.????????-??????{[!.]*,.,.[!g]*,.g,.g[!z]*,.gz?*}
{{- end -}}

{{/* What collector.extraConfig sets in a topic's receiver, as JSON. Takes (list $ "topic"). */}}
{{- define "distributed-logger.customReceiver" -}}
{{- get (((first .).Values.collector.extraConfig).receivers | default dict) (printf "file_log/%s" (last .)) | default dict | toJson -}}
{{- end -}}

{{/*
Not empty if collector.extraConfig replaces the operators of a topic's receiver. The settings that depend on the chart's operators are
then left out. Takes (list $ "topic").
*/}}
{{- define "distributed-logger.hasCustomOperators" -}}
{{- if hasKey (include "distributed-logger.customReceiver" . | fromJson) "operators" }}true{{ end -}}
{{- end -}}

{{/* How a receiver reads the runtime's files. Takes (list $ "topic"). */}}
{{- define "distributed-logger.collectorReading" -}}
start_at: beginning
storage: file_storage
poll_interval: 500ms
# The runtime ends every line, so one without its end is still being written.
force_flush_period: 0s
include_file_name: false
include_file_path: true
# The runtime may split a line after a space.
preserve_trailing_whitespaces: true
# Otherwise lines are dropped while the queue cannot be written, as on a full disk.
retry_on_failure: {enabled: true, initial_interval: 700ms, max_interval: 700ms, max_elapsed_time: 0}
resource:
  k8s.node.name: ${env:NODE_NAME}
  {{- with (first .).Values.collector.clusterName }}
  k8s.cluster.name: {{ quote . }}
  {{- end }}
{{- if not (include "distributed-logger.hasCustomOperators" .) }}
# The runtime may split a line inside a character, so bytes are checked only after the parts are joined.
encoding: utf-8-raw
compression: auto
include_file_record_number: true
{{- end }}
{{- end -}}

{{/*
Gives each topic's receiver its operators, and adds a second receiver. Takes (list $ $config), and changes $config.

A receiver (0.165) looks for new files only after it has read all others to their ends, so it misses a pod that comes and goes during
another's burst. The second one therefore also sends the first lines of each container, and skips the rest unparsed. It is a copy of
the first, with collector.extraConfig applied. docs/internals/pod-lines.md has the design.
*/}}
{{- define "distributed-logger.addReaders" -}}
{{- $root := first . -}}
{{- $receivers := (last .).receivers -}}
{{- $ofAllLines := include "distributed-logger.collectorOperators" (list $root false) | fromYamlArray -}}
{{- $ofFirstLines := include "distributed-logger.collectorOperators" (list $root true) | fromYamlArray -}}
{{- $oldestFiles := include "distributed-logger.oldestFiles" . | fromYaml -}}
{{- range include "distributed-logger.collectorTopics" $root | fromJsonArray -}}
{{- $main := get $receivers (print "file_log/" .) -}}
{{- if and $main (not (include "distributed-logger.hasCustomOperators" (list $root .))) -}}
{{- $second := omit (deepCopy $main) "compression" -}}
{{- $_ := set $main "operators" $ofAllLines -}}
{{- /* Only the lines that pass skip-unparsed and first-lines get their resource, which makes skipping a quarter faster. */ -}}
{{- $operators := slice $ofFirstLines 0 2 -}}
{{- range $key, $value := pick ($second.resource | default dict) "k8s.node.name" "k8s.cluster.name" -}}
{{- if and (kindIs "string" $value) (not (contains "EXPR(" $value)) -}}
{{- $operators = append $operators (dict "id" (print "add-" $key) "type" "add" "field" (printf "resource[%q]" $key) "value" (printf "EXPR(%q)" $value)) -}}
{{- $_ := unset $second.resource $key -}}
{{- end -}}
{{- end -}}
{{- $_ := set $second "operators" (concat $operators (slice $ofFirstLines 2)) -}}
{{- $_ := set $second "ordering_criteria" ($second.ordering_criteria | default $oldestFiles) -}}
{{- /* No topic has a colon in its name. */ -}}
{{- $_ := set $receivers (printf "file_log/%s:first-lines" .) $second -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/*
Connects the receivers of first lines to the exporters whose loggers store one of two copies. A pipeline that also has other exporters
gets a twin without them. Takes $config, and changes it.
*/}}
{{- define "distributed-logger.connectFirstLines" -}}
{{- $pipelines := .service.pipelines -}}
{{- $deduplicated := include "distributed-logger.deduplicatedExporters" . | fromJsonArray -}}
{{- range $name, $pipeline := $pipelines -}}
{{- $receivers := list -}}
{{- range ($pipeline).receivers -}}
{{- $receiver := print . ":first-lines" -}}
{{- if hasKey $.receivers $receiver -}}
{{- $receivers = append $receivers $receiver -}}
{{- $_ := set $pipeline "receivers" (without $pipeline.receivers $receiver) -}}
{{- end -}}
{{- end -}}
{{- if $receivers -}}
{{- $_ := set $.processors "filter/pause-for-rotation" (include "distributed-logger.pauseForRotation" $ | fromYaml) -}}
{{- $_ := set $pipeline "processors" (prepend (.processors | default list) "filter/pause-for-rotation" | uniq) -}}
{{- $exporters := list -}}
{{- range .exporters }}{{ if has . $deduplicated }}{{ $exporters = append $exporters . }}{{ end }}{{ end -}}
{{- if deepEqual $exporters .exporters -}}
{{- $_ := set $pipeline "receivers" (concat .receivers $receivers) -}}
{{- else if $exporters -}}
{{- $twin := dict "receivers" $receivers "processors" .processors "exporters" $exporters -}}
{{- $_ := set $pipelines (printf "logs/%s:first-lines" (trimPrefix "logs/" $name)) $twin -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* The exporters that name a sender to the loggers, and the connectors that lead only to those, as JSON. Takes $config. */}}
{{- define "distributed-logger.deduplicatedExporters" -}}
{{- $names := keys (.connectors | default dict) -}}
{{- range $name, $exporter := .exporters -}}
{{- if toJson $exporter | lower | contains `"dlog-sender"` }}{{ $names = append $names $name }}{{ end -}}
{{- end -}}
{{- /* Each pass follows a chain of connectors one step back. */ -}}
{{- range .connectors -}}
{{- range $pipeline := $.service.pipelines -}}
{{- range ($pipeline).exporters -}}
{{- if not (has . $names) }}{{ range $pipeline.receivers }}{{ $names = without $names . }}{{ end }}{{ end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- toJson $names -}}
{{- end -}}

{{/*
Selects the oldest file of each run of a container. The first lines of a later file would overtake the end of the former one, and skipping
a flood's files takes time. A date sorts before "log".
*/}}
{{- define "distributed-logger.oldestFiles" -}}
group_by: '^(.*\.log)(\.\d{8}-\d{6}(\.gz)?)?\z'
regex: '(?P<rotation>log|\d{8}-\d{6})(\.gz)?\z'
sort_by: [{sort_type: alphabetical, regex_key: rotation, ascending: true}]
top_n: 1
{{- end -}}
