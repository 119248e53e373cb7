// An open install of the last release that has collected lines into one topic is switched to the defaults of values-pods.yaml.
// The steps run in order and share that installation.
import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import { after, before, describe } from 'node:test';
import { runCli } from '../support/cli.ts';
import { eventually, Namespace } from '../support/cluster.ts';
import { BUCKET_SECRET, S3_HOST } from '../support/kube-bucket.ts';
import { loadReleaseImage } from '../support/kube-images.ts';
import {
  API_PORT,
  CHART,
  defaults,
  LOGGERS,
  NAME,
  RECOVERY_MS,
  RELEASE,
  Stack,
} from '../support/kube-stack.ts';
import { storySteps } from '../support/kube-story.ts';
import { lastRelease } from '../support/releases.ts';
import { S3Server } from '../support/s3-server.ts';
import { merged, type Values, withBareCollector } from '../support/values.ts';
import { assertClosedDoors } from './pods/doors.ts';
import { HOST_PATH, readerOf, scriptPod, tokenIn } from './pods/install.ts';
import { storedBytes } from './pods/stores.ts';

const { LAB } = process.env;
const LEADER = 'distributed-logger/role=leader';
const SECRET = 'correcthorsebattery';
const BUDGET = '1Mi';
const FLOOD_LINES = 2000;

const web = ({ name }: Namespace) =>
  scriptPod(
    'web',
    `let n = 0; setInterval(() => console.log(JSON.stringify({ msg: 'paid in ${name}', password: '${SECRET}', n: n++ })), 1000)`,
  );
/** Three times the budget in 20 s, which no compression makes smaller. */
const FLOOD = `let n = 0;
const timer = setInterval(() => {
  console.log('n=' + n++ + ' noise=' + require('node:crypto').randomBytes(1500).toString('base64'));
  if (n === ${FLOOD_LINES}) clearInterval(timer);
}, 10)`;
const HUNGRY = `console.log('loading'); setTimeout(() => { for (const all = []; ; ) all.push(Buffer.alloc(1e7, 1)); }, 2000)`;

