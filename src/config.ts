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
    'Consul ACL token; empty for none',
    /^[\x21-\x7e]*$/,
    'a token or nothing',
  ),
  consulTokenFile: file(
    'DLOG_CONSUL_TOKEN_FILE',
    'File with the Consul ACL token, instead of DLOG_CONSUL_TOKEN',
  ),
  consulCaFile: file(
    'DLOG_CONSUL_CA_FILE',
    'Certificate authorities for https:// Consul URLs, in PEM; empty: those that Node trusts',
  ),
} as const;

export const loggerSettings = {
  id: id('DLOG_ID', hostname().toLowerCase(), 'Name of this logger, unique in its cluster'),
  cluster: id('DLOG_CLUSTER', 'default', 'Name of the cluster of loggers'),
  dataDir: text(
    'DLOG_DATA_DIR',
    './data',
    'Directory of the log and its state; locked against a second process',
  ),
  apiHost: listenHost('DLOG_API_HOST', 'Address on which the HTTP API listens'),
  apiPort: whole('DLOG_API_PORT', 8080, [1, 65535], 'Port of the HTTP API'),
  apiHostNames: list(
    'DLOG_API_HOST_NAMES',
    'Further names by which requests may address an API that listens on a loopback address, such as host.docker.internal',
    /^[\w-]{1,63}(\.[\w-]{1,63})*\.?$/,
    'host names without a port',
  ),
  apiTokensDir: text(
    'DLOG_API_TOKENS_DIR',
    '',
    'Directory of bearer tokens: a file for each role (produce, read, operate, proxy) with one token per line; empty: the API needs no token',
    /^[\s\S]*$/,
    'a directory or nothing',
  ),
  kubernetesAccess: flag(
    'DLOG_KUBERNETES_ACCESS',
    false,
    "Whether Kubernetes' RBAC decides about tokens that are in no file. The API and /metrics then need a token, and pods' lines are not printed",
  ),
  audit: flag(
    'DLOG_AUDIT',
    false,
    'Whether each search, refusal and change is logged; changes that can delete records always are',
  ),
  apiTlsCertFile: file(
    'DLOG_API_TLS_CERT_FILE',
    'Certificate of the HTTP API, in PEM, followed by the intermediate ones; empty: the API is not encrypted',
  ),
  apiTlsKeyFile: file('DLOG_API_TLS_KEY_FILE', 'Key of that certificate, in PEM'),
  apiTlsCaFile: file(
    'DLOG_API_TLS_CA_FILE',
    "Authorities of the other loggers' API certificates, in PEM, for requests that a follower passes to the leader; empty: ca.crt beside DLOG_API_TLS_CERT_FILE, or else the certificates in that file",
  ),
  metricsNeedToken: flag(
    'DLOG_METRICS_NEED_TOKEN',
    false,
    'Whether /metrics needs a token with the role read, if the API needs tokens',
  ),
  apiUrl: optional(
    url(
      'DLOG_API_URL',
      null,
      'Base URL at which others reach the HTTP API; empty: derived from host and port',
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
    'JSON file of topics with their partitions and settings; the leader applies it, and every change of it',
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
    "Partitions of a topic that is created automatically, as Kafka's num.partitions; the value of a majority of the members applies",
  ),
  kafkaPort: whole(
    'DLOG_KAFKA_PORT',
    0,
    [0, 65535],
    "Port for Kafka's clients, on DLOG_API_HOST; 0 for none",
  ),
  kafkaTopic: text(
    'DLOG_KAFKA_TOPIC',
    '',
    'Name of the default topic, once a majority has this setting; empty: DLOG_CLUSTER',
    /^[a-zA-Z0-9._-]{0,249}$/,
    'letters, digits, dots, dashes and underscores, 249 at most',
  ),
  kafkaAdvertised: advertised(
    'DLOG_KAFKA_ADVERTISED',
    "Address advertised to Kafka's clients; empty: the host of DLOG_PEER_ADDRESS, and DLOG_KAFKA_PORT",
  ),
  kafkaOutsidePort: whole(
    'DLOG_KAFKA_OUTSIDE_PORT',
    0,
    [0, 65535],
    'Second port, for clients outside of the cluster, which cannot reach DLOG_KAFKA_ADVERTISED; 0 for none',
  ),
  kafkaOutsideAdvertised: advertised(
    'DLOG_KAFKA_OUTSIDE_ADVERTISED',
    'Address advertised to clients outside of the cluster',
  ),
  peerHost: listenHost('DLOG_PEER_HOST', 'Address on which the replication listener listens'),
  peerPort: whole('DLOG_PEER_PORT', 9090, [1, 65535], 'Port of the replication listener'),
  beatPort: whole(
    'DLOG_BEAT_PORT',
    0,
    [0, 65535],
    'Port for heartbeats; 0 takes a free port, which the other loggers learn when they connect',
  ),
  peerAddress: optional(
    hostPort(
      'DLOG_PEER_ADDRESS',
      null,
      'host:port at which the other loggers reach the replication listener; empty: derived from host and port',
    ),
  ),
  peerTlsCertFile: file(
    'DLOG_PEER_TLS_CERT_FILE',
    'Certificate of this logger for connections between loggers, in PEM; empty: these connections are not encrypted',
  ),
  peerTlsKeyFile: file('DLOG_PEER_TLS_KEY_FILE', 'Key of that certificate, in PEM'),
  peerTlsCaFile: file(
    'DLOG_PEER_TLS_CA_FILE',
    'Certificate authorities for the certificates of the other loggers, in PEM',
  ),
  peers: peerList(
    'DLOG_PEERS',
    'The first members, as id=host:port, separated by commas; later, a leader adds those that are connected but not members',
  ),
  consulUrls: urls('DLOG_CONSUL_URLS', 'http://127.0.0.1:8500', 'Consul servers or agents, tried in turn'),
  ...consulAccess,
  consulSessionTtlMs: time(
    'DLOG_CONSUL_SESSION_TTL_MS',
    10 * seconds,
    [10 * seconds, 86_400 * seconds],
    'TTL of the Consul session, which releases the lock of a dead leader if nothing else does; Consul accepts no less than 10 s',
  ),
  consulTimeoutMs: time(
    'DLOG_CONSUL_TIMEOUT_MS',
    300,
    [50, 60 * seconds],
    'Deadline of the Consul calls that a takeover waits for',
  ),
  kubernetes: choice(
    'DLOG_KUBERNETES',
    'auto',
    ['auto', 'on', 'off'],
    'Whether to keep the pod label; auto: if a service account is mounted and a pod name is set',
  ),
  podName: text('DLOG_POD_NAME', '', 'Name of this pod', /^[a-z0-9.-]*$/, 'a pod name or nothing'),
  podIp: text(
    'DLOG_POD_IP',
    '',
    'Address of this pod, at which others reach listeners on all addresses',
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
    'Label selector of all loggers of this cluster',
    /^[\x21-\x7e]*$/,
    'a label selector or nothing',
  ),
  consulPodSelector: text(
    'DLOG_CONSUL_POD_SELECTOR',
    '',
    "Label selector of Consul's servers in this namespace, to notice when one is missing, or one node holds their majority",
    /^[\x21-\x7e]*$/,
    'a label selector or nothing',
  ),
  evict: flag(
    'DLOG_EVICT',
    true,
    'Whether the leader evicts a pod from a node that holds a majority, once another node is free',
  ),
  fewerNodes: flag(
    'DLOG_FEWER_NODES',
    false,
    'Whether pods that were spread before are now meant to share nodes. Ends the warning unless a node is free',
  ),
  collectedNodes: text(
    'DLOG_COLLECTED_NODES',
    '',
    'Label selector of the nodes whose lines must arrive',
    /^[ -~]*$/,
    'a label selector or nothing',
  ),
  collectedTaints: text(
    'DLOG_COLLECTED_TAINTS',
    '*=*:*',
    'Taints that the collectors tolerate; an asterisk matches anything. No lines are expected from a node with another taint',
    /^(none|([^=:,\s]+=[^=:,\s]*:[\w*]+(,|$))+)$/,
    'none, or KEY=VALUE:EFFECT separated by commas',
  ),
  statefulSet: text(
    'DLOG_STATEFULSET',
    '',
    'StatefulSet whose pods are to be the members',
    /^[a-z0-9.-]*$/,
    'a name or nothing',
  ),
  labelResyncMs: time(
    'DLOG_LABEL_RESYNC_MS',
    3 * seconds,
    [100, 10 * minutes],
    'How often the pod labels are checked',
  ),
  printRecords: flag('DLOG_PRINT_RECORDS', true, 'Whether the leader prints each committed record on stdout'),
  printRate: whole(
    'DLOG_PRINT_RATE',
    100,
    [0, 1_000_000],
    'Records printed per second; one line lists the offsets of those left out; 0 prints all',
  ),
  logLevel: choice('DLOG_LOG_LEVEL', 'info', logLevels, 'Lowest severity of the log lines that are printed'),
  segmentSizeBytes: size(
    'DLOG_SEGMENT_SIZE_BYTES',
    SEGMENT_SIZE_BYTES,
    [SEGMENT_MIN_BYTES, 2 * GiB - 1],
    'Size at which a new segment begins; at most a quarter of DLOG_RETENTION_BYTES, if that is set',
  ),
  retentionBytes: size(
    'DLOG_RETENTION_BYTES',
    0,
    [0, Number.MAX_SAFE_INTEGER],
    'Old segments are deleted as long as the remaining ones hold at least this much; on a full disk, as long as the log holds more; 0 keeps all',
  ),
  retentionMs: time(
    'DLOG_RETENTION_MS',
    0,
    [0, Number.MAX_SAFE_INTEGER],
    'Segments are deleted when their last record is older than this, even the newest segment; 0 keeps all',
  ),
  merge: choice(
    'DLOG_MERGE',
    'auto',
    ['auto', 'true', 'false'],
    'Whether small batches are merged and compressed. The first merge raises the format level, so auto begins only in a log that 0.4.0 or later has begun',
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
    `S3 bucket that holds backups, and the records that leave the volume; the AWS_* variables give endpoint and keys; ${BUCKET_OFF} gives up the records that only the bucket has`,
    new RegExp(`^(|${BUCKET_OFF})$|${BUCKET_URL.source}`),
    `s3://bucket/prefix, ${BUCKET_OFF}, or nothing`,
  ),
  bucketBackupMs: time(
    'DLOG_BUCKET_BACKUP_MS',
    5 * minutes,
    [100, 24 * 60 * minutes],
    'Everything committed is in the bucket within this time',
  ),
  bucketHistoryMs: time(
    'DLOG_BUCKET_HISTORY_MS',
    24 * 60 * minutes,
    [seconds, Number.MAX_SAFE_INTEGER],
    'Earlier backups can be restored for at least this time; expired and deleted records stay in the bucket for as long',
  ),
  bucketRetentionMs: time(
    'DLOG_BUCKET_RETENTION_MS',
    0,
    [0, Number.MAX_SAFE_INTEGER],
    'With a bucket, records older than this are deleted, unless their topic has its own retention; 0 keeps all',
  ),
  autoRestore: flag(
    'DLOG_AUTO_RESTORE',
    false,
    'A new cluster begins with the newest backup of its name in DLOG_BUCKET_URL, and empty only if there is none; may stay set',
  ),
  restoreFrom: text(
    'DLOG_RESTORE_FROM',
    '',
    'A new cluster begins with the newest backup at this URL; ignored once the cluster has a log',
    new RegExp(`^$|${BUCKET_URL.source}`),
    's3://bucket/prefix, or nothing',
  ),
  bodyLimitBytes: size(
    'DLOG_BODY_LIMIT_BYTES',
    4 * MiB,
    [KiB, BODY_MAX_BYTES],
    'Largest request body; for OTLP, up to eight times as much',
  ),
  recordLimitBytes: size(
    'DLOG_RECORD_LIMIT_BYTES',
    MiB,
    [1, BODY_MAX_BYTES],
    "Largest record: key, value and headers; also limited by DLOG_BODY_LIMIT_BYTES. On Kafka's port, a topic's max.message.bytes replaces both",
  ),
  maxPendingBytes: size(
    'DLOG_MAX_PENDING_BYTES',
    64 * MiB,
    [MiB, 4 * GiB],
    'Total size of the appends that may wait for their commit; more get 503; raised to DLOG_BODY_LIMIT_BYTES if it is less',
  ),
  maxPendingRequests: whole(
    'DLOG_MAX_PENDING_REQUESTS',
    10_000,
    [1, 1_000_000],
    'Number of appends that may wait for their commit; more get 429',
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
    'Number of live readers: event streams and long polls; more get 429',
  ),
  lingerMs: time(
    'DLOG_LINGER_MS',
    250,
    [0, 60 * seconds],
    'How long a stopping leader still redirects clients after it has handed over and, on Kubernetes, the leader Service has moved',
  ),
  shutdownTimeoutMs: time(
    'DLOG_SHUTDOWN_TIMEOUT_MS',
    20 * seconds,
    [100, 10 * minutes],
    'Longest time that an orderly stop may take after SIGTERM',
  ),
} as const;

export const producerSettings = {
  id: id('DLOG_PRODUCER_NAME', hostname().toLowerCase(), 'Name of this producer in its log lines'),
  target: optional(
    urls(
      'DLOG_TARGET',
      null,
      'Base URLs of the leader Service or of any loggers; empty: the leader is looked up in Consul',
    ),
  ),
  consulUrls: urls(
    'DLOG_CONSUL_URLS',
    'http://127.0.0.1:8500',
    'Consul servers or agents, tried in turn if no target is set',
  ),
  ...consulAccess,
  cluster: id('DLOG_CLUSTER', 'default', 'Name of the cluster of loggers'),
  rate: real(
    'DLOG_RATE',
    0.2,
    [0, 10_000_000],
    'Messages per second; 0 sends as fast as they are acknowledged',
  ),
  message: text(
    'DLOG_MESSAGE',
    'Message: %d',
    'Text of a message; %d is its number',
    /^[^%]*%d[^%]*$/,
    'text with one %d and no other %',
  ),
  tokenFile: text(
    'DLOG_TOKEN_FILE',
    '',
    'File with the bearer token for the loggers, with the roles produce and read; empty for none',
    /^[\s\S]*$/,
    'a file or nothing',
  ),
  caFile: file(
    'DLOG_CA_FILE',
    'Certificate authorities for https:// loggers, in PEM; empty: those that Node trusts',
  ),
  producerId: optional(
    text(
      'DLOG_PRODUCER_ID',
      null,
      'Producer id for exactly-once appends; a fixed one continues its numbering after a restart; empty: a random one',
      /^[1-9]\d{0,18}$/,
      'a whole number from 1 to 9223372036854775807',
    ),
  ),
  host: listenHost('DLOG_PRODUCER_HOST', 'Address on which probes and metrics listen'),
  port: whole('DLOG_PRODUCER_PORT', 8081, [0, 65535], 'Port of probes and metrics; 0 takes a free one'),
  requestTimeoutMs: time(
    'DLOG_REQUEST_TIMEOUT_MS',
    2 * seconds,
    [50, 10 * minutes],
    'Deadline of each attempt to send',
  ),
  retryMaxMs: time('DLOG_RETRY_MAX_MS', seconds, [10, 10 * minutes], 'Longest wait between two attempts'),
  shutdownTimeoutMs: time(
    'DLOG_SHUTDOWN_TIMEOUT_MS',
    10 * seconds,
    [100, 10 * minutes],
    'How long the last message may take after SIGTERM',
  ),
  logLevel: choice('DLOG_LOG_LEVEL', 'info', logLevels, 'Lowest severity of the log lines that are printed'),
} as const;

export type LoggerConfig = Values<typeof loggerSettings>;
export type ProducerConfig = Values<typeof producerSettings>;

const PREFIX = 'DLOG_';
/** Read only by the command line. */
const OF_DLOG = ['DLOG_URL', 'DLOG_TOKEN'];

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
