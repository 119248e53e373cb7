// How dlog fails: the codes of its own errors, the exit code and hint for every code, and the output for people and programs.
// docs/reference/cli.md is generated from the tables.
import { ClientError, type ClientErrorCode } from '../client/index.ts';
import { messageOf, type Outcome } from '../common/errors.ts';
import { jsonLine, line } from './output.ts';

export type CliCode =
  | 'usage'
  | 'not-in-time'
  | 'interrupted'
  | 'tls-failed'
  | 'not-confirmed'
  | 'not-healthy'
  | 'no-such-member'
  | 'no-such-group'
  | 'unknown-topic'
  | 'log-not-valid'
  | 'invalid-history'
  | 'offsets-wrong'
  | 'file-error'
  | 'lines-dropped'
  | 'bucket-failed'
  | 'copies-remain'
  | 'no-match'
  | 'version-too-old'
  | 'kafka-no-answer'
  | 'kafka-addresses'
  | 'kube-config'
  | 'kube-unreachable'
  | 'kube-refused'
  | 'kube-no-loggers'
  | 'kube-several-releases'
  | 'kube-untrusted'
  | 'failed';

export class CliError extends Error {
  override readonly name: string = 'CliError';
  readonly code: CliCode;
  /** Replaces the hint for the code, if not null. */
  readonly hint: string | null;
  /** True if it may have interrupted a write, whose outcome is then unknown. */
  readonly mayHaveWritten: boolean;

  constructor(
    code: CliCode,
    message: string,
    options: { hint?: string; mayHaveWritten?: true; cause?: unknown } = {},
  ) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.code = code;
    this.hint = options.hint ?? null;
    this.mayHaveWritten = options.mayHaveWritten ?? false;
  }
}

/** This machine has no kubeconfig at all, as opposed to a wrong one. */
export class NoKubeconfig extends CliError {}

/** For a failure after the leader accepted the command: the outcome is unknown, even if a later request was rejected. */
export function afterAccepted(error: unknown, accepted: string): unknown {
  if (!(error instanceof ClientError)) return error;
  const { code, message, extra } = error;
  return new ClientError(code, `${accepted}, but the outcome is unknown: ${message}`, {
    outcome: 'unknown',
    extra,
    cause: error,
  });
}

export const EXIT_CODES = {
  ok: { number: 0, meaning: 'done', next: '' },
  refused: {
    number: 1,
    meaning:
      'rejected by the loggers, or failed in dlog; for `health`: the cluster has a problem; for `verify`: the log is not proven valid',
    next: 'read the message; a retry will fail again',
  },
  usage: { number: 64, meaning: 'invalid command line', next: 'see `dlog --help`' },
  unavailable: {
    number: 69,
    meaning: 'no response, or not finished, within `--timeout`',
    next: 'retry; a change of members continues in the background',
  },
  unknown: {
    number: 75,
    meaning: 'unknown outcome: the operation may or may not have taken effect',
    next: 'check with `dlog status` or `dlog tail`',
  },
  interrupted: { number: 130, meaning: 'interrupted', next: '' },
} as const;

export type ExitName = keyof typeof EXIT_CODES;

const OWN: { readonly [Code in CliCode]?: ExitName } = {
  usage: 'usage',
  'not-confirmed': 'usage',
  'no-match': 'usage',
  'not-in-time': 'unavailable',
  'bucket-failed': 'unavailable',
  'kafka-no-answer': 'unavailable',
  'kube-unreachable': 'unavailable',
  interrupted: 'interrupted',
};

/** `writes`: the command changes something, so its outcome can be unknown. */
export function exitOf(error: unknown, writes: boolean): ExitName {
  if (error instanceof CliError)
    return writes && error.mayHaveWritten ? 'unknown' : (OWN[error.code] ?? 'refused');
  if (!(error instanceof ClientError)) return 'refused';
  if (writes && error.outcome === 'unknown') return 'unknown';
  return error.code === 'aborted' || error.code === 'no-answer' ? 'unavailable' : 'refused';
}

export type FailureCode = Exclude<ClientErrorCode, 'aborted'> | CliCode | 'consul-unreachable';

const REPORT = 'this is a bug: please report it with the output of the logger';
const VERSIONS = 'compare the versions: dlog version shows them';
const STATUS = 'dlog status shows the leader, the connected members and the state of Consul';
const SEQUENCE = 'another program uses the same producer id: give each its own';
const SLOW_DOWN = 'the loggers are overloaded: send less, or retry later';

