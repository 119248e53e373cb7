// The settings of both programs. `npm run docs` renders docs/reference/configuration.md from these tables.

import { hostname } from 'node:os';
import {
  advertised,
  choice,
  file,
  flag,
  hostPort,
  id,
  list,
  listenHost,
  optional,
  peerList,
  real,
  size,
  text,
  time,
  url,
  urls,
  type Values,
  whole,
} from './lib/settings.ts';
import { BUCKET_URL, TOPIC_NAME } from './lib/text.ts';
import { BODY_MAX_BYTES, SEGMENT_MIN_BYTES, SEGMENT_SIZE_BYTES } from './limits.ts';

export { ConfigError, readConfig, type Setting } from './lib/settings.ts';

const seconds = 1000;
const minutes = 60 * seconds;
const KiB = 1024;
const MiB = 1024 * KiB;
const GiB = 1024 * MiB;

/** As DLOG_BUCKET_URL. A missing URL is taken for a mistake, so the way out has a word of its own. */
export const BUCKET_OFF = 'off';

const logLevels = ['fatal', 'error', 'warn', 'info', 'debug', 'trace'] as const;

const consulAccess = {
  consulToken: text(
    'DLOG_CONSUL_TOKEN',
    '',
    'Consul ACL token. Leave it empty to send no token',
    /^[\x21-\x7e]*$/,
    'a token or nothing',
  ),
  consulTokenFile: file(
    'DLOG_CONSUL_TOKEN_FILE',
    'File with the Consul ACL token, instead of DLOG_CONSUL_TOKEN',
  ),
  consulCaFile: file(
    'DLOG_CONSUL_CA_FILE',
    'PEM file with the certificate authorities for https:// Consul URLs. If empty, the authorities that Node trusts are used',
  ),
} as const;

