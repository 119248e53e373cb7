// Every error that leaves a program of ours, in one table: its stable code, HTTP status, title and what a
// caller may do about it. The documented table (docs/reference/errors.md) is compared with this one by a test.
//
// `outcome` is what the caller may conclude about the write it asked for:
//   refused  nothing of it was stored and nothing ever will be;
//   unknown  it may be stored now or later: repeat it with the same producer id and sequence to find out;
//   none     no write was asked for.
//
// Some HTTP clients and proxies repeat any request after a 429 or 503, without asking the caller: by default Istio, and Apache
// HttpClient 5.6.1, whose DefaultHttpRequestRetryStrategy ignores the method after a response, against RFC 9110, 9.2.2.
// After an unknown outcome that could store a record twice, so such errors have other statuses and no `Retry-After`.

export type Outcome = 'refused' | 'unknown' | 'none';

export interface ErrorKind {
  readonly status: number;
  readonly title: string;
  /** When the same request may succeed; null where it never will. A takeover takes well under a second. */
  readonly retryAfterMs: number | null;
  readonly outcome: Outcome;
}

const kind = (
  status: number,
  title: string,
  retryAfterMs: number | null = null,
  outcome: Outcome = 'refused',
): ErrorKind => ({ status, title, retryAfterMs, outcome });

export const ERRORS = {
  'invalid-request': kind(400, 'The request is malformed'),
  'invalid-offset': kind(400, 'The offset must be a whole number, 0 or higher'),
  'invalid-record': kind(400, 'A record in the body is malformed'),
  'invalid-batch': kind(400, 'The record batch in the body is malformed'),
  'invalid-producer': kind(400, 'The producer headers are incomplete or malformed'),
  'key-required': kind(400, 'A compacted topic accepts only records with a key'),
  'partition-required': kind(400, 'The topic has several partitions, so the request must name one'),
  'invalid-timestamp': kind(400, "The topic does not accept a record's time"),
  'invalid-setting': kind(400, 'A setting of the topic is unknown, invalid or not supported'),
  'invalid-partitions': kind(400, 'The topic cannot have this number of partitions'),
  'invalid-query': kind(400, 'The search query is malformed', null, 'none'),
  'query-too-costly': kind(400, 'The search query takes too long on a record', null, 'none'),
  'query-too-large': kind(400, 'The query has too many series or points', null, 'none'),
  unauthorized: kind(401, 'A valid bearer token is required'),
  forbidden: kind(403, 'The token lacks the required role'),
  'cross-site': kind(403, 'Requests from pages of other sites are rejected'),
  'unknown-host': kind(403, 'The requested host name does not belong to this logger'),
  'not-found': kind(404, 'There is no such resource'),
  'unknown-topic': kind(404, 'There is no topic with this name'),
  'unknown-partition': kind(404, 'The topic has no partition with this index'),
  'unknown-group': kind(404, 'There is no consumer group with this id'),
  'unknown-producer': kind(404, 'The log does not know this producer'),
  'method-not-allowed': kind(405, 'The resource does not support this method'),
  'request-timeout': kind(408, 'The request did not arrive in time'),
  'sequence-gap': kind(409, 'The sequence is not the next one of this producer'),
  'sequence-conflict': kind(409, 'The sequence was used for other content'),
  'producer-fenced': kind(409, 'A newer epoch of this producer exists'),
  'producer-moved': kind(409, 'The last batch of this producer is not the one in Producer-After'),
  'transfer-impossible': kind(409, 'Leadership cannot be transferred now', 1000, 'none'),
  'members-managed': kind(409, 'The members are managed by the StatefulSet', null, 'none'),
  'default-topic': kind(409, 'The default topic cannot be deleted'),
  'too-many-topics': kind(409, 'The limit on topics has been reached'),
  'topics-unsupported': kind(409, 'A logger is too old for this feature', 1000),
  'group-in-use': kind(409, 'The consumer group has members'),
  'too-many-groups': kind(409, 'There are too many consumer groups and offsets'),
  'leader-present': kind(409, 'There is a leader, so the register is not lost', null, 'none'),
  'rebuild-impossible': kind(409, 'The register cannot be rebuilt now', null, 'none'),
  'not-in-doubt': kind(409, 'These are not the offsets in doubt', null, 'none'),
  'nothing-to-erase': kind(409, 'The topic has no deleted records to erase', null, 'none'),
  'no-bucket': kind(409, 'The leader has no bucket', null, 'none'),
  'offset-gone': kind(410, 'Retention has deleted the records at this offset', null, 'none'),
  'body-too-large': kind(413, 'The body is larger than allowed'),
  'record-too-large': kind(413, 'A record is larger than allowed'),
  'unsupported-media-type': kind(415, 'The content type is not supported'),
  'offset-out-of-range': kind(416, 'The offset is beyond the end of the log', null, 'none'),
  'too-many-requests': kind(429, 'Too many requests are waiting', 1000),
  'headers-too-large': kind(431, 'The request headers are larger than allowed'),
  internal: kind(500, 'The logger failed unexpectedly', 1000, 'unknown'),
  'log-damaged': kind(500, 'The log of this logger is damaged', 1000, 'none'),
  'unsupported-transfer-coding': kind(501, 'The transfer coding is not supported'),
  'no-leader': kind(503, 'There is no leader now', 100),
  'not-leader': kind(503, 'This logger is not the leader', 100),
  overloaded: kind(503, 'Too much data is waiting to be appended', 1000),
  'shutting-down': kind(503, 'This logger is shutting down', 100),
  'not-ready': kind(503, 'This logger is not ready', 1000, 'none'),
  'access-unavailable': kind(503, 'Access cannot be checked with Kubernetes now', 1000),
  'bucket-unavailable': kind(503, 'The records are in a bucket that cannot be read now', 1000, 'none'),
  'bucket-damaged': kind(503, 'The records are in an object that is missing or damaged', 5000, 'none'),
  'backup-unfinished': kind(503, 'The backup is not in the bucket yet', 1000, 'none'),
  'search-failed': kind(503, 'The search was stopped before it finished', 1000, 'none'),
  'query-timeout': kind(504, 'The query did not finish in time', null, 'none'),
  'outcome-unknown': kind(504, 'Leadership ended before the write was acknowledged', 100, 'unknown'),
  'disk-full': kind(507, 'The disk is full', 1000),
} as const satisfies Record<string, ErrorKind>;

