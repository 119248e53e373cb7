{{- include "distributed-logger.addDefaults" . -}}
{{- if and .Values.networkPolicy.enabled (include "distributed-logger.aclEnabled" .) (not (include "distributed-logger.aclIsSidecar" .)) }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "distributed-logger.fullname" . }}-acl
  {{- include "distributed-logger.namespace" $ }}
  labels:
    {{- include "distributed-logger.labels" (list . "acl") | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "distributed-logger.selectorLabels" (list . "acl") | nindent 6 }}
  policyTypes: [Ingress, Egress]
  egress:
    {{- include "distributed-logger.egressToDns" . | nindent 4 }}
    {{- include "distributed-logger.egressToConsul" . | nindent 4 }}
{{- end }}
