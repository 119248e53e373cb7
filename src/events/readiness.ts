// Decides when a workload gets a line: while it wants pods and has had no ready one for five minutes, and when that ends.
import type { CoreV1Event, V1Pod } from '@kubernetes/client-node';
import { PATIENCE_MS, STUCK_REPEAT_MS } from '../contract/pod-states.ts';
import type { Change } from '../kubernetes/index.ts';
import { identityOf, type PodIdentity, workloadOf } from '../shipping/pod-source.ts';
import { lastMsOf } from './records.ts';
import { SETTLING_MS, savedListOf } from './states.ts';
import { LASTING_MS, statusOf } from './status.ts';

/** What the states and the progress leave of the ConfigMap. This is enough for about 200 workloads. */
const SAVED_CHARS_MAX = 56 * 1024;
/** A controller replaces a pod within this time. */
const REPLACING_MS = 60_000;
/** A controller that cannot create a pod doubles its wait up to 1,000 s, and Kubernetes drops some of its Events. */
const RETRY_MS_MAX = 35 * 60_000;
const NEVER = Number.POSITIVE_INFINITY;

/** From when on a pod counts as working, and from when on as lacking. */
interface Member {
  readonly worksMs: number;
  readonly lacksMs: number;
  /** The latest list of pods that had it. */
  readonly list: number | undefined;
}

/** A time in which Kubernetes has refused to create a pod. */
interface Refusal {
  readonly sinceMs: number;
  readonly lastMs: number;
}

/** What the next watcher must know of a workload that is down. */
interface Saved {
  readonly namespace: string | undefined;
  /** The source of its lines. It has no uid, so that they do not pass for the state of a pod. */
  pod: PodIdentity;
  /** Since when it has had no ready pod. */
  sinceMs?: number | undefined;
  /** The time of its last line, while the log says that it is down. */
  recordedMs?: number | undefined;
  refusal?: Refusal | undefined;
}

interface Workload extends Saved {
  readonly members: Map<string | undefined, Member>;
  /** When it last wanted a pod, and when it was first found to be down. */
  wantedMs?: number;
  foundMs?: number | undefined;
  /** A pod has done its work since the last round. */
  hasSucceeded?: boolean;
  /** Pods that lack since this time or longer have been overtaken by a later run, so the workload does not depend on them. */
  overtakenMs?: number;
}

/** The pods of an operator's object belong together, but the static pods of a node do not. */
function keyOf(namespace: string | undefined, { owner, labels, name }: PodIdentity): string {
  const [workload] = Object.entries(workloadOf(owner ?? {}, labels?.['pod-template-hash']));
  return `${namespace}/${workload ?? (owner?.kind === 'Node' ? name : [owner?.kind, owner?.name])}`;
}

const runsToCompletion = ({ spec }: V1Pod): boolean => (spec?.restartPolicy ?? 'Always') !== 'Always';
const hasSucceeded = (pod: V1Pod): boolean =>
  runsToCompletion(pod) && pod.status?.phase === 'Succeeded' && !pod.metadata?.deletionTimestamp;

/** Whether the controller's next attempt is still to be expected. */
const holds = ({ sinceMs, lastMs }: Refusal, nowMs: number): boolean =>
  nowMs - lastMs < Math.min(REPLACING_MS + 2 * Math.max(0, lastMs - sinceMs), RETRY_MS_MAX);

/** Whether the controller has created a pod, or wants none any more. A CronJob creates only Jobs. */
const endsRefusal = ({ reason, message = '', involvedObject }: CoreV1Event): boolean =>
  reason === 'Suspended' ||
  (reason === 'SuccessfulCreate' && involvedObject.kind !== 'CronJob') ||
  (reason === 'ScalingReplicaSet' && /\bto 0\b/.test(message));

function memberOf(pod: V1Pod, nowMs: number): Omit<Member, 'list'> & { sinceMs: number } {
  const { state, sinceMs = nowMs, dueMs = NEVER } = statusOf(pod, nowMs) ?? {};
  const isMarked = pod.metadata?.deletionTimestamp !== undefined;
  if (state === 'ready') return { worksMs: sinceMs, lacksMs: NEVER, sinceMs };
  if (state === 'unscheduled' || state === 'waiting') return { worksMs: NEVER, lacksMs: sinceMs, sinceMs };
  const isUnready = state === 'unready' || state === 'restarting';
  // A pod that runs to completion serves nobody, so it works once it has started. It has no state between the end of a container and its own.
  if (runsToCompletion(pod) && (isUnready || (state === undefined && pod.spec?.nodeName)))
    return { worksMs: sinceMs, lacksMs: NEVER, sinceMs };
  if (!isUnready) return { worksMs: NEVER, lacksMs: NEVER, sinceMs };
  return { worksMs: NEVER, lacksMs: isMarked ? dueMs : sinceMs, sinceMs };
}