export const loggerSettings = {
  id: id('DLOG_ID', hostname().toLowerCase(), 'Name of this logger, unique in its cluster'),
  cluster: id('DLOG_CLUSTER', 'default', 'Name of the cluster of loggers'),
  dataDir: text(
    'DLOG_DATA_DIR',
    './data',
    'Directory that holds the log and its state. The logger locks it, so that no second process can use it',
  ),
  apiHost: listenHost(
    'DLOG_API_HOST',
    'Address on which the HTTP API listens, or :: for all',
    'all addresses are used if the API needs tokens or DLOG_POD_IP is set, and otherwise only the loopback address. The image sets ::',
  ),
  apiPort: whole('DLOG_API_PORT', 8080, [1, 65535], 'Port of the HTTP API'),
  apiHostNames: list(
    'DLOG_API_HOST_NAMES',
    'Additional host names, such as host.docker.internal, that requests may use. Names are checked if the API listens on a loopback address, or if it has neither tokens nor TLS and DLOG_POD_IP is not set',
    /^[\w-]{1,63}(\.[\w-]{1,63})*\.?$/,
    'host names without a port',
  ),
  apiTokensDir: text(
    'DLOG_API_TOKENS_DIR',
    '',
    'Directory of bearer tokens. It has a file for each role (produce, read, operate, proxy), with one token per line. If empty, the API needs no token',
    /^[\s\S]*$/,
    'a directory or nothing',
  ),
  remoteTokensDir: text(
    'DLOG_REMOTE_TOKENS_DIR',
    '',
    'Directory of the tokens of remote Kubernetes clusters. It has a file for each cluster, which is named after the cluster, with one token per line. Requires DLOG_API_TOKENS_DIR',
    /^[\s\S]*$/,
    'a directory or nothing',
  ),
  sameNamespaces: text(
    'DLOG_SAME_NAMESPACES',
    '',
    'Remote clusters, separated by commas, in which the permission to read the pod logs of a local namespace also applies to the namespace with the same name',
    /^([a-z\d-]{1,63}(,[a-z\d-]{1,63})*)?$/,
    'names of clusters separated by commas, or nothing',
  ),
  kubernetesAccess: flag(
    'DLOG_KUBERNETES_ACCESS',
    false,
    'Whether Kubernetes RBAC authorizes tokens that are not in a token file. If so, the API and /metrics need a token',
  ),
  audit: flag(
    'DLOG_AUDIT',
    false,
    'Whether every search, refused request and change is written to the audit log. Changes that can delete records are always logged',
  ),
  apiTlsCertFile: file(
    'DLOG_API_TLS_CERT_FILE',
    'PEM file with the certificate of the HTTP API, followed by any intermediate certificates. If empty, the API is not encrypted',
  ),
  apiTlsKeyFile: file('DLOG_API_TLS_KEY_FILE', 'PEM file with the private key of that certificate'),
  apiTlsCaFile: file(
    'DLOG_API_TLS_CA_FILE',
    'PEM file with the certificate authorities that a follower trusts when it forwards requests to the API of the leader. If empty, it uses ca.crt next to DLOG_API_TLS_CERT_FILE, or else the certificates in DLOG_API_TLS_CERT_FILE',
  ),
  metricsNeedToken: flag(
    'DLOG_METRICS_NEED_TOKEN',
    false,
    'Whether /metrics needs a token with the role read. This applies only if the API needs tokens',
  ),
  apiUrl: optional(
    url(
      'DLOG_API_URL',
      null,
      'Base URL at which clients and other loggers reach the HTTP API. If empty, it is derived from the host and port',
    ),
  ),
  topics: list(
    'DLOG_TOPICS',
    'Topics that the leader creates if they are missing',
    TOPIC_NAME,
    'names of letters, digits, dots, dashes and underscores',
  ),
  topicsFile: file(
    'DLOG_TOPICS_FILE',
    'JSON file that declares topics with their partitions and settings. The leader applies the file, and applies it again whenever it changes',
  ),
  autoCreateTopics: flag(
    'DLOG_AUTO_CREATE_TOPICS',
    false,
    'Whether a missing topic is created when a client with the produce role asks for it',
  ),
  defaultPartitions: whole(
    'DLOG_DEFAULT_PARTITIONS',
    1,
    [1, 510],
    'Number of partitions of an automatically created topic, like num.partitions in Kafka. The value that a majority of the members has is used',
  ),
  kafkaPort: whole(
    'DLOG_KAFKA_PORT',
    0,
    [0, 65535],
    'Port for Kafka clients, on the address DLOG_API_HOST. 0 disables it',
  ),
  kafkaTopic: text(
    'DLOG_KAFKA_TOPIC',
    '',
    'Name of the default topic. It takes effect once a majority of the members has this setting. If empty, DLOG_CLUSTER is used',
    /^[a-zA-Z0-9._-]{0,249}$/,
    'letters, digits, dots, dashes and underscores, 249 at most',
  ),
  kafkaAdvertised: advertised(
    'DLOG_KAFKA_ADVERTISED',
    'Address that is advertised to Kafka clients. If empty, it is the host of DLOG_PEER_ADDRESS with DLOG_KAFKA_PORT. If that setting is empty too and replication listens on a loopback address, the address of the API is used',
  ),
  kafkaOutsidePort: whole(
    'DLOG_KAFKA_OUTSIDE_PORT',
    0,
    [0, 65535],
    'Second Kafka port, for clients outside the cluster that cannot reach DLOG_KAFKA_ADVERTISED. 0 disables it',
  ),
  kafkaOutsideAdvertised: advertised(
    'DLOG_KAFKA_OUTSIDE_ADVERTISED',
    'Address that is advertised to Kafka clients outside the cluster',
  ),
  peerHost: listenHost(
    'DLOG_PEER_HOST',
    'Address on which the logger accepts replication connections from other loggers, or :: for all',
    'all addresses are used if these connections use TLS or DLOG_POD_IP is set, and otherwise only the loopback address. The image sets ::',
  ),
  peerPort: whole('DLOG_PEER_PORT', 9090, [1, 65535], 'Port for replication connections'),
  beatPort: whole(
    'DLOG_BEAT_PORT',
    0,
    [0, 65535],
    'Port for heartbeats between loggers. 0 picks a free port, which the other loggers learn when they connect',
  ),
  peerAddress: optional(
    hostPort(
      'DLOG_PEER_ADDRESS',
      null,
      'The host:port at which the other loggers reach this logger for replication. If empty, it is derived from the host and port',
    ),
  ),
  peerTlsCertFile: file(
    'DLOG_PEER_TLS_CERT_FILE',
    'PEM file with the certificate of this logger for connections between loggers. If empty, these connections are not encrypted',
  ),
  peerTlsKeyFile: file('DLOG_PEER_TLS_KEY_FILE', 'PEM file with the private key of that certificate'),
  peerTlsCaFile: file(
    'DLOG_PEER_TLS_CA_FILE',
    'PEM file with the certificate authorities that signed the certificates of the other loggers',
  ),
  peers: peerList(
    'DLOG_PEERS',
    'The initial members of the cluster, as a comma-separated list of id=host:port. Later, the leader adds any listed logger that is connected but not yet a member',
  ),
  consulUrls: urls(
    'DLOG_CONSUL_URLS',
    'http://127.0.0.1:8500',
    'URLs of Consul servers or agents, which are tried in turn',
  ),
  ...consulAccess,
  consulSessionTtlMs: time(
    'DLOG_CONSUL_SESSION_TTL_MS',
    10 * seconds,
    [10 * seconds, 86_400 * seconds],
    'TTL of the Consul session. Its expiry releases the lock of a dead leader, if nothing else has released it. Consul requires at least 10 s',
  ),
  consulTimeoutMs: time(
    'DLOG_CONSUL_TIMEOUT_MS',
    300,
    [50, 60 * seconds],
    'Timeout of the Consul requests that a failover waits for',
  ),
  kubernetes: choice(
    'DLOG_KUBERNETES',
    'auto',
    ['auto', 'on', 'off'],
    'Whether the logger maintains the role label on its pod. With auto, it does so if a service account is mounted and a pod name is set',
  ),
  podName: text('DLOG_POD_NAME', '', 'Name of this pod', /^[a-z0-9.-]*$/, 'a pod name or nothing'),
  podIp: text(
    'DLOG_POD_IP',
    '',
    'IP address of this pod. It is advertised for listeners that are bound to all addresses',
    /^[0-9a-fA-F.:]*$/,
    'an address or nothing',
  ),
  namespace: text(
    'DLOG_POD_NAMESPACE',
    '',
    'Namespace of this pod',
    /^[a-z0-9-]*$/,
    'a namespace or nothing',
  ),
  podSelector: text(
    'DLOG_POD_SELECTOR',
    '',
    'Label selector that matches the pods of all loggers in this cluster',
    /^[\x21-\x7e]*$/,
    'a label selector or nothing',
  ),
  consulPodSelector: text(
    'DLOG_CONSUL_POD_SELECTOR',
    '',
    'Label selector that matches the Consul server pods in this namespace. The logger uses it to detect a missing server, or a majority of the servers on one node',
    /^[\x21-\x7e]*$/,
    'a label selector or nothing',
  ),
  evict: flag(
    'DLOG_EVICT',
    true,
    'Whether the leader evicts a pod from a node that runs a majority of the pods, once another node is free',
  ),
  fewerNodes: flag(
    'DLOG_FEWER_NODES',
    false,
    'Whether pods that used to be spread over the nodes are now meant to share nodes. This clears the warning about a majority on one node, unless a node is free',
  ),
  collectedNodes: text(
    'DLOG_COLLECTED_NODES',
    '',
    'Label selector that matches the nodes from which the loggers expect pod logs',
    /^[ -~]*$/,
    'a label selector or nothing',
  ),
  collectedTaints: text(
    'DLOG_COLLECTED_TAINTS',
    '*=*:*',
    'Taints that the collectors tolerate. An asterisk matches anything. The loggers expect no logs from a node that has any other taint',
    /^(none|([^=:,\s]+=[^=:,\s]*:[\w*]+(,|$))+)$/,
    'none, or KEY=VALUE:EFFECT separated by commas',
  ),
  statefulSet: text(
    'DLOG_STATEFULSET',
    '',
    'Name of the StatefulSet whose pods should be the members of the cluster',
    /^[a-z0-9.-]*$/,
    'a name or nothing',
  ),
  helmRelease: text(
    'DLOG_HELM_RELEASE',
    '',
    'Name of the Helm release, for the commands that warnings suggest',
    /^[a-z0-9.-]*$/,
    'a name or nothing',
  ),
  labelResyncMs: time(
    'DLOG_LABEL_RESYNC_MS',
    3 * seconds,
    [100, 10 * minutes],
    'How often the pod labels are checked',
  ),
  printRecords: flag(
    'DLOG_PRINT_RECORDS',
    true,
    'Whether the leader prints each committed record on stdout. If the API needs tokens, it prints only the default topic',
  ),
  printRate: whole(
    'DLOG_PRINT_RATE',
    100,
    [0, 1_000_000],
    'Maximum number of records that are printed per second. One line lists the offsets of the records that were left out. 0 prints all records',
  ),
  logLevel: choice('DLOG_LOG_LEVEL', 'info', logLevels, 'Lowest severity of the log lines that are printed'),
  segmentSizeBytes: size(
    'DLOG_SEGMENT_SIZE_BYTES',
    SEGMENT_SIZE_BYTES,
    [SEGMENT_MIN_BYTES, 2 * GiB - 1],
    'Size at which the log starts a new segment file. If DLOG_RETENTION_BYTES is set, a segment has at most a quarter of that size',
  ),
  retentionBytes: size(
    'DLOG_RETENTION_BYTES',
    0,
    [0, Number.MAX_SAFE_INTEGER],
    'Size limit of the log. The oldest segments are deleted as long as the remaining segments hold at least this much. On a full disk, they are deleted as long as the log holds more than this. 0 means no limit',
  ),
  retentionMs: time(
    'DLOG_RETENTION_MS',
    0,
    [0, Number.MAX_SAFE_INTEGER],
    'Age limit of the log. A segment, even the newest one, is deleted when its last record is older than this. 0 means no limit',
  ),
  merge: choice(
    'DLOG_MERGE',
    'auto',
    ['auto', 'true', 'false'],
    'Whether small batches are merged and compressed. auto means true',
  ),
  mergeAfterMs: time(
    'DLOG_MERGE_AFTER_MS',
    600_000,
    [0, Number.MAX_SAFE_INTEGER],
    'Small batches are merged at this age, or earlier if their segment is full',
  ),
  bucketUrl: text(
    'DLOG_BUCKET_URL',
    '',
    `S3 bucket that holds the backups, and the records that leave the volume. The AWS_* variables set the endpoint and credentials. The value ${BUCKET_OFF} turns the bucket off, and gives up the records that are only in the bucket`,
    new RegExp(`^(|${BUCKET_OFF})$|${BUCKET_URL.source}`),
    `s3://bucket/prefix, ${BUCKET_OFF}, or nothing`,
  ),
  bucketBackupMs: time(
    'DLOG_BUCKET_BACKUP_MS',
    5 * minutes,
    [100, 24 * 60 * minutes],
    'Time within which every committed record is backed up to the bucket',
  ),
  bucketHistoryMs: time(
    'DLOG_BUCKET_HISTORY_MS',
    24 * 60 * minutes,
    [seconds, Number.MAX_SAFE_INTEGER],
    'Minimum time for which earlier backups can be restored. Expired and deleted records stay in the bucket for the same time',
  ),
  bucketRetentionMs: time(
    'DLOG_BUCKET_RETENTION_MS',
    0,
    [0, Number.MAX_SAFE_INTEGER],
    'With a bucket, records older than this are deleted, unless their topic has its own retention. 0 means no limit',
  ),
  autoRestore: choice(
    'DLOG_AUTO_RESTORE',
    'wait',
    ['wait', 'true', 'false'],
    'What a cluster with empty volumes does if DLOG_BUCKET_URL has a backup with its name: wait until you set another value, restore the newest backup (true), or start empty (false)',
  ),
  restoreFrom: text(
    'DLOG_RESTORE_FROM',
    '',
    'URL from which a new cluster restores the newest backup. It is ignored once the cluster has a log',
    new RegExp(`^$|${BUCKET_URL.source}`),
    's3://bucket/prefix, or nothing',
  ),
  bodyLimitBytes: size(
    'DLOG_BODY_LIMIT_BYTES',
    4 * MiB,
    [KiB, BODY_MAX_BYTES],
    'Maximum size of a request body. An OTLP body may be up to eight times as large',
  ),
  recordLimitBytes: size(
    'DLOG_RECORD_LIMIT_BYTES',
    MiB,
    [1, BODY_MAX_BYTES],
    'Maximum size of a record, counting its key, value and headers. DLOG_BODY_LIMIT_BYTES also applies. On the Kafka port, the topic setting max.message.bytes replaces both limits',
  ),
  maxPendingBytes: size(
    'DLOG_MAX_PENDING_BYTES',
    64 * MiB,
    [MiB, 4 * GiB],
    'Maximum total size of the appends that are waiting to be committed. Further appends get 503. A value below DLOG_BODY_LIMIT_BYTES is raised to that limit',
  ),
  limitSocketBuffers: flag(
    'DLOG_LIMIT_SOCKET_BUFFERS',
    true,
    'Whether a logger with a memory limit keeps the socket buffers of its clients within that limit. If not, stalled readers can get the container killed',
  ),
  maxPendingRequests: whole(
    'DLOG_MAX_PENDING_REQUESTS',
    10_000,
    [1, 1_000_000],
    'Maximum number of appends that are waiting to be committed. Further appends get 429',
  ),
  appendTimeoutMs: time(
    'DLOG_APPEND_TIMEOUT_MS',
    10 * seconds,
    [100, 10 * minutes],
    'How long an append waits for its commit before its outcome is reported as unknown',
  ),
  maxReaders: whole(
    'DLOG_MAX_READERS',
    1000,
    [1, 100_000],
    'Maximum number of live readers, which are event streams and long polls. Further readers get 429',
  ),
  lingerMs: time(
    'DLOG_LINGER_MS',
    250,
    [0, 60 * seconds],
    'How long a leader that is shutting down keeps redirecting clients. The time starts once it has transferred its leadership and, on Kubernetes, the leader Service points to the new leader',
  ),
  shutdownTimeoutMs: time(
    'DLOG_SHUTDOWN_TIMEOUT_MS',
    20 * seconds,
    [100, 10 * minutes],
    'Maximum time that a graceful shutdown may take after SIGTERM',
  ),
} as const;

