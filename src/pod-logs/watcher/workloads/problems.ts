// Gives each change of a pod, an owner or an Event to the state machine of its workload, and collects the records that are due.
import type { CoreV1Event, V1Pod } from '@kubernetes/client-node';
import { HOLDS_MS, PATIENCE_MS } from '../../../common/contract/pod-states.ts';
import type { Change } from '../../../common/kubernetes/index.ts';
import { identityOf, OPT_OUT_ANNOTATION, type PodIdentity, workloadOf } from '../../shipping/pod-source.ts';
import { countOf, lastMsOf } from '../records.ts';
import { crashesOf, type Owner, ownerFactsOf, podFactsOf } from './facts.ts';
import { type ProblemReport, Reporter } from './reporter.ts';
import { Workload } from './workload.ts';

/** ReplicaSets are left out: they keep the environment of earlier rollouts. A CronJob is known by its Jobs. */
export const OWNER_RESOURCES = {
  Deployment: 'apps/v1/deployments',
  StatefulSet: 'apps/v1/statefulsets',
  DaemonSet: 'apps/v1/daemonsets',
  Job: 'batch/v1/jobs',
} as const;

/** The last record of the previous watcher holds for at least this long. */
const NEW_MS = HOLDS_MS - PATIENCE_MS;
const KILL = { problem: 'was killed for its probe', isKill: true } as const;
const PROBE_KILL = / failed \w+ probe/;
/** Some clusters give every pod this warning, for as long as it runs. */
const HARMLESS_REASON = 'DNSConfigForming';

/** A pod or an owner. */
interface Seen {
  readonly tracked: Reporter;
  readonly source: PodIdentity;
  /** The latest list that had it. */
  readonly list: number | undefined;
  /** The crashes that a pod's status has shown last. */
  readonly crashIds?: readonly string[];
}

/** Such as `k8s.deployment.name=web`. It is empty for a pod without a workload, and for other kinds of objects. */
const workloadNameOf = ({ owner, labels }: PodIdentity): string =>
  Object.entries(workloadOf(owner ?? {}, labels?.['pod-template-hash']))[0]?.join('=') ?? '';

export class Problems {
  readonly #all = new Map<string, Reporter>();
  /** By kind, and then by namespace and uid or name. A static pod chooses its uid. */
  readonly #seen = new Map<string, Map<string, Seen>>();
  /** The time of the first round. */
  #startMs: number | undefined;

