// dlog kafka forward, in front of loggers whose advertised names only the Kubernetes API can reach.
import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Consumer, Producer, stringSerializers } from '@platformatic/kafka';
import { KubeConfig } from '../../src/common/kubernetes/client-node.ts';
import { Authority, putPair } from '../support/authority.ts';
import { startCli } from '../support/cli.ts';
import { sharedConsul } from '../support/consul.ts';
import { eventually } from '../support/eventually.ts';
import { KubeForwardDouble, NAMESPACE } from '../support/kube-forward.ts';
import { Loggers } from '../support/loggers.ts';

const consul = sharedConsul();
const DOMAIN = `loggers.${NAMESPACE}.svc`;

test('a client without TLS writes and reads loggers with TLS, through a kill of the leader', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-forward-'));
  t.after(() => rm(directory, { recursive: true, force: true }));
  const authority = await Authority.make('authority');
  const names = ['127.0.0.1', `*.${DOMAIN}`];
  const { certFile, keyFile } = await putPair(
    directory,
    'api',
    await authority.certificate('logger', { names }),
  );
  const loggers = await Loggers.start(t, {
    consulUrls: consul().urls,
    kafka: true,
    access: { ca: authority.ca },
    environment: {
      DLOG_KAFKA_ADVERTISED: `logger-{ordinal}.${DOMAIN}:9092`,
      DLOG_API_TLS_CERT_FILE: certFile,
      DLOG_API_TLS_KEY_FILE: keyFile,
    },
  });
  const leader = await loggers.inSync();
  const kube = await KubeForwardDouble.start(t);
  for (const [at, { id, kafka }] of loggers.all.entries())
    kube.pods.push({ name: id, ip: `10.0.0.${at}`, port: Number(kafka.split(':')[1]), scheme: 'HTTPS' });
  const kubeConfig = new KubeConfig();
  kube.load(kubeConfig);
  const environment = { KUBECONFIG: join(directory, 'config'), DLOG_CA_FILE: join(directory, 'ca') };
  await writeFile(environment.KUBECONFIG, kubeConfig.exportConfig());
  await writeFile(environment.DLOG_CA_FILE, authority.ca);
  const dlog = startCli(['kafka', 'forward', '--kube', '-n', 'logs', '--port', '0', '--json'], environment);
  t.after(() => dlog.interrupt());
  await eventually('it listens', async () => dlog.lines.length > 0 || dlog.code() !== null);
  assert.equal(dlog.code(), null, dlog.errors());

  const topic = loggers.cluster;
  const bootstrapBrokers = [JSON.parse(dlog.lines[0]!).address];
  const options = { clientId: 'laptop', bootstrapBrokers, retries: 200, retryDelay: 100 };
  const producer = new Producer({ ...options, serializers: stringSerializers, idempotent: true });
  const consumer = new Consumer({ ...options, groupId: 'laptop', maxWaitTime: 100 });
  try {
    await producer.send({ messages: [{ topic, value: 'before' }] });
    await leader.kill();
    await producer.send({ messages: [{ topic, value: 'after' }] });
    const values: string[] = [];
    for await (const { value } of await consumer.consume({ topics: [topic], mode: 'earliest' }))
      if (values.push(String(value)) === 2) break;
    assert.deepEqual(values, ['before', 'after']);
  } finally {
    await Promise.all([producer.close(), consumer.close(true)]);
  }
  assert.equal(await dlog.interrupt(), 0);
});
