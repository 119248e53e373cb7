// A record as queries see it: its fields, the level, service, message and time among them, and its source.
//
// A record may have layers: a shipper's wrapping or a prefix, the application's line in it, and data that the application quotes in its
// message. Each layer adds its fields. The outermost wrapping that names a source gives it, and no layer within can change it. For the
// level, the application's line wins over both others. So it does for the time, except over the time that a container's line was collected with.
import type { Level } from '../../contract/search.ts';
import { withoutColours } from './colours.ts';
import { formatOf, type Match, type Prefix, prefixOf } from './formats.ts';
import { addJsonFields, type Fields } from './json.ts';
import { type Headers, isPushedName, PUSHED_LABEL, PUSHED_METADATA } from './labels.ts';
import { addLogfmtFields, beginsWithPair } from './logfmt.ts';
import type { Origin } from './origin.ts';
import { type Reading, USUAL_READING } from './reading.ts';
import { NO_RANK, type Roles, rolesOf, SERVICE_CHARS_MAX } from './roles.ts';
import { addWrappingFields, type Shipped } from './shipped.ts';
import { type Skimmed, skimJson } from './skim.ts';
import {
  EXTRACTED,
  isSourceField,
  isSourceName,
  labelOfField,
  reserves,
  type Source,
  valueIn,
} from './source.ts';
import { addGroups, type Head, headOf, levelOfGroups, timeOfGroups } from './text.ts';
import { type Groups, type Surroundings, timeOf } from './times.ts';
import {
  type Envelope,
  envelopeOf,
  isOfShipper,
  SHIPPED_LABELS,
  sourceOfPrefix,
  type Wrapping,
} from './wrappings.ts';

export interface Entry extends Fields {
  level: Level | null;
  service: string | null;
  message: string;
  timeMs: number;
  /** The time of an entry that was pushed through Loki's API, in nanoseconds. */
  nanos: string | null;
  /** The record's value as it was written. Empty in a skimmed entry. */
  text: string;
  source: Source | null;
  /** The line as its program wrote it, without a shipper's wrapping or prefix. A skimmed entry may have a character for each byte. */
  line: string;
  /** Set if the fields from `lineFrom` to `lineTo` are exactly the members or the pairs of `line`. */
  syntax: 'json' | 'logfmt' | null;
  /** What the fields before `lineFrom` belong to. Those from `lineTo` on are the record's key and headers. */
  wrapping: Wrapping | null;
  lineFrom: number;
  lineTo: number;
  /** The field that was recognized as the time, or -1. Words are not searched in it: it differs in each line, and would double the index. */
  timeField: number;
  /** The layers that are in no field as they were written, such as logfmt. The index has all their words. */
  readonly textLines: string[];
  /** The same for JSON, of which the index has only the values. */
  readonly jsonLines: string[];
}

const LAYERS_MAX = 6;

interface Context extends Surroundings {
  readonly entry: Entry;
  readonly reading: Reading;
  nearMs: number;
  /** Of the best name so far, in any layer. */
  serviceRank: number;
  layers: number;
  /** The time is a container runtime's, which is the event's and has a zone. A shipper's says when it read the line, perhaps days later. */
  hasExactTime: boolean;
  /** The time is the one that the line was collected with. The line's own may be that of anything that it speaks about. */
  isTimeFixed: boolean;
  /** The next layer may be the container runtime's, which the shipper has not parsed. */
  expectsRuntime: boolean;
  hasLine: boolean;
  /** The layers from here on are data in the application's message. */
  isQuoted: boolean;
}

/** What a layer is: fields of which one is the message, fields alone, or a text that the caller must keep as the message. */
type Layer = 'message' | 'fields' | 'text';

const contextOf = (recordMs: number, reading: Reading, headers: Headers | null): Context => ({
  entry: {
    names: [],
    values: [],
    level: null,
    service: null,
    message: '',
    timeMs: recordMs,
    nanos: null,
    text: '',
    source: headers?.source ?? null,
    line: '',
    syntax: null,
    wrapping: null,
    lineFrom: 0,
    lineTo: 0,
    timeField: -1,
    textLines: [],
    jsonLines: [],
  },
  reading,
  nearMs: recordMs,
  zone: reading.zone,
  serviceRank: NO_RANK,
  layers: 0,
  hasExactTime: false,
  isTimeFixed: false,
  expectsRuntime: false,
  hasLine: false,
  isQuoted: false,
});

