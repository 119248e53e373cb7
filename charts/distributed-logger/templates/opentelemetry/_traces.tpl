{{/*
Joins stack traces, by file and stream. A JSON object passes at once: it contains its own trace, and would be no JSON with more lines.
The patterns end with \z, since the Collector expands dollar signs.
*/}}
{{- define "distributed-logger.collectorTraceOperators" -}}
{{- $isText := `!(body startsWith "{" && body endsWith "}")` -}}
{{- $traceback := `( +\+ Exception Group )?Traceback \(most recent call last\):` -}}
{{- $java := list `Caused by:` `(\w+\.)+[\w\x24]*(Exception|Error|Throwable)(:| \(|\z)` -}}
{{- $chain := `(During handling of the above exception|The above exception was the direct cause)` -}}
{{- $python := list $chain `(future|task|handle): <` `(Current t|T)hread 0x` `Extension modules: ` `> File "` -}}
{{- $go := list `goroutine \d+ .*\]:\z` `\[signal SIG` `(panic|[\w/%-]+\.\S+)\((0x|\{|\.\.\.|\)).*\z` `created by \S+\.` `\.\.\.\d+ frames elided` -}}
{{- $rust := list `stack backtrace:\z` `note: .*RUST_BACKTRACE` `fatal runtime error: stack overflow` -}}
{{- $node := list `[\]}]\z` `Node\.js v\d` `Require stack:\z` `- /\S+\.[cm]?[jt]s\z` `Emitted 'error' event` `-+ Native stack trace` `\d+: 0x[\da-f]{6}` -}}
{{- $coloredFrame := `(\x1b\[[\d;]*m)+ +at ` -}}
{{- $dotnet := list `--- End of ` -}}
{{- $php := list `Stack trace:\z` `#\d+ (/\S+\(\d+\): |\[internal function\]|\{main\})` -}}
{{- $stamp := `\x{fdd1}\d{1,19} ` -}}
{{ include "distributed-logger.overdueOperators" $isText }}
# The end of a rotated file continues the record that waits under its former name, and must not overtake that. Compressed files stay
# apart, since several are read at the same time.
- id: name-as-unrotated
  type: add
  if: attributes.original_path != nil && attributes.is_compressed == nil
  field: attributes["log.file.path"]
  value: EXPR(attributes["log.file.path"][:lastIndexOf(attributes["log.file.path"], ".log") + 4])
# Python's trace is first completed by itself, and then given to the line before it. Its first line gets a noncharacter and its time,
# with which divide-records can undo that.
# recombine would drop the empty lines at the start of a record, so they get another noncharacter.
- id: mark-lines
  type: add
  if: body == "" || body contains "Traceback (" && body matches `^{{ $traceback }}`
  field: body
  value: 'EXPR(body == "" ? "\ufdd2" : "\ufdd1" + string(timestamp.UnixNano()) + " " + body)'
# Indented lines that are in time, empty lines and the lines above continue a record.
# White space and escape codes sort before "!". The test for a date only spares the usual lines the last one.
- id: join-traces
  type: recombine
  if: {{ quote $isText }}
  is_first_entry: >-
    body < "!" ? attributes.overdue != "0" || body not matches `^(\s|{{ $coloredFrame }})` :
    body matches `^(\d{4}[-/]\d\d[-/]\d\d[ T]\d\d:|[IWEF]\d{4} )` ||
    body not matches `^(\x{fdd2}|{{ concat $java $python $go $rust $node $dotnet $php | join "|" }})`
  combine_field: body
  force_flush_period: 1s
  max_log_size: 128KiB
  max_batch_size: 0
  max_unmatched_batch_size: 0
- id: unmark-empty-lines
  type: add
  if: body contains "\ufdd2"
  field: body
  value: EXPR(replace(body, "\ufdd2", ""))
