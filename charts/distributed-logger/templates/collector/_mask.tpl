{{/*
The processor of collector.mask, or nothing. In a JSON line, a line break is first put before the closing quote of each string. It stops
\S+ and .* there, so a match stays inside its string. A line that is no JSON afterwards becomes the message of a new object.
*/}}
{{- define "distributed-logger.maskProcessor" -}}
{{- $mask := .Values.collector.mask | default dict -}}
{{- $fields := $mask.fields | default list -}}
{{- $hasPasswords := has "passwords" ($mask.presets | default list) -}}
{{- $hasTokens := has "tokens" ($mask.presets | default list) -}}
{{- if $hasPasswords }}{{ $fields = concat $fields (list "password" "passwd" "passphrase" "db_pass" "secret") }}{{ end -}}
{{- if $hasTokens }}{{ $fields = concat $fields (list "token" "authorization" "api_key" "access_key" "secret_key" "secret_key_base" "private_key") }}{{ end -}}
{{- $names := list -}}
{{- range $fields }}{{ $names = append $names (regexReplaceAll `[-_.]` (lower .) `[-_.]?`) }}{{ end -}}
{{- $name := printf `(?i:%s)` (join "|" $names) -}}
{{- /* Spaces and colours. */ -}}
{{- $gap := `(?:[ \t]|\x1b\[[\d;]*m)*` -}}
{{- $sign := print $gap `(?:=>|[:=])` $gap -}}
{{- /* Up to a value's opening quote, also in a list and of Python's bytes. */ -}}
{{- $assigned := print $name `(?:\\*["'])?` $sign `[\[b]?` -}}
{{- $word := `(?:[^\s"'\\>\x1b]|\\[^"\n])(?:[^\s"\\\x1b]|\\[^"\n]|\\?"\w)*` -}}
{{- $inString := `(?:[^"\\]|\\.)*` -}}
{{- $userInfo := `(://[^\s:/@"\\]*:)[^\s/"\\]+@` -}}
{{- $jwt := `eyJ[\w-]{8,}\.[\w-]{8,}\.[\w-]*` -}}
{{- $isJson := `log.cache["before"] != nil` -}}
{{- $isBroken := print $isJson ` and log.cache["after"] == nil` -}}
{{- if or $names $mask.expressions -}}
# ParseJSON fails for text, and a logged error could quote the line.
error_mode: silent
log_statements:
  # Most lines meet none of these. Go finds an expression quickly if it begins with a literal.
  - conditions:
      {{- range $names }}
      - {{ printf `IsMatch(ToLowerCase(log.body), %q)` . | quote }}
      {{- end }}
      {{- if $hasPasswords }}
      - {{ printf `IsMatch(log.body, %q)` $userInfo | quote }}
      {{- end }}
      {{- if $hasTokens }}
      - IsMatch(ToLowerCase(log.body), "bearer ")
      - IsMatch(log.body, "eyJ")
      {{- end }}
      {{- range $mask.expressions }}
      {{- if mustRegexMatch . "" }}{{ fail (printf "collector.mask.expressions: %q matches the empty text" .) }}{{ end }}
      - {{ printf `IsMatch(log.body, %q)` . | replace "$" "$$" | quote }}
      {{- end }}
    statements:
      - set(log.cache["before"], Len(ParseJSON(log.body)))
      {{- if $names }}
      # Members of JSON: a string or a number, and a list of strings.
      - {{ include "distributed-logger.replace" (list (printf `(%s"\s*:\s*)(?:"%s"|-?\d[\d.eE+-]*)` $name $inString) `${1}"***"`) }}
      - {{ include "distributed-logger.replace" (list (printf `(%s"\s*:\s*\[)\s*"%s"(?:\s*,\s*"%s")*` $name $inString $inString) `${1}"***"`) }}
      {{- end }}
      - {{ include "distributed-logger.replace" (list (printf `("%s)"` $inString) "${1}\n\"" $isJson) }}
      {{- if $hasPasswords }}
      - {{ include "distributed-logger.replace" (list $userInfo `${1}***@`) }}
      {{- end }}
      {{- if $hasTokens }}
      - {{ include "distributed-logger.replace" (list (print `((?i:bearer) +)[\w.~+/-]{16,}=*|` $jwt) `${1}***`) }}
      # A scheme and its credentials.
      - {{ include "distributed-logger.replace" (list (printf `((?i:authorization)%s)\[?[\w-]+ +%s` $sign $word) `${1}***`) }}
      {{- end }}
      {{- if $names }}
      # Values in text: in escaped, double or single quotes, a number after a quoted name, and a word.
      - {{ include "distributed-logger.replace" (list (printf `(%s\\")(?:[^"\\\n]|\\\\(?:\\.)?|\\[^"\n])+` $assigned) `${1}***`) }}
      - {{ include "distributed-logger.replace" (list (printf `(%s")(?:[^"\\\n]|\\.)+` $assigned) `${1}***`) }}
      - {{ include "distributed-logger.replace" (list (printf `(%s')(?:[^'\\\n]|\\+.)+` $assigned) `${1}***`) }}
      - {{ include "distributed-logger.replace" (list (printf `(%s(?:\\"|') *: *)\d+` $name) `${1}***`) }}
      - {{ include "distributed-logger.replace" (list (printf `(%s%s|--[\w-]*%s +)%s` $name $sign $name $word) `${1}***`) }}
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
