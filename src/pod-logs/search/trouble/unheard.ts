// Missing data is not recovery. While a collector is silent, the problems that depend on its lines are examined at the moment when it fell
// silent. Crashes and Kubernetes' warnings depend on the pod that collects Events, and all other problems on the collectors of the nodes.
import { CURRENT_MS, type Unheard } from '../../../common/contract/collectors.ts';
import { grouped } from '../../../common/lib/text.ts';
import { copyOf } from '../aggregate/aggregator.ts';
import type { UnheardTopics } from '../protocol/types.ts';
import type { CountPlan } from './counter.ts';
import { eventsOf, OWN_LINES, STOP_REASONS, stops } from './events.ts';
import { type Finding, isMoreUrgent, urgencyOf } from './rule.ts';
import { CutShort, type Scans, type Sliced } from './scans.ts';
import { STEADY } from './steady.ts';
import { SECOND_MS, sumOf, type Timeline } from './timeline.ts';
import { termOf, type Workload, type Workloads } from './workloads.ts';

/** Silences that begin within the same step are examined together, at its end. A failure outlasts such a pause. */
const STEP_MS = 20 * SECOND_MS;
const MOMENTS_MAX = 12;
/** Pairs of a workload and a silent node. */
const PAIRS_MAX = 50_000;
const PODS_READ = 20;
const NAMES_SHOWN = 10;

interface Silence extends Unheard {
  readonly cluster: UnheardTopics;
  /** The last moment whose lines have arrived. */
  sinceMs: number;
  /** The bucket of the newest line that it has sent of each workload. */
  readonly lastBuckets: Map<Workload, number>;
}

/** Finds the problems of these workloads as they were at that moment. */
export type Examiner = (untilMs: number, workloads: readonly Workload[]) => Sliced<Map<Workload, Finding>>;

const isOfEvents = ({ kind }: Finding): boolean => kind === 'crash' || kind === 'kubernetes';
const isCertain = ({ state }: Silence): boolean => state === 'silent' || state === 'returning';
const keyOf = (of: Unheard['of']): string => (typeof of === 'string' ? of : `node ${of.node}`);
const newestOf = ({ lastBuckets }: Silence): number => Math.max(...new Set(lastBuckets.values()));
/** Otherwise, its newest stored line shows how far it has got. */
const hasKnownStart = ({ state, heardMs }: Silence): boolean => heardMs > 0 && state !== 'returning';
/** How long before a silence a failure may have had its last line. One with longer gaps lasts until a late collector counts as silent. */
const reachMsOf = ({ state }: Silence): number => (state === 'late' ? STEP_MS : STEADY.pauseMsMax);

export class Silences {
  readonly #scans: Scans;
  readonly #timeline: Timeline;
  readonly #workloads: Workloads;
  readonly #all: Silence[] = [];
  readonly #byTopicId = new Map<string, ReadonlyMap<string, Silence>>();
  /** Those that have sent lines which the caller has selected. The caller learns nothing of the others. */
  #seen: Silence[] = [];

  constructor(scans: Scans, timeline: Timeline, workloads: Workloads, unheard: readonly UnheardTopics[]) {
    this.#scans = scans;
    this.#timeline = timeline;
    this.#workloads = workloads;
    for (const cluster of unheard) {
      const own = cluster.collectors.map(
        (one): Silence => ({ ...one, cluster, sinceMs: one.heardMs, lastBuckets: new Map() }),
      );
      const byKey = new Map(own.map((one) => [keyOf(one.of), one]));
      for (const topicId of cluster.topicIds) this.#byTopicId.set(topicId, byKey);
      this.#all.push(...own);
    }
  }

