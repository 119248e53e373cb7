{{- include "distributed-logger.addDefaults" . -}}
{{- if .Values.logger.enabled -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "distributed-logger.fullname" . }}
  {{- include "distributed-logger.namespace" $ }}
  labels:
    {{- include "distributed-logger.labels" (list . "logger") | nindent 4 }}
data:
  {{- include "distributed-logger.loggerConfig" . | nindent 2 }}
  DLOG_PEERS: {{ include "distributed-logger.peers" . | quote }}
{{- end }}
