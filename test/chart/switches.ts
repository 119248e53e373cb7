// One row for each value of the chart: a different value, the context in which it has an effect, the line
// that it adds to the manifests, and the objects that it changes. Objects are written as kind/name without
// the release's full name.
import { CONSUL_VERSION } from '../../scripts/tools/index.ts';

export interface Switch {
  readonly value: unknown;
  readonly within?: Context;
  /** Other values that it requires. */
  readonly along?: Readonly<Record<string, unknown>>;
  /**
   * A line that this value adds to some object, without indentation; null if the value only removes
   * something.
   */
  readonly line: string | RegExp | null;
  /** Objects that are created, removed or changed. `replaced` means that no object remains. */
  readonly changes: readonly string[] | 'all' | 'replaced';
}

/**
 * The chart's defaults; those without generated Secrets; values-secure.yaml with monitoring; an external Consul; Kafka's clients, also from
 * outside; an Ingress and an HTTPRoute; the secure one with the collector and data sources; the secure
 * one with the alert sender; and values-remote.yaml.
 */
export type Context =
  'defaults' | 'plain' | 'secure' | 'external' | 'kafka' | 'routed' | 'collected' | 'alerting' | 'remote';

const LOGGERS = 'StatefulSet/';
const SETTINGS = 'ConfigMap/';
const CONSUL = 'StatefulSet/-consul';
const PRODUCER = 'Deployment/-producer';
const TEST = 'Pod/-test';
const ACL = 'Deployment/-acl';
const SERVICE_MONITOR = 'ServiceMonitor/';
const POD_MONITOR = 'PodMonitor/-producer';
const CONSUL_MONITOR = 'PodMonitor/-consul';
const RULES = 'PrometheusRule/';
const DASHBOARD = 'ConfigMap/-dashboard';
const POLICY = 'NetworkPolicy/';
const CONSUL_SETTINGS = 'ConfigMap/-consul';
const INGRESS = 'Ingress/';
const ROUTE = 'HTTPRoute/';
const COLLECTOR = 'DaemonSet/-collector';
const COLLECTOR_SETTINGS = 'ConfigMap/-collector';
const DATASOURCE = 'ConfigMap/-datasource';
const TOPICS = 'ConfigMap/-topics';
const AFFINITY = {
  nodeAffinity: {
    requiredDuringSchedulingIgnoredDuringExecution: {
      nodeSelectorTerms: [{ matchExpressions: [{ key: 'disk', operator: 'Exists' }] }],
    },
  },
};
const WITH_BUCKET = { bucket: { url: 's3://b1/logs' } };
const KAFKA_SERVICES = [0, 1, 2].map((index) => `Service/-kafka-${index}`);

const ofCollector = (value: unknown, line: string, ...alsoChanges: string[]): Switch => ({
  value,
  within: 'collected',
  line,
  changes: [COLLECTOR, ...alsoChanges],
});

const ofAlerts = (value: unknown, line: string, along = {}): Switch => ({
  value,
  within: 'alerting',
  along,
  line,
  changes: ['Deployment/-alerts'],
});

const ofExport = (value: unknown, line: string): Switch => ({
  value,
  along: { ...WITH_BUCKET, export: { url: 's3://b1/table' } },
  line,
  changes: [SETTINGS, LOGGERS, 'CronJob/-export'],
});

