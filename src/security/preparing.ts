// Lets a request wait for `Identity.prepare`: not for ever, and without being overtaken. Appends on one connection must keep their order.
import { LoggerError } from '../errors.ts';

const WAIT_MS = 10_000;
const lastWaits = new WeakMap<object, Promise<void>>();

/** Settles like `preparing`, but after the earlier waits of `connection`. Null if there is nothing to wait for. */
export function inOrder(connection: object, preparing: Promise<void> | null): Promise<void> | null {
  const earlier = lastWaits.get(connection);
  if (preparing === null && earlier === undefined) return null;
  const own = preparing === null ? undefined : withDeadline(preparing);
  const wait = Promise.allSettled([earlier, own]).then(() => own);
  const forget = (): void => {
    if (lastWaits.get(connection) === wait) lastWaits.delete(connection);
  };
  lastWaits.set(connection, wait);
  wait.then(forget, forget);
  return wait;
}

/** The reviews go on, so a repeated request finds them done. */
const withDeadline = (preparing: Promise<void>): Promise<void> =>
  new Promise((resolve, reject) => {
    const giveUp = (): void =>
      reject(new LoggerError('access-unavailable', `the reviews take more than ${WAIT_MS / 1000} s`));
    const timer = setTimeout(giveUp, WAIT_MS);
    preparing.then(resolve, reject).finally(() => clearTimeout(timer));
  });
