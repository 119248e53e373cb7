apiVersion: batch/v1
kind: Job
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
    argocd.argoproj.io/sync-wave: "0"
    argocd.argoproj.io/hook-delete-policy: BeforeHookCreation,HookSucceeded
spec:
  activeDeadlineSeconds: 600
  podFailurePolicy:
    rules:
      # The Job has refused the upgrade, and another attempt would do the same.
      - action: FailJob
        onExitCodes: {operator: In, values: [78]}
  # For tools that apply a hook as an ordinary object: a Job cannot be changed.
  ttlSecondsAfterFinished: 600
  template:
    metadata:
      # A mesh's sidecar would keep the Job from ending.
      labels:
        app.kubernetes.io/component: secrets
        app.kubernetes.io/instance: distributed-logger
        app.kubernetes.io/name: distributed-logger
        sidecar.istio.io/inject: "false"
      annotations:
        linkerd.io/inject: disabled
    spec:
      restartPolicy: Never
      serviceAccountName: distributed-logger-secrets
      enableServiceLinks: false
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: secrets
          image: distributed-logger:0.13.0
          imagePullPolicy: IfNotPresent
          command: [node, dist/secrets/main.js]
          args:
            - '{"directory":{"name":"distributed-logger-generated-api-tokens","namespace":"$(POD_NAMESPACE)"},"secrets":[{"grants":{"operate.chart-admin":"","produce.chart-admin":"","read.chart-admin":""},"kind":"token","name":"distributed-logger-generated-admin-token","namespace":"$(POD_NAMESPACE)"},{"grants":{"produce.chart-client":"topics=distributed-logger","read.chart-client":"topics=distributed-logger"},"kind":"token","name":"distributed-logger-generated-client-token","namespace":"$(POD_NAMESPACE)"},{"grants":{"produce.chart-app":"topics=distributed-logger","read.chart-app":"topics=distributed-logger"},"kind":"token","name":"distributed-logger-generated-app-token","namespace":"$(POD_NAMESPACE)"},{"grants":{"read.chart-grafana":"topics=distributed-logger"},"kind":"token","name":"distributed-logger-generated-grafana-token","namespace":"$(POD_NAMESPACE)"},{"hosts":["*.distributed-logger-headless.$(POD_NAMESPACE).svc","distributed-logger-0.distributed-logger-headless","distributed-logger-1.distributed-logger-headless","distributed-logger-2.distributed-logger-headless","distributed-logger-3.distributed-logger-headless","distributed-logger-4.distributed-logger-headless","distributed-logger-5.distributed-logger-headless","distributed-logger-6.distributed-logger-headless","distributed-logger-7.distributed-logger-headless","distributed-logger-8.distributed-logger-headless"],"kind":"certificate","name":"distributed-logger-generated-peer-tls","namespace":"$(POD_NAMESPACE)"},{"hosts":["server.dc1.consul","*.distributed-logger-consul.$(POD_NAMESPACE).svc"],"kind":"certificate","name":"distributed-logger-generated-consul-tls","namespace":"$(POD_NAMESPACE)"},{"kind":"gossip-key","name":"distributed-logger-generated-consul-gossip","namespace":"$(POD_NAMESPACE)"},{"kind":"token","name":"distributed-logger-generated-consul-management","namespace":"$(POD_NAMESPACE)"},{"kind":"token","name":"distributed-logger-generated-consul-token","namespace":"$(POD_NAMESPACE)"},{"kind":"token","name":"distributed-logger-generated-consul-metrics-token","namespace":"$(POD_NAMESPACE)"}]}'
            - '{"distributed-logger/generated-for":"distributed-logger"}'
            - '{"advice":"this install lacks TLS between its pods or tokens, and a rolling update cannot turn them on. To close the install, run `kubectl --namespace $(POD_NAMESPACE) delete statefulset --cascade=foreground distributed-logger distributed-logger-consul` and upgrade again. The records remain, appends pause until the new pods are ready, and clients then need a token unless you set api.open=true. To keep the install open, set secrets.generate=false. See docs/how-to/upgrade.md#close-an-open-install","marks":[{"mark":"/secrets/peer-tls","selector":"app.kubernetes.io/component=logger,app.kubernetes.io/instance=distributed-logger,app.kubernetes.io/name=distributed-logger"},{"mark":"/secrets/tls","selector":"app.kubernetes.io/component=consul,app.kubernetes.io/instance=distributed-logger,app.kubernetes.io/name=distributed-logger"},{"mark":"-encrypt=","selector":"app.kubernetes.io/component=consul,app.kubernetes.io/instance=distributed-logger,app.kubernetes.io/name=distributed-logger"},{"mark":"initial_management","selector":"app.kubernetes.io/component=consul,app.kubernetes.io/instance=distributed-logger,app.kubernetes.io/name=distributed-logger"}]}'
            - '{"advice":"is missing, and a new one would not replace the value that Consul has stored on its volumes. To replace that value, run `kubectl --namespace $(POD_NAMESPACE) delete statefulset --cascade=foreground distributed-logger-consul` and `kubectl --namespace $(POD_NAMESPACE) delete pvc --selector app.kubernetes.io/component=consul,app.kubernetes.io/instance=distributed-logger,app.kubernetes.io/name=distributed-logger`, and upgrade again. The records remain, and appends continue while the loggers keep their leader. To restore the Secret instead, see docs/how-to/runbooks/consul-secrets.md","secrets":[{"name":"distributed-logger-generated-consul-gossip","namespace":"$(POD_NAMESPACE)"},{"name":"distributed-logger-generated-consul-management","namespace":"$(POD_NAMESPACE)"}],"selector":"app.kubernetes.io/component=consul,app.kubernetes.io/instance=distributed-logger,app.kubernetes.io/name=distributed-logger"}'
          env:
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            limits:
              memory: 192Mi
            requests:
              cpu: 100m
              memory: 64Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
