// A record as LogQL sees it: a line, the labels of its stream, structured metadata, and what the stages of a query add. `sourceOf` says the
// same in terms of fields, which lets the index answer for a label.
import { labelNameOf } from '../../contract/loki.ts';
import type { Entry } from '../fields/entry.ts';
import { addJsonFields, type Fields } from '../fields/json.ts';
import { PUSHED_LABEL, PUSHED_METADATA, SHIPPED_LABELS } from '../fields/labels.ts';
import type { Labels } from '../protocol/logql.ts';
import type { Meter } from './template/meter.ts';

export const [SERVICE, LEVEL, ERROR, ERROR_DETAILS] = [
  'service_name',
  'detected_level',
  '__error__',
  '__error_details__',
];

/** The value of a label is that of the first of these fields that is not empty. */
export interface Source {
  readonly fields: readonly string[];
  readonly fallback: string;
}

const RECOGNIZED: ReadonlyMap<string, Source> = new Map([
  [SERVICE, { fields: ['service'], fallback: 'unknown_service' }],
  [LEVEL, { fields: ['level'], fallback: 'unknown' }],
]);
const METADATA_PREFIXES = [PUSHED_METADATA, 'attributes.', 'resource.attributes.'];
const OTLP_METADATA = Object.entries({
  traceId: 'trace_id',
  spanId: 'span_id',
  severityText: 'severity_text',
});
const SHIPPED_FIELDS = new Map(
  [...SHIPPED_LABELS].flatMap(([label, fields]) => fields.map((field) => [field, label] as const)),
);

export const isRecognized = (name: string): boolean => RECOGNIZED.has(name);

/** For a label of the stream. */
export const streamSourceOf = (name: string): Source =>
  RECOGNIZED.get(name) ?? {
    fields: [PUSHED_LABEL + name, ...(SHIPPED_LABELS.get(name) ?? [])],
    fallback: '',
  };

/** For a label or metadata. Null if the name does not tell the fields: an underscore may stand for any character. */
export function sourceOf(name: string): Source | null {
  const source = streamSourceOf(name);
  if (isRecognized(name)) return source;
  if (name.includes('_')) return null;
  return { ...source, fields: [...source.fields, ...METADATA_PREFIXES.map((prefix) => prefix + name)] };
}

/** True at least for the fields that give this label: in the stream, as metadata, or through `| json`. */
export function mayGive(name: string): (field: string) => boolean {
  const end = name.replace(/^_/, '');
  const own = OTLP_METADATA.find(([, label]) => label === name)?.[0];
  return (field) =>
    field === own || SHIPPED_FIELDS.get(field) === name || field.replace(/\W/g, '_').endsWith(end);
}

/** The label of the stream that this field gives. */
export function streamLabelOf(field: string): string | null {
  const name = field.startsWith(PUSHED_LABEL) ? field.slice(PUSHED_LABEL.length) : SHIPPED_FIELDS.get(field);
  return name === undefined || isRecognized(name) ? null : name;
}

const valueIn = ({ names, values }: Fields, name: string): string | undefined => values[names.indexOf(name)];

const isOtlpField = (name: string): boolean =>
  name === 'observedTime' || name === 'severityNumber' || name.startsWith('resource.attributes.');
const mayWrap = (name: string): boolean =>
  name === 'stream' || name === 'source_type' || name.startsWith('kubernetes.') || isOtlpField(name);

/** The application's line in the wrapping of OTLP, Docker, Fluent Bit, Vector or Filebeat. */
function lineIn(wrapping: Fields): string | undefined {
  const { names } = wrapping;
  const hasMessage = names.some(
    (one) => isOtlpField(one) || one === 'source_type' || one === 'kubernetes.pod.name',
  );
  return names.some(mayWrap) ? valueIn(wrapping, hasMessage ? 'message' : 'log')?.trimEnd() : undefined;
}

export type Origin = 'stream' | 'structuredMetadata' | 'parsed';
export type LabelMap = Map<string, { readonly value: string; readonly origin: Origin }>;

export const sorted = (labels: Iterable<Labels[number]>): Labels =>
  [...labels].filter(([, value]) => value !== '').sort(([one], [other]) => (one < other ? -1 : 1));

/** Line and labels are made on first use, since most queries need only one of them. */
export class Row {
  readonly entry: Entry;
  /** What `unwrap` has read. */
  value = 0;
  /** The work that is left for templates. */
  meter: Meter | undefined;
  #line: string | undefined;
  #labels: LabelMap | undefined;
  #wrapping: Fields | undefined;

