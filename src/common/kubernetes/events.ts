// Kubernetes events about the logger's own pod, for `kubectl describe` and tools that watch a cluster. They are sent when the API server
// answers; a few of them wait until then, and one that fails repeatedly is dropped.
import type { CoreV1Event } from '@kubernetes/client-node';
import type { Pod } from './pods.ts';

const COMPONENT = 'distributed-logger';
const WAITING_MAX = 16;
const ATTEMPTS_MAX = 3;

/** A change of this logger's leadership, or of the members under its leadership, an eviction, or a state that needs an operator. */
export type LoggerChange =
  | { readonly reason: 'LeaderElected' | 'LeaderLost'; readonly epoch: number }
  | {
      readonly reason: 'MemberAdded' | 'MemberRemoved';
      readonly epoch: number;
      readonly member: string;
      /** Of the register with the change: a member may be added and removed several times in one epoch. */
      readonly revision: number;
    }
  | { readonly reason: 'PodEvicted'; readonly message: string; readonly timeMs: number }
  | LoggerWarning;

interface LoggerWarning {
  readonly reason: 'Warning';
  /** The reason that the Event shows, such as DiskFull. */
  readonly cause: string;
  readonly message: string;
  readonly timeMs: number;
}

export type MemberChange = Extract<LoggerChange, { member: string }>;
export type LoggerEvent = LoggerChange & { readonly at: Date };

/** Identifies a change. Valid in the name of a Kubernetes object. */
function keyOf(change: LoggerChange): string {
  if (change.reason === 'Warning') return `${change.cause.toLowerCase()}.${change.timeMs}`;
  if (change.reason === 'PodEvicted') return `podevicted.${change.timeMs}`;
  const { reason, epoch } = change;
  const key = `${reason.toLowerCase()}.${epoch}`;
  return 'member' in change ? `${key}.${change.revision}.${change.member}` : key;
}

/** The Event object. Its name is derived from the change, so a repeated call does not create a second one. */
export function objectOf(pod: Pod, event: LoggerEvent, namespace: string): CoreV1Event {
  return {
    metadata: { name: `${pod.name}.${pod.uid.slice(0, 8)}.${keyOf(event)}`, namespace },
    involvedObject: { apiVersion: 'v1', kind: 'Pod', name: pod.name, namespace, uid: pod.uid },
    ...(event.reason === 'Warning'
      ? { type: 'Warning', reason: event.cause, message: event.message }
      : { type: 'Normal', reason: event.reason, message: describe(pod, event) }),
    source: { component: COMPONENT },
    firstTimestamp: event.at,
    lastTimestamp: event.at,
    count: 1,
    reportingComponent: COMPONENT,
    reportingInstance: pod.name,
  };
}

function describe(pod: Pod, change: Exclude<LoggerChange, LoggerWarning>): string {
  if (change.reason === 'PodEvicted') return change.message;
  const { epoch } = change;
  switch (change.reason) {
    case 'LeaderElected':
      return `${pod.name} leads epoch ${epoch}`;
    case 'LeaderLost':
      return `${pod.name} no longer leads epoch ${epoch}`;
    case 'MemberAdded':
      return `${change.member} was added to the members by ${pod.name}, the leader of epoch ${epoch}`;
    case 'MemberRemoved':
      return `${change.member} was removed from the members by ${pod.name}, the leader of epoch ${epoch}`;
  }
}

export type CreateEvent = (pod: Pod, event: LoggerEvent, signal: AbortSignal) => Promise<void>;

export class EventRecorder {
  readonly #create: CreateEvent;
  readonly #waiting: { readonly event: LoggerEvent; attempts: number }[] = [];
  #sending: Promise<void> | null = null;

  constructor(create: CreateEvent) {
    this.#create = create;
  }

  /** Ignores a change that waits already. When too many wait, the oldest is dropped. */
  record(change: LoggerChange): void {
    const key = keyOf(change);
    if (this.#waiting.some(({ event }) => keyOf(event) === key)) return;
    if (this.#waiting.length === WAITING_MAX) this.#waiting.shift();
    this.#waiting.push({ event: { ...change, at: new Date() }, attempts: 0 });
  }

  /** Sends the waiting events in order, until one fails. Never rejects. */
  flush(pod: Pod, signal: AbortSignal): Promise<void> {
    this.#sending ??= this.#send(pod, signal).finally(() => {
      this.#sending = null;
    });
    return this.#sending;
  }

  async #send(pod: Pod, signal: AbortSignal): Promise<void> {
    for (let next = this.#waiting[0]; next !== undefined; next = this.#waiting[0]) {
      next.attempts += 1;
      const created = await this.#create(pod, next.event, signal).then(
        () => true,
        () => false,
      );
      if (!created && next.attempts < ATTEMPTS_MAX) return;
      // `record` may have dropped it meanwhile.
      const index = this.#waiting.indexOf(next);
      if (index >= 0) this.#waiting.splice(index, 1);
      if (!created) return;
    }
  }
}
