// How the lines of a topic are read, as far as its settings decide that.
import { Expression } from '../../../common/regexp/expression.ts';
import type { ReadingSettings } from '../protocol/types.ts';
import type { Groups } from './times.ts';

export interface Reading {
  /** The named groups of the topic's pattern in a line, and where its match ends. */
  readonly match: ((line: string) => { readonly groups: Groups; readonly end: number } | null) | null;
  readonly zone: string | null;
}

export const USUAL_READING: Reading = { match: null, zone: null };

/** Bounds the time for a line, which the indexer cannot interrupt. */
const MATCHED_CHARS_MAX = 2048;
const PATTERNS_MAX = 1000;
const patterns = new Map<string, Reading['match']>();

function matcherOf(source: string): Reading['match'] {
  const expression = new Expression(source);
  const named = Object.entries(expression.program.namedGroups());
  return (line) => {
    const matcher = expression.program.matcher(line.slice(0, MATCHED_CHARS_MAX));
    if (!matcher.find()) return null;
    // A group that reaches the cut takes the rest of the line.
    const endOf = (group: number): number =>
      matcher.end(group) === MATCHED_CHARS_MAX ? line.length : matcher.end(group);
    const groups = named.flatMap(([name, group]) =>
      matcher.start(group) < 0 ? [] : [[name, line.slice(matcher.start(group), endOf(group))] as const],
    );
    return { groups: Object.fromEntries(groups), end: endOf(0) };
  };
}

/** The leader has checked the pattern before it stored it. */
export function readingOf(settings: ReadingSettings | null): Reading {
  if (settings === null) return USUAL_READING;
  const { pattern, zone } = settings;
  if (pattern === null) return { match: null, zone };
  if (patterns.size >= PATTERNS_MAX) patterns.clear();
  const match = patterns.getOrInsertComputed(pattern, () => matcherOf(pattern));
  return { match, zone };
}
