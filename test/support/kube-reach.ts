// A logger's ports, for requests with a token. The API server's proxy to pods would drop the Authorization header.
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { pipeline } from 'node:stream/promises';
import { KubeLoggers } from '../../src/cli/kube/index.ts';
import type { Namespace } from './cluster.ts';
import { apiCall } from './kube-proxy.ts';

const HOST = '127.0.0.1';

export interface Reached extends AsyncDisposable {
  readonly host: string;
  readonly port: number;
}

/** Directly on the lab, else through a port-forward. */
export async function reachPod(logs: Namespace, pod: string, port: number): Promise<Reached> {
  if (process.env.LAB) {
    const { status } = JSON.parse(await apiCall('GET', `/api/v1/namespaces/${logs.name}/pods/${pod}`));
    return { host: status.podIP, port, async [Symbol.asyncDispose]() {} };
  }
  const ended = new AbortController();
  const { signal } = ended;
  const loggers = await KubeLoggers.open({ namespace: logs.name }, signal);
  const server = createServer({ noDelay: true }, (client) => {
    loggers
      .dial(pod, port, signal)
      .then((socket) => Promise.all([pipeline(client, socket, { signal }), pipeline(socket, client)]))
      .catch(() => client.destroy());
  });
  await once(server.listen({ host: HOST, port: 0, signal }), 'listening');
  return {
    host: HOST,
    port: (server.address() as AddressInfo).port,
    [Symbol.asyncDispose](): Promise<void> {
      ended.abort();
      return loggers.close();
    },
  };
}
