// The Kubernetes API of both collectors. It gives each pod the labels of a Helm release.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { FakeApiServer, pageOf } from '../../../support/api-server.ts';
import { pod } from '../../../support/kube-objects.ts';
import { labelsOf } from '../workload.ts';
import type { LogFile } from './files.ts';

const NODE = { metadata: { name: 'node-1' } };

/** Each file gets its own item, because vlagent reads only a container's latest file. `id` is its index among the files. */
function itemOf({ namespace, pod: name, uid, container }: LogFile, id: number) {
  const [, app = name, hash = '0'] = /^(.+)-(\w+)-\w+$/.exec(name) ?? [];
  return pod(`${namespace}/${name}`, [{ name: container, containerID: `containerd://${id}` }], {
    metadata: { uid, resourceVersion: '1', labels: labelsOf(app, 1, hash) },
    spec: { containers: [{ name: container }] },
  });
}

/** Resolves with the path of a kubeconfig file in `directory`. */
export async function serveApi(stack: AsyncDisposableStack, directory: string, files: readonly LogFile[]) {
  const api = stack.use(await new FakeApiServer().listen());
  const lists = {
    nodes: [NODE],
    namespaces: files.map(({ namespace: name }) => ({ metadata: { name } })),
    pods: files.map(itemOf),
  };
  api.route('GET', '/api/v1/nodes/:name', () => [200, NODE]);
  api.route('GET', '*/:resource', ({ url, names }, response) => {
    if (!url.searchParams.has('watch')) return pageOf(lists[names.resource], url, 1);
    response.flushHeaders();
    return 'taken';
  });
  const path = join(directory, 'kubeconfig');
  writeFileSync(path, api.kubeConfig());
  return path;
}
