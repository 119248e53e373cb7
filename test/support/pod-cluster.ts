// Plays the kubelet and the controller for one workload, and gives their objects to the watcher's real state machine.
import { recordOf } from '../../src/pod-logs/watcher/records.ts';
import { Problems } from '../../src/pod-logs/watcher/workloads/problems.ts';

export interface PodName {
  readonly name: string;
  readonly uid: string;
  /** Its ReplicaSet, its Job, or else the workload. */
  readonly owner: string;
}

export type Stuck = { readonly unscheduled: string } | { readonly waiting: object } | 'unready';

interface Pod extends PodName {
  state: 'ready' | 'backing off' | 'ended' | Stuck;
  sinceMs: number;
  run: number;
  lastExit?: { exitCode: number; reason: string; startedAt: string; finishedAt: string };
  backOffMs: number;
}

/** A change of the cluster at a whole second. */
export interface Change {
  readonly timeMs: number;
  readonly apply: (cluster: PodCluster) => void;
}

const BACK_OFF_MS = { first: 10_000, max: 300_000, reset: 600_000 };
const COARSE_ROUND_MS = 10_000;
/** The watcher, and a pod that a story never starts, are this much older than the first change. */
const LEAD_MS = 900_000;

const textOf = (ms: number): string => new Date(ms).toISOString();

function containerStateOf({ state, lastExit, sinceMs }: Pod): object {
  if (state === 'ended') return { state: { terminated: lastExit } };
  const lastState = { terminated: lastExit };
  if (state === 'backing off') return { state: { waiting: { reason: 'CrashLoopBackOff' } }, lastState };
  if (typeof state === 'object') return { state, lastState };
  return { state: { running: { startedAt: textOf(sinceMs) } }, lastState };
}

function statusOf(pod: Pod): object {
  const { state, sinceMs, run, lastExit } = pod;
  const ready = state === 'ready';
  const conditions = [
    { type: 'Ready', status: ready ? 'True' : 'False', lastTransitionTime: textOf(sinceMs) },
  ];
  if (typeof state === 'object' && 'unscheduled' in state) {
    const scheduled = { type: 'PodScheduled', status: 'False', message: state.unscheduled };
    return { phase: 'Pending', conditions: [...conditions, scheduled] };
  }
  const endPhase = lastExit?.exitCode ? 'Failed' : 'Succeeded';
  const livePhase = typeof state === 'object' ? 'Pending' : 'Running';
  return {
    phase: state === 'ended' ? endPhase : livePhase,
    conditions,
    containerStatuses: [{ name: 'app', ready, restartCount: run, ...containerStateOf(pod) }],
  };
}

export class PodCluster {
  readonly #workload: { name: string; namespace: string; kind: string; node: string };
  readonly #isJob: boolean;
  readonly #pods = new Map<string, Pod>();
  readonly #deleted = new Set<string>();
  readonly #owners = new Map<string, object>();
  #problems = new Problems();
  /** Without it, the owner wants one pod while it has any. */
  #wanted: number | undefined;
  #beginMs = 0;
  #nowMs = 0;

  constructor(workload: { name: string; namespace: string; kind: string; node: string }) {
    this.#workload = workload;
    this.#isJob = workload.kind.endsWith('Job');
  }

