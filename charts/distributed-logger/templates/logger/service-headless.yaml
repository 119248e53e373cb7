{{- include "distributed-logger.addDefaults" . -}}
{{- if .Values.logger.enabled -}}
# DNS names of the loggers, also before they are ready: they become ready only after they have found each other.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "distributed-logger.fullname" . }}-headless
  {{- include "distributed-logger.namespace" $ }}
  labels:
    {{- include "distributed-logger.labels" (list . "logger") | nindent 4 }}
    distributed-logger/service: headless
    distributed-logger/statefulset: {{ include "distributed-logger.fullname" . }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "distributed-logger.selectorLabels" (list . "logger") | nindent 4 }}
  ports:
    - name: peer
      port: 9090
      targetPort: peer
      appProtocol: tcp
    - name: beat
      port: 9091
      targetPort: beat
      appProtocol: tcp
    - name: http
      port: 8080
      targetPort: http
      appProtocol: {{ include "distributed-logger.apiScheme" . }}
    {{- if .Values.kafka.enabled }}
    # Istio encrypts connections to a pod's address only at ports of a headless Service.
    - name: kafka
      port: 9092
      targetPort: kafka
      appProtocol: tcp
    {{- end }}
{{- end }}
