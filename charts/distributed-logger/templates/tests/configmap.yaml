{{- include "distributed-logger.addDefaults" . -}}
{{- if include "distributed-logger.testEnabled" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "distributed-logger.fullname" . }}-test
  {{- include "distributed-logger.namespace" $ }}
  labels:
    {{- include "distributed-logger.labels" (list . "test") | nindent 4 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation{{ if include "distributed-logger.deletesTest" . }},hook-succeeded,hook-failed{{ end }}
data:
  append-and-read.mjs: |
    {{- .Files.Get "files/append-and-read.mjs" | nindent 4 }}
{{- end }}
