{{- include "distributed-logger.addDefaults" . -}}
{{- if .Values.collector.enabled }}
{{- include "distributed-logger.checkCollectorChoice" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "distributed-logger.collectorMetadata" . | nindent 2 }}
data:
  {{- if include "distributed-logger.isBuiltin" . }}
  config.json: |
    {{- include "distributed-logger.builtinConfig" . | nindent 4 }}
  {{- else }}
  config.yaml: |
    {{- include "distributed-logger.collectorConfig" . | nindent 4 }}
  {{- end }}
{{- end }}
