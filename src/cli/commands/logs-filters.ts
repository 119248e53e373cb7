// The lines that dlog logs leaves out after the search: by stern's expressions, and as repeats of an Event.
import { LRUCache } from 'lru-cache';
import type { FoundRecord } from '../../client/index.ts';
import { containerOf, eventKeyOf, isEvent } from '../../common/display/pod-lines.ts';
import { messageOf } from '../../common/errors.ts';
import { CliError } from '../failures.ts';
import { writtenOf } from '../found-text.ts';

export type Filter = (record: FoundRecord) => boolean;

const EXPRESSION_CHARS_MAX = 1024;
/** A follower sees a repeated Event again after this long, so it knows that the trouble lasts. */
const REPEAT_AFTER_MS = 5 * 60_000;
const CONTAINERS_MAX = 1000;
const EVENTS_PER_CONTAINER_MAX = 20;

/**
 * stern's --include and --exclude. They are no terms of the query, where an expression also matches the pod's name and labels.
 * Rejects with CliError `usage`.
 */
export async function lineFilterOf(
  include: readonly string[] = [],
  exclude: readonly string[] = [],
): Promise<Filter> {
  if (include.length + exclude.length === 0) return () => true;
  const { RE2JS } = await import('re2js');
  const compile = (flag: string, source: string) => {
    if (source.length > EXPRESSION_CHARS_MAX)
      throw new CliError('usage', `${flag} has more than ${EXPRESSION_CHARS_MAX} characters`);
    try {
      return RE2JS.compile(source, RE2JS.MULTILINE);
    } catch (cause) {
      throw new CliError('usage', `${flag} takes an RE2 regular expression: ${messageOf(cause)}`, { cause });
    }
  };
  const included = include.map((source) => compile('--include', source));
  const excluded = exclude.map((source) => compile('--exclude', source));
  return (record) => {
    const line = Buffer.from(writtenOf(record)).toString().replace(/\n$/, '');
    if (excluded.some((one) => one.test(line))) return false;
    return included.length === 0 || included.some((one) => one.test(line));
  };
}

/** Drops an Event that was just shown, unless its container has printed a line since. A follower cannot wait to count the repeats. */
export function repeatFilter(): Filter {
  const shownMs = new LRUCache<string, LRUCache<string, number>>({ max: CONTAINERS_MAX });
  return (record) => {
    const container = containerOf(record);
    if (!isEvent(record)) {
      shownMs.delete(container);
      return true;
    }
    const ofContainer =
      shownMs.get(container) ?? new LRUCache<string, number>({ max: EVENTS_PER_CONTAINER_MAX });
    const lastMs = ofContainer.get(eventKeyOf(record));
    if (lastMs !== undefined && record.timeMs - lastMs < REPEAT_AFTER_MS) return false;
    shownMs.set(container, ofContainer.set(eventKeyOf(record), record.timeMs));
    return true;
  };
}
