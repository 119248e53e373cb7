// What the Kubernetes API says about the pods of this node: their labels, their workloads, and whether they have opted out.
// A silent watch proves nothing, so a pod counts as absent only if the API says so when it is asked for that pod.
import type { V1Pod } from '@kubernetes/client-node';
import type { News } from '../../common/kubernetes/index.ts';
import { attributesOf, directoryOf, type PodAttributes } from '../shipping/pod-source.ts';
import type { Names } from './source.ts';

/** The files of a deleted pod may be found after its deletion is seen. */
const DELETED_KEPT_MS = 60_000;
/** Before the API is asked for a pod that the watch has not reported, and between the requests for one pod. */
const ASK = { firstMs: 2000, againMs: 15_000 };
/** A question ends when the collector has not repeated it for so long. */
const QUESTION_KEPT_MS = 10_000;

interface Known {
  readonly attributes: PodAttributes;
  readonly isDeleted: boolean;
  readonly createdMs: number | undefined;
  /** By container: the number of its runs that have ended. */
  readonly endedRuns: ReadonlyMap<string, number>;
  readonly list: number;
  expiresMs: number;
}

interface Question {
  wantedMs: number;
  dueMs: number;
  /** The first and the latest of the consecutive responses that lack the pod. */
  absent: { readonly fromMs: number; readonly toMs: number } | null;
}

function endedRunsOf({ status }: V1Pod): Map<string, number> {
  const all = [status?.initContainerStatuses, status?.containerStatuses, status?.ephemeralContainerStatuses];
  return new Map(
    all
      .flatMap((statuses) => statuses ?? [])
      .map(({ name, restartCount, state, lastState }) => {
        // During a back-off, the count is still that of the run that has ended.
        const hasEnded = state?.terminated ?? (state?.waiting && lastState?.terminated);
        return [name, restartCount + (hasEnded ? 1 : 0)];
      }),
  );
}

/** A pod is identified by the name of its directory. */
export class Pods {
  /** True once the API has listed all pods. */
  isListed = false;
  readonly #known = new Map<string, Known>();
  readonly #questions = new Map<string, Question>();
  #list = 0;

  find(directory: string): PodAttributes | undefined {
    return this.#known.get(directory)?.attributes;
  }

  hasEnded({ directory, container, restarts }: Pick<Names, 'directory' | 'container' | 'restarts'>): boolean {
    return Number(restarts) < (this.#known.get(directory)?.endedRuns.get(container) ?? 0);
  }

  /** True from the start of the pod's deletion. */
  isDeleted(namespace: string, name: string): boolean {
    const named = this.#named(namespace, name);
    return named.length > 0 && named.every(({ isDeleted }) => isDeleted);
  }

  /** The time of day at which the pod was created. */
  createdMs(namespace: string, name: string): number | undefined {
    return this.#named(namespace, name).at(-1)?.createdMs;
  }

  #named(namespace: string, name: string): Known[] {
    const start = `${namespace}_${name}_`;
    return [...this.#known].flatMap(([directory, pod]) => (directory.startsWith(start) ? pod : []));
  }

  /** For how long the API has said that it does not have the pod, or null if it has not. Repeated calls cause it to be asked. */
  absentMs(directory: string, nowMs: number): number | null {
    const question = this.#questions.get(directory) ?? {
      wantedMs: 0,
      dueMs: nowMs + ASK.firstMs,
      absent: null,
    };
    question.wantedMs = nowMs;
    this.#questions.set(directory, question);
    return question.absent && question.absent.toMs - question.absent.fromMs;
  }

  /** The pod for which the API should be asked now, if any. */
  nextQuestion(nowMs: number): string | undefined {
    for (const [directory, { wantedMs }] of this.#questions)
      if (nowMs - wantedMs > QUESTION_KEPT_MS || this.#known.has(directory))
        this.#questions.delete(directory);
    const due = [...this.#questions].filter(([, { dueMs }]) => dueMs <= nowMs);
    return due.sort(([, one], [, other]) => one.dueMs - other.dueMs)[0]?.[0];
  }

  /** Takes the pods that have the name in that directory, or null if the request has failed. */
  answer(directory: string, pods: readonly V1Pod[] | null, nowMs: number): void {
    const pod = pods?.find((one) => directoryOf(one) === directory);
    // The watch may never report the deletion of a pod that it has missed.
    if (pod !== undefined && !this.#known.has(directory)) this.#keep(pod, false, nowMs + DELETED_KEPT_MS);
    const question = this.#questions.get(directory);
    if (question === undefined) return;
    question.dueMs = nowMs + ASK.againMs;
    const isAbsent = pods !== null && pod === undefined;
    question.absent = isAbsent ? { fromMs: question.absent?.fromMs ?? nowMs, toMs: nowMs } : null;
  }

  /** Takes what `changesOf` yields. */
  note([changes, position, list]: News<V1Pod>, nowMs: number): void {
    this.#list = list ?? this.#list;
    for (const { type, object } of changes)
      this.#keep(object, type === 'DELETED', type === 'DELETED' ? nowMs + DELETED_KEPT_MS : Infinity);
    if (position === '') return;
    this.isListed = true;
    for (const [directory, pod] of this.#known) {
      // The watch has missed the deletion of a pod that a later list lacks.
      if (pod.list !== this.#list) pod.expiresMs = Math.min(pod.expiresMs, nowMs + DELETED_KEPT_MS);
      if (pod.expiresMs <= nowMs) this.#known.delete(directory);
    }
  }

  #keep(pod: V1Pod, isGone: boolean, expiresMs: number): void {
    const isDeleted = isGone || Boolean(pod.metadata?.deletionTimestamp);
    const created = pod.metadata?.creationTimestamp;
    this.#known.set(directoryOf(pod), {
      attributes: attributesOf(pod),
      isDeleted,
      createdMs: created ? new Date(created).getTime() : undefined,
      endedRuns: endedRunsOf(pod),
      list: this.#list,
      expiresMs,
    });
  }
}
