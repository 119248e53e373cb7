// Errors of calls to Consul. After a failed write, a caller must know whether it may have been carried out anyway, so that is
// a field, `maybeDone`.

export type ConsulFailure =
  /** No connection: wrong address, no listener, or no route. */
  | 'unreachable'
  /** The deadline passed, or the connection broke, after the request may have been sent. */
  | 'timeout'
  | 'broken'
  /** Consul has no leader. */
  | 'no-leader'
  /** The token does not allow the call. */
  | 'denied'
  /** Another answer of status 4xx: every server would reject this request. */
  | 'rejected'
  /** Another answer of status 5xx. */
  | 'server-error'
  /** An answer of status 2xx that does not have Consul's format. */
  | 'malformed'
  /** The caller cancelled the call. */
  | 'cancelled';

export class ConsulError extends Error {
  override readonly name = 'ConsulError';
  readonly failure: ConsulFailure;
  /** False if the request certainly was not and will not be carried out. */
  readonly maybeDone: boolean;

  constructor(
    failure: ConsulFailure,
    message: string,
    options: { maybeDone?: boolean; cause?: unknown } = {},
  ) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.failure = failure;
    this.maybeDone = options.maybeDone ?? false;
  }
}

/** The reason for a rolled-back transaction. Consul also rolls back if the token does not allow an operation. */
export function rolledBackFor(errors: readonly { readonly what: string }[]): ConsulError {
  const what = errors.map((error) => error.what).join('; ');
  return new ConsulError(
    what.includes('Permission denied') ? 'denied' : 'rejected',
    `the transaction failed: ${what}`,
  );
}

/** The register's key holds something that no logger wrote. Treating it as missing could elect a wrong leader. */
export class RegisterMalformed extends Error {
  override readonly name = 'RegisterMalformed';

  constructor(key: string, index: number, problem: string) {
    super(`the Consul key ${key} (ModifyIndex ${index}) is not a register: ${problem}`);
  }
}

/** Another running logger, or something that is not a logger, has this logger's name in Consul. */
export class IdentityTaken extends Error {
  override readonly name = 'IdentityTaken';
}
