{{- include "distributed-logger.addDefaults" . -}}
{{- if .Values.consul.enabled }}
# DNS names of the servers, also before they are ready: none is ready before the first election.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "distributed-logger.fullname" . }}-consul
  {{- include "distributed-logger.namespace" $ }}
  labels:
    {{- include "distributed-logger.labels" (list . "consul") | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "distributed-logger.selectorLabels" (list . "consul") | nindent 4 }}
  ports:
    {{- if .Values.consul.tls.secretName }}
    - name: https
      port: 8501
      targetPort: https
      appProtocol: https
    {{- else }}
    - name: http
      port: 8500
      targetPort: http
      appProtocol: http
    {{- end }}
    - name: server
      port: 8300
      targetPort: server
      appProtocol: tcp
    - name: serf-tcp
      port: 8301
      targetPort: serf-tcp
      appProtocol: tcp
    - name: serf-udp
      port: 8301
      targetPort: serf-udp
      protocol: UDP
      appProtocol: udp
{{- end }}
