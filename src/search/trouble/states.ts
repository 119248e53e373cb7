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

interface History {
  /** The latest state, and the time of its line. */
  state: string;
  timeMs: number;
  firstReadyMs: number;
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
      this.#byPodId.set(copyOf(id), { state: '', timeMs: 0, firstReadyMs: Number.POSITIVE_INFINITY });
    const history = this.#byPodId.get(id);
    if (history === undefined) return;
    if (state === 'ready') history.firstReadyMs = Math.min(history.firstReadyMs, timeMs);
    if (timeMs > history.timeMs) Object.assign(history, { state: copyOf(state), timeMs });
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
