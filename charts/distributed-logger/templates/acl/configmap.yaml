{{- include "distributed-logger.addDefaults" . -}}
{{- if include "distributed-logger.aclEnabled" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "distributed-logger.fullname" . }}-acl
  {{- include "distributed-logger.namespace" $ }}
  labels:
    {{- include "distributed-logger.labels" (list . "acl") | nindent 4 }}
data:
  {{- include "distributed-logger.aclConfig" . | nindent 2 }}
{{- end }}
