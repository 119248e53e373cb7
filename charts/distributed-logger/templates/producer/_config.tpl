{{- define "distributed-logger.producerEnv" -}}
- name: DLOG_TARGET
  value: {{ include "distributed-logger.leaderUrl" . }}
{{- with .Values.api.tls.secretName }}
- name: DLOG_CA_FILE
  value: /secrets/api-ca/ca.crt
{{- end }}
{{- with .Values.api.tokens.clientSecret }}
{{- if .name }}
- name: DLOG_TOKEN_FILE
  value: /secrets/token/{{ .key }}
{{- end }}
{{- end }}
- name: DLOG_CLUSTER
  value: {{ include "distributed-logger.cluster" . | quote }}
{{- /* Without an exponent, which templates use for large and small numbers. */}}
- name: DLOG_RATE
  value: {{ regexReplaceAll "\\.?0+$" (printf "%.6f" (float64 .Values.producer.rate)) "" | quote }}
- name: DLOG_MESSAGE
  value: {{ .Values.producer.message | quote }}
{{- with .Values.producer.producerId }}
- name: DLOG_PRODUCER_ID
  value: {{ . | quote }}
{{- end }}
- name: DLOG_LOG_LEVEL
  value: {{ .Values.producer.logLevel | quote }}
{{- end -}}

{{/* The Secrets of an API client as volumes: the loggers' CA without their key, and a token. */}}
{{- define "distributed-logger.clientSecrets" -}}
{{- with .Values.api.tls.secretName }}
{{ include "distributed-logger.secretVolume" (list "api-ca" . (list "ca.crt")) }}
{{- end }}
{{- with .Values.api.tokens.clientSecret }}
{{- if .name }}
{{ include "distributed-logger.secretVolume" (list "token" .name (list .key)) }}
{{- end }}
{{- end }}
{{- end -}}

{{/* "true" if `helm test` can run: if the API needs a token, it must have one. */}}
{{- define "distributed-logger.testEnabled" -}}
{{- if and .Values.logger.enabled (or (not .Values.api.tokens.secretName) .Values.api.tokens.clientSecret.name) -}}true{{- end -}}
{{- end -}}
