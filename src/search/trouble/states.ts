// What the watcher has recorded about the states of a workload's pods. A pod that has always worked has no such line.
import { isStuck, STUCK_REPEAT_MS } from '../../contract/pod-states.ts';
import { compareTexts, copyOf } from '../aggregate/aggregator.ts';
import type { CountPlan } from './counter.ts';
import { type Line, POD_ID_FIELD } from './lines.ts';
import type { Scans, Sliced } from './scans.ts';
import { MINUTE_MS, type Timeline } from './timeline.ts';
import type { Workload } from './workloads.ts';

export const STATES = 'stream:=event AND level:debug';
/** The line of a stuck pod holds until two of its repeats are missing. */
export const STUCK_HOLDS_MS = 2 * STUCK_REPEAT_MS + 5 * MINUTE_MS;
const PODS_MAX = 5000;
const ID_CHARS_MAX = 64;
/** A pod that becomes unready so many times has not recovered in between. */
const RELAPSES = 3;
/** Two lines for each relapse, and room for repeated lines. */
const TURNS_KEPT = 4 * RELAPSES;

interface History {
  /** The latest state, and the time of its line. */
  state: string;
  timeMs: number;
  firstReadyMs: number;
  /** Its latest lines with the state `ready` or `unready`, the oldest first. */
  turns: { readonly timeMs: number; readonly isReady: boolean }[];
}

export interface Flapping {
  readonly id: string;
  /** From the first to the last of its latest relapses. */
  readonly spanMs: number;
}

export class States {
  readonly #byPodId = new Map<string | undefined, History>();

  /** Of the lines since `sinceMs`. Throws CutShort. */
  static async *read(scans: Scans, workload: Workload, timeline: Timeline, sinceMs: number): Sliced<States> {
    const states = new States();
    if (workload.series.states === undefined) return states;
    const plan: CountPlan = {
      fields: [POD_ID_FIELD, 'pod_state'],
      bucketOf: (timeMs) => timeMs,
      adderOf:
        (_, [id, state]) =>
        (timeMs) => {
          if (id && state && id.length + state.length <= ID_CHARS_MAX) states.#add(id, state, timeMs);
        },
    };
    const period = { ...timeline.period, sinceMs };
    yield* scans.count({ workload, query: STATES, period, isWhole: true }, plan);
    return states;
  }

  #add(id: string, state: string, timeMs: number): void {
    if (!this.#byPodId.has(id) && this.#byPodId.size < PODS_MAX)
      this.#byPodId.set(copyOf(id), {
        state: '',
        timeMs: 0,
        firstReadyMs: Number.POSITIVE_INFINITY,
        turns: [],
      });
    const history = this.#byPodId.get(id);
    if (history === undefined) return;
    if (state === 'ready') history.firstReadyMs = Math.min(history.firstReadyMs, timeMs);
    if (timeMs > history.timeMs) Object.assign(history, { state: copyOf(state), timeMs });
    if (state !== 'ready' && state !== 'unready') return;
    history.turns.push({ timeMs, isReady: state === 'ready' });
    history.turns = history.turns.sort((one, other) => one.timeMs - other.timeMs).slice(-TURNS_KEPT);
  }

  /** Of the pods that keep becoming unready, the one that does so most often. It has recovered once it is ready for twice its usual cycle. */
  flappingAt(nowMs: number): Flapping | undefined {
    const found = [...this.#byPodId].flatMap(([id, { state, timeMs, turns }]) => {
      const relapses = turns.filter(({ isReady }, at) => !isReady && (turns[at - 1]?.isReady ?? true));
      const first = relapses.at(-RELAPSES);
      if (id === undefined || first === undefined) return [];
      const spanMs = (relapses.at(-1) ?? first).timeMs - first.timeMs;
      return state === 'unready' || (state === 'ready' && nowMs - timeMs <= spanMs) ? { id, spanMs } : [];
    });
    return found.sort((one, other) => one.spanMs - other.spanMs || compareTexts(one.id, other.id))[0];
  }

  /** The pod with the oldest line comes first. */
  get stuckPodIds(): string[] {
    return [...this.#byPodId]
      .sort(([id = '', one], [otherId = '', other]) => one.timeMs - other.timeMs || compareTexts(id, otherId))
      .flatMap(([id, { state }]) => (id && isStuck(state) ? id : []));
  }

  /** The latest state of this line's pod. */
  of({ fields }: Pick<Line, 'fields'>): string | undefined {
    return this.#byPodId.get(fields[POD_ID_FIELD])?.state;
  }

  /** Whether its pod is deleted, or has been ready since. That proves nothing of a pod that was also ready between earlier failures. */
  isOver({ fields, timeMs }: Pick<Line, 'fields' | 'timeMs'>): boolean {
    const history = this.#byPodId.get(fields[POD_ID_FIELD]);
    return history?.state === 'deleted' || (history?.state === 'ready' && history.firstReadyMs > timeMs);
  }
}
