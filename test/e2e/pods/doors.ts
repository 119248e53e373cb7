// What a pod of another namespace gets from the release's ports. The release has no NetworkPolicy.
import assert from 'node:assert/strict';
import { eventually, type Namespace } from '../../support/cluster.ts';
import { ClientPod } from '../../support/kube-client-pod.ts';
import { API_PORT, IMAGE, KAFKA_PORT, NAME, RECOVERY_MS } from '../../support/kube-stack.ts';

/** `refused` are further requests to the API, each a method and a path, that must need a token. It is null for an open API. */
export async function assertClosedDoors(
  logs: Namespace,
  other: Namespace,
  refused: readonly string[][] | null = [['GET', '/metrics']],
): Promise<void> {
  // It trusts the authorities, so that every refusal is the server's.
  for (const name of ['peer', 'consul']) {
    const { data } = await logs.get('secret', `${NAME}-generated-${name}-tls`);
    await other.apply({
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name },
      data: { 'ca.crt': data['ca.crt'] },
    });
  }
  const pod = await ClientPod.start(other, 'unrelated', IMAGE, {}, { peer: 'peer', consul: 'consul' });
  const logger = `${NAME}-0.${NAME}-headless.${logs.name}.svc`;
  const consul = `${NAME}-consul-0.${NAME}-consul.${logs.name}.svc`;
  const api = `http://${logger}:${API_PORT}`;
  await eventually(
    'the name leads to the logger',
    RECOVERY_MS,
    async () => (await pod.call({ url: `${api}/livez` })).status === 200 || undefined,
  );

  if (refused !== null) {
    for (const [method, path] of [
      ['GET', '/api/v1/search?topic=pods*'],
      ['GET', '/api/v1/log?offset=0'],
      ['POST', '/api/v1/log'],
      ['DELETE', '/api/v1/topics/pods'],
      ...refused,
    ])
      assert.equal((await pod.call({ url: api + path, method })).status, 401, path);
    await assert.rejects(
      other.kubectl(['exec', 'unrelated', '--', 'dlog', 'kafka', 'check', `${logger}:${KAFKA_PORT}`]),
      /token/,
    );
  }
  for (const port of [9090, 9091]) await pod.assertNeedsCertificate(`${logger}:${port}`, 'peer');

  const register = `/v1/kv/distributed-logger/${NAME}/leader`;
  for (const method of ['GET', 'PUT'])
    assert.equal(
      (await pod.call({ url: `https://${consul}:8501${register}`, method, ca: 'consul' })).status,
      403,
    );
  assert.equal((await pod.call({ url: `http://${consul}:8500${register}` })).body, 'ECONNREFUSED');
  const settings = await logs.kubectl(['logs', `${NAME}-consul-0`, '--limit-bytes=4000']);
  assert.match(settings, /Gossip Encryption: true/);
  assert.match(settings, /Internal RPC TLS: Verify Incoming: true/);
}
