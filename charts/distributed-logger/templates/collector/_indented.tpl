{{/*
An indented line usually continues a record, but some programs indent their ordinary lines. The runtime's times tell them apart: the lines
of one message are written at once. Only indented *prose* is judged so, since a program may write frames and data piece by piece.

These operators set attributes.overdue: the microseconds by which a line of prose is too late to continue the line before it, or 0.
An operator sees one line at a time. So a copy of each line carries a deadline, and recombine moves that into the line with the next number.
No line waits here, and one that finds no deadline is in time. Takes the test for text.
*/}}
{{- define "distributed-logger.overdueOperators" -}}
{{- $frames := list `(at|from|File) ` `\.\.\.` `---` `#\d` `(\d+|right): ` `\S+Exception\b` `\[Previous line` `.*\w\.[a-z]{1,5}:\d` -}}
{{- $data := list `["{}\])|+^~\x{2500}-\x{257f}]` `.*[,({\[]\s*\z` -}}
{{- $isProse := printf "body matches `^[ \\t]` && body not matches `^\\s+(%s)`" (concat $frames $data | join "|") -}}
{{- $file := `trimPrefix(attributes["log.file.path"], "/stderr")` -}}
{{- $number := `attributes["log.file.record_number"]` -}}
{{- /* Docker tags no parts, but its 16 KiB have at least so many characters. */ -}}
{{- $isOnePart := `attributes.logtag != "P" && (attributes.docker == nil || len(body) < 4096)` -}}
- {id: copy-lines, type: noop, output: [set-deadline, request-deadline]}
# Prose after prose has a millisecond. After any other line it has a second, as long as join-traces waits.
# A line in several parts gets no copy. No line would take it, and its attributes would keep the whole first part in memory.
- id: set-deadline
  type: router
  routes:
    - expr: {{ printf `%s && %s` . $isOnePart | quote }}
      attributes:
        line: {{ printf `EXPR(%s + string(%s + 1))` $file $number | quote }}
        deadline: {{ printf `EXPR(" " + attributes["log.iostream"] + " " + string(timestamp.UnixMicro() + (%s ? 1000 : 1000000)))` $isProse | quote }}
        is_copy: "true"
      output: clear-deadline-copy
# The copy stays in memory if its line is the last.
- {id: clear-deadline-copy, type: add, field: body, value: "", output: pass-deadline}
- id: request-deadline
  type: router
  routes:
    - expr: "true"
      attributes:
        line: {{ printf `EXPR(%s + string(%s))` $file $number | quote }}
        deadline: ""
      output: pass-deadline
- id: pass-deadline
  type: recombine
  source_identifier: attributes.line
  is_last_entry: attributes.is_copy == nil
  overwrite_with: newest
  combine_field: attributes.deadline
  combine_with: ""
  # A hundred copies for each file that is being read.
  max_sources: 100000
  force_flush_period: 1m
# Drops the copies that no line has taken. After a rotation, the former file's last deadline may precede the right one.
- id: compare-deadline
  type: router
  routes:
    - expr: attributes.is_copy == nil
      attributes:
        overdue: >-
          EXPR({{ $isProse }} && attributes.deadline != "" && split(attributes.deadline, " ")[-2] == attributes["log.iostream"] ?
          string(max(0, timestamp.UnixMicro() - int(split(attributes.deadline, " ")[-1]))) : "0")
      output: name-as-unrotated
{{- end -}}

{{/* The indented lines that begin a record at any time: a short level, a date and time, a request, or an exception. .NET indents its messages by six. */}}
{{- define "distributed-logger.indentedEvent" -}}
{{- $time := `\[?\d{4}[-/]\d\d[-/]\d\d[ T]\d\d:\S+ ` -}}
{{- $request := `([<>=x-]{2,3} )?(GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS) /` -}}
{{- printf ` +(INFO|WARN) | {1,4}(%s|%s)| {1,2}(([A-Z]\w*)?Error|panic): \w` $time $request -}}
{{- end -}}
