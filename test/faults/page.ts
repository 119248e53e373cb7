// Renders the faults of test/bench/README.md from the results of the suite. For several runs of a fault, it shows the
// median and the longest time.
import { median, quantile } from '../bench/numbers.ts';
import { published, tableOf } from '../bench/table.ts';
import type { Fault } from './fault.ts';
import type { Result } from './result.ts';

export interface Measurement {
  readonly machine: string;
  readonly command: string;
  readonly results: Result[];
  /** The name of the test, for each run that failed. A failed run of a fault has no result. */
  readonly failures: string[];
}

const MS_PER_SECOND = 1000;

/** With two significant digits, as all figures of the page. */
function time(ms: number): string {
  const rounded = Number(Math.round(ms).toPrecision(2));
  return rounded < MS_PER_SECOND ? `${rounded} ms` : `${published(rounded / MS_PER_SECOND)} s`;
}

const sorted = (values: readonly (number | null)[]): number[] =>
  values.filter((value) => value !== null).toSorted((a, b) => a - b);
const sum = (counts: Readonly<Record<string, number>>): number =>
  Object.values(counts).reduce((total, count) => total + count, 0);

/** All runs of one fault. */
interface Row {
  readonly fault: Fault;
  readonly runs: readonly Result[];
  /** Appends. */
  readonly failed: number;
  readonly failedRuns: number;
}

function rowsOf(
  faults: readonly Fault[],
  results: readonly Result[],
  failures: readonly string[] = [],
): Row[] {
  return faults.flatMap((fault) => {
    const runs = results.filter((result) => result.fault === fault.name);
    const failedRuns = failures.filter((name) => name === fault.name).length;
    if (runs.length + failedRuns === 0) return [];
    return [{ fault, runs, failedRuns, failed: runs.reduce((total, run) => total + sum(run.failed), 0) }];
  });
}

export function medianAndLongest(times: readonly (number | null)[]): string {
  const values = sorted(times);
  const longest = values.at(-1);
  if (longest === undefined) return '';
  return values.length === 1 ? time(longest) : `${time(median(values))}, ${time(longest)}`;
}

