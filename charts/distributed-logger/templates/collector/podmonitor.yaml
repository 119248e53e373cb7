{{- include "distributed-logger.addDefaults" . -}}
{{- if and .Values.collector.enabled .Values.monitoring.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "distributed-logger.collectorMetadata" . | nindent 2 }}
    {{- with .Values.monitoring.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      {{- include "distributed-logger.selectorLabels" (list . "collector") | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
      path: /metrics
      interval: {{ .Values.monitoring.interval }}
      relabelings:
        {{- include "distributed-logger.relabelings" (list . "distributed-logger-collector") | nindent 8 }}
{{- end }}
