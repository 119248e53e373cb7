// Decides when the state of a pod gets a line: while it is stuck, and when a pod that was stuck or has crashed recovers or is deleted.
import type { CoreV1Event, V1Pod } from '@kubernetes/client-node';
import { isStuck, type PodState, STUCK_REPEAT_MS } from '../contract/pod-states.ts';
import type { Change } from '../kubernetes/index.ts';
import { identityOf } from './pods.ts';
import { deletedAt, LASTING_MS, type Status, statusOf } from './status.ts';

/** A ConfigMap holds 1 MiB. This is enough for about 800 pods. */
const SAVED_CHARS_MAX = 256 * 1024;
/** A watch that catches up shows states that are long over, each for a moment. */
export const SETTLING_MS = 3000;
/** A container that has restarted is a matter of the past after this long. */
const RESTART_MS = 60_000;

/** What the next watcher must know of a pod. */
interface Saved {
  namespace: string | undefined;
  pod: ReturnType<typeof identityOf>;
  /** What the log says last about it. */
  recorded?: { readonly state: PodState | 'crashed'; readonly atMs: number };
  /** When its latest run ended, if that was unasked. Its deletion then matters even after it has recovered. */
  crashMs?: number;
}

interface Tracked extends Saved {
  status?: Status | null;
  /** When the watcher first saw that state. */
  seenMs?: number;
  /** The latest list of pods that had it. */
  list?: number | undefined;
  /** Its latest Event is a warning, so it is not merely slow to start. */
  isWarned?: boolean;
}

/** A container that ends with 0, as many do when a probe has them killed, leaves no failure. */
const lastRestartMsOf = ({ status }: V1Pod): number =>
  Math.max(
    0,
    ...(status?.containerStatuses ?? []).map(({ lastState }) =>
      new Date(lastState?.terminated?.finishedAt ?? 0).getTime(),
    ),
  );

/** When the pod's latest run ended, if that is long ago, as it is after an outage of the loggers. Otherwise `nowMs`. */
function crashTimeOf({ status }: V1Pod, nowMs: number): number {
  // Sidecars are among the init containers.
  const containers = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
  const runs = containers.flatMap(({ state, lastState }) => [state?.terminated, lastState?.terminated]);
  // A run that the kubelet has lost has no time, and may have just ended.
  const endMs = Math.max(0, ...runs.map((run) => (run ? new Date(run.finishedAt ?? nowMs).getTime() : 0)));
  return endMs > 0 && endMs < nowMs - RESTART_MS ? endMs : nowMs;
}

function isDue({ status, recorded, seenMs = 0, isWarned }: Tracked, nowMs: number): boolean {
  if (!status || nowMs - seenMs < SETTLING_MS) return false;
  const { state, sinceMs, dueMs } = status;
  if (nowMs < (isWarned && state === 'waiting' ? sinceMs + LASTING_MS : dueMs)) return false;
  if (state === recorded?.state) return isStuck(state) && nowMs - recorded.atMs >= STUCK_REPEAT_MS;
  if (state === 'finished') return isStuck(recorded?.state);
  // A container may restart so fast that its pod stays ready.
  return state !== 'ready' || recorded?.state !== 'crashed' || nowMs - recorded.atMs >= LASTING_MS;
}

/** Whether a line about this pod may still follow. */
const matters = ({ status, recorded, crashMs }: Tracked): boolean =>
  recorded?.state !== 'deleted' &&
  (isStuck(status?.state) || isStuck(recorded?.state) || crashMs !== undefined);

/** A pod can claim any uid as that of a static pod, so a uid counts only in its namespace. */
const keyOf = (namespace: string | undefined, uid: string | undefined): string => `${namespace}/${uid}`;

/** As many of the first items as fit, in JSON. */
export function savedListOf(items: readonly object[], charsMax: number): string {
  const texts: string[] = [];
  let chars = 0;
  for (const item of items) {
    const text = JSON.stringify(item);
    chars += text.length + 1;
    if (chars > charsMax) break;
    texts.push(text);
  }
  return `[${texts.join(',')}]`;
}

