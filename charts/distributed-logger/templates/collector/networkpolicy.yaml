{{- include "distributed-logger.addDefaults" . -}}
{{- if and .Values.collector.enabled .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "distributed-logger.collectorMetadata" . | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "distributed-logger.selectorLabels" (list . "collector") | nindent 6 }}
  policyTypes: [Ingress, Egress]
  {{- with include "distributed-logger.monitoringPeer" . }}
  ingress:
    - from:
        {{- . | nindent 8 }}
      ports:
        - port: 8888
  {{- end }}
  egress:
    {{- include "distributed-logger.egressToDns" . | nindent 4 }}
    {{- if .Values.logger.enabled }}
    - to:
        {{- include "distributed-logger.peerIn" (list . "logger" .Release.Namespace) | nindent 8 }}
      ports:
        - port: 8080
    {{- else }}
    {{- include "distributed-logger.egressToEndpoint" . | nindent 4 }}
    {{- end }}
    # The Kubernetes API, for the pods' labels.
    {{- include "distributed-logger.egressToKubernetes" . | nindent 4 }}
{{- end }}
