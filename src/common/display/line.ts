// What a row shows of a record: its message without the time and level that have columns, and its other fields.

import type { SearchRow } from '../contract/search.ts';
export type Field = NonNullable<SearchRow['fields']>[number];
export type Row = Pick<SearchRow, 'time' | 'message'> & {
  isPlain: boolean;
  fields?: readonly Field[] | undefined;
} & { [Name in 'level' | 'service' | 'source' | 'highlights']?: SearchRow[Name] | undefined };
/** A text, and the ranges that the query matches. */
export type Marked = { text: string; highlights: readonly (readonly number[])[] };

const MONTH = '(?:Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec)';
const DATES = [
  String.raw`\d{2,4}[-/.](?:\d\d|${MONTH})[-/.]\d{2,4}`,
  String.raw`(?:[A-Z][a-z]{2},? )?${MONTH} +\d\d?(?:,? \d{4})?`,
  String.raw`\d\d ${MONTH} \d{4}`,
  // klog's begins with the level.
  String.raw`[IWEF]\d{4}`,
  String.raw`\d\d-\d\d`,
];
const CLOCK = String.raw`\d\d?:(?<minute>\d\d):(?<second>\d\d)(?:[.,]\d+)?(?:Z| ?[+-]\d\d:?\d\d| UTC| GMT)?`;
export const STAMP = `(?:(?:${DATES.join('|')})[T :])?${CLOCK}`;
/** After a word, a time is a part of the sentence. Apache's error log has the year last. */
const TIME = new RegExp(String.raw`(?:(?<=\[)|(?<![a-z] |[\w:.]))${STAMP}(?: \d{4}(?=\]))?`);
const TIME_WITHIN_CHARACTERS = 120;
/** A level is at the start, or after numbers and names in brackets, such as those of a process and a thread. */
const levelPattern = (words: string) =>
  new RegExp(
    String.raw`^((?:(?:\[[^\]]{0,80}\]|[-|]|\d+) +){0,4}?)(?:\[ *(?:${words}|${words.toLowerCase()}) *\]|${words}):? +(?:[-|] )?`,
  );
const LEVELS = {
  trace: levelPattern('TRACE|TRC|FINEST|FINER'),
  debug: levelPattern('DEBUG|DBG|FINE'),
  info: levelPattern('INFO|INF'),
  warn: levelPattern('WARN|WRN|WARNING'),
  error: levelPattern('ERROR|ERR|SEVERE'),
  fatal: levelPattern('FATAL|FTL|CRIT|CRITICAL'),
};
const TIME_NAMES =
  /^(?:_?time|@?timestamp|ts|asctime|datetime|timeMillis|@t|t\.\$date|__REALTIME_TIMESTAMP|observedTime)$/i;
const LEVEL_NAMES = /^(?:@?level|level_?name|log[._]?level|lvl|severity\w*|@l)$/i;
/** These say little. */
const NOT_IN_ROW = ['pid', 'v'];

