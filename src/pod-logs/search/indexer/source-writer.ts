// Stores the sources of a block's records. Each record has the number of its source, and each field of the sources is a column that maps
// those numbers to its values. So a source costs its fields once, however many lines it has, and its values never get placeholders.
// The attributes of a compact line's resource are stored in the same way.
import { SOURCE_NAMES } from '../../../common/contract/search.ts';
import type { Steps } from '../../../common/lib/turns.ts';
import type { OpenBlock } from '../blocks/block.ts';
import { type Base, planesOf, readPlanes } from '../blocks/codes.ts';
import { type ColumnLayout, FIRST_ENTRY, SOURCE_BASE, type SourcesLayout } from '../blocks/layout.ts';
import type { Section, SectionWriter } from '../blocks/sections.ts';
import { mapped } from '../blocks/vectors.ts';
import type { Fields } from '../fields/json.ts';
import type { Origin } from '../fields/origin.ts';
import { fieldsOfSource, isSourceName, type Source } from '../fields/source.ts';
import type { BlockTerms } from './block-terms.ts';
import { ColumnWriter, fitsDictionary } from './column-writer.ts';

/** A block ends at these. With the first, the values of a field fit into a dictionary in any characters. */
const FIELD_CHARS_MAX = 512 * 1024;
const CHARS_MAX = 4 * 1024 * 1024;
const VALUE_OVERHEAD_CHARS = 40;

interface Field {
  /** By the number of a source. */
  readonly values: Map<number, string>;
  /** By value, a number that no other value of any field has. */
  readonly ids: Map<string, number>;
  chars: number;
}

function areEqual<Key>(one: ReadonlyMap<Key, string>, other: ReadonlyMap<Key, string>): boolean {
  if (one.size !== other.size) return false;
  for (const [key, value] of one) if (other.get(key) !== value) return false;
  return true;
}

/** The fields of a source that got no column. */
export type Rest = readonly (readonly [name: string, value: string])[];

interface Known {
  readonly number: number;
  readonly rest: Rest;
}

interface KnownOrigin extends Known {
  /** The fields that are left to the records' columns. */
  readonly others: Fields;
}

const isOfResource = (name: string): boolean => name.startsWith('resource.');

function split({ names, values }: Origin): { resource: Map<string, string>; others: Fields } {
  const resource = new Map<string, string>();
  const others: Fields = { names: [], values: [] };
  for (const [at, name] of names.entries()) {
    const value = values[at] as string;
    if (isOfResource(name) && !resource.has(name) && fitsDictionary(value)) resource.set(name, value);
    else {
      others.names.push(name);
      others.values.push(value);
    }
  }
  return { resource, others };
}

export class SourceWriter {
  readonly #terms: BlockTerms;
  readonly #columnsMax: number;
  readonly #fields = new Map<string, Field>();
  /** Weak, so that the cache of sources alone bounds their memory. */
  readonly #known = new WeakMap<Source, Known>();
  readonly #origins = new WeakMap<Origin, KnownOrigin>();
  /** Lines with a trace id each have another origin, but the same resource. */
  readonly #resources = new WeakMap<Source, Known & { resource: ReadonlyMap<string, string> }>();
  /** By `#keyOf`, the number of each source without a rest. */
  readonly #byFields = new Map<string, number>();
  readonly #numbers: Uint16Array;
  #count = 1;
  #ids = 0;
  #chars = 0;
  /** See `Head.fill`. */
  fill = 0;

  constructor(terms: BlockTerms, rowsMax: number, columnsMax: number) {
    this.#terms = terms;
    this.#numbers = new Uint16Array(rowsMax);
    this.#columnsMax = SOURCE_NAMES.length + columnsMax;
  }

  /** Returns the fields that got no column. */
  add(source: Source, row: number): Rest {
    let known = this.#known.get(source);
    if (known === undefined) {
      known = this.#admit(fieldsOfSource(source));
      this.#known.set(source, known);
    }
    this.#numbers[row] = known.number;
    return known.rest;
  }

  addOrigin(origin: Origin, row: number): KnownOrigin {
    const known = this.#origins.get(origin) ?? this.#admitOrigin(origin);
    this.#numbers[row] = known.number;
    return known;
  }

  #admitOrigin(origin: Origin): KnownOrigin {
    const { resource, others } = split(origin);
    let last = this.#resources.get(origin.source);
    if (last === undefined || !areEqual(last.resource, resource)) {
      last = { ...this.#admit([...fieldsOfSource(origin.source), ...resource]), resource };
      this.#resources.set(origin.source, last);
    }
    const known = { number: last.number, rest: last.rest, others };
    this.#origins.set(origin, known);
    return known;
  }

