// The output `trouble`: one row for each workload that is broken. It reads the watcher's verdicts first, because alerts depend on them.
// It then counts all lines from the index, lets the rules pick suspects from those counts, and reads a few lines of each suspect. Each of
// these steps has a share of the remaining time, so an answer that is cut short still has causes.
import {
  atLeast,
  TROUBLE_PARAMETERS,
  TROUBLE_UNKNOWN,
  type TroubleRow,
} from '../../../common/contract/trouble.ts';
import { grouped } from '../../../common/lib/text.ts';
import type { Aggregation, Collector, OutputOf, SearchRequest, Slice } from '../protocol/types.ts';
import type { WalkParts } from '../scan/walk.ts';
import type { Cause } from './cause.ts';
import { Census } from './census.ts';
import { ROLLOUTS } from './events.ts';
import { complaints, errors } from './floods.ts';
import { limitedOf } from './limits.ts';
import type { Line } from './lines.ts';
import { ranked, rankOf } from './ranking.ts';
import { failedRequests } from './requests.ts';
import { type Finding, isMoreUrgent, SAME_TROUBLE_MS, type Suspicion, urgencyOf } from './rule.ts';
import { explanationOf } from './runs.ts';
import { CutShort, Scans, type Sliced } from './scans.ts';
import { silence } from './silence.ts';
import { HOUR_MS, MINUTE_MS, SECOND_MS, Timeline } from './timeline.ts';
import { Silences } from './unheard.ts';
import { failedUpstreams } from './upstreams.ts';
import { endedProblems, Verdicts } from './verdicts.ts';
import { namesOf, selectorOf, type Workload, Workloads } from './workloads.ts';

/** The worst first. A workload's row is its open verdict or its first finding that goes on, unless a later one is more urgent. */
const RULES = [endedProblems, failedUpstreams, failedRequests, errors, complaints];
/** The share of the time by which each step must have ended. */
const DEADLINES = { verdicts: 1, levels: 0.4, recent: 0.6, earlier: 0.7, causes: 0.9, lines: 1 } as const;
const LAG_MS_MAX = MINUTE_MS;
/** Of the time that is left, a workload may take this share before the others have had their turn. */
const TURN_SHARE = 0.25;
const ROLLOUT_BEFORE_MS = 30 * MINUTE_MS;
/** After so long without any line, the collectors may be what is broken. */
const STALE_MS = 10 * MINUTE_MS;

type Found = Finding & Pick<TroubleRow, 'rollout' | 'limited'>;

const counted = (count: number, noun: string): string => `${grouped(count)} ${noun}${count === 1 ? '' : 's'}`;

/** Of two findings that go on, the one that the row shows. `later` comes from a later rule. */
function chosenOf(first: Finding, later: Finding): Finding {
  const urgency = urgencyOf(later);
  if (first.mayBeKnown && urgency !== 'none')
    return urgency === 'warning' && later.since < first.since + SAME_TROUBLE_MS ? first : later;
  // The errors of a crash loop must not alert before the loop does. Those that began well before it have alerted already.
  const afterMs = later.since - first.since;
  const isOfLoop = first.kind === 'crash' && later.kind === 'errors';
  if (isOfLoop && afterMs > -MINUTE_MS && afterMs < SAME_TROUBLE_MS) return first;
  return isMoreUrgent(later, first) ? later : first;
}

/** Whether this suspicion cannot replace the finding. */
function isFinal(finding: Finding, { mayBeCritical }: Suspicion): boolean {
  if (finding.ended !== undefined || finding.mayBeKnown) return false;
  return !isMoreUrgent({ urgency: mayBeCritical ? 'critical' : 'warning' }, finding);
}

export class TroubleSearch implements Collector {
  readonly #output: OutputOf<'trouble'>;
  readonly #timeline: Timeline;
  readonly #scans: Scans;
  readonly #workloads: Workloads;
  readonly #verdicts: Verdicts;
  readonly #census: Census;
  readonly #silences: Silences;
  /** Makes a search of these workloads at an earlier moment. */
  readonly #earlier: (untilMs: number, workloads: readonly Workload[]) => TroubleSearch;
  /** Set in such a search. */
  readonly #only: readonly Workload[] | undefined;
  /** The time of which the steps have shares, by `performance.now()`. It begins again when the verdicts are read. */
  #startMs = performance.now();
  readonly #endMs: number;
  readonly #work = this.#search();
  readonly #found = new Map<Workload, Found>();
  /** By the record of a verdict. */
  readonly #explanations = new Map<Line, Partial<Cause>>();
  /** Why rows or causes may be missing. */
  readonly #gaps = new Set<string>();
  /** Whether the counts on which all rows rest are complete. */
  #isCounted = false;
  /** The suspects whose lines have not all been read. */
  readonly #unexamined = new Set<Workload>();
  /** How far the levels were counted. */
  #positions: Slice['positions'];
  #isDone = false;