export const HINTS: Readonly<Record<FailureCode, string>> = {
  // Errors of the loggers (docs/reference/errors.md).
  'invalid-request': VERSIONS,
  'invalid-offset': 'an offset is a whole number; --from earliest starts at the first stored record',
  'invalid-record': 'correct the input, or see dlog produce --help for what the options expect',
  'invalid-batch': VERSIONS,
  'invalid-producer': VERSIONS,
  'key-required': 'give each record a key, or set cleanup.policy=delete for the topic',
  'partition-required': 'name one with --partition; dlog search --json shows the partition of a record',
  'invalid-timestamp': 'check the settings message.timestamp.* of the topic, and the clock of the producer',
  'invalid-setting': 'dlog topics alter --help lists the settings',
  'invalid-partitions': 'partitions can only be added, and the default topic has one',
  'unknown-partition': 'partitions count from 0; dlog topics shows how many there are',
  'invalid-query': 'docs/reference/search.md describes queries; put text with special characters in quotes',
  'query-too-large': 'group by fewer labels, or use a longer step',
  'query-timeout': 'select fewer lines or a shorter time',
  'query-too-costly':
    'simplify the regular expressions, or add a word or --since that excludes the large record',
  'search-failed': 'retry, or use another logger with --url; if it happens again, simplify the query',
  unauthorized: 'set a valid token with --token-file or $DLOG_TOKEN; yours may have been replaced',
  forbidden: 'ask an administrator for this role or RBAC rule: docs/how-to/secure.md shows how to grant it',
  'cross-site': 'a proxy is adding browser headers to the request: connect to the logger directly',
  'unknown-host': 'use localhost or the address of the logger, or add the name to its DLOG_API_HOST_NAMES',
  'not-found': `check that the URL is the base URL of a logger, without a path; then ${VERSIONS}`,
  'unknown-producer': 'the loggers no longer know this producer: run the command again',
  'unknown-topic': 'dlog topics lists the topics; dlog topics create NAME adds one',
  'unknown-group': 'dlog groups lists the groups',
  'group-in-use': 'stop its members first: dlog groups describe GROUP shows them',
  'too-many-groups': 'delete groups that are not used: docs/reference/api.md#consumer-groups',
  'default-topic': 'to limit its size, give it a retention: see dlog topics alter --help',
  'too-many-topics': 'delete topics that are not used, or ask for fewer partitions',
  'topics-unsupported': 'finish the upgrade of all loggers first',
  'method-not-allowed': VERSIONS,
  'request-timeout': 'the request arrived too slowly: check the network to the loggers',
  'sequence-gap': SEQUENCE,
  'sequence-conflict': SEQUENCE,
  'producer-fenced': SEQUENCE,
  'producer-moved': SEQUENCE,
  'transfer-impossible': `no follower is connected and caught up; ${STATUS}`,
  'members-managed':
    'on Kubernetes, change the number of replicas: kubectl scale statefulset NAME --replicas N',
  'leader-present': `there is a leader, so no data is lost; ${STATUS}`,
  'rebuild-impossible': 'docs/how-to/recover.md explains what a rebuild needs',
  'not-in-doubt': 'run dlog give-up without an argument to see which offsets are in doubt',
  'nothing-to-erase': 'name the last offset to erase with --through, or delete the topic first',
  'offset-gone': 'these records were deleted: dlog tail --from earliest starts at the first stored record',
  'body-too-large': 'send less at once, or increase DLOG_BODY_LIMIT_BYTES of the loggers',
  'record-too-large': 'send smaller records, or increase DLOG_RECORD_LIMIT_BYTES of the loggers',
  'unsupported-media-type': VERSIONS,
  'offset-out-of-range': 'the topic ends before this offset: dlog topics shows its end',
  'too-many-requests': SLOW_DOWN,
  'headers-too-large': 'check that the token is a single token and not a whole file',
  internal: REPORT,
  'log-damaged':
    'use another logger with --url, and replace the volume of this one: docs/how-to/runbooks/log-damaged.md',
  'unsupported-transfer-coding': VERSIONS,
  'outcome-unknown': 'the record may be stored: dlog tail shows the newest records',
  'no-leader': `a leader needs Consul and a majority of the loggers; with --consul, check --cluster; ${STATUS}`,
  'not-leader': 'retry in a moment',
  overloaded: SLOW_DOWN,
  'shutting-down': 'retry in a moment, or use another logger with --url',
  'bucket-unavailable': 'dlog health says what is wrong with the bucket',
  'backup-unfinished':
    'dlog health says what is wrong with the bucket; a large backup needs a longer --timeout',
  'no-bucket': 'set DLOG_BUCKET_URL: docs/how-to/retention.md',
  'copies-remain': 'see docs/reference/erasure.md#if-a-copy-remains',
  'bucket-failed': 'check the URL and the AWS_* variables: docs/how-to/retention.md',
  'bucket-damaged': 'see docs/how-to/runbooks/bucket-damaged.md',
  'access-unavailable':
    'the loggers get no response from the Kubernetes API server: retry, and look for review-failed in their output',
  'not-ready': 'the logger is starting or has no leader: retry in a moment, or use another one with --url',
  'disk-full':
    'the disks of a majority of the loggers are full: delete a topic or records, keep records for less time, or enlarge the disks',
  // Errors of the client.
  closed: REPORT,
  'queue-full': REPORT,
  'epoch-exhausted': 'this producer id is used up: use another one',
  'bad-answer':
    'this is not a logger: --url needs the base URL of the API (default port 8080), not that of Consul or of the peer port',
  'no-answer':
    'check that a logger runs there, or find one with --url, --kube or --consul; npm start runs loggers on this machine',
  // Errors of dlog.
  'consul-unreachable':
    'check that --consul is the URL of a Consul server or agent, such as http://127.0.0.1:8500',
  usage: 'see dlog --help',
  'not-in-time': `increase --timeout; ${STATUS}`,
  interrupted: 'acknowledged records are stored; others may be stored as well',
  'tls-failed':
    'use https:// for loggers with TLS and http:// for others; set the certificate authority with --ca-file FILE',
  'not-confirmed': 'add --yes to continue without confirmation',
  'no-match':
    'check the file, and check with dlog search that the query finds the lines with the secret; an earlier run may have erased them',
  'version-too-old': 'upgrade the loggers, or use the same version of dlog as the loggers',
  'not-healthy': 'dlog status shows the members; docs/how-to/monitor.md has a runbook for each alert',
  'no-such-member': 'dlog members lists them',
  'no-such-group': 'dlog groups lists them; dlog groups reset --topic creates one',
  'log-not-valid': 'docs/reference/verify.md explains the anomalies',
  'invalid-history': 'dlog verify checks files that dlog load has written',
  'offsets-wrong': 'compare the loggers with dlog verify and a --url for each, and please report this',
  'lines-dropped': 'the lines on stderr say why; without --non-blocking, dlog makes the writer wait instead',
  'file-error': 'check the path, its permissions and the free disk space',
  'kafka-no-answer':
    'check the port: loggers serve Kafka clients at DLOG_KAFKA_PORT, 9092 in the chart with kafka.enabled. With TLS, set --ca-file',
  'kafka-addresses':
    'set DLOG_KAFKA_ADVERTISED of each logger to an address that its clients reach. In the chart, clients outside the cluster need kafka.outside, or dlog kafka forward --kube',
  'kube-config': 'select a kubeconfig with $KUBECONFIG, and one of its contexts with --context',
  'kube-unreachable': 'check that kubectl get pods works, or select another cluster with --context',
  'kube-refused':
    "you need to list pods, and to get and create pods/portforward, in the loggers' namespace. An administrator grants both there: kubectl create rolebinding NAME --namespace NAMESPACE --role distributed-logger-connect --user YOU",
  'kube-no-loggers':
    'select the loggers with --release NAMESPACE/NAME and --context, or other labels with --selector; kubectl get pods -A -l app.kubernetes.io/name=distributed-logger finds loggers',
  'kube-several-releases': 'select one with --release NAMESPACE/NAME, or set $DLOG_RELEASE to that value',
  'kube-untrusted': 'name the loggers with --release NAMESPACE/NAME',
  failed: 'see dlog COMMAND --help',
};

