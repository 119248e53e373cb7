{{- include "distributed-logger.addDefaults" . -}}
{{- if .Values.logger.enabled -}}
{{- include "distributed-logger.checkTopics" . -}}
# A file, and no part of the pods' checksum: the leader applies a change without a restart.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "distributed-logger.fullname" . }}-topics
  {{- include "distributed-logger.namespace" $ }}
  labels:
    {{- include "distributed-logger.labels" (list . "logger") | nindent 4 }}
data:
  topics.json: {{ include "distributed-logger.topics" . | quote }}
{{- end }}
