// The watcher's verdicts. A record has a whole row, and one scan reads the current ones of all workloads, so a search can begin with them.
import { HOLDS_MS } from '../../../common/contract/pod-states.ts';
import { URGENCIES } from '../../../common/contract/trouble.ts';
import { grouped } from '../../../common/lib/text.ts';
import { type Entry, ownReaderOf } from '../fields/entry.ts';
import type { Period } from '../protocol/types.ts';
import type { Sink } from '../scan/walk.ts';
import { identityIn } from './counter.ts';
import { LISTED_PROBLEMS, STATES } from './events.ts';
import { type Line, lineOf } from './lines.ts';
import { urgencyRankOf } from './ranking.ts';
import { type Finding, isMoreUrgent, type Rule } from './rule.ts';
import type { Scans, Sliced } from './scans.ts';
import { MINUTE_MS } from './timeline.ts';
import type { Workload, Workloads } from './workloads.ts';

/** A watcher of 0.12.0 repeats its records every half hour. */
const OLD_HOLDS_MS = 65 * MINUTE_MS;
/** Newer watchers write these two states with an urgency, and only for older loggers. */
const OLD_STATES = 'pod_state:(down OR up) AND NOT urgency:*';
const CURRENT = `${STATES} AND (pod_state:(open OR provisional OR over) OR ${OLD_STATES})`;
/** What a kept record takes of the memory, roughly. */
const RECORD_BYTES = 2000;

/** The watcher has one state machine for each value of the first of these that a record has. */
const SOURCE_READERS = ['cronjob', 'job', 'deployment', 'statefulset', 'daemonset', 'replicaset', 'pod'].map(
  (kind) => ownReaderOf(`k8s.${kind}.name`),
);
const readState = ownReaderOf('pod_state');

/** The newest records of one state machine. */
type Newest = Partial<Record<'provisional' | 'other', Line>>;

function sourceKeyOf(entry: Entry, topicId: string): string {
  const names = SOURCE_READERS.map((read) => read(entry)[0]);
  const at = names.findIndex(Boolean);
  return JSON.stringify([topicId, at, names[at]]);
}

function findingOf(record: Line): Finding {
  const { fields, timeMs, text } = record;
  const count = Math.max(0, Math.trunc(Number(fields.count)) || 0);
  const problem = fields.problem ?? 'has no ready pod';
  return {
    kind: fields.problem_kind === 'crash' ? 'crash' : 'kubernetes',
    problem: count > 0 ? `${grouped(count)}× ${problem}` : problem,
    count,
    severity: count,
    urgency: URGENCIES.find((one) => one === fields.urgency) ?? 'critical',
    since: Math.min(Date.parse(fields.since ?? '') || timeMs, timeMs),
    cause: text || problem,
    record,
  };
}

/** The problem of a record that still holds. */
function heldOf(record: Line | undefined, nowMs: number): Finding | undefined {
  const state = record?.fields.pod_state;
  if (record === undefined || state === 'over' || state === 'up') return undefined;
  return nowMs - record.timeMs <= (state === 'down' ? OLD_HOLDS_MS : HOLDS_MS)
    ? findingOf(record)
    : undefined;
}

/** A new watcher's clocks start late, so its record yields to a more urgent one. */
function openIn({ provisional, other }: Newest, nowMs: number): Finding | undefined {
  const held = heldOf(other, nowMs);
  const newest = heldOf(provisional, nowMs);
  if (newest === undefined || (provisional?.timeMs ?? 0) < (other?.timeMs ?? 0)) return held;
  return held && isMoreUrgent(held, newest) ? held : newest;
}

export class Verdicts {
  readonly #scans: Scans;
  readonly #workloads: Workloads;
  readonly #untilMs: number;
  /** Several state machines can share a row, such as those of a Deployment and a Job with the same name. */
  readonly #newest = new Map<Workload, Map<string, Newest>>();
  /** The most urgent open problem of each workload. It is valid at any point of a scan. */
  readonly open = new Map<Workload, Finding>();

  constructor(scans: Scans, workloads: Workloads, { untilMs }: Period) {
    this.#scans = scans;
    this.#workloads = workloads;
    this.#untilMs = untilMs;
  }

  /** Finds the workloads that have a verdict, or with `isWhole` reads those that are known without the user's filter. Throws CutShort. */
  async *read(isWhole: boolean): Sliced<void> {
    const take: Sink['take'] = (entry, records, recordIndex, range) => {
      const identity = identityIn(entry);
      const workload =
        this.#workloads.find(identity) ?? (isWhole ? undefined : this.#workloads.add(identity, true));
      if (workload === undefined) return true;
      workload.partitions.add(range.partition);
      const key = sourceKeyOf(entry, range.partition.topicId);
      this.#keep(workload, key, entry, () => lineOf(range, entry, records, recordIndex));
      return true;
    };
    const untilMs = this.#untilMs;
    const sinceMs = Math.max(0, untilMs - HOLDS_MS);
    yield* this.#scans.walk({ query: CURRENT, period: { sinceMs, untilMs }, isWhole }, { take });
    const earlier = { sinceMs: Math.max(0, untilMs - OLD_HOLDS_MS), untilMs: sinceMs };
    yield* this.#scans.walk({ query: `${STATES} AND ${OLD_STATES}`, period: earlier, isWhole }, { take });
    // A newer watcher's record of that time no longer holds, but it has replaced the old `down` before it.
    for (const [workload, sources] of this.#newest)
      if (sources.values().some(({ other }) => other && other.timeMs < sinceMs))
        yield* this.#scans.walk({ workload, query: CURRENT, period: earlier, isWhole: true }, { take });
  }

  #keep(workload: Workload, key: string, entry: Entry, readLine: () => Line): void {
    const sources = this.#newest.getOrInsertComputed(workload, () => new Map());
    const newest: Newest = sources.get(key) ?? {};
    const slot = readState(entry)[0] === 'provisional' ? 'provisional' : 'other';
    const known = newest[slot];
    if (known ? known.timeMs >= entry.timeMs : !this.#workloads.reserve(RECORD_BYTES)) return;
    sources.set(key, { ...newest, [slot]: readLine() });
    // Of equally urgent problems, the oldest gives the row, so that it does not alternate between them.
    const [worst] = [...sources.values()]
      .flatMap((one) => openIn(one, this.#untilMs) ?? [])
      .sort((one, other) => urgencyRankOf(other) - urgencyRankOf(one) || one.since - other.since);
    if (worst === undefined) this.open.delete(workload);
    else this.open.set(workload, worst);
  }
}

/** A crash has ended with its last exit. If it was listed for long after that, it would leave the period at once. */
function endMsOf({ fields, timeMs }: Line): number {
  const exitMs = Date.parse(fields.run_end ?? '');
  return timeMs - exitMs <= 2 * HOLDS_MS ? exitMs : timeMs;
}

/** For a workload without an open problem: its last crash, or its last problem that raised an alert. */
export const endedProblems: Rule = (workload, { period }) => {
  if (workload.series.problems === undefined) return null;
  return {
    isUnlikely: true,
    async *examine(scans, hasRow): Sliced<Finding | null> {
      if (hasRow) return null;
      const [record] = yield* scans.newest(1, { workload, query: LISTED_PROBLEMS, period, isWhole: true });
      return record ? { ...findingOf(record), ended: endMsOf(record) } : null;
    },
  };
};