export type ErrorCode = keyof typeof ERRORS;

/** Codes of what lies with the loggers: too much at a time, or something that they cannot do now. 501 lies with the client. */
export const LOGGER_ERRORS = (Object.keys(ERRORS) as ErrorCode[])
  .filter(
    (code) => ERRORS[code].status === 429 || (ERRORS[code].status >= 500 && ERRORS[code].status !== 501),
  )
  // They label the metrics of appends, which never wait for a backup.
  .filter((code) => code !== 'backup-unfinished');

/** An error with a stable code. `detail` is for people; `extra` is added to the problem document as it is. */
export class LoggerError extends Error {
  override readonly name = 'LoggerError';
  readonly code: ErrorCode;
  readonly extra: Readonly<Record<string, string | number | boolean>>;

  constructor(
    code: ErrorCode,
    detail?: string,
    options: {
      cause?: unknown;
      extra?: Record<string, string | number | boolean>;
    } = {},
  ) {
    super(detail ?? ERRORS[code].title, options.cause === undefined ? undefined : { cause: options.cause });
    this.code = code;
    this.extra = options.extra ?? {};
  }

  get kind(): ErrorKind {
    return ERRORS[this.code];
  }
}

/** RFC 9457 problem document. `code` is ours and stable; `type` names the same code as a URI reference. */
export interface Problem {
  type: string;
  title: string;
  status: number;
  code: ErrorCode;
  detail: string;
  outcome: Outcome;
  retryable: boolean;
  [extra: string]: string | number | boolean;
}

export function problemOf(error: LoggerError): Problem {
  const { status, title, outcome, retryAfterMs } = error.kind;
  return {
    ...error.extra,
    type: `urn:distributed-logger:error:${error.code}`,
    title,
    status,
    code: error.code,
    detail: error.message,
    outcome,
    retryable: retryAfterMs !== null,
    ...(retryAfterMs !== null && { retryAfterMs }),
  };
}

export function messageOf(error: unknown): string {
  // When every address of a host name fails, Node.js reports them in an error without a message.
  if (error instanceof AggregateError && error.message === '') return error.errors.map(messageOf).join(', ');
  return error instanceof Error ? error.message : String(error);
}

/** The statuses of refusals that say nothing against the body: they end once a token is accepted, a topic exists, or a fault is over. */
export const CURABLE_STATUSES: readonly number[] = [401, 403, 404, 408, 500];

/** Whether an error code of Node.js or OpenSSL means that a certificate was not accepted. */
export const isCertificateError = (code: string): boolean =>
  /^(ERR_TLS_CERT|UNABLE_TO_|CERT_|DEPTH_ZERO_|SELF_SIGNED_|INVALID_CA$|HOSTNAME_MISMATCH$)/.test(code);
