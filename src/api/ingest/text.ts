// The text of a body of lines. UTF-16, which programs on Windows write, becomes UTF-8. All other bytes stay as they are.
import { LoggerError } from '../../errors.ts';
import { binaryKindOf } from '../../lib/text-input.ts';
import type { Steps } from '../../lib/turns.ts';

const STEP_BYTES = 64 * 1024;
const SEND_TEXT = 'send its text, or name gzip or zstd in the header field Content-Encoding';

/** Without a byte order mark. Throws unsupported-media-type for UTF-32 and for known binary files. */
export function* textOf(body: Buffer, contentType: string): Steps<Buffer> {
  const head = body.toString('hex', 0, 4);
  if (head === 'fffe0000' || head === '0000feff')
    throw new LoggerError('unsupported-media-type', 'the body is UTF-32: send UTF-8 or UTF-16');
  if (head.startsWith('efbbbf')) return body.subarray(3);
  const encoding = body.length % 2 === 0 ? utf16Of(head, body, contentType) : null;
  const kind = encoding === null && binaryKindOf(body);
  if (kind) throw new LoggerError('unsupported-media-type', `the body is ${kind}: ${SEND_TEXT}`);
  if (encoding === null) return body;
  const decoder = new TextDecoder(encoding);
  const pieces: Buffer[] = [];
  for (let at = 0; at < body.length; at += STEP_BYTES) {
    const stream = at + STEP_BYTES < body.length;
    pieces.push(Buffer.from(decoder.decode(body.subarray(at, at + STEP_BYTES), { stream })));
    yield;
  }
  return Buffer.concat(pieces);
}

/** By the byte order mark, by the charset, or by a first character and a last line end that have two bytes each. */
function utf16Of(head: string, body: Buffer, contentType: string): 'utf-16le' | 'utf-16be' | null {
  if (head.startsWith('fffe')) return 'utf-16le';
  if (head.startsWith('feff')) return 'utf-16be';
  const charset = /;\s*charset="?utf-16(le|be)?/i.exec(contentType);
  if (charset !== null) return charset[1]?.toLowerCase() === 'be' || body[0] === 0 ? 'utf-16be' : 'utf-16le';
  const tail = body.toString('hex', Math.max(0, body.length - 2));
  if (body[1] === 0 && tail === '0a00') return 'utf-16le';
  return body[0] === 0 && tail === '000a' ? 'utf-16be' : null;
}
