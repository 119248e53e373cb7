// Makes one asynchronous call in the middle of some work fail. A test tries each call in turn.

export class FailingCall {
  /** Counts down with each call. The one that finds 0 fails. */
  left = Number.POSITIVE_INFINITY;
  readonly #error: Error;

  constructor(error: Error) {
    this.#error = error;
  }

  get hasFailed(): boolean {
    return this.left < 0;
  }

  /** `object`, whose methods with these names count. */
  in<T extends object>(object: T, names: readonly string[]): T {
    return new Proxy(object, {
      get: (target, name: string) => {
        const value = target[name];
        if (typeof value !== 'function') return value;
        return (...given) =>
          names.includes(name) && this.left-- === 0
            ? Promise.reject(this.#error)
            : value.apply(target, given);
      },
    });
  }
}
