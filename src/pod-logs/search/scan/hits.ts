// Makes a match into what the logger needs to write its row.

import { storedRecordsOf } from '../../../common/batch/index.ts';
import { openRowOf } from '../../../common/batch/json-rows.ts';
import { remembered } from '../../../common/lib/bounded-cache.ts';
import { type Entry, isEnvelope, visibleFieldsOf } from '../fields/entry.ts';
import type { Source, SourceNames } from '../fields/source.ts';
import type { Hit, Range, RowFormat, SearchRequest } from '../protocol/types.ts';
import type { Records } from '../records/records.ts';
import { HeldLines } from './held-lines.ts';
import { type Highlighter, highlightsOf } from './highlights.ts';

/** For all matches of one search that wait for their turn. */
export const WAITING_BYTES_MAX = 4 * 1024 * 1024;
/** What a waiting match takes besides its record. */
export const HIT_BYTES = 512;
const MESSAGE_CHARS_MAX = 8192;
const FIELD_CHARS_MAX = 256 * 1024;

/** A row can be twelve times as large as its record. That of a larger record is written in chunks, as the client reads it. */
const WRITTEN_BYTES_MAX = 16 * 1024;
const NOT_ASCII = /[\u007f-\uffff]/g;

type Found = [range: Range, entry: Entry, records: Records, recordIndex: number];

/** A match that may wait long, or be dropped. Matches share memory, so each reports what it adds to the waiting ones, and what it frees. */
export interface WaitingHit {
  enter(): number;
  leave(): number;
  make(): Hit;
}

export interface HitMaker {
  (...found: Found): Hit;
  /** Keeps less than the row, and writes that only when it is sent. Null if that does not work for this record. */
  readonly later?: (...found: Found) => WaitingHit | null;
}

export const sizeOf = ({ record, members }: Hit): number => HIT_BYTES + record.length + members.length;

export function waitingHitOf(hitOf: HitMaker, ...found: Found): WaitingHit {
  const waiting = hitOf.later?.(...found);
  if (waiting) return waiting;
  const hit = hitOf(...found);
  return { enter: () => sizeOf(hit), leave: () => sizeOf(hit), make: () => hit };
}

export function hitMakerOf({ ranges, query }: SearchRequest, format: RowFormat): HitMaker {
  const rangeIndexes = new Map(ranges.map((range, rangeIndex) => [range, rangeIndex]));
  const highlighterOf = format.withHighlights ? highlightsOf(query) : null;
  const isMinimal = format.isMinimal === true;
  const lines = new HeldLines((line) =>
    hitFrom(line.range, line.entry, line.offset, openRowOf(line.recordOf(!isMinimal)), isMinimal),
  );

  function hitFrom(range: Range, entry: Entry, offset: number, record: Hit['record'], isLean: boolean): Hit {
    const highlight = highlighterOf?.(entry);
    const message = entry.message.slice(0, MESSAGE_CHARS_MAX).toWellFormed();
    const members =
      placeOf(range) +
      `,"time":${entry.timeMs}` +
      member('level', entry.level ?? undefined) +
      member('service', entry.service ?? undefined) +
      member('message', message) +
      (entry.source === null ? '' : sourceMemberOf(entry.source)) +
      member('line', entry.line === entry.text ? undefined : entry.line.toWellFormed()) +
      member('highlights', highlight?.(message, null)) +
      member('fields', format.withFields ? fieldsOf(entry, isLean, highlight) : undefined);
    return { rangeIndex: rangeIndexes.get(range) as number, offset, record, members };
  }

  function hitOf(...[range, entry, records, recordIndex]: Found): Hit {
    const line = lines.of(range, entry, records, recordIndex);
    if (line !== null) return line.make();
    const batch = records.batchAt(recordIndex);
    const [record] = batch.length > WRITTEN_BYTES_MAX ? [] : storedRecordsOf([batch]);
    return hitFrom(range, entry, records.offsetAt(recordIndex), record ? openRowOf(record) : batch, false);
  }

  return Object.assign(hitOf, { later: (...found: Found) => lines.of(...found) });
}

const inAscii = (json: string): string =>
  Buffer.byteLength(json) === json.length && !json.includes('\u007f')
    ? json
    : json.replace(NOT_ASCII, (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`);

/** Empty without a value. */
const member = (name: string, value: unknown): string =>
  value === undefined ? '' : `,"${name}":${inAscii(JSON.stringify(value))}`;

const placeOf = remembered(({ topic, partition }: Range) =>
  (member('topic', topic) + member('partition', partition.index)).slice(1),
);

const sourceMemberOf = remembered((source: Source) => member('source', rowSourceOf({ source })));

/** The `source` of a row. */
export const rowSourceOf = ({ source }: Pick<Entry, 'source'>): SourceNames | undefined =>
  source === null || Object.keys(source.names).length === 0 ? undefined : source.names;

/** Those that fit. Each repeats the names of its parents, so all may be far larger than their record. */
function fieldsOf(entry: Entry, isMinimal: boolean, highlight?: Highlighter): object[] {
  const { timeField } = entry;
  let leftChars = FIELD_CHARS_MAX;
  const visible = visibleFieldsOf(entry);
  for (const [name, value] of entry.captured ?? []) visible.push([name, value, -1]);
  const fields: object[] = [];
  for (const [name, value, field] of visible) {
    if (name.length + value.length > leftChars) continue;
    leftChars -= name.length + value.length;
    const isTime = field >= 0 && field === timeField;
    const envelope = (field >= 0 && isEnvelope(entry, field)) || undefined;
    if (isMinimal && envelope && !isTime) continue;
    const highlights = isTime ? undefined : highlight?.(value, name);
    fields.push({ name: name.toWellFormed(), value: value.toWellFormed(), highlights, envelope });
  }
  return fields;
}
