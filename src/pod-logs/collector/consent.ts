// Decides whether a container's lines may be read. They wait while it is unknown whether their pod has opted out.
import { OPT_OUT, type PodAttributes } from '../shipping/pod-source.ts';
import type { Handover } from './handover.ts';
import type { Pods } from './pods.ts';
import type { SavedPosition } from './queue.ts';
import type { Names } from './source.ts';

/**
 * `unnamed` means that the pod was deleted before the API could name it. Its lines are given up, with a notice.
 * `missed` means the same for a pod whose earlier lines a former collector may have sent.
 */
export type Verdict = PodAttributes | 'wait' | 'unnamed' | 'missed';

export const NO_ATTRIBUTES: PodAttributes = {};
export const OPTED_OUT: PodAttributes = { [OPT_OUT]: 'false' };
/** A hung watch is replaced within this time, and then reports a deleted pod. The kubelet retries a mirror pod within it too. */
const ABSENT_WAIT_MS = 120_000;
/** If the API needs longer after a start without positions, a pod that it lacks may have been deleted since. */
const FIRST_ANSWER_MS = 30_000;
/** The directory of a static pod has the hash of its manifest, where that of any other pod has a UUID. */
const MANIFEST_HASH = /^[0-9a-f]{32}$/;

export class Consent {
  readonly #pods: Pick<Pods, 'find' | 'absentMs'> | null;
  readonly #positions: ReadonlyMap<string, SavedPosition>;
  readonly #handover: Pick<Handover, 'mayHaveMissed'>;

  /** Takes the positions at the start. */
  constructor(
    pods: Pick<Pods, 'find' | 'absentMs'> | null,
    positions: ReadonlyMap<string, SavedPosition>,
    handover: Pick<Handover, 'mayHaveMissed'>,
  ) {
    this.#pods = pods;
    this.#positions = positions;
    this.#handover = handover;
  }

  /** For a container that has had no verdict other than `wait`. */
  verdictOf(key: string, { directory, uid }: Names, foundMs: number, nowMs: number): Verdict {
    if (this.#pods === null) return NO_ATTRIBUTES;
    const pod = this.#pods.find(directory);
    if (pod !== undefined) return pod;
    const absentMs = this.#pods.absentMs(directory, nowMs);
    if (absentMs === null) return 'wait';
    const saved = [...this.#positions].filter(([other]) => other.startsWith(`${directory}/`));
    if (saved.some(([, { withheld }]) => withheld === 'opted-out')) return OPTED_OUT;
    if (saved.some(([, { withheld }]) => withheld === undefined)) return NO_ATTRIBUTES;
    // The API may refuse a mirror pod for good, and the static pod may be part of the control plane.
    if (MANIFEST_HASH.test(uid)) return absentMs < ABSENT_WAIT_MS ? 'wait' : NO_ATTRIBUTES;
    // The pod was deleted before this collector started, so its watch will never report it.
    const mayHaveMissed = nowMs - foundMs < FIRST_ANSWER_MS ? this.#handover.mayHaveMissed(key) : undefined;
    if (mayHaveMissed !== undefined) return mayHaveMissed ? 'missed' : OPTED_OUT;
    return absentMs < ABSENT_WAIT_MS ? 'wait' : 'unnamed';
  }
}
