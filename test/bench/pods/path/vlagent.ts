// Runs vlagent's collector for Kubernetes. That finds its files through the Kubernetes API, so a small server describes their pods.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { guardChild } from '../../../../src/stack/child.ts';
import type { LogFile } from './files.ts';

const NODE = { metadata: { name: 'node-1' } };

/** Each file gets its own item, because vlagent reads only a container's latest file. */
function responsesFor(files: readonly LogFile[]): Record<string, object> {
  const pods = files.map(({ namespace, pod, container: name }, id) => ({
    metadata: { namespace, name: pod },
    spec: { nodeName: NODE.metadata.name, containers: [{ name }] },
    status: { containerStatuses: [{ name, containerID: `containerd://${id}` }] },
  }));
  return {
    '/api/v1/nodes': { items: [NODE] },
    [`/api/v1/nodes/${NODE.metadata.name}`]: NODE,
    '/api/v1/namespaces': { items: files.map(({ namespace }) => ({ metadata: { name: namespace } })) },
    '/api/v1/pods': { items: pods },
  };
}

/** Resolves with the path of a kubeconfig file. */
async function serveApi(stack: AsyncDisposableStack, directory: string, files: readonly LogFile[]) {
  const responses = responsesFor(files);
  const server = createServer((request, response) => {
    const { pathname, searchParams } = new URL(request.url, 'http://127.0.0.1');
    if (searchParams.has('watch')) response.flushHeaders();
    else response.end(JSON.stringify(responses[pathname]));
  });
  await once(stack.use(server).listen(0, '127.0.0.1'), 'listening');
  const name = 'bench';
  const config = {
    'current-context': name,
    contexts: [{ name, context: { cluster: name, user: name } }],
    clusters: [{ name, cluster: { server: `http://127.0.0.1:${(server.address() as AddressInfo).port}` } }],
    users: [{ name }],
  };
  writeFileSync(join(directory, 'kubeconfig'), JSON.stringify(config));
  return join(directory, 'kubeconfig');
}

/** It sends every line to each of `urls`. Resolves with its process id. */
export async function startVlagent(
  stack: AsyncDisposableStack,
  program: string,
  { directory, files, urls }: { directory: string; files: readonly LogFile[]; urls: readonly string[] },
): Promise<number> {
  const links = join(directory, 'containers');
  mkdirSync(links, { recursive: true });
  for (const [id, { namespace, pod, container, path }] of files.entries())
    symlinkSync(path, join(links, `${pod}_${namespace}_${container}-${id}.log`));
  const flags = [
    '-httpListenAddr=127.0.0.1:0',
    '-kubernetesCollector',
    `-kubernetesCollector.logsPath=${links}`,
    `-tmpDataPath=${directory}`,
    '-loggerLevel=ERROR',
    ...urls.map((url) => `-remoteWrite.url=${url}/insert/native`),
  ];
  const env = { KUBECONFIG: await serveApi(stack, directory, files) };
  const child = spawn(program, flags, { env, stdio: ['ignore', 'ignore', 'inherit'] });
  guardChild(child);
  stack.defer(async () => void (child.kill('SIGKILL') && (await once(child, 'exit'))));
  return child.pid as number;
}
