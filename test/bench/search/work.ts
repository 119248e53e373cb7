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

export interface FirstAndRepeated {
  readonly first: Timed;
  readonly repeated: Timed;
}

const RUNS = 5;
const SLOW_RUNS_MS = 15_000;
const REPEATS = 3;
const SLOW_REPEATS_MS = 5000;
/** In the errors of the logger and of VictoriaLogs. */
const TIME_LIMIT = /did not finish in|maxQueryDuration/;

/** An answer that a product's time limit has cut short. */
export class TimeLimitError extends Error {}

/** Null after a time limit. */
export const foundBy = (ask: Ask): Promise<number | null> =>
  ask().catch((error) => (error instanceof TimeLimitError ? null : Promise.reject(error)));

let questions = 0;

/** Rewords a query without changing its result, so that a logger cannot answer it from cached block results. */
export function unasked(parameters: Record<string, string>): Record<string, string> {
  questions += 1;
  const { q, query } = parameters;
  const space = questions.toString(2).replaceAll('0', ' ').replaceAll('1', '\t');
  if (q) return { ...parameters, q: q + space };
  return query ? { ...parameters, query: query.replace('}', `, absent_${questions}=""}`) } : parameters;
}

/** Like `unasked`, but equal requests get the same wording. A query then shares cached block results only with its own repeats. */
export function unaskedOnce(): typeof unasked {
  const wordings = new Map<string, Record<string, string>>();
  return (parameters) => {
    const key = JSON.stringify(parameters);
    const wording = wordings.get(key) ?? unasked(parameters);
    wordings.set(key, wording);
    return wording;
  };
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

/** Times the first run of a query, and then takes the median of its repeats. */
export async function firstAndRepeated(ask: Ask, pid: number): Promise<FirstAndRepeated> {
  const first = await timedOnce(ask, pid);
  const repeats: Timed[] = [];
  while (repeats.length < REPEATS && sum(repeats.map(({ ms }) => ms)) < SLOW_REPEATS_MS)
    repeats.push(await timedOnce(ask, pid));
  return { first, repeated: mediansOf(repeats) };
}

export const FIRST_AND_REPEATED_METHOD = [
  '*First* is a single run of a query that has not been sent before, so it cannot use cached block results.',
  'There is no warm-up, but a query can use index data and compiled code that the rows above it have loaded.',
  `*Repeated* is the median of the next ${REPEATS} identical requests, or of those that start within ${SLOW_REPEATS_MS / 1000} s.`,
].join(' ');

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
