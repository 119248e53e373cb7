# `npm run render` generates the tables in README.md from the comments in this file.
# values.schema.json rejects any value name that is not listed here.

# Base name of all objects in the release (the full name). Empty: the release name, followed by the chart name unless the release name already contains it.
fullnameOverride: ""

global:
  # Registry for all images, such as registry.example:5000 or registry.example/mirror. It does not apply to an image whose repository already includes a registry. Empty: the default of the container runtime.
  imageRegistry: ""

image:
  # Repository of the distributed-logger image, which contains the logger, the collector, the producer and dlog.
  repository: distributed-logger
  # Image tag or digest (sha256:…). The image must have the same version as the chart. Empty: the appVersion of the chart.
  tag: ""
  # Image pull policy.
  pullPolicy: IfNotPresent

# Image pull Secrets for a private registry, in the same format as in a pod spec. They apply to every pod.
imagePullSecrets: []

# Additional labels for every pod of the chart, including those of Jobs and of `helm test`. The podLabels of a role, such as logger.podLabels, override them. Changing them restarts the pods.
podLabels: {}

# Security context for the pods that run the distributed-logger image. The default meets the restricted Pod Security Standard. OpenShift assigns user and group ids itself, so on OpenShift set runAsUser, runAsGroup and fsGroup to null, both here and in consul.podSecurityContext.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

# Security context for the containers that run the distributed-logger image. The default meets the restricted Pod Security Standard.
containerSecurityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]

logger:
  # Run the loggers. values-remote.yaml turns this off, for a cluster that sends its logs to the install in another cluster.
  enabled: true
  # Number of loggers (server pods). Use an odd number, because four loggers tolerate no more failures than three. Set null to manage the number with `kubectl scale`, an autoscaler or a GitOps tool; upgrades then leave it unchanged.
  replicas: 3
  # Maximum number of loggers that you can scale to. The chart's Role allows the loggers to label only this many pods.
  maxReplicas: 9
  # Name of the logger cluster in Consul. Empty: the full name of the release, prefixed with the namespace if you use an external Consul.
  cluster: ""
  # Base URL that each logger advertises in redirects and in its status. It can contain $(DLOG_POD_IP) (put it in brackets for IPv6), $(DLOG_POD_NAME) and $(DLOG_POD_NAMESPACE). Empty: the pod IP address, because cluster DNS can return the old address of a restarted pod for up to 30 s. With api.tls, the default is the pod DNS name, because the certificate contains that name.
  apiUrl: ""
  # Minimum level of the logger's own log messages.
  logLevel: info
  # Print each committed record to the stdout of the leader. If the API needs tokens, only the default topic is printed.
  printRecords: true
  # Maximum number of records per second that the leader prints. Records above the limit are summarized in one line that lists their offsets. 0: no limit.
  printRate: 100
  # Topics to create in addition to the default topic. Each item is a name, or an object such as {name: audit, partitions: 3, settings: {retention.ms: -1}}. Changes apply
  # without a restart. Removing a topic or a setting from this list does not delete the topic or reset the setting.
  topics: []
  # Create a missing topic automatically when a client with the produce role requests it.
  autoCreateTopics: false
  # Number of partitions of an automatically created topic, like num.partitions in Kafka.
  defaultPartitions: 1
  # Maximum size of the log, in bytes or with a unit such as 6Gi. Above this size, the oldest segments (log files) are deleted. Without a bucket, pod logs get at most two fifths of this size. 0: keep everything; when the volume is full, appends fail with HTTP 507.
  retentionBytes: 0
  # Maximum age of records, in milliseconds or with a unit such as 7d. An age below a minute needs a unit. A segment (log file) is deleted once its newest record is this old. 0: keep everything.
  retentionMs: 0
  # Additional environment variables (see docs/reference/configuration.md), in the same format as in a container spec. They override the variables that the chart sets.
  extraEnv: []
  persistence:
    # Size of each logger's volume.
    size: 8Gi
    # StorageClass of the volumes. Empty: the cluster default.
    storageClass: ""
  # Resource requests and limits. The requests are enough for 1 GB of pod logs per day; for 10 GB, request 250m and 384Mi. A memory request above the limit is lowered to the limit. There is no CPU limit, because the other loggers can mistake a throttled logger for a failed one.
  resources:
    requests:
      cpu: 150m
      memory: 256Mi
    limits:
      memory: 512Mi
  # Seconds that a restarted logger must be ready before a rollout replaces the next logger. This gives its old address time to expire from cluster DNS. Kubernetes before 1.34 ignores this value.
  minReadySeconds: 30
  # Seconds between SIGTERM and SIGKILL. A logger has this time, minus 5 s, to transfer leadership, to remove itself from the members if it is being scaled down, and to stop.
  terminationGracePeriodSeconds: 30
  # What to do when there are fewer nodes than loggers. ScheduleAnyway: loggers share a node, and losing that node can stop appends until it is back. DoNotSchedule: a logger stays Pending until a node is free. In both cases, the scheduler prefers separate zones.
  topologySpread: ScheduleAnyway
  # Node selector for the logger pods.
  nodeSelector: {}
  # Tolerations for the logger pods.
  tolerations: []
  # Affinity of the logger pods, in addition to topologySpread.
  affinity: {}
  # PriorityClass of the logger pods. Empty: the cluster default.
  priorityClassName: ""
  # Additional annotations for the logger pods.
  podAnnotations: {}
  # Additional labels for the logger pods.
  podLabels: {}
  # Name of an existing ServiceAccount, which must have the same permissions as the chart's Role. Empty: the chart creates the ServiceAccount and the Role.
  serviceAccountName: ""
  # Annotations for the ServiceAccount that the chart creates.
  serviceAccountAnnotations: {}
  # Additional volumes for the logger pods, in the same format as in a pod spec.
  volumes: []
  # Additional volume mounts for the logger container. The log itself is mounted at /data.
  volumeMounts: []
  # Init containers for the logger pods.
  extraInitContainers: []
  # Sidecar containers for the logger pods.
  extraContainers: []
  service:
    # Annotations for the Service that routes to all loggers.
    annotations: {}
    # IP family policy of that Service in a dual-stack cluster: SingleStack, PreferDualStack or RequireDualStack. Empty: the cluster default.
    ipFamilyPolicy: ""

