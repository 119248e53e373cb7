// What a row shows of a record: its message without the time and level that have columns, and its other fields.

/** @import { SearchRow } from '../contract/search.ts' */
/** @typedef {NonNullable<SearchRow['fields']>[number]} Field */
/**
 * @typedef {Pick<SearchRow, 'time' | 'message'> & { isPlain: boolean, fields?: readonly Field[] | undefined }
 *   & { [Name in 'level' | 'service' | 'source' | 'highlights']?: SearchRow[Name] | undefined }} Row
 */
/** @typedef {{ text: string, highlights: readonly (readonly number[])[] }} Marked A text, and the ranges that the query matches. */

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
/** A level is at the start, or after numbers and names in brackets, such as those of a process and a thread. @param {string} words */
const levelPattern = (words) =>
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

/** All codes of a terminal, as in search/fields/colours.ts: colours, the cursor, the keypad, hyperlinks and titles. */
const STYLE_CODES =
  // biome-ignore lint/suspicious/noControlCharactersInRegex: a terminal's codes begin with ESC.
  /\u001b(?:\[[0-?]*[ -/]*[@-~]|[\]P^_X][^\u0007\u001b\n]*(?:\u0007|\u001b\\)|[ -/]*[0-Z\\`-~])/g;
// biome-ignore lint/suspicious/noControlCharactersInRegex: as above.
const ERASE_LINE = /\u001b\[[012]?K/;
// biome-ignore lint/suspicious/noControlCharactersInRegex: as above.
const TO_FIRST_COLUMN = /\r|\u001b\[[01]?G/;

/** @param {string} text */
export const withoutColours = (text) => text.replace(STYLE_CODES, '');

/**
 * The same for a text whose matches are marked. The API's messages and fields lack only the colours.
 * @param {string} text @param {Row['highlights']} highlights @returns {{ text: string, highlights: Row['highlights'] }}
 */
export function withoutCodes(text, highlights) {
  if (!text.includes('\u001b')) return { text, highlights };
  const codes = [...text.matchAll(STYLE_CODES)];
  const moved = (/** @type {number} */ at) =>
    codes.reduce((place, { 0: code, index }) => place - Math.min(code.length, Math.max(0, at - index)), at);
  return { text: withoutColours(text), highlights: highlights?.map((range) => range.map(moved)) };
}

/**
 * A row's `line` lacks "erase line" as it lacks colours. For a redrawn line, this restores it from the record's value.
 * @param {string} line @param {unknown} value
 */
export function withErasures(line, value) {
  if (typeof value !== 'string' || !TO_FIRST_COLUMN.test(line)) return line;
  if (withoutColours(value).trimEnd() === withoutColours(line).trimEnd()) return value;
  // In a shipper's JSON, the code is escaped.
  const hasLostCode = /\\u001b\[[012]?K/i.test(value) && !ERASE_LINE.test(line);
  return hasLostCode ? line.replace(/\r(?!\n)/g, '\r\u001b[K') : line;
}

/**
 * A text without colours, and with only the last state of each line that was redrawn, as a progress bar is. A single carriage return
 * that erases nothing stays, because it more likely comes from a user's input.
 * @param {string} text
 */
export function asDrawn(text) {
  if (!TO_FIRST_COLUMN.test(text)) return withoutColours(text);
  const lastState = (/** @type {string} */ line) => {
    const states = line.split(TO_FIRST_COLUMN).map(withoutColours);
    const isRedrawn = states.length > 2 || states.includes('') || ERASE_LINE.test(line);
    return isRedrawn ? (states.findLast((state) => state.trim() !== '') ?? '') : withoutColours(line);
  };
  return text.split(/\r?\n/).map(lastState).join('\n');
}

/** Neither JSON nor logfmt with a message. @param {string} line */
export const isPlainLine = (line) => !/^\s*\{|\b(?:msg|message)=/.test(line.split('\n', 1).join());

/** Not `time=35ms`. @param {string} name @param {string} value */
export const isTime = (name, value) => TIME_NAMES.test(name) && /\d{9}|\d\d:\d\d/.test(value);

/** Whether a text has a time near its start. @param {string} text */
export const hasTime = (text) => TIME.test(text.slice(0, TIME_WITHIN_CHARACTERS));

/** Not `severity=low` in an error. @param {string} name @param {string} value @param {Row['level']} level */
const isLevel = (name, value, level) =>
  level !== undefined &&
  LEVEL_NAMES.test(name) &&
  (name === 'level' || /^\d/.test(value) || value[0]?.toLowerCase() === level[0]);

/** Names the characters that would reverse the text after them. @param {string} text */
export const inOrder = (text) =>
  text.replace(/[\u202a-\u202e\u2066-\u2069]/g, (mark) => `\\u${mark.charCodeAt(0).toString(16)}`);

/** @param {Marked} marked @param {number} from @param {number} to @returns {Marked} */
export function without({ text, highlights }, from, to) {
  const moved = (/** @type {number} */ at) => (at <= from ? at : Math.max(from, at - (to - from)));
  return {
    text: text.slice(0, from) + text.slice(to),
    highlights: highlights.map((range) => range.map(moved)),
  };
}

/** A time that is not the row's stays. Zones differ by quarters of an hour. @param {Marked} marked @param {number} timeMs */
function withoutTime(marked, timeMs) {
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

/** @param {Marked} marked @param {Row['level']} level */
function withoutLevel(marked, level) {
  const [found, before = ''] = (level && LEVELS[level]?.exec(marked.text)) ?? [];
  return found === undefined ? marked : without(marked, before.length, found.length);
}

/** @param {Row} row @returns {Marked} */
export function shortMessage({ message, highlights = [], time, level, isPlain, fields = [] }) {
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

/**
 * The fields that are nowhere else in the row, those with a match first. A field of the envelope appears only to explain a match.
 * @param {Row} row @param {readonly string[]} columns
 */
export function otherFields({ fields = [], message, level, service, source = {}, isPlain }, columns) {
  const isShown = (/** @type {string} */ value) =>
    value === service || (isPlain ? message.includes(withoutColours(value)) : value === message);
  const ofSource = Object.values(source);
  return fields
    .filter(({ envelope, highlights, value }) => !envelope || (highlights && !ofSource.includes(value)))
    .filter(({ name }) => !NOT_IN_ROW.includes(name) && !columns.includes(name))
    .filter(({ name, value }) => !isShown(value) && !isTime(name, value) && !isLevel(name, value, level))
    .toSorted((one, other) => Number('highlights' in other) - Number('highlights' in one));
}

/** Ends the row of an Event that stands for several. @param {{ repeats?: number }} row */
export const repeatsText = ({ repeats }) => (repeats === undefined ? '' : `  (${repeats} times)`);

/** A field's name as the program wrote it. Queries add `_extracted` to a name that the source has too. @param {string} name */
export const writtenName = (name) => name.replace(/^(?:attributes|body)\.|_extracted$/g, '');

/**
 * The values of a field. As in a query, the source wins over the content, and OTLP's attributes need no prefix.
 * @param {Pick<Row, 'fields' | 'source'>} row @param {string} wanted @returns {Field[]}
 */
export function fieldsNamed({ fields = [], source = {} }, wanted) {
  const [, value] = Object.entries(source).find(([name]) => name === wanted) ?? [];
  if (value !== undefined) return [{ name: wanted, value }];
  return fields.filter(
    ({ name }) => name === wanted || name.replace(/^(?:resource\.)?attributes\./, '') === wanted,
  );
}

/**
 * A pod's name in two parts. The hash that all pods of a Deployment share is left out.
 * @param {{ pod: string, workload?: string | undefined }} source @returns {[start: string, end: string]}
 */
export function shortPod({ pod, workload }) {
  if (workload === undefined || !pod.startsWith(`${workload}-`)) return [pod, ''];
  return [workload, pod.slice(workload.length).replace(/^-\w{6,10}-(?=\w{5}$)/, '…')];
}
