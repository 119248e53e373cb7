// The matches of a search for each workload, in steps of time.
import type { SearchStats } from '../../client/index.ts';
import { type Names, namesOf } from './alert.ts';
import { termOf } from './selection.ts';

export const WINDOW_MS = 5 * 60_000;
/** Lines count for this long after their timestamp, or after they were stored if that is later. */
export const LOOKBACK_MS = 15 * 60_000;
export const STEP_MS = 10_000;
/** In one response. With these, the loggers count up to 16 minutes in steps of at most `STEP_MS`. */
export const BUCKETS = 100;
const NAME_CHARS_MAX = 253;
/** As the trouble list does, it names lines by the first of these fields that they have. */
const NAME_FIELDS = ['workload', 'pod', 'service'];

/** Lines by the start of their step. */
export type Steps = ReadonlyMap<number, number>;

export interface Group {
  readonly names: Names;
  readonly terms: readonly string[];
  readonly steps: Map<number, number>;
}

/** By their terms. */
export type Groups = ReadonlyMap<string, Group>;

export interface Counted {
  readonly groups: Groups;
  readonly stepMs: number;
  /** See `Found`. */
  readonly gap: string | null;
}

export type Count = (lines: { since: number; until: number; storedSince?: number }) => Promise<Counted>;

/** The lines with which a workload has reached the threshold. See `Match`. */
export interface Burst extends Pick<Group, 'names' | 'terms'> {
  readonly count: number;
  readonly firstMs: number;
  readonly lastMs: number;
}

export const stepOf = (ms: number): number => STEP_MS * Math.floor(ms / STEP_MS);

export function mostInWindow(steps: Steps): number {
  const all = [...steps];
  const countFrom = (startMs: number): number =>
    all.reduce((sum, [ms, count]) => (ms >= startMs && ms <= startMs + WINDOW_MS ? sum + count : sum), 0);
  return Math.max(0, ...all.map(([startMs]) => countFrom(startMs)));
}

export const burstOf = ({ names, terms }: Group, steps: Steps): Burst => ({
  names,
  terms,
  count: mostInWindow(steps),
  firstMs: Math.min(...steps.keys()),
  lastMs: Math.max(...steps.keys()) + STEP_MS,
});

const isOrLacks = (field: string, value: string | null | undefined): string =>
  value ? termOf(field, value) : `NOT ${field}:*`;

/** `fields` are those by which the response is grouped, after the cluster and the namespace. */
export function groupsIn({ groups }: SearchStats, fields: readonly string[]): Group[] {
  const byName = new Map<string, Group>();
  for (const { by, buckets = [] } of groups) {
    const [cluster, namespace, ...values] = by;
    const at = values.findIndex(Boolean);
    const field = fields[at];
    const lacking = field === undefined ? NAME_FIELDS : NAME_FIELDS.slice(0, NAME_FIELDS.indexOf(field));
    const terms = [
      isOrLacks('cluster', cluster),
      isOrLacks('namespace', namespace),
      ...lacking.map((one) => `NOT ${one}:*`),
      ...(field === undefined ? [] : [isOrLacks(field, values[at])]),
    ];
    const short = (name?: string | null) => name?.slice(0, NAME_CHARS_MAX);
    const names = namesOf({
      cluster: short(cluster),
      namespace: short(namespace),
      workload: short(values[at]),
    });
    const group = byName.getOrInsertComputed(`${terms}`, () => ({ names, terms, steps: new Map() }));
    for (const { time, count } of buckets)
      if (count > 0) group.steps.set(stepOf(time), count + (group.steps.get(stepOf(time)) ?? 0));
  }
  return [...byName.values()];
}
