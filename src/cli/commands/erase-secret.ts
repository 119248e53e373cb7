// The text of dlog erase --containing-file. It stays in this module: callers get only a test for it, and no message quotes it.
import { createReadStream } from 'node:fs';
import { addAbortSignal, type Readable } from 'node:stream';
import type { Terminal } from '../context.ts';
import { CliError } from '../failures.ts';

/** Whether a text contains the secret, or one of its lines. */
export type Contains = (text: string) => boolean;

const BYTES_MAX = 64 * 1024;
/** A shorter text occurs in unrelated lines by chance. The last line of a PEM key may be this short. */
const CHARS_MIN = 4;
/** For JSON in a string of JSON, and so on. */
const ESCAPE_DEPTH = 4;
const ESCAPE = /\\(?:u[\da-fA-F]{4}|["\\/bfnrt])/g;
/** These lines of a key file or of JSON are also in other output, and are no secret. */
const FRAME = /^(?:-----(?:BEGIN|END) [A-Z\d ]+-----|[[\]{},]*)$/;

const refusal = (problem: string, hint: string): CliError =>
  new CliError('usage', `--containing-file ${problem}`, { hint });

/** Rejects if the file is unusable, or if `query`, which is sent to the loggers, contains the secret. */
export async function readSecret(file: string, query: string, terminal: Terminal): Promise<Contains> {
  const parts = partsOf(textOf(await bytesOf(file, terminal)));
  // A search ignores case, and a query has escapes of its own.
  const inQuery = testFor(parts.map((part) => part.toLowerCase()));
  if ([query, query.replace(/\\(.)/gs, '$1')].some((text) => inQuery(text.toLowerCase())))
    throw new CliError('usage', 'the query contains the text of --containing-file, so it was not sent', {
      hint: 'queries are logged: select the lines by their workload or by other words',
    });
  return testFor(parts);
}

async function bytesOf(file: string, { input, isKeyboard, signal }: Terminal): Promise<Buffer> {
  if (file === '-' && isKeyboard)
    throw refusal('- would show the text on the terminal', 'pipe the text into dlog, or name a file');
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  try {
    for await (const chunk of addAbortSignal(
      signal,
      file === '-' ? (input as Readable) : createReadStream(file),
    )) {
      chunks.push(chunk);
      sizeBytes += chunk.length;
      if (sizeBytes > BYTES_MAX) break;
    }
  } catch (error) {
    signal.throwIfAborted();
    // The error's message has the name, which may be the secret itself by mistake.
    throw new CliError(
      'file-error',
      `--containing-file cannot be read: ${(error as NodeJS.ErrnoException).code}`,
      {
        hint: 'give the name of a file that holds the text, or - for stdin',
      },
    );
  }
  if (sizeBytes > BYTES_MAX)
    throw refusal(`has more than ${BYTES_MAX / 1024} KiB`, 'put only the text to erase into the file');
  return Buffer.concat(chunks);
}

function textOf(bytes: Buffer): string {
  const encoding = { fffe: 'utf-16le', feff: 'utf-16be' }[bytes.toString('hex', 0, 2)] ?? 'utf-8';
  const text = new TextDecoder(encoding).decode(bytes);
  if (text.includes('\0') || text.includes('\ufffd'))
    throw refusal('is not text in UTF-8, or in UTF-16 with a byte order mark', 'save the file as UTF-8');
  return text;
}

/** Each line counts alone, because a program's output is stored line by line. */
function partsOf(text: string): string[] {
  const lines = text.split(/\r\n?|\n/).map((line) => line.trim());
  const short = lines.findIndex((line) => line.length < CHARS_MIN && !FRAME.test(line));
  if (short >= 0)
    throw refusal(
      `has fewer than ${CHARS_MIN} characters in line ${short + 1}, which would match unrelated lines`,
      'remove that line, or add the text that is printed next to it',
    );
  const parts = [...new Set(lines.filter((line) => !FRAME.test(line)))];
  if (parts.length === 0) throw refusal('has no text to look for', 'put the text to erase into the file');
  return parts;
}

const testFor =
  (parts: readonly string[]): Contains =>
  (given) => {
    let text = given;
    for (let depth = 0; !parts.some((part) => text.includes(part)); depth += 1) {
      if (depth === ESCAPE_DEPTH || !text.includes('\\')) return false;
      text = text.replace(ESCAPE, (escaped) => JSON.parse(`"${escaped}"`));
    }
    return true;
  };
