# Every value is described in README.md, which is made from the comments here (`npm run render`).
# values.schema.json refuses names that are not listed here.

# Name of all objects of the release. Empty: the release's name, followed by the chart's unless it contains that.
fullnameOverride: ""

global:
  # Registry for all images, such as registry.example:5000 or registry.example/mirror. It does not apply to an image whose repository names a registry. Empty: the container runtime's default.
  imageRegistry: ""

image:
  # Image with all programs of distributed-logger.
  repository: distributed-logger
  # Tag of the image, or its digest (sha256:…). Empty: the chart's appVersion.
  tag: ""
  # When nodes pull the image.
  pullPolicy: IfNotPresent

# Secrets for a private registry, in the format of a pod; used for every pod.
imagePullSecrets: []

# Security context of the pods that run this project's image. The default meets the restricted Pod Security Standard. For OpenShift, which chooses the ids, set runAsUser, runAsGroup and fsGroup to null, here and in consul.podSecurityContext.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

# Security context of the containers that run this project's image. The default meets the restricted Pod Security Standard.
containerSecurityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]

logger:
  # Number of loggers. Use an odd number: four survive no more failures than three. null: `kubectl scale`, an autoscaler or a GitOps tool sets the number, and upgrades keep it.
  replicas: 3
  # Largest number for `kubectl scale`: the Role allows the loggers to label only this many pods.
  maxReplicas: 9
  # Name of the cluster of loggers in Consul. Empty: the full name, with the namespace in front if Consul is not the chart's own.
  cluster: ""
  # Base URL of a logger for redirects and the status. It may contain $(DLOG_POD_IP) (in brackets for IPv6), $(DLOG_POD_NAME) and $(DLOG_POD_NAMESPACE). Empty: the pod's address, since cluster DNS learns the new address of a restarted pod up to 30 s late; with api.tls the pod's name, which the certificate contains.
  apiUrl: ""
  # Lowest level of the log lines to print.
  logLevel: info
  # Print each committed record on the leader's stdout.
  printRecords: true
  # Records a second that the leader prints. One line names the offsets of those above the limit. 0: no limit.
  printRate: 100
  # Topics besides the default one: names, or objects such as {name: audit, partitions: 3, settings: {retention.ms: -1}}. A change restarts
  # no logger. Removing a topic or a setting here changes nothing.
  topics: []
  # Create a missing topic when a client with the produce role asks for it.
  autoCreateTopics: false
  # Partitions of such a topic, as Kafka's num.partitions.
  defaultPartitions: 1
  # Delete the oldest segments when the log is larger than this, in bytes or as in 6Gi. 0: keep all, until the volume is full and appends get 507.
  retentionBytes: 0
  # Delete segments whose last record is older than this, in milliseconds or as in 7d. 0: keep all.
  retentionMs: 0
  # More environment variables (docs/reference/configuration.md), in the format of a container. They override those of the chart.
  extraEnv: []
  persistence:
    # Size of each logger's volume.
    size: 8Gi
    # StorageClass of the volumes. Empty: the cluster's default.
    storageClass: ""
  # Requests and limits. The requests fit about 1 GB of text a day; for 10 GB, request 250m and 384Mi. There is no CPU limit, because other loggers take a throttled logger for a dead one.
  resources:
    requests:
      cpu: 150m
      memory: 192Mi
    limits:
      memory: 512Mi
  # Seconds that a restarted logger must be ready before a rollout replaces the next one. By then cluster DNS has forgotten its old address. Kubernetes before 1.34 ignores it.
  minReadySeconds: 30
  # Seconds between SIGTERM and SIGKILL. The logger uses 5 s less to hand over leadership, to leave the members when it is scaled away, and to stop.
  terminationGracePeriodSeconds: 30
  # If there are too few nodes to give each logger its own. ScheduleAnyway: loggers share a node, whose loss can stop appends until it is back. DoNotSchedule: a logger waits for a free node. Separate zones are preferred in both cases.
  topologySpread: ScheduleAnyway
  # Node labels that a logger's node must have.
  nodeSelector: {}
  # Tolerations of the loggers' pods.
  tolerations: []
  # Affinity of the loggers' pods, in addition to topologySpread.
  affinity: {}
  # PriorityClass of the loggers' pods. Empty: the cluster's default.
  priorityClassName: ""
  # More annotations of the loggers' pods.
  podAnnotations: {}
  # More labels of the loggers' pods.
  podLabels: {}
  # Existing ServiceAccount with the rights of the chart's Role. Empty: the chart creates both.
  serviceAccountName: ""
  # Annotations of the ServiceAccount that the chart creates.
  serviceAccountAnnotations: {}
  # More volumes of the loggers' pods, in the format of a pod.
  volumes: []
  # More volume mounts of the logger's container, which has its log at /data.
  volumeMounts: []
  # Init containers of the loggers' pods.
  extraInitContainers: []
  # More containers in the loggers' pods (sidecars).
  extraContainers: []
  service:
    # Annotations of the Service that routes to all loggers.
    annotations: {}
    # SingleStack, PreferDualStack or RequireDualStack, for clusters with IPv4 and IPv6. Empty: the cluster's default.
    ipFamilyPolicy: ""

