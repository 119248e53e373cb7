// The fields of the matches, each with its most frequent values. A sample of many matches is counted in the columns of the index. The
// values that have placeholders there, such as ids, then come from a few records, and their field is marked as not exact.
import type { SearchFields } from '../../../common/contract/search.ts';
import { remembered } from '../../../common/lib/bounded-cache.ts';
import { isField, type OpenBlock } from '../blocks/block.ts';
import type { Column } from '../blocks/column.ts';
import { ADDED_REST, MISSING } from '../blocks/layout.ts';
import { mapped } from '../blocks/vectors.ts';
import { type Entry, isEnvelope, visibleFieldsOf } from '../fields/entry.ts';
import { isSourceName } from '../fields/source.ts';
import { NO, YES } from '../filter/match-mask.ts';
import type { Aggregation, Collector, OutputOf } from '../protocol/types.ts';
import { newestCutoffMs } from '../scan/cutoff.ts';
import type { WalkParts } from '../scan/walk.ts';
import { type Aggregator, compareTexts, copyOf, labelOf, newestFirst } from './aggregator.ts';
import { bytesOf, Counter } from './frequent.ts';
import { quantityReaderOf } from './measure.ts';

type Type = SearchFields['fields'][number]['type'];

interface Field {
  readonly name: string;
  readonly counter: Counter;
  readonly quantityOf: ReturnType<typeof quantityReaderOf>;
  /** How many values were of each type. */
  readonly types: Record<Type, number>;
  count: number;
  /** No line has it as its own content. */
  isEnvelope: boolean;
}

/** What a field takes of V8's heap, roughly. */
const FIELD_BYTES = 800;
/** These names mean what was recognized, as in a query. */
const RECOGNIZED = ['level', 'message', 'service'];
/** The newest matches with a field whose column has placeholders are parsed, until so many of its values are known. */
const PARSED_VALUES = 32;
/** The id of a request is in a few lines. */
const ID_REPEATS_MAX = 4;

/** The values of one field in some rows. */
interface Counted {
  rows: number;
  /** Undefined stands for those that only the records have. */
  readonly values: { readonly value: string | undefined; readonly count: number }[];
}

/** By code, how many rows have it. It is all zeros between two uses: a dictionary may be far larger than a sample's share of its block. */
const counts = new Int32Array(2 ** 16);

/** The different codes, each with its number of rows. */
function countCodes(codes: Uint16Array): { code: number; count: number }[] {
  const found: number[] = [];
  for (let at = 0, { length } = codes; at < length; at += 1) {
    const code = codes[at] as number;
    if (code !== MISSING && (counts[code] as number)++ === 0) found.push(code);
  }
  return found.map((code) => {
    const count = counts[code] as number;
    counts[code] = 0;
    return { code, count };
  });
}

/** A value counts once for each row, also if several columns have it. Without `withValues`, it reads no dictionary. Throws DamagedBlock. */
function countedOf(
  columns: readonly Column[],
  codesOf: (column: Column) => Uint16Array,
  withValues: boolean,
): Counted {
  const counted: Counted = { rows: 0, values: [] };
  const earlier: { column: Column; codes: Uint16Array }[] = [];
  for (const column of columns) {
    const codes = codesOf(column);
    for (let at = 0; earlier.length > 0 && at < codes.length; at += 1) {
      if (codes[at] === MISSING || earlier.every((one) => one.codes[at] === MISSING)) continue;
      const isRepeat =
        !withValues ||
        earlier.some(
          (one) => one.column.valueAt(one.codes[at] as number) === column.valueAt(codes[at] as number),
        );
      if (isRepeat) codes[at] = MISSING;
      // The row is about to be counted a second time.
      else counted.rows -= 1;
    }
    for (const { code, count } of countCodes(codes)) {
      counted.rows += count;
      if (withValues) counted.values.push({ value: column.valueAt(code) ?? undefined, count });
    }
    earlier.push({ column, codes });
  }
  return counted;
}

/** Whether the field is like an id: its values are inexact anyway, and hardly repeat. More of them would tell nothing. */
const hasEnoughValues = ({ counter, types }: Field): boolean =>
  !counter.isExact &&
  counter.size >= PARSED_VALUES &&
  ID_REPEATS_MAX * counter.size >= types.text + types.number + types.duration + types.size;