/** For the index. It is the entry of `entryOf`, but without the fields that go to `skimmed`, and without the line itself in `jsonLines`. */
export function skimmedEntryOf(
  bytes: Buffer,
  from: number,
  to: number,
  recordMs: number,
  skimmed: Skimmed,
  reading = USUAL_READING,
  headers: Headers | null = null,
): Entry {
  const context = contextOf(recordMs, reading, headers);
  if (!skimJson(bytes, from, to, context.entry, skimmed)) {
    const entry = entryOf(bytes.toString('utf8', from, to), recordMs, reading, headers);
    skimmed.lineBytes = Buffer.byteLength(entry.line);
    return entry;
  }
  context.layers = 1;
  context.entry.line = context.entry.message;
  context.entry.syntax = 'json';
  recognizeJson(0, context, skimmed.shipped);
  skimmed.lineBytes = context.hasLine ? Buffer.byteLength(context.entry.line) : to - from;
  return finished(context.entry, headers);
}

/** `recordMs` is the time of the record, for lines without one. */
export function entryOf(
  line: string,
  recordMs: number,
  reading = USUAL_READING,
  headers: Headers | null = null,
): Entry {
  const context = contextOf(recordMs, reading, headers);
  context.entry.text = line;
  context.entry.line = line;
  const plain = withoutColours(line);
  if (addLayer(plain, context) === 'text') addMessage(plain, context.entry);
  return finished(context.entry, headers);
}

/**
 * The entry of a compact line, as `entryOf` gives it for OTLP's JSON form. `time` is the value of that field. Without it, the entry lacks
 * the origin's fields too.
 */
export function compactEntryOf(
  text: string,
  origin: Origin,
  timeMs: number,
  time: string | null,
  reading: Reading,
): Entry {
  const context = contextOf(timeMs, reading, null);
  const { entry } = context;
  if (time !== null) {
    entry.names.push('time', ...origin.names);
    entry.values.push(time, ...origin.values);
    entry.timeField = 0;
  }
  const messageField = entry.names.length;
  entry.text = text;
  entry.source = origin.source;
  addMessage(withoutColours(text), entry);
  takeLine(entry.message, 'otlp', context);
  context.layers = 1;
  context.isTimeFixed = true;
  const { level } = origin;
  recognize(
    {
      level,
      timeMs,
      timeField: -1,
      serviceField: -1,
      serviceRank: NO_RANK,
      messageField,
      isTransport: false,
    },
    context,
  );
  return finished(entry, null);
}

const NANOS_PER_MS_DIGITS = 6;

/** Gives the source its names, and adds key and headers. The sender of a pushed entry decides its time and level. */
function finished(entry: Entry, headers: Headers | null): Entry {
  const { names, values, source } = entry;
  entry.lineTo = names.length;
  if (source !== null && reserves(source, 'service')) entry.service = source.names.service ?? null;
  for (let field = 0; source !== null && field < names.length; field += 1) {
    const name = names[field] as string;
    if (!(isSourceField(name) ? reserves(source, name) : isPushedName(name))) continue;
    if (field >= entry.lineFrom || values[field] !== valueIn(source, name)) names[field] = name + EXTRACTED;
  }
  if (headers === null) return entry;
  names.push(...headers.names);
  values.push(...headers.values);
  if (headers.nanos === null) return entry;
  entry.nanos = headers.nanos;
  entry.timeMs = Number(headers.nanos.slice(0, -NANOS_PER_MS_DIGITS));
  entry.level = headers.level ?? entry.level;
  return entry;
}

function addMessage(text: string, entry: Entry): void {
  entry.message = text;
  entry.names.push('message');
  entry.values.push(text);
}

/** A collector joins a stack trace to the line before it, also if that is JSON. */
function addJsonWithTrace(line: string, entry: Entry): boolean {
  const end = line[0] === '{' ? line.indexOf('\n') : -1;
  if (end < 0 || !addJsonFields(line.slice(0, end), entry)) return false;
  entry.jsonLines.push(line);
  entry.names.push('stack_trace');
  entry.values.push(line.slice(end + 1));
  return true;
}

