# A sidecar that prints all records in every pod, not only the leader's, for a log collector. The priority keeps the loggers on a full node.
logger:
  printRecords: false
  priorityClassName: high-priority
  podLabels:
    team: platform
  volumes:
    - name: app-token
      secret:
        # The name begins with the full name of the release.
        secretName: distributed-logger-generated-app-token
  extraContainers:
    - name: tail
      image: distributed-logger:0.13.0
      args: [dist/cli/main.js, tail, --follow, --json, --token-file=/token/token]
      volumeMounts:
        - {name: app-token, mountPath: /token, readOnly: true}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities:
          drop: [ALL]
