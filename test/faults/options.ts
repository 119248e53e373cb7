// Parses the suite's command line and selects the faults.
import { parseArgs } from 'node:util';
import type { Fault } from './fault.ts';
import { FAULTS, PAIRS } from './nemesis/index.ts';

const MOST_RUNS = 100;

export interface Options {
  readonly faults: readonly Fault[];
  readonly short: boolean;
  readonly runs: number;
  /** How often each fault is made within one run. */
  readonly strikes: number;
  /** So many failovers are made in place of the faults. Null: none. */
  readonly failovers: number | null;
  /** The results file. Results of earlier runs are kept in it. */
  readonly results: string | null;
  readonly write: boolean;
}

/** The most informative fault of each kind. */
const SHORT: readonly string[] = [
  'leadership transferred',
  'pod deleted, the leader',
  'pods deleted, all loggers at once',
  'container SIGKILL, the leader',
  'container SIGSTOP 30 s, the leader',
  "node cut off, the leader's",
  "node powered off, the leader's and Consul's own leader's",
  'leader cut from both followers',
  "kubelet hangs, the leader's",
  'pod unready, the leader',
  'pod stays Terminating, the leader',
  'webhook delays patches 10 s + SIGSTOP of the leader',
  'new leader cut from the API server',
  'EndpointSlice controller backs off',
  'all Consul servers stopped 60 s',
  'volume wiped, the leader',
  'disk full and freed, the leader',
  'Consul restored from a snapshot of an earlier epoch',
  "all of Consul's volumes wiped",
  'volume restored under its old uid, a follower',
  'kubectl rollout restart',
  'webhook delays patches 5 s + all nodes drained in turn',
  'collectors killed and then replaced, on all nodes',
  "flood and rotations + SIGKILL of the leader and of that node's collector",
  'flood, rotations and short Jobs + SIGSTOP of the leader',
  'API server stopped + SIGKILL of the leader',
];

/** Throws for an unknown option, or if no fault matches. */
export function optionsOf(args: readonly string[]): Options {
  const { values } = parseArgs({
    args: [...args],
    options: {
      only: { type: 'string', multiple: true },
      short: { type: 'boolean', default: false },
      runs: { type: 'string', default: '1' },
      strikes: { type: 'string', default: '1' },
      failovers: { type: 'string' },
      results: { type: 'string' },
      write: { type: 'boolean', default: false },
    },
  });
  const { only, short } = values;
  const all = [...FAULTS, ...PAIRS].filter(({ name }) => !short || SHORT.includes(name));
  const faults = only
    ? [...new Set(only.flatMap((text) => all.filter(({ name }) => name.includes(text))))]
    : all;
  if (faults.length === 0) throw new TypeError(`no fault's name has ${only?.join(' or ')} in it`);
  const count = (name: 'runs' | 'strikes' | 'failovers'): number => {
    const number = Number(values[name]);
    if (Number.isInteger(number) && number >= 1 && number <= MOST_RUNS) return number;
    throw new TypeError(`--${name} takes a whole number from 1 to ${MOST_RUNS}`);
  };
  const [runs, strikes] = [count('runs'), count('strikes')];
  const failovers = values.failovers === undefined ? null : count('failovers');
  if (failovers !== null && args.some((arg) => /^--(only|short|runs|strikes|results)/.test(arg)))
    throw new TypeError('--failovers goes only with --write');
  return { faults, short, runs, strikes, failovers, results: values.results ?? null, write: values.write };
}
