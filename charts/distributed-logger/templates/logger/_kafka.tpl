{{/*
Where clients outside the Kubernetes cluster reach the loggers: {"addresses": ["host:port", …]}, one for each pod. Where logger.replicas is
null there is one for every pod that may come, since a leader that they cannot reach would stop them.
*/}}
{{- define "distributed-logger.kafkaOutside" -}}
{{- $outside := .Values.kafka.outside -}}
{{- $replicas := ternary .Values.logger.maxReplicas .Values.logger.replicas (kindIs "invalid" .Values.logger.replicas) | int -}}
{{- $addresses := list -}}
{{- $ports := list -}}
{{- range $index := until $replicas -}}
{{- $address := $outside.address | replace "{ordinal}" (toString $index) -}}
{{- $port := regexFind "[0-9]+$" $address -}}
{{- if or (not (atoi $port)) (gt (atoi $port) 65535) (regexMatch "[,;]" $address) -}}
{{- fail (printf "kafka.outside.address must be host:port for every logger; for logger %d it is %q" $index $address) -}}
{{- end -}}
{{- if regexMatch "^(0\\.0\\.0\\.0|\\[[0:]+\\]):" $address -}}
{{- fail "kafka.outside.address is the address to which clients are sent, so it must name a host, not a wildcard address such as 0.0.0.0" -}}
{{- end -}}
{{- $addresses = append $addresses $address -}}
{{- $ports = append $ports $port -}}
{{- end -}}
{{- if lt (len (uniq (ternary $ports $addresses (eq $outside.type "NodePort")))) $replicas -}}
{{- fail (printf "kafka.outside.address must contain {ordinal}%s: each logger needs its own address" (ternary " in its port" "" (eq $outside.type "NodePort"))) -}}
{{- end -}}
{{- dict "addresses" $addresses | toJson -}}
{{- end -}}
