{{- include "distributed-logger.addDefaults" . -}}
{{- if .Values.collector.enabled }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "distributed-logger.collectorMetadata" . | nindent 2 }}
{{- end }}
