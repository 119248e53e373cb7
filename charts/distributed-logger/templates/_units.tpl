{{/* Sizes and times as people write them; by the rules of src/common/lib/units.ts. The loggers get plain numbers. */}}

{{/* A quantity, as 8Gi or 8GB, as a number of bytes. A number in a values file is a float64, whose text would be 8e+09. */}}
{{- define "distributed-logger.bytes" -}}
{{- $size := kindIs "float64" . | ternary (int64 .) . | toString | trimSuffix "B" -}}
{{- $units := dict "m" 0.001 "k" 1e3 "K" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "ki" 1024.0 "Ki" 1024.0 "Mi" 1048576.0 "Gi" 1073741824.0 "Ti" 1099511627776.0 "Pi" 1125899906842624.0 -}}
{{- mulf (regexFind "^[0-9.]+" $size) (get $units (regexFind "[A-Za-z]+$" $size) | default 1.0) -}}
{{- end -}}

{{/* A time, as 7d or 1h30m, as a number of milliseconds. */}}
{{- define "distributed-logger.milliseconds" -}}
{{- $time := kindIs "float64" . | ternary (int64 .) . | toString -}}
{{- $units := dict "s" 1e3 "m" 6e4 "h" 36e5 "d" 864e5 -}}
{{- $sum := 0.0 -}}
{{- range regexFindAll "[0-9.]+[a-z]*" $time -1 -}}
{{- $sum = addf $sum (mulf (regexFind "^[0-9.]+" .) (get $units (regexFind "[a-z]+$" .) | default 1.0)) -}}
{{- end -}}
{{- $sum -}}
{{- end -}}

{{/* Takes the name and the value of a retention. 7 is far more often meant as days than as milliseconds. */}}
{{- define "distributed-logger.checkRetention" -}}
{{- $time := kindIs "float64" (last .) | ternary (int64 (last .)) (last .) | toString -}}
{{- if and (regexMatch "^[0-9]+$" $time) (gt (float64 $time) 0.0) (lt (float64 $time) 60000.0) -}}
{{- fail (printf "%s is %s: a retention below a minute needs a unit, such as %sd for days or %sms for milliseconds" (first .) $time $time $time) -}}
{{- end -}}
{{- end -}}

{{/*
Takes the root and the path of a value whose name ends with Bytes or Ms, and gives a whole number. The schema checks the form, but the
range only of numbers, so the least and the greatest value may follow.
*/}}
{{- define "distributed-logger.number" -}}
{{- $path := index . 1 -}}
{{- $range := concat (slice . 2) (list 0 9007199254740991) -}}
{{- $given := dig (first (splitList "." $path)) (last (splitList "." $path)) 0 (first .).Values.AsMap | default 0 -}}
{{- if regexMatch "[.](retention|history)Ms$" $path }}{{ include "distributed-logger.checkRetention" (list $path $given) }}{{ end -}}
{{- $exact := include (hasSuffix "Bytes" $path | ternary "distributed-logger.bytes" "distributed-logger.milliseconds") $given | float64 -}}
{{- if or (lt $exact (float64 (index $range 0))) (gt $exact (float64 (index $range 1))) (and $exact (lt $exact 1.0)) -}}
{{- fail (printf "%s is %v: expected %d to %d %s" $path $given (index $range 0) (index $range 1) (hasSuffix "Bytes" $path | ternary "bytes" "milliseconds")) -}}
{{- end -}}
{{- int64 $exact -}}
{{- end -}}
