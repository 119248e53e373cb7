// A record as queries see it: its fields, the level, service, message and time among them, and its source.
import type { Level } from '../../../common/contract/search.ts';
import { embeddedIn, mayBeEmbedded, NO_FIELDS } from './embedded.ts';
import type { Fields } from './json.ts';
import { PUSHED_LABEL, PUSHED_METADATA } from './labels.ts';
import { PUNCTUATED_PAIR } from './pairs.ts';
import {
  EXTRACTED,
  isSourceField,
  isSourceName,
  labelOfField,
  type Source,
  sourceReaderOf,
} from './source.ts';
import { bareServiceOf, type TextPair, textPairsIn } from './text-pairs.ts';
import { isOfShipper, SHIPPED_LABELS, type Wrapping } from './wrappings.ts';

export interface Entry extends Fields {
  level: Level | null;
  service: string | null;
  /** The level without what inferred-level.ts takes from the message. */
  statedLevel: Level | null;
  message: string;
  timeMs: number;
  /** The time of an entry that was pushed through Loki's API, in nanoseconds. */
  nanos: string | null;
  /** The record's value as it was written. */
  text: string;
  source: Source | null;
  /** The line as its program wrote it, without a shipper's wrapping or prefix. */
  line: string;
  /** Set if the fields from `lineFrom` to `lineTo` are exactly the members or the pairs of `line`. */
  syntax: 'json' | 'logfmt' | null;
  /** What the fields before `lineFrom` belong to. Those from `lineTo` on are the record's key and headers. */
  wrapping: Wrapping | null;
  lineFrom: number;
  lineTo: number;
  /** The field that was recognized as the time, or -1. Words are not searched in it: it differs in each line, and would double the index. */
  timeField: number;
  /** The end of the message that is the application's line, if that is neither JSON nor logfmt. Otherwise empty. */
  prose: string;
  /** The fields that logfmt.ts has found in that line. */
  pairsFrom: number;
  pairsTo: number;
  /** The layers that are in no field as they were written, such as logfmt. The index has all their words. */
  readonly textLines: string[];
  /** The same for JSON, of which the index has only the values. */
  readonly jsonLines: string[];
  /** The named groups of the query that has tested it, without those that its fields hide: see filter/named-groups.ts. */
  captured?: ReadonlyMap<string, string>;
}

/** Has the value `critical` where `isCritical`. No query of a user has its first character. */
export const CRITICAL_FIELD = '\0critical';

/** Whether a fatal line calls itself critical, which Loki tells apart. */
export function isCritical({ statedLevel, values, line }: Entry): boolean {
  if (statedLevel !== 'fatal') return false;
  const word =
    values.find((value) => /^(?:critical|fatal)$/i.test(value)) ?? /\b(?:critical|fatal)\b/i.exec(line)?.[0];
  return word?.toLowerCase() === 'critical';
}

/** Whether this field is no content of the line, but its shipper's, or the record's key or a header. */
export const isEnvelope = ({ names, wrapping, lineFrom, lineTo }: Entry, field: number): boolean =>
  field >= lineTo || (wrapping !== null && field < lineFrom && isOfShipper(wrapping, names[field] as string));

const OWN = '\0own.';

/** The field that gives the same values, but no embedded ones and no text pairs. */
export const ownField = (field: string): string => (mayBeEmbedded(field) ? OWN + field : field);

/**
 * The names that a field of a query stands for, unless the source has it. Labels, OTLP's attributes and the members of its body need
 * no prefix.
 */
export function namesFor(field: string): readonly string[] {
  if (field.startsWith(OWN)) return namesFor(field.slice(OWN.length));
  if (labelOfField(field) !== null) return [];
  const own = field.endsWith(EXTRACTED) ? field.slice(0, -EXTRACTED.length) : '';
  return [
    field,
    `attributes.${field}`,
    `resource.attributes.${field}`,
    `body.${field}`,
    PUSHED_LABEL + field,
    PUSHED_METADATA + field,
    ...(SHIPPED_LABELS.get(field) ?? []),
    ...(isSourceField(field) ? [field + EXTRACTED] : []),
    ...(isSourceName(own) ? [`attributes.${own}`, `body.${own}`] : []),
  ];
}

const messageOf = ({ message, values }: Entry): string[] => (values.includes(message) ? [message] : []);

/** A query asks for several fields of one entry in a row. */
let latest = { message: '', fields: NO_FIELDS };

/** Its embedded fields, also those that its own fields hide. `hasMessage` says that the message is the value of a field. */
export function embeddedOf(entry: Entry, hasMessage?: boolean): Fields {
  const { message, syntax, values, jsonLines } = entry;
  if (syntax !== null || !message.includes('{') || !(hasMessage ?? values.includes(message)))
    return NO_FIELDS;
  // After a prefix, the object is a layer.
  if (jsonLines.some((line) => message.endsWith(line))) return NO_FIELDS;
  if (latest.message !== message) latest = { message, fields: embeddedIn(message) };
  return latest.fields;
}

const NO_PAIRS = { all: [] as readonly TextPair[], byField: [] as readonly (TextPair | undefined)[] };
let latestPairs = { entry: null as Entry | null, ...NO_PAIRS };

function readPairs(entry: Entry): typeof NO_PAIRS {
  if (latestPairs.entry === entry) return latestPairs;
  if (!entry.prose.includes('=')) return NO_PAIRS;
  // `pairAt` asks for each field, so a line without such a pair is remembered too.
  const all = PUNCTUATED_PAIR.test(entry.prose) ? textPairsIn(entry, embeddedOf(entry)) : [];
  const byField: TextPair[] = [];
  for (const pair of all) if (pair.field >= 0) byField[pair.field] = pair;
  latestPairs = { entry, all, byField };
  return latestPairs;
}

