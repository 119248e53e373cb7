// The pods as the API server stores them, with the rules by which it applies a patch. The simulation, the fake API server and the
// property test of the labels share it. test/e2e/label.test.ts checks the same rules on a real API server.
import { isDeepStrictEqual } from 'node:util';
import {
  EPOCH_ANNOTATION,
  type PatchRequest,
  type Pod,
  podOf,
  ROLE_LABEL,
} from '../../src/common/kubernetes/pods.ts';

type Tree = Record<string, unknown>;
type Operation = { op: string; path: string; value: string };

type PodObject = {
  metadata: {
    name: string;
    uid: string;
    resourceVersion: string;
    labels: Record<string, string>;
    annotations?: Record<string, string>;
    deletionTimestamp?: Date;
  };
  status?: { conditions: { type: string; status: string }[] };
};

type PatchResult = { status: 200; pod: PodObject } | { status: number; message: string };

export class PodStore {
  readonly #pods = new Map<string, PodObject>();
  #version = 1;
  onChange = (): void => {};

  get objects(): PodObject[] {
    return [...this.#pods.values()];
  }

  /** The names of the pods with the leader label. */
  get labelled(): string[] {
    return this.list().flatMap(({ name, role }) => (role === 'leader' ? name : []));
  }

  list(): Pod[] {
    return this.objects.map(podOf);
  }

  get(name: string): Pod | undefined {
    const pod = this.#pods.get(name);
    return pod && podOf(pod);
  }

  /** Replaces a pod of the same name. */
  add(name: string, role?: string, epoch?: number): void {
    const metadata: PodObject['metadata'] = {
      name,
      uid: `uid-${this.#version}`,
      resourceVersion: '',
      labels: { app: 'logger' },
    };
    if (role !== undefined) metadata.labels[ROLE_LABEL] = role;
    if (epoch !== undefined) metadata.annotations = { [EPOCH_ANNOTATION]: String(epoch) };
    this.#save({ metadata });
  }

  remove(name: string): void {
    this.#pods.delete(name);
    this.onChange();
  }

  /** Without a change, only the resourceVersion is new, as after most of a kubelet's updates. */
  update(name: string, { role, isReady, isTerminating }: Partial<Pod> = {}): void {
    const pod = structuredClone(this.#pods.get(name));
    if (pod === undefined) throw new Error(`no pod ${name}`);
    if (role) pod.metadata.labels[ROLE_LABEL] = role;
    if (isReady !== undefined)
      pod.status = { conditions: [{ type: 'Ready', status: isReady ? 'True' : 'False' }] };
    if (isTerminating) pod.metadata.deletionTimestamp = new Date(0);
    this.#save(pod);
  }

  patch(name: string, request: PatchRequest): PatchResult {
    const result = this.prepare(name, request);
    if (!('pod' in result)) return result;
    const stored = this.#pods.get(name)!;
    const { uid, resourceVersion } = result.pod.metadata;
    if (resourceVersion !== stored.metadata.resourceVersion)
      return { status: 409, message: 'the object has been modified' };
    if (uid !== stored.metadata.uid) return { status: 422, message: 'metadata.uid: field is immutable' };
    if (!isDeepStrictEqual(result.pod, stored)) this.#save(result.pod);
    return result;
  }

  /** The part of a patch that comes before the admission webhooks. It stores nothing. */
  prepare(name: string, { contentType, body }: PatchRequest): PatchResult {
    const pod = structuredClone(this.#pods.get(name));
    if (pod === undefined) return { status: 404, message: `pods "${name}" not found` };
    if (contentType === 'application/merge-patch+json')
      return { status: 200, pod: merge(pod, body) as PodObject };
    if (contentType !== 'application/json-patch+json')
      return { status: 415, message: `no patch: ${contentType}` };
    if ((body as Operation[]).every((operation) => applyOperation(pod, operation)))
      return { status: 200, pod };
    return { status: 422, message: 'the server rejected our request due to an error in our request' };
  }

  #save(pod: PodObject): void {
    pod.metadata.resourceVersion = String(this.#version++);
    this.#pods.set(pod.metadata.name, pod);
    this.onChange();
  }
}

/** RFC 7386, without deletions. */
function merge(target: Tree, patch: object): Tree {
  for (const [key, value] of Object.entries(patch))
    target[key] = typeof value === 'object' ? merge((target[key] ?? {}) as Tree, value) : value;
  return target;
}

/** `test` and `add` of RFC 6902. False if the operation fails. */
function applyOperation(pod: PodObject, { op, path, value }: Operation): boolean {
  const keys = path
    .split('/')
    .slice(1)
    .map((key) => key.replaceAll('~1', '/'));
  const last = keys.pop()!;
  const parent = keys.reduce<Tree | undefined>((object, key) => object?.[key] as Tree, pod);
  if (parent === undefined) return false;
  if (op === 'test') return parent[last] === value;
  if (op !== 'add') throw new Error(`the model lacks the operation ${op}`);
  parent[last] = value;
  return true;
}