secrets:
  # Run a Job that generates the Secrets for api.tokens, peers.tls, consul and the collector, unless you specify your own. The API, replication and the bundled Consul then require credentials. This does not enable api.tls. false: the API, replication and Consul are open to every pod, unless you protect them with your own Secrets. To change it in a running release, follow docs/how-to/secure.md.
  generate: true
  # Resource requests and limits of the Job, for which every install and upgrade waits. Its pod uses the nodeSelector, tolerations and priorityClassName of the loggers.
  resources:
    requests:
      cpu: 100m
      memory: 64Mi
    limits:
      memory: 192Mi

api:
  # Let every client read, append and delete records without a token, including all collected pod logs. Replication and Consul still require credentials.
  open: false
  # Accept Kubernetes tokens, and authorize them with Kubernetes RBAC. For example, the permission `get pods/log` in a namespace grants read access to the topic pods.NAMESPACE. It needs ClusterRoles, and an API that requires tokens. auto: on with collector.enabled, unless the API is open.
  kubernetesAccess: auto
  # Keep an audit log of every search, denied request and change. The entries are printed, and stored in the topic __audit. auto: on with collector.enabled, unless the API is open.
  audit: auto
  tls:
    # Name of an existing kubernetes.io/tls Secret that includes ca.crt, as cert-manager creates it. Setting it enables HTTPS for the API. docs/how-to/secure.md lists the host names that the certificate needs. Empty: plain HTTP.
    secretName: ""
  tokens:
    # Name of an existing Secret with bearer tokens for the API. Each key is a role (produce, read or operate), optionally with a suffix such as read.grafana, and contains one token per line. Empty: only the generated tokens.
    secretName: ""
    # Also require a token with the read role for /metrics.
    forMetrics: false
    clientSecret:
      # Name of a Secret with one token that has both the produce and read roles. The example producer and `helm test` use this token. Empty: a generated token.
      name: ""
      # Key of the token in the Secret.
      key: token

