{{/*
An indented line usually continues a record, but some programs indent their ordinary lines. The runtime's times tell them apart: the lines
of one message are written at once. Frames and data are exempt, since a program may write them piece by piece.

These operators set attributes.overdue: the microseconds by which an indented line is too late to continue the line before it, or 0.
An operator sees one line at a time. So a copy of each line carries a deadline, and recombine moves that into the line with the next number.
A deadline has six fields, each after a line break: the line's start, its last byte, the stream, the time, the wait for prose, and the last
byte or "logged".
No line waits here. Takes the test for text.
*/}}
{{- define "distributed-logger.overdueOperators" -}}
{{- $frames := list `(at|from|File) ` `\.\.\.` `---` `#\d` `(\d+|right): ` `\S+Exception\b` `\[Previous line` -}}
{{- $data := `["{}\])|+^~\x{2500}-\x{257f}]` -}}
{{- /* Most lines are not indented or are such frames, and need none of the patterns. White space sorts before "!". */ -}}
{{- $isExempt := `(body >= "!" || (body startsWith " " ? body startsWith "    at " : body not startsWith "\t" || body startsWith "\tat "))` -}}
{{- /* A frame may also have a file and line anywhere, and data may only end like data. One pattern with .* would be much slower. */ -}}
{{- $isProse := printf "trim(body)[-1:] not in [`,`, `(`, `{`, `[`] && trim(body) not matches `^(%s|%s)` && body not matches `\\.[a-z]{1,5}:\\d`" (join "|" $frames) $data -}}
{{- $events := include "distributed-logger.indentedEvents" . | fromJson -}}
{{- $isLogged := printf "body matches `^(%s)`" $events.logged -}}
{{- $file := `trimPrefix(attributes["log.file.path"], "/stderr")` -}}
{{- $number := `attributes["log.file.record_number"]` -}}
{{- /* Docker tags no parts, but its 16 KiB have at least so many characters. */ -}}
{{- $isOnePart := `attributes.logtag != "P" && (attributes.docker == nil || len(body) < 4096)` -}}
- {id: copy-lines, type: noop, output: [set-deadline, request-deadline]}
# Prose has a millisecond after prose or a logger's indented line. After any other line it has a second, as long as join-traces waits.
# A line in several parts gets no copy. No line would take it, and its attributes would keep the whole first part in memory.
- id: set-deadline
  type: router
  routes:
    - expr: {{ printf `%s && %s` . $isOnePart | quote }}
      attributes:
        line: {{ printf `EXPR(%s + string(%s + 1))` $file $number | quote }}
        deadline: >-
          EXPR("\n" + body[:100] + "\n" + body[-1:] + "\n" + attributes["log.iostream"] + "\n" + string(timestamp.UnixMicro()) +
          ({{ $isExempt }} ? "\n1000000\n" + body[-1:] : {{ $isLogged }} ? "\n1000\nlogged" :
          ({{ $isProse }} ? "\n1000\n" : "\n1000000\n") + body[-1:]))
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
# Prose without a deadline is in time. An event that begins a record is over a second late, so join-python-trace does not join it again.
- id: compare-deadline
  type: router
  routes:
    - expr: attributes.is_copy == nil
      attributes:
        overdue: >-
          EXPR({{ $isExempt }} ? "0" : (
          let isEvent = body matches `^({{ values $events | sortAlpha | join "|" }})`;
          let isFailure = {{ include "distributed-logger.isFailure" $events }};
          !isEvent && !isFailure && !({{ $isProse }}) ? "0" : (
          let deadline = split(attributes.deadline, "\n");
          let isKnown = len(deadline) > 6 && deadline[-4] == attributes["log.iostream"];
          let gap = isKnown ? timestamp.UnixMicro() - int(deadline[-3]) : 0;
          let before = deadline[-1];
          let isLogged = isEvent && {{ $isLogged }};
          isFailure && isKnown && {{ include "distributed-logger.wouldHideFailure" . }} ? "1000001" :
          isEvent ? ({{ include "distributed-logger.eventBeginsRecord" $events }} ? "1000001" : "0") :
          isKnown && (!isFailure || {{ $isProse }}) ? string(max(0, gap - int(deadline[-2]))) : "0")))
      output: name-as-unrotated
{{- end -}}

{{/*
The patterns of indented lines that may be events, as JSON. .NET indents its messages by six.
- logged: a logger's whole line, such as those of Rich, Koa and Next.js. A busy program writes several within microseconds.
- level, exception, detail: these are as common inside a report.
*/}}
{{- define "distributed-logger.indentedEvents" -}}
{{- $time := `\[?\d{4}[-/]\d\d[-/]\d\d[ T]\d\d:\S+ ` -}}
{{- $request := `(GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS) /` -}}
{{- $levels := `(DEBUG|WARNING|ERROR|CRITICAL|FATAL)` -}}
{{- /* Rich leaves the column of a repeated time empty, and pads the level to eight characters. */ -}}
{{- $ofRich := ` {9,}(DEBUG   |WARNING |ERROR   |CRITICAL) +[^ =]` -}}
{{- /* A time zone, a thread or the logger's name may precede the level. A level in lower case is too common a word for that. */ -}}
{{- $anyLevel := printf `(TRACE|INFO|WARN|%s)` $levels -}}
{{- $dated := printf `%s+((\S+ +){0,4}\[?%s|\[?(?i:%s))` $time $anyLevel $anyLevel -}}
{{- $ofServers := printf ` {1,4}([<>=x-]{2,3} %s|%s\S* \d{3} (in )?[\d.]+ ?m?s|%s)` $request $request $dated -}}
{{- $events := dict "logged" (printf ` +(INFO|WARN) |%s|%s` $ofRich $ofServers) -}}
{{- $_ := set $events "level" (printf ` +%s:? +[^ =]` $levels) -}}
{{- $_ := set $events "exception" ` {1,2}(([A-Z]\w*)?Error|panic): \w` -}}
{{- $_ := set $events "detail" (printf ` {1,4}(%s|%s)` $time $request) -}}
{{- toJson $events -}}
{{- end -}}

