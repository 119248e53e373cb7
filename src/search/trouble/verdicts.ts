// The watcher's verdicts. A record has a whole row, and one scan reads the current ones of all workloads, so a search can begin with them.
import { HOLDS_MS } from '../../contract/pod-states.ts';
import { URGENCIES } from '../../contract/trouble.ts';
import { grouped } from '../../lib/text.ts';
import { copyOf } from '../aggregate/aggregator.ts';
import { type Entry, ownReaderOf } from '../fields/entry.ts';
import type { Period } from '../protocol/types.ts';
import type { Sink } from '../scan/walk.ts';
import { identityIn } from './counter.ts';
import { LISTED_PROBLEMS, STATES } from './events.ts';
import { type Line, lineOf } from './lines.ts';
import type { Finding, Rule } from './rule.ts';
import type { Scans, Sliced } from './scans.ts';
import { MINUTE_MS } from './timeline.ts';
import { isMoreUrgent, urgencyOf } from './urgency.ts';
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
  return `${topicId} ${at} ${names[at]}`;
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

/** Of two with the same urgency, the one that began first, so that a row does not alternate between them. */
function moreUrgentOf(one: Finding | undefined, other: Finding | undefined): Finding | undefined {
  if (one === undefined || other === undefined) return one ?? other;
  if (one.urgency === other.urgency) return other.since < one.since ? other : one;
  return isMoreUrgent(urgencyOf(other), urgencyOf(one)) ? other : one;
}

/** The scans reach back only as far as a record holds. A new watcher's clocks start late, so its record yields to a more urgent one. */
function openIn({ provisional, other }: Newest): Finding | undefined {
  const state = other?.fields.pod_state;
  const held = other && (state === 'open' || state === 'down') ? findingOf(other) : undefined;
  if (provisional === undefined || provisional.timeMs < (other?.timeMs ?? 0)) return held;
  const newest = findingOf(provisional);
  return held && isMoreUrgent(urgencyOf(held), urgencyOf(newest)) ? held : newest;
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

  /** Finds the workloads that have a verdict. Throws CutShort. */
  async *read(): Sliced<void> {
    yield* this.#scan(false);
    yield* this.readUnfiltered();
  }

  /** A filter by pod or node finds a workload, but its newest record may blame another pod. Throws CutShort. */
  async *readUnfiltered(): Sliced<void> {
    if (this.#scans.selectsParts) yield* this.#scan(true);
  }

  async *#scan(isWhole: boolean): Sliced<void> {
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
    yield* this.#scans.read({ query: CURRENT, period: { sinceMs, untilMs }, isWhole }, take);
    const earlier = { sinceMs: Math.max(0, untilMs - OLD_HOLDS_MS), untilMs: sinceMs };
    yield* this.#scans.read({ query: `${STATES} AND ${OLD_STATES}`, period: earlier, isWhole }, take);
    yield* this.#dropReplaced(earlier);
  }

  /** A newer watcher's record of that time no longer holds, but it has replaced the old `down` before it. */
  async *#dropReplaced(earlier: Period): Sliced<void> {
    for (const [workload, { record }] of [...this.open]) {
      if (record === undefined || record.timeMs >= earlier.untilMs) continue;
      const period = { ...earlier, sinceMs: record.timeMs };
      const query = `${STATES} AND pod_state:(open OR over)`;
      yield* this.#scans.read({ workload, query, period, isWhole: true }, (entry, _records, _at, range) => {
        const newest = this.#newest.get(workload)?.get(sourceKeyOf(entry, range.partition.topicId));
        if (newest?.other === record) delete newest.other;
        return true;
      });
      this.#judge(workload);
    }
  }

  #keep(workload: Workload, key: string, entry: Entry, readLine: () => Line): void {
    const sources = this.#newest.getOrInsertComputed(workload, () => new Map());
    const newest: Newest = sources.get(key) ?? {};
    const slot = readState(entry)[0] === 'provisional' ? 'provisional' : 'other';
    const known = newest[slot];
    if (known ? known.timeMs >= entry.timeMs : !this.#workloads.reserve(RECORD_BYTES)) return;
    newest[slot] = readLine();
    sources.set(copyOf(key), newest);
    this.#judge(workload);
  }

  #judge(workload: Workload): void {
    const sources = [...(this.#newest.get(workload)?.values() ?? [])];
    const finding = sources.map(openIn).reduce(moreUrgentOf, undefined);
    if (finding === undefined) this.open.delete(workload);
    else this.open.set(workload, finding);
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