kafka:
  # Accept Kafka clients on port 9092 of the Service that routes to all loggers (see docs/how-to/topics.md). api.tls and api.tokens also apply to this port.
  enabled: false
  # Name of the default topic. Empty: the name of the logger cluster.
  topic: ""
  outside:
    # To accept Kafka clients from outside the Kubernetes cluster, the chart creates one Service of this type per logger: NodePort or LoadBalancer. Empty: no external access.
    type: ""
    # Address (host:port) that each logger advertises to external clients. {ordinal} is replaced with the pod number, as in logs-{ordinal}.example.com:9094, or nodes.example.com:3109{ordinal} with NodePort. With NodePort, the host name must reach several nodes: if it points to a single node, losing that node disconnects all clients.
    address: ""
    # Annotations for the external Services. {ordinal} is replaced with the pod number.
    annotations: {}

bucket:
  # S3 location (s3://bucket/prefix) for backups and for old records that are removed from the volumes (see docs/how-to/retention.md). With a bucket, logger.retentionBytes and logger.retentionMs limit only what stays on the volumes. Empty: no bucket. off: stop using the current bucket, and lose access to the records that exist only there.
  url: ""
  # URL of the S3 server. Empty: AWS.
  endpoint: ""
  # Region of the bucket. Empty: the region that EKS sets in the pod, or otherwise us-east-1.
  region: ""
  # Name of an existing Secret with the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, which become environment variables. Empty: no static credentials, for example if you set an IAM role in logger.serviceAccountAnnotations.
  secretName: ""
  # Maximum time until a committed record is backed up to the bucket, in milliseconds or with a unit such as 5m.
  backupMs: 300000
  # How long earlier backups remain available for a restore, in milliseconds or with a unit such as 7d.
  historyMs: 86400000
  # Delete records from the bucket when they are older than this, in milliseconds or with a unit such as 30d. It does not apply to topics that have their own retention. 0: keep everything.
  retentionMs: 0
  # What a cluster with empty volumes does if bucket.url has a backup with its name. wait: elect no leader until you set another value, because the backup may belong to another install (see docs/how-to/back-up-and-restore.md). true: restore the newest backup. false: start with an empty log.
  autoRestore: wait
  # URL of a specific backup to restore when a cluster starts with empty volumes. It takes precedence over bucket.autoRestore, and also provides the default for bucket.url. A cluster that already has a log ignores it. A backup is not restored if a log with the same cluster name and bucket URL already continues from it.
  restoreFrom: ""

export:
  # S3 prefix of a Parquet table, to which a CronJob exports the records in the bucket (see docs/reference/export.md). Several releases can share one table. Anyone who can read this prefix can read all exported topics. Empty: no export.
  url: ""
  # Schedule of the export CronJob. Each run adds at least one file for each partition that has new records.
  schedule: 17 * * * *
  # Number of pods that share the work of each run.
  workers: 2
  # Topics to export, as names or as prefixes such as pods*. Empty: all topics.
  topics: []
  # Delete each day of data from the table when it is older than this, in milliseconds or with a unit such as 365d. 0: keep everything.
  retentionMs: 365d
  # Resource requests and limits of each export pod.
  resources:
    requests:
      cpu: 250m
      memory: 256Mi
    limits:
      memory: 512Mi
  # Annotations for the export pods, for example to disable the sidecar injection of a service mesh.
  podAnnotations: {}

peers:
  tls:
    # Name of an existing kubernetes.io/tls Secret that includes ca.crt. Setting it enables mutual TLS between the loggers, which then trust only this certificate authority. Empty: a generated certificate.
    secretName: ""

leaderService:
  # Name of the Service that routes to the leader. Empty: the full name followed by -leader.
  name: ""
  # Type of the leader Service.
  type: ClusterIP
  # Port of the leader Service.
  port: 8080
  # Node port of the leader Service, if its type is NodePort or LoadBalancer. null: Kubernetes chooses the port.
  nodePort: null
  # Client address ranges (CIDRs) that the load balancer accepts. Empty: all addresses.
  loadBalancerSourceRanges: []
  # IP family policy of the leader Service; see logger.service.ipFamilyPolicy.
  ipFamilyPolicy: ""
  # Annotations for the leader Service.
  annotations: {}

ingress:
  # Create an Ingress that routes the API and the web UI to the leader. With networkPolicy.enabled, you must also allow traffic from the Ingress controller.
  enabled: false
  # IngressClass of the controller. Empty: the cluster default.
  ingressClassName: ""
  # Annotations for the Ingress. The controller must accept request bodies of 4 MiB and wait more than 60 s for a response. With api.tls, it must also connect to the loggers over HTTPS. See docs/how-to/install.md.
  annotations: {}
  # The pathType of the Ingress paths.
  pathType: Prefix
  # Host names and their paths, such as {host: logs.example.com, paths: [/]}. The default path is /.
  hosts: []
  # TLS Secrets for the hosts, in the same format as in an Ingress spec.
  tls: []

