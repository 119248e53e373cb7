// What there is to ask about: the names of labels, the streams, and the fields of the newest lines.
import { labelNameOf } from '../../../common/contract/loki.ts';
import { copyOf, labelOf as valueLabelOf } from '../aggregate/aggregator.ts';
import type { OpenBlock } from '../blocks/block.ts';
import { MISSING } from '../blocks/layout.ts';
import { withoutColours } from '../fields/colours.ts';
import { labelField, labelOfField, streamLabelsOf } from '../fields/source.ts';
import { dropSure, YES } from '../filter/match-mask.ts';
import type { Answers, DetectedField, LogqlRequest, Path } from '../protocol/logql.ts';
import type { Period } from '../protocol/types.ts';
import { areKnown, keepKnown, valueAt } from '../summaries/coded.ts';
import type { Summary } from '../summaries/summary.ts';
import { type Gathering, gather } from './gather.ts';
import { isRecognized, SERVICE, streamFieldsOf } from './labels.ts';
import { logfmtFieldsOf, visitJsonLabels } from './parsers.ts';
import type { Plan } from './plan.ts';
import { type Row, sorted } from './row.ts';
import { type Collector, labelBytesOf, refuseToShrink, type Scans, type Sliced } from './scans.ts';
import { UNITS } from './units.ts';

/** What each takes of V8's heap, roughly. */
const BYTES = { text: 80, character: 2, field: 400 } as const;
const bytesOf = (text: string): number => BYTES.text + BYTES.character * text.length;

/** A record has only some of the names, so beyond this it is cheaper to read the records. */
const GROUPED_NAMES_MAX = 128;

class Names implements Collector {
  readonly names = new Set<string>();
  readonly shrink = refuseToShrink;
  sizeBytes = 0;

  #add(name: string | null): void {
    if (name === null || this.names.has(name)) return;
    this.names.add(copyOf(name));
    this.sizeBytes += bytesOf(name);
  }

  readonly take: Collector['take'] = (entry) => {
    this.names.add(SERVICE);
    for (const name of streamLabelsOf(entry).keys()) this.#add(name);
    return true;
  };

  takeStreams(summary: Summary, mask: Uint8Array, period: Period): boolean {
    const names = summary.labels?.filter((name) => !this.names.has(name));
    if (names === undefined) return false;
    if (names.length === 0 && this.names.has(SERVICE)) return true;
    const fields = names.map((name) => summary.coded(labelField(name)));
    if (!areKnown(fields)) return false;
    const streams = { keys: new Uint16Array(summary.size).map((_, stream) => stream), size: summary.size };
    const tally = summary.tally(mask, streams, period);
    if (tally === null) return false;
    if (tally.rows.length > 0) this.names.add(SERVICE);
    for (const [at, field] of fields.entries())
      if (tally.rows.some((stream) => valueAt(field, stream))) this.#add(names[at] as string);
    return true;
  }

  takeRows(block: OpenBlock, mask: Uint8Array): void {
    for (const column of block.columns)
      if (column.layout.role === 'rest')
        keepKnown(mask, { codes: column.codes, values: column.values, isComplete: false });
    if (!mask.includes(YES)) return;
    const isNew = (name: string | null): boolean => name !== null && !this.names.has(name);
    const found = block.sourceColumns
      .filter(({ layout }) => isNew(labelOfField(layout.name)))
      .filter(({ codes, values }) =>
        codes.some((code, row) => code !== MISSING && mask[row] === YES && values[code] !== ''),
      );
    this.names.add(SERVICE);
    for (const { layout } of found) this.#add(labelOfField(layout.name));
    dropSure(mask);
  }
}

export async function* namesOf(scans: Scans, plan: Plan, period: Period): Sliced<Answers['names']> {
  const collector = new Names();
  yield* scans.run(plan, period, collector);
  return { names: [...collector.names].sort() };
}