/** Moves the start of an outage forward, unless the log has it already. */
function postpone(workload: Workload, timeMs: number): void {
  if (workload.recordedMs === undefined) workload.sinceMs = Math.max(workload.sinceMs ?? 0, timeMs);
}

/** Takes the workload to the present, and returns the state of the line that is due. */
function advance(workload: Workload, nowMs: number): 'down' | 'up' | null {
  let [worksMs, lacksMs] = [NEVER, NEVER];
  for (const member of workload.members.values()) {
    worksMs = Math.min(worksMs, member.worksMs);
    if (member.lacksMs > (workload.overtakenMs ?? -1)) lacksMs = Math.min(lacksMs, member.lacksMs);
  }
  if (workload.hasSucceeded) worksMs = 0;
  workload.hasSucceeded = false;
  if (nowMs - (workload.refusal?.lastMs ?? nowMs) >= RETRY_MS_MAX) workload.refusal = undefined;
  const wants = lacksMs <= nowMs || (workload.refusal !== undefined && holds(workload.refusal, nowMs));
  if (wants || workload.wantedMs === undefined) workload.wantedMs = nowMs;
  const isIdle = lacksMs === NEVER && nowMs - workload.wantedMs > REPLACING_MS;
  if (workload.recordedMs !== undefined) {
    // A pod that crashes is ready for moments.
    if (nowMs - worksMs >= LASTING_MS || (isIdle && worksMs === NEVER)) return 'up';
    return nowMs - workload.recordedMs >= STUCK_REPEAT_MS ? 'down' : null;
  }
  if (worksMs !== NEVER || isIdle) workload.sinceMs = undefined;
  else if (wants) workload.sinceMs ??= nowMs;
  const isDown = wants && nowMs - (workload.sinceMs ?? nowMs) >= PATIENCE_MS;
  workload.foundMs = isDown ? (workload.foundMs ?? nowMs) : undefined;
  return nowMs - (workload.foundMs ?? nowMs) >= SETTLING_MS ? 'down' : null;
}

/** Whether time alone changes nothing about a workload that has just been advanced. */
const isSettled = ({ sinceMs, recordedMs, refusal, members }: Workload): boolean =>
  (sinceMs ?? recordedMs ?? refusal) === undefined &&
  [...members.values()].every(({ lacksMs }) => lacksMs === NEVER);

export class Readiness {
  readonly #workloads = new Map<string, Workload>();
  /** The time of the first round. */
  #startMs: number | undefined;
  /** Those that have changed or are not settled. A round visits only these, so healthy pods cost it nothing. */
  readonly #unsettled = new Map<string, Workload>();

  /** Takes the `saved` of the previous watcher. Throws if that is damaged. */
  restore(saved: string): void {
    for (const { key, ...one } of JSON.parse(saved) as (Saved & { key: string })[])
      this.#keep(key, { ...one, members: new Map() });
  }

