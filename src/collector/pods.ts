// What the Kubernetes API says about the pods of this node: their labels, their workloads, and whether they have opted out.
import type { V1Pod } from '@kubernetes/client-node';
import type { News } from '../kubernetes/index.ts';
import { attributesOf, directoryOf, type PodAttributes } from '../shipping/pod-source.ts';

/** The files of a deleted pod may be found after its deletion is seen. */
const DELETED_KEPT_MS = 60_000;

export class Pods {
  /** True once the API has listed all pods. */
  isListed = false;
  readonly #known = new Map<
    string,
    { readonly attributes: PodAttributes; list: number; expiresMs: number }
  >();
  #list = 0;

  /** Takes the name of the pod's directory. */
  find(directory: string): PodAttributes | undefined {
    return this.#known.get(directory)?.attributes;
  }

  /** Takes what `changesOf` yields. */
  note([changes, position, list]: News<V1Pod>, nowMs: number): void {
    this.#list = list ?? this.#list;
    for (const { type, object } of changes) {
      const expiresMs = type === 'DELETED' ? nowMs + DELETED_KEPT_MS : Infinity;
      this.#known.set(directoryOf(object), { attributes: attributesOf(object), list: this.#list, expiresMs });
    }
    if (position === '') return;
    this.isListed = true;
    for (const [directory, pod] of this.#known) {
      // The watch has missed the deletion of a pod that a later list lacks.
      if (pod.list !== this.#list) pod.expiresMs = Math.min(pod.expiresMs, nowMs + DELETED_KEPT_MS);
      if (pod.expiresMs <= nowMs) this.#known.delete(directory);
    }
  }
}
