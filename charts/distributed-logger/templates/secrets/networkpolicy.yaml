{{- include "distributed-logger.addDefaults" . -}}
{{- if and .Values.secrets.generate .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "distributed-logger.secretsHook" (list . -2) | nindent 2 }}
  {{- include "distributed-logger.namespace" $ }}
spec:
  podSelector:
    matchLabels:
      {{- include "distributed-logger.selectorLabels" (list . "secrets") | nindent 6 }}
  policyTypes: [Ingress, Egress]
  egress:
    # Some clusters give pods the API server's DNS name instead of its address.
    {{- include "distributed-logger.egressToDns" . | nindent 4 }}
    {{- include "distributed-logger.egressToKubernetes" . | nindent 4 }}
{{- end }}
