// Pods and Events as a real cluster has them, and a fake API server that lists them in pages, watches them and remembers their history.
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';

export const FINISHED_AT = '2026-01-31T12:00:00Z';
const hashOf = (text: string) => createHash('sha256').update(text).digest('hex');

/** The state of a container whose run has ended. */
export const ended = (run: string, exitCode: number, reason = 'Error', more = {}) => ({
  terminated: {
    containerID: `containerd://${hashOf(run)}`,
    exitCode,
    reason,
    finishedAt: FINISHED_AT,
    ...more,
  },
});

export const containerStatus = (restartCount: number, state: object, lastState = {}, name = 'app') => ({
  name,
  restartCount,
  state,
  lastState,
});

/** Takes `NAMESPACE/NAME`, and the owner as `KIND/NAME`. */
export function pod(
  path: string,
  containerStatuses = [],
  { owner = '', metadata = {}, spec = {}, status = {} } = {},
) {
  const [[namespace, name], [kind, ownerName]] = [path.split('/'), owner.split('/')];
  const uid = hashOf(path).slice(0, 36);
  const ownerReferences = owner
    ? [{ apiVersion: 'apps/v1', kind, name: ownerName, uid, controller: true }]
    : undefined;
  return {
    metadata: { namespace, name, uid, ownerReferences, ...metadata },
    spec: { nodeName: 'node-1', ...spec },
    status: { phase: 'Running', containerStatuses, ...status },
  };
}

/** Takes the object as `NAMESPACE/KIND/NAME`. */
export function event(about: string, reason: string, more = {}) {
  const [namespace, kind, name] = about.split('/');
  return {
    metadata: {
      namespace: namespace || 'default',
      name: `${name}.${reason}`,
      creationTimestamp: FINISHED_AT,
    },
    involvedObject: { namespace: namespace || undefined, kind, name },
    reason,
    type: 'Normal',
    ...more,
  };
}

export class KubeObjects {
  /** The data of the only ConfigMap. */
  positions: Record<string, string> | undefined;
  /** The oldest resourceVersion that is still known. */
  #compacted = 0;
  readonly #history: { resource: string; type: string; key: string; text: string }[] = [];
  readonly #watches = new Map<ServerResponse, string>();
  readonly #server = createServer((request, response) => void this.#answer(request, response));

  static async start(): Promise<KubeObjects> {
    const api = new KubeObjects();
    await once(api.#server.listen(0, '127.0.0.1'), 'listening');
    return api;
  }

  get version(): string {
    return String(this.#history.length);
  }

  get kubeConfig(): string {
    const server = `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
    return JSON.stringify({
      clusters: [{ name: 'fake', cluster: { server, 'insecure-skip-tls-verify': true } }],
      users: [{ name: 'fake', user: { token: 'fake' } }],
      contexts: [{ name: 'fake', context: { cluster: 'fake', user: 'fake', namespace: 'logs' } }],
      'current-context': 'fake',
    });
  }

  put(resource: string, { metadata, ...rest }, type = 'MODIFIED'): void {
    const resourceVersion = String(this.#history.length + 1);
    const text = JSON.stringify({ metadata: { ...metadata, resourceVersion }, ...rest });
    this.#history.push({ resource, type, key: `${metadata.namespace}/${metadata.name}`, text });
    for (const [watch, watched] of this.#watches)
      if (watched === resource) watch.write(`{"type":"${type}","object":${text}}\n`);
  }

  /** Ends the watches, makes the changes, and forgets how they came. */
  compact(change: () => void): void {
    for (const watch of this.#watches.keys()) watch.end();
    this.#watches.clear();
    change();
    this.#compacted = this.#history.length;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.close().closeAllConnections();
  }

  async #answer(request, response: ServerResponse): Promise<unknown> {
    const { pathname, searchParams: query } = new URL(request.url, 'http://fake');
    response.setHeader('content-type', 'application/json');
    if (pathname.includes('/configmaps/')) {
      if (request.method === 'PATCH') this.positions = (await json(request))[0].value;
      return response.end(JSON.stringify({ data: this.positions }));
    }
    const resource = pathname.split('/').at(-1);
    const token = query.get('continue') ?? `${query.get('resourceVersion') ?? this.version}:0`;
    const [version, from] = token.split(':').map(Number);
    if (query.has('watch')) return this.#watch(resource, version, response);
    if (version < this.#compacted)
      return response.writeHead(410).end('{"message":"too old resource version"}');
    const objects = new Map<string, string>();
    for (const { type, key, text } of this.#history
      .slice(0, version)
      .filter((one) => one.resource === resource))
      if (type === 'DELETED') objects.delete(key);
      else objects.set(key, text);
    const to = from + Number(query.get('limit') ?? objects.size);
    const metadata = {
      resourceVersion: String(version),
      continue: to < objects.size ? `${version}:${to}` : undefined,
    };
    return response.end(
      `{"metadata":${JSON.stringify(metadata)},"items":[${[...objects.values()].slice(from, to)}]}`,
    );
  }

  #watch(resource: string, version: number, response: ServerResponse): void {
    if (version < this.#compacted) {
      response.end('{"type":"ERROR","object":{"kind":"Status","code":410}}\n');
      return;
    }
    response.flushHeaders();
    for (const { type, text } of this.#history.slice(version).filter((one) => one.resource === resource))
      response.write(`{"type":"${type}","object":${text}}\n`);
    this.#watches.set(response, resource);
    response.on('close', () => this.#watches.delete(response));
  }
}
