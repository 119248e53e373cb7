{{/*
Fills in the values that depend on others: the names of generated Secrets, and the topic of a remote cluster. Every template begins with
it, because Helm promises no order among them. So the checks of the version also come before any template reads a value.
*/}}
{{- define "distributed-logger.addDefaults" -}}
{{- if not .defaultsAdded -}}
{{- $_ := set . "defaultsAdded" true -}}
{{- include "distributed-logger.checkDefaults" . -}}
{{- include "distributed-logger.checkImageTag" . -}}
{{- if not .Values.logger.enabled }}{{ include "distributed-logger.planSender" . }}{{ end -}}
{{- if .Values.secrets.generate }}{{ include "distributed-logger.planSecrets" . }}{{ end -}}
{{- end -}}
{{- end -}}
