// An indented line usually continues a record, but some programs indent their ordinary lines. The runtime's times tell them apart: the
// lines of one message are written at once. Frames and data are exempt, since a program may write them piece by piece.
import { LEVEL_NAMES } from '../search/fields/levels.ts';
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
 * the same characters. The time is then linear. test/unit/collector/join.test.ts has hostile lines for each.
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
const LEVELS = `${QUIET}|${LOUD}`;
const TIME = raw`\[?\d{4}[-/]\d\d[-/]\d\d[ T]\d\d:\S+ +`;
const REQUEST = '(GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS) /';

/** A time zone, a thread or the logger's name may precede a level. In lower case it is too common a word for that, unless it is marked. */
const levelNearby = (names: string): string =>
  raw`(\S+ +){0,4}(\[?(${names})|([\[<|] ?|level=)(?i:${names}))([^A-Za-z]|$)`;

/** A logger's whole line, such as those of Rich, Koa and Next.js. A busy program writes several within microseconds. */
const LOGGED = startsLike(
  ' +(INFO|WARN) ',
  // Rich leaves the column of a repeated time empty, and pads the level to eight characters.
  ' {9,}(DEBUG   |WARNING |ERROR   |CRITICAL) +[^ =]',
  // .NET indents its messages by six.
  ` {1,4}[<>=x-]{2,3} ${REQUEST}`,
  raw` {1,4}${REQUEST}\S* \d{3} (in )?[\d.]+ ?m?s`,
  ` {1,4}${TIME}(${levelNearby(LEVELS)}|(?i:${LEVELS})([^A-Za-z]|$))`,
);
// These three may be events too, but are as common inside a report.
const LEVEL_OR_TIME = startsLike(` +(${LEVELS}):? +[^ =]`, ` {1,4}${TIME}`);
const EXCEPTION = startsLike(raw` {1,2}(([A-Z]\w*)?Error|panic): \w`);
const REQUESTED = startsLike(` {1,4}${REQUEST}`);
/** Node.js indents an error by one space if it follows a line break in its report. */
const EXCEPTION_OF_NODE = startsLike(raw` ([A-Z]\w*)?Error: `);

const HAS_QUIET_LEVEL = startsLike(
  ` *(${TIME})?${levelNearby(QUIET)}`,
  raw` *(${TIME}(?i:${QUIET})\b|(?i:${QUIET}):|I\d{4} )`,
);
const HAS_LOUD_LEVEL = startsLike(
  ` *(${TIME})?${levelNearby(LOUD)}`,
  raw` *(${TIME})?((?i:${LOUD})\b|\w*(Error|Exception): |[WEF]\d{4} )`,
);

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

function isBelowWarning(text: string): boolean {
  const head = text.slice(0, HEAD_CHARS);
  return HAS_QUIET_LEVEL.test(head) && !HAS_LOUD_LEVEL.test(head);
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
  if (EXCEPTION.test(text))
    return previous.text === '' ? !EXCEPTION_OF_NODE.test(text) : isBelowWarning(previous.text);
  return (
    LEVEL_OR_TIME.test(text) &&
    (wasLogged || (previous.text.startsWith(' ') && isBelowWarning(previous.text)))
  );
}

/**
 * The microseconds by which an indented line is too late to continue the previous line. It is 0 for a line that is in time or is not
 * indented, and infinite for an event. Without the previous line, only the text decides.
 */
export function overdueMicros(line: Line, previous: Line | null): number {
  const { text } = line;
  if (!isInDoubt(text)) return 0;
  if (LOGGED.test(text) || LEVEL_OR_TIME.test(text) || EXCEPTION.test(text) || REQUESTED.test(text))
    return beginsRecord(line, previous) ? Infinity : 0;
  if (previous === null || !isProse(text)) return 0;
  const isAfterProse = isInDoubt(previous.text) && (LOGGED.test(previous.text) || isProse(previous.text));
  return Math.max(0, microsBetween(previous, line) - (isAfterProse ? AT_ONCE_MICROS : PAUSE_MICROS));
}