secrets:
  # Let a Job create each Secret of api.tokens, peers.tls, consul and the collector that you do not name, which closes all ports to other pods. api.tls stays as it is. For a running release, see docs/how-to/secure.md.
  generate: false

api:
  # Accept Kubernetes' tokens, with the rights that RBAC gives them: `get pods/log` in a namespace opens the topic pods.NAMESPACE. Needs secrets.generate or api.tokens.
  kubernetesAccess: false
  # Log each search, refusal and change, and store that in the topic __audit.
  audit: false
  tls:
    # Existing Secret of the type kubernetes.io/tls with ca.crt, as cert-manager makes it: turns on HTTPS for the API. docs/how-to/secure.md lists the names for the certificate. Empty: HTTP.
    secretName: ""
  tokens:
    # Existing Secret with the API's bearer tokens. Its keys are roles (produce, read, operate), optionally with a suffix such as read.grafana; each has one token a line. Empty: the API needs no token.
    secretName: ""
    # Require a token with the role read for /metrics too.
    forMetrics: false
    clientSecret:
      # Secret with one token of the roles produce and read, for the producer and `helm test`.
      name: ""
      # Key of the token in that Secret.
      key: token

kafka:
  # Serve Kafka's clients (docs/how-to/topics.md) at port 9092 of the Service of all loggers. api.tls and api.tokens apply to them too.
  enabled: false
  # Name of the default topic. Empty: the name of the cluster of loggers.
  topic: ""
  outside:
    # For clients outside the Kubernetes cluster: type of one Service for each logger, NodePort or LoadBalancer. Empty: none.
    type: ""
    # Address advertised to these clients, as host:port. {ordinal} stands for the number of its pod: logs-{ordinal}.example.com:9094, or nodes.example.com:3109{ordinal} with NodePort. That name must lead to several nodes: with one node's address, the loss of that node cuts off all clients.
    address: ""
    # Annotations of these Services. {ordinal} is replaced here too.
    annotations: {}

bucket:
  # S3 bucket for backups and for the records that leave the volumes (docs/how-to/retention.md), as s3://bucket/prefix. logger.retentionBytes and logger.retentionMs then only bound the volumes. Empty: none. off: leave the bucket, and give up the records that only it has.
  url: ""
  # URL of the S3 server. Empty: AWS.
  endpoint: ""
  # Region of the bucket. Empty: us-east-1, or the one that EKS sets.
  region: ""
  # Existing Secret whose keys become variables: AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. Empty: none, as with a role in logger.serviceAccountAnnotations.
  secretName: ""
  # Everything committed is in the bucket within this time, in milliseconds or as in 5m.
  backupMs: 300000
  # Earlier backups can be restored for this time, in milliseconds or as in 7d.
  historyMs: 86400000
  # Delete records older than this, in milliseconds or as in 30d, unless their topic has its own retention. 0: keep all.
  retentionMs: 0
  # A new cluster begins with the newest backup of its name in bucket.url, and empty only if there is none. Set it from the start, and leave it set.
  autoRestore: false
  # A new cluster begins with the backup at this URL, which is also the default of bucket.url. It has precedence over bucket.autoRestore. A cluster that has a log ignores it.
  restoreFrom: ""

