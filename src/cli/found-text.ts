// How dlog search prints a match: as a line for people, as a row of JSON, or by the template of --format.
import { styleText } from 'node:util';
import type { FoundRecord } from '../client/index.ts';
import type { Level } from '../contract/search.ts';
import { oneLine, type TextOrBytes } from '../lib/text.ts';
import { jsonLine } from './output.ts';
import { type PrintOptions, printerOf, rowOf } from './record-text.ts';

const COLOURS = {
  trace: 'dim',
  debug: 'dim',
  info: 'green',
  warn: 'yellow',
  error: 'red',
  fatal: 'magenta',
} as const satisfies Record<Level, string>;
const LEVEL_COLUMNS = 5;
const NAME_COLUMNS_MAX = 24;

/** Only where matches are printed among other lines. */
export type LineRole = 'match' | 'context';

/** A column widens with the names that it has seen, since later ones are not known yet. It is left out until there is one. */
function columnOf(colour: 'cyan' | 'blue'): (names: readonly (string | null | undefined)[]) => string[][] {
  let columns = 0;
  return (given) => {
    const names = given.map((name) => oneLine(name ?? ''));
    for (const { length } of names) columns = Math.min(NAME_COLUMNS_MAX, Math.max(columns, length));
    return names.map((name) => (columns === 0 ? [] : [styleText(colour, name.padEnd(columns))]));
  };
}

/** Records that are printed together get the same columns. */
export function foundPrinterOf(
  options: PrintOptions,
): (records: readonly FoundRecord[], role?: LineRole) => TextOrBytes[] {
  if (options.template !== null) return (records) => records.map(printerOf(options));
  if (options.json || !options.isScreen)
    return (records, role) => records.map((record) => foundJson(record, role));
  const [topicColumn, serviceColumn] = [columnOf('blue'), columnOf('cyan')];
  return (records, role) => {
    const topics = topicColumn(records.map(({ topic }) => topic));
    const services = serviceColumn(records.map(({ service }) => service));
    return records.map((record, at) =>
      lineOf(record, [...(topics[at] ?? []), ...(services[at] ?? [])], role),
    );
  };
}

/** As bytes, because a terminal's `out` removes the escape sequences of texts. */
function lineOf({ timeMs, level, message }: FoundRecord, names: readonly string[], role?: LineRole): Buffer {
  const word = (level ?? '').toUpperCase().padEnd(LEVEL_COLUMNS);
  // Java indents its stack traces with tabs.
  const text = oneLine(message.replaceAll('\t', '    '));
  const columns = [
    (role === undefined ? '' : role === 'match' ? '> ' : '  ') + styleText('dim', localTime(timeMs)),
    // A later version may know more levels.
    level !== null && Object.hasOwn(COLOURS, level) ? styleText(COLOURS[level], word) : oneLine(word),
    ...names,
    role === 'match' ? styleText('bold', text) : text,
  ];
  return Buffer.from(`${columns.join('  ')}\n`);
}

/** As --since reads it. */
export function localTime(timeMs: number): string {
  const shifted = new Date(timeMs - new Date(timeMs).getTimezoneOffset() * 60_000);
  return Number.isNaN(shifted.getTime())
    ? String(timeMs)
    : shifted.toISOString().replace('T', ' ').slice(0, -1);
}

/** A row as in the API (docs/reference/search.md). */
function foundJson(record: FoundRecord, role?: LineRole): string {
  const { timeMs: time, level, service, message } = record;
  return jsonLine({
    topic: record.topic,
    ...rowOf(record),
    time,
    level: level ?? undefined,
    service: service ?? undefined,
    message,
    context: role === 'context' || undefined,
  });
}
