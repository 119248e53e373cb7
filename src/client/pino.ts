// The pino transport: `pino.transport({ target: '@distributed-logger/client/pino', options })`. pino runs it in a worker thread, and an
// error there would end the application. So it never fails: it says on stderr what is wrong.
import { writeSync } from 'node:fs';
import { Writable } from 'node:stream';
import { messageOf } from '../common/errors.ts';
import { oneLine, withoutUserInfo } from '../common/lib/text.ts';
import { Shipper, type ShipperOptions } from './shipper.ts';

const DEFAULT_EXIT_TIMEOUT_MS = 5000;
/** pino throws if a transport needs ten seconds to end. */
const EXIT_TIMEOUT_MAX_MS = 8000;

export interface TransportOptions extends Omit<ShipperOptions, 'onProblem' | 'dial'> {
  /** How long the exit of the application, and `logger.flush`, wait for the loggers. At most 8000. */
  readonly exitTimeoutMs?: number;
}

export default function transport(options: TransportOptions): Writable {
  const ready = open(options);
  const stream = new Writable({
    // Back pressure would only move the lines into pino's own buffer, which has no bound.
    write(chunk: Buffer, _encoding, done) {
      ready?.shipper.write(chunk);
      done();
    },
    final(done) {
      const ended = (): void => done();
      Promise.resolve(ready?.shipper.close(AbortSignal.timeout(ready.timeoutMs))).then(ended, ended);
    },
  });
  const flush = (done: () => void): void =>
    void Promise.resolve(ready?.shipper.flush(ready.timeoutMs)).then(done);
  return Object.assign(stream, { flush });
}

function open(options: TransportOptions): { readonly shipper: Shipper; readonly timeoutMs: number } | null {
  try {
    const { exitTimeoutMs = DEFAULT_EXIT_TIMEOUT_MS, ...others } = options;
    if (!Number.isInteger(exitTimeoutMs) || exitTimeoutMs < 0)
      throw new TypeError(`exitTimeoutMs is ${exitTimeoutMs}: expected a whole number, 0 or higher`);
    return {
      shipper: new Shipper({ ...others, onProblem: report }),
      timeoutMs: Math.min(exitTimeoutMs, EXIT_TIMEOUT_MAX_MS),
    };
  } catch (error) {
    report(`all lines are dropped: an option is wrong: ${messageOf(error)}`);
    return null;
  }
}

/** A worker's `process.stderr` goes through the main thread, which is blocked during the exit. */
function report(text: string): void {
  try {
    writeSync(2, `distributed-logger: ${oneLine(withoutUserInfo(text))}\n`);
  } catch {
    // Nobody reads stderr.
  }
}
