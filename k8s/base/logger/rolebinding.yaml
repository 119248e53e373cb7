apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: distributed-logger
  labels:
    app.kubernetes.io/name: distributed-logger
    app.kubernetes.io/instance: distributed-logger
    app.kubernetes.io/component: logger
    app.kubernetes.io/part-of: distributed-logger
    app.kubernetes.io/version: "0.13.0"
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: distributed-logger
subjects:
  # Without a namespace, it is that of the RoleBinding.
  - kind: ServiceAccount
    name: distributed-logger
