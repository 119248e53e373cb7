// A record as LogQL sees it: a line, the labels of its stream, structured metadata, and what the stages of a query add. labels.ts says
// the same in terms of fields.
import { labelNameOf } from '../../../common/contract/loki.ts';
import { remembered } from '../../../common/lib/bounded-cache.ts';
import type { Entry } from '../fields/entry.ts';
import type { Fields } from '../fields/json.ts';
import { isPushedName, PUSHED_METADATA } from '../fields/labels.ts';
import { LazyEntry } from '../fields/lazy-entry.ts';
import { nanosInMs } from '../fields/nanos.ts';
import type { Origin as LineOrigin } from '../fields/origin.ts';
import { streamLabelsOf } from '../fields/source.ts';
import type { Labels } from '../protocol/logql.ts';
import {
  detectedLevelOf,
  ERROR,
  ERROR_DETAILS,
  isRecognized,
  LEVEL,
  otlpLabelOf,
  SERVICE,
  streamFieldsOf,
} from './labels.ts';
import type { Meter } from './template/meter.ts';

export type Origin = 'stream' | 'structuredMetadata' | 'parsed';
export type LabelMap = Map<string, { readonly value: string; readonly origin: Origin }>;

export function sorted(labels: Labels): Labels {
  const present = labels.filter((label) => label[1] !== '');
  return present.length < 2 ? present : present.sort((one, other) => (one[0] < other[0] ? -1 : 1));
}

type Label = NonNullable<ReturnType<LabelMap['get']>>;

/** Adds a label without replacing one: where another origin has the name, it gets a suffix. */
function addTo(
  labels: LabelMap,
  name: string,
  label: Label,
  known: (name: string) => Label | undefined,
): void {
  // Only a stage may set the error. Otherwise a member of that name would hide its line from an alert, or make the alert fail.
  const origin = name === ERROR ? 'stage' : known(name)?.origin;
  if (origin === undefined) labels.set(name, label);
  else if (origin !== label.origin && known(`${name}_extracted`)?.origin !== label.origin)
    labels.set(`${name}_extracted`, label);
}

/** The labels of the stream and the structured metadata. The first `wrapped` fields are those of OTLP's wrapping. */
function givenLabelsOf({ names, values, source }: Fields & Pick<Entry, 'source'>, wrapped: number): LabelMap {
  const labels: LabelMap = new Map();
  const stream = streamLabelsOf({ source });
  for (const [name, value] of stream) labels.set(name, { value, origin: 'stream' });
  const add = (name: string, value = ''): void => {
    if (value !== '' && !isRecognized(name))
      addTo(labels, name, { value, origin: 'structuredMetadata' }, (one) => labels.get(one));
  };
  for (const [at, field] of names.entries())
    if (field.startsWith(PUSHED_METADATA)) add(labelNameOf(field.slice(PUSHED_METADATA.length)), values[at]);
  // A record's attributes are stored before those of its resource, and so win over them.
  for (const [at, field] of names.slice(0, wrapped).entries()) {
    const name = otlpLabelOf(field);
    if (name !== undefined && !(stream.has(name) && field.startsWith('resource.'))) add(name, values[at]);
  }
  return labels;
}

const labelsOfOrigin = remembered((origin: LineOrigin) => givenLabelsOf(origin, origin.names.length));

/** The lines of one origin share their labels, which take longer to make than a line takes to parse. */
function sharedLabelsOf(entry: Entry): ReadonlyMap<string, Label> {
  // A field of the line may pass for pushed metadata.
  if (!(entry instanceof LazyEntry) || entry.line.includes('loki'))
    return givenLabelsOf(entry, entry.wrapping === 'otlp' ? entry.lineFrom : 0);
  return labelsOfOrigin(entry.origin);
}

/** Many queries need no label, or only a few. So all are put into one map only when `labels` is read. */
export class Row {
  readonly entry: Entry;
  /** What `unwrap` has read. */
  value = 0;
  /** The work that is left for templates. */
  meter: Meter | undefined;
  line: string;
  #given: ReadonlyMap<string, Label> | undefined;
  /** Those that stages have added, or all once `#hasAll`. */
  #labels: LabelMap | undefined;
  #hasAll = false;

  constructor(entry: Entry) {
    this.entry = entry;
    this.line = entry.line;
  }

  /** Whether its sender gave it a time, so that an equal record is a repeat. */
  get isStamped(): boolean {
    const { nanos, wrapping, names, lineFrom } = this.entry;
    return nanos !== null || (wrapping === 'otlp' && names.slice(0, lineFrom).includes('time'));
  }

  /** Its labels follow from its wrapping, its service and its level. */
  get hasOnlyOwnLabels(): boolean {
    return this.#labels === undefined && !this.entry.names.some(isPushedName);
  }

  get labels(): LabelMap {
    if (!this.#hasAll) {
      const recognized = [SERVICE, LEVEL].map((name) => [name, this.#own(name) as Label] as const);
      this.#given ??= sharedLabelsOf(this.entry);
      this.#labels = new Map([...recognized, ...this.#given, ...(this.#labels ?? [])]);
      this.#hasAll = true;
    }
    return this.#labels as LabelMap;
  }

  #own(name: string): Label | undefined {
    if (name === SERVICE)
      return { value: this.entry.service ?? streamFieldsOf(SERVICE).fallback, origin: 'stream' };
    if (name === LEVEL) return { value: detectedLevelOf(this.entry), origin: 'structuredMetadata' };
    this.#given ??= sharedLabelsOf(this.entry);
    return this.#given.get(name);
  }

  readonly label = (name: string): Label | undefined =>
    this.#labels?.get(name) ?? (this.#hasAll ? undefined : this.#own(name));

  /** Empty if it is absent. */
  get(name: string): string {
    if (this.#labels !== undefined) return this.label(name)?.value ?? '';
    return streamLabelsOf(this.entry).get(name) ?? (name === ERROR ? '' : (this.#own(name)?.value ?? ''));
  }

  get allLabels(): Labels {
    return sorted(Array.from(this.labels, ([name, { value }]) => [name, value]));
  }

  /** Adds what a parser has found. It replaces no label. */
  extract(name: string, value: string): void {
    this.#labels ??= new Map();
    addTo(this.#labels, name, { value, origin: 'parsed' }, this.label);
  }

  /** The line goes on, with the first error as a label. */
  fail(error: string, details: string): void {
    if (this.get(ERROR) !== '') return;
    this.#labels ??= new Map();
    this.#labels.set(ERROR, { value: error, origin: 'parsed' });
    this.#labels.set(ERROR_DETAILS, { value: details, origin: 'parsed' });
  }
}

export const nanosOf = (entry: Entry): bigint => BigInt(entry.timeMs) * 1_000_000n + BigInt(nanosInMs(entry));