const isWholeLine = (layer: string, firstField: number, { line, lineFrom }: Entry): boolean =>
  firstField === lineFrom && layer === line;

function addLayer(line: string, context: Context): Layer {
  const { entry } = context;
  const from = entry.names.length;
  context.layers += 1;
  entry.message = line;
  entry.syntax = null;
  const shipped = mayWrap(context) ? addWrappingFields(line, entry) : addJsonFields(line, entry) && null;
  if (shipped !== false) {
    entry.jsonLines.push(line);
    if (isWholeLine(line, from, entry)) entry.syntax = 'json';
    return recognizeJson(from, context, shipped);
  }
  if (entry.source !== null && !context.isQuoted && addJsonWithTrace(line, entry))
    return recognize(rolesOf(entry, from, context), context);
  const own = context.isQuoted ? null : (context.reading.match?.(line) ?? null);
  const prefix = own === null && !context.isQuoted && context.layers < LAYERS_MAX ? prefixOf(line) : null;
  if (prefix !== null) return addPrefixed(line, prefix, context);
  context.expectsRuntime = false;
  if (addLogfmtFields(line, entry) && own === null) {
    entry.textLines.push(line);
    if (isWholeLine(line, from, entry)) entry.syntax = 'logfmt';
    return recognize(rolesOf(entry, from, context), context);
  }
  if (context.isQuoted) return 'text';
  const isNearlyLogfmt = own === null && beginsWithPair(line);
  const pairs = rolesOf(entry, from, context, !isNearlyLogfmt);
  const match = own ?? formatOf(line);
  takeText(headOf(line, match, context), pairs, isNearlyLogfmt, context);
  if (match === null) return 'text';
  addGroups(match.groups, entry);
  takeService(match.groups, context);
  if (!match.groups.message) return 'text';
  entry.message = match.groups.message;
  entry.names.push('line');
  entry.values.push(line);
  return 'message';
}

function takeTime(timeMs: number, context: Context): void {
  if (context.isTimeFixed) return;
  context.entry.timeMs = timeMs;
  context.nearMs = timeMs;
}

function takeService({ service }: Groups, { entry }: Context): void {
  if (service && service !== '-' && service.length <= SERVICE_CHARS_MAX) entry.service = service;
}

function takeNamedService({ serviceField, serviceRank }: Roles, context: Context): void {
  if (serviceRank >= context.serviceRank) return;
  context.entry.service = context.entry.values[serviceField] as string;
  context.serviceRank = serviceRank;
}

/** In `ERROR not sent severity=info timestamp=1600000000` the pairs are data. They count only where nothing else gives a level. */
function takeText(head: Head, pairs: Roles, isNearlyLogfmt: boolean, context: Context): void {
  const { entry } = context;
  const known = head.isGuessed ? (entry.level ?? head.level) : (head.level ?? entry.level);
  entry.level = isNearlyLogfmt ? (head.level ?? pairs.level ?? known) : (known ?? pairs.level);
  const arePairsOwn = isNearlyLogfmt || (known === null && pairs.level !== null);
  if (head.timeMs !== null && !context.hasExactTime) takeTime(head.timeMs, context);
  else if (head.timeMs === null && arePairsOwn && pairs.timeField >= 0) takeTime(pairs.timeMs, context);
  takeNamedService(pairs, context);
}

