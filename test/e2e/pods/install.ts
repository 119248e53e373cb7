// What the steps on the installation of values-pods.yaml share.
import assert from 'node:assert/strict';
import { send } from '../../support/api.ts';
import { eventually, type Namespace } from '../../support/cluster.ts';
import { IMAGE, NAME, RECOVERY_MS, type Stack } from '../../support/kube-stack.ts';
import { reachLeader } from './access.ts';

/** Of the collectors' queues. */
export const HOST_PATH = '/var/tmp/distributed-logger-e2e-pods';

/** A pod that runs a script. */
export const scriptPod = (
  name: string,
  script: string,
  { annotations = {}, limits = {}, restartPolicy = 'Never' } = {},
) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name, annotations },
  spec: {
    restartPolicy,
    terminationGracePeriodSeconds: 0,
    containers: [
      {
        name: 'app',
        image: IMAGE,
        imagePullPolicy: 'IfNotPresent',
        args: ['-e', script],
        resources: { limits },
      },
    ],
  },
});

/** The token in a Secret of the release. */
export const tokenIn = async (logs: Namespace, suffix: string): Promise<string> =>
  atob((await logs.get<{ data: { token: string } }>('secret', `${NAME}-${suffix}`)).data.token);

/** A client of whichever logger leads, with the cluster-wide right unless a request has another token. */
export async function readerOf({ namespace: logs }: Stack) {
  const admin = (
    await logs.kubectl(['create', 'token', `${NAME}-admin`, '--audience=distributed-logger'])
  ).trim();
  const ask = async (path: string, headers = {}) => {
    await using leader = await reachLeader(logs);
    return await send(leader.url + path, { headers: { authorization: `Bearer ${admin}`, ...headers } });
  };
  const search = async (topic: string, q: string) => {
    const { status, text } = await ask(
      `/api/v1/search?${new URLSearchParams({ topic, q, order: 'oldest' })}`,
    );
    assert.equal(status, 200, text);
    return text
      .trim()
      .split('\n')
      .map((row) => JSON.parse(row))
      .filter((row) => 'value' in row);
  };
  const found = (topic: string, q: string) =>
    eventually(`${q} is found in ${topic}`, RECOVERY_MS, async () => {
      const rows = await search(topic, q);
      return rows.length > 0 ? rows : undefined;
    });
  return { ask, search, found };
}
