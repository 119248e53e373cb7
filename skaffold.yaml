# `skaffold dev` runs the sources in the namespace logs-dev, or in $SKAFFOLD_NAMESPACE, and restarts the programs after each edit.
# `skaffold run` builds the product's image, installs the chart in your context's namespace, and with --port-forward forwards the ports below,
# which need tokens there. For both, --profile pods adds the collector and Kubernetes RBAC, and --profile monitoring adds k8s/monitoring.
apiVersion: skaffold/v4beta13
kind: Config
metadata:
  name: distributed-logger
build:
  artifacts:
    - image: distributed-logger
      docker:
        dockerfile: Dockerfile
        target: product
  local:
    useBuildkit: true
deploy:
  statusCheckDeadlineSeconds: 300
  helm:
    releases:
      - name: distributed-logger
        chartPath: charts/distributed-logger
        setValueTemplates:
          image.repository: "{{.IMAGE_REPO_distributed_logger}}"
          # A pushed image has a digest. Without it, a rebuild under the same tag replaces no pod, and sync finds no container.
          image.tag: "{{.IMAGE_TAG_distributed_logger}}{{with .IMAGE_DIGEST_distributed_logger}}@{{.}}{{end}}"
        setValues:
          logger.minReadySeconds: 0
portForward:
  - resourceType: service
    resourceName: distributed-logger-leader
    port: 8080
    localPort: 8080
  # Consul serves plain HTTP only inside its pod, so its Service lacks this port.
  - resourceType: pod
    resourceName: distributed-logger-consul-0
    port: 8500
    localPort: 8500
profiles:
  - name: dev
    activation:
      - command: dev
    patches:
      - op: replace
        path: /build/artifacts/0/docker/target
        value: dev
      - op: add
        path: /build/artifacts/0/sync
        value:
          manual:
            - src: src/**/*
              dest: /edits
      - op: add
        path: /deploy/helm/releases/0/namespace
        value: &namespace '{{index . "SKAFFOLD_NAMESPACE" | default "logs-dev"}}'
      - op: add
        path: /deploy/helm/releases/0/createNamespace
        value: true
      - op: add
        path: /deploy/helm/releases/0/valuesFiles
        value: [k8s/dev/values.yaml]
      - op: replace
        path: /portForward/0/resourceName
        value: distributed-logger-gateway
      - op: replace
        path: /portForward/1/resourceType
        value: service
      - op: replace
        path: /portForward/1/resourceName
        value: distributed-logger-gateway
      - op: add
        path: /portForward/0/namespace
        value: *namespace
      - op: add
        path: /portForward/1/namespace
        value: *namespace
  - name: pods
    patches:
      # As flags, because a patch cannot append to a list that only the profile dev creates.
      - op: add
        path: /deploy/helm/flags
        value:
          install: &pods [--values=charts/distributed-logger/values-pods.yaml]
          upgrade: *pods
  - name: monitoring
    patches:
      - op: add
        path: /manifests
        value:
          kustomize:
            paths:
              - k8s/monitoring
      - op: add
        path: /deploy/kubectl
        value: {}
      - op: copy
        from: /deploy/helm/releases/0/namespace
        path: /deploy/kubectl/defaultNamespace
      - op: add
        path: /portForward/-
        value:
          resourceType: service
          resourceName: distributed-logger-grafana
          port: 3000
          localPort: 3000
      - op: add
        path: /portForward/-
        value:
          resourceType: service
          resourceName: distributed-logger-prometheus
          port: 9090
          localPort: 9090