describe('values-pods.yaml', () => {
  let stack: Stack;
  let shop: Namespace;
  let noisy: Namespace;
  let s3: S3Server;
  let bucket = { url: '' };
  /** The values that the upgrade keeps. */
  let shared: Values;
  let reader: Awaited<ReturnType<typeof readerOf>>;
  const step = storySteps(() => stack.namespace.diagnose());
  const kubectl = (...args: string[]) => stack.namespace.kubectl(args);
  const backUp = () =>
    eventually('a backup is made', RECOVERY_MS, () => kubectl('exec', `${NAME}-0`, '--', 'dlog', 'backup'));

  before(async () => {
    const released = await lastRelease();
    const image = await loadReleaseImage(released);
    if (LAB) {
      s3 = await S3Server.startCold(S3_HOST);
      bucket = { url: s3.newUrl(), endpoint: s3.endpoint, secretName: 'bucket' };
    }
    [shop, noisy] = [await Namespace.create('shop'), await Namespace.create('noisy')];
    await shop.apply(scriptPod('old', `console.log('before the upgrade')`));
    shared = {
      bucket,
      logger: { ...defaults.logger, extraEnv: [{ name: 'AWS_EC2_METADATA_DISABLED', value: 'true' }] },
      kafka: { enabled: true },
      producer: { ...defaults.producer, rate: 1 },
      consul: { ...defaults.consul, replicas: 1 },
      collector: { hostPath: HOST_PATH, includeNamespaces: ['dlog-*', shop.name, noisy.name] },
    };
    const values = merged(shared, { ...withBareCollector(), image });
    stack = await Stack.install(values, {
      chart: released.chart,
      prepare: (logs) => logs.apply(BUCKET_SECRET),
    });
  });
  after(async () => {
    // Deleting the namespace would leave the ClusterRoles.
    await stack?.namespace.helm(['uninstall', RELEASE]);
    for (const made of [stack, shop, noisy]) await made?.[Symbol.asyncDispose]();
    await s3?.close();
    if (LAB) await rm(HOST_PATH, { recursive: true, force: true, maxRetries: 5 });
  });

  step('the upgrade keeps the collected history, for the cluster-wide right', async () => {
    await eventually('the old release has the line', RECOVERY_MS, async () => {
      const text = await stack.namespace.httpGet(
        `${NAME}-0`,
        API_PORT,
        '/api/v1/topics/pods/search?q=upgrade',
      );
      return text.includes('before the upgrade') || undefined;
    });
    const topics = [{ name: 'pods.*', settings: { 'budget.bytes': BUDGET } }];
    const input = JSON.stringify(merged(shared, { image: defaults.image, logger: { topics } }));
    const values = ['--reset-values', `--values=${CHART}/values-pods.yaml`, '--values=-'];
    const upgrade = () => stack.namespace.helm(['upgrade', RELEASE, CHART, ...values, '--wait'], { input });
    await assert.rejects(upgrade(), /To close the install, run `kubectl .* delete statefulset/);
    await kubectl('delete', '--cascade=foreground', stack.loggerSet, stack.consulSet);
    console.log(await upgrade());
    await kubectl('rollout', 'status', `daemonset/${NAME}-collector`);
    reader = await readerOf(stack);
    await reader.found('pods', 'pod:=old "before the upgrade"');
  });

  step('each namespace gets a topic', async () => {
    // Lines go to the topic pods until the loggers have agreed on the topic pattern.
    await reader.found(`pods.${stack.namespace.name}`, '');
    await noisy.apply(web(noisy));
    await shop.apply(
      web(shop),
      scriptPod('private', `console.log('not for the log')`, {
        annotations: { 'distributed-logger/collect': 'false' },
      }),
      scriptPod('hungry', HUNGRY, { limits: { memory: '64Mi' }, restartPolicy: 'Always' }),
    );
    for (const { name } of [shop, noisy])
      await reader.found(`pods.${name}`, 'cluster:=kubernetes pod:=web n:0');
  });

  step('another upgrade changes no Secret and no pod, and helm test passes', async () => {
    const state = async () => [
      await kubectl(
        'get',
        'secrets',
        `--selector=distributed-logger/generated-for=${NAME}`,
        '--output=jsonpath={.items[*].metadata.resourceVersion}',
      ),
      await kubectl(
        'get',
        'statefulsets,daemonsets,deployments',
        '--output=jsonpath={.items[*].metadata.generation}',
      ),
    ];
    const before = await state();
    assert.ok(before.every(Boolean));
    await stack.upgrade([]);
    assert.deepEqual(await state(), before);
    await stack.namespace.helm(['test', RELEASE]);
  });

  step('an unrelated pod gets nothing from any port', () => assertClosedDoors(stack.namespace, noisy));

  step('the leader prints the producer’s messages, and no collected line', async () => {
    const printed = await eventually('a message is printed', RECOVERY_MS, async () => {
      const text = await kubectl('logs', `--selector=${LOGGERS}`, '--tail=-1');
      return text.includes('Received Message: ') ? text : undefined;
    });
    assert.doesNotMatch(printed, /paid in/);
  });

  step('Grafana’s token reads the lines, and that of Prometheus only the metrics', async () => {
    const query = `/loki/api/v1/query_range?${new URLSearchParams({ query: '{cluster="kubernetes", pod="web"}' })}`;
    const as = async (secret: string) => ({
      'x-scope-orgid': 'pods*',
      authorization: `Bearer ${await tokenIn(stack.namespace, secret)}`,
    });
    assert.match((await reader.ask(query, await as('generated-grafana-token'))).text, /paid in/);
    assert.match((await reader.ask('/metrics', await as('metrics'))).text, /^distributed_logger_is_leader/m);
    assert.doesNotMatch((await reader.ask(query, await as('metrics'))).text, /paid in/);
  });

  step('OOMKilled and BackOff stand among the pod’s lines', async () => {
    const first = async (q: string) =>
      (await reader.found(`pods.${shop.name}`, `pod:=hungry container:=app ${q}`))[0];
    const [line, killed, backOff] = [
      await first('stream:stdout loading'),
      await first('stream:event OOMKilled'),
      await first('reason:BackOff'),
    ];
    assert.deepEqual([killed.level, backOff.level], ['error', 'warn']);
    assert.ok(line.time < killed.time && line.time < backOff.time);
    await shop.kubectl(['delete', 'pod', 'hungry']);
  });

  step('dlog logs finds the loggers by itself, and prints the run that ran out of memory', async () => {
    await eventually('the run is printed with its end', RECOVERY_MS, async () => {
      const { code, output, errors } = await runCli(['logs', '-n', shop.name, 'hungry', '--previous']);
      assert.equal(code, 0, errors);
      assert.equal(output.match(/ hungry .*loading$/gm)?.length, 1, output);
      assert.match(output, /loading\n.* ERROR +hungry .*OOMKilled/s);
      return true;
    });
  });

  step('nothing is stored of a pod that opted out', async () => {
    assert.match(await shop.kubectl(['logs', 'private']), /not for the log/);
    assert.deepEqual(await reader.search('pods*', 'pod:=private stream:stdout'), []);
  });

  step(
    'a masked secret is on no volume, queue or bucket',
    async () => {
      assert.ok((await shop.kubectl(['logs', 'web'])).includes(SECRET));
      await backUp();
      const places = await eventually('each place has the masked line', RECOVERY_MS, async () => {
        const all = await storedBytes(stack, s3, bucket.url);
        for (const [place, bytes] of all) assert.ok(bytes.includes('"password":"***"'), place);
        return all;
      });
      for (const [place, bytes] of places) assert.ok(!bytes.includes(SECRET), place);
    },
    { skip: !LAB && 'LAB is not set' },
  );

  step('a flood through a failover evicts only its own namespace’s lines', async () => {
    const flooded = `pods.${noisy.name}`;
    await noisy.apply(scriptPod('flood', FLOOD));
    await reader.found(flooded, 'pod:=flood n:*');
    await kubectl('delete', 'pod', `--selector=${LEADER}`, '--wait=false');
    await reader.found(flooded, `pod:=flood n:${FLOOD_LINES - 1}`);
    // With a bucket, a budget counts only what the bucket has.
    if (LAB) await backUp();
    await eventually(
      'the first line of the flood is gone',
      RECOVERY_MS,
      async () => (await reader.search(flooded, 'pod:=flood n:0')).length === 0 || undefined,
    );
    await reader.found(`pods.${shop.name}`, 'pod:=web n:0');
    await reader.found('pods', 'pod:=old "before the upgrade"');
  });
});
