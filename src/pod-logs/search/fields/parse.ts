// Makes the entry of a record, for each form in which one is stored.

import { withoutColours } from './colours.ts';
import type { Entry } from './entry.ts';
import { inferLevel, trimmedMessageOf } from './inferred-level.ts';
import { type Headers, isPushedName } from './labels.ts';
import { addLayer, addMessage, contextOf, jsonEndIn, recognize, takeLine } from './layers.ts';
import type { Origin } from './origin.ts';
import { type Reading, USUAL_READING } from './reading.ts';
import { NO_RANK } from './roles.ts';
import { EXTRACTED, firstName, isExtracted, isSourceField, sourceOf, valueIn } from './source.ts';
import { bareServiceOf } from './text-pairs.ts';
import { levelWithTrace } from './traces.ts';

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
  const entry = finished(context.entry, headers);
  // Without a source, JSON with a stack trace is text: as JSON it would get another time and other words than index blocks have.
  if (entry.source === null && jsonEndIn(entry.prose) >= 0) {
    const collected = containerEntryOf(entry.prose, recordMs, reading);
    entry.level = collected.level ?? entry.level;
    entry.statedLevel = collected.statedLevel ?? entry.statedLevel;
  }
  return entry;
}

const ANY_CONTAINER: Origin = {
  names: [],
  values: [],
  source: sourceOf({ names: {} }),
  level: null,
  chars: 0,
};

/** The entry of a line that a container has written, without the fields of its source. */
export const containerEntryOf = (text: string, timeMs: number, reading: Reading): Entry =>
  compactEntryOf(text, ANY_CONTAINER, timeMs, null, reading);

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
  const message = trimmedMessageOf(entry);
  entry.level = levelWithTrace(entry.level, message);
  if (source !== null && isExtracted(source, 'service'))
    entry.service = source.names.service ?? firstName(values[names.indexOf('service')]) ?? null;
  for (let field = 0; source !== null && field < names.length; field += 1) {
    const name = names[field] as string;
    if (!(isSourceField(name) ? isExtracted(source, name) : isPushedName(name))) continue;
    if (field >= entry.lineFrom || values[field] !== valueIn(source, name)) names[field] = name + EXTRACTED;
  }
  if (headers !== null) addHeaders(entry, headers);
  inferLevel(entry, message);
  const { service, prose } = entry;
  if (service !== null && source?.names.service === undefined && prose.includes(`=${service}`))
    entry.service = bareServiceOf(service);
  return entry;
}

function addHeaders(entry: Entry, headers: Headers): void {
  entry.names.push(...headers.names);
  entry.values.push(...headers.values);
  if (headers.nanos === null) return;
  entry.nanos = headers.nanos;
  entry.timeMs = Number(headers.nanos.slice(0, -NANOS_PER_MS_DIGITS));
  entry.level = headers.level ?? entry.level;
}