httpRoute:
  # Create a Gateway API HTTPRoute that routes the API and the web UI to the leader.
  enabled: false
  # Annotations for the HTTPRoute.
  annotations: {}
  # Gateways to attach the route to, such as {name: gateway, namespace: infra}.
  parentRefs: []
  # Host names of the route. Empty: the host names of the Gateway.
  hostnames: []
  # Request matches of the route, in the same format as in an HTTPRoute spec.
  matches:
    - path:
        type: PathPrefix
        value: /
  # Filters to apply to matching requests, such as URLRewrite.
  filters: []
  # Request timeout. 0s: no timeout, which event streams need. Empty: use the default of the Gateway; choose this if your Gateway does not support the timeouts field. The Envoy default of 15 s interrupts long-polling reads.
  requestTimeout: 0s

producer:
  # Run the example producer, which appends numbered messages.
  enabled: true
  # Messages per second. 0: as fast as the loggers acknowledge them.
  rate: 0.2
  # Text of each message. It must contain one %d, which is replaced with the message number, and no other %.
  message: "Message: %d"
  # Producer id for exactly-once appends, an integer of 1 or more. With a fixed id, message numbers continue after a restart. Empty: a new random id at each start.
  producerId: "1"
  # Minimum level of the producer's own log messages.
  logLevel: info
  # Additional environment variables (see docs/reference/configuration.md), in the same format as in a container spec. They override the variables that the chart sets.
  extraEnv: []
  # Resource requests and limits.
  resources:
    requests:
      cpu: 10m
      memory: 64Mi
    limits:
      memory: 192Mi
  # Node selector for the producer pod.
  nodeSelector: {}
  # Tolerations for the producer pod. With the default, Kubernetes moves the pod off a failed node after 30 s instead of 5 minutes.
  tolerations:
    - key: node.kubernetes.io/unreachable
      operator: Exists
      effect: NoExecute
      tolerationSeconds: 30
    - key: node.kubernetes.io/not-ready
      operator: Exists
      effect: NoExecute
      tolerationSeconds: 30
  # Affinity of the producer pod.
  affinity: {}
  # PriorityClass of the producer pod. Empty: the cluster default.
  priorityClassName: ""
  # Additional annotations for the producer pod.
  podAnnotations: {}
  # Additional labels for the producer pod.
  podLabels: {}