export:
  # S3 prefix of a Parquet table that a CronJob fills from the bucket (docs/how-to/scale-out.md). Several releases may share it. Whoever can read it reads all exported topics. Empty: no export.
  url: ""
  # When the CronJob runs. Each run adds at least one file for each partition with new records.
  schedule: 17 * * * *
  # Pods that divide a run.
  workers: 2
  # Topics to export, or prefixes such as pods*. Empty: all.
  topics: []
  # Delete the table's days that are older than this, in milliseconds or as in 365d. 0: keep all.
  retentionMs: 365d
  # Requests and limits of each pod.
  resources:
    requests:
      cpu: 250m
      memory: 256Mi
    limits:
      memory: 512Mi
  # Annotations of the pods, such as one that keeps a service mesh's sidecar out.
  podAnnotations: {}

peers:
  tls:
    # Existing Secret of the type kubernetes.io/tls with ca.crt: turns on mutual TLS between loggers, which trust only this authority. Empty: unencrypted.
    secretName: ""

leaderService:
  # Name of the Service that routes to the leader. Empty: the full name followed by -leader.
  name: ""
  # Type of that Service.
  type: ClusterIP
  # Port of that Service.
  port: 8080
  # Port on the nodes, with the type NodePort or LoadBalancer. null: Kubernetes chooses one.
  nodePort: null
  # Client addresses that the load balancer admits, as CIDRs. Empty: all.
  loadBalancerSourceRanges: []
  # As logger.service.ipFamilyPolicy.
  ipFamilyPolicy: ""
  # Annotations of that Service.
  annotations: {}

ingress:
  # Create an Ingress for the API and the status page, which routes to the leader. With networkPolicy.enabled, its controller must be admitted.
  enabled: false
  # IngressClass of the controller. Empty: the cluster's default.
  ingressClassName: ""
  # Annotations of the Ingress. The controller must pass bodies of 4 MiB, wait more than 60 s for an answer, and use HTTPS to the loggers with api.tls: see docs/how-to/install.md.
  annotations: {}
  # How the paths are compared with those of requests.
  pathType: Prefix
  # Host names, each with its paths, as {host: logs.example.com, paths: [/]}. Without paths: /.
  hosts: []
  # Secrets with certificates for these hosts, in the format of an Ingress.
  tls: []

httpRoute:
  # Create an HTTPRoute of the Gateway API for the API and the status page, which routes to the leader.
  enabled: false
  # Annotations of the HTTPRoute.
  annotations: {}
  # Gateways that serve the route, as {name: gateway, namespace: infra}.
  parentRefs: []
  # Host names of the route. Empty: those of the Gateway.
  hostnames: []
  # Requests that the route takes, in the format of an HTTPRoute.
  matches:
    - path:
        type: PathPrefix
        value: /
  # Filters for these requests, such as URLRewrite.
  filters: []
  # Longest time for a request. 0s: no limit, which event streams need. Empty: the Gateway's default, for one that does not support timeouts; Envoy's is 15 s, which cuts reads that wait.
  requestTimeout: 0s

producer:
  # Run the example producer.
  enabled: true
  # Messages a second. 0: as fast as they are acknowledged.
  rate: 0.2
  # Text of a message, with one %d for its number and no other %.
  message: "Message: %d"
  # Producer id for exactly-once appends, a whole number from 1. The numbering continues after a restart. Empty: a random id at each start.
  producerId: "1"
  # Lowest level of the log lines to print.
  logLevel: info
  # More environment variables (docs/reference/configuration.md), in the format of a container. They override those of the chart.
  extraEnv: []
  # Requests and limits.
  resources:
    requests:
      cpu: 10m
      memory: 64Mi
    limits:
      memory: 192Mi
  # Node labels that the producer's node must have.
  nodeSelector: {}
  # Tolerations of the producer's pod. The default moves it away from a lost node after 30 s instead of 5 minutes.
  tolerations:
    - key: node.kubernetes.io/unreachable
      operator: Exists
      effect: NoExecute
      tolerationSeconds: 30
    - key: node.kubernetes.io/not-ready
      operator: Exists
      effect: NoExecute
      tolerationSeconds: 30
  # Affinity of the producer's pod.
  affinity: {}
  # PriorityClass of the producer's pod. Empty: the cluster's default.
  priorityClassName: ""
  # More annotations of the producer's pod.
  podAnnotations: {}
  # More labels of the producer's pod.
  podLabels: {}

