// Reads a file of dlog erase --containing-file, and refuses one whose lines may also be in unrelated output. No message quotes its text.
import { createReadStream } from 'node:fs';
import { addAbortSignal, type Readable } from 'node:stream';
import { textIn } from '../../common/lib/text-input.ts';
import type { Terminal } from '../context.ts';
import { CliError } from '../failures.ts';

/** A line of the file. Each counts alone, because a program's output is stored line by line. */
export interface SecretLine {
  readonly number: number;
  readonly text: string;
  /** The end of a PEM key may be too short to be looked for inside other words. */
  readonly isWord: boolean;
}

const BYTES_MAX = 64 * 1024;
/** A shorter text occurs in unrelated lines by chance. Among several lines, it is also less certain that the user has meant it. */
const CHARS_MIN = { alone: 4, amongOthers: 8 } as const;
/** These lines of a key file or of JSON are also in other output, and are no secret. */
const FRAME = /^(?:-----(?:BEGIN|END) [A-Z\d ]+-----|[[\]{},]*)$/;
/** What OpenSSL writes beside a key, and the line with which the keys of OpenSSH begin. */
const PEM_HEADER =
  /^(?:(?:Proc-Type|DEK-Info|localKeyID|friendlyName):|(?:Bag|Key) Attributes|subject=|issuer=|b3BlbnNzaC1rZXktdjEA.{50}$)/;
/** A setting, markup, several words or an ordinary word. Base64 has `=` only at its end. */
const NOT_A_VALUE = /[\s:"'<]|=[^=]|^\p{L}\p{Ll}*$/u;

export const ONLY_VALUES =
  'the file must contain only the secret itself, as the pod printed it: a token or password without its name and quotes, or a PEM key. Decode the values of a Secret from Base64';

/** `name` stands for the file in messages. Its path may be the secret itself by mistake. */
export async function linesOfFile(
  file: string,
  name: string,
  isVerbatim: boolean,
  terminal: Terminal,
): Promise<SecretLine[]> {
  const refusal = (problem: string, hint = ONLY_VALUES): CliError =>
    new CliError('usage', `nothing was changed: ${name} ${problem}`, { hint });
  if (file === '-' && terminal.isKeyboard)
    throw refusal(
      'would be typed on the terminal, which shows it',
      'pipe the text into dlog, or name a file',
    );
  const text = await textOf(file, name, terminal, refusal);
  if (/[\0\ufffd]/.test(text))
    throw refusal('is not text in UTF-8, or in UTF-16 with a byte order mark', 'save the file as UTF-8');
  const hasKey = /^\s*-----BEGIN /m.test(text);
  // A key that was copied out of JSON has escapes.
  const plain = hasKey ? text.replace(/(?:\\+r)?\\+n/g, '\n').replace(/\\+\//g, '/') : text;
  const all = plain.split(/\r\n?|\n/).map((line) => line.trim());
  const endsKey = (at: number): boolean =>
    all[at + 1]?.startsWith('-----END ') === true && /^[\w+/]+=*$/.test(all[at] ?? '');
  const lines = all.flatMap((line, at) =>
    FRAME.test(line) || (hasKey && PEM_HEADER.test(line))
      ? []
      : { number: at + 1, text: line, isWord: endsKey(at) && line.length < CHARS_MIN.amongOthers },
  );
  if (lines.length === 0) throw refusal('has no text to look for');
  const short = lines.find((line) => line.text.length < CHARS_MIN.alone);
  const doubtful =
    !isVerbatim &&
    new Set(lines.map((line) => line.text)).size > 1 &&
    lines.find(
      (line) =>
        !endsKey(line.number - 1) &&
        (line.text.length < CHARS_MIN.amongOthers || NOT_A_VALUE.test(line.text)),
    );
  if (doubtful)
    throw refusal(
      `has a setting, a word or a short text in line ${doubtful.number}, which may also be in unrelated lines`,
      `${ONLY_VALUES}. If that whole line is a secret, give it a --containing-file of its own, or add --verbatim if every line is one`,
    );
  if (short)
    throw refusal(
      `has fewer than ${CHARS_MIN.alone} characters in line ${short.number}, which would match unrelated lines`,
      'add the text that is printed next to it',
    );
  return lines;
}

async function textOf(
  file: string,
  name: string,
  { input, signal }: Terminal,
  refusal: (problem: string) => CliError,
): Promise<string> {
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  try {
    const bytes = addAbortSignal(signal, file === '-' ? (input as Readable) : createReadStream(file));
    for await (const chunk of textIn(bytes, refusal, true)) {
      chunks.push(chunk);
      sizeBytes += chunk.length;
      if (sizeBytes > BYTES_MAX) throw refusal(`has more than ${BYTES_MAX / 1024} KiB`);
    }
  } catch (error) {
    signal.throwIfAborted();
    if (error instanceof CliError) throw error;
    // The error's message has the path.
    throw new CliError('file-error', `${name} cannot be read: ${(error as NodeJS.ErrnoException).code}`, {
      hint: 'give --containing-file the name of a file that holds the text, or - for stdin',
    });
  }
  return Buffer.concat(chunks).toString();
}