  /** `add` takes the lines that each silent collector has sent. */
  #planOf(
    bucketOf: CountPlan['bucketOf'],
    add: (one: Silence, of: Workload, timeMs: number) => void,
  ): CountPlan {
    const adderOf: CountPlan['adderOf'] = (identity, [stream, node], { partition }) => {
      const byKey = this.#byTopicId.get(partition.topicId);
      const ofNode = node ? (byKey?.get(keyOf({ node })) ?? byKey?.get('nodes')) : undefined;
      const silence = stream === 'event' ? byKey?.get('events') : ofNode;
      const workload = silence && this.#workloads.find(identity);
      return (timeMs) => {
        if (silence && workload) add(silence, workload, timeMs);
      };
    };
    return { fields: ['stream', 'node'], bucketOf, adderOf };
  }

  /** Whether a failure may have ended in the last moments. */
  #hasFailedLately({ series }: Workload): boolean {
    const { untilMs } = this.#timeline.period;
    const from = this.#timeline.bucketOf(untilMs - STEADY.pauseMsMax);
    return [series.errors, series.failedRequests, series.complaints].some(
      (one) => one !== undefined && sumOf(one, from) >= STEADY.linesMin,
    );
  }

  /** Finds what each silent collector has sent, and until when. Throws CutShort. */
  async *survey(): Sliced<void> {
    const timeline = this.#timeline;
    const { all } = this.#workloads;
    // A watcher that this leader has never heard may not exist. Only it records states.
    const withStates = new Set(
      all.flatMap(({ series, partitions }) =>
        series.states
          ? Array.from(partitions, ({ topicId }) => this.#byTopicId.get(topicId)?.get('events'))
          : [],
      ),
    );
    const expected = this.#all.filter((one) => one.of !== 'events' || one.heardMs > 0 || withStates.has(one));
    if (expected.length === 0) return;
    // Quiet nodes are late before each heartbeat, so they cost nothing unless something has just failed.
    const isUsual = expected.every(({ of, state }) => state === 'late' && of !== 'events');
    const wanted = isUsual ? all.filter((one) => this.#hasFailedLately(one)) : all;
    const partitions = new Set(
      wanted.flatMap((one) => [...one.partitions]).filter(({ topicId }) => this.#byTopicId.has(topicId)),
    );
    if (partitions.size === 0) return;
    const fromMs = isUsual ? Math.min(...expected.map(({ sinceMs }) => sinceMs)) - STEP_MS : 0;
    const period = timeline.periodOf(timeline.bucketOf(fromMs), timeline.length - 1);
    let pairs = 0;
    const plan = this.#planOf(timeline.bucketOf, ({ of, state, sinceMs, lastBuckets }, workload, timeMs) => {
      const isOld = timeline.endMsOf(timeline.bucketOf(timeMs)) <= sinceMs - STEP_MS;
      if (isOld && state === 'late' && of !== 'events') return;
      const known = lastBuckets.get(workload);
      if (known === undefined) pairs += 1;
      if (pairs <= PAIRS_MAX) lastBuckets.set(workload, Math.max(known ?? 0, timeline.bucketOf(timeMs)));
    });
    yield* this.#scans.count({ query: '', period, partitions }, plan);
    if (pairs > PAIRS_MAX) throw new CutShort('too many collectors are silent, so choose a namespace');
    const seen = expected.filter(({ lastBuckets }) => lastBuckets.size > 0);
    const open = seen.filter((one) => !hasKnownStart(one));
    for (const [bucket, group] of Map.groupBy(open, newestOf)) {
      for (const one of group) one.sinceMs = Math.max(one.sinceMs, timeline.startMsOf(bucket));
      if (timeline.ageMsOf(timeline.startMsOf(bucket)) <= CURRENT_MS) continue;
      const exact = this.#planOf(
        (timeMs) => timeMs,
        (one, _, timeMs) => {
          if (!hasKnownStart(one)) one.sinceMs = Math.max(one.sinceMs, timeMs);
        },
      );
      yield* this.#scans.count({ query: '', period: timeline.periodOf(bucket, bucket), partitions }, exact);
    }
    this.#seen = seen.filter(({ sinceMs }) => timeline.ageMsOf(sinceMs) > CURRENT_MS);
  }

  /** The silences of the nodes from which the workload's newest lines came. */
  #muting(workload: Workload): Silence[] {
    const last = workload.series.lines?.findLastIndex((count) => count > 0);
    return this.#seen.filter(
      ({ of, lastBuckets }) => of !== 'events' && last !== undefined && lastBuckets.get(workload) === last,
    );
  }

  /** Whether the workload may only seem to have stopped logging. */
  isMuted(workload: Workload): boolean {
    return this.#muting(workload).some(isCertain);
  }

  #mayHide(silence: Silence, workload: Workload, bucket: number, present: Finding | undefined): boolean {
    if (silence.of === 'events') return workload.series.states !== undefined;
    const isOngoing = present !== undefined && present.ended === undefined;
    if (silence.state === 'late' && (isOngoing || !this.#hasFailedLately(workload))) return false;
    const isRecent = this.#timeline.endMsOf(bucket) > silence.sinceMs - reachMsOf(silence);
    return isRecent || (isCertain(silence) && this.#muting(workload).includes(silence));
  }

  /** Whether the problem showed in a pod that this collector reads, and that the Events do not report as removed. */
  async *#dependsOn(silence: Silence, workload: Workload, past: Finding): Sliced<boolean> {
    const { of, sinceMs } = silence;
    if (of === 'events' || isOfEvents(past)) return of === 'events' && isOfEvents(past);
    const isSilence = past.kind === 'silence';
    if (isSilence && !(isCertain(silence) && this.#muting(workload).includes(silence))) return false;
    const terms = [OWN_LINES, past.term ?? [], of === 'nodes' ? [] : termOf('node', of.node)].flat();
    const period = {
      ...this.#timeline.period,
      sinceMs: isSilence ? past.since : sinceMs - reachMsOf(silence),
    };
    const pods = new Set<string | undefined>();
    const adderOf: CountPlan['adderOf'] = (_, [pod]) => {
      return () => {
        if (pods.size < PODS_READ) pods.add(pod ? copyOf(pod) : undefined);
      };
    };
    const plan = { fields: ['pod'], bucketOf: this.#timeline.bucketOf, adderOf };
    yield* this.#scans.count({ workload, query: terms.join(' AND '), period }, plan);
    if (pods.size === 0) return false;
    const events = yield* eventsOf(this.#scans, workload, STOP_REASONS, period);
    return [...pods].some((pod) => !events.some((event) => stops(event, pod)));
  }

  /** Puts the problems that a silent collector hides back into `found`. Throws CutShort. */
  async *hold(found: Map<Workload, Finding>, examine: Examiner): Sliced<void> {
    if (this.#seen.length === 0) return;
    let isInDoubt = false;
    for (const [workload, finding] of found) {
      if (finding.ended !== undefined) continue;
      const muting = finding.kind === 'kubernetes' ? [] : this.#muting(workload);
      const watcher = this.#seen.filter(
        ({ of, lastBuckets }) => of === 'events' && lastBuckets.has(workload),
      );
      const silence = [...(isOfEvents(finding) ? watcher : []), ...muting].find(isCertain);
      if (silence) found.set(workload, { ...finding, silentSince: silence.sinceMs });
      else if (finding.kind === 'silence' && muting.some(({ state }) => state === 'unknown'))
        isInDoubt = found.delete(workload);
    }
    const pairs = this.#seen.flatMap((silence) =>
      [...silence.lastBuckets]
        .filter(([workload, bucket]) => this.#mayHide(silence, workload, bucket, found.get(workload)))
        .map(([workload]) => ({ silence, workload })),
    );
    const byMoment = Map.groupBy(
      pairs,
      ({ silence }) => STEP_MS * (Math.floor(silence.sinceMs / STEP_MS) + 1),
    );
    const moments = [...byMoment].sort(([one], [other]) => other - one);
    for (const [untilMs, group] of moments.slice(0, MOMENTS_MAX)) {
      const then = yield* examine(untilMs, [...new Set(group.map(({ workload }) => workload))]);
      for (const { silence, workload } of group) {
        const past = then.get(workload);
        if (past === undefined || past.ended !== undefined) continue;
        const present = found.get(workload);
        const goesOn = present !== undefined && present.ended === undefined;
        // Time alone must not change the urgency of a problem about which no Event can arrive.
        const isStale = goesOn && isOfEvents(present) && isOfEvents(past) && silence.state !== 'unknown';
        if (goesOn && !isStale && !isMoreUrgent(past, present)) continue;
        if (!(yield* this.#dependsOn(silence, workload, past))) continue;
        // A problem that ended long ago must not return with each new leader. The last Event of a quiet namespace is often
        // a harmless one, such as a single exit, which must not make every list of a new leader incomplete.
        if (silence.state === 'unknown') isInDoubt ||= urgencyOf(past) !== 'none';
        else found.set(workload, isCertain(silence) ? { ...past, silentSince: silence.sinceMs } : past);
      }
    }
    if (moments.length > MOMENTS_MAX)
      throw new CutShort('too many collectors are silent, so choose a namespace');
    if (isInDoubt)
      throw new CutShort('the leader is new, and the collectors may still be sending older lines');
  }

  /** The sentence for `checked`, or null if no collector is known to be silent. */
  get description(): string | null {
    const silent = this.#seen.filter(({ state }) => state === 'silent');
    const parts = Array.from(
      Map.groupBy(silent, ({ cluster }) => cluster),
      ([{ remote, isSilent }, own]) => {
        const name = remote === null ? 'the local cluster' : `the cluster ${remote}`;
        if (isSilent) return name;
        const count = own.filter(({ of }) => typeof of === 'object').length;
        const senders = [
          count > 0 && `${grouped(count)} ${count === 1 ? 'node' : 'nodes'}`,
          own.some(({ of }) => of === 'nodes') && 'the nodes',
          own.some(({ of }) => of === 'events') && 'the Events collector',
        ];
        return `${senders.filter(Boolean).join(' and ')} of ${name}`;
      },
    );
    if (parts.length === 0) return null;
    const more = parts.length > NAMES_SHOWN ? [`${grouped(parts.length - NAMES_SHOWN)} more`] : [];
    const names = [...parts.sort().slice(0, NAMES_SHOWN), ...more].join(', or from ');
    return `Nothing arrives from ${names}, so the rows there show the last known state.`;
  }
}