collector:
  # Run OpenTelemetry's Collector on every node, and store the logs of all pods (docs/how-to/collect-pod-logs.md). Its namespace must admit the privileged Pod Security Standard.
  enabled: false
  # Existing namespace for the collector. Empty: that of the release.
  namespace: ""
  # Topic for the lines. The chart declares it, with a retention.bytes that fits the volumes unless logger.topics sets one.
  topic: pods
  # Store each namespace in a topic TOPIC.NAMESPACE, in the compact form. These topics share one budget, of which a flood may take an eighth. Without a bucket, logger.retentionMs or a longer retention of TOPIC they keep 30 days. Change both as TOPIC.* in logger.topics.
  topicPerNamespace: false
  # Other topics for some namespaces, as {kube-system: system}.
  namespaceTopics: {}
  # Namespaces to collect besides those of namespaceTopics. * stands for any characters. Empty: all.
  includeNamespaces: []
  # Namespaces never to collect. * stands for any characters.
  excludeNamespaces: []
  # Name of this Kubernetes cluster, which each line gets as its label cluster. Empty: no such label.
  clusterName: ""
  # Join a stack trace of Java, Python, Go, Node or .NET with the line before it. A pod's newest line then waits a second in memory, unless it is JSON.
  multiline: false
  # Pods whose lines are never joined, as NAMESPACE/POD. An asterisk stands for any characters, as in shop/web-*.
  multilineExcludePods: []
  # Store Kubernetes' Events, and each container that fails, among the lines of their namespace and pod. This adds one pod, to which extraConfig does not apply.
  events: false
  mask:
    # Kinds of secrets to replace by *** before a line leaves its node: passwords, tokens.
    presets: []
    # Also mask the value of each field whose name ends with one of these, in any case, as in iban=… or "iban": "…".
    fields: []
    # Also mask each match of these regular expressions (RE2).
    expressions: []
  # How long a node gathers lines for one request, from 200ms to 5s. With a longer time, the loggers write less and lines appear later (docs/reference/performance.md). Empty: 1s with topicPerNamespace, otherwise 200ms.
  flushInterval: ""
  # Unacknowledged lines that wait on a node's disk, for each topic, in bytes or as in 1Gi. When the queue is full, reading pauses.
  queueBytes: 256Mi
  # Directory of the node for the queue and the positions in the log files. Empty: they are lost with the pod, whose successor stores the files' lines again.
  hostPath: /var/lib/distributed-logger
  # Directory of the node to which Docker's runtime links the log files, as on minikube and Docker Desktop. auto: /var/lib/docker/containers, unless hostPath is empty. Empty: no node has that runtime.
  dockerPath: auto
  tokenSecret:
    # Secret in the collector's namespace with a token of the role produce. Empty: api.tokens.clientSecret.
    name: ""
    # Key of the token in that Secret.
    key: token
  caSecret:
    # Secret in the collector's namespace with the certificate authority of api.tls. Empty: api.tls.secretName.
    name: ""
    # Key of the certificate in that Secret.
    key: ca.crt
  image:
    # The Collector's image. The distribution contrib will do too.
    repository: otel/opentelemetry-collector-k8s
    # Tag of that image, or its digest (sha256:…). The chart's configuration is written for this version.
    tag: 0.165.0
    # When nodes pull that image.
    pullPolicy: IfNotPresent
  # More of the Collector's configuration, which is merged over that of the chart. A list replaces the chart's.
  extraConfig: {}
  # Requests and limits. The requests fit a quiet node; for 3 GB of text a day on one node, request 100m and 128Mi.
  resources:
    requests:
      cpu: 25m
      memory: 64Mi
    limits:
      memory: 512Mi
  # Node labels that a collector's node must have.
  nodeSelector:
    kubernetes.io/os: linux
  # Tolerations of the collectors' pods. The default tolerates every taint.
  tolerations:
    - operator: Exists
  # Affinity of the collectors' pods. Empty: no Fargate or other virtual nodes.
  affinity: {}
  # Value of a PriorityClass that the chart creates, so that a collector gets onto a full node. 0: none.
  priority: 0
  # Existing PriorityClass of the collectors' pods, in place of that one.
  priorityClassName: ""
  # More annotations of the collectors' pods.
  podAnnotations: {}
  # More labels of the collectors' pods.
  podLabels: {}
  # Security context of the collectors' pods. Only root can read the nodes' log files. With SELinux, add seLinuxOptions: {type: spc_t}.
  podSecurityContext:
    runAsUser: 0
    runAsGroup: 0
    seccompProfile:
      type: RuntimeDefault
  # Security context of the collectors' containers.
  containerSecurityContext:
    allowPrivilegeEscalation: false
    readOnlyRootFilesystem: true
    capabilities:
      drop: [ALL]

