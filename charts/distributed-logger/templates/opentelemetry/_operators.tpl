{{/*
How a receiver turns the runtime's lines into log records. The loggers read level and fields from the line itself.
Takes (list $ false) for the receiver of all lines, and (list $ true) for that of each container's first lines.
*/}}
{{- define "distributed-logger.collectorOperators" -}}
{{- $root := first . -}}
{{- $isFirstLines := last . -}}
{{- $number := `attributes["log.file.record_number"]` -}}
{{- $firstLines := 1000 -}}
{{- /* A split line or a trace that begins in the first lines may go on. */ -}}
{{- $sharedLines := mul 2 $firstLines -}}
{{- if $isFirstLines }}
# Drops the later lines. A filter would pass its empty batches on to the queue.
- id: skip-unparsed
  type: router
  routes:
    - expr: {{ $number }} <= {{ $sharedLines }} && attributes["log.file.path"] endsWith ".log"
      output: first-lines
- {id: first-lines, type: noop}
{{- else }}
{{ include "distributed-logger.rotationOperators" "parse" }}
{{- end }}
{{- if $root.Values.collector.dockerPath }}
# Docker writes JSON. Other nodes may have another runtime.
- id: parse
  type: router
  routes:
    - expr: body not startsWith "{"
      output: separate-streams
  default: name-docker-stream
- id: name-docker-stream
  type: add
  field: attributes.docker
  value: EXPR(attributes["log.file.path"] + string(body contains `"stream":"stderr"`))
- {id: parse-docker, type: container}
# That operator leaves Docker's parts apart. The last one has the line break.
- id: join-docker-parts
  type: recombine
  source_identifier: attributes.docker
  is_last_entry: body endsWith "\n"
  combine_field: body
  combine_with: ""
  max_log_size: 256KiB
- id: trim-line-break
  type: add
  field: body
  value: EXPR(trimSuffix(body, "\n"))
  output: sanitize_utf8
{{- else }}
- {id: parse, type: noop}
{{- end }}
# The operator container joins the parts of a line by their path alone, and would mix stdout and stderr. It reads only the end of the path.
- id: separate-streams
  type: add
  if: body[indexOf(body, " ") + 1:] startsWith "stderr "
  field: attributes["log.file.path"]
  value: EXPR("/stderr" + attributes["log.file.path"])
# CRI-O gives all lines of one write the same time. It always writes a numeric zone, and containerd does only outside UTC.
- id: mark-shared-time
  type: add
  if: {{ $number }} <= {{ $sharedLines }} && body[:indexOf(body, " ") + 1] not endsWith "Z " && body matches `^\d\S+[+-]\d\d:\d\d `
  field: attributes["dlog.shared_time"]
  value: "true"
# A record may have 1 MiB, as JSON. A longer line becomes several records.
- type: container
  max_log_size: 256KiB
- type: sanitize_utf8
  field: body
# Each operator costs time for each line, so other containers go around the filters. A batch has the lines of one file, and keeps its order.
- id: find-own-containers
  type: router
  routes:
    - expr: resource["k8s.container.name"] not in ["collector", "logger"]
      output: filtered
  default: drop-own-noise
# Another receiver sends the heartbeats. The Collector also logs each as a new file, and each pause as an error.
- id: drop-own-noise
  type: filter
  expr: resource["k8s.container.name"] == "collector" && body matches "file_log/heartbeat:print|filter/pause-for-rotation"
# The leader prints what it stores, so collecting those lines would never end.
- id: drop-printed-records
  type: filter
  expr: >-
    resource["k8s.container.name"] == "logger" &&
    body matches `^\{"level":30,"time":\d+,"id":"[^"]*",("event":"not-printed",|("topic":"[^"]*",)?("partition":\d+,)?"offset":\d+,"epoch":\d+,("base64":|"msg":"Received ))`
# The same for the later parts of a long one: a logger writes only JSON to stdout. It stores an audit line with `storedIn` itself.
- id: drop-parts-of-printed-records
  type: filter
  expr: >-
    resource["k8s.container.name"] == "logger" &&
    resource["k8s.namespace.name"] == {{ $root.Release.Namespace | quote }} &&
    resource["k8s.pod.name"] matches "^{{ include "distributed-logger.fullname" $root }}-[0-9]+$" &&
    attributes["log.iostream"] == "stdout" &&
    (!(body startsWith `{"level":`) || body matches `^\{"level":30,"time":\d+,"id":"[^"]*","event":"audit",.*,"storedIn":"`)
- {id: filtered, type: noop}
{{- if $root.Values.collector.multiline }}
{{- with $root.Values.collector.multilineExcludePods }}
- id: find-unjoined-pods
  type: router
  routes:
    - expr: >-
        (resource["k8s.namespace.name"] + "/" + resource["k8s.pod.name"]) matches `^({{ join "|" . | replace "." `\.` | replace "*" ".*" }})\z`
      output: {{ $isFirstLines | ternary "keep-first-lines" "name-reader" }}
  default: copy-lines
{{- end }}
{{ include "distributed-logger.collectorTraceOperators" . }}
{{- end }}
{{- if $isFirstLines }}
# A joined record has the number of its first line.
- id: keep-first-lines
  type: router
  routes:
    - expr: {{ $number }} <= {{ $firstLines }}
      output: name-reader
{{- end }}
# The loggers store the copy that arrives first.
- id: name-reader
  type: add
  if: {{ $number }} <= {{ $sharedLines }}
  field: attributes["dlog.reader"]
  value: {{ $isFirstLines | ternary "first" "all" }}
- id: keep-attributes
  type: retain
  fields: ['attributes["log.iostream"]', 'attributes["dlog.reader"]', 'attributes["dlog.shared_time"]']
{{- end -}}
