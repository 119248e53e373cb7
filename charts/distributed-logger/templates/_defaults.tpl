{{/*
Fills in the values that depend on others: those that are `auto`, the names of generated Secrets, and the topic of a remote cluster. Every
template begins with it, because Helm promises no order among them. So the checks of the version also come before any template reads a value.
*/}}
{{- define "distributed-logger.addDefaults" -}}
{{- if not .defaultsAdded -}}
{{- $_ := set . "defaultsAdded" true -}}
{{- include "distributed-logger.checkDefaults" . -}}
{{- include "distributed-logger.checkImageTag" . -}}
{{- $api := .Values.api -}}
{{- if and $api.open $api.tokens.secretName }}{{ fail "api.open contradicts api.tokens.secretName: remove one of them" }}{{ end -}}
{{- $_ := set .Values.secrets "generate" (and .Values.secrets.generate .Values.logger.enabled) -}}
{{- $_ := set . "generatesTokens" (and .Values.secrets.generate (not $api.open)) -}}
{{- $guardsPodLogs := and .Values.logger.enabled .Values.collector.enabled (or .generatesTokens (not (empty $api.tokens.secretName))) -}}
{{- range list "kubernetesAccess" "audit" }}{{ if eq (get $api . | toString) "auto" }}{{ $_ := set $api . $guardsPodLogs }}{{ end }}{{ end -}}
{{- if not .Values.logger.enabled }}{{ include "distributed-logger.planSender" . }}{{ end -}}
{{- if .Values.secrets.generate }}{{ include "distributed-logger.planSecrets" . }}{{ end -}}
{{- end -}}
{{- end -}}
