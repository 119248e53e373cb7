// Appends the clock's and the processor's seconds of each test file to the file that TEST_TIMES names. `.ci/run` shows the slowest.
import { appendFileSync, readFileSync } from 'node:fs';

const TICKS_PER_SECOND = 100;
const { TEST_TIMES } = process.env;
// A test may start the test runner.
delete process.env.TEST_TIMES;

/** Of this process, and of its children that have ended. */
function processorSeconds(): number {
  const fields = readFileSync('/proc/self/stat', 'utf8')
    .replace(/^.*\) /, '')
    .split(' ');
  return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / TICKS_PER_SECOND;
}

let running: { file: string; clock: number; processor: number } | undefined;

/** Ends the time of the file before. */
export function beginFile(file?: string): void {
  if (!TEST_TIMES) return;
  const [clock, processor] = [process.uptime(), processorSeconds()];
  if (running) {
    const seconds = [clock - running.clock, processor - running.processor].map((one) => one.toFixed(1));
    appendFileSync(TEST_TIMES, `${[...seconds, running.file].join('\t')}\n`);
  }
  running = file === undefined ? undefined : { file, clock, processor };
}

process.once('exit', () => beginFile());
