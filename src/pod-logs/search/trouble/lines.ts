// What the rules keep of a line that they have read, and the text that is shown for it.
import type { Level, SearchPattern } from '../../../common/contract/search.ts';
import { copyOf } from '../aggregate/aggregator.ts';
import { exampleOf } from '../aggregate/patterns.ts';
import { withoutColours } from '../fields/colours.ts';
import { type Entry, ownReaderOf } from '../fields/entry.ts';
import { formatOf } from '../fields/formats.ts';
import { maskOf } from '../fields/mask.ts';
import { exceptionIn } from '../fields/traces.ts';
import { UNMASKED_CAUSES } from '../filter/causes.ts';
import type { Range } from '../protocol/types.ts';
import type { Records } from '../records/records.ts';

/** The collector gives each line the number of its container's run, and the id of its pod. */
export const RUN_FIELD = 'k8s.container.restart_count';
export const POD_ID_FIELD = 'k8s.pod.uid';
const KEPT_FIELDS = [
  'pod',
  'container',
  RUN_FIELD,
  POD_ID_FIELD,
  'reason',
  'pod_state',
  'since',
  'count',
  'problem',
  'problem_kind',
  'urgency',
  'run_end',
] as const;
const KEPT_READERS = KEPT_FIELDS.map((name) => ({ name, read: ownReaderOf(name) }));

export interface Line {
  readonly timeMs: number;
  readonly level: Level | null;
  /** False if it has no level, or only the one that its wording implies (fields/failures.ts). */
  readonly statesLevel: boolean;
  /** The message with its exception or error field, on one line, without its time, its logger and stack frames. */
  readonly text: string;
  /** That exception or error field, or empty. */
  readonly error: string;
  readonly hasTrace: boolean;
  /** Without an error, the other members of a structured line: its message is often only a title. */
  readonly details: string;
  readonly pattern: string;
  /** The first different words of `text` that the message itself has, without numbers and dates. */
  readonly words: readonly string[];
  readonly fields: Partial<Record<(typeof KEPT_FIELDS)[number], string>>;
  readonly example: SearchPattern['example'];
}

const TEXT_CHARS_MAX = 400;
/** Messages that differ only later, as in the request that they quote, have the same cause. */
const PATTERN_CHARS = 80;
/** Bounds the work of the expressions. */
const READ_CHARS_MAX = 4096;
/** Each of these fields is looked for in the whole message. */
const DETAILS_READ_MAX = 200;
const LEADING_TIME =
  /^\[?(?:\d{4}[-/]\d\d[-/]\d\d[T ])?\d\d:\d\d:\d\d(?:[.,]\d+)?(?:Z| ?[+-]\d\d:?\d\d| UTC)?\]? +/;
