// A real logger gives Kafka's port the same rights and audit lines as the API.
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { send } from '../../support/api.ts';
import { testConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { KafkaClient } from '../../support/kafka-client.ts';
import { Loggers } from '../../support/loggers.ts';
import { RbacDouble } from '../../support/rbac.ts';

test("Kafka's port asks Kubernetes, also about later topics, and audits a login at any log level", async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-wiring-'));
  t.after(() => rm(directory, { recursive: true, force: true }));
  const rbac = new RbacDouble({
    admin: ['get pods/log', 'read topics logs', 'operate topics logs'],
    team: ['get pods/log shop', 'get pods/log till'],
  });
  const KUBECONFIG = join(directory, 'kubeconfig');
  using _ = await rbac.serve(KUBECONFIG);
  const loggers = await Loggers.start(t, {
    consulUrls: (await testConsul(t)).urls,
    count: 1,
    kafka: true,
    access: { token: 'admin' },
    environment: { KUBECONFIG, DLOG_KUBERNETES_ACCESS: 'true', DLOG_AUDIT: 'true', DLOG_LOG_LEVEL: 'error' },
  });
  const [logger] = loggers.all;
  const create = (name: string) =>
    send(`${logger.api}/api/v1/topics/${name}`, {
      method: 'PUT',
      headers: { authorization: 'Bearer admin' },
    });
  for (const name of ['pods.shop', 'pods.bank', 'pods-archive']) await create(name);

  const client = await KafkaClient.connect(Number(logger.kafka.split(':')[1]));
  t.after(() => client.socket.destroy());
  await client.ask('SaslHandshake', 1, { mechanism: 'PLAIN' });
  assert.equal(
    (await client.ask('SaslAuthenticate', 2, { authBytes: Buffer.from('\0user\0team') })).errorCode,
    0,
  );
  const listed = async () =>
    (await client.ask('Metadata', 12, { topics: null })).topics.map(({ name }) => name);
  assert.deepEqual(await listed(), ['pods.shop']);
  await create('pods.till');
  assert.deepEqual(await listed(), ['pods.shop', 'pods.till']);
  const isAudited = () =>
    logger.lines.some((line) => /"event":"audit","kind":"login","user":"team"/.test(line));
  await eventually('the login is audited', isAudited, 30_000);
});
