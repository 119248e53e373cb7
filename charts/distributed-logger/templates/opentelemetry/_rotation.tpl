{{/*
A receiver (0.165, fileconsumer/file.go) reads the end of a rotated file and its successor at the same time. With one file at a time, it
would keep none open, and lose the last lines of deleted pods. These operators hold a new file back instead:

  do { pause } while (a rotated file of this container was read during the pause, or is being read)

An operator calls its outputs one after the other, in the file's own goroutine. A noop gives each a copy of the lines, and a router gives
each the same lines. Takes the id of the operator at which the lines go on.
*/}}
{{- define "distributed-logger.rotationOperators" -}}
{{- $path := `attributes["log.file.path"]` -}}
{{- $rounds := list -}}
{{- range until 100 }}{{ $rounds = append $rounds "pause-if-active" }}{{ end -}}
- id: sort-files
  type: router
  routes:
    - expr: {{ $path }} endsWith ".log"
      output: [find-new-file, {{ . }}]
    - expr: "true"
      attributes:
        original_path: EXPR({{ $path }}[:lastIndexOf({{ $path }}, ".log") + 4])
      output: bracket-rotated-lines
# Each line of a rotated file adds "(" to its container's activity before it is processed, and ")" afterwards.
- {id: bracket-rotated-lines, type: noop, output: [open-bracket, name-as-uncompressed, close-bracket]}
- {id: open-bracket, type: add, field: attributes.activity, value: "(", output: collect-activity}
- {id: close-bracket, type: add, field: attributes.activity, value: ")", output: collect-activity}
# The operator container (0.165) refuses the name of a compressed file.
- id: name-as-uncompressed
  type: router
  routes:
    - expr: {{ $path }} endsWith ".gz"
      attributes:
        log.file.path: EXPR(trimSuffix({{ $path }}, ".gz"))
        is_compressed: "true"
      output: {{ . }}
  default: {{ . }}
# Operators cannot form a cycle, so the first line of a new file goes to the same output a fixed number of times. These rounds last over a minute.
- id: find-new-file
  type: router
  routes:
    - expr: attributes["log.file.record_number"] == 1
      attributes:
        original_path: EXPR({{ $path }})
        activity: "()"
      output: {{ toJson $rounds }}
# The line keeps the open brackets for the next round.
- id: pause-if-active
  type: router
  routes:
    - expr: attributes.activity != ""
      attributes:
        activity: EXPR(repeat("(", max(0, len(attributes.activity) - 2 * len(replace(attributes.activity, "(", "")))))
      output: [copy-for-pause, collect-activity]
- {id: copy-for-pause, type: noop, output: [clear-copy, discard]}
- {id: clear-copy, type: add, field: body, value: ""}
# The copy goes straight to filter/pause-for-rotation. On the lines' way it would hold a lock that other files need.
- {id: pause, type: add, field: 'resource["dlog.paused_at"]', value: EXPR(now().UnixMilli()), output: keep-attributes}
# Gathers the activity, and moves it into the waiting line when that comes.
- id: collect-activity
  type: recombine
  source_identifier: attributes.original_path
  is_last_entry: {{ $path }} endsWith ".log"
  overwrite_with: newest
  combine_field: attributes.activity
  combine_with: ""
  max_batch_size: 0
  max_unmatched_batch_size: 0
  max_log_size: 1MiB
  force_flush_period: 1m
- {id: discard, type: router, routes: [{expr: "false", output: keep-attributes}]}
{{- end -}}

{{/*
The Collector can wait only by retrying. This processor fails on the copy for half a second, and then drops it. The second comparison is for
a clock that steps back.
*/}}
{{- define "distributed-logger.pauseForRotation" -}}
{{- $pausedAt := `resource.attributes["dlog.paused_at"]` -}}
error_mode: propagate
log_conditions:
  - >-
    {{ $pausedAt }} != nil and (UnixMilli(Now()) > {{ $pausedAt }} + 500 or UnixMilli(Now()) < {{ $pausedAt }} or
    Duration("this is no fault: a new file waits for the end of a rotated one") != nil)
{{- end -}}