const FRAME =
  /^\s+(?:at|from|File) |^\s*\+?-{5}|^(?:goroutine \d|[Ss]tack (?:back)?trace|Traceback \(|#\d+ |Caused by: |note: run with )/;
/** The first line of a trace that says less than its exception. */
const TRACE_HEADING = /^(?:Traceback \(|Exception in thread |Unhandled exception|thread '|\S+:\d+$)/;
const EXCEPTION_NAME = /^[\w$.]*(?:Error|Exception)\b/;
/** Loggers add these to every line. */
const USUAL_FIELD =
  /^[@_]|(?:^|[._])(?:level|lvl|severity|time|timestamp|ts|pid|hostname|logger|caller|source|thread|service|v|(?:trace|span|req|request)_?id)(?:$|[._]|name)/i;
const WORD = /[\p{L}\d]/u;
const WORDS = /[\p{L}\p{N}\p{M}]+/gu;
/** Neither a part of a date, nor one of an id that happens to have no digit. */
const PLAIN_WORD =
  /^(?!(?:mon|tue|wed|thu|fri|sat|sun|jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec|[a-f]+)$)[a-z]{3,40}$/;
const WORDS_MAX = 12;

export const clipped = (text: string): string =>
  text.length > TEXT_CHARS_MAX ? `${text.slice(0, TEXT_CHARS_MAX - 1).toWellFormed()}…` : text;

function withoutHeader(message: string): string {
  // A header without a message has lost its last space.
  const format = formatOf(`${message} `);
  const endsBeforeText = format?.groups.logger ?? format?.groups.source;
  return endsBeforeText ? message.slice(format?.end) : message.replace(LEADING_TIME, '');
}

/** An error is cut after its first line. That may be only a heading, such as "2 errors occurred:", with the reason in the next ones. */
function withContinuation(error: string, { values, message }: Entry): string {
  if (error === '') return error;
  const heading = `${error.split(' -> ').at(-1)}\n`;
  const whole = [message, ...values].find((value) => value.includes(heading));
  if (whole === undefined) return error;
  const from = whole.lastIndexOf(heading) + heading.length;
  const lines = whole.slice(from, from + TEXT_CHARS_MAX).split('\n');
  const firstFrame = lines.findIndex((line) => FRAME.test(line));
  return [error, ...(firstFrame < 0 ? lines : lines.slice(0, firstFrame))]
    .join(' ')
    .replace(/\s+/g, ' ')
    .trim();
}

/** structlog writes a chain of exceptions as an array, in which each type belongs to the value at its index. */
function errorOf(entry: Entry): string {
  const types = ownReaderOf('exception.exc_type')(entry);
  const values = ownReaderOf('exception.exc_value')(entry);
  if (types.length === 0 || types.length !== values.length)
    return withContinuation(UNMASKED_CAUSES.ofEntry(entry), entry);
  const chain = types.map((type, at) => `${type}: ${values[at]}`);
  return chain.reverse().join(' -> ');
}

function textOf({ message }: Entry, error: string): string {
  const start = withoutHeader(withoutColours(message.slice(0, READ_CHARS_MAX)));
  const lines = start.split('\n').filter((line) => WORD.test(line));
  if (lines.length > 1 && exceptionIn(message) !== null) {
    const heading = lines[0]?.trim() ?? '';
    return TRACE_HEADING.test(heading) || error.includes(heading) ? error : `${error} (${heading})`;
  }
  const firstFrame = lines.findIndex((line) => FRAME.test(line));
  const prose = (firstFrame < 0 ? lines : lines.slice(0, firstFrame)).join(' ');
  // A quoted error has its own quotes escaped.
  if (prose.includes(error) || prose.replaceAll('\\"', '"').includes(error)) return prose;
  return error.includes(prose) ? error : `${prose.slice(0, TEXT_CHARS_MAX / 2)}: ${error}`;
}

function detailsOf({ names, values, message, source, syntax, lineFrom, lineTo, timeField }: Entry): string {
  if (syntax === null || source?.names.stream === 'event') return '';
  const pairs: string[] = [];
  for (let at = lineFrom; at < Math.min(lineTo, lineFrom + DETAILS_READ_MAX); at += 1) {
    const name = names[at] as string;
    const value = (values[at] as string).slice(0, TEXT_CHARS_MAX);
    const isTelling =
      at !== timeField && WORD.test(value) && !value.includes('\n') && !USUAL_FIELD.test(name);
    if (isTelling && !message.includes(value)) pairs.push(`${name}=${value}`);
  }
  return pairs.join(' ');
}

function wordsOf(text: string, message: string): string[] {
  const searchable = new Set(message.slice(0, READ_CHARS_MAX).toLowerCase().match(WORDS));
  const words = [...new Set(text.toLowerCase().match(WORDS))];
  return words.filter((word) => PLAIN_WORD.test(word) && searchable.has(word)).slice(0, WORDS_MAX);
}

export function lineOf(range: Range, entry: Entry, records: Records, recordIndex: number): Line {
  const error = copyOf(clipped(errorOf(entry)));
  const text = copyOf(clipped(textOf(entry, error).replace(/\s+/g, ' ').trim()));
  const fields: Line['fields'] = {};
  for (const { name, read } of KEPT_READERS) {
    const [value] = read(entry);
    if (value !== undefined) fields[name] = copyOf(clipped(value));
  }
  const example = exampleOf(entry, records, recordIndex, range);
  return {
    timeMs: entry.timeMs,
    level: entry.level,
    statesLevel: entry.statedLevel !== null,
    text,
    error,
    hasTrace: EXCEPTION_NAME.test(error),
    details: error === '' ? copyOf(clipped(detailsOf(entry))) : '',
    words: wordsOf(text, ownReaderOf('message')(entry)[0] ?? ''),
    pattern: maskOf(text).slice(0, PATTERN_CHARS),
    fields,
    example,
  };
}
