// What dlog erase --matching says before it asks, and when it is done.

import { ERASED_TEXT, type LineErasurePlan, type PartitionLines } from '../../common/contract/erasure.ts';
import { counted } from '../numbers.ts';
import type { FileLineCount, Found, Sample } from './erase-search.ts';
import { backupEffectsOf, leaving, OUT_OF_REACH } from './erase-text.ts';

const PODS_SHOWN = 5;

export const countsOf = (lines: readonly PartitionLines[]): { topic: string; lines: number }[] =>
  Array.from(
    Map.groupBy(lines, ({ topic }) => topic),
    ([topic, all]) => ({ topic, lines: all.reduce((sum, { offsets }) => sum + offsets.length, 0) }),
  );

export const sampleText = ({ time, topic, source, line = '' }: Sample): string =>
  `  ${new Date(time).toISOString()}  ${source || topic}  ${line}`.trimEnd();

/** Neighbors with the same count share a row, as the lines of a key do. */
export function byLineText(counts: readonly FileLineCount[]): string[] {
  const rows: (FileLineCount & { last: number })[] = [];
  for (const count of counts) {
    const row = rows.at(-1);
    if (row?.file === count.file && row.last === count.line - 1 && row.matches === count.matches)
      row.last = count.line;
    else rows.push({ ...count, last: count.line });
  }
  const hasSeveral = counts.some(({ file }) => file > 1);
  return rows.map(({ file, line, last, matches }) => {
    const lines = last === line ? `line ${line}` : `each of lines ${line}-${last}`;
    return `  ${lines} of ${hasSeveral ? `file ${file}` : 'the file'}: ${counted(matches, 'match', 'matches')}`;
  });
}

export function lineEffectsOf(lines: readonly PartitionLines[], plan: LineErasurePlan): string[] {
  const effects = countsOf(lines).map(
    ({ topic, lines: count }) => `overwrite ${counted(count, 'line')} of ${topic} with ${ERASED_TEXT}`,
  );
  if (plan.isRepeat) return lines.length > 0 ? [...effects, ...plan.remaining.map(leaving)] : [];
  if (lines.length === 0) effects.push('repeat the last erasure of lines, which has left a copy');
  if (plan.forgottenLines > 0)
    effects.push(
      `forget ${counted(plan.forgottenLines, 'line')} of earlier erasures, which then stay in any table that has not been exported since`,
    );
  return [...effects, ...backupEffectsOf(plan)];
}

export const rowsEffectOf = (table: string): string => `remove the rows of all erased lines from ${table}`;

export function notReachedOf(pods: Found['pods']): string[] {
  const named = [...pods].slice(0, PODS_SHOWN).map(([pod, node]) => (node ? `${pod} on ${node}` : pod));
  const more = pods.size > PODS_SHOWN ? ' and others' : '';
  return [
    pods.size > 0
      ? `the log files of the ${pods.size === 1 ? 'pod' : 'pods'} ${named.join(', ')}${more}`
      : 'the pod log files',
    "the collector's queue",
    'alerts that quoted a line',
    ...OUT_OF_REACH,
  ];
}

/** Without a count, the lines are those of an earlier command, and were not read back. */
export function lineResultOf(count: number, notReached: readonly string[]): string {
  const what = count > 0 ? `erased ${counted(count, 'line')}` : 'the last erasure of lines has finished';
  return `${what}. The time and the source of each line stay, such as its pod's name and labels. Not erased: ${notReached.join('; ')}.`;
}

export const inSourceText = (count: number): string =>
  `the text is in the source of ${counted(count, 'line')}, such as a pod's name or label, which only an erasure with --through removes`;
