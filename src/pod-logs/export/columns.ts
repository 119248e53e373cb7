// The columns of the table, filled from the entries that a search sees. `topic` and `date` are in the names of the folders.
import { zstdCompressSync } from 'node:zlib';
import { ByteWriter, type ColumnSource, ParquetWriter, type SchemaElement } from 'hyparquet-writer';
import { SOURCE_NAMES } from '../../common/contract/search.ts';
import { remembered } from '../../common/lib/bounded-cache.ts';
import {
  type Entry,
  mayBeMessage,
  nanosInMs,
  type Origin,
  type Records,
  readerOf,
} from '../search/entries.ts';

/** A row group ends at this weight, which is about its memory while it is written. */
const GROUP_BYTES = 8 * 1024 * 1024;
const BYTES = { row: 500, field: 200, character: 2 } as const;
/** Longer than a pod's name. */
const STATISTICS_BYTES = 256;

const BINARY = { type: 'BYTE_ARRAY', repetition_type: 'OPTIONAL' } as const;
const TEXT = { ...BINARY, converted_type: 'UTF8', logical_type: { type: 'STRING' } } as const;
const LONG = { type: 'INT64', repetition_type: 'REQUIRED' } as const;
/** Not every engine reads nanoseconds. */
const TIME = {
  ...LONG,
  converted_type: 'TIMESTAMP_MICROS',
  logical_type: { type: 'TIMESTAMP', isAdjustedToUTC: true, unit: 'MICROS' },
} as const;
const MAP = { repetition_type: 'REQUIRED', converted_type: 'MAP', num_children: 1 } as const;
const MAP_ENTRY: readonly SchemaElement[] = [
  { name: 'key_value', repetition_type: 'REPEATED', num_children: 2 },
  { name: 'key', ...TEXT, repetition_type: 'REQUIRED' },
  { name: 'value', ...TEXT },
];

const REPEATING = { encoding: 'RLE_DICTIONARY' } as const;
const RISING = { encoding: 'DELTA_BINARY_PACKED' } as const;
const CONTENT = { encoding: 'PLAIN', statistics: false } as const;

interface Row {
  readonly records: Records;
  readonly place: number;
  readonly entry: Entry;
  readonly origin: Origin | null;
  readonly file: ParquetFile;
}

type Column = readonly [
  name: string,
  type: Omit<SchemaElement, 'name'>,
  options: Pick<ColumnSource, 'encoding' | 'statistics'>,
  cellOf: (row: Row) => unknown,
];

const COLUMNS: readonly Column[] = [
  ['time', TIME, RISING, microsOf],
  ['level', TEXT, REPEATING, ({ entry }) => entry.level],
  // Node encodes a short text several times as fast as the library's TextEncoder.
  ['message', TEXT, CONTENT, ({ entry }) => Buffer.from(entry.message)],
  ...SOURCE_NAMES.map((name): Column => {
    const read = readerOf(name);
    return [name, TEXT, REPEATING, ({ entry }) => entry.source?.names[name] ?? read(entry)[0]];
  }),
  [
    'labels',
    TEXT,
    { ...REPEATING, statistics: false },
    ({ entry, origin }) => (origin ? partsOf(origin).labels : labelsOf(entry)),
  ],
  ['fields', MAP, { statistics: false }, fieldsOf],
  ['key', BINARY, {}, ({ records, place }) => records.keyAt(place)],
  ['value', BINARY, CONTENT, ({ records, place }) => records.valueAt(place)],
  ['release', TEXT, REPEATING, ({ file }) => file.release],
  ['partition', { ...LONG, type: 'INT32' }, REPEATING, ({ file }) => file.partition],
  ['offset', LONG, RISING, ({ records, place }) => BigInt(records.offsetAt(place))],
];

const SCHEMA: SchemaElement[] = [
  { name: 'record', num_children: COLUMNS.length },
  ...COLUMNS.flatMap(([name, type]) => [{ name, ...type }, ...(type === MAP ? MAP_ENTRY : [])]),
];

function microsOf({ records, place, entry, origin }: Row): bigint {
  const nanos = origin ? records.nanosAt(place) : nanosInMs(entry);
  return BigInt(Math.floor(entry.timeMs) * 1000 + Math.floor(nanos / 1000));
}

/** The fields that describe the sender: OTLP's resource, and the labels of Loki's API. */
const LABEL = /^(?:resource\.attributes\.|headers\.loki\.label\.)/;
/** Other columns have these. */
const REPEATED: ReadonlySet<string> = new Set(['attributes.log.iostream', 'observedTime']);