  /** False if a field finds no column. Throws DamagedBlock. */
  addBlock(block: OpenBlock, firstRow: number): boolean {
    const sources: [string, string][][] = [];
    for (const { layout, values } of [
      ...block.sourceColumns,
      ...block.columns.slice(block.contents.columns.length),
    ]) {
      const { planes } = layout.codes as { planes: readonly Section[] };
      readPlanes(planes, block).forEach((code, number) => {
        const value = values[code];
        sources[number] ??= [];
        if (typeof value === 'string') sources[number].push([layout.name, value]);
      });
    }
    if (sources.length === 0) return true;
    const known = sources.map((fields, number) =>
      number === 0 ? { number, rest: [] } : this.#admit(fields),
    );
    const numbers = Uint16Array.from(known, ({ number }) => number);
    this.#numbers.set(mapped(readPlanes(block.contents.sources.numbers, block), numbers), firstRow);
    return known.every(({ rest }) => rest.length === 0);
  }

  /** The same for sources with the same fields, in any order. Null if no source has one of the values yet. */
  #keyOf(fields: Rest): string | null {
    const ids = new Uint32Array(fields.length);
    let count = 0;
    for (const [name, value] of fields) {
      const id = this.#fields.get(name)?.ids.get(value);
      if (id === undefined) return null;
      ids[count++] = id;
    }
    return Buffer.from(ids.sort().buffer).toString('latin1');
  }

  #admit(fields: Rest): Known {
    const key = this.#keyOf(fields);
    const same = key === null ? undefined : this.#byFields.get(key);
    if (same !== undefined) return { number: same, rest: [] };
    const number = this.#count++;
    const rest = fields.filter(([name, value]) => {
      const field = fitsDictionary(value) ? this.#fieldOf(name) : null;
      if (field === null) return true;
      field.values.set(number, value);
      if (!field.ids.has(value)) field.ids.set(value, this.#ids++);
      field.chars += value.length;
      this.#chars += VALUE_OVERHEAD_CHARS + value.length;
      this.fill = Math.max(this.fill, field.chars / FIELD_CHARS_MAX, this.#chars / CHARS_MAX);
      return false;
    });
    if (rest.length === 0) this.#byFields.set(this.#keyOf(fields) as string, number);
    return { number, rest };
  }

  #fieldOf(name: string): Field | null {
    const known = this.#fields.get(name);
    if (known !== undefined) return known;
    if (this.#fields.size >= this.#columnsMax && !isSourceName(name)) return null;
    const field = { values: new Map(), ids: new Map(), chars: 0 };
    this.#fields.set(name, field);
    return field;
  }

  /** The fields of a shipper's wrapping follow from the source, so they need no codes of their own either. */
  baseOf(rows: number): Base | null {
    const codes = this.#numbers.subarray(0, rows);
    return this.#fields.size === 0 ? null : { column: SOURCE_BASE, codes, size: this.#count };
  }

  *finish(sections: SectionWriter, rows: number, pageBytes: number): Steps<SourcesLayout> {
    const written = new Map<Field, Omit<ColumnLayout, 'name'>>();
    const columns: ColumnLayout[] = [];
    const resource: ColumnLayout[] = [];
    const haveAllSources = !this.#numbers.subarray(0, rows).includes(0);
    for (const [name, field] of this.#fields) {
      // Most labels of a stream repeat another field.
      const same = [...written.keys()].find(
        (one) => one.chars === field.chars && areEqual(one.values, field.values),
      );
      const layout = (same && written.get(same)) ?? this.#write(field, haveAllSources, sections, pageBytes);
      if (same === undefined) written.set(field, layout);
      if (isOfResource(name)) resource.push({ ...layout, name, role: 'field' });
      else columns.push({ ...layout, name, isCommon: isSourceName(name) });
      yield;
    }
    const base = this.baseOf(rows);
    return { numbers: base === null ? [] : planesOf(base.codes, base.size, sections), columns, resource };
  }

  #write(
    { values }: Field,
    haveAllSources: boolean,
    sections: SectionWriter,
    pageBytes: number,
  ): Omit<ColumnLayout, 'name'> {
    const column = new ColumnWriter('', 'recognized', this.#terms, Number.POSITIVE_INFINITY);
    for (const [number, value] of values) column.addText(value, number);
    const { pages, codes } = column.finish(sections, this.#count, pageBytes);
    // As the namespace is in its own topic. A search then reads no codes; a block that takes this one in still needs the planes.
    const isConstant = haveAllSources && codes.subarray(1).every((code) => code === FIRST_ENTRY);
    return {
      role: column.role,
      envelope: 'all',
      hasPlaceholders: false,
      hasOverflow: false,
      isCommon: false,
      pages,
      codes: {
        base: SOURCE_BASE,
        planes: planesOf(codes, column.size, sections),
        ...(isConstant && { constant: FIRST_ENTRY }),
      },
    };
  }
}
