// Counts each workload's lines from the index. The summaries give levels and Events for the whole history. Statuses and words need
// columns, so those are counted for the recent time, and for the history only where that shows failures.
import type { SearchTrouble } from '../../contract/trouble.ts';
import { compareTexts, copyOf } from '../aggregate/aggregator.ts';
import { STATUS_FIELDS } from '../filter/patterns.ts';
import { COMPLAINTS } from './cause.ts';
import type { CountPlan } from './counter.ts';
import { CRASHES, ROLLOUTS } from './events.ts';
import { HIGH_SHARE, RISEN, UNPARSED_5XX_SHARE } from './floods.ts';
import type { Scans, Sliced } from './scans.ts';
import { HOUR_MS, MINUTE_MS, sumOf, type Timeline } from './timeline.ts';
import { namesOf, type Signal, type Workload, type Workloads } from './workloads.ts';

const COMPLAINTS_MS = 15 * MINUTE_MS;
/** A failure that has just begun has a high share only in the last moments. */
const LAST_MOMENTS_MS = MINUTE_MS;
const MARKS_MAX = { workloads: 200, times: 100 } as const;

function signalsOf(isEvent: boolean, level: string | null): Signal[] {
  if (level === 'error' || level === 'fatal') return isEvent ? ['crashes'] : ['lines', 'errors'];
  if (isEvent && level === 'debug') return ['states'];
  if (isEvent) return level === 'warn' ? ['warnings'] : [];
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
    const { sinceMs, untilMs } = timeline.period;
    this.#requestsFrom = timeline.bucketOf(Math.min(sinceMs, untilMs - HOUR_MS));
    this.#complaintsFrom = timeline.bucketOf(untilMs - COMPLAINTS_MS);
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
        this.totals[isEvent ? 'events' : 'lines'] += count;
        if (!isEvent) this.totals.newestMs = Math.max(this.totals.newestMs, timeMs);
        add(timeMs, count, 0);
      };
    };
    const plan = { fields: ['stream', 'level', 'workload_kind'], bucketOf, adderOf };
    return this.#scans.count({ query: '', period: history }, plan);
  }

  get #requestsPlan(): CountPlan {
    const adderOf: CountPlan['adderOf'] = (identity, statuses) => {
      const at = statuses.findIndex((status) => status !== null && /^[1-5]\d\d$/.test(status));
      const workload = at < 0 ? undefined : this.#workloads.find(identity);
      const isFailed = statuses[at]?.startsWith('5');
      if (isFailed) workload?.statusFields.add(STATUS_FIELDS[at] as string);
      return this.#workloads.adderOf(workload, isFailed ? ['requests', 'failedRequests'] : ['requests']);
    };
    return { fields: STATUS_FIELDS, needsField: true, bucketOf: this.#timeline.bucketOf, adderOf };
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
    const starts = [this.#complaintsFrom, timeline.bucketOf(timeline.period.untilMs - LAST_MOMENTS_MS)];
    const mayComplain = (workload: Workload): boolean =>
      starts.some((first) => shareOf(workload, 'unclear', 'lines', first) >= HIGH_SHARE.lines);
    const partitions = new Set(this.#workloads.all.filter(mayComplain).flatMap((one) => [...one.partitions]));
    const period = periodFrom(this.#complaintsFrom);
    yield* this.#scans.count({ query: COMPLAINTS, period, partitions }, this.#complaintsPlan);
  }

  async *countEarlier(): Sliced<void> {
    for (const workload of this.#workloads.all) {
      const before = (bucket: number) => ({ workload, period: this.#timeline.periodOf(0, bucket - 1) });
      if (shareOf(workload, 'failedRequests', 'requests', this.#requestsFrom) >= 2 * RISEN.share)
        yield* this.#scans.count({ query: '', ...before(this.#requestsFrom) }, this.#requestsPlan);
      if (shareOf(workload, 'complaints', 'lines', this.#complaintsFrom) >= UNPARSED_5XX_SHARE)
        yield* this.#scans.count(
          { query: COMPLAINTS, ...before(this.#complaintsFrom) },
          this.#complaintsPlan,
        );
    }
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

/** From the bucket `first` on. */
function shareOf({ series }: Workload, part: Signal, whole: Signal, first: number): number {
  return series[part] && series[whole]
    ? sumOf(series[part], first) / Math.max(1, sumOf(series[whole], first))
    : 0;
}
