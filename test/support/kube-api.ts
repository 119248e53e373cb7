// The fake API server with what a logger changes: pods, Events, and a StatefulSet.
import { setTimeout as sleep } from 'node:timers/promises';
import { type Answer, type ApiRequest, FakeApiServer, failure, pageOf } from './api-server.ts';
import { PodStore } from './pod-store.ts';

export const NAMESPACE = 'test';
export const SELECTOR = 'app=logger';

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
  readonly pods = new PodStore();
  readonly #patching = new Map<string, number>();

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
      return pageOf(this.pods.objects, url);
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
    this.pods.add(name, role, epoch);
  }

  /** Maps each pod's name to its role and epoch, such as `leader@3`, or `none@0` if they are not set. */
  view(): Record<string, string> {
    return Object.fromEntries(
      this.pods.list().map(({ name, role, epoch }) => [name, `${role ?? 'none'}@${epoch}`]),
    );
  }

  #track(path: string, by: number): void {
    const now = (this.#patching.get(path) ?? 0) + by;
    this.#patching.set(path, now);
    this.concurrentPatches = Math.max(this.concurrentPatches, now);
  }

  #patch(name: string, { body, contentType }: ApiRequest): Answer {
    const result = this.pods.patch(name, { contentType, body: JSON.parse(body) });
    if (!('pod' in result)) return failure(result.status, result.message);
    this.labelled.push(this.pods.labelled);
    return [200, result.pod];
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