collector:
  # Run a collector on every node to collect the logs of all pods (see docs/how-to/collect-pod-logs.md). This also turns on api.kubernetesAccess and api.audit. The collector's namespace must allow the privileged Pod Security Standard.
  enabled: false
  # Existing namespace in which to run the collector. Empty: the namespace of the release.
  namespace: ""
  # Topic for pod logs. The chart creates the topic, and sets its retention.bytes to fit the volumes unless you set that in logger.topics.
  topic: pods
  # Store the logs of each namespace, in a compact format, in a separate topic named TOPIC.NAMESPACE, where TOPIC is collector.topic. These topics share one size limit (the budget), and a burst of logs from one namespace can displace at most an eighth of it. Logs are kept for 30 days, unless you set a bucket, logger.retentionMs, or a longer retention on TOPIC. To change the budget or the retention, declare TOPIC.* in logger.topics.
  topicPerNamespace: true
  # Map from namespaces to the topics for their logs, such as {kube-system: system}. Use it for namespaces that need a different topic.
  namespaceTopics: {}
  # Collect only these namespaces, plus those in namespaceTopics. An asterisk matches any characters. Empty: all namespaces.
  includeNamespaces: []
  # Namespaces to exclude from collection. An asterisk matches any characters.
  excludeNamespaces: []
  # Names of containers to exclude from collection, such as istio-proxy. An asterisk matches any characters.
  excludeContainers: []
  # Drop each line that matches one of these regular expressions (RE2), such as GET /healthz. To drop lines only in some namespaces, write an entry as {expression: …, namespaces: [shop, team-*]}.
  excludeLines: []
  # Limits for the bytes that each container may print on each output stream, such as {pods: shop/mailer-*, bytesPerMinute: 1Mi}. pods is a pattern of NAMESPACE/POD, in which an asterisk matches any characters, and the first entry that matches applies. bytesPerMinute is at least 64Ki, or 0 for no limit. Lines above the limit are dropped, and reported in the container's log.
  rateLimits: []
  # Name of this Kubernetes cluster, which is added to each log line as the label cluster. If several clusters export to the same Parquet table, give each a different name. Empty: no cluster label.
  clusterName: kubernetes
  # In a remote cluster, the URL of the central install, such as https://logs.example.com (see docs/how-to/several-clusters.md). Requires values-remote.yaml. Empty: send to the loggers of this release.
  endpoint: ""
  # URL of an HTTP proxy through which to reach collector.endpoint, such as http://proxy.example.com:3128. Empty: connect directly.
  proxy: ""
  # Join a stack trace from Java, Python, Go, Rust, Node.js, PHP or .NET with the preceding log line. The collector then holds the newest line of each pod in memory for a second, unless the line is JSON.
  multiline: true
  # Pods whose lines are never joined, as NAMESPACE/POD. An asterisk matches any characters, as in shop/web-*.
  multilineExcludePods: []
  # Store Kubernetes Events and container failures together with the logs of their namespace and pod. This runs one additional pod.
  events: true
  mask:
    # Built-in kinds of secrets to replace with *** before a line leaves its node: passwords, tokens.
    presets: [passwords, tokens]
    # Also mask the value of every field whose name ends with one of these strings, ignoring case. For example, iban masks iban=… and "iban": "…".
    fields: []
    # Also mask each match of these regular expressions (RE2).
    expressions: []
  # How long the collector batches lines before it sends a request, from 200ms to 5s. A longer interval reduces the disk writes of the loggers, but lines appear later (see docs/how-to/size.md). Empty: 1s with topicPerNamespace, otherwise 200ms.
  flushInterval: ""
  # Maximum size of the queue of unacknowledged lines on each node's disk, per topic, in bytes or with a unit such as 1Gi. When the queue is full, the collector pauses reading.
  queueBytes: 256Mi
  # Host directory in which the collector stores its queue and its read positions in the log files. Empty: both are lost when the pod is deleted, and the next pod sends all lines in the log files again.
  hostPath: /var/lib/distributed-logger
  # Host directory in which the kubelet keeps the log files of pods. Change it if you have set podLogsDir in the kubelet's configuration.
  podLogsDir: /var/log/pods
  # Host directory that contains the actual log files when the container runtime is Docker, as on minikube and Docker Desktop. auto: /var/lib/docker/containers, unless hostPath is empty. Empty: no directory is mounted; use this if no node runs Docker.
  dockerPath: auto
  tokenSecret:
    # Name of a Secret in the collector's namespace that contains a token with the produce role. Empty: a generated token, or with secrets.generate=false, api.tokens.clientSecret.
    name: ""
    # Key of the token in the Secret.
    key: token
  caSecret:
    # Name of a Secret in the collector's namespace that contains the CA certificate for api.tls, or for collector.endpoint. Empty: use api.tls.secretName, or trust the public CAs for collector.endpoint.
    name: ""
    # Key of the certificate in the Secret.
    key: ca.crt
  # Resource requests and limits. The default requests are enough for a node with up to 10 GB of logs per day; for a busier node, request 100m and 128Mi. The memory limit must be at least 256Mi.
  resources:
    requests:
      cpu: 25m
      memory: 64Mi
    limits:
      memory: 512Mi
  # Node selector for the collector pods.
  nodeSelector:
    kubernetes.io/os: linux
  # Tolerations for the collector pods. The default tolerates every taint.
  tolerations:
    - operator: Exists
  # Affinity of the collector pods. Empty: avoid Fargate and other virtual nodes.
  affinity: {}
  # Priority value of a PriorityClass that the chart creates, so that a collector can be scheduled on a full node. The default is the highest below the system PriorityClasses of Kubernetes. 0: create no PriorityClass.
  priority: 1000000000
  # Name of an existing PriorityClass for the collector pods, to use instead of the one that collector.priority creates.
  priorityClassName: ""
  # Additional annotations for the collector pods.
  podAnnotations: {}
  # Additional labels for the collector pods.
  podLabels: {}
  # Security context for the collector pods. They run as root, because only root can read the log files on the nodes. With SELinux, add seLinuxOptions: {type: spc_t}.
  podSecurityContext:
    runAsUser: 0
    runAsGroup: 0
    seccompProfile:
      type: RuntimeDefault
  # Security context of the collector containers.
  containerSecurityContext:
    allowPrivilegeEscalation: false
    readOnlyRootFilesystem: true
    capabilities:
      drop: [ALL]

