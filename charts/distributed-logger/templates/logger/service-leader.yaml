{{- include "distributed-logger.addDefaults" . -}}
{{- if .Values.logger.enabled -}}
# Only the leader, selected by the label that the loggers set on their pods.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "distributed-logger.leaderServiceName" . }}
  {{- include "distributed-logger.namespace" $ }}
  labels:
    {{- include "distributed-logger.labels" (list . "logger") | nindent 4 }}
    distributed-logger/service: leader
  {{- with .Values.leaderService.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.leaderService.type }}
  # The election knows better than the kubelets whether the leader is well, and a stopping leader redirects until its label has moved.
  publishNotReadyAddresses: true
  {{- with .Values.leaderService.ipFamilyPolicy }}
  ipFamilyPolicy: {{ . }}
  {{- end }}
  {{- with .Values.leaderService.loadBalancerSourceRanges }}
  loadBalancerSourceRanges:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  selector:
    {{- include "distributed-logger.selectorLabels" (list . "logger") | nindent 4 }}
    distributed-logger/role: leader
  ports:
    - name: http
      port: {{ .Values.leaderService.port }}
      targetPort: http
      {{- with .Values.leaderService.nodePort }}
      nodePort: {{ . }}
      {{- end }}
      appProtocol: {{ include "distributed-logger.apiScheme" . }}
{{- end }}
