{{/*
How a receiver turns the runtime's lines into log records. The loggers read level and fields from the line itself.
Takes (list $ isFirstLines): the receiver keeps either the first lines of each file or the others.
*/}}
{{- define "distributed-logger.collectorOperators" -}}
{{- $root := first . -}}
{{- $isFirstLines := last . -}}
{{- $firstLines := 1000 -}}
{{- if $isFirstLines }}
# Drops the later lines. A filter would pass its empty batches on to the queue. The margin is for the parts of a split line.
- id: skip-unparsed
  type: router
  routes:
    - expr: attributes["log.file.record_number"] <= {{ mul 2 $firstLines }}
      output: name-as-uncompressed
{{- end }}
# The operator container (0.165) refuses the name of a compressed file.
- id: name-as-uncompressed
  type: add
  if: attributes["log.file.path"] endsWith ".gz"
  field: attributes["log.file.path"]
  value: EXPR(trimSuffix(attributes["log.file.path"], ".gz"))
# It also joins the parts of a line by their path alone, and would mix stdout and stderr. It reads only the end of the path.
- id: separate-streams
  type: add
  if: body matches "^\\S+ stderr "
  field: attributes["log.file.path"]
  value: EXPR("/stderr" + attributes["log.file.path"])
{{- if $root.Values.collector.dockerPath }}
# Docker writes JSON. Other nodes may have another runtime.
- id: mark-docker
  type: add
  if: body startsWith "{"
  field: attributes.docker
  value: EXPR(attributes["log.file.path"] + string(body contains `"stream":"stderr"`))
{{- end }}
# A record may have 1 MiB, as JSON. A longer line becomes several records.
- type: container
  max_log_size: 256KiB
{{- if $root.Values.collector.dockerPath }}
# The operator leaves Docker's parts apart. The last one has the line break.
- id: join-docker-parts
  type: recombine
  if: attributes.docker != nil
  source_identifier: attributes.docker
  is_last_entry: body endsWith "\n"
  combine_field: body
  combine_with: ""
  max_log_size: 256KiB
- id: trim-line-break
  type: add
  if: body endsWith "\n"
  field: body
  value: EXPR(trimSuffix(body, "\n"))
{{- end }}
# A joined line has the number of its first part, so exactly one receiver keeps it.
- id: leave-to-other-receiver
  type: filter
  expr: attributes["log.file.record_number"] {{ $isFirstLines | ternary ">" "<=" }} {{ $firstLines }}
- type: sanitize_utf8
  field: body
# Another receiver sends the heartbeats. The Collector also logs each as a new file.
- id: drop-heartbeats
  type: filter
  expr: resource["k8s.container.name"] == "collector" && body contains "file_log/heartbeat:print"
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
{{- if $root.Values.collector.multiline }}
{{ include "distributed-logger.collectorTraceOperators" . }}
{{- end }}
- type: retain
  fields: ['attributes["log.iostream"]']
{{- end -}}

{{/*
Joins stack traces, by file and stream. A JSON object passes at once: it contains its own trace, and would be no JSON with more lines.
The patterns end with \z, since the Collector expands dollar signs.
*/}}
{{- define "distributed-logger.collectorTraceOperators" -}}
{{- $isText := `!(body startsWith "{" && body endsWith "}")` -}}
{{- $java := list `Caused by: ` `(\w+\.)+[\w\x24]*(Exception|Error|Throwable)(:| \(|\z)` -}}
{{- $python := list `Traceback \(most recent call last\):` `During handling of the above exception` `The above exception was the direct cause` -}}
{{- $go := list `goroutine \d+ .*\]:\z` `\[signal SIG` `(panic|[\w/%-]+\.\S+)\((0x|\{|\.\.\.|\)).*\z` `created by \S+\.` `\.\.\.\d+ frames elided` -}}
{{- $node := list `\}\z` `Node\.js v\d` -}}
{{- $dotnet := list `--- End of ` -}}
# Indented lines, empty lines and the lines above continue a record. Some loggers indent a short level.
- id: join-traces
  type: recombine
  if: {{ quote $isText }}
  is_first_entry: >-
    body not matches `^(\s|\z|{{ concat $java $python $go $node $dotnet | join "|" }})` ||
    body matches `^ +(INFO|WARN) `
  combine_field: body
  force_flush_period: 1s
  max_log_size: 128KiB
  max_batch_size: 0
  max_unmatched_batch_size: 0
# Any text can follow Python's frames, and the file name or the marks with which Node begins a crash. A record that ends with one of
# these takes the next record. The wait includes that of join-traces.
- id: join-error-names
  type: recombine
  if: {{ quote $isText }}
  is_last_entry: >-
    body not matches `^(node:\S+|(file://)?/\S+\.[cm]?[jt]s):\d+\z` &&
    !(body contains "\n" && body matches `(Traceback \(most recent call last\):(\n .*)+|\n\s*\^+\n+)\z`)
  combine_field: body
  force_flush_period: 3s
  max_log_size: 128KiB
{{- end -}}
