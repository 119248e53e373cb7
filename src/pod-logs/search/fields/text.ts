// The level and time of a line of text: from the groups of its format, or else from its start.

import type { Level } from '../../../common/contract/search.ts';
import type { Fields } from './json.ts';
import { LOUD_LEVELS, levelInText, markedLevelOf, syslogLevelOf } from './levels.ts';
import { type Groups, type Surroundings, TIME_PARTS, timeAt, timeOf, timeOfParts } from './times.ts';

export interface Head {
  readonly level: Level | null;
  /** The level is only a word among the first ones, in a line that shows no format. */
  readonly isGuessed: boolean;
  readonly timeMs: number | null;
}

const NO_FIELDS: ReadonlySet<string> = new Set([...TIME_PARTS, 'time', 'level', 'priority']);

/** Access logs and syslog write a dash for a value that is missing. In Envoy's flags it is a value, as in its JSON. */
export function addGroups(groups: Groups, { names, values }: Fields): void {
  for (const name in groups) {
    const value = groups[name];
    if (!value || (value === '-' && name !== 'response_flags') || NO_FIELDS.has(name)) continue;
    names.push(name);
    values.push(value);
  }
}

export const levelOfGroups = ({ level, priority }: Groups): Level | null =>
  level ? markedLevelOf(level) : priority ? syslogLevelOf(priority) : null;

export function timeOfGroups(groups: Groups, around: Surroundings): number | null {
  const { time, hour } = groups;
  if (time) return timeOf(time, around) ?? timeAt(time, 0, around)?.ms ?? null;
  return hour ? timeOfParts(groups, around) : null;
}

/** What may stand before the time: a bracket, a level, Ruby's letter, or a name in brackets. After other words, a time is data. */
const BEFORE_TIME = new RegExp(
  String.raw`(?:\[? ?(?i:${LOUD_LEVELS}) *\]?[\s:|-]+|[DIWEF], |\[[A-Za-z][\w.:/-]{0,63} *\] ?)?[[(]?`,
  'y',
);

function headOfText(line: string, around: Surroundings): Head {
  BEFORE_TIME.lastIndex = 0;
  const before = BEFORE_TIME.exec(line)?.[0] ?? '';
  const time = timeAt(line, before.length, around);
  const found =
    time === null
      ? levelInText(line)
      : ((before.length > 1 ? levelInText(before) : null) ?? levelInText(line.slice(time.end)));
  return {
    level: found?.level ?? null,
    isGuessed: time === null && found?.at !== 0,
    // A time of day alone is a timestamp only beside a level.
    timeMs: time?.hasDate || found !== null ? (time?.ms ?? null) : null,
  };
}

/** `match` is that of the line's format, if it has one. What it lacks is looked for in the line. */
export function headOf(
  line: string,
  match: { readonly groups: Groups; readonly end: number } | null,
  around: Surroundings & { readonly isTimeFixed: boolean },
): Head {
  if (match === null) return headOfText(line, around);
  const { groups, end } = match;
  const timeMs = around.isTimeFixed
    ? null
    : (timeOfGroups(groups, around) ?? headOfText(line, around).timeMs);
  if (groups.level || groups.priority) return { level: levelOfGroups(groups), isGuessed: false, timeMs };
  // In an access log, all that follows the request is the client's data.
  const found = levelInText(line) ?? (groups.status ? null : levelInText(line.slice(end)));
  return { level: found?.level ?? null, isGuessed: false, timeMs };
}
