apiVersion: v1
kind: ServiceAccount
metadata:
  name: distributed-logger-secrets
  labels:
    app.kubernetes.io/name: distributed-logger
    app.kubernetes.io/instance: distributed-logger
    app.kubernetes.io/component: secrets
    app.kubernetes.io/part-of: distributed-logger
    app.kubernetes.io/version: "0.13.0"
  annotations:
    argocd.argoproj.io/hook: PreSync
    argocd.argoproj.io/sync-wave: "-2"
    argocd.argoproj.io/hook-delete-policy: BeforeHookCreation,HookSucceeded
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: distributed-logger-secrets
  labels:
    app.kubernetes.io/name: distributed-logger
    app.kubernetes.io/instance: distributed-logger
    app.kubernetes.io/component: secrets
    app.kubernetes.io/part-of: distributed-logger
    app.kubernetes.io/version: "0.13.0"
  annotations:
    argocd.argoproj.io/hook: PreSync
    argocd.argoproj.io/sync-wave: "-2"
    argocd.argoproj.io/hook-delete-policy: BeforeHookCreation,HookSucceeded
rules:
  # Kubernetes cannot limit a creation to some names.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: ["distributed-logger-generated-admin-token","distributed-logger-generated-client-token","distributed-logger-generated-app-token","distributed-logger-generated-grafana-token","distributed-logger-generated-peer-tls","distributed-logger-generated-consul-tls","distributed-logger-generated-consul-gossip","distributed-logger-generated-consul-management","distributed-logger-generated-consul-token","distributed-logger-generated-consul-metrics-token"]
    verbs: [get]
  - apiGroups: [""]
    resources: [pods]
    verbs: [list]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [distributed-logger-generated-api-tokens]
    verbs: [get, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: distributed-logger-secrets
  labels:
    app.kubernetes.io/name: distributed-logger
    app.kubernetes.io/instance: distributed-logger
    app.kubernetes.io/component: secrets
    app.kubernetes.io/part-of: distributed-logger
    app.kubernetes.io/version: "0.13.0"
  annotations:
    argocd.argoproj.io/hook: PreSync
    argocd.argoproj.io/sync-wave: "-1"
    argocd.argoproj.io/hook-delete-policy: BeforeHookCreation,HookSucceeded
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: distributed-logger-secrets
subjects:
  - kind: ServiceAccount
    name: distributed-logger-secrets