export async function* streamsOf(
  scans: Scans,
  plan: Plan,
  period: Period,
  { by, measuresBytes }: Extract<LogqlRequest, { kind: 'streams' }>,
): Sliced<Answers['streams']> {
  const names = by ?? (yield* namesOf(scans, plan, period)).names;
  const labelOf = (row: Row, name: string): string =>
    isRecognized(name) ? row.get(name) : (streamLabelsOf(row.entry).get(name) ?? '');
  const gathering = {
    period,
    bucketOf: () => 0,
    labelsOf: (row: Row) => sorted(names.map((name) => [name, labelOf(row, name)])),
    indexed: names.length > GROUPED_NAMES_MAX ? null : names.map((name) => [name, streamFieldsOf(name)]),
    kept: null,
    measure: measuresBytes ? 'bytes' : null,
  } satisfies Gathering;
  const streams: Answers['streams']['streams'][number][] = [];
  using held = scans.holding();
  for await (const part of gather(scans, plan, gathering)) {
    if (part === undefined) yield;
    else {
      held.add(labelBytesOf(part.labels));
      const { count = 0, sum: bytes = 0 } = part.cells.get(0) ?? {};
      streams.push({ labels: part.labels, count, bytes });
    }
  }
  return { streams };
}

interface Field {
  readonly values: Set<string>;
  readonly parsers: Set<string>;
  jsonPath?: Path;
}

const FIELDS_MAX = 1000;

const TYPES: readonly (readonly [DetectedField['type'], (value: string) => boolean])[] = [
  ['int', (value) => /^[+-]?\d{1,18}$/.test(value)],
  ['float', (value) => UNITS.number(value) !== null],
  ['boolean', (value) => /^(?:true|false)$/i.test(value)],
  ['duration', (value) => UNITS.duration(value) !== null],
  ['bytes', (value) => UNITS.bytes(value) !== null],
];

/** Ends early if its memory is full. */
class Sample implements Collector {
  readonly #plan: Plan;
  #left: number;
  readonly fields = new Map<string, Field>();
  sizeBytes = 0;

  constructor(plan: Plan, lines: number) {
    this.#plan = plan;
    this.#left = lines;
  }

  get isFull(): boolean {
    return this.#left <= 0;
  }

  shrink(): void {
    [this.#left, this.sizeBytes] = [0, 0];
  }

  #add(name: string, whole: string, parser: string | null, path?: Path): void {
    if (whole === '' || (this.fields.size >= FIELDS_MAX && !this.fields.has(name))) return;
    let field = this.fields.get(name);
    if (field === undefined) {
      field = { values: new Set(), parsers: new Set() };
      this.fields.set(copyOf(name), field);
      this.sizeBytes += BYTES.field + 2 * bytesOf(name);
    }
    if (parser !== null) field.parsers.add(parser);
    if (path !== undefined) field.jsonPath ??= structuredClone(path);
    const value = valueLabelOf(whole);
    if (!field.values.has(value)) this.sizeBytes += bytesOf(value);
    field.values.add(copyOf(value));
  }

  readonly take: Collector['take'] = (entry) => {
    if (this.isFull) return false;
    const row = this.#plan.rowOf(entry);
    this.#left -= 1;
    for (const [name, { value, origin }] of row.labels)
      if (origin !== 'stream' && !name.startsWith('__error')) this.#add(name, value, null);
    const found = (name: string, value: string, parser: string, path?: Path): void => {
      const isTaken = (row.labels.get(name)?.origin ?? 'parsed') !== 'parsed';
      this.#add(isTaken ? `${name}_extracted` : name, value, parser, path);
    };
    const isJson = visitJsonLabels(withoutColours(row.line), (name, value, path) =>
      found(name, value, 'json', path),
    );
    const { names, values } = logfmtFieldsOf(isJson ? '' : row.line);
    for (const [at, name] of names.entries()) found(labelNameOf(name), values[at] as string, 'logfmt');
    return !this.isFull;
  };
}

export async function* fieldsOf(
  scans: Scans,
  plan: Plan,
  period: Period,
  lines: number,
  valuesOf: string | null,
): Sliced<Answers['fields']> {
  const sample = new Sample(plan, lines);
  yield* scans.run(plan, period, sample);
  const detected = Array.from(sample.fields, ([label, { values, parsers, jsonPath }]) => ({
    label,
    type: TYPES.find(([, test]) => [...values].every(test))?.[0] ?? 'string',
    cardinality: values.size,
    parsers: parsers.size === 0 ? null : [...parsers],
    ...(jsonPath && { jsonPath }),
  }));
  return {
    detected,
    values: [...(sample.fields.get(valuesOf ?? '')?.values ?? [])].sort(),
  };
}
