// Pods and Events as a real cluster has them, and the fake API server with their lists, watches and history.
import { createHash } from 'node:crypto';
import type { ServerResponse } from 'node:http';
import { type Answer, FakeApiServer, failure, pageOf } from './api-server.ts';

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

export class KubeObjects extends FakeApiServer {
  /** The data of the only ConfigMap. */
  positions: Record<string, string> | undefined;
  /** The oldest resourceVersion that is still known. */
  #compacted = 0;
  readonly #history: { resource: string; type: string; key: string; text: string }[] = [];
  readonly #watches = new Map<ServerResponse, { resource: string; from: number }>();

  constructor() {
    super('logs');
    this.route('GET', '*/configmaps/:name', () => [200, { data: this.positions }]);
    this.route('PATCH', '*/configmaps/:name', ({ body }) => {
      this.positions = JSON.parse(body)[0].value;
      return [200, { data: this.positions }];
    });
    this.route('GET', '*/:resource', ({ url, names }, response) => {
      const query = url.searchParams;
      const version = Number(
        query.get('continue')?.split(':')[0] ?? query.get('resourceVersion') ?? this.version,
      );
      // A list of version 0 may have any version.
      if (!query.has('watch')) return this.#list(names.resource, version || this.#history.length, url);
      this.#watch(names.resource, version, response);
      return 'taken';
    });
  }

  static start(): Promise<KubeObjects> {
    return new KubeObjects().listen();
  }

  get version(): string {
    return String(this.#history.length);
  }

  put(resource: string, { metadata, ...rest }, type = 'MODIFIED'): void {
    const resourceVersion = String(this.#history.length + 1);
    const text = JSON.stringify({ metadata: { ...metadata, resourceVersion }, ...rest });
    this.#history.push({ resource, type, key: `${metadata.namespace}/${metadata.name}`, text });
    for (const [watch, watched] of this.#watches)
      if (watched.resource === resource && this.#history.length > watched.from)
        watch.write(`{"type":"${type}","object":${text}}\n`);
  }

  /** Ends the watches, makes the changes, and forgets how they came. */
  compact(change: () => void): void {
    for (const watch of this.#watches.keys()) watch.end();
    this.#watches.clear();
    change();
    this.#compacted = this.#history.length;
  }

  /** Goes back to an earlier version, as a restore of etcd does. */
  restore(version: string): void {
    for (const watch of this.#watches.keys()) watch.destroy();
    this.#watches.clear();
    this.#history.length = Number(version);
  }

  #list(resource: string, version: number, url: URL): Answer {
    if (version < this.#compacted) return failure(410, 'too old resource version');
    const objects = new Map<string, string>();
    for (const { type, key, text } of this.#history
      .slice(0, version)
      .filter((one) => one.resource === resource))
      if (type === 'DELETED') objects.delete(key);
      else objects.set(key, text);
    // Only the objects of the page are parsed.
    const items = [...objects.values()].map((text) => ({ toJSON: () => JSON.parse(text) }));
    return pageOf(items, url, version);
  }

  #watch(resource: string, version: number, response: ServerResponse): void {
    if (version < this.#compacted) {
      response.end('{"type":"ERROR","object":{"kind":"Status","code":410}}\n');
      return;
    }
    response.flushHeaders();
    for (const { type, text } of this.#history.slice(version).filter((one) => one.resource === resource))
      response.write(`{"type":"${type}","object":${text}}\n`);
    // As in Kubernetes, a watch from a version in the future is accepted.
    this.#watches.set(response, { resource, from: version });
    response.on('close', () => this.#watches.delete(response));
  }
}