export const producerSettings = {
  id: id('DLOG_PRODUCER_NAME', hostname().toLowerCase(), 'Name of this producer in its log lines'),
  target: optional(
    urls(
      'DLOG_TARGET',
      null,
      'Base URLs of the leader Service or of any loggers. If empty, the producer looks up the leader in Consul',
    ),
  ),
  consulUrls: urls(
    'DLOG_CONSUL_URLS',
    'http://127.0.0.1:8500',
    'URLs of Consul servers or agents, which are tried in turn if DLOG_TARGET is not set',
  ),
  ...consulAccess,
  cluster: id('DLOG_CLUSTER', 'default', 'Name of the cluster of loggers'),
  rate: real(
    'DLOG_RATE',
    0.2,
    [0, 10_000_000],
    'Messages per second. With 0, messages are sent as fast as they are acknowledged',
  ),
  message: text(
    'DLOG_MESSAGE',
    'Message: %d',
    'Text of each message. %d is replaced by the number of the message',
    /^[^%]*%d[^%]*$/,
    'text with one %d and no other %',
  ),
  tokenFile: text(
    'DLOG_TOKEN_FILE',
    '',
    'File with the bearer token for the loggers. The token needs the roles produce and read. If empty, no token is sent',
    /^[\s\S]*$/,
    'a file or nothing',
  ),
  caFile: file(
    'DLOG_CA_FILE',
    'PEM file with the certificate authorities for https:// loggers. If empty, the authorities that Node trusts are used',
  ),
  producerId: optional(
    text(
      'DLOG_PRODUCER_ID',
      null,
      'Producer id for exactly-once appends. With a fixed id, the producer continues its numbering after a restart. If empty, the id is random',
      /^[1-9]\d{0,18}$/,
      'a whole number from 1 to 9223372036854775807',
    ),
  ),
  host: listenHost('DLOG_PRODUCER_HOST', 'Address on which the producer serves its probes and metrics'),
  port: whole('DLOG_PRODUCER_PORT', 8081, [0, 65535], 'Port for probes and metrics. 0 picks a free port'),
  requestTimeoutMs: time(
    'DLOG_REQUEST_TIMEOUT_MS',
    2 * seconds,
    [50, 10 * minutes],
    'Timeout of each attempt to send a message',
  ),
  retryMaxMs: time('DLOG_RETRY_MAX_MS', seconds, [10, 10 * minutes], 'Longest wait between two attempts'),
  shutdownTimeoutMs: time(
    'DLOG_SHUTDOWN_TIMEOUT_MS',
    10 * seconds,
    [100, 10 * minutes],
    'How long the producer waits for its last message to be acknowledged after SIGTERM',
  ),
  logLevel: choice('DLOG_LOG_LEVEL', 'info', logLevels, 'Lowest severity of the log lines that are printed'),
} as const;

