// Makes a match into what the logger needs to write its row.
import { type Entry, isEnvelope, visibleFieldsOf } from '../fields/entry.ts';
import type { SourceNames } from '../fields/source.ts';
import type { Hit, Range, RowFormat, SearchRequest } from '../protocol/types.ts';
import type { Records } from '../records/records.ts';
import { type Highlighter, highlightsOf } from './highlights.ts';

/** For all matches of one search that wait for their turn. */
export const WAITING_BYTES_MAX = 4 * 1024 * 1024;
/** What a waiting match takes besides its record. */
export const HIT_BYTES = 512;
const MESSAGE_CHARS_MAX = 8192;
const FIELD_CHARS_MAX = 256 * 1024;

export type HitMaker = (range: Range, entry: Entry, records: Records, recordIndex: number) => Hit;

export const sizeOf = ({ batch, members }: Hit): number => HIT_BYTES + batch.length + members.length;

export function hitMakerOf(
  { ranges, query }: SearchRequest,
  { withFields, withHighlights }: RowFormat,
): HitMaker {
  const rangeIndexes = new Map(ranges.map((range, rangeIndex) => [range, rangeIndex]));
  const highlighterOf = withHighlights ? highlightsOf(query) : null;
  return (range, entry, records, recordIndex) => {
    const highlight = highlighterOf?.(entry);
    const message = entry.message.slice(0, MESSAGE_CHARS_MAX).toWellFormed();
    const json = JSON.stringify({
      topic: range.topic,
      partition: range.partition.index,
      time: entry.timeMs,
      level: entry.level ?? undefined,
      service: entry.service ?? undefined,
      message,
      source: rowSourceOf(entry),
      line: entry.line === entry.text ? undefined : entry.line.toWellFormed(),
      highlights: highlight?.(message, null),
      fields: withFields ? fieldsOf(entry, highlight) : undefined,
    });
    const members = json
      .slice(1, -1)
      .replace(/[\u007f-\uffff]/g, (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`);
    const rangeIndex = rangeIndexes.get(range) as number;
    return {
      rangeIndex,
      offset: records.offsetAt(recordIndex),
      batch: records.batchAt(recordIndex),
      members,
    };
  };
}

/** The `source` of a row. */
export const rowSourceOf = ({ source }: Entry): SourceNames | undefined =>
  source === null || Object.keys(source.names).length === 0 ? undefined : source.names;

/** Those that fit. Each repeats the names of its parents, so all may be far larger than their record. */
function fieldsOf(entry: Entry, highlight?: Highlighter): object[] {
  const { timeField } = entry;
  let leftChars = FIELD_CHARS_MAX;
  const captured = [...(entry.captured ?? [])].map(([name, value]) => [name, value, -1] as const);
  return [...visibleFieldsOf(entry), ...captured].flatMap(([name, value, field]) => {
    if (name.length + value.length > leftChars) return [];
    leftChars -= name.length + value.length;
    const highlights = field >= 0 && field === timeField ? undefined : highlight?.(value, name);
    const envelope = (field >= 0 && isEnvelope(entry, field)) || undefined;
    return { name: name.toWellFormed(), value: value.toWellFormed(), highlights, envelope };
  });
}
