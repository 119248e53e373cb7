// An indented line usually continues a record, but some programs indent their ordinary lines. The runtime's times tell them apart: the
// lines of one message are written at once. Frames and data are exempt, since a program may write them piece by piece.

import { LEVEL_NAMES } from '../../common/contract/level-names.ts';
import type { Line, Time } from './line.ts';

/** The lines of one write are at most this far apart. */
const AT_ONCE_MICROS = 1000;
/** A program may pause for so long within a record. */
export const PAUSE_MICROS = 1_000_000;
/** The level of a line is near its start. */
const HEAD_CHARS = 100;

const { raw } = String;

/**
 * Matches the start of a text. White space is that of ASCII, and a dot is any character but a line feed.
 *
 * V8 backtracks, so each repetition in these patterns must end at a character that it cannot take, or be followed by none that can take
 * the same characters. The time is then linear. test/unit/pod-logs/collector/join.test.ts has hostile lines for each.
 */
export function startsLike(...alternatives: string[]): RegExp {
  const source = alternatives.join('|').replaceAll(raw`\S`, raw`[^\t\n\f\r ]`);
  return new RegExp(`^(?:${source.replaceAll('.*', raw`[^\n]*`)})`);
}

const namesOf = (...levels: string[]): string =>
  [...LEVEL_NAMES]
    .filter(([name, level]) => levels.includes(level) && name === name.toUpperCase())
    .map(([name]) => name)
    .join('|');
const QUIET = namesOf('trace', 'debug', 'info');
const LOUD = namesOf('warn', 'error', 'fatal');
/** These levels also make a line an event. The other names are too common in reports for that. */
const EVENT_LEVELS = 'DEBUG|WARNING|ERROR|CRITICAL|FATAL';
const DATED_LEVELS = `TRACE|INFO|WARN|${EVENT_LEVELS}`;
const TIME = raw`\[?\d{4}[-/]\d\d[-/]\d\d[ T]\d\d:\S+ +`;
const REQUEST = '(GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS) /';

/** A time zone, a thread or the logger's name may precede a level. */
const WORDS = raw`(\S+ +){0,4}`;

/** A logger's whole line, such as those of Rich, Koa and Next.js. A busy program writes several within microseconds. */
const LOGGED = startsLike(
  ' +(INFO|WARN) ',
  // Rich leaves the column of a repeated time empty, and pads the level to eight characters.
  ' {9,}(DEBUG   |WARNING |ERROR   |CRITICAL) +[^ =]',
  // .NET indents its messages by six.
  ` {1,4}[<>=x-]{2,3} ${REQUEST}`,
  raw` {1,4}${REQUEST}\S* \d{3} (in )?[\d.]+ ?m?s`,
  raw` {1,4}${TIME}(${WORDS}\[?(${DATED_LEVELS})|\[?(?i:${DATED_LEVELS}))`,
);
// These three may be events too, but are as common inside a report.
const LEVEL = startsLike(` +(${EVENT_LEVELS}):? +[^ =]`);
const EXCEPTION = startsLike(raw` {1,2}(([A-Z]\w*)?Error|panic): \w`);
const DETAIL = startsLike(` {1,4}(${TIME}|${REQUEST})`);
/** Node.js indents an error by one space if it follows a line break in its report. */
const EXCEPTION_OF_NODE = startsLike(raw` ([A-Z]\w*)?Error: `);

/** In lower case, a name such as "alert" is an ordinary word, unless punctuation marks it. */
const levelIn = (names: string): string => raw`(\[?(${names})|([\[<|] ?|level=)(?i:${names}))\b`;
const MARK = raw`(:|\t|  | ?\|)`;
const HEAD = startsLike(raw`\S`, ` {1,4}${TIME}`);
const IS_QUIET = startsLike(
  ` *(${TIME})?(${WORDS}${levelIn(QUIET)}|(?i:${QUIET})${MARK})`,
  raw` *(${TIME}(?i:info|debug) |I\d{4} )`,
);
const MAY_BE_LOUD = startsLike(
  raw` *(${TIME})?(${WORDS}${levelIn(LOUD)}|(?i:${LOUD})\b|[WEF]\d{4} )`,
  '.*(Error|Exception): ',
);
const IS_LOUD = startsLike(
  raw` +(${TIME})?${levelIn(LOUD)}[\]>:]? +[^ =]`,
  raw` +${TIME}((?i:${LOUD})${MARK}|\w*(Error|Exception): )`,
);
const IS_LOUD_LATER = startsLike(` +${TIME}${WORDS}${levelIn(LOUD)}`);

