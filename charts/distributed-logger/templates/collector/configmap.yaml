{{- include "distributed-logger.addDefaults" . -}}
{{- if .Values.collector.enabled }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "distributed-logger.collectorMetadata" . | nindent 2 }}
data:
  config.yaml: |
    {{- include "distributed-logger.collectorConfig" . | nindent 4 }}
{{- end }}
