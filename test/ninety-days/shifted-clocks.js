// Preloaded into each thread of a program (`--import`). It advances all clocks by the milliseconds in the file TEST_CLOCK.
// It is JavaScript, because each thread would load a compiler to strip the types.
import { readFileSync } from 'node:fs';

/** The file changes only during a longer pause (clock.ts), so no thread ever sees an old value. */
const LOOK_MS = 100;
const realWall = Date.now;
const realNow = performance.now.bind(performance);
const realNanos = process.hrtime.bigint;
let shiftMs = 0;
let lookedMs = Number.NEGATIVE_INFINITY;

function shift() {
  const nowMs = realNow();
  if (nowMs - lookedMs > LOOK_MS) {
    lookedMs = nowMs;
    shiftMs = Number(readFileSync(process.env.TEST_CLOCK, 'utf8'));
  }
  return shiftMs;
}

Date.now = () => realWall() + shift();
performance.now = () => realNow() + shift();
process.hrtime.bigint = () => realNanos() + BigInt(shift()) * 1_000_000n;