const FRAME = startsLike(raw`(at|from|File) |\.\.\.|---|#\d|(\d+|right): |\S+Exception\b|\[Previous line`);
const FILE_AND_LINE = /\.[a-z]{1,5}:\d/;
const DATA = /^["{}\])|+^~\u2500-\u257f]|[,({[]$/;

export const microsBetween = (earlier: Time, later: Time): number =>
  (later.seconds - earlier.seconds) * 1e6 + Math.floor(later.nanos / 1e3) - Math.floor(earlier.nanos / 1e3);

/** Most lines are not indented or are the frames of Node.js or Java, and need none of the patterns. */
const isInDoubt = (text: string): boolean =>
  text.startsWith(' ') ? !text.startsWith('    at ') : text.startsWith('\t') && !text.startsWith('\tat ');

function isProse(text: string): boolean {
  const trimmed = text.trim();
  return !FRAME.test(trimmed) && !DATA.test(trimmed) && !FILE_AND_LINE.test(text);
}

/** Whether an indented line is an exception, or has the level of a warning or higher. */
const isFailure = (text: string): boolean =>
  EXCEPTION.test(text) || IS_LOUD.test(text) || (IS_LOUD_LATER.test(text) && !IS_QUIET.test(text));

/** Whether the previous line would hide a failure from a search by level. */
function wouldHide(previous: string, failure: string): boolean {
  const head = previous.slice(0, HEAD_CHARS);
  // The level of a report's detail is not the report's.
  const beginsLikeRecord = HEAD.test(head) || LOGGED.test(previous);
  const isBelowWarning = IS_QUIET.test(head) && !MAY_BE_LOUD.test(head);
  const announcesMore = /[:,({[]/.test(previous.slice(-1));
  // .NET writes the level on one line, and the message on the next, indented by six.
  const isMessage = !previous.startsWith(' ') && /^ {6}/.test(failure);
  return beginsLikeRecord && isBelowWarning && !announcesMore && !isMessage;
}

/** Whether a line that looks like an event begins a record. */
function beginsRecord(line: Line, previous: Line | null): boolean {
  const { text } = line;
  if (previous === null) return !EXCEPTION_OF_NODE.test(text);
  const gapMicros = microsBetween(previous, line);
  const isLogged = LOGGED.test(text);
  const wasLogged = LOGGED.test(previous.text);
  const announcesMore = !wasLogged && /[:,[]/.test(previous.text.slice(-1));
  if (announcesMore) return gapMicros > (isLogged ? AT_ONCE_MICROS : PAUSE_MICROS);
  if (gapMicros > AT_ONCE_MICROS || isLogged) return true;
  // A burst has the same times as one write, so only the text is left. Koa and chi print an empty line before an exception.
  if (previous.text === '') return EXCEPTION.test(text) && !EXCEPTION_OF_NODE.test(text);
  return wasLogged && LEVEL.test(text);
}

/**
 * The microseconds by which an indented line is too late to continue the previous line. It is 0 for a line that is in time or is not
 * indented, and infinite for an event. Without the previous line, only the text decides.
 */
export function overdueMicros(line: Line, previous: Line | null): number {
  const { text } = line;
  if (!isInDoubt(text)) return 0;
  if (previous !== null && isFailure(text) && wouldHide(previous.text, text)) return Infinity;
  if (LOGGED.test(text) || LEVEL.test(text) || EXCEPTION.test(text) || DETAIL.test(text))
    return beginsRecord(line, previous) ? Infinity : 0;
  if (previous === null || !isProse(text)) return 0;
  const isAfterProse = isInDoubt(previous.text) && (LOGGED.test(previous.text) || isProse(previous.text));
  return Math.max(0, microsBetween(previous, line) - (isAfterProse ? AT_ONCE_MICROS : PAUSE_MICROS));
}
