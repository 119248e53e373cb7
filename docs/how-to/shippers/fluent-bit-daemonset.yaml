# Fluent Bit on every node, with fluent-bit.yaml from the ConfigMap `ship-logs`. See docs/reference/shippers.md.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: ship-logs
  labels: { app.kubernetes.io/name: ship-logs }
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: ship-logs }
  template:
    metadata:
      labels:
        app.kubernetes.io/name: ship-logs
        # Admits it through the chart's NetworkPolicies. The value is the release's full name.
        distributed-logger/client: distributed-logger
    spec:
      tolerations: [{ operator: Exists }]
      automountServiceAccountToken: false
      # The files belong to root, and are read only.
      securityContext: { runAsUser: 0, seccompProfile: { type: RuntimeDefault } }
      containers:
        - name: fluent-bit
          image: fluent/fluent-bit:5.1.1
          command: [/fluent-bit/bin/fluent-bit]
          args: [--config, /config/fluent-bit.yaml]
          env:
            - { name: LOG_DIR, value: /var/log/containers }
            - { name: STATE_DIR, value: /var/lib/ship-logs }
            - { name: LEADER_HOST, value: distributed-logger-leader }
            - { name: LEADER_PORT, value: '8080' }
          resources:
            requests: { cpu: 50m, memory: 64Mi }
            limits: { memory: 256Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: config, mountPath: /config, readOnly: true }
            # The names in /var/log/containers are links to /var/log/pods.
            - { name: logs, mountPath: /var/log, readOnly: true }
            - { name: state, mountPath: /var/lib/ship-logs }
      volumes:
        - { name: config, configMap: { name: ship-logs } }
        - { name: logs, hostPath: { path: /var/log } }
        - { name: state, hostPath: { path: /var/lib/ship-logs, type: DirectoryOrCreate } }
