{{- include "distributed-logger.addDefaults" . -}}
{{- if and .Values.logger.enabled .Values.networkPolicy.enabled }}
# Also for the pod of `helm test`, which is a client too.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "distributed-logger.fullname" . }}-producer
  {{- include "distributed-logger.namespace" $ }}
  labels:
    {{- include "distributed-logger.labels" (list . "producer") | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: {{ .Chart.Name }}
      app.kubernetes.io/instance: {{ .Release.Name }}
    matchExpressions:
      - key: app.kubernetes.io/component
        operator: In
        values: [producer, test]
  policyTypes: [Ingress, Egress]
  {{- with include "distributed-logger.monitoringPeer" . }}
  ingress:
    - from:
        {{- . | nindent 8 }}
      ports:
        - port: 8081
  {{- end }}
  egress:
    {{- include "distributed-logger.egressToDns" . | nindent 4 }}
    - to:
        {{- include "distributed-logger.peersOf" (list . "logger") | nindent 8 }}
      ports:
        - port: 8080
{{- end }}
