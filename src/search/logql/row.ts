// A record as LogQL sees it: a line, the labels of its stream, structured metadata, and what the stages of a query add. labels.ts says
// the same in terms of fields.
import { labelNameOf } from '../../contract/loki.ts';
import type { Entry } from '../fields/entry.ts';
import { isPushedName, PUSHED_METADATA } from '../fields/labels.ts';
import { nanosInMs } from '../fields/nanos.ts';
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

export const sorted = (labels: Iterable<Labels[number]>): Labels =>
  [...labels].filter(([, value]) => value !== '').sort(([one], [other]) => (one < other ? -1 : 1));

/** The labels are made on first use, since many queries need none or only those of the stream. */
export class Row {
  readonly entry: Entry;
  /** What `unwrap` has read. */
  value = 0;
  /** The work that is left for templates. */
  meter: Meter | undefined;
  line: string;
  #labels: LabelMap | undefined;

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
    this.#labels ??= this.#ownLabels();
    return this.#labels;
  }

  /** Empty if it is absent. */
  get(name: string): string {
    const known = this.#labels === undefined ? this.#early(name) : undefined;
    return known ?? this.labels.get(name)?.value ?? '';
  }

  /** The labels that are known without making all of them. */
  #early(name: string): string | undefined {
    if (name === SERVICE) return this.entry.service ?? streamFieldsOf(SERVICE).fallback;
    if (name === LEVEL) return detectedLevelOf(this.entry);
    return streamLabelsOf(this.entry).get(name) ?? (name === ERROR ? '' : undefined);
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
    const stream = streamLabelsOf(entry);
    labels.set(SERVICE, { value: this.#early(SERVICE) as string, origin: 'stream' });
    labels.set(LEVEL, { value: detectedLevelOf(entry), origin: 'structuredMetadata' });
    for (const [name, value] of stream) labels.set(name, { value, origin: 'stream' });
    const add = (name: string, value = ''): void => {
      if (value !== '' && !isRecognized(name)) this.extract(name, value, 'structuredMetadata');
    };
    for (const [at, field] of entry.names.entries())
      if (field.startsWith(PUSHED_METADATA))
        add(labelNameOf(field.slice(PUSHED_METADATA.length)), entry.values[at]);
    // A record's attributes are stored before those of its resource, and so win over them.
    for (let at = 0; entry.wrapping === 'otlp' && at < entry.lineFrom; at += 1) {
      const field = entry.names[at] as string;
      const name = otlpLabelOf(field);
      if (name !== undefined && !(stream.has(name) && field.startsWith('resource.')))
        add(name, entry.values[at]);
    }
    return labels;
  }
}

export const nanosOf = (entry: Entry): bigint => BigInt(entry.timeMs) * 1_000_000n + BigInt(nanosInMs(entry));