alerts:
  # URLs of Prometheus Alertmanager, one for each replica, such as http://alertmanager.monitoring.svc:9093. Setting it runs the alert sender, which reports each broken workload together with its cause (see docs/how-to/alert.md). Requires collector.enabled and collector.events. Empty: no alerts.
  alertmanagers: []
  # Alert only on workloads in these namespaces. Empty: all namespaces.
  namespaces: []
  # Send no alerts about these namespaces, such as `ci-*`, or workloads, such as shop/load-test. An asterisk matches any characters.
  exclude: []
  # Alert only on these kinds of problems: crash, kubernetes, requests, errors, silence. Empty: all kinds.
  kinds: []
  # Up to 20 searches, such as {name: PaymentDeclined, query: '"card declined"', atLeast: 5, severity: critical}. A workload with at least atLeast matching lines within five minutes gets an alert with that name. atLeast is 1 by default, and severity is warning. Requires alerts.alertmanagers.
  searches: []
  # Leave the cause out of the alerts. The cause is log text, which anyone who can read Alertmanager or its notifications can see.
  omitCause: false
  # Remote clusters whose alerts include the cause, in addition to those with sameNamespaces. "*" means all.
  remoteCauses: []
  # Address of the web UI for the links in alerts, such as https://logs.example.com. Empty: the first host of the Ingress or the HTTPRoute; without one, you open the links with `dlog page`.
  externalUrl: ""
  tokenSecret:
    # Name of a Secret with an API token for the sender. Give the token only the read role, and limit it to the topics of pod logs. Empty: a generated token.
    name: ""
    # Key of the token in the Secret.
    key: token
  caSecret:
    # Name of a Secret with the CA certificate for https:// URLs of Alertmanager. Empty: the certificate authorities that Node.js trusts by default.
    name: ""
    # Key of the certificate in the Secret.
    key: ca.crt
  bearerTokenSecret:
    # Name of a Secret with a bearer token for Alertmanager. Empty: no token.
    name: ""
    # Key of the token in the Secret.
    key: token
  basicAuthSecret:
    # Name of a Secret with the keys username and password, for basic authentication at Alertmanager. Empty: no basic authentication.
    name: ""
  # Additional request headers for Alertmanager, such as {X-Scope-OrgID: shop} for Mimir. Quote values that look like numbers. They appear in the pod's arguments, so they must not be secret.
  headers: {}
  # Resource requests and limits of the sender. Its pod uses the nodeSelector, tolerations and priorityClassName of the loggers.
  resources:
    requests:
      cpu: 10m
      memory: 64Mi
    limits:
      memory: 256Mi
  # Additional annotations for the sender pod.
  podAnnotations: {}
  # Additional labels for the sender pod.
  podLabels: {}