function columnsByName(block: OpenBlock): Map<string, Column[]> {
  const named = [
    ...block.columns.filter(({ layout }) => isField(layout)),
    ...block.embeddedColumns.filter(({ layout }) => layout.name !== ADDED_REST),
    ...block.sourceColumns.filter(({ layout }) => isSourceName(layout.name)),
  ];
  const byName = Map.groupBy(named, ({ layout }) => layout.name);
  for (const name of RECOGNIZED) byName.set(name, block.columnsOf(name));
  return byName;
}

export class FieldList implements Aggregator {
  readonly #output: OutputOf<'fields'>;
  /** False to parse all matches. */
  readonly #usesColumns: boolean;
  #fields = new Map<string, Field>();
  #nameBytes = 0;
  #valueBytes = 0;
  #matches = 0;
  #isExact = true;

  constructor(output: OutputOf<'fields'>, usesColumns = false) {
    this.#output = output;
    this.#usesColumns = usesColumns;
  }

  get sizeBytes(): number {
    return this.#nameBytes + this.#valueBytes;
  }

  get isFull(): boolean {
    return this.#matches >= this.#output.sample;
  }

  #count({ counter, types, quantityOf }: Field, value: string, count: number): void {
    this.#valueBytes -= counter.sizeBytes;
    counter.add(value, count);
    this.#valueBytes += counter.sizeBytes;
    types[quantityOf(value)?.kind ?? 'text'] += count;
  }

  take(entry: Entry): boolean {
    const { values, source, level, message, service } = entry;
    this.#matches += 1;
    /** By field, the value that this record has given, or its several values. */
    const given = new Map<Field, string | Set<string>>();
    const add = (name: string, whole: string, isOfEnvelope: boolean): void => {
      const field = this.#fieldOf(name);
      const value = labelOf(whole);
      const before = given.get(field);
      const others = typeof before === 'string' ? new Set([before]) : before;
      field.isEnvelope &&= isOfEnvelope;
      if (others?.has(value)) return;
      if (others === undefined) field.count += 1;
      given.set(field, others?.add(value) ?? value);
      this.#count(field, value, 1);
    };
    for (const [name, value, at] of visibleFieldsOf(entry))
      if (!RECOGNIZED.includes(name)) add(name, value, at >= 0 && isEnvelope(entry, at));
    for (const [name, value] of Object.entries(source?.names ?? {})) add(name, value as string, true);
    for (const [name, value] of entry.captured ?? []) add(name, value, false);
    if (level !== null) add('level', level, false);
    if (values.includes(message)) add('message', message, false);
    if (service !== null && source?.names.service === undefined) add('service', service, false);
    return !this.isFull;
  }

  /** The sure rows that belong to the sample even if all unsure ones match, and whose fields all have columns. */
  #rowsToCount(block: OpenBlock, mask: Uint8Array): Uint16Array {
    const lacking = [...block.columns, ...block.lacking()].flatMap((column) =>
      column.layout.role === 'rest' ? [column.codes] : [],
    );
    const rows: number[] = [];
    const firstSure = Buffer.prototype.indexOf.call(mask, YES);
    for (
      let row = mask.length - 1, left = this.#output.sample - this.#matches;
      row >= firstSure && left > 0;
      row -= 1
    ) {
      if (mask[row] !== NO) left -= 1;
      if (mask[row] === YES && lacking.every((codes) => codes[row] === MISSING)) rows.push(row);
    }
    return new Uint16Array(rows);
  }

  /** The places among the sampled rows, without those whose records are needed for the values that the index lacks. */
  #placesToCount(
    byName: readonly (readonly [string, readonly Column[]])[],
    codesOf: (column: Column) => Uint16Array,
    count: number,
  ): Uint16Array {
    const isParsed = new Uint8Array(count);
    for (const [name, columns] of byName) {
      let lacking = PARSED_VALUES - (this.#fields.get(name)?.counter.size ?? 0);
      for (const column of columns) {
        if (lacking <= 0 || !(column.layout.hasPlaceholders || column.layout.hasOverflow)) continue;
        const codes = codesOf(column);
        for (let place = 0; place < count && lacking > 0; place += 1) {
          if (codes[place] === MISSING || isParsed[place] === 1) continue;
          isParsed[place] = 1;
          lacking -= 1;
        }
      }
    }
    return Uint16Array.from(isParsed.keys()).filter((place) => isParsed[place] === 0);
  }

  takeRows(block: OpenBlock, mask: Uint8Array): void {
    if (!this.#usesColumns) return;
    const byName = [...columnsByName(block)];
    const sampled = this.#rowsToCount(block, mask);
    if (sampled.length === 0) return;
    const sampledCodes = remembered((column: Column) => column.codesAt(sampled));
    const places = this.#placesToCount(byName, sampledCodes, sampled.length);
    if (places.length === 0) return;
    const rows = mapped(places, sampled);
    const codesOf = (column: Column): Uint16Array => mapped(places, sampledCodes(column));
    const found = byName.map(([name, columns]) => {
      const isOwn = (column: Column): boolean =>
        !block.sourceColumns.includes(column) &&
        (RECOGNIZED.includes(name) || column.layout.envelope !== 'all');
      const known = this.#fields.get(name);
      // A field that is like an id in the newer blocks may repeat its values in this one.
      const repeats = columns.some(({ size }) => ID_REPEATS_MAX * size < block.head.rows);
      const withValues = known === undefined || !hasEnoughValues(known) || repeats;
      return { name, isOwn: columns.some(isOwn), ...countedOf(columns, codesOf, withValues) };
    });
    for (const { name, isOwn, rows: count, values } of found.filter((one) => one.rows > 0)) {
      const field = this.#fieldOf(name);
      field.count += count;
      field.isEnvelope &&= !isOwn;
      for (const { value, count: times } of values)
        if (value === undefined) field.counter.isExact = false;
        else this.#count(field, labelOf(value), times);
    }
    this.#matches += rows.length;
    for (const row of rows) mask[row] = NO;
  }

  #fieldOf(given: string): Field {
    const known = this.#fields.get(given) ?? this.#fields.get(given.toWellFormed());
    if (known !== undefined) return known;
    const name = copyOf(given);
    const types = { text: 0, number: 0, duration: 0, size: 0 };
    const field = {
      name,
      counter: new Counter(),
      quantityOf: quantityReaderOf(name),
      types,
      count: 0,
      isEnvelope: true,
    };
    // It may have been forgotten before.
    field.counter.isExact = this.#isExact;
    this.#fields.set(name, field);
    this.#nameBytes += FIELD_BYTES + bytesOf(name);
    return field;
  }

  #ranked(): Field[] {
    return [...this.#fields.values()].sort((a, b) => b.count - a.count || compareTexts(a.name, b.name));
  }

  /** Fields with few different values, whose counts matter most, stay exact. */
  shrink(): void {
    const fields = this.#ranked();
    if (this.#nameBytes > this.#valueBytes) {
      fields.splice(fields.length >> 1);
      this.#fields = new Map(fields.map((field) => [field.name, field]));
      this.#isExact = false;
    } else {
      const mostBytes = fields.reduce((most, { counter }) => Math.max(most, counter.sizeBytes), 0);
      for (const { counter } of fields) if (counter.sizeBytes > mostBytes / 2) counter.halve();
    }
    this.#nameBytes = fields.reduce((sum, { name }) => sum + FIELD_BYTES + bytesOf(name), 0);
    this.#valueBytes = fields.reduce((sum, { counter }) => sum + counter.sizeBytes, 0);
  }

  result(): Aggregation {
    const fields = this.#ranked()
      .slice(0, this.#output.limit)
      .map(({ name, count, types, counter, isEnvelope: envelope }) => ({
        name,
        count,
        type: (Object.keys(types) as Type[]).reduce((best, one) => (types[one] > types[best] ? one : best)),
        distinct: counter.size,
        exact: counter.isExact,
        values: counter.top(this.#output.values),
        ...(envelope && { envelope }),
      }));
    return { fields, exact: this.#isExact, matches: this.#matches };
  }
}

export function fieldsCollector(
  partitions: readonly WalkParts[],
  output: OutputOf<'fields'>,
  roomBytes: () => number,
): Collector {
  const sinceMs = newestCutoffMs(partitions, output.sample + 1);
  // Otherwise the newest block of one partition would fill the sample.
  const narrowed =
    sinceMs === null || partitions.length === 1
      ? partitions
      : partitions.map((parts) => ({ ...parts, request: { ...parts.request, sinceMs } }));
  return newestFirst(narrowed, new FieldList(output, sinceMs !== null), roomBytes);
}
