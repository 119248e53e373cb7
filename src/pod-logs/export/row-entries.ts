// Makes the entry that a search saw from a row of the table: the reverse of columns.ts. The line is parsed again, because the columns
// lack its layers. The record's headers have no column, so they are what the row has beyond the line's own labels and fields.
import type { LineLabels } from '../../common/batch/index.ts';
import { ENTRY_HEADERS } from '../../common/contract/loki.ts';
import {
  compactEntryOf,
  type Entry,
  entryOf,
  Headers,
  jsonFormOf,
  originOf,
  type Reading,
  readerOf,
  SEARCHED_BYTES_MAX,
  timeTextOf,
} from '../search/entries.ts';
import { labelsOf } from './columns.ts';
import type { StoredRow } from './stored-file.ts';

type Pair = readonly [name: string, value: string];

/** The members of a compact line's headers, without those that follow from others or have their own column. */
const OF_OTLP =
  /^(?:attributes|resource|scope)\.|^(?:eventName|droppedAttributesCount|traceId|spanId|flags|severity(?:Number|Text))$/;
const HEADER = 'headers.';
const streamOf = readerOf('stream');

export const timeMsOf = ({ micros }: StoredRow): number => Number(micros / 1000n);

/** A cell of `fields` has several values as a JSON array. */
function valuesIn(cell: string): string[] {
  if (!cell.startsWith('["')) return [cell];
  try {
    const all: unknown[] = JSON.parse(cell);
    const isList = all.length > 1 && all.every((one) => typeof one === 'string');
    return isList && JSON.stringify(all) === cell ? (all as string[]) : [cell];
  } catch {
    return [cell];
  }
}

/** The fields of a row that the entry lacks. */
function beyond(
  { names, values }: Entry,
  { fields }: StoredRow,
  isWanted: (name: string) => boolean,
): Pair[] {
  return fields.flatMap(({ key, value: cell }) => {
    if (!isWanted(key)) return [];
    const own = values.filter((_, at) => names[at] === key);
    const left = own.includes(cell) ? [] : valuesIn(cell);
    for (const value of own) if (left.includes(value)) left.splice(left.indexOf(value), 1);
    return left.map((value): Pair => [key, value]);
  });
}

const objectOf = (pairs: readonly Pair[]): Buffer =>
  Buffer.from(`{${pairs.map((pair) => pair.map((text) => JSON.stringify(text)).join(':')).join()}}`);

/** The rows of a pod follow each other. */
let latest = { labels: null as string | null, resource: objectOf([]) };

function resourceOf({ labels }: StoredRow): Buffer {
  if (labels === latest.labels) return latest.resource;
  const service = JSON.parse(labels ?? '{}')['service.name'];
  const named = service ? `"service":${JSON.stringify(service)},` : '';
  const resource =
    labels === null ? objectOf([]) : Buffer.from(`{${named}"resource":{"attributes":${labels}}}`);
  latest = { labels, resource };
  return resource;
}

function compactEntryIn(row: StoredRow, text: string, reading: Reading): Entry {
  const timeMs = timeMsOf(row);
  const time = timeTextOf(timeMs, Number(row.micros % 1000n) * 1000);
  // If the source has a stream, the line's own field has another name.
  const hasStream = row.stream !== null && !row.fields.some(({ key }) => key === 'stream');
  const stream: Pair[] = hasStream ? [['attributes.log.iostream', row.stream as string]] : [];
  const entryWith = (fields: readonly Pair[]): Entry => {
    const labels: LineLabels = { key: row.key, resource: resourceOf(row), fields: objectOf(fields) };
    const origin = originOf(labels);
    if (origin !== null) return compactEntryOf(text, origin, timeMs, time, reading);
    return { ...entryOf(jsonFormOf(labels, time, text), timeMs, reading), text };
  };
  const bare = entryWith(stream);
  const more = beyond(bare, row, (name) => OF_OTLP.test(name));
  if (more.length === 0) return bare;
  const hasLevel = more.some(([name]) => name.startsWith('severity'));
  return entryWith([...beyond(bare, row, (name) => hasLevel && name === 'level'), ...stream, ...more]);
}

export function entryIn(row: StoredRow, reading: Reading): Entry {
  const text = row.value?.toString('utf8', 0, SEARCHED_BYTES_MAX) ?? '';
  const key = row.key?.toString('utf8', 0, SEARCHED_BYTES_MAX) ?? null;
  // The key of any other record is a field too.
  const isField = row.fields.some((one) => one.key === 'key' && valuesIn(one.value).includes(key ?? ''));
  if (key !== null && key !== text && !isField) return compactEntryIn(row, text, reading);
  const plain = entryOf(text, timeMsOf(row), reading);
  const own = JSON.parse(labelsOf(plain) ?? '{}');
  const labels = Object.entries<string>(JSON.parse(row.labels ?? '{}')).filter(
    ([name, value]) => own[name] !== value,
  );
  // The names of Loki's labels have no dots, and OpenTelemetry's have.
  const isPushed = labels.length > 0 && labels.every(([name]) => !name.includes('.'));
  const hasSender =
    labels.length > 0 ||
    (row.stream !== null && streamOf(plain).length === 0) ||
    beyond(plain, row, (name) => OF_OTLP.test(name)).length > 0;
  const others = beyond(plain, row, (name) => name.startsWith(HEADER));
  if (hasSender && !isPushed && others.length === 0) return compactEntryIn(row, text, reading);
  if (key === null && !isPushed && others.length === 0) return plain;
  const headers = new Headers(key);
  if (isPushed) headers.add(ENTRY_HEADERS.time, `${row.micros}000`);
  for (const [name, value] of labels) headers.add(ENTRY_HEADERS.label + name, value);
  for (const [name, value] of others) headers.add(name.slice(HEADER.length), value);
  return entryOf(text, timeMsOf(row), reading, headers);
}

/** For a deleted topic. Its `search.pattern` is lost, but the row has what that pattern found. */
export function withStoredFields(entry: Entry, row: StoredRow): Entry {
  for (const [name, value] of beyond(entry, row, (one) => !entry.names.includes(one))) {
    entry.names.push(name);
    entry.values.push(value);
  }
  entry.level = row.level;
  return entry;
}