consul:
  # Run Consul servers as part of this release. If false, set externalUrls.
  enabled: true
  # URLs of existing Consul servers or agents, such as http://host:8500. The loggers try them in turn.
  externalUrls: []
  tokenSecret:
    # Name of a Secret with the Consul ACL token for the loggers. Empty: a generated token for the bundled Consul, and none for an external one.
    name: ""
    # Key of the token in the Secret. The bundled Consul also accepts tokens under this key followed by a dot and any suffix, such as token.next, so that you can rotate the token.
    key: token
  tls:
    # Name of an existing kubernetes.io/tls Secret that includes ca.crt, for the bundled Consul. Setting it enables HTTPS for the loggers, and mutual TLS between the Consul servers. Empty: a generated certificate.
    secretName: ""
    caSecret:
      # Name of a Secret with the CA certificate of an external Consul that has https:// URLs. Empty: the certificate authorities that Node.js trusts by default.
      name: ""
      # Key of the certificate in the Secret.
      key: ca.crt
  acl:
    managementSecret:
      # Name of an existing Secret with the management token (a UUID) for the bundled Consul. Setting it enables ACLs. The chart then registers the token in consul.tokenSecret (also a UUID) with the policy that the loggers need. Empty: a generated token.
      name: ""
      # Key of the token in the Secret.
      key: token
    # Resource requests and limits of the container that manages the Consul ACL policies and tokens. It runs in its own pod, or in the Consul server pod if there is only one server and one logger.
    resources:
      requests:
        cpu: 10m
        memory: 32Mi
      limits:
        memory: 128Mi
  gossip:
    keySecret:
      # Name of an existing Secret with the gossip encryption key (from `consul keygen`) for the bundled Consul. Empty: a generated key.
      name: ""
      # Key in the Secret that holds the encryption key.
      key: key
  # Number of Consul servers: 1, 3 or 5. To change it in a running release, follow docs/how-to/install.md.
  replicas: 3
  image:
    # Repository of the Consul image. The image must contain a shell and curl, as the official image does.
    repository: hashicorp/consul
    # Tag or digest (sha256:…) of the Consul image. Consul 1.17 and later are licensed under the Business Source License.
    tag: 1.22.7
    # Pull policy of the Consul image.
    pullPolicy: IfNotPresent
  persistence:
    # Size of each Consul server's volume.
    size: 1Gi
    # StorageClass of the volumes. Empty: the cluster default.
    storageClass: ""
  # Resource requests and limits.
  resources:
    requests:
      cpu: 50m
      memory: 64Mi
    limits:
      memory: 512Mi
  # What to do when there are fewer nodes than Consul servers; see logger.topologySpread. If a shared node fails and Consul loses its majority, the current leader keeps accepting appends, but no failover is possible until the node is back.
  topologySpread: ScheduleAnyway
  # Node selector for the Consul server pods.
  nodeSelector: {}
  # Tolerations for the Consul server pods.
  tolerations: []
  # Affinity of the Consul server pods, in addition to topologySpread.
  affinity: {}
  # PriorityClass of the Consul server pods. Empty: the cluster default.
  priorityClassName: ""
  # Additional annotations for the Consul server pods.
  podAnnotations: {}
  # Additional labels for the Consul server pods.
  podLabels: {}
  # Security context for the Consul server pods. The user and group ids match the official Consul image.
  podSecurityContext:
    runAsNonRoot: true
    runAsUser: 100
    runAsGroup: 1000
    fsGroup: 1000
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile:
      type: RuntimeDefault
  # Security context of the Consul server containers.
  containerSecurityContext:
    allowPrivilegeEscalation: false
    readOnlyRootFilesystem: true
    capabilities:
      drop: [ALL]
  # Additional Consul configuration, such as {log_level: DEBUG}. It overrides the chart's configuration.
  extraConfig: {}

networkPolicy:
  # Create NetworkPolicies, which require a network plugin that enforces them. Only loggers can then reach the replication ports and Consul. The API and the Kafka port accept only the producer, the collector, the alert sender, and pods in the release namespace that have the label distributed-logger/client=FULL_NAME.
  enabled: false
  # Allow all sources to reach the API and the Kafka port, for example through a LoadBalancer Service.
  apiForAll: false
  # Labels that select other namespaces, in which pods with the client label can also use the API. Empty: no other namespaces.
  clientNamespaces: {}
  # Labels that select the namespace whose pods can scrape metrics. Empty: no namespace.
  monitoringNamespace: {}
  # Ports that the loggers can connect to at any address when a bucket is configured, in addition to the port in bucket.endpoint. List the ports of AWS, of your proxy, or of the pods behind the endpoint's Service.
  bucketPorts: [443]
  # Ports that the alert sender can connect to at any address, in addition to the ports in alerts.alertmanagers. List the ports of the pods behind the Service of Alertmanager.
  alertmanagerPorts: [9093]
  kubernetesApi:
    # Address ranges (CIDRs) of the Kubernetes API that the loggers, the collector and the Job that generates Secrets can connect to. Empty: any address, on the ports in networkPolicy.kubernetesApi.ports.
    cidrs: []
    # Ports of the Kubernetes API: both the port of its Service and the target port behind it.
    ports: [443, 6443]