consul:
  # Run Consul servers for the loggers. If false, set externalUrls.
  enabled: true
  # Addresses of existing Consul servers or agents, such as http://host:8500. They are tried in turn.
  externalUrls: []
  tokenSecret:
    # Secret with the loggers' ACL token for Consul. Empty: no token.
    name: ""
    # Key of the token in that Secret. The chart's own Consul also accepts tokens under keys that begin with this one and a dot, which you need while you replace a token.
    key: token
  tls:
    # Existing Secret of the type kubernetes.io/tls with ca.crt, for the chart's own Consul: HTTPS for the loggers, mutual TLS between the servers. Empty: unencrypted.
    secretName: ""
    caSecret:
      # Secret with the certificate authority of an external Consul with https:// addresses. Empty: the authorities that Node trusts.
      name: ""
      # Key of the certificate in that Secret.
      key: ca.crt
  acl:
    managementSecret:
      # Existing Secret with the management token of the chart's own Consul, a UUID: turns on ACLs. The chart registers the loggers' token, consul.tokenSecret (also a UUID), with the policy that they need. Empty: no ACLs.
      name: ""
      # Key of the token in that Secret.
      key: token
    # Requests and limits of the container that maintains Consul's policies and tokens. It has its own pod, or with one server and one logger it is in the server's.
    resources:
      requests:
        cpu: 10m
        memory: 32Mi
      limits:
        memory: 128Mi
  gossip:
    keySecret:
      # Existing Secret with the key (`consul keygen`) that encrypts the gossip of the chart's own Consul. Empty: unencrypted.
      name: ""
      # Key of that key in the Secret.
      key: key
  # Number of Consul servers: 1, 3 or 5. docs/how-to/install.md explains how to change it.
  replicas: 3
  image:
    # Consul's image. It must have a shell and curl, like the official one.
    repository: hashicorp/consul
    # Tag of Consul's image, or its digest (sha256:…). Consul 1.17 and later is under the Business Source License.
    tag: 1.22.7
    # When nodes pull Consul's image.
    pullPolicy: IfNotPresent
  persistence:
    # Size of each Consul server's volume.
    size: 1Gi
    # StorageClass of the volumes. Empty: the cluster's default.
    storageClass: ""
  # Requests and limits.
  resources:
    requests:
      cpu: 100m
      memory: 128Mi
    limits:
      memory: 512Mi
  # As logger.topologySpread. If the loss of a shared node stops Consul, appends continue while the leader lives, but no logger can take over until the node is back.
  topologySpread: ScheduleAnyway
  # Node labels that a Consul server's node must have.
  nodeSelector: {}
  # Tolerations of the Consul servers' pods.
  tolerations: []
  # Affinity of the Consul servers' pods, in addition to topologySpread.
  affinity: {}
  # PriorityClass of the Consul servers' pods. Empty: the cluster's default.
  priorityClassName: ""
  # More annotations of the Consul servers' pods.
  podAnnotations: {}
  # More labels of the Consul servers' pods.
  podLabels: {}
  # Security context of the Consul servers' pods, with the user and group of Consul's official image.
  podSecurityContext:
    runAsNonRoot: true
    runAsUser: 100
    runAsGroup: 1000
    fsGroup: 1000
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile:
      type: RuntimeDefault
  # Security context of the Consul servers' containers.
  containerSecurityContext:
    allowPrivilegeEscalation: false
    readOnlyRootFilesystem: true
    capabilities:
      drop: [ALL]
  # More of Consul's configuration, such as {log_level: DEBUG}. It overrides that of the chart.
  extraConfig: {}

