# The OpenTelemetry Collector on every node, with otel-collector.yaml from the ConfigMap `otel-collector`. See docs/reference/shippers.md.
apiVersion: v1
kind: ConfigMap
metadata:
  name: otel-collector-pods
data:
  # The Collector merges this into otel-collector.yaml. Add your processors and exporters here.
  pods.yaml: |
    receivers:
      file_log:
        include: [/var/log/pods/*/*/*.log]
        exclude: [/var/log/pods/*/otel-collector/*.log]
        include_file_path: true
        operators: [{ type: container, max_log_size: 256KiB }]
        # By default, lines are dropped while the queue cannot be written.
        retry_on_failure: { enabled: true, max_elapsed_time: 0 }
    processors:
      k8s_attributes:
        filter: { node_from_env_var: NODE_NAME }
        wait_for_metadata: true
        pod_association:
          - sources:
              - { from: resource_attribute, name: k8s.pod.name }
              - { from: resource_attribute, name: k8s.namespace.name }
        extract:
          metadata:
            - k8s.namespace.name
            - k8s.pod.name
            - k8s.node.name
            - k8s.deployment.name
            - k8s.statefulset.name
            - k8s.daemonset.name
            - k8s.cronjob.name
            - k8s.job.name
          labels: [{ from: pod, key_regex: (.*), tag_name: k8s.pod.label.$$1 }]
          annotations: [{ from: pod, key: distributed-logger/collect, tag_name: dlog.collect }]
      filter/opt-out:
        log_conditions: ['resource.attributes["dlog.collect"] == "false"']
    exporters:
      otlp_http:
        endpoint: http://distributed-logger-leader:8080
        headers:
          Dlog-Topic: pods.{namespace}
          # The loggers store a request that this sender repeats only once.
          Dlog-Sender: otel-collector/${env:NODE_NAME}
    service:
      pipelines:
        logs:
          processors: [k8s_attributes, filter/opt-out]
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: otel-collector
  labels: { app.kubernetes.io/name: otel-collector }
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: otel-collector }
  template:
    metadata:
      labels:
        app.kubernetes.io/name: otel-collector
        # Admits it through the chart's NetworkPolicies. The value is the release's full name.
        distributed-logger/client: distributed-logger
    spec:
      nodeSelector: { kubernetes.io/os: linux }
      tolerations: [{ operator: Exists }]
      serviceAccountName: distributed-logger-collector
      # The log files belong to root.
      securityContext: { runAsUser: 0, seccompProfile: { type: RuntimeDefault } }
      containers:
        - name: otel-collector
          image: otel/opentelemetry-collector-k8s:0.165.0
          args: [--config=/config/otel-collector.yaml, --config=/config/pods.yaml]
          env:
            - { name: NODE_NAME, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
            - name: DLOG_TOKEN
              valueFrom: { secretKeyRef: { name: distributed-logger-generated-collector-token, key: token } }
          resources:
            requests: { cpu: 50m, memory: 128Mi }
            limits: { memory: 512Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: config, mountPath: /config, readOnly: true }
            - { name: logs, mountPath: /var/log/pods, readOnly: true }
            - { name: state, mountPath: /var/lib/otelcol }
      volumes:
        - name: config
          projected:
            sources: [{ configMap: { name: otel-collector } }, { configMap: { name: otel-collector-pods } }]
        - { name: logs, hostPath: { path: /var/log/pods } }
        - { name: state, hostPath: { path: /var/lib/otelcol, type: DirectoryOrCreate } }
