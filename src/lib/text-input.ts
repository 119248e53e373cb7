// Text as editors and programs on Windows save it: a byte order mark is dropped, and UTF-16 becomes UTF-8. All other bytes pass unchanged.
// Binary data may begin like the mark of UTF-16 or UTF-32, so these count only if the first line is valid.
import { TextDecoder } from 'node:util';

interface Mark {
  readonly bytes: Buffer;
  readonly encoding: 'utf-8' | 'utf-16le' | 'utf-16be' | 'utf-32';
  /** Reads one code unit, which is as long as the mark. */
  readonly unitAt?: (bytes: Buffer, at: number) => number;
}

const hex = (text: string): Buffer => Buffer.from(text, 'hex');

/** Longer marks come first, because that of UTF-32 begins with that of UTF-16. */
const MARKS: readonly Mark[] = [
  { bytes: hex('fffe0000'), encoding: 'utf-32', unitAt: (bytes, at) => bytes.readUInt32LE(at) },
  { bytes: hex('0000feff'), encoding: 'utf-32', unitAt: (bytes, at) => bytes.readUInt32BE(at) },
  { bytes: hex('efbbbf'), encoding: 'utf-8' },
  { bytes: hex('fffe'), encoding: 'utf-16le', unitAt: (bytes, at) => bytes.readUInt16LE(at) },
  { bytes: hex('feff'), encoding: 'utf-16be', unitAt: (bytes, at) => bytes.readUInt16BE(at) },
];
const NO_MARK: Mark = { bytes: hex(''), encoding: 'utf-8' };
/** The part of the first line that is checked. */
const CHECKED_BYTES = 4096;
const LF = 0x0a;
const MAX_CODE_POINT = 0x10ffff;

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

/** Throws `refuse(problem)` for UTF-32, and for known binary files unless `mayBeBinary`. `problem` continues a sentence that begins with the name of the input. */
export async function* textIn(
  input: AsyncIterable<Buffer | string>,
  refuse: (problem: string) => Error,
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
    const kind = mayBeBinary ? undefined : binaryKindOf(head);
    if (kind) throw refuse(`is ${kind}: pipe its text in, such as from zcat, or keep its bytes with --whole`);
    const mark = markOf(head, true);
    if (mark === null) continue;
    decode = decoderFor(mark, head, refuse);
    yield decode(head, true);
  }
  if (decode !== null) yield decode(Buffer.alloc(0), false);
  else yield decoderFor(markOf(head, false) ?? NO_MARK, head, refuse)(head, false);
}

/** The first call gets the mark too. */
type Decode = (bytes: Buffer, hasMore: boolean) => Buffer;

function decoderFor(mark: Mark, head: Buffer, refuse: (problem: string) => Error): Decode {
  if (mark.encoding === 'utf-32') throw refuse('is UTF-32: save it as UTF-8');
  if (mark.encoding === 'utf-8')
    return (bytes) => (bytes === head ? bytes.subarray(mark.bytes.length) : bytes);
  const decoder = new TextDecoder(mark.encoding);
  return (bytes, stream) => Buffer.from(decoder.decode(bytes, { stream }));
}

/** Null if more input is needed to decide. Input that cannot have a mark is never held back. */
function markOf(head: Buffer, hasMore: boolean): Mark | null {
  for (const mark of MARKS) {
    const length = Math.min(head.length, mark.bytes.length);
    if (head.compare(mark.bytes, 0, length, 0, length) !== 0) continue;
    const isWhole = length === mark.bytes.length;
    if (!isWhole && hasMore) return null;
    const isText = isWhole && beginsWithText(head, mark, hasMore);
    if (isText === null) return null;
    if (isText) return mark;
  }
  return NO_MARK;
}

/** Whether the first line is valid in the mark's encoding. Null if more input is needed to decide. */
function beginsWithText(head: Buffer, { bytes: mark, unitAt }: Mark, hasMore: boolean): boolean | null {
  if (unitAt === undefined) return true;
  const checked = head.subarray(0, CHECKED_BYTES);
  let isInPair = false;
  for (let at = mark.length; at + mark.length <= checked.length; at += mark.length) {
    const unit = unitAt(checked, at);
    if (unit > MAX_CODE_POINT || isInPair !== (unit >= 0xdc00 && unit <= 0xdfff)) return false;
    if (unit === LF) return true;
    isInPair = unit >= 0xd800 && unit <= 0xdbff;
  }
  // No line ends in this encoding. The byte LF then suggests lines of bytes, unless zero bytes suggest wide characters.
  if (checked.length === CHECKED_BYTES) return !checked.includes(LF) || checked.includes(0);
  if (hasMore) return null;
  return head.length % mark.length === 0 && !isInPair && head.at(-1) !== LF;
}
