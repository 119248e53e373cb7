// The ways in which a log fails: damaged files, a request that it refuses, and the end after a failure.

/** Bytes that were durable have changed. If this is found at start, the log is quarantined. */
export class LogDamagedError extends Error {
  override readonly name = 'LogDamagedError';
}

/** The data is intact, but a later version wrote it. The logger must stop and leave it as it is. */
export class UnknownFormatError extends Error {
  override readonly name = 'UnknownFormatError';

  constructor(problem: string) {
    super(
      `${problem}. The data is intact and unchanged. Run the version that wrote it, or a later one (docs/how-to/upgrade.md)`,
    );
  }
}

/** The caller's request was invalid and changed nothing. Any other error during a change ends the log. */
export class RefusedError extends RangeError {
  override readonly name = 'RefusedError';
}

/**
 * Ends a log that cannot continue. After a failed fsync the contents of the disk are unknown, while the page cache still
 * returns the data. The first failure is reported once, and every later call fails with it.
 */
export class Fatal {
  readonly #onFatal: (error: Error) => void;
  readonly #listeners: ((error: Error) => void)[] = [];
  #error: Error | null = null;

  constructor(onFatal: (error: Error) => void) {
    this.#onFatal = onFatal;
  }

  /** The reason why the log has ended; null while it runs. */
  get error(): Error | null {
    return this.#error;
  }

  /** `listener` is called once, when the log ends for any reason. */
  subscribe(listener: (error: Error) => void): void {
    this.#listeners.push(listener);
  }

  /** Ends the log because of a failure, unless it has already ended. Returns the error that ended it. */
  raise(cause: unknown): Error {
    if (this.#error) return this.#error;
    const error = this.end(cause instanceof Error ? cause : new Error(String(cause)));
    this.#onFatal(error);
    return error;
  }

  /** Ends the log without a failure: later calls fail with `error`, and `onFatal` is not called. */
  end(error: Error): Error {
    this.#error = error;
    for (const listener of this.#listeners) listener(error);
    return error;
  }

  /** Throws if the log has ended. */
  check(): void {
    if (this.#error) throw this.#error;
  }
}
