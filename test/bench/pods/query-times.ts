// Times the first run and the repeats of each query in questions.ts, and compares a logger with VictoriaLogs. The two are reported
// separately, because a logger answers many repeats from cached block results.
import { geometricMean } from '../numbers.ts';
import {
  FIRST_AND_REPEATED_METHOD,
  type FirstAndRepeated,
  firstAndRepeated,
  type Timed,
  unaskedOnce,
} from '../search/work.ts';
import { type Cell, code, type Row } from '../table.ts';
import { isWhole, loggerAsks, peerAsks } from './questions.ts';
import { ALL_TOPICS } from './store.ts';
import type { Terms } from './terms.ts';

/** By the name of the query. */
type Times = Record<string, FirstAndRepeated>;
type OwnTimes = Record<string, FirstAndRepeated & { readonly example: string }>;
type Run = keyof FirstAndRepeated;

export const RUNS = ['first', 'repeated'] as const;

export const QUERY_METHOD = [
  'Query times are CPU time.',
  FIRST_AND_REPEATED_METHOD,
  'The ratios compare first with first, and repeated with repeated; below 1, the logger uses less.',
  'For a LogQL count or p99, the example shows only the selection of lines.',
].join(' ');

export async function loggerTimes(api: string, pid: number, terms: Terms): Promise<OwnTimes> {
  const times: OwnTimes = {};
  for (const [name, ask] of Object.entries(loggerAsks(api, ALL_TOPICS, terms, unaskedOnce())))
    times[name] = { example: ask.example, ...(await firstAndRepeated(ask, pid)) };
  return times;
}

export async function peerTimes(url: string, pid: number, terms: Terms): Promise<Times> {
  const times: Times = {};
  for (const [name, ask] of Object.entries(peerAsks(url, terms)))
    times[name] = await firstAndRepeated(ask, pid);
  return times;
}

export const timesOf = (times: Times, run: Run): Record<string, Timed> =>
  Object.fromEntries(Object.entries(times).map(([name, runs]) => [name, runs[run]]));

/** A row for each query, and one with the geometric means. These leave out the queries in which either side hit its time limit. */
export function queryRows(own: OwnTimes, peer: Times): Row[] {
  const names = Object.keys(own);
  const timeOf = (timed: Timed): Cell => (isWhole(timed) ? timed.processorMs : 'time limit');
  const ratioOf = (name: string, run: Run): Cell => {
    if (!isWhole(peer[name][run])) return 'VictoriaLogs: time limit';
    return isWhole(own[name][run]) ? own[name][run].processorMs / peer[name][run].processorMs : undefined;
  };
  const meanOf = (run: Run): number =>
    geometricMean(names.map((name) => ratioOf(name, run)).filter((ratio) => typeof ratio === 'number'));
  const rows = names.map((name) => ({
    query: name,
    example: code(own[name].example),
    'first, ms': timeOf(own[name].first),
    'repeated, ms': timeOf(own[name].repeated),
    '÷ VictoriaLogs, first': ratioOf(name, 'first'),
    '÷ VictoriaLogs, repeated': ratioOf(name, 'repeated'),
  }));
  const means = {
    query: 'geometric mean',
    '÷ VictoriaLogs, first': meanOf('first'),
    '÷ VictoriaLogs, repeated': meanOf('repeated'),
  };
  return [...rows, means];
}

/** For the figures that follow the queries, such as disk space and memory. */
export const resourceRow = (figure: string, own: number, peer?: number): Row => ({
  figure,
  logger: own,
  VictoriaLogs: peer,
  ratio: peer && own / peer,
});
