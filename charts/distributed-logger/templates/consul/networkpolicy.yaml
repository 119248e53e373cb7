{{- include "distributed-logger.addDefaults" . -}}
{{- if and .Values.networkPolicy.enabled .Values.consul.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "distributed-logger.fullname" . }}-consul
  {{- include "distributed-logger.namespace" $ }}
  labels:
    {{- include "distributed-logger.labels" (list . "consul") | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "distributed-logger.selectorLabels" (list . "consul") | nindent 6 }}
  policyTypes: [Ingress, Egress]
  ingress:
    - from:
        {{- include "distributed-logger.peersOf" (list . "logger" "acl" "consul") | nindent 8 }}
        {{- if include "distributed-logger.consulMonitored" . }}
        {{- with include "distributed-logger.monitoringPeer" . }}
        {{- . | nindent 8 }}
        {{- end }}
        {{- end }}
      ports:
        - port: {{ if .Values.consul.tls.secretName }}8501{{ else }}8500{{ end }}
    - from:
        {{- include "distributed-logger.peersOf" (list . "consul") | nindent 8 }}
      ports:
        - port: 8300
        - port: 8301
        - port: 8301
          protocol: UDP
  egress:
    {{- include "distributed-logger.egressToDns" . | nindent 4 }}
    {{- include "distributed-logger.egressToConsul" . | nindent 4 }}
    - to:
        {{- include "distributed-logger.peersOf" (list . "consul") | nindent 8 }}
      ports:
        - port: 8300
        - port: 8301
        - port: 8301
          protocol: UDP
{{- end }}
