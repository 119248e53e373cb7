{{- include "distributed-logger.addDefaults" . -}}
{{- if and (include "distributed-logger.aclEnabled" .) (not (include "distributed-logger.aclIsSidecar" .)) }}
{{- $fullname := include "distributed-logger.fullname" . }}
# Creates Consul's policy and token for the loggers, and maintains them. A Job would run only once, and could not repair a Consul that lost
# its data, or register a replaced token. The script runs with the Node of the loggers' image, so no other image is needed.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $fullname }}-acl
  {{- include "distributed-logger.namespace" $ }}
  labels:
    {{- include "distributed-logger.labels" (list . "acl") | nindent 4 }}
spec:
  replicas: 1
  selector:
    matchLabels:
      {{- include "distributed-logger.selectorLabels" (list . "acl") | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "distributed-logger.podLabels" (list . "acl" dict) | nindent 8 }}
      annotations:
        checksum/config: {{ include "distributed-logger.aclConfig" . | sha256sum }}
    spec:
      serviceAccountName: {{ $fullname }}-consul
      automountServiceAccountToken: false
      {{- include "distributed-logger.podSettings" (list . "acl" (pick .Values.consul "nodeSelector" "tolerations" "priorityClassName") .Values.podSecurityContext) | nindent 6 }}
      containers:
        {{- include "distributed-logger.aclContainer" . | nindent 8 }}
      volumes:
        {{- include "distributed-logger.aclVolumes" . | nindent 8 }}
{{- end }}
