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
{{ include "distributed-logger.rotationOperators" "separate-streams" }}
{{- end }}
# The operator container joins the parts of a line by their path alone, and would mix stdout and stderr. It reads only the end of the path.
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
# CRI-O gives all lines of one write the same time. It always writes a numeric zone, and containerd does only outside UTC.
- id: mark-shared-time
  type: add
  if: {{ $number }} <= {{ $sharedLines }} && body matches `^\d\S+[+-]\d\d:\d\d `
  field: attributes["dlog.shared_time"]
  value: "true"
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
- type: sanitize_utf8
  field: body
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
{{- if $root.Values.collector.multiline }}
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

{{/*
Joins stack traces, by file and stream. A JSON object passes at once: it contains its own trace, and would be no JSON with more lines.
The patterns end with \z, since the Collector expands dollar signs.
*/}}
{{- define "distributed-logger.collectorTraceOperators" -}}
{{- $isText := `!(body startsWith "{" && body endsWith "}")` -}}
{{- $traceback := `( +\+ Exception Group )?Traceback \(most recent call last\):` -}}
{{- $java := list `Caused by:` `(\w+\.)+[\w\x24]*(Exception|Error|Throwable)(:| \(|\z)` -}}
{{- $python := list `During handling of the above exception` `The above exception was the direct cause` `(future|task|handle): <` `(Current t|T)hread 0x` `Extension modules: ` -}}
{{- $go := list `goroutine \d+ .*\]:\z` `\[signal SIG` `(panic|[\w/%-]+\.\S+)\((0x|\{|\.\.\.|\)).*\z` `created by \S+\.` `\.\.\.\d+ frames elided` -}}
{{- $rust := list `stack backtrace:\z` `note: .*RUST_BACKTRACE` `fatal runtime error: stack overflow` -}}
{{- $node := list `\}\z` `Node\.js v\d` `Require stack:\z` `- /\S+\.[cm]?[jt]s\z` `Emitted 'error' event` `-+ Native stack trace` `\d+: 0x[\da-f]{6}` -}}
{{- $dotnet := list `--- End of ` -}}
{{- $php := list `Stack trace:\z` `#\d+ (/\S+\(\d+\): |\[internal function\]|\{main\})` -}}
{{- $stamp := `\x{fdd1}\d{1,19} ` -}}
# The end of a rotated file continues the record that waits under its former name, and must not overtake that. Compressed files stay
# apart, since several are read at the same time.
- id: name-as-unrotated
  type: add
  if: attributes.original_path != nil && attributes.is_compressed == nil
  field: attributes["log.file.path"]
  value: EXPR(attributes["log.file.path"][:lastIndexOf(attributes["log.file.path"], ".log") + 4])
# Python's trace may belong to the line before it or not, and recombine sees only one line. So its first line gets a noncharacter and
# its time, with which divide-records can undo the joining.
- id: stamp-traces
  type: add
  if: body matches `^{{ $traceback }}`
  field: body
  value: EXPR("\ufdd1" + string(timestamp.UnixNano()) + " " + body)
# Indented lines, empty lines and the lines above continue a record. Some loggers indent a short level.
- id: join-traces
  type: recombine
  if: {{ quote $isText }}
  is_first_entry: >-
    body not matches `^(\s|\z|{{ $stamp }}|{{ concat $java $python $go $rust $node $dotnet $php | join "|" }})` ||
    body matches `^ +(INFO|WARN) `
  combine_field: body
  force_flush_period: 1s
  max_log_size: 128KiB
  max_batch_size: 0
  max_unmatched_batch_size: 0
# Any text can follow Python's frames, the place of Rust's panic, and the file name or the marks with which Node begins a crash. A record
# that ends with one of these takes the next record. The wait includes that of join-traces.
- id: join-error-names
  type: recombine
  if: {{ quote $isText }}
  is_last_entry: >-
    body not matches `^((node:\S+|(file://)?/\S+\.[cm]?[jt]s):\d+|thread '.*panicked at \S+:)\z` &&
    !(body contains "\n" && body matches `({{ $stamp }}Traceback \(most recent call last\):(\n .*)+|\n\s*\^+\n+)\z`)
  combine_field: body
  force_flush_period: 3s
  max_log_size: 128KiB
# Finds the last trace that does not continue a chain of exceptions, which an empty line would show.
- id: find-trace
  type: regex_parser
  if: body contains "\n\ufdd1" && body matches `[^\n]\n{{ $stamp }}`
  regex: '(?s)^(?P<before>.*[^\n])\n\x{fdd1}(?P<time>\d{1,19}) (?P<trace>.*)'
# A logger writes its line and the trace at once. The trace of an uncaught exception begins in the main module.
# The router passes the two halves on after the rest of their batch, so later lines may be stored before them.
- id: divide-records
  type: router
  routes:
    - expr: >-
        attributes.trace != nil && (float(attributes.time) - timestamp.UnixNano() > 250e6 ||
        attributes.trace matches `{{ $traceback }}\n.*, in (<module>|_run_module_as_main)\n` && (attributes.before contains "\ufdd1" ||
        attributes.before not matches `^[WEF]\d{4} |(?i)^.{0,100}\b(warn|warning|error|critical|fatal)\b`))
      output: copy-record
  default: remove-stamps
- {id: copy-record, type: noop, output: [keep-before, take-trace-time]}
- {id: keep-before, type: move, from: attributes.before, to: body, output: remove-stamps}
- {id: take-trace-time, type: time_parser, parse_from: attributes.time, layout_type: epoch, layout: ns}
- {id: keep-trace, type: move, from: attributes.trace, to: body}
- id: remove-stamps
  type: regex_replace
  if: body contains "\ufdd1"
  field: body
  regex: '{{ $stamp }}'
  replace_with: ""
{{- end -}}