export type LoggerConfig = Values<typeof loggerSettings>;
export type ProducerConfig = Values<typeof producerSettings>;

const PREFIX = 'DLOG_';
/** Read only by the command line. */
const OF_DLOG = ['DLOG_URL', 'DLOG_TOKEN', 'DLOG_RELEASE'];

export const KNOWN_VARIABLES: ReadonlySet<string> = new Set([
  ...[loggerSettings, producerSettings].flatMap((table) =>
    Object.values(table).map(({ variable }) => variable),
  ),
  ...OF_DLOG,
]);

/**
 * One warning for each variable DLOG_… that no program reads, which is probably a misspelt setting. All programs share one list, because they
 * are often started with the same environment.
 */
export function unknownVariables(environment: Readonly<Record<string, string | undefined>>): string[] {
  return Object.entries(environment)
    .filter(([name, value = '']) => name.startsWith(PREFIX) && !isServiceLink(name, value))
    .filter(([name]) => !KNOWN_VARIABLES.has(name))
    .map(([name]) => `${name} is not a setting and is ignored`);
}

/** Kubernetes sets variables for every Service of the namespace: for one named dlog-x, DLOG_X_SERVICE_HOST and others. */
const isServiceLink = (name: string, value: string): boolean =>
  /_SERVICE_(HOST|PORT(_[A-Z0-9_]+)?)$|_PORT_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?$/.test(name) ||
  (name.endsWith('_PORT') && /^(tcp|udp|sctp):\/\//.test(value));
