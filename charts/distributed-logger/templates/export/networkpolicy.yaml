{{- include "distributed-logger.addDefaults" . -}}
{{- if and .Values.networkPolicy.enabled .Values.export.url }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "distributed-logger.fullname" . }}-export
  {{- include "distributed-logger.namespace" $ }}
  labels:
    {{- include "distributed-logger.labels" (list . "export") | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "distributed-logger.selectorLabels" (list . "export") | nindent 6 }}
  policyTypes: [Ingress, Egress]
  egress:
    {{- include "distributed-logger.egressToDns" . | nindent 4 }}
    {{- include "distributed-logger.egressToBucket" . | nindent 4 }}
{{- end }}