export interface Failure {
  readonly code: FailureCode;
  readonly message: string;
  readonly hint: string;
  /** Outcome of the requested write; null if the command writes nothing. */
  readonly outcome: Outcome | null;
  readonly exitCode: number;
}

export interface Circumstances {
  /** The last problems before the command gave up. */
  readonly retryLog: { readonly none: boolean; readonly code: FailureCode; readonly text: string };
  /** The time limit of the command. */
  readonly timeoutMs: number;
  /** True if the command changes something. Only then it has an outcome. */
  readonly writes: boolean;
}

export function failureOf(error: unknown, { retryLog, timeoutMs, writes }: Circumstances): Failure {
  const exit = exitOf(error, writes);
  if (error instanceof CliError) return own(error, writes && error.mayHaveWritten ? 'unknown' : null, exit);
  if (!(error instanceof ClientError)) return unexpected(error);
  const outcome = writes ? error.outcome : null;
  // dlog itself aborted the client.
  if (error.cause instanceof CliError) {
    // Without a TLS connection, no logger can have received the write.
    const became = error.cause.code === 'tls-failed' && writes ? 'refused' : outcome;
    return own(error.cause, became, exitOf(error.cause, writes));
  }
  if (error.code !== 'aborted') return made(error.code, error.message, outcome, exit);
  const gaveUp = `gave up after ${timeoutMs / 1000} s`;
  return retryLog.none
    ? made('not-in-time', gaveUp, outcome, exit)
    : made(retryLog.code, `${gaveUp}: ${retryLog.text}`, outcome, exit);
}

const own = ({ code, message, hint }: CliError, outcome: Outcome | null, exit: ExitName): Failure => ({
  ...made(code, message, outcome, exit),
  ...(hint !== null && { hint }),
});

function unexpected(error: unknown): Failure {
  // File errors have a path, or the system call `read` or `write`. Network errors are ClientErrors.
  const { path, syscall = '' } = (error ?? {}) as NodeJS.ErrnoException;
  const isFile = path !== undefined || syscall === 'read' || syscall === 'write';
  return made(isFile ? 'file-error' : 'failed', messageOf(error), null, 'refused');
}

const made = (code: FailureCode, message: string, outcome: Outcome | null, exit: ExitName): Failure => ({
  code,
  message,
  hint: HINTS[code],
  outcome,
  exitCode: EXIT_CODES[exit].number,
});

export const failureText = ({ message, hint }: Failure): string =>
  line(`dlog: ${message}`) + line(`hint: ${hint}`);
export const failureJson = (failure: Failure): string => jsonLine({ error: failure });
