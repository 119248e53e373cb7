// Splits a body into records: its lines, or the elements of a JSON array. No text is refused, because a shipper drops a whole chunk
// after a refusal.
import { HeaderWriter } from '../../../common/batch/index.ts';
import { NDJSON } from '../../../common/contract/index.ts';
import { isJson, splitJson } from '../../../common/contract/json-scanner.ts';
import type { Steps } from '../../../common/lib/turns.ts';
import { essence, FORM_TYPE } from '../request/parameters.ts';
import type { RecordSink } from './batches.ts';
import { pythonRecordOf } from './python-form.ts';
import { textOf } from './text.ts';

/** The header of a record that was cut. Its value is the original size in bytes. */
const TRUNCATED = Buffer.from('dlog-truncated');
const STEP_BYTES = 16 * 1024;
const LF = 0x0a;
const CR = 0x0d;
const SPACE = 0x20;
const TAB = 0x09;

type Add = (line: Buffer) => void;

/** Adds the records of a body to `sink`. Returns how many of them were cut to `recordBytes`. */
export function* readLines(
  body: Buffer,
  contentType: string,
  recordBytes: number,
  sink: RecordSink,
): Steps<number> {
  let truncated = 0;
  const add: Add = (line) => {
    if (line.length <= recordBytes) return sink.add(line);
    truncated += 1;
    addTruncated(line, recordBytes, sink);
  };
  const type = essence(contentType);
  const text = yield* textOf(body, contentType);
  const form = type === FORM_TYPE ? pythonRecordOf(text) : null;
  if (form !== null) add(form);
  else if (type !== NDJSON && (yield* isJson(text))) yield* splitJson(text, add);
  else yield* splitLines(text, add);
  return truncated;
}

/** `recordBytes` includes the headers. */
export function addTruncated(
  line: Buffer,
  recordBytes: number,
  sink: RecordSink,
  headers = new HeaderWriter(),
): void {
  const size = Buffer.from(String(line.length));
  if (TRUNCATED.length + size.length < recordBytes) headers.add(TRUNCATED, size);
  const room = recordBytes - headers.contentBytes;
  let end = room;
  // Half a character would make the whole record binary for its readers.
  while (end > Math.max(0, room - 3) && isContinuation(line[end] as number)) end -= 1;
  sink.add(line.subarray(0, end), headers);
}

const isContinuation = (byte: number): boolean => (byte & 0xc0) === 0x80;

/** CR and LF each end a line. CRLF needs no rule, since blank lines are skipped. */
function* splitLines(text: Buffer, add: Add): Steps<void> {
  const find = (byte: number, from: number): number => {
    const at = text.indexOf(byte, from);
    return at === -1 ? text.length : at;
  };
  let lf = -1;
  let cr = -1;
  let stepEnd = STEP_BYTES;
  for (let from = 0; from < text.length;) {
    if (lf < from) lf = find(LF, from);
    if (cr < from) cr = find(CR, from);
    const end = Math.min(lf, cr);
    if (!isBlank(text, from, end)) add(text.subarray(from, end));
    from = end + 1;
    if (from < stepEnd) continue;
    stepEnd = from + STEP_BYTES;
    yield;
  }
}

function isBlank(text: Buffer, from: number, end: number): boolean {
  for (let at = from; at < end; at += 1) if (text[at] !== SPACE && text[at] !== TAB) return false;
  return true;
}