  constructor(entry: Entry) {
    this.entry = entry;
  }

  get line(): string {
    this.#line ??= lineIn(this.#outerFields()) ?? this.entry.text;
    return this.#line;
  }

  set line(line: string) {
    this.#line = line;
  }

  /** Empty unless the record may be a shipper's wrapping. The entry mixes these with the fields of the line. */
  #outerFields(): Fields {
    if (this.#wrapping !== undefined) return this.#wrapping;
    const { nanos, names, text } = this.entry;
    this.#wrapping = { names: [], values: [] };
    if (nanos === null && names.some(mayWrap)) addJsonFields(text, this.#wrapping);
    return this.#wrapping;
  }

  get #isOtlp(): boolean {
    return this.#outerFields().names.some(isOtlpField);
  }

  /** Whether its sender gave it a time, so that an equal record is a repeat. */
  get isStamped(): boolean {
    return this.entry.nanos !== null || (this.#isOtlp && this.#outerFields().names.includes('time'));
  }

  get labels(): LabelMap {
    this.#labels ??= this.#ownLabels();
    return this.#labels;
  }

  /** Empty if it is absent. */
  get(name: string): string {
    return this.labels.get(name)?.value ?? '';
  }

  get allLabels(): Labels {
    return sorted(Array.from(this.labels, ([name, { value }]) => [name, value]));
  }

  /** Adds what a parser has found. It replaces no label. */
  extract(name: string, value: string, origin: Origin = 'parsed'): void {
    const known = this.labels.get(name);
    if (known === undefined) this.labels.set(name, { value, origin });
    else if (known.origin !== origin && this.labels.get(`${name}_extracted`)?.origin !== origin)
      this.labels.set(`${name}_extracted`, { value, origin });
  }

  /** The line goes on, with the first error as a label. */
  fail(error: string, details: string): void {
    if (this.get(ERROR) !== '') return;
    this.labels.set(ERROR, { value: error, origin: 'parsed' });
    this.labels.set(ERROR_DETAILS, { value: details, origin: 'parsed' });
  }

  #ownLabels(): LabelMap {
    const { entry } = this;
    const labels: LabelMap = new Map();
    this.#labels = labels;
    labels.set(SERVICE, { value: entry.service ?? streamSourceOf(SERVICE).fallback, origin: 'stream' });
    labels.set(LEVEL, { value: entry.level ?? streamSourceOf(LEVEL).fallback, origin: 'structuredMetadata' });
    for (const [at, field] of entry.names.entries()) {
      const name = streamLabelOf(field);
      if (name === null || labels.has(name)) continue;
      // Only a few labels have several fields.
      const values = SHIPPED_LABELS.has(name)
        ? streamSourceOf(name).fields.map((one) => valueIn(entry, one))
        : [entry.values[at]];
      const value = values.find((one) => one);
      if (value !== undefined) labels.set(name, { value, origin: 'stream' });
    }
    const add = (name: string, value = ''): void => {
      if (value !== '' && !isRecognized(name)) this.extract(name, value, 'structuredMetadata');
    };
    for (const prefix of METADATA_PREFIXES)
      for (const [at, field] of entry.names.entries())
        if (field.startsWith(prefix) && !SHIPPED_FIELDS.has(field))
          add(labelNameOf(field.slice(prefix.length)), entry.values[at]);
    if (OTLP_METADATA.some(([field]) => entry.names.includes(field)) && this.#isOtlp)
      for (const [field, name] of OTLP_METADATA) add(name, valueIn(this.#outerFields(), field));
    return labels;
  }
}

const NANOS_PER_MS = 1_000_000n;

/** The nanoseconds of an entry's time beyond its whole millisecond. */
export function nanosInMs({ nanos, timeMs, timeField, values }: Entry): number {
  // A time far in the future is not believed.
  if (nanos !== null) return BigInt(nanos) / NANOS_PER_MS === BigInt(timeMs) ? Number(nanos.slice(-6)) : 0;
  return Number((/:\d\d[.,]\d{3}(\d{1,6})/.exec(values[timeField] ?? '')?.[1] ?? '').padEnd(6, '0'));
}

export const nanosOf = (entry: Entry): bigint =>
  BigInt(entry.timeMs) * NANOS_PER_MS + BigInt(nanosInMs(entry));
