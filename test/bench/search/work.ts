// Times the queries to a logger and to VictoriaLogs.
import { execFileSync } from 'node:child_process';
import { median } from '../numbers.ts';
import { threadsMs } from '../usage.ts';

/** Resolves with the number of lines, or the sum of the counts. All sides must find the same. */
export type Ask = () => Promise<number>;

export interface Timed {
  readonly ms: number;
  /** It says more than `ms` on a busy machine. */
  readonly processorMs: number;
  /** Null after a time limit. The times are then lower bounds. */
  readonly found: number | null;
}

const RUNS = 5;
const SLOW_RUNS_MS = 15_000;
/** In the errors of the logger and of VictoriaLogs. */
const TIME_LIMIT = /did not finish in|maxQueryDuration/;

/** An answer that a product's time limit has cut short. */
export class TimeLimitError extends Error {}

/** Null after a time limit. */
export const foundBy = (ask: Ask): Promise<number | null> =>
  ask().catch((error) => (error instanceof TimeLimitError ? null : Promise.reject(error)));

let questions = 0;

/** The same question in other words, so that a logger cannot answer it from the verdicts that it remembers. */
export function unasked(parameters: Record<string, string>): Record<string, string> {
  questions += 1;
  const { q, query } = parameters;
  const space = questions.toString(2).replaceAll('0', ' ').replaceAll('1', '\t');
  if (q) return { ...parameters, q: q + space };
  return query ? { ...parameters, query: query.replace('}', `, absent_${questions}=""}`) } : parameters;
}

async function timedOnce(ask: Ask, pid: number): Promise<Timed> {
  const [fromProcessorMs, fromMs] = [threadsMs(pid), performance.now()];
  const found = await foundBy(ask);
  return { found, ms: performance.now() - fromMs, processorMs: threadsMs(pid) - fromProcessorMs };
}

function mediansOf(runs: readonly Timed[]): Timed {
  const of = (figure: keyof Timed): number => median(runs.map((run) => run[figure]));
  const isCutShort = runs.some(({ found }) => found === null);
  return { ms: of('ms'), processorMs: of('processorMs'), found: isCutShort ? null : of('found') };
}

const needsRun = (runs: readonly Timed[]): boolean =>
  runs.length < RUNS && sum(runs.map(({ ms }) => ms)) < SLOW_RUNS_MS;

/** For each side, the median of five runs, or of fewer if they are slow. The sides take turns, so a changing load slows all alike. */
export async function timedInTurns(sides: readonly { ask: Ask; pid: number }[]): Promise<Timed[]> {
  const runs = sides.map((): Timed[] => []);
  while (runs.some(needsRun))
    for (const [side, { ask, pid }] of sides.entries())
      if (needsRun(runs[side])) runs[side].push(await timedOnce(ask, pid));
  return runs.map(mediansOf);
}

export const timed = async (ask: Ask, pid: number): Promise<Timed> => (await timedInTurns([{ ask, pid }]))[0];

export async function allTimed<Name extends string>(
  asks: Readonly<Record<Name, Ask>>,
  pid: number,
): Promise<Record<Name, Timed>> {
  const works: Record<string, Timed> = {};
  for (const [work, ask] of Object.entries<Ask>(asks)) works[work] = await timed(ask, pid);
  return works;
}

export async function textAt(url: string, options: RequestInit = {}): Promise<string> {
  const response = await fetch(url, options);
  const text = await response.text();
  if (!response.ok) throw new (TIME_LIMIT.test(text) ? TimeLimitError : Error)(`${url}: ${text}`);
  return text;
}

export const linesOf = (text: string): string[] => text.split('\n').filter((line) => line !== '');
export const sum = (numbers: readonly number[]): number => numbers.reduce((all, one) => all + one, 0);

export const diskBytesOf = (directory: string): number =>
  1024 * Number.parseInt(execFileSync('du', ['-sk', directory], { encoding: 'utf8' }), 10);