  /** The watcher's records before `untilMs`. */
  play(changes: readonly Change[], untilMs: number): { timeMs: number; resource: object; text: string }[] {
    const due = changes.toSorted((one, other) => one.timeMs - other.timeMs).reverse();
    this.#beginMs = (due.at(-1)?.timeMs ?? untilMs) - LEAD_MS;
    const records = [];
    for (this.#nowMs = this.#beginMs; this.#nowMs + 2 < untilMs;) {
      // A verdict takes two rounds.
      for (const roundMs of [this.#nowMs, this.#nowMs + 2])
        for (const report of this.#problems.takeDue(roundMs)) {
          const { resource, text } = recordOf(report, '');
          const attributes = Object.entries(resource).filter(([, value]) => value !== undefined);
          records.push({ timeMs: report.nowMs, resource: Object.fromEntries(attributes), text });
        }
      const restarting = [...this.#pods.values()].filter(({ state }) => state === 'backing off');
      const restartMsOf = (pod: Pod): number => Date.parse(pod.lastExit.finishedAt) + pod.backOffMs;
      const restarted = restarting.filter((pod) => restartMsOf(pod) <= this.#nowMs);
      for (const pod of restarted) this.setState(pod, 'ready');
      const hasChanged = restarted.length > 0 || due.at(-1)?.timeMs === this.#nowMs;
      while (due.at(-1)?.timeMs === this.#nowMs) due.pop().apply(this);
      const nextMs = Math.min(
        this.#nowMs + COARSE_ROUND_MS,
        due.at(-1)?.timeMs ?? Number.POSITIVE_INFINITY,
        ...restarting.map(restartMsOf),
      );
      this.#nowMs = hasChanged ? this.#nowMs + 1000 : nextMs;
    }
    return records;
  }

  /** A pod that the story has not started has been ready for long. */
  #podOf(name: PodName, state: Pod['state'] = 'ready', sinceMs = this.#beginMs): Pod {
    const known = this.#pods.get(name.uid);
    if (known) return known;
    const pod: Pod = { ...name, state, sinceMs, run: 0, backOffMs: 0 };
    if (this.#deleted.has(pod.uid)) return pod;
    this.#pods.set(pod.uid, pod);
    this.#notePod(pod);
    if (this.#isJob) this.#noteOwner(pod.owner, {});
    else this.wants(this.#wanted);
    return pod;
  }

  #notePod(pod: Pod, type = 'MODIFIED'): void {
    if (this.#deleted.has(pod.uid)) return;
    const { namespace, kind, node } = this.#workload;
    const ownerKind = { Deployment: 'ReplicaSet', CronJob: 'Job' }[kind] ?? kind;
    const ownerReferences = kind === 'Pod' ? [] : [{ kind: ownerKind, name: pod.owner, controller: true }];
    const labels = kind === 'Deployment' ? { 'pod-template-hash': pod.owner.split('-').at(-1) } : {};
    const isScheduled = !(typeof pod.state === 'object' && 'unscheduled' in pod.state);
    const object = {
      metadata: { namespace, name: pod.name, uid: pod.uid, labels, ownerReferences },
      spec: { nodeName: isScheduled ? node : undefined, restartPolicy: this.#isJob ? 'Never' : 'Always' },
      status: statusOf(pod),
    };
    this.#problems.notePod({ type, object } as never);
  }

  #noteOwner(name: string, fields: object, type = 'MODIFIED'): void {
    const { namespace, kind } = this.#workload;
    if (kind === 'Pod') return;
    this.#owners.set(name, fields);
    if (type === 'DELETED') this.#owners.delete(name);
    const object = { metadata: { namespace, name }, ...fields };
    this.#problems.noteOwner(this.#isJob ? 'Job' : kind, { type, object } as never);
  }

  wants(count: number | undefined, refusal?: string): void {
    this.#wanted = count;
    const replicas = count ?? Math.min(1, this.#pods.size);
    const conditions = refusal ? [{ type: 'ReplicaFailure', status: 'True', message: refusal }] : [];
    const status = { desiredNumberScheduled: replicas, conditions };
    this.#noteOwner(this.#workload.name, { spec: { replicas }, status });
  }

  start(name: PodName, state: Pod['state']): void {
    this.#podOf(name, state, this.#nowMs);
  }

  setState(name: PodName, state: Pod['state']): void {
    const pod = this.#podOf(name);
    if ((pod.state === 'ready') !== (state === 'ready')) pod.sinceMs = this.#nowMs;
    if (pod.state === 'backing off' && state !== 'backing off') pod.run += 1;
    pod.state = state;
    this.#notePod(pod);
  }

  /** The kubelet restarts the container after a back-off that doubles. The pod of a Job ends. */
  exit(name: PodName, run: number, exitCode: number, reason: string): void {
    const pod = this.#podOf(name);
    const runMs = pod.state === 'ready' ? this.#nowMs - pod.sinceMs : 0;
    const doubledMs = Math.min(2 * pod.backOffMs || BACK_OFF_MS.first, BACK_OFF_MS.max);
    pod.backOffMs = runMs >= BACK_OFF_MS.reset ? BACK_OFF_MS.first : doubledMs;
    pod.run = run;
    pod.lastExit = {
      exitCode,
      reason,
      startedAt: textOf(this.#nowMs - runMs),
      finishedAt: textOf(this.#nowMs),
    };
    if (this.#isJob && exitCode !== 0) this.#noteOwner(pod.owner, { status: { failed: 1 } });
    this.setState(pod, this.#isJob ? 'ended' : 'backing off');
  }

  delete(name: PodName): void {
    this.#notePod(this.#podOf(name), 'DELETED');
    this.#pods.delete(name.uid);
    this.#deleted.add(name.uid);
    if (!this.#isJob) this.wants(this.#wanted);
  }

  /** `failure` is a reason and a message. Without it, the Job has succeeded. */
  endJob(name: PodName, failure?: { reason: string; message: string }): void {
    if (this.#podOf(name).state !== 'ended') this.setState(name, 'ended');
    const type = failure ? 'Failed' : 'Complete';
    const conditions = [{ type, status: 'True', lastTransitionTime: textOf(this.#nowMs), ...failure }];
    this.#noteOwner(name.owner, { status: { conditions } });
  }

  deleteOwners(): void {
    for (const pod of [...this.#pods.values()]) this.delete(pod);
    for (const [name, fields] of [...this.#owners]) this.#noteOwner(name, fields, 'DELETED');
  }

  /** Without a pod, the Event is about the workload. */
  noteEvent(name: PodName | undefined, fields: { type: string; reason: string; message: string }): void {
    const { namespace, kind } = this.#workload;
    if (name) this.#podOf(name);
    const about = name
      ? { kind: 'Pod', name: name.name, uid: name.uid }
      : { kind, name: this.#workload.name };
    const event = {
      ...fields,
      metadata: { namespace },
      involvedObject: { ...about, namespace },
      lastTimestamp: textOf(this.#nowMs),
    };
    this.#problems.noteEvent(event as never, this.#nowMs);
  }

  /** The new watcher knows only the objects as they are now. */
  restartWatcher(): void {
    this.#problems = new Problems();
    for (const pod of this.#pods.values()) this.#notePod(pod, 'OLD');
    for (const [name, fields] of [...this.#owners]) this.#noteOwner(name, fields, 'OLD');
  }
}
