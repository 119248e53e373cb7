// How dlog search and dlog logs print a match: as a line for people, as it was written, as a row of JSON, or by the template of --format.
import { styleText } from 'node:util';
import type { FoundRecord } from '../client/index.ts';
import { isRemoteTopic } from '../common/contract/rbac.ts';
import type { Level } from '../common/contract/search.ts';
import {
  asDrawn,
  isPlainLine,
  otherFields,
  repeatsText,
  shortMessage,
  withErasures,
  withoutColours,
  writtenName,
} from '../common/display/line.ts';
import { oneLine, type TextOrBytes } from '../common/lib/text.ts';
import { quantityText } from './numbers.ts';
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
const POD_COLUMNS_MAX = 48;
/** Not red, which means an error. */
const POD_COLOURS = [
  'cyan',
  'magenta',
  'blue',
  'green',
  'yellow',
  'cyanBright',
  'magentaBright',
  'blueBright',
  'greenBright',
  'yellowBright',
] as const;
const COLOURED_PODS_MAX = 10_000;

/** An Event may stand for several equal ones. */
type Folded = FoundRecord & { readonly repeats?: number };

/** Only where matches are printed among other lines. */
export type LineRole = 'match' | 'context';

export interface FoundPrintOptions extends PrintOptions {
  /** Only the line as it was written. */
  readonly isPlain?: boolean;
  /** Message and fields as on the page, also in a pipe. */
  readonly showsFields?: boolean;
  /** That of `measure` in records that are sorted by a field. */
  readonly unit?: string | null;
  /** False if all lines are from one namespace. */
  readonly namesNamespace: boolean;
}

/** Records that are printed together get the same columns. */
export function foundPrinterOf(
  options: FoundPrintOptions,
): (records: readonly FoundRecord[], role?: LineRole) => TextOrBytes[] {
  if (options.template !== null) return (records) => records.map(printerOf(options));
  if (options.isPlain) return (records) => records.map((record) => plainOf(record, options.isScreen));
  if (options.json || !(options.isScreen || options.showsFields))
    return (records, role) => records.map((record) => foundJson(record, role));
  const [topicColumn, writerColumn] = [columnOf(NAME_COLUMNS_MAX), columnOf(POD_COLUMNS_MAX)];
  const colourOf = podColours();
  const paint = painter();
  return (records, role) => {
    const topics = topicColumn(
      records.map(({ topic, source }) => (source?.pod || options.showsFields ? '' : (topic ?? ''))),
    );
    const writers = writerColumn(records.map((record) => writerOf(record, options.namesNamespace)));
    const measures = columnOf(NAME_COLUMNS_MAX)(
      records.map(({ measure }) =>
        measure === undefined ? '' : quantityText(measure, options.unit ?? null),
      ),
    );
    return records.map((record, at) => {
      const pod = record.source?.pod && clusterPrefixOf(record) + record.source.pod;
      const names = [
        ...(measures[at] ? [paint('bold', measures[at])] : []),
        ...(topics[at] ? [paint('blue', topics[at])] : []),
        ...(writers[at] ? [paint(pod === undefined ? 'cyan' : colourOf(pod), writers[at])] : []),
      ];
      const lines = (options.showsFields ? shortLinesOf : wholeLinesOf)(record);
      return screenLineOf(record, names, lines, paint, role);
    });
  };
}

type Paint = (style: Parameters<typeof styleText>[0], text: string) => string;

/** As `styleText`, for texts without codes. That examines the terminal in each call, which takes longer than the rest of a line. */
function painter(): Paint {
  const codes = new Map<unknown, string[]>();
  return (style, text) => {
    if (!codes.has(style)) codes.set(style, styleText(style, '\0').split('\0'));
    const [start, end] = codes.get(style) as string[];
    return `${start}${text}${end}`;
  };
}

/** Pads names. A column widens with the names that it has seen, since later ones are not known yet. It is empty until there is one. */
function columnOf(maxColumns: number): (names: readonly string[]) => string[] {
  let columns = 0;
  return (given) => {
    const names = given.map(oneLine);
    for (const { length } of names) columns = Math.min(maxColumns, Math.max(columns, length));
    return names.map((name) => name.padEnd(columns));
  };
}

/** Gives out the colours in turn, so the first pods never share one. */
function podColours(): (pod: string) => (typeof POD_COLOURS)[number] {
  const numbers = new Map<string, number>();
  return (pod) => {
    if (numbers.size >= COLOURED_PODS_MAX) numbers.clear();
    const number = numbers.getOrInsert(pod, numbers.size);
    return POD_COLOURS[number % POD_COLOURS.length] ?? 'cyan';
  };
}

