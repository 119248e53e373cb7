// The most frequent values of one field, and of all fields.
import type { SearchFields, SearchValues } from '../../contract/search.ts';
import type { OpenBlock } from '../blocks/block.ts';
import { type Entry, isEnvelope, readerOf } from '../fields/entry.ts';
import type { Aggregation, OutputOf, Period } from '../protocol/types.ts';
import { codedOf, keepKnown, keysOf, valueAt } from '../summaries/coded.ts';
import type { Summary } from '../summaries/summary.ts';
import { type AddCell, tallyRows } from '../summaries/tally.ts';
import { type Aggregator, compareTexts, copyOf, shortened } from './aggregator.ts';
import { quantityReaderOf } from './measure.ts';

/** With more different values of a field, the rarer half is forgotten. */
const VALUES_MAX = 10_000;
/** What each takes of V8's heap, roughly. */
const BYTES = { value: 80, character: 2, field: 800 } as const;

const bytesOf = (text: string): number => BYTES.value + BYTES.character * text.length;

class Counter {
  #counts = new Map<string, number>();
  sizeBytes = 0;
  isExact = true;

  get size(): number {
    return this.#counts.size;
  }

  add(value: string, count: number): void {
    const before = this.#counts.get(value);
    this.#counts.set(before === undefined ? copyOf(value) : value, (before ?? 0) + count);
    if (before === undefined) this.sizeBytes += bytesOf(value);
    if (this.size > VALUES_MAX) this.halve();
  }

  halve(): void {
    const kept = [...this.#counts].sort(([, a], [, b]) => b - a).slice(0, this.size >> 1);
    this.#counts = new Map(kept);
    this.sizeBytes = kept.reduce((sum, [value]) => sum + bytesOf(value), 0);
    this.isExact = false;
  }

  top(limit: number): SearchValues['values'] {
    const sorted = [...this.#counts].sort(([a, ofA], [b, ofB]) => ofB - ofA || compareTexts(a, b));
    return sorted.slice(0, limit).map(([value, count]) => ({ value, count }));
  }
}

export class FrequentValues implements Aggregator {
  readonly #output: OutputOf<'values'>;
  readonly #read: (entry: Entry) => readonly string[];
  readonly #counter = new Counter();
  #matches = 0;

  constructor(output: OutputOf<'values'>) {
    this.#output = output;
    this.#read = readerOf(output.field);
  }

  get sizeBytes(): number {
    return this.#counter.sizeBytes;
  }

  take(entry: Entry): boolean {
    this.#matches += 1;
    for (const value of new Set(this.#read(entry).map(shortened))) this.#counter.add(value, 1);
    return true;
  }

  #adderOf(value: string | null): AddCell {
    return (_, count) => {
      if (value !== null) this.#counter.add(shortened(value), count);
      this.#matches += count;
    };
  }

  takeStreams(summary: Summary, mask: Uint8Array, period: Period): boolean {
    const field = summary.coded(this.#output.field);
    if (field === null) return false;
    const tally = summary.tally(mask, keysOf(mask, [field]), period);
    tally?.handOver((stream) => this.#adderOf(valueAt(field, stream)));
    return tally !== null;
  }

  takeRows(block: OpenBlock, mask: Uint8Array): void {
    const field = codedOf(block, this.#output.field);
    keepKnown(mask, field);
    tallyRows(block, mask, keysOf(mask, [field])).settle(mask, (row) => this.#adderOf(valueAt(field, row)));
  }

  shrink(): void {
    this.#counter.halve();
  }

  result(): Aggregation {
    return {
      values: this.#counter.top(this.#output.limit),
      exact: this.#counter.isExact,
      matches: this.#matches,
    };
  }
}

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

/** These names mean what was recognized, as in a query. */
const RECOGNIZED_IN_LINE = ['level', 'message'];
const RECOGNIZED = [...RECOGNIZED_IN_LINE, 'service'].map((name) => ({ name, read: readerOf(name) }));

function valuesByName(entry: Entry): Map<string, Set<string>> {
  const found = new Map<string, Set<string>>();
  for (const [at, name] of entry.names.entries())
    found.set(name, (found.get(name) ?? new Set<string>()).add(shortened(entry.values[at] as string)));
  for (const [name, value] of Object.entries(entry.source?.names ?? {}))
    found.set(name, new Set([value as string]));
  for (const { name, read } of RECOGNIZED) found.set(name, new Set(read(entry).map(shortened)));
  return found;
}

export class FieldList implements Aggregator {
  readonly #output: OutputOf<'fields'>;
  #fields = new Map<string, Field>();
  #nameBytes = 0;
  #valueBytes = 0;
  #matches = 0;
  #isExact = true;

  constructor(output: OutputOf<'fields'>) {
    this.#output = output;
  }

  get sizeBytes(): number {
    return this.#nameBytes + this.#valueBytes;
  }

  get isFull(): boolean {
    return this.#matches >= this.#output.sample;
  }

  take(entry: Entry): boolean {
    this.#matches += 1;
    const own = new Set([...RECOGNIZED_IN_LINE, ...entry.names.filter((_, at) => !isEnvelope(entry, at))]);
    if (entry.source?.names.service === undefined) own.add('service');
    for (const [name, values] of valuesByName(entry)) {
      if (values.size === 0) continue;
      const field = this.#fieldOf(name.toWellFormed());
      const { counter } = field;
      field.count += 1;
      field.isEnvelope &&= !own.has(name);
      this.#valueBytes -= counter.sizeBytes;
      for (const value of values) {
        counter.add(value, 1);
        field.types[field.quantityOf(value)?.kind ?? 'text'] += 1;
      }
      this.#valueBytes += counter.sizeBytes;
    }
    return !this.isFull;
  }

  #fieldOf(given: string): Field {
    const known = this.#fields.get(given);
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
    this.#nameBytes += BYTES.field + bytesOf(name);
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
    this.#nameBytes = fields.reduce((sum, { name }) => sum + BYTES.field + bytesOf(name), 0);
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
