// For tests of entries that expire.
import type { TestContext } from 'node:test';

/** Returns a function that advances `performance.now()` and the timers that were set since this call. Both are restored after the test. */
export function skippingTime(t: TestContext): (ms: number) => void {
  const now = performance.now.bind(performance);
  let skippedMs = 0;
  t.mock.method(performance, 'now', () => now() + skippedMs);
  t.mock.timers.enable({ apis: ['setTimeout'] });
  return (ms) => {
    skippedMs += ms;
    t.mock.timers.tick(ms);
  };
}