/** Tells the pods of a remote cluster from local pods with the same names. */
const clusterPrefixOf = ({ topic = '', source }: FoundRecord): string =>
  isRemoteTopic(topic) && source?.cluster !== undefined ? `${source.cluster}/` : '';

/** The pod, with its container unless the pod is named after it; or else the service. */
function writerOf(record: FoundRecord, namesNamespace: boolean): string {
  const { source = {}, service } = record;
  const { namespace, workload, pod = workload, container } = source;
  if (pod === undefined) return service ?? '';
  const named =
    clusterPrefixOf(record) + (namesNamespace && namespace !== undefined ? `${namespace}/${pod}` : pod);
  return container === undefined || pod.startsWith(container) ? named : `${named} ${container}`;
}

export const writtenOf = ({ line, value }: FoundRecord): TextOrBytes =>
  line === undefined ? (value ?? '') : withErasures(line, value);
const textOf = (line: TextOrBytes): string =>
  typeof line === 'string' ? line.toWellFormed() : Buffer.from(line).toString();
const drawnOf = (record: FoundRecord): string => asDrawn(textOf(writtenOf(record)));

function plainOf(record: FoundRecord, isScreen: boolean): TextOrBytes {
  const line = writtenOf(record);
  if (isScreen) return `${screenLinesOf(drawnOf(record)).join('\n')}\n`;
  return typeof line === 'string'
    ? line.endsWith('\n')
      ? line
      : `${line}\n`
    : Buffer.concat([line, Buffer.from('\n')]);
}

/** Without the program's colours and other control characters. Java indents its stack traces with tabs. */
const screenLinesOf = (line: string): string[] =>
  withoutColours(line).replaceAll('\t', '    ').trimEnd().split(/\r?\n/).map(oneLine);

/** A pod's line is shown as the pod wrote it. No pod wrote the JSON of an Event. */
const wholeLinesOf = (record: FoundRecord): string[] =>
  (record.source?.pod !== undefined && record.source.stream !== 'event') || record.message === ''
    ? screenLinesOf(drawnOf(record))
    : [oneLine(record.message.replaceAll('\t', '    '))];

/** A terminal cannot open a row, so nothing is folded, and a value with several lines, such as a stack trace, comes last. */
function shortLinesOf(record: FoundRecord): string[] {
  const { timeMs: time, level, service, source, fields } = record;
  const written = textOf(writtenOf(record));
  const line = withoutColours(written);
  const isPlain = isPlainLine(line);
  const message = isPlain ? line : record.message;
  const row = {
    time,
    level: level ?? undefined,
    service: service ?? undefined,
    source,
    fields,
    message,
    isPlain,
  };
  const pairs = otherFields(row, [])
    .map(({ name, value }) => `${writtenName(name)}=${value}`)
    .sort((one, other) => Number(one.includes('\n')) - Number(other.includes('\n')));
  const { text } = shortMessage({ ...row, message: asDrawn(isPlain ? written : message) });
  return screenLinesOf([text || [], pairs].flat().join('  ') || asDrawn(written));
}

/** As bytes, because a terminal's `out` removes the escape sequences of texts. */
function screenLineOf(
  record: Folded,
  names: readonly string[],
  [first = '', ...trace]: readonly string[],
  paint: Paint,
  role?: LineRole,
): Buffer {
  const { timeMs, level } = record;
  const word = (level ?? '').toUpperCase().padEnd(LEVEL_COLUMNS);
  const columns = [
    (role === undefined ? '' : role === 'match' ? '> ' : '  ') + paint('dim', localTime(timeMs)),
    // A later version may know more levels.
    level !== null && Object.hasOwn(COLOURS, level) ? paint(COLOURS[level], word) : oneLine(word),
    ...names,
    role === 'match' ? paint('bold', first) : first,
  ];
  // The bar keeps a line of the record from passing as another record.
  const rest = trace.map((line) => `    ${paint('dim', '│')} ${line}\n`).join('');
  return Buffer.from(`${columns.join('  ')}${repeatsText(record)}\n${rest}`);
}

/** As --since reads it. */
export function localTime(timeMs: number): string {
  const shifted = new Date(timeMs - new Date(timeMs).getTimezoneOffset() * 60_000);
  return Number.isNaN(shifted.getTime())
    ? String(timeMs)
    : shifted.toISOString().replace('T', ' ').slice(0, -1);
}

/** A row as in the API (docs/reference/search.md). */
function foundJson(record: Folded, role?: LineRole): string {
  const { timeMs: time, level, service, message, source, line } = record;
  return jsonLine({
    topic: record.topic,
    ...rowOf(record),
    time,
    level: level ?? undefined,
    service: service ?? undefined,
    message,
    source,
    line,
    measure: record.measure,
    repeats: record.repeats,
    context: role === 'context' || undefined,
  });
}
