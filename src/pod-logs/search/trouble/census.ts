// Counts each workload's lines from the index. The summaries give levels and Events for the whole history. Statuses and words need
// columns, so those are counted for the recent time, and for the history only where that shows failures.
import type { SearchTrouble } from '../../../common/contract/trouble.ts';
import { compareTexts, copyOf } from '../aggregate/aggregator.ts';
import type { CountPlan } from './counter.ts';
import { CRASHES, LISTED_PROBLEMS, ROLLOUTS } from './events.ts';
import { COMPLAINTS, complaintsFromOf } from './floods.ts';
import { mayFailRequests, REQUEST_STATUS_FIELDS, requestsFromOf, statusAt } from './requests.ts';
import type { Scans, Sliced } from './scans.ts';
import { STEADY } from './steady.ts';
import { sumOf, type Timeline } from './timeline.ts';
import { namesOf, type Signal, type Workload, type Workloads } from './workloads.ts';

const MARKS_MAX = { workloads: 200, times: 100 } as const;

function signalsOf(isEvent: boolean, level: string | null): Signal[] {
  if (level === 'error' || level === 'fatal') return isEvent ? ['crashes'] : ['lines', 'errors'];
  if (isEvent) return level === 'debug' ? ['states'] : [];
  return level === null || level === 'warn' ? ['lines', 'unclear'] : ['lines'];
}

export class Census {
  readonly #scans: Scans;
  readonly #timeline: Timeline;
  readonly #workloads: Workloads;
  /** The first bucket in which every workload's requests are counted, and the same for complaints. */
  readonly #requestsFrom: number;
  readonly #complaintsFrom: number;
  readonly #marks = { crash: new Map<Workload, Set<number>>(), rollout: new Map<Workload, Set<number>>() };
  readonly totals = { lines: 0, events: 0, newestMs: 0 };

  constructor(scans: Scans, timeline: Timeline, workloads: Workloads) {
    this.#scans = scans;
    this.#timeline = timeline;
    this.#workloads = workloads;
    this.#requestsFrom = requestsFromOf(timeline);
    this.#complaintsFrom = complaintsFromOf(timeline);
  }

  /** It finds the workloads, so it comes first. */
  countLevels(): Sliced<void> {
    const workloads = this.#workloads;
    const { history, bucketOf } = this.#timeline;
    const adderOf: CountPlan['adderOf'] = (identity, [stream, level = null, kind], range) => {
      const isEvent = stream === 'event';
      const signals = signalsOf(isEvent, level);
      const workload =
        workloads.find(identity) ??
        workloads.add(identity, signals.length > 0 && (isEvent || signals.includes('errors')));
      workload?.partitions.add(range.partition);
      if (workload && kind) workload.kind ??= copyOf(kind);
      const add = workloads.adderOf(workload, signals);
      return (timeMs, count) => {
        if (!signals.includes('states')) this.totals[isEvent ? 'events' : 'lines'] += count;
        if (!isEvent) this.totals.newestMs = Math.max(this.totals.newestMs, timeMs);
        add(timeMs, count, 0);
      };
    };
    const plan = { fields: ['stream', 'level', 'workload_kind'], bucketOf, adderOf };
    return this.#scans.count({ query: '', period: history }, plan);
  }

  get #requestsPlan(): CountPlan {
    const adderOf: CountPlan['adderOf'] = (identity, statuses) => {
      const at = statusAt(statuses);
      const workload = at < 0 ? undefined : this.#workloads.find(identity);
      const isFailed = statuses[at]?.startsWith('5');
      if (isFailed) workload?.statusFields.add(REQUEST_STATUS_FIELDS[at] as string);
      return this.#workloads.adderOf(workload, isFailed ? ['requests', 'failedRequests'] : ['requests']);
    };
    return { fields: REQUEST_STATUS_FIELDS, needsField: true, bucketOf: this.#timeline.bucketOf, adderOf };
  }

  get #complaintsPlan(): CountPlan {
    const adderOf: CountPlan['adderOf'] = (identity) =>
      this.#workloads.adderOf(this.#workloads.find(identity), ['complaints']);
    return { fields: [], bucketOf: this.#timeline.bucketOf, adderOf };
  }

  async *countRecent(): Sliced<void> {
    const timeline = this.#timeline;
    const periodFrom = (bucket: number) => timeline.periodOf(bucket, timeline.length - 1);
    yield* this.#scans.count({ query: '', period: periodFrom(this.#requestsFrom) }, this.#requestsPlan);
    const mayComplain = ({ series: { unclear } }: Workload): boolean =>
      unclear !== undefined && sumOf(unclear, this.#complaintsFrom) >= STEADY.youngBucketsMin;
    const partitions = new Set(this.#workloads.all.filter(mayComplain).flatMap((one) => [...one.partitions]));
    const period = periodFrom(this.#complaintsFrom);
    yield* this.#scans.count({ ...COMPLAINTS, period, partitions }, this.#complaintsPlan);
  }

  /** Whether steady 5xx are usual shows only in a workload's earlier requests. */
  async *countEarlier(): Sliced<void> {
    const timeline = this.#timeline;
    const period = timeline.periodOf(0, this.#requestsFrom - 1);
    for (const workload of this.#workloads.all)
      if (mayFailRequests(workload, timeline, this.#requestsFrom))
        yield* this.#scans.count({ query: '', workload, period }, this.#requestsPlan);
  }

  /** A drain gives many workloads a record. One count for all of them saves reading the records of each. */
  countProblems(): Sliced<void> {
    const { period, bucketOf } = this.#timeline;
    const likely = this.#workloads.all.filter(({ series }) => series.states || this.#scans.selectsParts);
    const partitions = new Set(likely.flatMap((one) => [...one.partitions]));
    const adderOf: CountPlan['adderOf'] = (identity) =>
      this.#workloads.adderOf(this.#workloads.find(identity), ['problems']);
    const wanted = { query: LISTED_PROBLEMS, period, partitions, isWhole: true };
    return this.#scans.count(wanted, { fields: [], bucketOf, adderOf });
  }

  /** Finds the times of the period's crashes and rollouts. */
  async *countMarks(): Sliced<void> {
    if (this.totals.events === 0) return;
    const adderOf: CountPlan['adderOf'] = (identity, [level]) => {
      const marks = this.#marks[level === 'info' ? 'rollout' : 'crash'];
      const workload = this.#workloads.find(identity);
      if (workload && !marks.has(workload) && marks.size < MARKS_MAX.workloads)
        marks.set(workload, new Set());
      const times = workload && marks.get(workload);
      return (timeMs) => {
        if (times && times.add(timeMs).size > MARKS_MAX.times) times.delete(Math.min(...times));
      };
    };
    const wanted = { query: `${CRASHES} OR ${ROLLOUTS}`, period: this.#timeline.period };
    yield* this.#scans.count(wanted, { fields: ['level'], bucketOf: (timeMs) => timeMs, adderOf });
  }

  get marks(): SearchTrouble['events'] {
    return (['crash', 'rollout'] as const).flatMap((kind) =>
      Array.from(this.#marks[kind], ([workload, times]) => ({
        kind,
        ...namesOf(this.#workloads.shown(workload)),
        times: [...times].sort((one, other) => one - other),
      })).sort((one, other) => compareTexts(JSON.stringify(one), JSON.stringify(other))),
    );
  }
}
