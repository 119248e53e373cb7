{{- include "distributed-logger.addDefaults" . -}}
{{- if and .Values.alerts.alertmanagers .Values.monitoring.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "distributed-logger.alertsMetadata" . | nindent 2 }}
    {{- with .Values.monitoring.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      {{- include "distributed-logger.selectorLabels" (list . "alerts") | nindent 6 }}
  podMetricsEndpoints:
    - port: http
      path: /metrics
      interval: {{ .Values.monitoring.interval }}
      relabelings:
        {{- include "distributed-logger.relabelings" (list . "distributed-logger-alerts") | nindent 8 }}
{{- end }}
