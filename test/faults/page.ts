// Renders the faults of docs/reference/performance.md from the results of the suite. For several runs of a fault, it shows the
// median and the longest time.
import { median } from '../bench/numbers.ts';
import type { Fault } from './fault.ts';
import type { Result } from './result.ts';

export interface Measurement {
  readonly machine: string;
  readonly command: string;
  readonly results: readonly Result[];
}

const MS_PER_SECOND = 1000;

const time = (ms: number): string =>
  ms < MS_PER_SECOND ? `${Math.round(ms)} ms` : `${(ms / MS_PER_SECOND).toFixed(2)} s`;
const optionalTime = (ms: number | null): string => (ms === null ? '' : time(ms));
const most = (values: readonly (number | null)[]): number | null => {
  const given = values.filter((value) => value !== null);
  return given.length === 0 ? null : Math.max(...given);
};
const sorted = (values: readonly (number | null)[]): number[] =>
  values.filter((value) => value !== null).toSorted((a, b) => a - b);
const sum = (counts: Readonly<Record<string, number>>): number =>
  Object.values(counts).reduce((total, count) => total + count, 0);

/** All runs of one fault. */
interface Row {
  readonly fault: Fault;
  readonly runs: readonly Result[];
  readonly failed: number;
}

function rowsOf(faults: readonly Fault[], results: readonly Result[]): Row[] {
  return faults.flatMap((fault) => {
    const runs = results.filter((result) => result.fault === fault.name);
    if (runs.length === 0) return [];
    return [{ fault, runs, failed: runs.reduce((total, run) => total + sum(run.failed), 0) }];
  });
}

export function medianAndLongest(times: readonly (number | null)[]): string {
  const values = sorted(times);
  const longest = values.at(-1);
  if (longest === undefined) return '';
  return values.length === 1 ? time(longest) : `${time(median(values))}, ${time(longest)}`;
}

function missesGoal({ fault, runs, failed }: Row): boolean {
  const { gapMs = Infinity, noFailure = false, plain = {} } = fault.goal ?? {};
  const { medianMs = Infinity, longestMs = Infinity } = plain;
  const plainGaps = sorted(runs.map(({ plainGapMs }) => plainGapMs));
  return (
    runs.some((run) => run.gapMs > gapMs) ||
    (noFailure && failed > 0) ||
    median(plainGaps) > medianMs ||
    plainGaps.some((gap) => gap > longestMs)
  );
}

/** The names of the faults whose runs exceed their thresholds. Times depend on the machine, so this fails no test. */
export const missedGoals = (faults: readonly Fault[], results: readonly Result[]): string[] =>
  rowsOf(faults, results)
    .filter(missesGoal)
    .map(({ fault }) => fault.name);

function tableRow({ fault, runs, failed }: Row): string {
  const { length } = runs;
  const gap = medianAndLongest(runs.map((run) => run.gapMs));
  const plainGap = medianAndLongest(runs.map(({ plainGapMs }) => plainGapMs));
  const unknown = runs.reduce((total, { plainUnknown }) => total + plainUnknown, 0);
  const cells = [
    fault.name,
    length,
    failed === 0 ? gap : `${gap}; ${failed} failed`,
    optionalTime(most(runs.map(({ budget }) => budget?.routedMs ?? null))),
    unknown === 0 ? plainGap : `${plainGap}; ${unknown} unknown`,
  ];
  return `| ${cells.join(' | ')} |`;
}

const HEAD = ['| fault | runs | gap | label and route | plain client |', '| --- | --- | --- | --- | --- |'];

const table = (rows: readonly Row[]): string => [...HEAD, ...rows.map(tableRow)].join('\n');

function verdict(results: readonly Result[]): string {
  const acknowledged = results.reduce((total, one) => total + one.acknowledged, 0).toLocaleString('en');
  const wrong = results.filter((result) => result.verdict !== 'valid');
  if (wrong.length > 0)
    return `**The history was not valid in: ${wrong.map(({ fault }) => fault).join(', ')}.**`;
  return `**${acknowledged} appends acknowledged: 0 lost, 0 twice, 0 out of order** in the runs below.`;
}

/** `faults` determines the order. Faults without a result are left out. */
export const renderTable = ({ machine, command, results }: Measurement, faults: readonly Fault[]): string =>
  [verdict(results), table(rowsOf(faults, results)), `Command: \`${command}\`.\n${machine}.`].join('\n\n');
