// What the watcher has recorded about the states of a workload's pods. A pod that has always worked has no such line.
import { isStuck, STUCK_REPEAT_MS } from '../../contract/pod-states.ts';
import { compareTexts, copyOf } from '../aggregate/aggregator.ts';
import type { CountPlan } from './counter.ts';
import { type Line, POD_ID_FIELD } from './lines.ts';
import type { Scans, Sliced } from './scans.ts';
import { MINUTE_MS, SECOND_MS, sumOf, type Timeline } from './timeline.ts';
import { REPEATS_MIN } from './urgency.ts';
import type { Workload } from './workloads.ts';

export const STATES = 'stream:=event AND level:debug';
/** The line of a stuck pod holds until two of its repeats are missing. */
export const STUCK_HOLDS_MS = 2 * STUCK_REPEAT_MS + 5 * MINUTE_MS;
/** The watcher records a state, and so also a recovery, only when it has lasted this long. */
export const RECORDING_MS = 30 * SECOND_MS;
/** Within this time, a deleted pod has a successor that is recorded as stuck too. */
const REPLACING_MS = RECORDING_MS + MINUTE_MS;
const PODS_MAX = 5000;
const ID_CHARS_MAX = 64;
/** Two lines for each relapse, and room for repeated lines. */
const TURNS_KEPT = 4 * REPEATS_MIN;

interface Turn {
  readonly timeMs: number;
  readonly state: string;
}

interface History extends Turn {
  /** Its latest lines, the oldest first. It has the time and the state of the last one. */
  turns: Turn[];
}

/** A time in which a pod was stuck, and that ended with its deletion. */
interface Spell {
  readonly id: string;
  readonly sinceMs: number;
  readonly untilMs: number;
}

export const sinceMsOf = ({ fields, timeMs }: Line): number =>
  Math.min(Date.parse(fields.since ?? '') || timeMs, timeMs);

export const hasRecentStates = ({ series: { states } }: Workload, timeline: Timeline): boolean =>
  states !== undefined && sumOf(states, timeline.bucketOf(timeline.period.untilMs - STUCK_HOLDS_MS)) > 0;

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
        turns: [],
      });
    const history = this.#byPodId.get(id);
    if (history === undefined) return;
    if (timeMs > history.timeMs) Object.assign(history, { state: copyOf(state), timeMs });
    history.turns.push({ timeMs, state: copyOf(state) });
    history.turns = history.turns.sort((one, other) => one.timeMs - other.timeMs).slice(-TURNS_KEPT);
  }

  /** Of the pods that keep becoming unready, the one that does so most often. It has recovered once it is ready for twice its usual cycle. */
  flappingAt(nowMs: number): Flapping | undefined {
    const found = [...this.#byPodId].flatMap(([id, { state, timeMs, turns }]) => {
      const relapses = turns.filter((one, at) => one.state === 'unready' && !isStuck(turns[at - 1]?.state));
      const first = relapses.at(-REPEATS_MIN);
      if (id === undefined || first === undefined) return [];
      const spanMs = (relapses.at(-1) ?? first).timeMs - first.timeMs;
      return state === 'unready' || (state === 'ready' && nowMs - timeMs <= spanMs) ? { id, spanMs } : [];
    });
    return found.sort((one, other) => one.spanMs - other.spanMs || compareTexts(one.id, other.id))[0];
  }

  /** The newest first. */
  get #abandoned(): Spell[] {
    const spells = [...this.#byPodId].flatMap(([id = '', { state, timeMs, turns }]) => {
      const first = turns[turns.findLastIndex((one) => one.state !== 'deleted' && !isStuck(one.state)) + 1];
      const isAbandoned = state === 'deleted' && first !== undefined && isStuck(first.state);
      return isAbandoned ? { id, sinceMs: first.timeMs - RECORDING_MS, untilMs: timeMs } : [];
    });
    return spells.sort((one, other) => other.sinceMs - one.sinceMs || compareTexts(one.id, other.id));
  }

  /**
   * The history of a pod that is stuck since `ownMs`: when the problem began in the pods that it has replaced, and on how many occasions
   * a pod got stuck. Pods that recovered do not count, because a drain or a reboot of each node affects every pod once.
   */
  before(ownMs: number): { sinceMs: number; occasions: number } {
    let [sinceMs, occasionMs, occasions] = [ownMs, ownMs, 1];
    for (const spell of this.#abandoned) {
      if (spell.untilMs >= sinceMs - MINUTE_MS) sinceMs = Math.min(sinceMs, spell.sinceMs);
      if (spell.sinceMs < occasionMs - MINUTE_MS) [occasionMs, occasions] = [spell.sinceMs, occasions + 1];
    }
    return { sinceMs, occasions };
  }

  /** The pod with the oldest line comes first. One that has replaced a stuck pod is expected to have a stuck successor too. */
  stuckPodIdsAt(nowMs: number): string[] {
    const ids = [...this.#byPodId]
      .sort(([id = '', one], [otherId = '', other]) => one.timeMs - other.timeMs || compareTexts(id, otherId))
      .flatMap(([id, { state }]) => (id && isStuck(state) ? id : []));
    const [last] = this.#abandoned;
    if (ids.length > 0 || last === undefined || nowMs - last.untilMs > REPLACING_MS) return ids;
    return this.before(last.sinceMs).sinceMs < last.sinceMs - MINUTE_MS ? [last.id] : [];
  }

  /** The latest state of this line's pod. */
  of({ fields }: Pick<Line, 'fields'>): string | undefined {
    return this.#byPodId.get(fields[POD_ID_FIELD])?.state;
  }
}
