// Errors of the client. `outcome` states what became of a failed write: `refused` means that it is not stored and never will be,
// `unknown` that it may be stored now or later. Only a refused write may be sent again under another sequence.
import type { ErrorCode, Outcome } from '../common/errors.ts';

/** The loggers' error codes and those of the client itself. */
export type ClientErrorCode =
  | ErrorCode
  | 'aborted'
  | 'closed'
  | 'queue-full'
  | 'epoch-exhausted'
  | 'bad-answer'
  | 'no-answer'
  | 'version-too-old';

/** Why an attempt is repeated: a logger's error code or a connection problem. A fixed set, usable as a metric label. */
export type RetryReason =
  | ErrorCode
  | 'connect-failed'
  | 'connection-lost'
  | 'timeout'
  | 'superseded'
  | 'redirect-loop'
  | 'bad-answer'
  | 'leader-unknown'
  | 'consul-failed';

export class ClientError extends Error {
  override readonly name = 'ClientError';
  readonly code: ClientErrorCode;
  readonly outcome: Outcome;
  /** Other members of the problem document, such as `first` and `commit` for offset-gone. */
  readonly extra: Readonly<Record<string, unknown>>;

  constructor(
    code: ClientErrorCode,
    message: string,
    options: { outcome: Outcome; extra?: Readonly<Record<string, unknown>>; cause?: unknown },
  ) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.code = code;
    this.outcome = options.outcome;
    this.extra = options.extra ?? {};
  }

  /** The same error for a write that an earlier attempt may have stored. */
  asUnknown(): ClientError {
    return new ClientError(this.code, this.message, { outcome: 'unknown', extra: this.extra, cause: this });
  }
}

/**
 * After one of these errors the loggers expect another sequence than the producer does, so it stops sending until `resume()`.
 * `producer-fenced`: another producer with the same id has begun a newer epoch. `producer-moved`: a batch of an older epoch was stored
 * after `resume()` had read the producer's state.
 */
const PRODUCER_STATE_CODES: readonly ClientErrorCode[] = [
  'unknown-producer',
  'sequence-gap',
  'sequence-conflict',
  'producer-fenced',
  'producer-moved',
  'epoch-exhausted',
];

export const endsProducerEpoch = (code: ClientErrorCode): boolean => PRODUCER_STATE_CODES.includes(code);
