// Requests to end a program. npm passes on a signal that a terminal or a service manager has also sent to the program itself,
// so one request may arrive twice.

/** Within this time, a second signal is the same request. */
const SAME_REQUEST_MS = 1_000;

/** Returns a handler that calls `first` at the first request, and `again` if the user asks again and does not want to wait. */
export function endRequests<T>(first: (reason: T) => void, again: (reason: T) => void): (reason: T) => void {
  let firstMs: number | null = null;
  return (reason) => {
    if (firstMs === null) {
      firstMs = performance.now();
      first(reason);
    } else if (performance.now() - firstMs >= SAME_REQUEST_MS) again(reason);
  };
}