monitoring:
  # Create a ServiceMonitor for the loggers, and PodMonitors for the producer, the collector, the alert sender and the bundled Consul. Requires the Prometheus Operator.
  enabled: false
  # Scrape interval.
  interval: 15s
  # Additional labels for the monitors, for a Prometheus that selects them by label.
  labels: {}
  tokenSecret:
    # Name of a Secret with a token that has the read role, for Prometheus. It is used with api.tokens.forMetrics. Empty: a generated token.
    name: ""
    # Key of the token in the Secret.
    key: token
  consulTokenSecret:
    # Name of a Secret with a token (a UUID) that Prometheus uses to scrape the bundled Consul. The chart registers the token in Consul. Empty: a generated token. With secrets.generate=false and your own consul.acl, Consul is then not monitored.
    name: ""
    # Key of the token in the Secret.
    key: token
  rules:
    # Create a PrometheusRule with the alerts that docs/how-to/runbooks describes. Requires the Prometheus Operator, and scrape targets with the labels that the chart's monitors add.
    enabled: false
    # Additional labels for the PrometheusRule, for a Prometheus that selects rules by label.
    labels: {}
    # URL at which you serve the folder docs/how-to/runbooks. Each alert then has the annotation runbook_url: this URL, a slash and the file name of its runbook. Empty: alerts only name the file, in the annotation runbook.
    runbooks: ""
    thresholds:
      # Alert when a follower is more than this many records behind for 5 minutes.
      followerLagRecords: 10000
      # Alert when a consumer group is more than this many records behind in a topic for 15 minutes.
      groupLagRecords: 10000
      # Alert when records wait longer than this many seconds to be committed. After 5 seconds, the leader steps down automatically.
      commitStalledSeconds: 2
      # Alert when the 99th percentile of the fsync duration exceeds this many seconds.
      slowFsyncSeconds: 0.1
      # Alert when the leader changes more than this many times within 15 minutes. A rollout of three loggers causes two or three changes.
      leaderChanges: 5
      # Alert when a certificate expires within this many days. Choose fewer days than your certificates have left when they are normally renewed.
      certificateExpiringDays: 14
      # Send a critical alert when a certificate expires within this many days.
      certificateAlmostExpiredDays: 2
      # Alert when less than this fraction of a volume is free.
      diskFreeRatio: 0.15
      # Alert when a volume is predicted to be full within this many hours.
      diskFullWithinHours: 4
      # Alert when more than this fraction of appends fails because of a problem in the loggers.
      appendErrorRatio: 0.05
  dashboard:
    # Create a ConfigMap with the Grafana dashboard.
    enabled: false
    # Labels that the Grafana sidecar uses to find the ConfigMap.
    labels:
      grafana_dashboard: "1"
    # Annotations for the ConfigMap, such as grafana_folder.
    annotations: {}
  datasource:
    # Create a ConfigMap with Loki data sources for Grafana: one for each topic of the collector, or one for the default topic if the collector is disabled.
    enabled: false
    # Labels that the Grafana sidecar uses to find the ConfigMap.
    labels:
      grafana_datasource: "1"

placement:
  # If one node runs a majority of the loggers or of the Consul servers, let the leader evict one of these pods once another node is free. Requires the collector. In a full cluster, another waiting pod may take the freed capacity, and the evicted pod then stays Pending.
  evict: true
  # Set this if you have permanently removed nodes, so that loggers or Consul servers must share a node. It clears the warning majority-on-one-node.
  fewerNodes: false

rollout:
  # How an upgrade replaces the logger and Consul server pods. RollingUpdate: one at a time. OnDelete: only when you delete a pod; use this to upgrade while a pod is down (see docs/how-to/upgrade.md).
  strategy: RollingUpdate
  # Allow `helm upgrade` to restart a logger or Consul server while another one is down, even though the cluster then loses its majority.
  allowDowntime: false

# Additional Kubernetes objects to create with the release. They are rendered as Helm templates, so you can use {{ .Release.Name }}, for example.
extraObjects: []

# Other Kubernetes clusters that send their pod logs to this install, by name, such as {prod: {budgetBytes: 512Mi}} (see docs/how-to/several-clusters.md). budgetBytes is the size limit of the cluster's logs, and is required unless you use a bucket. tokenSecret (name and key) is an existing Secret with the cluster's tokens, one per line; secrets.generate creates one if you omit it. With sameNamespaces: true, users who may read the logs of a local namespace may also read the namespace with that name in this cluster.
remoteClusters: {}

# Do not set this value. The chart uses it to reject `helm upgrade --reuse-values` from another chart version.
defaultsOf: {0.13.0: true}