networkPolicy:
  # Create NetworkPolicies, which need a network plugin that enforces them. Only loggers reach each other's peer ports and Consul. Only the producer, the collector and pods in the namespace labelled distributed-logger/client=FULL_NAME reach the API and the port for Kafka's clients.
  enabled: false
  # Admit everybody to both, for example through a Service of the type LoadBalancer.
  apiForAll: false
  # Labels of other namespaces whose labelled pods may use the API. Empty: none.
  clientNamespaces: {}
  # Labels of the namespace whose pods may scrape metrics. Empty: none.
  monitoringNamespace: {}
  # Ports that loggers with a bucket may reach at any address, besides the port of bucket.endpoint: those of AWS, of a proxy, or of the pods behind the endpoint's Service.
  bucketPorts: [443]
  kubernetesApi:
    # Addresses of the Kubernetes API that the loggers and the collector may reach, as CIDRs. Empty: any address at the ports below.
    cidrs: []
    # Ports of the Kubernetes API, before and behind its Service.
    ports: [443, 6443]

monitoring:
  # Create a ServiceMonitor for the loggers, and PodMonitors for the producer, the collector and the chart's own Consul. Needs the Prometheus Operator.
  enabled: false
  # How often Prometheus scrapes.
  interval: 15s
  # More labels of the monitors, for a Prometheus that selects them by label.
  labels: {}
  tokenSecret:
    # Secret with a token of the role read for Prometheus; needed with api.tokens.forMetrics.
    name: ""
    # Key of the token in that Secret.
    key: token
  consulTokenSecret:
    # Secret with a token for Prometheus to read the metrics of the chart's own Consul, a UUID that the chart registers; without it, a Consul with consul.acl is not monitored.
    name: ""
    # Key of the token in that Secret.
    key: token
  rules:
    # Create a PrometheusRule with the alerts of docs/how-to/runbooks. Needs the Prometheus Operator, and targets with the labels of the monitors.
    enabled: false
    # More labels of the PrometheusRule, for a Prometheus that selects rules by label.
    labels: {}
    # Address of the runbooks. An alert's runbook_url is this, a slash, and the name of its page.
    runbooks: docs/how-to/runbooks
    thresholds:
      # Records that a follower may be behind for 5 minutes.
      followerLagRecords: 10000
      # Records that a consumer group may be behind in a topic for 15 minutes.
      groupLagRecords: 10000
      # Seconds that records may wait for a commit. After 5 the leader steps down by itself.
      commitStalledSeconds: 2
      # Seconds within which 99 of 100 fsyncs must end.
      slowFsyncSeconds: 0.1
      # Changes of the leader within 15 minutes. A rollout of three loggers causes two or three.
      leaderChanges: 5
      # Days before its expiry by which a certificate must be renewed. Set less than what your certificates have left when they are renewed.
      certificateExpiringDays: 14
      # The same, for the critical alert.
      certificateAlmostExpiredDays: 2
      # Part of the volume that must be free.
      diskFreeRatio: 0.15
      # Hours within which the volume must not be expected to fill up.
      diskFullWithinHours: 4
      # Part of the appends that may fail because of the loggers.
      appendErrorRatio: 0.05
  dashboard:
    # Create a ConfigMap with the Grafana dashboard.
    enabled: false
    # Labels by which Grafana's sidecar finds the ConfigMap.
    labels:
      grafana_dashboard: "1"
    # Annotations of the ConfigMap, such as grafana_folder.
    annotations: {}
  datasource:
    # Create a ConfigMap with Grafana data sources of the type Loki: one for each of the collector's topics, or for the default topic without the collector.
    enabled: false
    # Labels by which Grafana's sidecar finds the ConfigMap.
    labels:
      grafana_datasource: "1"

placement:
  # Let the leader evict a logger or Consul server from a node that holds their majority, once another node is free. Needs the collector. In a full cluster, a waiting pod may take the evicted pod's place and leave it Pending.
  evict: true
  # Set this if you have removed nodes for good, so that loggers or Consul servers must share one. It ends the warning majority-on-one-node.
  fewerNodes: false

rollout:
  # How an upgrade replaces loggers and Consul servers. RollingUpdate: one at a time. OnDelete: only those that you delete, as you need it while one is down (docs/how-to/upgrade.md).
  strategy: RollingUpdate
  # Let `helm upgrade` restart a logger or Consul server that the majority needs because another one is down.
  allowDowntime: false

# More objects to create with the release. They are templates: {{ .Release.Name }} stands for its name.
extraObjects: []

# Leave this as it is. It tells a later chart which defaults `helm upgrade --reuse-values` lacks.
valuesRevision: 15
