{{/*
The processor of collector.mask, or nothing. _secrets.tpl has what the presets look for.

RE2 cannot look around, so the statements work with a mark: a noncharacter and a letter for its kind. They mark each place where a secret
may follow, unmark those with a harmless value, and mask the rest. The kinds: f, a name of collector.mask.fields, whatever its value;
p, a password; t, a token; w, a name that counts only before a random value; c, the place of the value itself; -, the end of a word.

In a JSON line, a line break is put before the closing quote of each string. It stops \S+ and .* there, so a match stays inside its
string. A line that is no JSON afterwards becomes the message of a new object.
*/}}
{{- define "distributed-logger.maskProcessor" -}}
{{- $mask := .Values.collector.mask | default dict -}}
{{- $known := include "distributed-logger.knownSecrets" . | fromYaml -}}
{{- $all := dict "f" list "p" list "t" list "w" list "c" list "whole" list -}}
{{- $hints := dict -}}
{{- range $mask.presets -}}
{{- $hints = merge $hints (get $known .).hints -}}
{{- range $kind, $entries := omit (get $known .) "hints" -}}
{{- $_ := set $all $kind (concat (get $all $kind) $entries) -}}
{{- end -}}
{{- end -}}
{{- /* The entries of c and whole, in the form of hints. */ -}}
{{- $exact := dict -}}
{{- range concat $all.c $all.whole -}}
{{- $_ := set $exact (first .) (append (get $exact (first .) | default list) (last .)) -}}
{{- end -}}
{{- range $mask.fields -}}
{{- $name := regexReplaceAll `[-_.]` (lower .) `[-_.]?` -}}
{{- $_ := set $all "f" (append $all.f $name) -}}
{{- $_ := set $hints $name list -}}
{{- end -}}
{{- $hasNames := or $mask.presets $mask.fields -}}
{{- $m := "\ufdd0" -}}
{{- $quote := `(?:\\*["'])?` -}}
{{- /* Spaces and colours. */ -}}
{{- $gap := `(?:[ \t]|\x1b\[[\d;]*m)*` -}}
{{- $sign := print `(?:(?:` $m `-)?\]|%5D)?` $gap `(?:=>|:=|[:=]|%3D)` $gap -}}
{{- /* The value may also be the second of a pair, as in name=DB_PASSWORD value=x. */ -}}
{{- $toValue := print `(?:` $quote `(?:` $m `-)*[,;]?(?:\s|\\n)*` $quote `[A-Za-z]*[vV]alue` $quote `)?` -}}
{{- $link := print $toValue $quote $sign -}}
{{- /* What ends a value without quotes. A secret can contain any punctuation, so a comma or a bracket alone does not. */ -}}
{{- $space := `(?:$|[\s\x1b]|\\*"(?:$|[\s,:;)\]}"\\]))` -}}
{{- $closing := printf `[,;)\]}']+%s|[\]}]*,[{\[]*\\*"[\w@.%[2]s-]+\\*":|</[A-Za-z][a-z]*(?:[:_-]?[A-Za-z][a-z]+)*(?:%[2]s.)?>(?:<|%[1]s)` $space $m -}}
{{- $separator := `(?:[&;,]|&amp;|\\+u0026)` -}}
{{- $namedPair := printf `%s[A-Za-z][a-z]{3,}(?:(?:[_.-]| ?[A-Z])[a-z]+)*(?:%[2]s[a-z])*=|,(?:[A-Z][a-z]{3,})+(?:%[2]s[a-z])*:` $separator $m -}}
{{- $anyPair := printf `%s[a-zA-Z_][\w.%%\[\]-]*(?: [A-Z]\w+)*(?:%s[a-z])*(?:\]|%%5D)?=|%%26\w+%%3D|,[A-Z]\w+:` $separator $m -}}
{{- $end := printf `(?:%s[a-z])*(?:[)\]']*[.:!]?%s|[,;)\]}.]*\\n|%s|%s)` $m $space $closing $namedPair -}}
{{- /* Up to a value's opening quote, also in a list, of Python's bytes and of SQL's national strings. */ -}}
{{- $assigned := print $m `(?:[fpt]` $link `|p(?: +|\()|c)[\[bN]?` -}}
{{- $word := printf `(?:>*[^\s"'\\>\x1b%[1]s]|\\[^"\n])(?:[^\s"\\\x1b%[1]s]|%[1]s[a-z]|\\[^"\n]|\\?"\w)*` $m -}}
{{- $inString := `(?:[^"\\]|\\.)*` -}}
{{- /* A statement whose expression begins with no literal is slow, and so gets a condition. */ -}}
{{- $has := `IsMatch(log.body, %q)` -}}
{{- $hasOption := print (printf $has (print `-[\w.-]*` $m `[fpt][ "'\\]`)) " or " (printf $has (print `\(\\*["'][\w.-]*` $m)) -}}
{{- $hasWord := `log.cache["has word"] == true` -}}
{{- $isJson := `log.cache["before"] != nil` -}}
{{- $isBroken := print $isJson ` and log.cache["after"] == nil` -}}
{{- if or $hasNames $mask.expressions -}}
# ParseJSON fails for text, and a logged error could quote the line.
error_mode: silent
log_statements:
  {{- if $hasNames }}
  # Conditions cannot share a result, so statements look for the hints.
  - statements:
      - set(log.cache["lower"], ToLowerCase(log.body))
      - {{ printf `set(log.attributes["dlog.has_hint"], true) where %s` (include "distributed-logger.maskHints" $hints) | quote }}
  {{- end }}
  # Most lines meet none of these.
  - conditions:
      {{- if $hasNames }}
      - log.attributes["dlog.has_hint"] != nil
      {{- end }}
      {{- with $exact }}
      - {{ include "distributed-logger.anyMatch" (list "log.body" .) | quote }}
      {{- end }}
      {{- range $mask.expressions }}
      {{- if mustRegexMatch . "" }}{{ fail (printf "collector.mask.expressions: %q matches the empty text" .) }}{{ end }}
      - {{ printf `IsMatch(log.body, %q)` . | replace "$" "$$" | quote }}
      {{- end }}
    statements:
      - delete_key(log.attributes, "dlog.has_hint")
      - set(log.cache["before"], Len(ParseJSON(log.body)))
      {{- range $all.whole }}
      - {{ include "distributed-logger.replace" (list (last .) `${1}***${2}` (printf $has (first .))) }}
      {{- end }}
      {{- range $all.c }}
      - {{ include "distributed-logger.replace" (list (last .) (print `${0}` $m "c")) }}
      {{- end }}
      {{- $name := `((?i:%s))([^\w.-])` }}
      {{- with $all.f }}
      - {{ include "distributed-logger.replace" (list (printf $name (join "|" .)) (print `${1}` $m `f${2}`)) }}
      {{- end }}
      {{- if $mask.presets }}
      - set(log.cache["lower"], ToLowerCase(log.body))
      {{- end }}
      {{- range $kind := list "p" "t" "w" }}
      {{- range get $all $kind }}
      {{- $hasKey := printf `IsMatch(log.cache["lower"], %q)` (first .) }}
      - {{ include "distributed-logger.replace" (list (printf $name (last .)) (print `${1}` $m $kind `${2}`) $hasKey) }}
      {{- end }}
      {{- end }}
      {{- if $mask.presets }}
      # In a sentence, only the value's shape shows a secret.
      - {{ include "distributed-logger.replace" (list (print `(` $m `p +(?:(?:is:?|was|(?:[a-z]+ )?to|(?:is generated )?for \S+(?: is|:)) +)?)` $known.mixed `($|[\s"'\\,;&)\]}<\x1b` $m `]|[.:!](?:$|[\s"\\]))`) `${1}***${2}`) }}
      - {{ include "distributed-logger.replace" (list (print `(` $m `(?:w` $link `|t +(?:is +)?)` $quote `)` $known.random) `${1}***`) }}
      {{- $harmless := list }}
      {{- range $known.harmlessValues }}
      {{- $whole := printf `"%[1]s"|\\+"%[1]s\\+"|'%[1]s'(?:$|[^'])|%[1]sEND` (printf `(?:%s)(?:MARK.)?` .value) }}
      {{- $harmless = append $harmless (printf `(%s)MARK[%s]((?:LINK| +|>)?\[?(?:%s))` (.name | default "") .kinds $whole) }}
      {{- end }}
      {{- range concat $harmless $known.harmlessPlaces }}
      {{- $hasMark := printf $has (regexFind `\)MARK(?:\w|\[\w+\])` . | replace ")MARK" $m) }}
      - {{ include "distributed-logger.replace" (list (. | replace "MARK" $m | replace "LINK" $link | replace "END" $end) `${1}${2}` $hasMark) }}
      {{- end }}
      - {{ include "distributed-logger.replace" (list (replace "MARK" $m $known.folderInList) (print `${1}${2}` $m "c") (printf $has "PWD")) }}
      {{- end }}
      {{- if $hasNames }}
      # An option of a command, also in a list, and the first of a tuple.
      - {{ include "distributed-logger.replace" (list (printf `((?:^|[\s"'\[])--?[\w.-]*%[1]s[fpt](?: +|\\*["'](?:, ?| ))|\(\\*["'][\w.-]*%[1]s[fpt]\\*["'], ?)(\S)` $m) (print `${1}` $m `c${2}`) $hasOption) }}
      # Members of JSON: a string or a number, and a list of strings.
      - {{ include "distributed-logger.replace" (list (printf `(%s[fpt]"(?:\s*,\s*"[A-Za-z]*[vV]alue")?\s*:\s*)(?:"%s"|-?\d[\d.eE+-]*)` $m $inString) `${1}"***"`) }}
      - {{ include "distributed-logger.replace" (list (printf `(%s[fpt]"\s*:\s*\[)\s*"%s"(?:\s*,\s*"%s")*` $m $inString $inString) `${1}"***"`) }}
      {{- end }}
      - {{ include "distributed-logger.replace" (list (printf `("%s)"` $inString) "${1}\n\"" $isJson) }}
      {{- if $hasNames }}
      # Values in text: in an element of XML, in escaped, double or single quotes or in braces, and a number after a quoted name.
      - {{ include "distributed-logger.replace" (list (printf `(%s[fpt]%s(?: [^<>\n]*)?>(?:<value>)?(?:<!\[CDATA\[)?)[^<\s][^<\n]*?((?:\]\]>)?</)` $m $quote) `${1}***${2}`) }}
      - {{ include "distributed-logger.replace" (list (printf `(%s\\")(?:[^"\\\n]|\\\\(?:\\.)?|\\[^"\n])+` $assigned) `${1}***`) }}
      - {{ include "distributed-logger.replace" (list (printf `(%s")(?:[^"\\\n]|\\.)+` $assigned) `${1}***`) }}
      - {{ include "distributed-logger.replace" (list (printf `(%s')(?:[^'\\\n]|\\+.|'')+` $assigned) `${1}***`) }}
      - {{ include "distributed-logger.replace" (list (printf `(%s[fp]=)\{[^}"\n]+\}` $m) `${1}***`) }}
      - {{ include "distributed-logger.replace" (list (printf `(%s[fpt](?:\\"|') *: *)\d+` $m) `${1}***`) }}
      - {{ printf `set(log.cache["has word"], IsMatch(log.body, %q))` (print $m `(?:c|[fpt]` $toValue $sign `)`) | quote }}
      # A word, also after a scheme. It ends before closing punctuation, and only there for an option or a variable such as DB_PASSWORD.
      - {{ include "distributed-logger.replace" (list (print $closing `|[bN]'\*{3}`) (print $m `-${0}`) $hasWord) }}
      - {{ include "distributed-logger.replace" (list (printf `((?i:authorization)(?:%[1]s[ft])+%[2]s\[?)[A-Za-z][\w-]*(?:%[1]s[a-z])* +%[3]s` $m $sign $word) `${1}***` $hasWord) }}
      - {{ include "distributed-logger.replace" (list (printf `((?:^|[^\w?&;,])[A-Z\d_]+(?:%[1]s[fpt])+%[2]s\[?|%[1]sc\[?)%[3]s` $m $sign $word) `${1}***` $hasWord) }}
      # Another name may begin a query or a connection string, so its word also ends before a pair such as &grant_type=.
      - {{ include "distributed-logger.replace" (list $namedPair (print $m `-${0}`) $hasWord) }}
      - {{ include "distributed-logger.replace" (list (printf `((?:^|[\s"'({])[\w.-]+(?:%s[fpt])+%s\[?)%s` $m $sign $word) `${1}***` $hasWord) }}
      # Within such a list, it ends before any pair.
      - {{ include "distributed-logger.replace" (list $anyPair (print $m `-${0}`) $hasWord) }}
      - {{ include "distributed-logger.replace" (list (printf `(%s[fpt]%s%s\[?)%s` $m $toValue $sign $word) `${1}***` $hasWord) }}
      - {{ include "distributed-logger.replace" (list (print $m `[a-z-]`) "") }}
      {{- end }}
      {{- with $mask.expressions }}
      # A match that begins in a member's name goes on into its value.
      - {{ include "distributed-logger.replace" (list `\n("\s*:)` `${1}` $isJson) }}
      {{- range . }}
      - {{ include "distributed-logger.replace" (list . "***") }}
      {{- end }}
      {{- end }}
      - {{ include "distributed-logger.replace" (list `\n"` `"` $isJson) }}
      # An expression may name the closing quote.
      {{- range $mask.expressions }}
      {{- if contains `"` . }}
      - {{ include "distributed-logger.replace" (list . "***" $isJson) }}
      {{- end }}
      {{- end }}
      - set(log.cache["after"], Len(ParseJSON(log.body))) where {{ $isJson }}
      # A masked number becomes a string.
      - {{ include "distributed-logger.replace" (list `([^\\]"\s*:\s*)-?[\d.]*\*\*\*[\d.*]*` `${1}"***"` $isBroken) }}
      - set(log.cache["after"], Len(ParseJSON(log.body))) where {{ $isBroken }}
      - {{ printf `set(log.body, String({"message": log.body})) where %s` $isBroken | quote }}
{{- end -}}
{{- end -}}