# Any text can follow Python's frames, the place of Rust's panic, and the file name or the marks with which Node begins a crash. A record
# that ends with one of these, or with the link in a chain of Python's exceptions, takes the next record. The wait includes that of join-traces.
- id: join-error-names
  type: recombine
  if: {{ quote $isText }}
  is_last_entry: >-
    body not matches `^((node:\S+|(file://)?/\S+\.[cm]?[jt]s):\d+|thread '.*panicked at \S+:)\z` &&
    !(body contains "\n" && body matches `({{ $stamp }}Traceback \(most recent call last\):(\n+[ >].*)+\n?|\n{{ $chain }}.*\n+|\n\s*\^+\n+)\z`)
  combine_field: body
  force_flush_period: 3s
  max_log_size: 128KiB
{{ include "distributed-logger.javaMessageOperators" $isText }}
# A record takes one of Python's traces at most, and a trace takes none. The wait includes that of join-traces for the trace's last line.
# An empty record must not wait, since recombine would drop it.
# Timers count from the read, so in a collector that is behind, join-traces may pass a record on just before its frames come. It takes those too.
# So it does if the runtime has stalled within an exception's message, and the rest of that has got the frames.
- id: join-python-trace
  type: recombine
  if: {{ quote $isText }}
  is_first_entry: >-
    attributes.overdue == "0" ?
    body != "" && body not matches `^(\x{fdd1}|\t| +at |{{ join "|" $java }})` :
    int(attributes.overdue) > 1e6 || body not matches `\n\s+at `
  combine_field: body
  force_flush_period: 1500ms
  max_log_size: 128KiB
  max_batch_size: 2
  max_unmatched_batch_size: 1
# Finds that trace. The later ones of a chain follow an empty line.
- id: find-trace
  type: regex_parser
  if: body contains "\n\ufdd1" && body matches `[^\n]\n{{ $stamp }}`
  regex: '(?s)^(?P<before>.*[^\n])\n\x{fdd1}(?P<time>\d{1,19}) (?P<trace>.*)'
# A logger writes its line and the trace at once. The trace of an uncaught exception begins in the main module.
# The router passes the two halves on apart from the rest of their batch, so they may be stored before or after those lines.
- id: divide-records
  type: router
  routes:
    - expr: >-
        attributes.trace != nil && (float(attributes.time) - timestamp.UnixNano() > 250e6 ||
        attributes.trace matches `{{ $traceback }}\n.*, in (<module>|_run_module_as_main)\n` &&
        attributes.before not matches `^[WEF]\d{4} |(?i)^.{0,100}\b(warn|warning|error|critical|fatal)\b`)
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

{{/*
The message of a Java exception can have any lines, which join-traces leaves apart. A record that ends in such a message takes the next
records, up to the one with the frames. If no frames come, a line that begins like a logger's still stays apart. Takes the test for text.
*/}}
{{- define "distributed-logger.javaMessageOperators" -}}
{{- $exception := `(Exception in thread ".*" |\t*(Caused by|Suppressed): )?([a-z]\w*\.)+[\w\x24]*(Exception|Error): ` -}}
{{- /* Python's exceptions can have such names too, but follow their frames. */ -}}
{{- $endsInMessage := printf `((body contains "Exception: " || body contains "Error: ") && body not contains "  File \"" && body not contains "  at " && body[lastIndexOf(body, "\n\t") + 1:] matches %q)` (print `(?m)^` $exception) -}}
{{- $times := list `\d{1,4}[-/:.]\w\w` `[IWEF]\d{4} ` `[A-Z][a-z]{2} +\d\d?,? \d` `(time|ts|level)=` -}}
{{- $others := list `TRACE|DEBUG|INFO|WARN|ERROR|FATAL|SEVERE` `[\w -]+\] ` `\x1b` `\x{fdd1}` `Exception in thread ` -}}
{{- $beginsRecord := printf `body matches %q` (printf `^[\[ ]?(?:%s)` (concat $times $others | join "|")) -}}
{{- /* 66,000 bytes. */ -}}
{{- $padding := `repeat("\ufdd2", 22000)` -}}
# recombine takes a test for the first record or for the last, but not both. So the last one is padded beyond max_log_size.
# It begins with a frame if the timer of join-traces has ended before that frame was read.
- id: pad-java-frames
  type: add
  if: {{ printf `(body contains "\n\tat " || body contains "\n\t... " || body startsWith "\t") && !(%s) && !%s` $beginsRecord $endsInMessage | quote }}
  field: body
  value: EXPR(body + {{ $padding }})
- id: join-java-messages
  type: recombine
  if: {{ printf `%s && (!(%s) || %s)` . $beginsRecord $endsInMessage | quote }}
  # A record with frames before its exception is the middle of a chain of causes.
  is_first_entry: {{ printf `%s && (%s || body matches %q)` $endsInMessage $beginsRecord (print `^([^\t\n].*\n|\n)*` $exception) | quote }}
  combine_field: body
  force_flush_period: 2s
  max_log_size: 64KiB
  max_batch_size: 50
  # While no message waits, records pass at once.
  max_unmatched_batch_size: 1
- id: remove-padding
  type: add
  if: body endsWith "\ufdd2"
  field: body
  value: EXPR(trimSuffix(body, {{ $padding }}))
{{- end -}}