function addPrefixed(line: string, { row, groups, end }: Match<Prefix>, context: Context): Layer {
  const { entry } = context;
  const timeMs = timeOfGroups(groups, context);
  if (timeMs !== null) {
    if (!context.hasExactTime) takeTime(timeMs, context);
    context.hasExactTime ||= row.hasExactTime === true;
    if (!context.isTimeFixed) entry.timeField = entry.names.length;
    entry.names.push('time');
    entry.values.push(groups.time as string);
  }
  entry.level = levelOfGroups(groups) ?? entry.level;
  addGroups(groups, entry);
  const source = entry.source === null ? sourceOfPrefix(groups) : null;
  const isRuntime = context.expectsRuntime && row.hasExactTime === true;
  if (source !== null || isRuntime) {
    entry.source ??= source;
    takeLine(line.slice(end), 'shipper', context);
    context.isTimeFixed ||= isRuntime && timeMs !== null;
  }
  context.expectsRuntime = source?.names.container !== undefined;
  // Syslog's structured data.
  if (groups.msgid) addLogfmtFields(line.slice(0, end), entry);
  const { serviceRank } = context;
  const jsonLines = entry.jsonLines.length;
  const layer = addLayer(line.slice(end), context);
  if (entry.service === null || (layer === 'text' && context.serviceRank < serviceRank))
    takeService(groups, context);
  // A line without a message of its own stays whole.
  if (layer !== 'message' && !row.isHidden) return 'text';
  if (layer === 'text') addMessage(line.slice(end), entry);
  (entry.jsonLines.length > jsonLines ? entry.jsonLines : entry.textLines).push(line);
  return layer === 'text' ? 'message' : layer;
}

function winsOverOuterTime({ level, timeField }: Roles, { entry, isQuoted, isTimeFixed }: Context): boolean {
  if (isTimeFixed) return false;
  if (entry.timeField < 0) return true;
  if (isQuoted) return entry.names[entry.timeField] === 'observedTime';
  // An object without a level may be a thing that has a date.
  return level !== null || !['created', 'date'].includes(entry.names[timeField] as string);
}

/** All fields so far are a wrapping's. `line` is what it wraps, unless the shipper has kept only the fields of that. */
function takeLine(line: string | undefined, wrapping: Wrapping, context: Context): void {
  const { entry } = context;
  entry.wrapping ??= wrapping;
  entry.syntax = null;
  entry.lineFrom = entry.names.length;
  if (line === undefined) return;
  entry.line = line.endsWith('\n') ? line.slice(0, line.endsWith('\r\n') ? -2 : -1) : line;
  context.hasLine = true;
}

function takeEnvelope(
  { isOtlp, source, lineField, timeField }: Envelope,
  roles: Roles,
  context: Context,
): void {
  const { entry } = context;
  const isMerged = lineField < 0 || roles.messageField !== lineField;
  takeLine(entry.values[lineField], isOtlp ? 'otlp' : isMerged ? 'merged' : 'shipper', context);
  entry.source ??= source;
  const { pod, container, stream } = entry.source?.names ?? {};
  const isCollected = isOtlp ? entry.source !== null : (pod ?? container) !== undefined;
  let timeMs: number | null = null;
  if (isCollected && timeField >= 0)
    timeMs =
      timeField === roles.timeField ? roles.timeMs : timeOf(entry.values[timeField] as string, context);
  context.expectsRuntime = isCollected && timeMs === null && stream === undefined;
  if (timeMs === null) return;
  takeTime(timeMs, context);
  entry.timeField = timeField;
  context.isTimeFixed = true;
}

const mayWrap = ({ entry, isQuoted, expectsRuntime }: Context): boolean =>
  !isQuoted && (entry.source === null || expectsRuntime);

/** The same as `recognize`, for fields that may be a shipper's wrapping. */
function recognizeJson(from: number, context: Context, shipped: Shipped | null): Layer {
  const { entry } = context;
  const roles = rolesOf(entry, from, context);
  const envelope = mayWrap(context) ? envelopeOf(entry, from, shipped) : null;
  context.expectsRuntime = false;
  // Within a source, only Docker's own format is a wrapping.
  if (envelope !== null && (entry.source === null || envelope.source?.names.stream !== undefined))
    takeEnvelope(envelope, roles, context);
  return recognize(roles, context);
}

/** Takes the roles among the fields of a layer, and reads on in their message. */
function recognize(roles: Roles, context: Context): Layer {
  const { entry } = context;
  const { level, timeField, messageField } = roles;
  // Quoted data only fills gaps, and only if it is a log line itself.
  const isLogLine = level !== null && messageField >= 0;
  entry.level = context.isQuoted ? (entry.level ?? level) : (level ?? entry.level);
  if (timeField >= 0 && (isLogLine || !context.isQuoted) && winsOverOuterTime(roles, context)) {
    takeTime(roles.timeMs, context);
    entry.timeField = timeField;
    context.hasExactTime = entry.names[timeField] === 'time' || roles.isTransport;
  }
  if (!context.isQuoted || (isLogLine && entry.service === null)) takeNamedService(roles, context);
  if (messageField < 0) return 'fields';
  entry.message = entry.values[messageField] as string;
  if (context.layers < LAYERS_MAX) unwrap(roles, context);
  return 'message';
}