function missesGoal({ fault, runs, failed }: Row): boolean {
  const { gapMs = Infinity, routedMs = Infinity, noFailure = false, plain = {} } = fault.goal ?? {};
  const { medianMs = Infinity, longestMs = Infinity } = plain;
  const plainGaps = sorted(runs.map(({ plainGapMs }) => plainGapMs));
  return (
    runs.some((run) => run.gapMs > gapMs || (run.budget?.routedMs ?? 0) > routedMs) ||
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

const failedText = (runs: number): string => `**${runs} ${runs === 1 ? 'run' : 'runs'} failed**`;

function tableRow({ fault, runs, failed, failedRuns }: Row): string {
  const gap = medianAndLongest(runs.map((run) => run.gapMs));
  const plainGap = medianAndLongest(runs.map(({ plainGapMs }) => plainGapMs));
  const unknown = runs.reduce((total, { plainUnknown }) => total + plainUnknown, 0);
  const cells = [
    fault.name,
    runs.length + failedRuns,
    [failedRuns > 0 && failedText(failedRuns), gap, failed > 0 && `${failed} failed`]
      .filter(Boolean)
      .join('; '),
    medianAndLongest(runs.map(({ budget }) => budget?.routedMs ?? null)),
    unknown === 0 ? plainGap : `${plainGap}; ${unknown} unknown`,
  ];
  return `| ${cells.join(' | ')} |`;
}

const HEAD = ['| fault | runs | pause | label and route | plain client |', '| --- | --- | --- | --- | --- |'];

const table = (rows: readonly Row[]): string => [...HEAD, ...rows.map(tableRow)].join('\n');

const counted = (count: number): string => count.toLocaleString('en');

function appendsVerdict(results: readonly Result[], runs: string): string {
  const wrong = results.filter((result) => result.verdict !== 'valid');
  if (wrong.length > 0) {
    const faults = new Set(wrong.map(({ fault }) => fault));
    const found = new Set(wrong.flatMap(({ counts }) => Object.entries(counts).map((one) => one.join(': '))));
    return `**The history was not valid in: ${[...faults].join(', ')}.** Found ${[...found].join(', ') || 'too little to tell'}.`;
  }
  const acknowledged = counted(results.reduce((total, one) => total + one.acknowledged, 0));
  return `**${acknowledged} appends acknowledged: 0 lost, 0 twice, 0 out of order** in ${runs}.`;
}

function linesVerdict(results: readonly Result[]): string {
  const [inOrder, misordered, repeated, lost] = (['inOrder', 'misordered', 'repeated', 'lost'] as const).map(
    (name) => results.reduce((total, { lines }) => total + (lines?.[name] ?? 0), 0),
  );
  return `Of ${counted(inOrder + misordered + lost)} log lines: ${counted(lost)} lost, ${counted(repeated)} twice, ${counted(misordered)} out of order.`;
}

/** Failures come first, because the totals lack the runs that have no result. */
function verdicts({ results, failures }: Measurement): string {
  const totals = (runs: string): string => `${appendsVerdict(results, runs)}\n${linesVerdict(results)}`;
  if (failures.length === 0) return totals('the runs below');
  const names = [...new Set(failures)].join('; ');
  const failed = `**The test failed in: ${names}.** A failed run may have lost appends or lines.`;
  return results.length === 0 ? failed : `${failed}\n${totals('the runs that have times below')}`;
}

const section = (measured: Measurement, table: string): string =>
  [verdicts(measured), table, `Command: \`${measured.command}\`, with \`values-pods.yaml\`.`].join('\n\n');

/** `faults` determines the order. Faults that did not run are left out. */
export const renderTable = (measured: Measurement, faults: readonly Fault[]): string =>
  section(measured, table(rowsOf(faults, measured.results, measured.failures)));

/** The percentiles of the pause, for each kind of failover and for all. */
export function renderFailovers(measured: Measurement): string {
  const { results } = measured;
  const kinds = [...Map.groupBy(results, ({ fault }) => fault)].toSorted(([a], [b]) => a.localeCompare(b));
  const groups = results.length === 0 ? [] : [...kinds, ['all', results] as const];
  const rows = groups.map(([name, runs]) => {
    const gaps = sorted(runs.map(({ gapMs }) => gapMs));
    const failed = runs.reduce((total, run) => total + sum(run.failed), 0);
    const times = [median(gaps), quantile(gaps, 0.99), Math.max(...gaps)].map(time);
    const routed = medianAndLongest(runs.map(({ budget }) => budget?.routedMs ?? null));
    return `| ${[name, runs.length, ...times, failed, routed].join(' | ')} |`;
  });
  for (const name of measured.failures) rows.push(`| ${name} | | ${failedText(1)} | | | | |`);
  const head = '| failover | runs | median pause | p99 | longest | failed appends | label and route |';
  return section(measured, [head, '| --- | --- | --- | --- | --- | --- | --- |', ...rows].join('\n'));
}

/** Each row has a setting of kube-proxy, and for each run the time during which new connections failed. */
export function renderConnections(
  timesMs: Readonly<Record<string, readonly number[]>>,
  isChanging: boolean,
): string {
  const head = ['kube-proxy', 'runs', 'new connections fail for: median, longest'];
  const rows = Object.entries(timesMs).map(([setting, times]) => [
    setting,
    String(times.length),
    medianAndLongest(times),
  ]);
  const command = `npm run bench:service${isChanging ? ' -- --changing' : ''}`;
  return `${tableOf(head, rows)}\n\nCommand: \`${command}\`.`;
}

/** Each row has the name of a client of Kafka, and its pause with default and with short timeouts. */
export function renderLostNode(rows: readonly (readonly string[])[]): string {
  const head = ['client', 'with its default timeouts', 'with shorter ones'];
  return `${tableOf(head, rows)}\n\nCommand: \`npm run bench:lost-node\`. One run.`;
}