/** All codes of a terminal, as in pod-logs/search/fields/colours.ts: colours, the cursor, the keypad, hyperlinks and titles. */
const STYLE_CODES =
  // biome-ignore lint/suspicious/noControlCharactersInRegex: a terminal's codes begin with ESC.
  /\u001b(?:\[[0-?]*[ -/]*[@-~]|[\]P^_X][^\u0007\u001b\n]*(?:\u0007|\u001b\\)|[ -/]*[0-Z\\`-~])/g;
// biome-ignore lint/suspicious/noControlCharactersInRegex: as above.
const ERASE_LINE = /\u001b\[[012]?K/;
// biome-ignore lint/suspicious/noControlCharactersInRegex: as above.
const TO_FIRST_COLUMN = /\r|\u001b\[[01]?G/;

export const withoutColours = (text: string) => text.replace(STYLE_CODES, '');

/** The same for a text whose matches are marked. The API's messages and fields lack only the colours. */
export function withoutCodes(
  text: string,
  highlights: Row['highlights'],
): { text: string; highlights: Row['highlights'] } {
  if (!text.includes('\u001b')) return { text, highlights };
  const codes = [...text.matchAll(STYLE_CODES)];
  const moved = (at: number) =>
    codes.reduce((place, { 0: code, index }) => place - Math.min(code.length, Math.max(0, at - index)), at);
  return { text: withoutColours(text), highlights: highlights?.map((range) => range.map(moved)) };
}

/** A row's `line` lacks "erase line" as it lacks colours. For a redrawn line, this restores it from the record's value. */
export function withErasures(line: string, value: unknown) {
  if (typeof value !== 'string' || !TO_FIRST_COLUMN.test(line)) return line;
  if (withoutColours(value).trimEnd() === withoutColours(line).trimEnd()) return value;
  // In a shipper's JSON, the code is escaped.
  const hasLostCode = /\\u001b\[[012]?K/i.test(value) && !ERASE_LINE.test(line);
  return hasLostCode ? line.replace(/\r(?!\n)/g, '\r\u001b[K') : line;
}

/**
 * A text without colours, and with only the last state of each line that was redrawn, as a progress bar is. A single carriage return
 * that erases nothing stays, because it more likely comes from a user's input.
 */
export function asDrawn(text: string) {
  if (!TO_FIRST_COLUMN.test(text)) return withoutColours(text);
  const lastState = (line: string) => {
    const states = line.split(TO_FIRST_COLUMN).map(withoutColours);
    const isRedrawn = states.length > 2 || states.includes('') || ERASE_LINE.test(line);
    return isRedrawn ? (states.findLast((state) => state.trim() !== '') ?? '') : withoutColours(line);
  };
  return text.split(/\r?\n/).map(lastState).join('\n');
}

/** Neither JSON nor logfmt with a message. */
export const isPlainLine = (line: string) => !/^\s*\{|\b(?:msg|message)=/.test(line.split('\n', 1).join());

/** Not `time=35ms`. */
export const isTime = (name: string, value: string) => TIME_NAMES.test(name) && /\d{9}|\d\d:\d\d/.test(value);

/** Whether a text has a time near its start. */
export const hasTime = (text: string) => TIME.test(text.slice(0, TIME_WITHIN_CHARACTERS));

/** Not `severity=low` in an error. */
const isLevel = (name: string, value: string, level: Row['level']) =>
  level !== undefined &&
  LEVEL_NAMES.test(name) &&
  (name === 'level' || /^\d/.test(value) || value[0]?.toLowerCase() === level[0]);

/** Names the characters that would reverse the text after them. */
export const inOrder = (text: string) =>
  text.replace(/[\u202a-\u202e\u2066-\u2069]/g, (mark) => `\\u${mark.charCodeAt(0).toString(16)}`);

export function without({ text, highlights }: Marked, from: number, to: number): Marked {
  const moved = (at: number) => (at <= from ? at : Math.max(from, at - (to - from)));
  return {
    text: text.slice(0, from) + text.slice(to),
    highlights: highlights.map((range) => range.map(moved)),
  };
}

/** A time that is not the row's stays. Zones differ by quarters of an hour. */
function withoutTime(marked: Marked, timeMs: number) {
  const { text } = marked;
  const found = TIME.exec(text.slice(0, TIME_WITHIN_CHARACTERS));
  if (found?.groups === undefined) return marked;
  const seconds = 60 * Number(found.groups.minute) + Number(found.groups.second);
  if ((Math.floor(timeMs / 1000) - seconds) % 900 !== 0) return marked;
  const end = found.index + found[0].length;
  const brackets = text[found.index - 1] === '[' && text[end] === ']' ? 1 : 0;
  const gap = /^[:,]?\s*(?:[-|] )?/.exec(text.slice(end + brackets))?.[0] ?? '';
  return without(marked, found.index - brackets, end + brackets + gap.length);
}

function withoutLevel(marked: Marked, level: Row['level']) {
  const [found, before = ''] = (level && LEVELS[level]?.exec(marked.text)) ?? [];
  return found === undefined ? marked : without(marked, before.length, found.length);
}

export function shortMessage({ message, highlights = [], time, level, isPlain, fields = [] }: Row): Marked {
  // JSON without a message has itself as one, and its fields say the same.
  if (
    !isPlain &&
    message.startsWith('{') &&
    fields.length > 0 &&
    !fields.some(({ value }) => value === message)
  )
    return { text: '', highlights: [] };
  const whole = { text: message, highlights };
  const short = withoutLevel(withoutTime(whole, time), level);
  return short.text === '' ? whole : short;
}

/** The fields that are nowhere else in the row, those with a match first. A field of the envelope appears only to explain a match. */
export function otherFields(
  { fields = [], message, level, service, source = {}, isPlain }: Row,
  columns: readonly string[],
) {
  const isShown = (value: string) =>
    value === service || (isPlain ? message.includes(withoutColours(value)) : value === message);
  const ofSource = Object.values(source);
  return fields
    .filter(({ envelope, highlights, value }) => !envelope || (highlights && !ofSource.includes(value)))
    .filter(({ name }) => !NOT_IN_ROW.includes(name) && !columns.includes(name))
    .filter(({ name, value }) => !isShown(value) && !isTime(name, value) && !isLevel(name, value, level))
    .toSorted((one, other) => Number('highlights' in other) - Number('highlights' in one));
}

/** Ends the row of an Event that stands for several. */
export const repeatsText = ({ repeats }: { repeats?: number }) =>
  repeats === undefined ? '' : `  (${repeats} times)`;

/** A field's name as the program wrote it. Queries add `_extracted` to a name that the source has too. */
export const writtenName = (name: string) => name.replace(/^(?:attributes|body)\.|_extracted$/g, '');

/** The values of a field. As in a query, the source wins over the content, and OTLP's attributes need no prefix. */
export function fieldsNamed(
  { fields = [], source = {} }: Pick<Row, 'fields' | 'source'>,
  wanted: string,
): Field[] {
  const [, value] = Object.entries(source).find(([name]) => name === wanted) ?? [];
  if (value !== undefined) return [{ name: wanted, value }];
  return fields.filter(
    ({ name }) => name === wanted || name.replace(/^(?:resource\.)?attributes\./, '') === wanted,
  );
}

/** A pod's name in two parts. The hash that all pods of a Deployment share is left out. */
export function shortPod({
  pod,
  workload,
}: {
  pod: string;
  workload?: string | undefined;
}): [start: string, end: string] {
  if (workload === undefined || !pod.startsWith(`${workload}-`)) return [pod, ''];
  return [workload, pod.slice(workload.length).replace(/^-\w{6,10}-(?=\w{5}$)/, '…')];
}
