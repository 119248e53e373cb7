// Text as editors and programs on Windows save it. The byte order mark of UTF-8 is dropped, and UTF-16 with a mark becomes UTF-8. All other
// bytes pass unchanged, so text in an encoding such as Windows-1252 is stored exactly.
import { TextDecoder } from 'node:util';

export type Utf16 = 'utf-16le' | 'utf-16be';
/** `problem` continues a sentence that begins with the name of the input. */
type Refuse = (problem: string) => Error;
type Decode = (bytes: Buffer, hasMore: boolean) => Buffer;

/** First bytes, in hex, that may be the beginning of a longer mark. No line end is among them, so no complete line waits for more input. */
const PARTIAL_MARK = /^(|ef|efbb|fe|ff|fffe|fffe00|00|0000|0000fe)$/;

/** Files that people take for logs, by their first bytes in hex. */
const BINARY_KINDS: Readonly<Record<string, RegExp>> = {
  'compressed with gzip': /^1f8b08/,
  'compressed with zstd': /^(28b52ffd|5.2a4d18)/,
  'compressed with bzip2, xz, lz4 or Snappy': /^(425a683.314159|fd377a585a00|04224d18|ff060000734e61)/,
  'a zip, 7z or tar archive': /^(504b0304|377abcaf271c|.{512}007573746172(00|2020))/,
  'a binary log of systemd or Windows': /^(4c504b5348485248|456c6646696c6500)/,
  'Parquet, SQLite, PDF or an image': /^(5041523115|53514c697465.{18}00|255044462d3.2e|89504e47|ffd8ffe)/,
  'UTF-16 without a byte order mark': /^(00)?([2-7].00){8}/,
};

/** Continues "the file is". Undefined for text, and for bytes of an unknown kind. */
export function binaryKindOf(bytes: Buffer): string | undefined {
  const head = bytes.toString('hex', 0, 264);
  return Object.entries(BINARY_KINDS).find(([, start]) => start.test(head))?.[0];
}

/** Drops the byte order mark of UTF-8. */
export const withoutMark = (bytes: Buffer): Buffer =>
  bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf ? bytes.subarray(3) : bytes;

/** The encoding that the byte order mark names, or null if the bytes need no conversion. Throws for UTF-32. */
export function utf16Of(head: Buffer, refuse: Refuse): Utf16 | null {
  const mark = head.toString('hex', 0, 4);
  if (mark === 'fffe0000' || mark === '0000feff') throw refuse('is UTF-32: save it as UTF-8');
  if (mark.startsWith('fffe')) return 'utf-16le';
  return mark.startsWith('feff') ? 'utf-16be' : null;
}

/** Converts the chunks of one input to UTF-8, and drops the mark of UTF-16. A broken character becomes U+FFFD. Null converts nothing. */
export function decoderFor(encoding: Utf16 | null): Decode {
  if (encoding === null) return (bytes) => bytes;
  const decoder = new TextDecoder(encoding);
  return (bytes, hasMore) => Buffer.from(decoder.decode(bytes, { stream: hasMore }));
}

/** The text of a stream. Throws for UTF-32, and for known binary files unless `mayBeBinary`. */
export async function* textIn(
  input: AsyncIterable<Buffer | string>,
  refuse: Refuse,
  mayBeBinary = false,
): AsyncGenerator<Buffer> {
  let head = Buffer.alloc(0);
  let decode: Decode | null = null;
  for await (const given of input) {
    const chunk = typeof given === 'string' ? Buffer.from(given) : given;
    if (decode !== null) {
      yield decode(chunk, true);
      continue;
    }
    head = Buffer.concat([head, chunk]);
    if (PARTIAL_MARK.test(head.toString('hex', 0, 4))) continue;
    const kind = mayBeBinary ? undefined : binaryKindOf(head);
    if (kind) throw refuse(`is ${kind}: pipe its text in, such as from zcat, or keep its bytes with --whole`);
    decode = decoderFor(utf16Of(head, refuse));
    yield decode(withoutMark(head), true);
  }
  if (decode === null) yield decoderFor(utf16Of(head, refuse))(head, false);
  else yield decode(Buffer.alloc(0), false);
}