export const pairsOf = (entry: Entry): readonly TextPair[] => readPairs(entry).all;

/** The text pair that replaces this field. The index has no column for such a field. */
export const pairAt = (entry: Entry, field: number): TextPair | undefined =>
  field >= entry.pairsFrom && field < entry.pairsTo ? readPairs(entry).byField[field] : undefined;

/** A field as a query sees it. `field` is its place in the entry, or -1 for a text pair or an embedded field. */
export type VisibleField = readonly [name: string, value: string, field: number];

export function visibleFieldsOf(entry: Entry): VisibleField[] {
  const { names, values, service, captured } = entry;
  const visible = names.map((name, field): VisibleField => {
    const value = values[field] as string;
    return [name, name === 'service' && bareServiceOf(value) === service ? service : value, field];
  });
  let place = entry.pairsFrom;
  let inserted = 0;
  for (const { name, value, field } of pairsOf(entry)) {
    if (field >= 0) place = field + inserted;
    else inserted += 1;
    visible.splice(place++, field >= 0 ? 1 : 0, [name, value, -1]);
  }
  for (const [name, value] of visibleEmbeddedOf(entry)) visible.push([name, value, -1]);
  return captured?.size ? visible.filter(([name]) => !captured.has(name)) : visible;
}

/** The embedded fields that a query sees. `others` are the names of fields that the entry was made without. */
export function visibleEmbeddedOf(
  entry: Entry,
  others: readonly string[] = [],
  hasMessage?: boolean,
): [name: string, value: string][] {
  const { names, values } = embeddedOf(entry, hasMessage);
  if (names.length === 0) return [];
  const own = new Set([...others, ...entry.names]);
  const paired = new Set(pairsOf(entry).map(({ name }) => name));
  const fields = names.map((name, at): [string, string] => [name, values[at] as string]);
  return fields.filter(([name]) => !paired.has(name) && !namesFor(name).some((one) => own.has(one)));
}

/** The names of its text pairs and embedded fields. */
export const addedNamesOf = (entry: Entry): string[] => [
  ...pairsOf(entry).map(({ name }) => name),
  ...embeddedOf(entry).names,
];

/** Returns a function that gives the values of a field. `level`, `service` and `message` are the recognized ones. */
export function readerOf(field: string): (entry: Entry) => readonly string[] {
  const read = storedReaderOf(field);
  return (entry) => {
    const captured = entry.captured?.get(field);
    return captured === undefined ? read(entry) : [captured];
  };
}

/** Returns a function that says whether a field hides a named group of this name. A pair after a bracket does not. */
export function hidesGroupOf(field: string): (entry: Entry) => boolean {
  const readOwn = ownReaderOf(field, true);
  const isEmbeddable = mayBeEmbedded(field);
  return (entry) =>
    entry.captured?.has(field) === true ||
    readOwn(entry).length > 0 ||
    (isEmbeddable && embeddedOf(entry).names.includes(field));
}

function storedReaderOf(field: string): (entry: Entry) => readonly string[] {
  const readOwn = ownReaderOf(field);
  if (!mayBeEmbedded(field)) return readOwn;
  return (entry) => {
    const own = readOwn(entry);
    const paired = pairsOf(entry).filter(({ name }) => name === field);
    if (paired.length > 0) return [...paired.map(({ value }) => value), ...own];
    const { names, values } = own.length > 0 ? NO_FIELDS : embeddedOf(entry);
    return names.length === 0 ? own : values.filter((_, at) => names[at] === field);
  };
}

/**
 * The same without embedded fields and text pairs, for what the text of a message must not decide. With `seesPairs`, a pair after a space
 * counts, as in `failed err=timeout, id=7`.
 */
export function ownReaderOf(field: string, seesPairs = false): (entry: Entry) => readonly string[] {
  if (field === 'level') return ({ level }) => (level === null ? [] : [level]);
  if (field === 'service') return ({ service }) => (service === null ? [] : [service]);
  if (field === 'message') return messageOf;
  if (field === CRITICAL_FIELD) return (entry) => (isCritical(entry) ? ['critical'] : []);
  const wanted = namesFor(field);
  // A bit for each length, modulo 32. It rules out most names without comparing them.
  const lengths = wanted.reduce((bits, { length }) => bits | (1 << length), 0);
  const read = (entry: Entry): string[] => {
    const { names, values } = entry;
    const found: string[] = [];
    for (let at = 0; at < names.length; at += 1) {
      const name = names[at] as string;
      if ((lengths & (1 << name.length)) === 0 || !wanted.includes(name)) continue;
      // A pair replaces a field only under its own name. So `node=x,` gives the same node with and without a source.
      const pair = name === wanted[0] ? pairAt(entry, at) : undefined;
      if (pair === undefined || seesPairs) found.push(pair?.value ?? (values[at] as string));
    }
    return found;
  };
  if (isSourceField(field)) {
    const readSource = sourceReaderOf(field);
    return (entry) => {
      const value = entry.source === null ? undefined : readSource(entry.source);
      return value === undefined ? read(entry) : [value];
    };
  }
  if (field !== 'log' && field !== 'msg') return read;
  // People know these names from the raw line, but `unwrap` removes them.
  return (entry) => (entry.names.includes(field) ? read(entry) : [...read(entry), ...messageOf(entry)]);
}