export const SWITCHES: Readonly<Record<string, Switch>> = {
  'global.imageRegistry': {
    value: 'registry.test:5000/mirror',
    within: 'secure',
    line: `image: registry.test:5000/mirror/hashicorp/consul:${CONSUL_VERSION}`,
    changes: [ACL, PRODUCER, TEST, LOGGERS, CONSUL],
  },
  'image.repository': {
    value: 'registry.test:5000/log',
    within: 'secure',
    line: 'image: registry.test:5000/log:0.13.0',
    changes: [ACL, PRODUCER, TEST, LOGGERS],
  },
  'image.tag': {
    value: '1.2.3',
    within: 'secure',
    line: 'image: distributed-logger:1.2.3',
    changes: [ACL, PRODUCER, TEST, LOGGERS],
  },
  'image.pullPolicy': {
    value: 'Always',
    within: 'secure',
    line: 'imagePullPolicy: Always',
    changes: [ACL, PRODUCER, TEST, LOGGERS],
  },
  imagePullSecrets: {
    value: [{ name: 'registry' }],
    within: 'secure',
    line: 'imagePullSecrets:',
    changes: [ACL, PRODUCER, TEST, LOGGERS, CONSUL],
  },
  podLabels: {
    value: { team: 'blue' },
    within: 'secure',
    line: 'team: blue',
    changes: [ACL, PRODUCER, TEST, LOGGERS, CONSUL],
  },
  podSecurityContext: {
    value: { runAsUser: 7001 },
    within: 'secure',
    line: 'runAsUser: 7001',
    changes: [ACL, PRODUCER, TEST, LOGGERS],
  },
  containerSecurityContext: {
    value: { readOnlyRootFilesystem: false },
    within: 'secure',
    line: 'readOnlyRootFilesystem: false',
    changes: [ACL, PRODUCER, TEST, LOGGERS],
  },
  'logger.replicas': { value: 5, line: 'replicas: 5', changes: [SETTINGS, LOGGERS] },
  'logger.maxReplicas': { value: 4, line: null, changes: ['Role/'] },
  'logger.cluster': {
    value: 'audit',
    within: 'secure',
    line: 'DLOG_CLUSTER: "audit"',
    changes: [
      SETTINGS,
      'ConfigMap/-acl',
      ACL,
      PRODUCER,
      CONSUL_MONITOR,
      POD_MONITOR,
      RULES,
      SERVICE_MONITOR,
      LOGGERS,
    ],
  },
  'logger.apiUrl': {
    value: 'http://[$(DLOG_POD_IP)]:8080',
    line: 'value: http://[$(DLOG_POD_IP)]:8080',
    changes: [LOGGERS],
  },
  'logger.logLevel': { value: 'debug', line: 'DLOG_LOG_LEVEL: "debug"', changes: [SETTINGS, LOGGERS] },
  'logger.printRecords': { value: false, line: 'DLOG_PRINT_RECORDS: "false"', changes: [SETTINGS, LOGGERS] },
  'logger.printRate': { value: 0, line: 'DLOG_PRINT_RATE: "0"', changes: [SETTINGS, LOGGERS] },
  'logger.retentionBytes': {
    value: 999999999999,
    line: 'DLOG_RETENTION_BYTES: "999999999999"',
    changes: [SETTINGS, LOGGERS],
  },
  'logger.topics': {
    value: ['orders', 'audit'],
    line: String.raw`topics.json: "[\"orders\",\"audit\"]"`,
    changes: ['ConfigMap/-topics'],
  },
  'logger.autoCreateTopics': {
    value: true,
    line: 'DLOG_AUTO_CREATE_TOPICS: "true"',
    changes: [SETTINGS, LOGGERS],
  },
  'logger.defaultPartitions': {
    value: 6,
    line: 'DLOG_DEFAULT_PARTITIONS: "6"',
    changes: [SETTINGS, LOGGERS],
  },
  'logger.retentionMs': {
    value: 86400000,
    line: 'DLOG_RETENTION_MS: "86400000"',
    changes: [SETTINGS, LOGGERS],
  },
  'logger.extraEnv': {
    value: [{ name: 'DLOG_MAX_READERS', value: '5' }],
    line: '- name: DLOG_MAX_READERS',
    changes: [LOGGERS],
  },
  'logger.persistence.size': { value: '20Gi', line: 'storage: 20Gi', changes: [LOGGERS] },
  'logger.persistence.storageClass': { value: 'fast', line: 'storageClassName: "fast"', changes: [LOGGERS] },
  'logger.resources': { value: { requests: { cpu: '7' } }, line: 'cpu: "7"', changes: [LOGGERS] },
  'logger.minReadySeconds': { value: 5, line: 'minReadySeconds: 5', changes: [LOGGERS] },
  'logger.terminationGracePeriodSeconds': {
    value: 60,
    line: 'DLOG_SHUTDOWN_TIMEOUT_MS: "55000"',
    changes: [SETTINGS, LOGGERS],
  },
  'logger.topologySpread': {
    value: 'DoNotSchedule',
    line: 'whenUnsatisfiable: DoNotSchedule',
    changes: [LOGGERS],
  },
  'logger.nodeSelector': { value: { disk: 'fast' }, line: 'disk: fast', changes: [LOGGERS] },
  'logger.tolerations': {
    value: [{ key: 'dedicated', operator: 'Exists' }],
    line: '- key: dedicated',
    changes: [LOGGERS],
  },
  'logger.affinity': { value: AFFINITY, line: '- key: disk', changes: [LOGGERS] },
  'logger.priorityClassName': { value: 'high', line: 'priorityClassName: high', changes: [LOGGERS] },
  'logger.podAnnotations': { value: { 'example.com/a': 'b' }, line: 'example.com/a: b', changes: [LOGGERS] },
  'logger.podLabels': { value: { team: 'blue' }, line: 'team: blue', changes: [LOGGERS] },
  'logger.serviceAccountName': {
    value: 'mine',
    line: 'serviceAccountName: mine',
    changes: ['Role/', 'RoleBinding/', 'ServiceAccount/', LOGGERS],
  },
  'logger.serviceAccountAnnotations': {
    value: { 'example.com/role': 'logs' },
    line: 'example.com/role: logs',
    changes: ['ServiceAccount/'],
  },
  'logger.volumes': {
    value: [{ name: 'scratch', emptyDir: {} }],
    within: 'secure',
    line: 'name: scratch',
    changes: [LOGGERS],
  },
  'logger.volumeMounts': {
    value: [{ name: 'data', mountPath: '/logs' }],
    line: '- mountPath: /logs',
    changes: [LOGGERS],
  },
  'logger.extraInitContainers': {
    value: [{ name: 'first', image: 'x:1' }],
    line: 'initContainers:',
    changes: [LOGGERS],
  },
  'logger.extraContainers': {
    value: [{ name: 'sidecar', image: 'x:1' }],
    line: 'name: sidecar',
    changes: [LOGGERS],
  },
  'logger.service.annotations': {
    value: { 'example.com/a': 'b' },
    line: 'example.com/a: b',
    changes: ['Service/'],
  },
  'logger.service.ipFamilyPolicy': {
    value: 'PreferDualStack',
    line: 'ipFamilyPolicy: PreferDualStack',
    changes: ['Service/'],
  },
  'secrets.generate': {
    value: true,
    within: 'secure',
    line: 'name: distributed-logger-generated-api-tokens',
    changes: [
      LOGGERS,
      ...['Job', 'ServiceAccount', 'Role', 'RoleBinding', 'NetworkPolicy'].map((kind) => `${kind}/-secrets`),
    ],
  },
  'secrets.resources': {
    value: { requests: { cpu: '7' } },
    within: 'defaults',
    line: 'cpu: "7"',
    changes: ['Job/-secrets'],
  },
  'api.open': {
    value: true,
    within: 'defaults',
    line: null,
    changes: [LOGGERS, SETTINGS, PRODUCER, TEST, 'Job/-secrets', 'Role/-secrets'],
  },
  'api.kubernetesAccess': {
    value: true,
    within: 'secure',
    line: 'DLOG_KUBERNETES_ACCESS: "true"',
    changes: [
      LOGGERS,
      // Only in the namespace default, which the objects name from now on.
      'StatefulSet/-consul',
      SETTINGS,
      'Role/-connect',
      'ClusterRoleBinding/default:-reviews',
      'ClusterRole/default:-namespaces',
      'ClusterRoleBinding/default:-namespaces',
      ...['ServiceAccount', 'Role', 'RoleBinding'].map((kind) => `${kind}/-admin`),
      ...['ClusterRole', 'ClusterRoleBinding'].flatMap((kind) => [
        `${kind}/default:-admin`,
        `${kind}/:default:distributed-logger-admin`,
      ]),
    ],
  },
  'api.audit': { value: true, line: 'DLOG_AUDIT: "true"', changes: [TOPICS, LOGGERS, SETTINGS] },
  'api.tls.secretName': {
    value: 'api',
    line: 'DLOG_API_TLS_CERT_FILE: /secrets/api-tls/tls.crt',
    changes: [SETTINGS, PRODUCER, TEST, 'Service/', 'Service/-headless', 'Service/-leader', LOGGERS],
  },
  'api.tokens.secretName': {
    value: 'other',
    within: 'secure',
    line: 'secretName: other',
    changes: [LOGGERS],
  },
  'api.tokens.forMetrics': { value: false, within: 'secure', line: null, changes: [SETTINGS, LOGGERS] },
  'api.tokens.clientSecret.name': {
    value: 'other',
    within: 'secure',
    line: 'secretName: other',
    changes: [PRODUCER, TEST],
  },
  'api.tokens.clientSecret.key': {
    value: 'producer',
    within: 'secure',
    line: 'value: /secrets/token/producer',
    changes: [PRODUCER, TEST],
  },
  'kafka.enabled': {
    value: true,
    line: 'DLOG_KAFKA_PORT: "9092"',
    changes: [SETTINGS, 'Service/', 'Service/-headless', LOGGERS],
  },
  'bucket.url': {
    value: 's3://b1/logs',
    line: 'DLOG_BUCKET_URL: "s3://b1/logs"',
    changes: [SETTINGS, LOGGERS],
  },
  'bucket.restoreFrom': {
    value: 's3://b1/logs',
    line: 'DLOG_RESTORE_FROM: "s3://b1/logs"',
    changes: [SETTINGS, LOGGERS],
  },
  'bucket.autoRestore': {
    value: false,
    along: WITH_BUCKET,
    line: 'DLOG_AUTO_RESTORE: "false"',
    changes: [SETTINGS, LOGGERS],
  },
  'bucket.endpoint': {
    value: 'http://s3.test:9000',
    along: WITH_BUCKET,
    line: 'AWS_ENDPOINT_URL_S3: "http://s3.test:9000"',
    changes: [SETTINGS, LOGGERS],
  },
  'bucket.region': {
    value: 'eu-west-1',
    along: WITH_BUCKET,
    line: 'AWS_REGION: "eu-west-1"',
    changes: [SETTINGS, LOGGERS],
  },
  'bucket.secretName': { value: 'keys', line: '- secretRef:', changes: [LOGGERS] },
  'bucket.backupMs': {
    value: 60000,
    along: WITH_BUCKET,
    line: 'DLOG_BUCKET_BACKUP_MS: "60000"',
    changes: [SETTINGS, LOGGERS],
  },
  'bucket.historyMs': {
    value: 604800000,
    along: WITH_BUCKET,
    line: 'DLOG_BUCKET_HISTORY_MS: "604800000"',
    changes: [SETTINGS, LOGGERS],
  },
  'bucket.retentionMs': {
    value: 2592000000,
    along: WITH_BUCKET,
    line: 'DLOG_BUCKET_RETENTION_MS: "2592000000"',
    changes: [SETTINGS, LOGGERS],
  },
  'export.url': ofExport('s3://b2/table', '- --to=s3://b2/table'),
  'export.schedule': ofExport('@daily', 'schedule: "@daily"'),
  'export.workers': ofExport(5, '- --worker=$(JOB_COMPLETION_INDEX)/5'),
  'export.topics': ofExport(['pods*'], '- --topic=pods*'),
  'export.retentionMs': ofExport('2d', '- --retention=2880m'),
  'export.resources': ofExport({ requests: { cpu: '7' } }, 'cpu: "7"'),
  'export.podAnnotations': ofExport({ 'example.com/a': 'b' }, 'example.com/a: b'),
  'alerts.alertmanagers': ofAlerts(['https://other:9093'], '- --alertmanager=https://other:9093'),
  'alerts.namespaces': ofAlerts(['shop'], '- --namespace=shop'),
  'alerts.kinds': ofAlerts(['crash'], '- --kind=crash'),
  'alerts.exclude': ofAlerts(['ci-*'], '- --exclude=ci-*'),
  'alerts.searches': ofAlerts(
    [{ name: 'Oom', query: 'oom' }],
    '- --search=name=Oom,atLeast=1,severity=warning,query=oom',
  ),
  'alerts.remoteCauses': ofAlerts(['prod'], '- --remote-cause=prod'),
  'alerts.headers': ofAlerts({ 'X-Scope-OrgID': 'shop' }, "- '--alertmanager-header=X-Scope-OrgID: shop'"),
  'alerts.omitCause': ofAlerts(true, '- --omit-cause'),
  'alerts.externalUrl': ofAlerts('https://logs.test/', '- --external-url=https://logs.test'),
  'alerts.tokenSecret.name': ofAlerts('other', 'secretName: other'),
  'alerts.tokenSecret.key': ofAlerts('other', '- --token-file=/secrets/token/other'),
  'alerts.caSecret.name': ofAlerts('other', 'secretName: other'),
  'alerts.caSecret.key': ofAlerts('other', '- --alertmanager-ca-file=/secrets/alertmanager-ca/other'),
  'alerts.bearerTokenSecret.name': ofAlerts('other', 'secretName: other'),
  'alerts.bearerTokenSecret.key': ofAlerts(
    'other',
    '- --alertmanager-token-file=/secrets/alertmanager-token/other',
    {
      alerts: { bearerTokenSecret: { name: 'bearer' } },
    },
  ),
  'alerts.basicAuthSecret.name': ofAlerts('other', 'secretName: other'),
  'alerts.resources': ofAlerts({ requests: { cpu: '7' } }, 'cpu: "7"'),
  'alerts.podAnnotations': ofAlerts({ 'example.com/a': 'b' }, 'example.com/a: b'),
  'alerts.podLabels': ofAlerts({ team: 'blue' }, 'team: blue'),
  'networkPolicy.alertmanagerPorts': {
    value: [9095],
    within: 'alerting',
    line: '- port: 9095',
    changes: ['NetworkPolicy/-alerts'],
  },
  'networkPolicy.bucketPorts': {
    value: [9000],
    within: 'secure',
    along: WITH_BUCKET,
    line: '- port: 9000',
    changes: [SETTINGS, LOGGERS, POLICY],
  },
  'kafka.topic': {
    value: 'audit',
    within: 'kafka',
    line: 'DLOG_KAFKA_TOPIC: "audit"',
    changes: [SETTINGS, LOGGERS],
  },
  'kafka.outside.type': {
    value: 'NodePort',
    within: 'kafka',
    line: 'nodePort: 31090',
    changes: KAFKA_SERVICES,
  },
  'kafka.outside.address': {
    value: 'other.test:3009{ordinal}',
    within: 'kafka',
    line: 'DLOG_KAFKA_OUTSIDE_ADVERTISED: "other.test:3009{ordinal}"',
    changes: [SETTINGS, LOGGERS, ...KAFKA_SERVICES],
  },
  'kafka.outside.annotations': {
    value: { 'example.com/name': 'logs-{ordinal}' },
    within: 'kafka',
    line: 'example.com/name: logs-2',
    changes: KAFKA_SERVICES,
  },
  'peers.tls.secretName': {
    value: 'peers',
    line: 'DLOG_PEER_TLS_CA_FILE: /secrets/peer-tls/ca.crt',
    changes: [SETTINGS, LOGGERS],
  },
  'leaderService.name': {
    value: 'front',
    line: 'value: http://front:8080',
    changes: [PRODUCER, TEST, 'Service/-leader', 'Service/front'],
  },
  'leaderService.type': { value: 'LoadBalancer', line: 'type: LoadBalancer', changes: ['Service/-leader'] },
  'leaderService.port': {
    value: 80,
    line: 'value: http://distributed-logger-leader:80',
    changes: [PRODUCER, TEST, 'Service/-leader'],
  },
  'leaderService.nodePort': {
    value: 31080,
    along: { leaderService: { type: 'NodePort' } },
    line: 'nodePort: 31080',
    changes: ['Service/-leader'],
  },
  'leaderService.loadBalancerSourceRanges': {
    value: ['192.0.2.0/24'],
    along: { leaderService: { type: 'LoadBalancer' } },
    line: '- 192.0.2.0/24',
    changes: ['Service/-leader'],
  },
  'leaderService.ipFamilyPolicy': {
    value: 'RequireDualStack',
    line: 'ipFamilyPolicy: RequireDualStack',
    changes: ['Service/-leader'],
  },
  'leaderService.annotations': {
    value: { 'example.com/internal': 'true' },
    line: 'example.com/internal: "true"',
    changes: ['Service/-leader'],
  },
  'ingress.enabled': {
    value: true,
    along: { ingress: { hosts: [{ host: 'logs.test' }] } },
    line: '- host: "logs.test"',
    changes: [INGRESS],
  },
  'ingress.ingressClassName': {
    value: 'nginx',
    within: 'routed',
    line: 'ingressClassName: nginx',
    changes: [INGRESS],
  },
  'ingress.annotations': {
    value: { 'example.com/a': 'b' },
    within: 'routed',
    line: 'example.com/a: b',
    changes: [INGRESS],
  },
  'ingress.pathType': {
    value: 'Exact',
    within: 'routed',
    line: 'pathType: Exact',
    changes: [INGRESS],
  },
  'ingress.hosts': {
    value: [{ host: 'other.test', paths: ['/logs'] }],
    within: 'routed',
    line: '- path: "/logs"',
    changes: [INGRESS],
  },
  'ingress.tls': {
    value: [{ secretName: 'certificate', hosts: ['logs.test'] }],
    within: 'routed',
    line: 'secretName: certificate',
    changes: [INGRESS],
  },
  'httpRoute.enabled': {
    value: true,
    along: { httpRoute: { parentRefs: [{ name: 'gateway' }] } },
    line: '- name: gateway',
    changes: [ROUTE],
  },
  'httpRoute.annotations': {
    value: { 'example.com/a': 'b' },
    within: 'routed',
    line: 'example.com/a: b',
    changes: [ROUTE],
  },
  'httpRoute.parentRefs': {
    value: [{ name: 'other' }],
    within: 'routed',
    line: '- name: other',
    changes: [ROUTE],
  },
  'httpRoute.hostnames': {
    value: ['logs.test'],
    within: 'routed',
    line: '- logs.test',
    changes: [ROUTE],
  },
  'httpRoute.matches': {
    value: [{ path: { type: 'PathPrefix', value: '/logs' } }],
    within: 'routed',
    line: 'value: /logs',
    changes: [ROUTE],
  },
  'httpRoute.filters': {
    value: [{ type: 'URLRewrite', urlRewrite: { hostname: 'other.test' } }],
    within: 'routed',
    line: 'hostname: other.test',
    changes: [ROUTE],
  },
  'httpRoute.requestTimeout': { value: '70s', within: 'routed', line: 'request: 70s', changes: [ROUTE] },
  'producer.enabled': { value: false, line: null, changes: [PRODUCER, 'ServiceAccount/-producer'] },
  'producer.rate': { value: 2.5, line: 'value: "2.5"', changes: [PRODUCER] },
  'producer.message': { value: 'No. %d', line: 'value: No. %d', changes: [PRODUCER] },
  'producer.producerId': { value: '7', line: 'value: "7"', changes: [PRODUCER] },
  'producer.logLevel': { value: 'warn', line: 'value: warn', changes: [PRODUCER] },
  'producer.extraEnv': {
    value: [{ name: 'DLOG_RETRY_MAX_MS', value: '50' }],
    line: '- name: DLOG_RETRY_MAX_MS',
    changes: [PRODUCER],
  },
  'producer.resources': { value: { requests: { cpu: '7' } }, line: 'cpu: "7"', changes: [PRODUCER, TEST] },
  'producer.nodeSelector': { value: { disk: 'fast' }, line: 'disk: fast', changes: [PRODUCER] },
  'producer.tolerations': {
    value: [{ key: 'dedicated', operator: 'Exists' }],
    line: '- key: dedicated',
    changes: [PRODUCER],
  },
  'producer.affinity': { value: AFFINITY, line: '- key: disk', changes: [PRODUCER] },
  'producer.priorityClassName': { value: 'low', line: 'priorityClassName: low', changes: [PRODUCER] },
  'producer.podAnnotations': {
    value: { 'example.com/a': 'b' },
    line: 'example.com/a: b',
    changes: [PRODUCER],
  },
  'producer.podLabels': { value: { team: 'blue' }, line: 'team: blue', changes: [PRODUCER] },
  'collector.enabled': {
    value: true,
    line: 'kind: DaemonSet',
    changes: [
      'ConfigMap/-events',
      'Deployment/-events',
      'ConfigMap/-events-position',
      'Role/-events-position',
      'RoleBinding/-events-position',
      'ServiceAccount/-events',
      'ClusterRole/default:-events',
      'ClusterRoleBinding/default:-events',
      'PriorityClass/default.-collector.1000000000',
      COLLECTOR,
      COLLECTOR_SETTINGS,
      TOPICS,
      'ServiceAccount/-collector',
      'ClusterRole/default:-collector',
      'ClusterRoleBinding/default:-collector',
      'ClusterRole/default:-nodes',
      'ClusterRoleBinding/default:-nodes',
      'Role/',
      SETTINGS,
      LOGGERS,
    ],
  },
  'collector.namespace': ofCollector(
    'agents',
    'namespace: "agents"',
    COLLECTOR_SETTINGS,
    POLICY,
    'NetworkPolicy/-collector',
    'PodMonitor/-collector',
    'PrometheusRule/',
    'ServiceAccount/-collector',
    'ClusterRoleBinding/default:-collector',
  ),
  'collector.topic': ofCollector('all', '"header": "all",', COLLECTOR_SETTINGS, TOPICS, DATASOURCE),
  'collector.namespaceTopics': ofCollector(
    { shop: 'sales' },
    '"header": "sales",',
    COLLECTOR_SETTINGS,
    TOPICS,
    DATASOURCE,
  ),
  'collector.includeNamespaces': ofCollector(['shop'], '"shop"', COLLECTOR_SETTINGS),
  'collector.excludeNamespaces': ofCollector(['kube-*'], '"kube-*"', COLLECTOR_SETTINGS),
  'collector.clusterName': ofCollector('prod-eu', '"clusterName": "prod-eu",', COLLECTOR_SETTINGS),
  'collector.topicPerNamespace': ofCollector(
    true,
    '"header": "pods.{namespace}",',
    COLLECTOR_SETTINGS,
    TOPICS,
    DATASOURCE,
  ),
  'collector.events': {
    value: true,
    within: 'collected',
    line: 'resources: [pods, events]',
    changes: [
      COLLECTOR,
      COLLECTOR_SETTINGS,
      'ServiceAccount/-events',
      'ClusterRole/default:-events',
      'ClusterRoleBinding/default:-events',
      'ConfigMap/-events',
      'Deployment/-events',
      'ConfigMap/-events-position',
      'Role/-events-position',
      'RoleBinding/-events-position',
    ],
  },
  'collector.mask.presets': ofCollector(['tokens'], '"tokens"', COLLECTOR_SETTINGS),
  'collector.mask.fields': ofCollector(['IBAN'], '"IBAN"', COLLECTOR_SETTINGS),
  'collector.mask.expressions': ofCollector(['pin.+$'], '"pin.+$"', COLLECTOR_SETTINGS),
  'collector.multiline': ofCollector(true, '"multiline": true,', COLLECTOR_SETTINGS),
  'collector.flushInterval': ofCollector('2s', '"flushMs": 2000,', COLLECTOR_SETTINGS),
  'collector.multilineExcludePods': ofCollector(['shop/web-*'], '"shop/web-*"', COLLECTOR_SETTINGS),
  'collector.excludeContainers': ofCollector(['istio-*'], '"istio-*"', COLLECTOR_SETTINGS),
  'collector.rateLimits': ofCollector(
    [{ pods: 'shop/*', bytesPerMinute: '1Mi' }],
    '"bytesPerMinute": 1048576,',
    COLLECTOR_SETTINGS,
  ),
  'collector.excludeLines': ofCollector(['GET /healthz'], '"GET /healthz"', COLLECTOR_SETTINGS),
  'collector.queueBytes': ofCollector('5Gi', '"queueBytes": 5368709120,', COLLECTOR_SETTINGS),
  'collector.hostPath': ofCollector('/mnt/', 'path: "/mnt/default/distributed-logger-collector"'),
  'collector.podLogsDir': ofCollector('/data/pods', 'mountPath: "/data/pods"', COLLECTOR_SETTINGS),
  'collector.dockerPath': ofCollector('/docker', 'mountPath: "/docker"'),
  'collector.tokenSecret.name': ofCollector('other', 'secretName: other'),
  'collector.tokenSecret.key': ofCollector('pods', '"tokenFile": "/secrets/token/pods",', COLLECTOR_SETTINGS),
  'collector.caSecret.name': ofCollector('other', 'secretName: other'),
  'collector.caSecret.key': ofCollector(
    'root.crt',
    '"caFile": "/secrets/api-ca/root.crt",',
    COLLECTOR_SETTINGS,
  ),
  'collector.resources': ofCollector({ requests: { cpu: '7' } }, 'cpu: "7"'),
  'collector.nodeSelector': ofCollector({ disk: 'fast' }, 'disk: fast', SETTINGS, LOGGERS),
  'collector.tolerations': ofCollector(
    [{ key: 'dedicated', operator: 'Exists' }],
    '- key: dedicated',
    SETTINGS,
    LOGGERS,
  ),
  'collector.affinity': ofCollector(AFFINITY, '- key: disk', SETTINGS, LOGGERS),
  'collector.priority': ofCollector(
    1000,
    'priorityClassName: default.distributed-logger-collector.1000',
    'PriorityClass/default.-collector.1000',
  ),
  'collector.priorityClassName': ofCollector('high', 'priorityClassName: high'),
  'collector.podAnnotations': ofCollector({ 'example.com/a': 'b' }, 'example.com/a: b'),
  'collector.podLabels': ofCollector({ team: 'blue' }, 'team: blue'),
  'collector.podSecurityContext': ofCollector({ seLinuxOptions: { type: 'spc_t' } }, 'type: spc_t'),
  'collector.containerSecurityContext': ofCollector(
    { readOnlyRootFilesystem: false },
    'readOnlyRootFilesystem: false',
  ),
  'consul.enabled': {
    value: false,
    along: { consul: { externalUrls: ['http://consul:8500'] } },
    line: 'DLOG_CONSUL_URLS: "http://consul:8500"',
    changes: [
      SETTINGS,
      CONSUL_SETTINGS,
      PRODUCER,
      'PodDisruptionBudget/-consul',
      'Service/-consul',
      'ServiceAccount/-consul',
      LOGGERS,
      CONSUL,
    ],
  },
  'consul.externalUrls': {
    value: ['http://other:8500'],
    within: 'external',
    line: 'DLOG_CONSUL_URLS: "http://other:8500"',
    changes: [SETTINGS, LOGGERS],
  },
  'consul.tokenSecret.name': {
    value: 'acl',
    line: 'DLOG_CONSUL_TOKEN_FILE: /secrets/consul-token/token',
    changes: [SETTINGS, LOGGERS],
  },
  'consul.tokenSecret.key': {
    value: 'loggers',
    within: 'secure',
    line: 'DLOG_CONSUL_TOKEN_FILE: /secrets/consul-token/loggers',
    changes: [SETTINGS, ACL, LOGGERS],
  },
  'consul.tls.secretName': {
    value: 'consul',
    line: '"addresses": { "http": "127.0.0.1" },',
    changes: [SETTINGS, CONSUL_SETTINGS, 'Service/-consul', LOGGERS, CONSUL],
  },
  'consul.tls.caSecret.name': { value: 'ca', within: 'external', line: 'secretName: ca', changes: [LOGGERS] },
  'consul.tls.caSecret.key': {
    value: 'tls.crt',
    within: 'external',
    line: 'DLOG_CONSUL_CA_FILE: /secrets/consul-ca/tls.crt',
    changes: [SETTINGS, LOGGERS],
  },
  'consul.acl.managementSecret.name': {
    value: 'other',
    within: 'secure',
    line: 'secretName: other',
    changes: [ACL, CONSUL],
  },
  'consul.acl.managementSecret.key': {
    value: 'root',
    within: 'secure',
    line: 'value: /secrets/management/root',
    changes: [ACL, CONSUL],
  },
  'consul.acl.resources': {
    value: { requests: { cpu: '7' } },
    within: 'secure',
    line: 'cpu: "7"',
    changes: [ACL],
  },
  'consul.gossip.keySecret.name': {
    value: 'gossip',
    line: '- -encrypt=$(CONSUL_GOSSIP_KEY)',
    changes: [CONSUL],
  },
  'consul.gossip.keySecret.key': {
    value: 'gossip',
    within: 'secure',
    line: 'key: gossip',
    changes: [CONSUL, 'Deployment/-acl'],
  },
  'consul.replicas': {
    value: 5,
    line: '"bootstrap_expect": 5,',
    changes: [SETTINGS, CONSUL_SETTINGS, LOGGERS, CONSUL],
  },
  'consul.image.repository': {
    value: 'registry.test/consul',
    line: `image: registry.test/consul:${CONSUL_VERSION}`,
    changes: [CONSUL],
  },
  'consul.image.tag': { value: '1.20.1', line: 'image: hashicorp/consul:1.20.1', changes: [CONSUL] },
  'consul.image.pullPolicy': { value: 'Always', line: 'imagePullPolicy: Always', changes: [CONSUL] },
  'consul.persistence.size': { value: '2Gi', line: 'storage: 2Gi', changes: [CONSUL] },
  'consul.persistence.storageClass': { value: 'fast', line: 'storageClassName: "fast"', changes: [CONSUL] },
  'consul.resources': { value: { requests: { cpu: '7' } }, line: 'cpu: "7"', changes: [CONSUL] },
  'consul.topologySpread': {
    value: 'DoNotSchedule',
    line: 'whenUnsatisfiable: DoNotSchedule',
    changes: [CONSUL],
  },
  'consul.nodeSelector': {
    value: { disk: 'fast' },
    within: 'secure',
    line: 'disk: fast',
    changes: [ACL, CONSUL],
  },
  'consul.tolerations': {
    value: [{ key: 'dedicated', operator: 'Exists' }],
    within: 'secure',
    line: '- key: dedicated',
    changes: [ACL, CONSUL],
  },
  'consul.affinity': { value: AFFINITY, within: 'secure', line: '- key: disk', changes: [CONSUL] },
  'consul.priorityClassName': {
    value: 'high',
    within: 'secure',
    line: 'priorityClassName: high',
    changes: [ACL, CONSUL],
  },
  'consul.podAnnotations': { value: { 'example.com/a': 'b' }, line: 'example.com/a: b', changes: [CONSUL] },
  'consul.podLabels': { value: { team: 'blue' }, line: 'team: blue', changes: [CONSUL] },
  'consul.podSecurityContext': {
    value: { runAsUser: 7002 },
    within: 'secure',
    line: 'runAsUser: 7002',
    changes: [CONSUL],
  },
  'consul.containerSecurityContext': {
    value: { readOnlyRootFilesystem: false },
    within: 'secure',
    line: 'readOnlyRootFilesystem: false',
    changes: [CONSUL],
  },
  'consul.extraConfig': {
    value: { log_level: 'DEBUG' },
    line: '"log_level": "DEBUG"',
    changes: [CONSUL_SETTINGS, CONSUL],
  },
  'networkPolicy.enabled': {
    value: true,
    line: 'policyTypes: [Ingress, Egress]',
    changes: [POLICY, 'NetworkPolicy/-consul', 'NetworkPolicy/-producer'],
  },
  'networkPolicy.apiForAll': { value: true, within: 'secure', line: null, changes: [POLICY] },
  'networkPolicy.clientNamespaces': {
    value: { team: 'blue' },
    within: 'secure',
    line: 'team: blue',
    changes: [POLICY],
  },
  'networkPolicy.monitoringNamespace': {
    value: { team: 'watch' },
    within: 'secure',
    line: 'team: watch',
    changes: [POLICY, 'NetworkPolicy/-consul', 'NetworkPolicy/-producer'],
  },
  'networkPolicy.kubernetesApi.cidrs': {
    value: ['10.0.0.1/32'],
    within: 'secure',
    line: 'cidr: "10.0.0.1/32"',
    changes: [POLICY],
  },
  'networkPolicy.kubernetesApi.ports': {
    value: [16443],
    within: 'secure',
    line: '- port: 16443',
    changes: [POLICY],
  },
  'placement.evict': { value: false, line: 'DLOG_EVICT: "false"', changes: [SETTINGS, LOGGERS] },
  'placement.fewerNodes': { value: true, line: 'DLOG_FEWER_NODES: "true"', changes: [SETTINGS, LOGGERS] },
  'rollout.strategy': {
    value: 'OnDelete',
    line: 'type: OnDelete',
    changes: [LOGGERS, CONSUL],
  },
  // Only with a running release: running.test.ts.
  'rollout.allowDowntime': { value: true, line: null, changes: [] },
  // Only with --reuse-values: version.test.ts.
  defaultsOf: { value: { '0.1.0': true }, line: null, changes: [] },
  'monitoring.enabled': {
    value: true,
    line: 'kind: ServiceMonitor',
    changes: [CONSUL_MONITOR, POD_MONITOR, SERVICE_MONITOR, CONSUL],
  },
  'monitoring.interval': {
    value: '5s',
    within: 'secure',
    line: 'interval: 5s',
    changes: [CONSUL_MONITOR, POD_MONITOR, SERVICE_MONITOR],
  },
  'monitoring.labels': {
    value: { release: 'prometheus' },
    within: 'secure',
    line: 'release: prometheus',
    changes: [CONSUL_MONITOR, POD_MONITOR, SERVICE_MONITOR],
  },
  'monitoring.tokenSecret.name': {
    value: 'other',
    within: 'secure',
    line: 'name: other',
    changes: [SERVICE_MONITOR],
  },
  'monitoring.tokenSecret.key': {
    value: 'prometheus',
    within: 'secure',
    line: 'key: prometheus',
    changes: [SERVICE_MONITOR],
  },
  'monitoring.consulTokenSecret.name': {
    value: 'other',
    within: 'secure',
    line: 'name: other',
    changes: [ACL, CONSUL_MONITOR],
  },
  'monitoring.consulTokenSecret.key': {
    value: 'prometheus',
    within: 'secure',
    line: 'key: prometheus',
    changes: [ACL, CONSUL_MONITOR],
  },
  'monitoring.rules.enabled': { value: true, line: 'kind: PrometheusRule', changes: [RULES] },
  'monitoring.rules.labels': {
    value: { release: 'prometheus' },
    within: 'secure',
    line: 'release: prometheus',
    changes: [RULES],
  },
  'monitoring.rules.runbooks': {
    value: 'https://runbooks.test',
    within: 'secure',
    line: 'runbook_url: https://runbooks.test/no-leader.md',
    changes: [RULES],
  },
  'monitoring.rules.thresholds.followerLagRecords': {
    value: 7001,
    within: 'secure',
    line: /> 7001$/,
    changes: [RULES],
  },
  'monitoring.rules.thresholds.groupLagRecords': {
    value: 7011,
    within: 'secure',
    line: /> 7011$/,
    changes: [RULES],
  },
  'monitoring.rules.thresholds.commitStalledSeconds': {
    value: 7002,
    within: 'secure',
    line: /> 7002$/,
    changes: [RULES],
  },
  'monitoring.rules.thresholds.slowFsyncSeconds': {
    value: 7003,
    within: 'secure',
    line: /> 7003$/,
    changes: [RULES],
  },
  'monitoring.rules.thresholds.leaderChanges': {
    value: 7004,
    within: 'secure',
    line: /> 7004$/,
    changes: [RULES],
  },
  'monitoring.rules.thresholds.diskFreeRatio': {
    value: 0.7,
    within: 'secure',
    line: /< 0\.7$/,
    changes: [RULES],
  },
  'monitoring.rules.thresholds.diskFullWithinHours': {
    value: 7005,
    within: 'secure',
    line: / 7005 hours$/,
    changes: [RULES],
  },
  'monitoring.rules.thresholds.appendErrorRatio': {
    value: 0.6,
    within: 'secure',
    line: /> 0\.6$/,
    changes: [RULES],
  },
  'monitoring.rules.thresholds.certificateExpiringDays': {
    value: 21,
    within: 'secure',
    line: /< 21 \* 86400$/,
    changes: [RULES],
  },
  'monitoring.rules.thresholds.certificateAlmostExpiredDays': {
    value: 3,
    within: 'secure',
    line: /< 3 \* 86400$/,
    changes: [RULES],
  },
  'monitoring.dashboard.enabled': { value: true, line: 'grafana_dashboard: "1"', changes: [DASHBOARD] },
  'monitoring.dashboard.labels': {
    value: { grafana_board: 'yes' },
    within: 'secure',
    line: 'grafana_board: "yes"',
    changes: [DASHBOARD],
  },
  'monitoring.dashboard.annotations': {
    value: { grafana_folder: 'Logs' },
    within: 'secure',
    line: 'grafana_folder: Logs',
    changes: [DASHBOARD],
  },
  'monitoring.datasource.enabled': { value: true, line: 'grafana_datasource: "1"', changes: [DATASOURCE] },
  'monitoring.datasource.labels': {
    value: { source: 'logs' },
    within: 'collected',
    line: 'source: logs',
    changes: [DATASOURCE],
  },
  'logger.enabled': {
    value: false,
    along: {
      consul: { enabled: false },
      producer: { enabled: false },
      collector: {
        enabled: true,
        topicPerNamespace: true,
        endpoint: 'https://logs.test',
        clusterName: 'prod',
        tokenSecret: { name: 'token' },
      },
    },
    line: '"endpoint": "https://logs.test",',
    changes: 'replaced',
  },
  'collector.endpoint': {
    value: 'https://other.test/logs',
    within: 'remote',
    line: '"endpoint": "https://other.test/logs",',
    changes: [COLLECTOR, COLLECTOR_SETTINGS, 'Deployment/-events', 'ConfigMap/-events'],
  },
  'collector.proxy': {
    value: 'http://proxy.test:3128',
    within: 'remote',
    line: '"proxy": "http://proxy.test:3128",',
    changes: [COLLECTOR, COLLECTOR_SETTINGS, 'Deployment/-events', 'ConfigMap/-events'],
  },
  remoteClusters: {
    value: { prod: { budgetBytes: '1Gi', tokenSecret: { name: 'prod-token' } } },
    within: 'secure',
    line: 'DLOG_REMOTE_TOKENS_DIR: /secrets/remote-tokens',
    changes: [LOGGERS, SETTINGS, TOPICS],
  },
  fullnameOverride: { value: 'audit', line: 'name: audit', changes: 'all' },
  extraObjects: {
    value: [{ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'extra-{{ .Release.Name }}' } }],
    line: 'name: extra-distributed-logger',
    changes: ['ConfigMap/extra-'],
  },
};