export class PodStates {
  /** By uid, since a StatefulSet gives a new pod the name of a deleted one. It has no healthy pod. */
  readonly #pods = new Map<string, Tracked>();

  /** Takes the `saved` of the previous watcher. Throws if that is damaged. */
  restore(saved: string): void {
    for (const one of JSON.parse(saved) as Saved[]) this.#pods.set(keyOf(one.namespace, one.pod.uid), one);
  }

  /** Stuck pods come first, in case that not all fit. */
  get saved(): string {
    const rankOf = ({ recorded }: Saved): number => (isStuck(recorded?.state) ? 0 : 1);
    const all = [...this.#pods.values()].filter(({ recorded }) => recorded !== undefined);
    all.sort((one, other) => rankOf(one) - rankOf(other) || (other.crashMs ?? 0) - (one.crashMs ?? 0));
    return savedListOf(
      all.map(({ namespace, pod, recorded, crashMs }) => {
        return { namespace, pod: { ...pod, labels: undefined }, recorded, crashMs };
      }),
      SAVED_CHARS_MAX,
    );
  }

  #keep(tracked: Tracked): void {
    const key = keyOf(tracked.namespace, tracked.pod.uid);
    if (matters(tracked)) this.#pods.set(key, tracked);
    else this.#pods.delete(key);
  }

  /** `hasFailed` says that this change shows a new failed run. `list` is the number of the list that it is a part of. */
  notePod({ type, object }: Change<V1Pod>, nowMs: number, hasFailed: boolean, list?: number): void {
    const pod = identityOf(object);
    const namespace = object.metadata?.namespace;
    const tracked = this.#pods.get(keyOf(namespace, pod.uid)) ?? { namespace, pod };
    const status = type === 'DELETED' ? deletedAt(nowMs) : statusOf(object, nowMs);
    if (status?.state !== tracked.status?.state) tracked.seenMs = nowMs;
    Object.assign(tracked, { pod, status, list });
    const hasRestarted = lastRestartMsOf(object) > Math.max(nowMs - RESTART_MS, tracked.crashMs ?? 0);
    const isNewlyFailed = object.status?.phase === 'Failed' && tracked.crashMs === undefined;
    if (hasFailed || (status?.state !== 'deleted' && (hasRestarted || isNewlyFailed))) {
      tracked.crashMs = nowMs;
      if (!isStuck(tracked.recorded?.state))
        tracked.recorded = { state: 'crashed', atMs: crashTimeOf(object, nowMs) };
    }
    this.#keep(tracked);
  }

  noteEvent({ involvedObject, metadata, type, reason }: CoreV1Event): void {
    const tracked = this.#pods.get(keyOf(metadata.namespace, involvedObject.uid));
    if (tracked && reason !== 'DNSConfigForming') tracked.isWarned = type === 'Warning';
  }

  /** The pods that a whole list lacks were deleted while nothing watched them. */
  endList(list: number, nowMs: number): void {
    for (const tracked of this.#pods.values()) {
      if (tracked.list === list) continue;
      tracked.status = deletedAt(nowMs);
      this.#keep(tracked);
    }
  }

  /** The lines to send now. They count as recorded, so `saved` must not be stored before they are. */
  takeDue(nowMs: number) {
    const due = [...this.#pods.values()].filter((one) => isDue(one, nowMs));
    return due.map((tracked) => {
      const { state, message, container, sinceMs } = tracked.status as Status;
      tracked.recorded = { state, atMs: nowMs };
      this.#keep(tracked);
      const since = new Date(sinceMs).toISOString();
      const time = new Date(nowMs).toISOString();
      return {
        namespace: tracked.namespace,
        pod: tracked.pod,
        status: { state, message, container, since, time },
      };
    });
  }
}