  #keep(key: string, workload: Workload): Workload {
    this.#workloads.set(key, workload);
    this.#unsettled.set(key, workload);
    return workload;
  }

  get saved(): string {
    const down = [...this.#unsettled].filter(([, { recordedMs }]) => recordedMs !== undefined);
    return savedListOf(
      down.map(([key, { namespace, pod, sinceMs, recordedMs, refusal }]) => {
        return { key, namespace, pod: { ...pod, labels: undefined }, sinceMs, recordedMs, refusal };
      }),
      SAVED_CHARS_MAX,
    );
  }

  #workloadOf(namespace: string | undefined, pod: PodIdentity): Workload {
    const key = keyOf(namespace, pod);
    return this.#keep(key, this.#workloads.get(key) ?? { namespace, pod, members: new Map() });
  }

  notePod({ type, object }: Change<V1Pod>, nowMs: number, list?: number): void {
    const { uid, ...named } = identityOf(object);
    if (named.owner === undefined) return;
    const pod = { ...named, uid: undefined };
    const workload = this.#workloadOf(object.metadata?.namespace, pod);
    const before = workload.members.get(uid);
    const { sinceMs, ...member } = memberOf(object, nowMs);
    const isLacking = member.lacksMs !== NEVER;
    // The history of a pod that is seen for the first time, or after a gap, may have had a ready moment until its state began.
    const isUnknown = list !== undefined || (before === undefined && type !== 'ADDED');
    const hasWorked = before !== undefined && before.worksMs !== NEVER;
    if (hasWorked || (isLacking && isUnknown))
      postpone(workload, isLacking ? Math.min(sinceMs, nowMs) : nowMs);
    // A short run may never be seen ready.
    const wasLive = hasWorked || (before !== undefined && before.lacksMs !== NEVER);
    if (wasLive && hasSucceeded(object))
      Object.assign(workload, { hasSucceeded: true, overtakenMs: nowMs - PATIENCE_MS });
    if (before === undefined && list === undefined) workload.refusal = undefined;
    if (isLacking && workload.recordedMs === undefined) workload.pod = pod;
    if (type === 'DELETED') workload.members.delete(uid);
    else workload.members.set(uid, { ...member, list });
  }

  /** Only the Events of its controller show that a workload without pods wants some. */
  noteEvent(event: CoreV1Event, nowMs: number): void {
    const { involvedObject, metadata, reason, firstTimestamp } = event;
    const { kind = '', name = '', namespace } = involvedObject;
    const owner = { kind, name };
    if (namespace !== metadata.namespace || Object.keys(workloadOf(owner)).length === 0) return;
    const pod = { owner } as PodIdentity;
    const known = this.#workloads.get(keyOf(namespace, pod));
    const lastMs = Math.min(lastMsOf(event) ?? nowMs, nowMs);
    // A list has the Events in the order of their names.
    if (lastMs < (known?.refusal?.lastMs ?? 0)) return;
    if (known && endsRefusal(event)) known.refusal = undefined;
    if (reason !== 'FailedCreate') return;
    // The first time of an Event may be that of an earlier occasion, so it counts only for what this watcher cannot have seen.
    const isUnseen = nowMs - (this.#startMs ?? nowMs) < RETRY_MS_MAX;
    const firstMs =
      known?.refusal?.sinceMs ?? (isUnseen ? new Date(firstTimestamp ?? lastMs).getTime() : lastMs);
    // A workload with pods has a history of its own.
    const sinceMs = known?.sinceMs ?? (known?.members.size ? lastMs : Math.min(firstMs, lastMs));
    const refusal = { sinceMs, lastMs };
    if (holds(refusal, nowMs)) Object.assign(this.#workloadOf(namespace, pod), { sinceMs, refusal });
  }

  /** The pods that a whole list lacks were deleted while nothing watched them. */
  endList(list: number, nowMs: number): void {
    for (const [key, workload] of this.#workloads)
      for (const [uid, member] of workload.members) {
        if (member.list === list) continue;
        workload.members.delete(uid);
        this.#unsettled.set(key, workload);
        if (member.worksMs !== NEVER) postpone(workload, nowMs);
      }
  }

  /** The lines to send now. They count as recorded, so `saved` must not be stored before they are. */
  takeDue(nowMs: number) {
    this.#startMs ??= nowMs;
    const due = [];
    for (const [key, workload] of this.#unsettled) {
      const state = advance(workload, nowMs);
      const { namespace, pod, members, sinceMs, refusal } = workload;
      const isGone = members.size === 0 && sinceMs === undefined && refusal === undefined;
      if (isGone) this.#workloads.delete(key);
      if (isGone || isSettled(workload)) this.#unsettled.delete(key);
      if (state === null) continue;
      const isDown = state === 'down';
      Object.assign(workload, isDown ? { recordedMs: nowMs } : { recordedMs: undefined, sinceMs: undefined });
      const message = isDown ? 'The workload has no ready pod' : 'The workload is no longer down';
      const since = new Date((isDown && sinceMs) || nowMs).toISOString();
      const time = new Date(nowMs).toISOString();
      due.push({ namespace, pod, status: { state, message, container: undefined, since, time } });
    }
    return due;
  }
}