{{/*
The condition that a line has one of the hints, which it takes. These parts cover the places where the statements above mask a name's value:
RANDOM follows a name of the kind w. VALUE follows one of the kind t, unless OPTION precedes that.
*/}}
{{- define "distributed-logger.maskHints" -}}
{{- $filler := `(?:[\s"'\\,;\]]|\\n|%5d|\x1b\[[\d;]*m|[a-z]*value)*` -}}
{{- $link := print $filler `(?:[:=]|%3d)` -}}
{{- $random := `[\w+/%]*\d` -}}
{{- $parts := dict
  "RANDOM" (print $link `[=>]?` $filler $random)
  "VALUE" (print `(?:` $link `| +(?:is +)?[\\"']*` $random `|[\\"']*(?: [^<>\n]*)?>.*</)`)
  "OPTION" `(?:(?:^|[\s"'\[])-|\(\\*["'])[\w.-]*` -}}
{{- $condition := include "distributed-logger.anyMatch" (list `log.cache["lower"]` .) -}}
{{- range $name, $part := $parts }}{{ $condition = replace $name (quote $part | trimAll `"`) $condition }}{{ end -}}
{{- $condition -}}
{{- end -}}

{{/* The condition that a key matches, and one of its expressions if it has any. Takes (list "path" {key: [expression]}). */}}
{{- define "distributed-logger.anyMatch" -}}
{{- $conditions := list -}}
{{- range $key, $expressions := last . -}}
{{- $condition := printf "IsMatch(%s, %q)" (first $) $key -}}
{{- $further := list -}}
{{- range $expressions }}{{ $further = append $further (printf "IsMatch(%s, %q)" (first $) .) }}{{ end -}}
{{- with $further }}{{ $condition = printf "%s and (%s)" $condition (join " or " .) }}{{ end -}}
{{- $conditions = append $conditions $condition -}}
{{- end -}}
{{- join " or " $conditions -}}
{{- end -}}

{{/* A statement as a YAML string. The Collector reads $$ as a dollar sign. Takes (list "expression" "replacement" ["condition"]). */}}
{{- define "distributed-logger.replace" -}}
{{- $statement := printf `replace_pattern(log.body, %q, %q)` (index . 0) (index . 1) -}}
{{- prepend (slice . 2) $statement | join " where " | replace "$" "$$" | quote -}}
{{- end -}}

{{/* Ends every pipeline of logs with the mask, also one that collector.extraConfig has replaced. Takes (list $ $config), and changes $config. */}}
{{- define "distributed-logger.addMask" -}}
{{- $config := last . -}}
{{- with include "distributed-logger.maskProcessor" (first .) | fromYaml -}}
{{- with .Error }}{{ fail . }}{{ end -}}
{{- $_ := set $config.processors "transform/mask" . -}}
{{- range $name, $pipeline := $config.service.pipelines -}}
{{- if and $pipeline (hasPrefix "logs" $name) -}}
{{- $_ := set $pipeline "processors" (append ($pipeline.processors | default list) "transform/mask" | uniq) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
