apiVersion: v2
name: distributed-logger
description: A small replicated log, with a leader elected through Consul, that keeps every pod's logs searchable under Kubernetes RBAC
type: application
version: 0.13.0
appVersion: 0.13.0
kubeVersion: ">=1.27.0-0"
keywords: [log, leader-election, replication, consul]
annotations:
  artifacthub.io/category: streaming-messaging
  artifacthub.io/license: Apache-2.0
  artifacthub.io/prerelease: "true"
  # As values.yaml has them; a test compares them.
  artifacthub.io/images: |
    - name: distributed-logger
      image: distributed-logger:0.13.0
    - name: consul
      image: hashicorp/consul:1.22.7
  artifacthub.io/links: |
    - name: Consul
      url: https://developer.hashicorp.com/consul
    - name: Prometheus Operator
      url: https://prometheus-operator.dev
  # Of this version. CHANGELOG.md lists what to do before an upgrade.
  artifacthub.io/changes: |
    - kind: changed
      description: The default image is distributed-logger 0.13.0
    - kind: changed
      description: A cluster with empty volumes that finds a backup with its name waits, unless bucket.autoRestore is true or false
    - kind: changed
      description: A rolling upgrade needs loggers of 0.12.0. Upgrade older ones to 0.12.0 first, or stop them all
