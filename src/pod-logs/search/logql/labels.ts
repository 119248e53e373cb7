// Where the labels of a row come from, in terms of the engine's fields, so that the index can select and count by them.
import { labelNameOf } from '../../../common/contract/loki.ts';
import { CRITICAL_FIELD, type Entry, isCritical } from '../fields/entry.ts';
import { PUSHED_LABEL, PUSHED_METADATA } from '../fields/labels.ts';
import { levelOf } from '../fields/levels.ts';
import { EXTRACTED, labelField } from '../fields/source.ts';
import type { Syntax } from '../query/syntax.ts';
import { all, any, inFields, not, passing } from './terms.ts';

export const [SERVICE, LEVEL, ERROR, ERROR_DETAILS] = [
  'service_name',
  'detected_level',
  '__error__',
  '__error_details__',
];

/** A parser whose labels the index can give. A list is the parts of a `pattern`. */
export type Parsed = 'json' | 'logfmt' | readonly string[];

/** The value of a label is that of the first of these fields that is not empty. */
export interface LabelFields {
  readonly fields: readonly string[];
  /** After the fields, the label of this name from a parser. */
  readonly member?: readonly [parser: Parsed, name: string];
  readonly fallback: string;
  /** Matches the records for which that may be untrue. Only their rows tell. */
  readonly exception?: Syntax;
}

const isPresent = (value: string): boolean => value !== '';

/** An earlier one wins. */
const PUSHED_LEVELS = [LEVEL, 'level', 'severity', 'severity_text', 'lvl'].flatMap((name) => [
  PUSHED_LABEL + name,
  PUSHED_METADATA + name,
]);
const isPushedLevel = (field: string): boolean =>
  field.startsWith('headers.') && PUSHED_LEVELS.includes(field);
const NORMALIZED = /^(?:trace|trc|debug|dbg|info|inf|information|warn|wrn|warning|error|err|fatal)$/i;
const CRITICAL = 'critical';

/** Loki keeps a pushed level that it does not know, such as notice, and has critical beside fatal. */
export function detectedLevelOf(entry: Entry): string {
  const { level, names, values, lineTo } = entry;
  for (const field of names.length > lineTo ? PUSHED_LEVELS : []) {
    const pushed = values[names.indexOf(field, lineTo)];
    if (!pushed) continue;
    if (NORMALIZED.test(pushed)) return level ?? levelOf(pushed) ?? pushed;
    return pushed.toLowerCase() === CRITICAL ? CRITICAL : pushed;
  }
  return isCritical(entry) ? CRITICAL : (level ?? 'unknown');
}

const RECOGNIZED: ReadonlyMap<string, LabelFields> = new Map([
  [SERVICE, { fields: ['service'], fallback: 'unknown_service' }],
  [
    LEVEL,
    {
      fields: [CRITICAL_FIELD, 'level'],
      fallback: 'unknown',
      exception: any([
        all([inFields(isPushedLevel, isPresent), passing(CRITICAL_FIELD, isPresent)]),
        inFields(isPushedLevel, (value) => value !== '' && !NORMALIZED.test(value)),
      ]),
    },
  ],
]);

/** Every row has these two. */
export const isRecognized = (name: string): boolean => RECOGNIZED.has(name);

const OTLP_METADATA: ReadonlyMap<string, string> = new Map([
  ['traceId', 'trace_id'],
  ['spanId', 'span_id'],
  ['severityText', 'severity_text'],
]);

/** The structured metadata that this field is, if it belongs to OTLP's wrapping and not to the line. */
export function otlpLabelOf(field: string): string | undefined {
  if (!field.includes('attributes.')) return OTLP_METADATA.get(field);
  const [prefix] = /^(?:resource\.)?attributes\./.exec(field) ?? [];
  return prefix && labelNameOf(field.slice(prefix.length));
}

/** For a label of the stream. */
export const streamFieldsOf = (name: string): LabelFields =>
  RECOGNIZED.get(name) ?? { fields: [labelField(name)], fallback: '' };

/** For a label or metadata. Null for the names that stages and collisions give. */
export function fieldsOfLabel(name: string): LabelFields | null {
  if (isRecognized(name)) return streamFieldsOf(name);
  if (name.startsWith('__') || name.endsWith(EXTRACTED)) return null;
  // The index cannot tell OTLP's attributes from the members of a line that has such names.
  const hasAttribute = inFields((field) => otlpLabelOf(field) === name, isPresent);
  return {
    fields: [labelField(name), PUSHED_METADATA + name],
    fallback: '',
    exception: all([not(passing(labelField(name), isPresent)), hasAttribute]),
  };
}

/** True at least for the fields that give this label as metadata or through `| json`. */
export function mayGive(name: string): (field: string) => boolean {
  const end = name.replace(/^_/, '');
  return (field) => {
    const plain = field.replace(/\W/g, '_');
    return plain.endsWith(end) || plain.endsWith(end + EXTRACTED) || OTLP_METADATA.get(field) === name;
  };
}
