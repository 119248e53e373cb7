apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: distributed-logger
  labels:
    app.kubernetes.io/name: distributed-logger
    app.kubernetes.io/instance: distributed-logger
    app.kubernetes.io/component: logger
    app.kubernetes.io/part-of: distributed-logger
    app.kubernetes.io/version: "0.13.0"
rules:
  # To find the pod with the leader's label. Kubernetes cannot limit a list to some names.
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list]
  # To set the label on the own pod and remove it from a predecessor's.
  - apiGroups: [""]
    resources: [pods]
    resourceNames:
      - distributed-logger-0
      - distributed-logger-1
      - distributed-logger-2
      - distributed-logger-3
      - distributed-logger-4
      - distributed-logger-5
      - distributed-logger-6
      - distributed-logger-7
      - distributed-logger-8
    verbs: [patch]
  # To check that the leader Service routes to the leader.
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list]
  # LeaderElected, LeaderLost, MemberAdded and MemberRemoved.
  - apiGroups: [""]
    resources: [events]
    verbs: [create]
  # To read the wanted number of members.
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [distributed-logger]
    verbs: [get]
