// The runbook for a leaked secret, on the README install with a bucket and an exported table, while the leader is deleted.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { GetObjectCommand } from '@aws-sdk/client-s3';
import { runCli } from '../support/cli.ts';
import { eventually, Namespace } from '../support/cluster.ts';
import { filesIn, holders } from '../support/erasure.ts';
import { BUCKET_SECRET, S3_HOST } from '../support/kube-bucket.ts';
import { installForPods } from '../support/kube-pods-install.ts';
import { LOGGERS, NAME, RECOVERY_MS } from '../support/kube-stack.ts';
import { BUCKET, S3Server, s3Environment } from '../support/s3-server.ts';
import { readerOf, scriptPod } from './pods/install.ts';

const LINES = 60;
const LEAKS = [7, 8, LINES - 1];
const SECRET = `k${randomBytes(12).toString('hex')}`;
/** The pod's own specification must not have the secret in one piece. */
const SCRIPT = `const secret = ${JSON.stringify([...SECRET])}.join('');
for (let n = 0; n < ${LINES}; n++) console.log('n=' + n + ' connecting with ' + (${JSON.stringify(LEAKS)}.includes(n) ? secret : 'harmless' + n));
setInterval(() => {}, 1000)`;

test('a printed secret leaves every copy, and all other lines stay', {
  skip: !process.env.LAB && 'LAB is not set',
}, async () => {
  await using cleanup = new AsyncDisposableStack();
  const s3 = cleanup.adopt(await S3Server.startCold(S3_HOST), (server) => server.close());
  const [url, table] = [s3.newUrl(), s3.newUrl()];
  const values = {
    bucket: { url, endpoint: s3.endpoint, secretName: 'bucket' },
    export: { url: table, schedule: '0 0 29 2 *', resources: { requests: { cpu: '10m' } } },
    logger: { extraEnv: [{ name: 'AWS_EC2_METADATA_DISABLED', value: 'true' }] },
  };
  const stack = await installForPods('values-pods.yaml', values, cleanup, {
    prepare: (logs) => logs.apply(BUCKET_SECRET),
  });
  const logs = stack.namespace;
  const shop = cleanup.use(await Namespace.create('shop'));
  const reader = await readerOf(stack);
  const topic = `pods.${shop.name}`;
  const printed = async () =>
    (await reader.search(topic, 'pod:=checkout stream:stdout')).map(({ offset, time, source, value }) => ({
      offset,
      time,
      source,
      value,
    }));

  async function exportTable(job: string): Promise<void> {
    await eventually('a backup is made', RECOVERY_MS, () =>
      logs.kubectl(['exec', `${NAME}-0`, '--', 'dlog', 'backup']),
    );
    await logs.kubectl(['create', 'job', job, `--from=cronjob/${NAME}-export`]);
    await logs.kubectl(['wait', `job/${job}`, '--for=condition=Complete', '--timeout=120s']);
  }

  /** The places that have a text in any of their files. */
  async function placesWith(text: string): Promise<string[]> {
    const places: Record<string, Iterable<[string, Buffer]>> = {};
    for (const { name } of await stack.loggers()) {
      const { volumeName } = (await logs.get('pvc', `data-${name}`)).spec;
      places[name.slice(-1)] = filesIn((await logs.get('pv', volumeName)).spec.hostPath.path);
    }
    for (const [place, prefix] of Object.entries({ bucket: url, table })) {
      const objects = [];
      for (const Key of await s3.keys(prefix)) {
        const { Body } = await s3.client.send(new GetObjectCommand({ Bucket: BUCKET, Key }));
        objects.push([Key, Buffer.from(await Body.transformToByteArray())]);
      }
      places[place] = objects;
    }
    const found = [];
    for (const [place, files] of Object.entries(places))
      if ((await holders(files, text)).length > 0) found.push(place);
    return found;
  }
  const EVERYWHERE = ['0', '1', '2', 'bucket', 'table'];

  // Lines go to the topic pods until the loggers have agreed on the topic pattern.
  await reader.found(`pods.${logs.name}`, '');
  await shop.apply(scriptPod('checkout', SCRIPT));
  await reader.found(topic, `pod:=checkout n:${LINES - 1}`);
  await exportTable('before');
  const before = await printed();
  assert.deepEqual([before.length, await placesWith(SECRET)], [LINES, EVERYWHERE]);

  await shop.kubectl(['delete', 'pod', 'checkout']);
  const erase = () =>
    runCli(
      [
        'erase',
        '--kube',
        '--namespace',
        logs.name,
        '--matching',
        `namespace:=${shop.name} connecting`,
        '--containing-file',
        '-',
        '--table',
        table,
        '--yes',
      ],
      { input: `${SECRET}\n`, environment: s3Environment(s3.endpoint) },
    );
  const erasing = erase();
  let hasEnded = false;
  void erasing.then(() => (hasEnded = true));
  await eventually('the erasure has begun', RECOVERY_MS, async () => {
    const { text } = await reader.ask('/api/v1/erasure');
    return hasEnded || JSON.parse(text).erasesLines || undefined;
  });
  if (hasEnded) assert.fail(`it ended before the failover: ${(await erasing).errors}`);
  await logs.kubectl(['delete', 'pod', '--selector=distributed-logger/role=leader']);
  const result = await erasing;
  assert.equal(result.code, 0, result.errors);
  assert.match(result.output, /^erased 3 lines/);

  assert.deepEqual([await placesWith(SECRET), await placesWith('harmless9')], [[], EVERYWHERE]);
  assert.deepEqual(
    await printed(),
    before.map((row, n) => (LEAKS.includes(n) ? { ...row, value: '[erased]' } : row)),
  );
  await exportTable('after');
  assert.deepEqual(await placesWith(SECRET), []);
  const output = await logs.kubectl(['logs', `--selector=${LOGGERS}`, '--tail=-1']);
  assert.ok(!(output + result.errors + result.output).includes(SECRET));
});