  /** Throws LoggerError: invalid-query. */
  constructor(
    partitions: readonly WalkParts[],
    request: SearchRequest,
    output: OutputOf<'trouble'>,
    roomBytes: () => number,
    only?: readonly Workload[],
  ) {
    this.#only = only;
    this.#output = output;
    this.#endMs = this.#startMs + output.timeoutMs;
    this.#timeline = new Timeline(output.period);
    this.#scans = new Scans(partitions, request);
    this.#workloads = new Workloads(this.#timeline, roomBytes, this.#scans.selectsCluster);
    this.#verdicts = new Verdicts(this.#scans, this.#workloads, output.period);
    this.#census = new Census(this.#scans, this.#timeline, this.#workloads);
    this.#silences = new Silences(this.#scans, this.#timeline, this.#workloads, output.unheard ?? []);
    this.#earlier = (untilMs, workloads) => {
      const states = new Set(workloads.flatMap((one) => [...one.partitions]));
      const own = partitions.filter(({ range }) => states.has(range.partition));
      const period = { sinceMs: untilMs - TROUBLE_PARAMETERS.periodMs, untilMs };
      const timeoutMs = this.#scans.deadlineMs - performance.now();
      const leftBytes = (): number => roomBytes() - this.#workloads.sizeBytes;
      return new TroubleSearch(
        own,
        request,
        { ...output, period, timeoutMs, unheard: [] },
        leftBytes,
        workloads,
      );
    };
  }

  async next(isOver: () => boolean): Promise<Omit<Slice, 'readBytes'>> {
    this.#scans.isOver = isOver;
    this.#isDone = (await this.#work.next()).done === true;
    return { hits: [], isDone: this.#isDone, ...(this.#positions && { positions: this.#positions }) };
  }

  /** Returns why the work was cut short, or null. */
  async *#attempt(deadline: number, work: Sliced<void>): Sliced<string | null> {
    this.#scans.deadlineMs = this.#startMs + deadline * (this.#endMs - this.#startMs);
    try {
      yield* work;
      return null;
    } catch (error) {
      if (!(error instanceof CutShort)) throw error;
      return error.message;
    }
  }

  async *#step(deadline: number, work: Sliced<void>): Sliced<void> {
    const gap = yield* this.#attempt(deadline, work);
    if (gap !== null) this.#gaps.add(gap);
  }

  /** The deadline of a step that must leave most of the remaining time to the others. */
  get #turn(): number {
    const used = (performance.now() - this.#startMs) / (this.#endMs - this.#startMs);
    return used + TURN_SHARE * (DEADLINES.lines - used);
  }

  /** A filter by pod or node finds a workload, but its newest record may blame another pod. */
  async *#readUnfiltered(deadline: number): Sliced<void> {
    if (this.#scans.selectsParts) yield* this.#step(deadline, this.#verdicts.read(true));
  }

  async *#search(): Sliced<void> {
    yield* this.#step(DEADLINES.verdicts, this.#verdicts.read(false));
    yield* this.#readUnfiltered(DEADLINES.verdicts);
    this.#startMs = Math.min(performance.now(), this.#endMs);
    yield* this.#step(DEADLINES.levels, this.#census.countLevels());
    this.#positions = this.#scans.positions;
    if (this.#only === undefined) this.#timeline.lagMs = Math.min(this.#quietMs, LAG_MS_MAX);
    // Lines that were not counted would look like silence.
    const knowsSilence = this.#gaps.size === 0 && !this.#workloads.hasOverflowed;
    yield* this.#readUnfiltered(DEADLINES.recent);
    yield* this.#step(DEADLINES.recent, this.#census.countRecent());
    yield* this.#step(DEADLINES.earlier, this.#census.countEarlier());
    this.#isCounted = this.#gaps.size === 0 && !this.#workloads.hasOverflowed;
    yield* this.#step(DEADLINES.earlier, this.#census.countProblems());
    yield* this.#step(DEADLINES.earlier, this.#silences.survey());
    const suspects = yield* this.#suspects(knowsSilence);
    if (suspects.splice(TROUBLE_PARAMETERS.limit.max).length > 0 || this.#workloads.hasOverflowed)
      this.#gaps.add('there are too many workloads, so choose a namespace');
    if (this.#only === undefined) yield* this.#explainAll(this.#turn);
    const slow = [];
    for (const suspect of suspects) {
      const turn = suspect === suspects.at(-1) ? DEADLINES.lines : this.#turn;
      if (yield* this.#attempt(turn, this.#examine(suspect.workload, suspect.suspicions))) slow.push(suspect);
    }
    for (const { workload, suspicions } of slow)
      yield* this.#step(DEADLINES.lines, this.#examine(workload, suspicions));
    if (this.#only !== undefined) return;
    yield* this.#step(DEADLINES.lines, this.#silences.hold(this.#found, this.#foundAt.bind(this)));
    yield* this.#step(DEADLINES.lines, this.#addLimited());
    yield* this.#step(DEADLINES.lines, this.#census.countMarks());
    yield* this.#explainAll(DEADLINES.causes);
  }

  /** A limit never takes the place of other trouble. */
  async *#addLimited(): Sliced<void> {
    for (const [workload, finding] of yield* limitedOf(this.#scans, this.#workloads, this.#timeline))
      this.#found.set(workload, { ...(this.#found.get(workload) ?? finding), limited: true });
  }

  /** The most urgent first. These rows have a cause already, so the list is complete without a better one. */
  async *#explainAll(deadline: number): Sliced<void> {
    for (const [workload, { record }] of ranked(this.#found))
      if (record !== undefined && !this.#explanations.has(record))
        yield* this.#attempt(Math.min(deadline, this.#turn), this.#explain(workload, record));
  }

  async *#explain(workload: Workload, record: Line): Sliced<void> {
    const { untilMs } = this.#timeline.period;
    this.#explanations.set(record, yield* explanationOf(this.#scans, workload, record, untilMs));
  }

  async *#foundAt(untilMs: number, workloads: readonly Workload[]): Sliced<Map<Workload, Found>> {
    const earlier = this.#earlier(untilMs, workloads);
    earlier.#scans.isOver = () => this.#scans.isOver();
    yield* earlier.#work;
    const [gap] = earlier.#gaps;
    if (gap !== undefined) throw new CutShort(gap);
    const entries = Array.from(earlier.#found, ([one, found]) => [this.#workloads.find(one), found] as const);
    return new Map(entries.flatMap(([one, found]) => (one ? [[one, found]] : [])));
  }

  /** The worst first, and those whose trouble has ended last. What their counts show is found at once. */
  async *#suspects(knowsSilence: boolean): Sliced<{ workload: Workload; suspicions: Suspicion[] }[]> {
    const suspects = [];
    const only = this.#only && new Set(this.#only.map((one) => this.#workloads.find(one)));
    const namespaces = Map.groupBy(
      this.#workloads.all,
      ({ cluster, namespace }) => `${cluster} ${namespace}`,
    );
    for (const neighbours of namespaces.values())
      for (const workload of neighbours) {
        if (only?.has(workload) === false) continue;
        const verdict = this.#verdicts.open.get(workload);
        const all = RULES.map((rule) => rule(workload, this.#timeline));
        if (knowsSilence && !this.#silences.isMuted(workload))
          all.push(silence(workload, this.#timeline, neighbours));
        const suspicions = all.filter((one) => one !== null);
        const [draft] = suspicions
          .flatMap((one) => one.draft ?? [])
          .sort((one, other) => rankOf(one) - rankOf(other));
        const known = verdict ?? draft;
        if (known !== undefined) this.#found.set(workload, known);
        const rank = all.findIndex(
          (one) => one !== null && !one.isUnlikely && one.draft?.ended === undefined,
        );
        if (suspicions.length > 0 || verdict !== undefined) {
          suspects.push({ workload, suspicions, rank: rank < 0 ? all.length : rank });
          this.#unexamined.add(workload);
        }
        if (this.#scans.isOver()) yield;
      }
    return suspects.sort((one, other) => one.rank - other.rank);
  }

  async *#examine(workload: Workload, suspicions: readonly Suspicion[]): Sliced<void> {
    let worst: Finding | null = this.#verdicts.open.get(workload) ?? null;
    // A second attempt overwrites the row of the first, and may be cut short too.
    this.#unexamined.add(workload);
    for (const suspicion of suspicions) {
      if (worst !== null && isFinal(worst, suspicion)) continue;
      const finding: Finding | null = yield* suspicion.examine(this.#scans, worst !== null);
      if (finding === null) continue;
      if (finding.ended === undefined) {
        worst = worst === null || worst.ended !== undefined ? finding : chosenOf(worst, finding);
        // The later rules may be cut short.
        this.#found.set(workload, worst);
      } else if (finding.ended >= this.#timeline.period.sinceMs) worst ??= finding;
    }
    this.#unexamined.delete(workload);
    if (worst === null) {
      this.#found.delete(workload);
      return;
    }
    this.#found.set(workload, worst);
    if (workload.field === 'pod') return;
    // The first line of a flood may be one of the usual errors, from just before the rollout.
    const blurMs = worst.kind === 'errors' || worst.kind === 'requests' ? MINUTE_MS : SECOND_MS;
    const untilMs = Math.min(worst.since + blurMs, this.#timeline.period.untilMs);
    const period = { sinceMs: worst.since - ROLLOUT_BEFORE_MS, untilMs };
    const rollouts = yield* this.#scans.timesOf({ workload, query: ROLLOUTS, period, isWhole: true });
    if (rollouts !== null) this.#found.set(workload, { ...worst, rollout: rollouts.lastMs });
  }

  #rowOf(workload: Workload, { term, severity: _, mayBeKnown: __, record, ...finding }: Found): TroubleRow {
    const shown = this.#workloads.shown(workload);
    const { period } = this.#timeline;
    const isExact = record !== undefined;
    const orEarlier = !isExact && this.#timeline.bucketOf(finding.since) === 0;
    const partial = !isExact && (!this.#isCounted || this.#unexamined.has(workload));
    return {
      ...namesOf(shown),
      ...finding,
      ...(partial && { partial, problem: finding.problem.replace(/^\d/, 'at least $&') }),
      urgency: finding.ended === undefined ? urgencyOf(finding) : 'none',
      orEarlier,
      // The older lines are the ones that a search misses when it is cut short.
      new: (isExact || this.#isComplete) && !orEarlier && finding.since >= period.sinceMs,
      query: term === undefined ? selectorOf(shown) : `${selectorOf(shown)} AND ${term}`,
    };
  }

  /** A search can end at any point, also before it has picked its suspects. */
  get #rows(): Map<Workload, Found> {
    const rows = new Map<Workload, Found>();
    for (const [workload, found] of [...this.#verdicts.open, ...this.#found])
      rows.set(workload, { ...found, ...(found.record && this.#explanations.get(found.record)) });
    return rows;
  }

  get #isComplete(): boolean {
    return this.#isDone && this.#gaps.size === 0;
  }

  /** The time since the newest line; 0 without any. */
  get #quietMs(): number {
    const timeline = this.#timeline;
    const { lines, newestMs } = this.#census.totals;
    return lines === 0 ? 0 : timeline.ageMsOf(timeline.endMsOf(timeline.bucketOf(newestMs)));
  }

  get #title(): string {
    const rows = [...this.#rows.values()];
    const ended = rows.filter((one) => one.ended !== undefined).length;
    const ongoing = rows.length - ended;
    const earlier = ended === 0 ? '' : ` now, ${grouped(ended)} earlier`;
    const found = `${counted(ongoing, 'workload')} in trouble${earlier}`;
    if (ongoing > 0) return this.#isComplete ? found : atLeast(found);
    if (!this.#isComplete) return TROUBLE_UNKNOWN;
    if (this.#quietMs >= STALE_MS) return 'No recent lines to check';
    // Events have a collector of their own, so they can arrive while those of the nodes are broken.
    if (this.#census.totals.lines === 0) return 'No lines to check';
    if (this.#silences.description !== null) return 'No known trouble, but lines are missing';
    return ended > 0 ? `No workload in trouble${earlier}` : 'No trouble found';
  }

  get #checked(): string {
    const timeline = this.#timeline;
    const { lines, events } = this.#census.totals;
    const named = this.#workloads.all.filter(({ name }) => name !== null);
    const namespaces = new Set(named.flatMap(({ namespace }) => namespace ?? [])).size;
    const hours = Math.floor(timeline.ageMsOf(timeline.history.sinceMs) / HOUR_MS);
    const sentences = [
      `Checked ${counted(named.length, 'workload')} in ${counted(namespaces, 'namespace')} for crashes, Kubernetes warnings, 5xx, floods of errors and silence: ${counted(lines, 'line')} and ${counted(events, 'Event')} from ${grouped(hours)} hours.`,
    ];
    const { description } = this.#silences;
    if (description !== null) sentences.push(description);
    if (!this.#isComplete) {
      const why = [...this.#gaps].join('; ') || 'time ran out';
      return `${sentences.join(' ')} Rows and causes may be missing: ${why}.`;
    }
    if (this.#found.values().some(({ record }) => record && !this.#explanations.has(record)))
      sentences.push(
        'Some causes are only the message from Kubernetes, because their lines could not be read in time.',
      );
    const quietMs = this.#quietMs;
    if (quietMs >= STALE_MS)
      sentences.push(`No line has arrived for ${counted(Math.floor(quietMs / MINUTE_MS), 'minute')}.`);
    if (lines > 0 && events === 0) sentences.push('Crashes show only if Events are collected.');
    return sentences.join(' ');
  }

  aggregation(): Aggregation {
    const rows = ranked(this.#rows);
    const { lines, events } = this.#census.totals;
    return {
      trouble: rows.slice(0, this.#output.limit).map(([workload, found]) => this.#rowOf(workload, found)),
      troubleCount: rows.length,
      title: this.#title,
      checked: this.#checked,
      events: this.#census.marks,
      matches: lines + events,
      complete: this.#isComplete,
    };
  }
}
