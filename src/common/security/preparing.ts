// Lets a request wait for `Identity.prepare` without being overtaken. Appends on one connection must keep their order.

const lastWaits = new WeakMap<object, Promise<unknown>>();

/** Settles like `preparing`, but after the earlier waits of `connection`. Null if there is nothing to wait for. */
export function inOrder(connection: object, preparing: Promise<unknown> | null): Promise<unknown> | null {
  const earlier = lastWaits.get(connection);
  if (preparing === null && earlier === undefined) return null;
  const wait = Promise.allSettled([earlier, preparing]).then(() => preparing);
  const forget = (): void => {
    if (lastWaits.get(connection) === wait) lastWaits.delete(connection);
  };
  lastWaits.set(connection, wait);
  wait.then(forget, forget);
  return wait;
}
