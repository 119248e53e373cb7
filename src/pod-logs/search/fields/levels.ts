// How programs write a level: as a name, a number or a letter, in a field or at the start of a line.
import { LEVEL_SPELLINGS, levelTableOf } from '../../../common/contract/level-names.ts';
import { LEVELS, type Level } from '../../../common/contract/search.ts';
import { withoutColours } from './colours.ts';

/** These mean a level only at the place where a format has one. The signs are Redis's. */
const MARKS = levelTableOf({
  trace: 't v trac',
  debug: 'd d1 d2 d3 d4 d5 . -',
  info: 'i n * log note system',
  warn: 'w # deprecated',
  error: 'e fail traceback exception unhandled',
  fatal: 'f c pani parse',
});

const NAME_CHARS_MAX = 32;

/** Go's slog writes ERROR+2 for a level between two names, and OpenTelemetry ERROR3. */
export const levelOf = (text: string): Level | null =>
  text.length > NAME_CHARS_MAX
    ? null
    : (LEVEL_SPELLINGS.get(text) ??
      LEVEL_SPELLINGS.get(
        withoutColours(text)
          .trim()
          .toLowerCase()
          .replace(/(?<=[a-z])[+-]?\d+$/, ''),
      ) ??
      null);

export const markedLevelOf = (text: string): Level | null =>
  levelOf(text) ?? MARKS.get(text.toLowerCase()) ?? null;

/** A custom level of pino counts as the standard one below it. Monolog's numbers begin at 100 for debug. */
export function numberedLevelOf(text: string): Level | null {
  if (!/^(?:[1-9]\d|[1-6]00|[25]50)$/.test(text)) return null;
  return LEVELS[Math.min(LEVELS.length - 1, Number(text[0]) - (text.length === 2 ? 1 : 0))] ?? null;
}

const SYSLOG: readonly Level[] = ['fatal', 'fatal', 'fatal', 'error', 'warn', 'info', 'info', 'debug'];

/** Of syslog's severity, or of a priority, which also has the facility. */
export const syslogLevelOf = (text: string): Level | null =>
  /^\d{1,3}$/.test(text) ? (SYSLOG[Number(text) % SYSLOG.length] ?? null) : levelOf(text);

export const LOUD_LEVELS = 'TRACE|DEBUG|INFO|NOTICE|WARN|WARNING|ERROR|SEVERE|CRITICAL|FATAL|PANIC';
const QUIET_LEVELS = '[Dd]ebug|[Ii]nfo|[Ww]arn|[Ww]arning|[Ee]rror|[Ff]atal';
const HEAD_CHARS = 100;

/** Each has one group. The first match in the text wins. A look back comes last, or it would run at each character. */
const PLACES = [
  // The search ends here.
  '("|\\b(?:level|lvl|severity)=)',
  String.raw`\b(${LOUD_LEVELS})\b`,
  // [error], [warn   ], [proxy:error], <Error>
  String.raw`[[<] *(?:\w*:)?([A-Za-z]{3,11})\d? *[\]>]`,
  // These two only where the line or the text after its time begins.
  String.raw`^[\s\]),|:-]*([A-Za-z]{3,11})(?=:|\t|  | ?\|)`,
  String.raw`^[\s\]),|:-]*([A-Z]{3,9})(?=[ \]])`,
  String.raw`(${QUIET_LEVELS}) (?<=^[\s\]),|:-]+(?:${QUIET_LEVELS}) )`,
  String.raw`[|-] ?(${QUIET_LEVELS}) *(?:\|| - )`,
  String.raw`(TRC|DBG|INF|WRN|ERR|FTL)\b(?<=(?:\d[AP]M|:\d\d[\d.Z]{0,10}) ...)`,
];
const IN_TEXT = new RegExp(PLACES.join('|'), 'g');

/** The level near the start of a text, and where it is. What follows a quotation mark is data, and a pair is read as a field. */
export function levelInText(text: string): { readonly level: Level; readonly at: number } | null {
  const head = text.slice(0, HEAD_CHARS);
  IN_TEXT.lastIndex = 0;
  for (let found = IN_TEXT.exec(head); found !== null; found = IN_TEXT.exec(head)) {
    if (found[1] !== undefined) return null;
    const name = found.findLast((group) => group !== undefined) ?? '';
    const level = name.toLowerCase() === 'http' ? null : levelOf(name);
    if (level !== null) return { level, at: found.index };
  }
  return null;
}
