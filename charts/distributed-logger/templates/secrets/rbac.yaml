{{- include "distributed-logger.addDefaults" . -}}
{{- if .Values.secrets.generate }}
{{- $account := printf "%s-secrets" (include "distributed-logger.fullname" .) }}
{{- $byNamespace := dict }}
{{- range .generatedSecrets }}{{ $_ := set $byNamespace .namespace (append (get $byNamespace .namespace | default list) .name) }}{{ end }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "distributed-logger.secretsHook" (list . -2) | nindent 2 }}
  {{- include "distributed-logger.namespace" $ }}
{{- range $namespace, $names := $byNamespace }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "distributed-logger.secretsHook" (list $ -2) | nindent 2 }}
  namespace: {{ quote $namespace }}
rules:
  # Kubernetes cannot limit a creation to some names.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: {{ toJson $names }}
    verbs: [get]
  {{- if eq $namespace $.Release.Namespace }}
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [{{ include "distributed-logger.generatedName" (list $ "api-tokens") }}]
    verbs: [get, update]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "distributed-logger.secretsHook" (list $ -1) | nindent 2 }}
  namespace: {{ quote $namespace }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $account }}
subjects:
  - kind: ServiceAccount
    name: {{ $account }}
    namespace: {{ quote $.Release.Namespace }}
{{- end }}
{{- end }}
