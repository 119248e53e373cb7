// The fake API server with what a logger changes: pods with resourceVersions and JSON merge patches, Events, and a StatefulSet.
import { setTimeout as sleep } from 'node:timers/promises';
import { EPOCH_ANNOTATION, ROLE_LABEL } from '../../src/kubernetes/index.ts';
import { type Answer, type ApiRequest, FakeApiServer, failure, pageOf } from './api-server.ts';

export const NAMESPACE = 'test';
export const SELECTOR = 'app=logger';

export interface Metadata {
  name: string;
  namespace: string;
  uid: string;
  resourceVersion: string;
  labels: Record<string, string>;
  annotations: Record<string, string>;
}

export class KubeApiDouble extends FakeApiServer {
  readonly requests: ApiRequest[] = [];
  /** The pods with the leader label after each patch: the endpoints of the leader Service. */
  readonly labelled: string[][] = [];
  readonly events: { metadata: { name: string }; reason: string; message: string }[] = [];
  replicas = 3;
  /** How long a webhook holds each patch. As in Kubernetes, the patch is dropped if its client leaves meanwhile. */
  admissionMs = 0;
  /** The highest number of concurrent patches of one pod. */
  concurrentPatches = 0;
  readonly #pods = new Map<string, Metadata>();
  readonly #patching = new Map<string, number>();
  #version = 1;

  constructor() {
    super();
    this.onRequest = (request, response) => {
      this.requests.push(request);
      if (request.method !== 'PATCH') return;
      this.#track(request.path, 1);
      response.on('close', () => this.#track(request.path, -1));
    };
    const core = `/api/v1/namespaces/${NAMESPACE}`;
    this.route('GET', `${core}/pods`, ({ url }) => {
      if (url.searchParams.get('labelSelector') !== SELECTOR) return failure(400, 'wrong selector');
      const pods = [...this.#pods.values()].map((metadata) => ({ metadata }));
      return pageOf(pods, url);
    });
    this.route('PATCH', `${core}/pods/:pod`, async (request, response) => {
      if (this.admissionMs > 0) {
        await sleep(this.admissionMs);
        if (response.destroyed) return 'cut';
      }
      return this.#patch(request.names.pod, request);
    });
    this.route('POST', `${core}/events`, ({ body }) => this.#event(body));
    this.route('GET', '*/statefulsets/logger', () => [
      200,
      { metadata: { name: 'logger' }, spec: { replicas: this.replicas } },
    ]);
  }

  addPod(name: string, role?: string, epoch?: number): void {
    this.#pods.set(name, {
      name,
      namespace: NAMESPACE,
      uid: `uid-of-${name}`,
      resourceVersion: String(this.#version++),
      labels: { app: 'logger', ...(role === undefined ? {} : { [ROLE_LABEL]: role }) },
      annotations: epoch === undefined ? {} : { [EPOCH_ANNOTATION]: String(epoch) },
    });
  }

  removePod(name: string): void {
    this.#pods.delete(name);
  }

  /** Changes nothing but the resourceVersion, as a kubelet's status update does. */
  touch(name: string): void {
    this.#pod(name).resourceVersion = String(this.#version++);
  }

  setRole(name: string, role: string): void {
    this.#pod(name).labels[ROLE_LABEL] = role;
    this.touch(name);
  }

  /** Maps each pod's name to its role and epoch, such as `leader@3`, or `none@0` if they are not set. */
  view(): Record<string, string> {
    const shown = ({ labels, annotations }: Metadata) =>
      `${labels[ROLE_LABEL] ?? 'none'}@${annotations[EPOCH_ANNOTATION] ?? 0}`;
    return Object.fromEntries([...this.#pods].map(([name, pod]) => [name, shown(pod)]));
  }

  #pod(name: string): Metadata {
    const pod = this.#pods.get(name);
    if (pod === undefined) throw new Error(`no pod ${name}`);
    return pod;
  }

  #track(path: string, by: number): void {
    const now = (this.#patching.get(path) ?? 0) + by;
    this.#patching.set(path, now);
    this.concurrentPatches = Math.max(this.concurrentPatches, now);
  }

  #patch(name: string, { body, contentType }: ApiRequest): Answer {
    if (contentType !== 'application/merge-patch+json')
      return failure(415, `not a merge patch: ${contentType}`);
    const pod = this.#pods.get(name);
    if (pod === undefined) return failure(404, `pods "${name}" not found`);
    const { metadata } = JSON.parse(body) as { metadata: Partial<Metadata> };
    if ((metadata.uid ?? pod.uid) !== pod.uid) return failure(422, 'metadata.uid: field is immutable');
    if ((metadata.resourceVersion ?? pod.resourceVersion) !== pod.resourceVersion) {
      return failure(409, 'the object has been modified');
    }
    Object.assign(pod.labels, metadata.labels);
    Object.assign(pod.annotations, metadata.annotations);
    const leaders = [...this.#pods.values()].filter(({ labels }) => labels[ROLE_LABEL] === 'leader');
    this.labelled.push(leaders.map((leader) => leader.name));
    this.touch(name);
    return [200, { metadata: pod }];
  }

  #event(body: string): Answer {
    const event = JSON.parse(body) as (typeof this.events)[number];
    if (this.events.some(({ metadata }) => metadata.name === event.metadata.name)) {
      return failure(409, 'already exists');
    }
    this.events.push(event);
    return [201, event];
  }
}

export const kubeApi = (): Promise<KubeApiDouble> => new KubeApiDouble().listen();
