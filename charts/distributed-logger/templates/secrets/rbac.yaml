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
{{- $isOwn := eq $namespace "$(POD_NAMESPACE)" }}
{{- $line := $isOwn | ternary (include "distributed-logger.namespace" $) (printf "\n  namespace: %q" $namespace) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "distributed-logger.secretsHook" (list $ -2) | nindent 2 }}
  {{- $line }}
rules:
  # Kubernetes cannot limit a creation to some names.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: {{ toJson $names }}
    verbs: [get]
  {{- if $isOwn }}
  - apiGroups: [""]
    resources: [pods]
    verbs: [list]
  {{- end }}
  {{- if and $isOwn $.generatesTokens }}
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
  {{- $line }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $account }}
subjects:
  - kind: ServiceAccount
    name: {{ $account }}
    {{- with include "distributed-logger.knownNamespace" $ }}
    namespace: {{ quote . }}
    {{- end }}
{{- end }}
{{- end }}
