// dlog produce --non-blocking: for the end of a pipe. The program that writes into it dies of SIGPIPE if dlog ends, and hangs if dlog
// stops reading. So dlog reads to the end whatever happens, and drops what it cannot store.

import type { Readable } from 'node:stream';
import { Shipper } from '../../client/internal.ts';
import { grouped } from '../../common/lib/text.ts';
import { textIn } from '../../common/lib/text-input.ts';
import type { CommandContext } from '../context.ts';
import { CliError } from '../failures.ts';
import { counted } from '../numbers.ts';
import { jsonLine } from '../output.ts';

/** A writer that is faster than the loggers is slowed down, but only while they answer within this time. */
const PATIENCE_MS = 1000;
/** A signal to a pipeline also reaches the writer, whose last lines say how it ended. */
const LAST_LINES_MS = 2000;
/** How long these may then take to be stored. */
const LAST_SEND_MS = 3000;

export async function produceNonBlocking({ invocation, options, terminal }: CommandContext): Promise<void> {
  if (invocation.operands.some((text) => text !== '-'))
    throw new CliError('usage', '--non-blocking reads stdin, and takes no text arguments');
  const onProblem = (text: string): void => {
    if (!invocation.json) terminal.note(`dlog: ${text}`);
  };
  const shipper = new Shipper({ ...options, onProblem });
  const input = terminal.input as Readable;
  const endOfInput = after(terminal.signal, terminal.isKeyboard ? 0 : LAST_LINES_MS);
  endOfInput.addEventListener('abort', () => input.destroy());
  const endOfSending = after(endOfInput, LAST_SEND_MS);
  let fault: { readonly error: unknown } | null = null;
  try {
    for await (const chunk of textIn(input, (problem) => new CliError('file-error', `stdin ${problem}`))) {
      shipper.write(chunk);
      await shipper.room(PATIENCE_MS);
    }
  } catch (error) {
    if (!endOfInput.aborted) fault = { error };
  }
  const shipped = await shipper.close(
    AbortSignal.any([endOfSending, AbortSignal.timeout(invocation.timeoutMs)]),
  );
  if (invocation.json) terminal.out(jsonLine(shipped));
  else
    terminal.note(`${grouped(shipped.stored)} ${shipped.stored === 1 ? 'record' : 'records'} acknowledged`);
  if (fault !== null) throw fault.error;
  const lost = shipped.dropped + shipped.unconfirmed;
  if (lost > 0)
    throw new CliError(
      'lines-dropped',
      `${counted(lost, 'line')} ${lost === 1 ? 'was' : 'were'} not acknowledged`,
    );
}

/** Aborts `delayMs` after `signal`. */
function after(signal: AbortSignal, delayMs: number): AbortSignal {
  const later = new AbortController();
  signal.addEventListener('abort', () => setTimeout(() => later.abort(), delayMs).unref(), { once: true });
  return later.signal;
}