/** Where shippers put a line. Beside a level, these hold the application's own message. */
const WRAPPERS: ReadonlySet<string> = new Set(['message', 'MESSAGE', 'short_message', '_msg', 'body']);
/** These give way to the fields of the line in them. */
const REPLACED: ReadonlySet<string> = new Set(['log', 'message', 'msg']);

function unwrap({ messageField: field, level, isTransport }: Roles, context: Context): void {
  const { entry } = context;
  const name = entry.names[field] as string;
  const isWrapped =
    name === 'log' || name === 'body.log' || ((level === null || isTransport) && WRAPPERS.has(name));
  if (!isWrapped && entry.message[0] !== '{') return;
  const isQuoted = context.isQuoted || !isWrapped;
  context.isQuoted = isQuoted;
  const line = entry.message.trimEnd();
  const layer = addLayer(line, context);
  if (REPLACED.has(name) && (layer === 'message' || (layer === 'fields' && !isQuoted))) {
    entry.names.splice(field, 1);
    entry.values.splice(field, 1);
    if (entry.timeField > field) entry.timeField -= 1;
    if (entry.lineFrom > field) entry.lineFrom -= 1;
  } else if (layer !== 'message') {
    entry.message = line;
    entry.values[field] = line;
    if (name === 'log') entry.names[field] = 'message';
  }
}

/** Has the value `critical` where `isCritical`. No query of a user has its first character. */
export const CRITICAL_FIELD = '\0critical';

/** Whether a fatal line calls itself critical, which Loki tells apart. */
export function isCritical({ level, values, line }: Entry): boolean {
  if (level !== 'fatal') return false;
  const word =
    values.find((value) => /^(?:critical|fatal)$/i.test(value)) ?? /\b(?:critical|fatal)\b/i.exec(line)?.[0];
  return word?.toLowerCase() === 'critical';
}

/** Whether this field is no content of the line, but its shipper's, or the record's key or a header. */
export const isEnvelope = ({ names, wrapping, lineFrom, lineTo }: Entry, field: number): boolean =>
  field >= lineTo || (wrapping !== null && field < lineFrom && isOfShipper(wrapping, names[field] as string));

/**
 * The names that a field of a query stands for, unless the source reserves it. Labels, OTLP's attributes and the members of its body need
 * no prefix.
 */
export function namesFor(field: string): readonly string[] {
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
    ...(isSourceName(own) ? [`attributes.${own}`, `body.${own}`] : []),
  ];
}

const messageOf = ({ message, values }: Entry): string[] => (values.includes(message) ? [message] : []);

/** Returns a function that gives the values of a field. `level`, `service` and `message` are the recognized ones. */
export function readerOf(field: string): (entry: Entry) => readonly string[] {
  if (field === 'level') return ({ level }) => (level === null ? [] : [level]);
  if (field === 'service') return ({ service }) => (service === null ? [] : [service]);
  if (field === 'message') return messageOf;
  if (field === CRITICAL_FIELD) return (entry) => (isCritical(entry) ? ['critical'] : []);
  const wanted = namesFor(field);
  const shortest = Math.min(...wanted.map(({ length }) => length));
  const read = ({ names, values }: Entry): string[] => {
    const found: string[] = [];
    for (let at = 0; at < names.length; at += 1) {
      const name = names[at] as string;
      if (name.length >= shortest && wanted.includes(name)) found.push(values[at] as string);
    }
    return found;
  };
  if (isSourceField(field))
    return (entry) => {
      const { source } = entry;
      if (source === null || !reserves(source, field)) return read(entry);
      const value = valueIn(source, field);
      return value === undefined ? [] : [value];
    };
  if (field !== 'log' && field !== 'msg') return read;
  // People know these names from the raw line, but `unwrap` removes them.
  return (entry) => (entry.names.includes(field) ? read(entry) : [...read(entry), ...messageOf(entry)]);
}