type Labelled = Pick<Entry, 'names' | 'values' | 'source' | 'lineFrom' | 'lineTo'>;

/** A line cannot set labels. They are JSON: a dictionary stores that once for a pod, while a map would cost time and space in each row. */
export function labelsOf({ names, values, source, lineFrom, lineTo }: Labelled): string | null {
  const labels = names.flatMap((name, at) =>
    (at < lineFrom || at >= lineTo) && LABEL.test(name) ? [[name.replace(LABEL, ''), values[at]]] : [],
  );
  for (const [name, value] of source?.podLabels ?? []) labels.push([`k8s.pod.label.${name}`, value]);
  return labels.length > 0 ? JSON.stringify(Object.fromEntries(labels)) : null;
}

interface OriginParts {
  readonly labels: string | null;
  /** Such as a trace's id. */
  readonly fields: readonly (readonly [name: string, value: string])[];
}

const partsOf = remembered((origin: Origin): OriginParts => {
  const fields = origin.names
    .map((name, at) => [name, origin.values[at] as string] as const)
    .filter(([name]) => !isOfSource(name));
  return { labels: labelsOf({ ...origin, lineFrom: 0, lineTo: 0 }), fields };
});

const isOfSource = (name: string): boolean => LABEL.test(name) || REPEATED.has(name);

/** Without the message, the whole line and the time. The keys of a map must differ, so several values of a name become a JSON array. */
function fieldsOf({ entry, origin }: Row): { key: string; value: Buffer }[] {
  const { names, values, message, line, timeField, lineFrom, lineTo } = entry;
  const byName = new Map<string, string[]>();
  const add = (name: string, value: string): unknown =>
    byName.get(name)?.push(value) ?? byName.set(name, [value]);
  for (const [name, value] of origin ? partsOf(origin).fields : []) add(name, value);
  // Another field may have the same text, as logrus' `error` often does.
  const messageField = names.findIndex((name, at) => values[at] === message && mayBeMessage(name));
  for (let at = 0; at < names.length; at += 1) {
    const [name, value] = [names[at] as string, values[at] as string];
    if (at === messageField || at === timeField || value === line) continue;
    if ((at >= lineFrom && at < lineTo) || !isOfSource(name)) add(name.toWellFormed(), value);
  }
  const fields = [];
  for (const [key, all] of byName)
    fields.push({ key, value: Buffer.from(all.length > 1 ? JSON.stringify(all) : (all[0] as string)) });
  return fields;
}

/** Knowing the size, zstd prepares smaller tables for the many small pages. */
const compressed = (page: Uint8Array): Buffer => zstdCompressSync(page, { pledgedSrcSize: page.length });

export class ParquetFile {
  readonly release: string;
  readonly partition: number;
  readonly #bytes = new ByteWriter();
  readonly #writer = new ParquetWriter({
    writer: this.#bytes,
    schema: SCHEMA,
    codec: 'ZSTD',
    compressors: { ZSTD: compressed },
    statisticsTruncateLength: STATISTICS_BYTES,
  });
  readonly #columns = COLUMNS.map(([name, , options, cellOf]) => ({
    name,
    ...options,
    cellOf,
    data: [] as unknown[],
  }));
  #groupBytes = 0;

  constructor(release: string, partition: number) {
    this.release = release;
    this.partition = partition;
  }

  /** `records` must stay open until `finish`. */
  add(records: Records, place: number): void {
    const origin = records.originAt(place);
    const entry = origin ? records.lineEntryAt(place) : records.entryAt(place);
    const row = { records, place, entry, origin, file: this };
    for (const { data, cellOf } of this.#columns) data.push(cellOf(row));
    this.#groupBytes +=
      BYTES.row + BYTES.field * entry.names.length + BYTES.character * records.plainBytesAt(place);
    if (this.#groupBytes >= GROUP_BYTES) this.#writeGroup();
  }

  /** Adds rows that were read from another file, as one row group. */
  addGroup(rows: readonly Readonly<Record<string, unknown>>[]): void {
    for (const column of this.#columns) column.data = rows.map((row) => row[column.name]);
    this.#writeGroup();
  }

  #writeGroup(): void {
    void this.#writer.write({ columnData: this.#columns, rowGroupSize: Infinity });
    for (const column of this.#columns) column.data = [];
    this.#groupBytes = 0;
  }

  finish(): Buffer {
    this.#writeGroup();
    void this.#writer.finish();
    return Buffer.from(this.#bytes.buffer, 0, this.#bytes.offset);
  }
}