  #seenOf(kind: string): Map<string, Seen> {
    return this.#seen.getOrInsertComputed(kind, () => new Map());
  }

  #forget(kind: string, key: string): void {
    const { tracked, source } = this.#seenOf(kind).get(key) as Seen;
    this.#seenOf(kind).delete(key);
    if (kind === 'Pod') tracked.workload.notePod(source, null);
    else tracked.workload.noteOwner(source.owner?.name ?? '', null);
  }

  /** The pods of an operator's object belong together, but the static pods of a node do not. */
  #trackedOf(namespace: string | undefined, source: PodIdentity): Reporter {
    const { owner, name } = source;
    const workloadName = workloadNameOf(source);
    const key = workloadName || (owner && owner.kind !== 'Node' ? `${owner.kind}/${owner.name}` : name);
    // Neither a debug shell nor a CronJob, which will run again, is worth a page.
    const mayPage = owner !== undefined && !workloadName.startsWith('k8s.cronjob');
    const create = (): Reporter =>
      new Reporter(new Workload(mayPage), namespace, source, workloadName === '');
    return this.#all.getOrInsertComputed(`${namespace}/${key}`, create);
  }

  notePod({ type, object }: Change<V1Pod>, list?: number): void {
    const pod = identityOf(object);
    const key = `${object.metadata?.namespace}/${pod.uid}`;
    const before = this.#seenOf('Pod').get(key);
    const tracked = this.#trackedOf(object.metadata?.namespace, pod);
    // A pod can be orphaned or adopted.
    if (before && before.tracked !== tracked) this.#forget('Pod', key);
    if (tracked.source.uid !== undefined) tracked.source = pod;
    const crashIds: string[] = [];
    for (const crash of pod.collect === 'false' ? [] : crashesOf(object)) {
      const id = `${crash.container} ${crash.timeMs}`;
      if (!before?.crashIds?.includes(id)) tracked.workload.noteCrash(pod, crash);
      crashIds.push(id);
    }
    tracked.workload.notePod(pod, podFactsOf(object));
    this.#seenOf('Pod').set(key, { tracked, source: pod, list, crashIds });
    if (type === 'DELETED') this.#forget('Pod', key);
  }

  noteOwner(kind: string, { type, object }: Change<Owner>, list?: number): void {
    const { namespace, name = '' } = object.metadata ?? {};
    const collect = object.spec?.template?.metadata?.annotations?.[OPT_OUT_ANNOTATION];
    const source = { owner: { kind, name }, collect: collect === 'false' ? collect : undefined };
    const tracked = this.#trackedOf(namespace, source);
    tracked.source = source;
    // The last state of a deleted Job may be the only one that shows its failure.
    tracked.workload.noteOwner(name, ownerFactsOf(kind, object));
    this.#seenOf(kind).set(`${namespace}/${name}`, { tracked, source, list });
    if (type === 'DELETED') this.#forget(kind, `${namespace}/${name}`);
  }

  noteEvent(event: CoreV1Event, nowMs: number): void {
    const { involvedObject: about, metadata, type, reason, message = '' } = event;
    // An Event may name an object of any namespace.
    if (about.namespace && about.namespace !== metadata.namespace) return;
    const namespace = about.namespace || undefined;
    const seen = about.kind === 'Pod' ? this.#seenOf('Pod').get(`${namespace}/${about.uid}`) : undefined;
    if (about.kind === 'Pod' && (seen === undefined || seen.source.collect === 'false')) return;
    const lastMs = Math.min(lastMsOf(event) ?? nowMs, nowMs);
    if (seen && reason === 'Killing' && PROBE_KILL.test(message))
      seen.tracked.workload.noteCrash(seen.source, { ...KILL, message, timeMs: lastMs });
    const isWarning = type === 'Warning' && reason !== HARMLESS_REASON;
    if (!isWarning && reason !== 'JobAlreadyActive') return;
    const source = { owner: { kind: about.kind ?? '', name: about.name ?? '' } };
    const { workload } = seen?.tracked ?? this.#trackedOf(namespace, workloadNameOf(source) ? source : {});
    if (!isWarning) {
      workload.noteSkip(lastMs);
      return;
    }
    // An Event's first time may be that of an earlier occasion, so it counts only for what this watcher cannot have seen.
    const firstMs = new Date(event.firstTimestamp ?? lastMs).getTime();
    const isUnseen = this.#isNew(nowMs) && firstMs < (this.#startMs ?? nowMs);
    const history = isUnseen ? { firstMs, count: countOf(event) } : { firstMs: lastMs, count: 1 };
    workload.noteWarning(`${about.name} ${reason}`, {
      message: `${reason}: ${message}`,
      pod: seen?.source,
      lastMs,
      ...history,
    });
  }

  /** The objects that a whole list lacks were deleted while nothing watched them. */
  endList(kind: string, list: number): void {
    for (const [key, seen] of this.#seenOf(kind)) if (seen.list !== list) this.#forget(kind, key);
  }

  /** One round. While a watch is interrupted, what is known may be stale, so the open problems are only repeated. */
  takeDue(nowMs: number, isCurrent = true, unwatched: ReadonlySet<unknown> = new Set()): ProblemReport[] {
    this.#startMs ??= nowMs;
    const due: ProblemReport[] = [];
    for (const [key, reporter] of this.#all) {
      const { workload, open, source } = reporter;
      const verdict = isCurrent ? workload.advance(nowMs, open, unwatched.has(source.owner?.kind)) : open;
      due.push(...reporter.reportsOf(verdict, nowMs, this.#isNew(nowMs)));
      if (isCurrent && workload.isEmpty && !verdict && !reporter.open) this.#all.delete(key);
    }
    return due;
  }

  #isNew(nowMs: number): boolean {
    return nowMs - (this.#startMs ?? nowMs) < NEW_MS;
  }
}
