# A sidecar that prints all records in every pod, not only the leader's, for a log collector. The priority keeps the loggers on a full node.
logger:
  printRecords: false
  priorityClassName: high-priority
  podLabels:
    team: platform
  extraContainers:
    - name: tail
      image: distributed-logger:0.12.0
      args: [dist/cli/main.js, tail, --follow, --json]
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities:
          drop: [ALL]
