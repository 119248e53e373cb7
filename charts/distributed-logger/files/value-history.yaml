# The values that each revision of values.yaml added, with their present defaults. `npm run render` extends it; a test compares them.
- fullnameOverride: ""
  image:
    repository: distributed-logger
    tag: ""
    pullPolicy: IfNotPresent
  imagePullSecrets: []
  containerSecurityContext:
    allowPrivilegeEscalation: false
    readOnlyRootFilesystem: true
    capabilities:
      drop:
        - ALL
  logger:
    replicas: 3
    maxReplicas: 9
    cluster: ""
    apiUrl: ""
    logLevel: info
    printRecords: true
    retentionBytes: 0
    retentionMs: 0
    extraEnv: []
    persistence:
      size: 8Gi
      storageClass: ""
    resources:
      requests:
        cpu: 150m
        memory: 192Mi
      limits:
        memory: 512Mi
    minReadySeconds: 30
    terminationGracePeriodSeconds: 30
    topologySpread: ScheduleAnyway
    nodeSelector: {}
    tolerations: []
    podAnnotations: {}
    serviceAccountName: ""
  leaderService:
    name: ""
    type: ClusterIP
    annotations: {}
  producer:
    enabled: true
    rate: 0.2
    message: "Message: %d"
    producerId: "1"
    logLevel: info
    extraEnv: []
    resources:
      requests:
        cpu: 10m
        memory: 64Mi
      limits:
        memory: 192Mi
    nodeSelector: {}
    tolerations:
      - key: node.kubernetes.io/unreachable
        operator: Exists
        effect: NoExecute
        tolerationSeconds: 30
      - key: node.kubernetes.io/not-ready
        operator: Exists
        effect: NoExecute
        tolerationSeconds: 30
    podAnnotations: {}
  consul:
    enabled: true
    externalUrls: []
    tokenSecret:
      name: ""
      key: token
    replicas: 3
    image:
      repository: hashicorp/consul
      tag: 1.22.7
      pullPolicy: IfNotPresent
    persistence:
      size: 1Gi
      storageClass: ""
    resources:
      requests:
        cpu: 100m
        memory: 128Mi
      limits:
        memory: 512Mi
    topologySpread: ScheduleAnyway
    nodeSelector: {}
    tolerations: []
    podAnnotations: {}
  monitoring:
    enabled: false
    interval: 15s
    labels: {}
    rules:
      enabled: false
      labels: {}
      runbooks: docs/how-to/runbooks
      thresholds:
        followerLagRecords: 10000
        commitStalledSeconds: 2
        slowFsyncSeconds: 0.1
        leaderChanges: 5
        diskFreeRatio: 0.15
        diskFullWithinHours: 4
        appendErrorRatio: 0.05
    dashboard:
      enabled: false
      labels:
        grafana_dashboard: "1"
      annotations: {}
- logger:
    printRate: 100
  api:
    tls:
      secretName: ""
    tokens:
      secretName: ""
      forMetrics: false
      clientSecret:
        name: ""
        key: token
  peers:
    tls:
      secretName: ""
  consul:
    tls:
      secretName: ""
      caSecret:
        name: ""
        key: ca.crt
    acl:
      managementSecret:
        name: ""
        key: token
      resources:
        requests:
          cpu: 10m
          memory: 32Mi
        limits:
          memory: 128Mi
    gossip:
      keySecret:
        name: ""
        key: key
  networkPolicy:
    enabled: false
    apiForAll: false
    clientNamespaces: {}
    monitoringNamespace: {}
    kubernetesApi:
      cidrs: []
      ports:
        - 443
        - 6443
  monitoring:
    tokenSecret:
      name: ""
      key: token
    rules:
      thresholds:
        certificateExpiringDays: 14
        certificateAlmostExpiredDays: 2