{{/*
Whether such a line begins a record, as a part of compare-deadline. Takes the patterns. The cases are, in this order:
- Without a deadline there is only the text. Node indents an error by one space if it follows a line break in its report.
- A line that ends with a colon, a comma or a bracket announces more. Only a logger's line must then come at once.
- Any other event that comes after a millisecond was written separately.
- A burst has the same times as one write. Only a logger's line, a level after one, and the empty line before an exception of Koa or chi divide it.
*/}}
{{- define "distributed-logger.eventBeginsRecord" -}}
{{- $isException := printf "body matches `^%s`" .exception -}}
{{- $isOfNode := "body matches `^ ([A-Z]\\w*)?Error: `" -}}
{{- $cases := list
  (printf "!isKnown ? !(%s)" $isOfNode)
  "before in [`:`, `,`, `[`] ? gap > (isLogged ? 1000 : 1000000)"
  "gap > 1000 ? true"
  (printf "isLogged || before == `logged` && body matches `^%s` || len(before) == 0 && %s && !(%s)" .level $isException $isOfNode)
-}}
({{ join " : " $cases }})
{{- end -}}

{{/*
The names of levels, as JSON: those below a warning, and the others. A test compares them with the names in src/search/fields/levels.ts.
*/}}
{{- define "distributed-logger.levelNames" -}}
{{- $quiet := "TRACE|TRC|TRCE|SILLY|FINEST|FINER|DEBUG|DBG|DBUG|DEBU|VERBOSE|VRB|FINE|INFO|INF|INFORMATION|INFORMATIONAL|NOTICE" -}}
{{- $loud := "WARN|WRN|WARNING|ERROR|ERR|ERRO|SEVERE|FATAL|FTL|FATA|CRITICAL|CRIT|PANIC|DPANIC|ALERT|EMERG|EMERGENCY" -}}
{{- dict "quiet" $quiet "loud" $loud | toJson -}}
{{- end -}}

{{/*
The patterns that find a line's level, as JSON. A time zone, a thread or the logger's name may precede a level. In lower case, a name
such as "alert" is an ordinary word, unless punctuation marks it.
*/}}
{{- define "distributed-logger.levelPatterns" -}}
{{- $time := `\[?\d{4}[-/]\d\d[-/]\d\d[ T]\d\d:\S+ +` -}}
{{- $names := include "distributed-logger.levelNames" . | fromJson -}}
{{- $level := `(\[?(%[1]s)|([\[<|] ?|level=)(?i:%[1]s))\b` -}}
{{- $quiet := printf $level $names.quiet -}}
{{- $loud := printf $level $names.loud -}}
{{- $mark := `(:|\t|  | ?\|)` -}}
{{- $words := `(\S+ +){0,4}` -}}
{{- dict
  "head" (printf `^(\S| {1,4}%s)` $time)
  "quiet" (printf `^ *((%s)?(%s%s|(?i:%s)%s)|%s(?i:info|debug) |I\d{4} )` $time $words $quiet $names.quiet $mark $time)
  "mayBeLoud" (printf `^ *(%s)?(%s%s|(?i:%s)\b|[WEF]\d{4} |.*(Error|Exception): )` $time $words $loud $names.loud)
  "loud" (printf `^ +((%s)?%s[\]>:]? +[^ =]|%s((?i:%s)%s|\w*(Error|Exception): ))` $time $loud $time $names.loud $mark)
  "loudLater" (printf `^ +%s%s%s` $time $words $loud)
  | toJson -}}
{{- end -}}

{{/*
Whether an indented line is an exception, or has the level of a warning or higher. Takes the patterns of events.
*/}}
{{- define "distributed-logger.isFailure" -}}
{{- $is := include "distributed-logger.levelPatterns" . | fromJson -}}
{{- printf "(body matches `^%s|%s` || body matches `%s` && body not matches `%s`)" .exception $is.loud $is.loudLater $is.quiet -}}
{{- end -}}

{{/*
Whether the previous line would hide a failure from a search by level, as a part of compare-deadline. This can only add a record.
That line must begin like a record, since the level of a report's detail is not the report's. It must have a level below a warning, and
announce nothing more. .NET writes the level on one line, and the message on the next, indented by six.
*/}}
{{- define "distributed-logger.wouldHideFailure" -}}
{{- $is := include "distributed-logger.levelPatterns" . | fromJson -}}
{{- join " && " (list
  (printf "(before == `logged` || deadline[-6] matches `%s`)" $is.head)
  (printf "deadline[-6] matches `%s` && deadline[-6] not matches `%s`" $is.quiet $is.mayBeLoud)
  "deadline[-5] not in [`:`, `,`, `(`, `{`, `[`]"
  "(deadline[-6] startsWith ` ` || body not matches `^ {6}`)"
) -}}
{{- end -}}
