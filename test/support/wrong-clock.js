// Preloaded into each thread of a logger (`--import`) to shift its time of day. The file named after the
// logger's id in the folder TEST_CLOCKS holds the shift in milliseconds; without the file, the time is right.
// It is JavaScript, because each thread would load a compiler to strip the types.
import { readFileSync } from 'node:fs';

const LOOK_MS = 50;
const file = `${process.env.TEST_CLOCKS}/${process.env.DLOG_ID}`;
const rightNow = Date.now;
let wrongMs = 0;
let lookedMs = 0;

Date.now = () => {
  const nowMs = rightNow();
  if (Math.abs(nowMs - lookedMs) > LOOK_MS) {
    lookedMs = nowMs;
    wrongMs = read();
  }
  return nowMs + wrongMs;
};

function read() {
  try {
    return Number(readFileSync(file, 'utf8'));
  } catch (error) {
    if (error.code === 'ENOENT') return 0;
    throw error;
  }
}
