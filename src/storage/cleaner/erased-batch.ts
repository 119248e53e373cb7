// A batch in which some lines say `[erased]`. Each keeps its offset, key, time, resource and stream, so the batch gets no gap, across
// which the search index could not answer.

import { baseOffsetOf, endOffsetOf, FIELD } from '../../common/batch/batch.ts';
import { type LineLabels, LineReader, lineSize, ownAfter, writeLine } from '../../common/batch/lines.ts';
import {
  blobSize,
  readBlob,
  VarintReader,
  varintSize,
  writeBlob,
  writeVarint,
} from '../../common/batch/records.ts';
import {
  KEYS_PER_STEP,
  type KeyedRecord,
  keyedRecordsOf,
  rewritten,
  type Selection,
} from '../../common/batch/thinned.ts';
import type { Share, Steps } from '../../common/lib/turns.ts';

/** Whether any offset from `from` on and below `to` is erased. */
export type HasErased = (from: number, to: number) => boolean;

/** What stays of an erased record. Only those who write the records know their forms. */
export interface Remains {
  /** The value of a compact line. */
  readonly text: Buffer;
  /** The fields of a compact line. */
  fieldsOf(fields: Buffer): Buffer;
  keepsHeader(name: string): boolean;
  /** The value of any other record. `hasHeaders` says whether it keeps a header. */
  valueFor(former: Buffer | null, hasHeaders: boolean): Buffer;
}

/**
 * A line that shared the fields of an erased one needs its own copy. Beyond this, the batch might become too large to be read. An erased
 * line then keeps the fields that it shares with the line before, whose bytes stay in the log anyway.
 */
const GROWTH_MAX_BYTES = 8 * 1024 * 1024;

/** Resolves with the same object if nothing changes. */
export async function overwritten(
  batch: Buffer,
  hasErased: HasErased,
  remains: Remains,
  share?: Share,
): Promise<Buffer> {
  const isAffected = (one: Buffer): boolean => hasErased(baseOffsetOf(one), endOffsetOf(one));
  if (!isAffected(batch)) return batch;
  const growth = { bytes: 0 };
  const select = (plain: Buffer) =>
    isAffected(plain) ? overwriting(plain, hasErased, remains, growth) : null;
  return (await rewritten(batch, select, share)) as Buffer;
}

function* overwriting(
  plain: Buffer,
  hasErased: HasErased,
  remains: Remains,
  growth: { bytes: number },
): Steps<Selection> {
  const kept: Selection['kept'] = [];
  const lines = new LineReader(plain, FIELD.records);
  /** The labels of the record before, as they were and as they are now. */
  let read: LineLabels | null = null;
  let written: LineLabels | null = null;
  let [count, lastOffset, isSame] = [0, 0, true];
  for (const record of keyedRecordsOf(plain)) {
    if (count++ % KEYS_PER_STEP === 0) yield;
    lines.next();
    const { offset, from, to } = record;
    const isErased = hasErased(offset, offset + 1);
    let { labels } = lines;
    let bytes: Buffer | null = null;
    if (labels === null)
      bytes = isErased && !record.isTombstone ? erasedRecord(plain, record, remains) : null;
    else if (isErased || written !== read) {
      if (isErased && labels === read && (written !== read || growth.bytes > GROWTH_MAX_BYTES))
        labels = written as LineLabels;
      else if (isErased) labels = { ...labels, fields: remains.fieldsOf(labels.fields) };
      const line = {
        ...(lines.line as NonNullable<typeof lines.line>),
        labels,
        ...(isErased && { value: remains.text }),
      };
      const own = ownAfter(written, labels);
      bytes = Buffer.allocUnsafe(lineSize(line, own, lines.offsetDelta, record.deltaMs));
      writeLine(bytes, 0, line, own, lines.offsetDelta, record.deltaMs);
    }
    [read, written, lastOffset] = [lines.labels, labels, offset];
    const last = kept.at(-1);
    if (bytes !== null && plain.compare(bytes, 0, bytes.length, from, to) !== 0) {
      kept.push({ bytes, from: 0, to: bytes.length });
      growth.bytes += bytes.length - (to - from);
      isSame = false;
    } else if (last?.bytes === plain) last.to = to;
    else kept.push({ bytes: plain, from, to });
  }
  return { kept, count, lastOffset, isSame };
}

/** For a record that is no compact line. */
function erasedRecord(plain: Buffer, { from, to }: KeyedRecord, remains: Remains): Buffer {
  const reader = new VarintReader(plain, from, to);
  reader.next();
  const start = reader.position;
  // The attributes, both deltas and the key.
  reader.byte();
  reader.next();
  reader.next();
  readBlob(reader);
  const head = plain.subarray(start, reader.position);
  const former = readBlob(reader);
  const headers: Buffer[] = [];
  for (let left = reader.next(); left > 0; left -= 1) {
    const at = reader.position;
    const name = String(readBlob(reader));
    readBlob(reader);
    if (remains.keepsHeader(name)) headers.push(plain.subarray(at, reader.position));
  }
  const value = remains.valueFor(former, headers.length > 0);
  const tail = Buffer.concat(headers);
  const length = head.length + blobSize(value) + varintSize(headers.length) + tail.length;
  const record = Buffer.allocUnsafe(varintSize(length) + length);
  const valueAt = writeVarint(record, length, 0) + head.copy(record, varintSize(length));
  tail.copy(record, writeVarint(record, headers.length, writeBlob(record, value, valueAt)));
  return record;
}
