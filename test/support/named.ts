// The error of a timeout names neither the request nor its target, and has no stack.

/** Settles as `work` does, but an error begins with `what`. */
export const named = <T>(what: string, work: Promise<T>): Promise<T> =>
  work.catch((cause) => {
    throw new Error(`${what}: ${cause.message}`, { cause });
  });
