// Reads the layers of a record into its entry.
//
// A record may have layers: a shipper's wrapping or a prefix, the application's line in it, and data that the application quotes in its
// message. Each layer adds its fields. The outermost wrapping that names a source gives it, and no layer within can change it. For the
// level, the application's line wins over both others. So it does for the time, except over the time that a container's line was collected with.
import { withoutColours } from './colours.ts';
import type { Entry } from './entry.ts';
import { formatOf, type Match, type Prefix, prefixOf } from './formats.ts';
import { addJsonFields } from './json.ts';
import type { Headers } from './labels.ts';
import { addLogfmtFields, beginsWithPair } from './logfmt.ts';
import type { Reading } from './reading.ts';
import { NO_RANK, type Roles, rolesOf, SERVICE_CHARS_MAX } from './roles.ts';
import { addWrappingFields, type Shipped } from './shipped.ts';
import { addGroups, type Head, headOf, levelOfGroups, timeOfGroups } from './text.ts';
import { type Groups, type Surroundings, timeOf } from './times.ts';
import { framesIn, levelWithTrace } from './traces.ts';
import { type Envelope, envelopeOf, sourceOfPrefix, type Wrapping } from './wrappings.ts';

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
  /** The layers from here on are data in the application's message. */
  isQuoted: boolean;
}

/** What a layer is: fields of which one is the message, fields alone, or a text that the caller must keep as the message. */
type Layer = 'message' | 'fields' | 'text';

export const contextOf = (recordMs: number, reading: Reading, headers: Headers | null): Context => ({
  entry: {
    names: [],
    values: [],
    level: null,
    statedLevel: null,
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
    prose: '',
    pairsFrom: 0,
    pairsTo: 0,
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
  isQuoted: false,
});

export function addMessage(text: string, entry: Entry): void {
  entry.message = text;
  entry.names.push('message');
  entry.values.push(text);
}

/** A collector joins a stack trace to the line before it, also if that is JSON. Returns where the JSON would end, or -1. */
export const jsonEndIn = (line: string): number => (line[0] === '{' ? line.indexOf('\n') : -1);

function addJsonWithTrace(line: string, entry: Entry): boolean {
  const end = jsonEndIn(line);
  if (end < 0 || !addJsonFields(line.slice(0, end), entry)) return false;
  entry.jsonLines.push(line);
  entry.names.push('stack_trace');
  entry.values.push(line.slice(end + 1));
  return true;
}

/** Some ways in remove a line's colours or the space at its end before it gets here, so neither may count. */
const isWholeLine = (layer: string, firstField: number, { line, lineFrom }: Entry): boolean =>
  firstField === lineFrom && (layer === line || layer.trimEnd() === withoutColours(line).trimEnd());

export function addLayer(line: string, context: Context): Layer {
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
  if (entry.source !== null && !context.isQuoted && addJsonWithTrace(line, entry)) {
    const layer = recognize(rolesOf(entry, from, context), context);
    entry.level = levelWithTrace(entry.level, line);
    return layer;
  }
  const own = context.isQuoted ? null : (context.reading.match?.(line) ?? null);
  const prefix = own === null && !context.isQuoted && context.layers < LAYERS_MAX ? prefixOf(line) : null;
  if (prefix !== null) return addPrefixed(line, prefix, context);
  context.expectsRuntime = false;
  const starts = line.includes('\n') ? [] : undefined;
  const isLogfmt = addLogfmtFields(line, entry, starts);
  if (isLogfmt && own === null) {
    entry.textLines.push(line);
    if (isWholeLine(line, from, entry)) entry.syntax = 'logfmt';
    return recognize(rolesOf(entry, from, context, 'pairs'), context);
  }
  if (context.isQuoted) return 'text';
  if (!isLogfmt) entry.prose = line;
  const isNearlyLogfmt = own === null && beginsWithPair(line);
  const match = own ?? formatOf(line);
  const head = headOf(line, match, context);
  const syntax = isNearlyLogfmt ? 'pairs' : 'prose';
  let pairs = rolesOf(entry, from, context, syntax);
  // Outdated blocks give the times of their records, so a time must not depend on which pairs are dropped.
  takeTextTime(head, pairs, isNearlyLogfmt, context);
  if (starts && dropFramePairs(line, starts, entry)) pairs = rolesOf(entry, from, context, syntax);
  entry.pairsFrom = from;
  entry.pairsTo = entry.names.length;
  takeTextLevel(head, pairs, isNearlyLogfmt, entry);
  takeNamedService(pairs, context);
  if (match === null) return 'text';
  addGroups(match.groups, entry);
  takeService(match.groups, context);
  if (!match.groups.message) return 'text';
  entry.message = match.groups.message;
  if (!isLogfmt) entry.prose = entry.message;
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

/** Removes those of the last fields that begin in the frames of a stack trace. `starts` are their positions. False if there are none. */
function dropFramePairs(line: string, starts: readonly number[], entry: Entry): boolean {
  const frames = (starts.at(-1) ?? 0) > line.indexOf('\n') ? framesIn(line) : [];
  if (frames.length === 0) return false;
  const values = entry.values.splice(-starts.length);
  const fieldCount = entry.names.length;
  let frame = 0;
  for (const [at, name] of entry.names.splice(-starts.length).entries()) {
    const start = starts[at] as number;
    while ((frames[frame]?.to ?? Infinity) <= start) frame += 1;
    if (start >= (frames[frame]?.from ?? Infinity)) continue;
    entry.names.push(name);
    entry.values.push(values[at] as string);
  }
  return entry.names.length < fieldCount;
}

/** In `ERROR not sent severity=info timestamp=1600000000` the pairs are data. They count only where nothing else gives a level. */
function takeTextLevel(head: Head, pairs: Roles, isNearlyLogfmt: boolean, entry: Entry): void {
  const known = head.isGuessed ? (entry.level ?? head.level) : (head.level ?? entry.level);
  entry.level = isNearlyLogfmt ? (head.level ?? pairs.level ?? known) : (known ?? pairs.level);
}

function takeTextTime(head: Head, pairs: Roles, isNearlyLogfmt: boolean, context: Context): void {
  const arePairsOwn =
    isNearlyLogfmt || ((head.level ?? context.entry.level) === null && pairs.level !== null);
  if (head.timeMs !== null && !context.hasExactTime) takeTime(head.timeMs, context);
  else if (head.timeMs === null && arePairsOwn && pairs.timeField >= 0) takeTime(pairs.timeMs, context);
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
export function takeLine(line: string | undefined, wrapping: Wrapping, context: Context): void {
  const { entry } = context;
  entry.wrapping ??= wrapping;
  entry.syntax = null;
  entry.lineFrom = entry.names.length;
  if (line === undefined) return;
  entry.line = line.endsWith('\n') ? line.slice(0, line.endsWith('\r\n') ? -2 : -1) : line;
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
export function recognize(roles: Roles, context: Context): Layer {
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
    for (const place of ['timeField', 'lineFrom', 'pairsFrom', 'pairsTo'] as const)
      if (entry[place] > field) entry[place] -= 1;
  } else if (layer !== 'message') {
    entry.message = line;
    entry.values[field] = line;
    if (name === 'log') entry.names[field] = 'message';
  }
}
