// The tests' one way to poll. The deadline is so generous that only a fault exceeds it.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';

const DEADLINE_MS = 120_000;
/** The pause grows, because polling takes processor time from the process that it waits for. */
const POLL_FIRST_MS = 5;
const POLL_MAX_MS = 150;
const POLL_GROWTH = 1.25;

/** Resolves with the first result of `ask` that is not null, false or undefined. */
export async function eventually<T>(
  what: string,
  ask: () => Promise<T | null | false | undefined> | T | null | false | undefined,
  deadlineMs = DEADLINE_MS,
): Promise<T> {
  const endMs = performance.now() + deadlineMs;
  for (let pauseMs = POLL_FIRST_MS; ; pauseMs = Math.min(pauseMs * POLL_GROWTH, POLL_MAX_MS)) {
    const answer = await ask();
    if (answer !== null && answer !== false && answer !== undefined) return answer;
    assert.ok(performance.now() < endMs, `waited ${deadlineMs} ms until ${what}`);
    await sleep(pauseMs);
  }
}
