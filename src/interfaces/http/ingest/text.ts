// The text of a body of lines. UTF-16 becomes UTF-8 if a byte order mark or the charset declares it. All other bytes stay as they are.
import { LoggerError } from '../../../common/errors.ts';
import {
  binaryKindOf,
  decoderFor,
  type Utf16,
  utf16Of,
  withoutMark,
} from '../../../common/lib/text-input.ts';
import type { Steps } from '../../../common/lib/turns.ts';

const STEP_BYTES = 64 * 1024;
const SEND_TEXT = 'send plain text, or set the header Content-Encoding to gzip or zstd';

const refuse = (problem: string): Error => new LoggerError('unsupported-media-type', `the body ${problem}`);

/** Without a byte order mark. Throws unsupported-media-type for UTF-32 and for known binary files. */
export function* textOf(body: Buffer, contentType: string): Steps<Buffer> {
  const unmarked = withoutMark(body);
  if (unmarked !== body) return unmarked;
  const encoding = utf16Of(body, refuse) ?? charsetOf(contentType, body);
  if (encoding === null) {
    const kind = binaryKindOf(body);
    if (kind) throw refuse(`is ${kind}: ${SEND_TEXT}`);
    return body;
  }
  const decode = decoderFor(encoding);
  const pieces: Buffer[] = [];
  for (let at = 0; at < body.length; at += STEP_BYTES) {
    pieces.push(decode(body.subarray(at, at + STEP_BYTES), at + STEP_BYTES < body.length));
    yield;
  }
  return Buffer.concat(pieces);
}

/** The name utf-16 leaves the byte order open: Java means big-endian by it, and .NET little-endian. */
function charsetOf(contentType: string, body: Buffer): Utf16 | null {
  const charset = /;\s*charset="?utf-16(le|be)?/i.exec(contentType);
  if (charset === null) return null;
  const isBigEndian = charset[1] === undefined ? body[0] === 0 : charset[1].toLowerCase() === 'be';
  return isBigEndian ? 'utf-16be' : 'utf-16le';
}
