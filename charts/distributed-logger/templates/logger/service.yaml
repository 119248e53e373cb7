{{- include "distributed-logger.addDefaults" . -}}
{{- if .Values.logger.enabled -}}
# All ready loggers, for reads, the status, and the first connection of Kafka's clients.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "distributed-logger.fullname" . }}
  {{- include "distributed-logger.namespace" $ }}
  labels:
    {{- include "distributed-logger.labels" (list . "logger") | nindent 4 }}
    distributed-logger/service: loggers
  {{- with .Values.logger.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with .Values.logger.service.ipFamilyPolicy }}
  ipFamilyPolicy: {{ . }}
  {{- end }}
  selector:
    {{- include "distributed-logger.selectorLabels" (list . "logger") | nindent 4 }}
  ports:
    - name: http
      port: 8080
      targetPort: http
      appProtocol: {{ include "distributed-logger.apiScheme" . }}
    {{- if .Values.kafka.enabled }}
    - name: kafka
      port: 9092
      targetPort: kafka
      appProtocol: tcp
    {{- end }}
{{- end }}
