{{- include "distributed-logger.addDefaults" . -}}
{{- if and .Values.logger.enabled (not .Values.logger.serviceAccountName) }}
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "distributed-logger.fullname" . }}
  {{- include "distributed-logger.namespace" $ }}
  labels:
    {{- include "distributed-logger.labels" (list . "logger") | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "distributed-logger.fullname" . }}
subjects:
  # Without a namespace, it is that of the RoleBinding.
  - kind: ServiceAccount
    name: {{ include "distributed-logger.loggerServiceAccountName" . }}
{{- end }}
