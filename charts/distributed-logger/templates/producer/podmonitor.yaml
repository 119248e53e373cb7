{{- include "distributed-logger.addDefaults" . -}}
{{- if and .Values.producer.enabled .Values.monitoring.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "distributed-logger.fullname" . }}-producer
  {{- include "distributed-logger.namespace" $ }}
  labels:
    {{- include "distributed-logger.labels" (list . "producer") | nindent 4 }}
    {{- with .Values.monitoring.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      {{- include "distributed-logger.selectorLabels" (list . "producer") | nindent 6 }}
  podMetricsEndpoints:
    - port: http
      path: /metrics
      interval: {{ .Values.monitoring.interval }}
      relabelings:
        {{- include "distributed-logger.relabelings" (list . "distributed-logger-producer") | nindent 8 }}
{{- end }}