- global:
    imageRegistry: ""
  podSecurityContext:
    runAsNonRoot: true
    runAsUser: 65532
    runAsGroup: 65532
    fsGroup: 65532
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile:
      type: RuntimeDefault
  logger:
    topics: []
    affinity: {}
    priorityClassName: ""
    podLabels: {}
    serviceAccountAnnotations: {}
    volumes: []
    volumeMounts: []
    extraInitContainers: []
    extraContainers: []
    service:
      annotations: {}
      ipFamilyPolicy: ""
  kafka:
    enabled: false
    topic: ""
    outside:
      type: ""
      address: ""
      annotations: {}
  leaderService:
    port: 8080
    nodePort: null
    loadBalancerSourceRanges: []
    ipFamilyPolicy: ""
  ingress:
    enabled: false
    ingressClassName: ""
    annotations: {}
    pathType: Prefix
    hosts: []
    tls: []
  httpRoute:
    enabled: false
    annotations: {}
    parentRefs: []
    hostnames: []
    matches:
      - path:
          type: PathPrefix
          value: /
    filters: []
  producer:
    affinity: {}
    priorityClassName: ""
    podLabels: {}
  consul:
    affinity: {}
    priorityClassName: ""
    podLabels: {}
    podSecurityContext:
      runAsNonRoot: true
      runAsUser: 100
      runAsGroup: 1000
      fsGroup: 1000
      fsGroupChangePolicy: OnRootMismatch
      seccompProfile:
        type: RuntimeDefault
    containerSecurityContext:
      allowPrivilegeEscalation: false
      readOnlyRootFilesystem: true
      capabilities:
        drop:
          - ALL
    extraConfig: {}
  monitoring:
    consulTokenSecret:
      name: ""
      key: token
    rules:
      thresholds:
        groupLagRecords: 10000
  extraObjects: []
- httpRoute:
    requestTimeout: 0s
  rollout:
    strategy: RollingUpdate
    allowDowntime: false
- bucket:
    url: ""
    endpoint: ""
    region: ""
    secretName: ""
    backupMs: 300000
    historyMs: 86400000
    retentionMs: 0
    restoreFrom: ""
  networkPolicy:
    bucketPorts:
      - 443
- logger:
    autoCreateTopics: false
- bucket:
    autoRestore: false
- logger:
    defaultPartitions: 1
- collector:
    enabled: false
    namespace: ""
    topic: pods
    namespaceTopics: {}
    includeNamespaces: []
    excludeNamespaces: []
    queueBytes: 256Mi
    hostPath: /var/lib/distributed-logger
    tokenSecret:
      name: ""
      key: token
    caSecret:
      name: ""
      key: ca.crt
    resources:
      requests:
        cpu: 25m
        memory: 64Mi
      limits:
        memory: 512Mi
    nodeSelector:
      kubernetes.io/os: linux
    tolerations:
      - operator: Exists
    affinity: {}
    priorityClassName: ""
    podAnnotations: {}
    podLabels: {}
    podSecurityContext:
      runAsUser: 0
      runAsGroup: 0
      seccompProfile:
        type: RuntimeDefault
    containerSecurityContext:
      allowPrivilegeEscalation: false
      readOnlyRootFilesystem: true
      capabilities:
        drop:
          - ALL
  monitoring:
    datasource:
      enabled: false
      labels:
        grafana_datasource: "1"
- collector:
    clusterName: ""
    multiline: false
- export:
    url: ""
    schedule: 17 * * * *
    workers: 2
    topics: []
    retentionMs: 365d
    resources:
      requests:
        cpu: 250m
        memory: 256Mi
      limits:
        memory: 512Mi
    podAnnotations: {}
- secrets:
    generate: false
  api:
    kubernetesAccess: false
    audit: false
  collector:
    topicPerNamespace: false
    events: false
    mask:
      presets: []
      fields: []
      expressions: []
- collector:
    dockerPath: auto
    priority: 0
- placement:
    evict: true
    fewerNodes: false
- collector:
    multilineExcludePods: []
    flushInterval: ""
- alerts:
    alertmanagers: []
    namespaces: []
    kinds: []
    omitCause: false
    externalUrl: ""
    tokenSecret:
      name: ""
      key: token
    caSecret:
      name: ""
      key: ca.crt
    bearerTokenSecret:
      name: ""
      key: token
    basicAuthSecret:
      name: ""
    resources:
      requests:
        cpu: 10m
        memory: 64Mi
      limits:
        memory: 256Mi
    podAnnotations: {}
    podLabels: {}
  networkPolicy:
    alertmanagerPorts:
      - 9093
- logger:
    enabled: true
  collector:
    endpoint: ""
  remoteClusters: {}
- collector:
    excludeContainers: []
    excludeLines: []
    proxy: ""
- alerts:
    exclude: []
    searches: []
    distinctNames: false
    remoteCauses: []
    headers: {}
