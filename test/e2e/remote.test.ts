// The README's install, and a release of values-remote.yaml that sends to it through a link and HAProxy with TLS on this machine. Both
// collect the same namespace, so every pod exists in both "clusters" under the same name. OUTAGE_MINUTES shortens the outage.
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { PATIENCE_MS } from '../../src/common/contract/pod-states.ts';
import { runCli } from '../support/cli.ts';
import { eventually, Namespace } from '../support/cluster.ts';
import { assertAsPrinted, Lines } from '../support/kube-lines.ts';
import { installForPods } from '../support/kube-pods-install.ts';
import { API_PORT, CHART, defaults, NAME, RECOVERY_MS, type Stack } from '../support/kube-stack.ts';
import { storySteps } from '../support/kube-story.ts';
import { type RemoteLink, startLink } from '../support/remote-link.ts';
import { readerOf, scriptPod, tokenIn } from './pods/install.ts';

const { LAB, OUTAGE_MINUTES = '10' } = process.env;
/** This machine, as the lab's pods reach it. */
const HOST = '10.200.0.1';
const CENTRAL_SECRET = `${NAME}-generated-remote-prod-token`;
const COLLECTORS = '--selector=app.kubernetes.io/component=collector';

const secretOf = (name: string, stringData: object) => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { name },
  stringData,
});

/** It crashes once, and then works. Its volume outlives the container. */
function crashingOnce(name: string) {
  const script = `if (!fs.existsSync('/state/ran')) { fs.writeFileSync('/state/ran', ''); console.log('panic: no rates'); process.exit(3); }
    setInterval(() => {}, 1000)`;
  const pod = scriptPod(name, script, { restartPolicy: 'Always' });
  Object.assign(pod.spec, { volumes: [{ name: 'state', emptyDir: {} }] });
  Object.assign(pod.spec.containers[0], { volumeMounts: [{ name: 'state', mountPath: '/state' }] });
  return pod;
}

describe('a remote cluster', { skip: !LAB && 'needs LAB' }, () => {
  const cleanup = new AsyncDisposableStack();
  let stack: Stack;
  let remote: Namespace;
  let link: RemoteLink;
  let lines: Lines;
  let shop: Namespace;
  let reader: Awaited<ReturnType<typeof readerOf>>;
  const step = storySteps(async () => {
    console.log(await remote.kubectl(['logs', COLLECTORS, '--all-containers', '--tail=10']).catch(String));
    await stack.namespace.diagnose();
  });

  before(async () => {
    const directory = await mkdtemp(join(tmpdir(), 'dlog-remote-'));
    cleanup.defer(() => rm(directory, { recursive: true, force: true, maxRetries: 5 }));
    const includeNamespaces = ['lines-*'];
    const values = { remoteClusters: { prod: { budgetBytes: '512Mi' } }, collector: { includeNamespaces } };
    stack = await installForPods('values-pods.yaml', values, cleanup);
    reader = await readerOf(stack);
    const leader = await stack.namespace.get<{ spec: { clusterIP: string } }>('service', `${NAME}-leader`);
    link = cleanup.use(
      await startLink(directory, HOST, [`server leader ${leader.spec.clusterIP}:${API_PORT}`]),
    );

    remote = cleanup.use(await Namespace.create('remote'));
    const token = await tokenIn(stack.namespace, 'generated-remote-prod-token');
    await remote.apply(secretOf('token', { token }), secretOf('ca', { 'ca.crt': link.ca }));
    const collector = {
      endpoint: link.url,
      clusterName: 'prod',
      tokenSecret: { name: 'token' },
      caSecret: { name: 'ca' },
      includeNamespaces,
      hostPath: directory,
    };
    cleanup.defer(async () => {
      await remote.helm(['uninstall', 'prod']);
      await remote.kubectl(['wait', '--for=delete', 'pod', COLLECTORS, '--timeout=1m']).catch(() => {});
    });
    const files = ['--values', `${CHART}/values-remote.yaml`, '--values', '-'];
    const input = JSON.stringify({ image: defaults.image, collector });
    console.log(
      await remote.helm(['install', 'prod', CHART, ...files, '--wait', '--timeout', '4m'], { input }),
    );
    lines = await Lines.start(stack, cleanup, 'remote-pods.prod');
    shop = lines.namespace;
  });
  after(() => cleanup.disposeAsync());

  async function assertEachLineOnce(): Promise<void> {
    const counts = await lines.check();
    console.log(JSON.stringify(counts));
    assert.ok(counts.inOrder > 0);
    assertAsPrinted(counts);
  }

  const dlog = async (...args: string[]): Promise<string> => {
    const { code, output, errors } = await runCli([...args, '--release', `${stack.namespace.name}/dlog`]);
    assert.equal(code, 0, errors);
    return output;
  };

  step('sends each line once, masked, and apart from the local pod with the same name', async () => {
    await shop.apply(scriptPod('db-0', `console.log('ready with password=hunter22'); process.exit(37)`));
    await assertEachLineOnce();
    for (const topic of ['pods*', 'remote-pods.*'])
      for (const term of ['exit_code:37', 'stream:stdout']) await reader.found(topic, `pod:=db-0 ${term}`);
    const rows = await reader.search('pods*,remote-pods.*', 'pod:=db-0 stream:stdout');
    assert.deepEqual(rows.map(({ source, value }) => `${source.cluster}: ${value}`).sort(), [
      'kubernetes: ready with password=***',
      'prod: ready with password=***',
    ]);
    const logs = ['logs', '-n', shop.name, 'db-0'];
    assert.equal(await dlog(...logs, '--from-cluster', 'prod', '--plain'), 'ready with password=***\n');
    assert.doesNotMatch(await dlog(...logs), /prod\//);
    const trouble = await dlog('trouble', '-A');
    for (const cluster of ['kubernetes', 'prod'])
      assert.ok(trouble.includes(`${cluster}/${shop.name}/db`), trouble);
  });

  step('only a Role that names remote topics opens them', async () => {
    const logs = stack.namespace;
    const topic = `remote-pods.prod.${shop.name}`;
    const account = (name: string): string => `--serviceaccount=${logs.name}:${name}`;
    const names = ['team', 'platform', 'oncall', 'operator'];
    for (const name of names) await logs.kubectl(['create', 'serviceaccount', name]);
    await shop.kubectl(['create', 'rolebinding', 'team', '--clusterrole=view', account('team')]);
    await logs.kubectl([
      'create',
      'clusterrolebinding',
      logs.name,
      '--clusterrole=view',
      account('platform'),
    ]);
    cleanup.defer(async () => void (await logs.kubectl(['delete', 'clusterrolebinding', logs.name])));
    for (const [name, resourceName] of Object.entries({ oncall: topic, operator: 'remote-pods.prod.*' })) {
      const rule = {
        apiGroups: ['distributed-logger'],
        resources: ['topics'],
        verbs: ['read'],
        resourceNames: [resourceName],
      };
      await logs.apply({
        apiVersion: 'rbac.authorization.k8s.io/v1',
        kind: 'Role',
        metadata: { name },
        rules: [rule],
      });
      await logs.kubectl(['create', 'rolebinding', name, `--role=${name}`, account(name)]);
    }
    const tokens: Record<string, string> = {
      sender: await tokenIn(logs, 'generated-remote-prod-token'),
      grafana: await tokenIn(logs, 'generated-grafana-token'),
    };
    for (const name of names) tokens[name] = (await logs.kubectl(['create', 'token', name])).trim();
    const statuses: Record<string, number[]> = {};
    for (const [name, token] of Object.entries(tokens)) {
      statuses[name] = [];
      for (const one of [`pods.${shop.name}`, topic, 'remote-pods.prod']) {
        const answer = await reader.ask(`/api/v1/topics/${one}/log?limit=1`, {
          authorization: `Bearer ${token}`,
        });
        statuses[name].push(answer.status);
      }
    }
    assert.deepEqual(statuses, {
      sender: [403, 403, 403],
      grafana: [200, 403, 403],
      team: [200, 403, 403],
      platform: [200, 403, 403],
      oncall: [403, 200, 403],
      operator: [403, 200, 200],
    });
  });

  step('a failover behind the proxy, with 100 ms of added latency', async () => {
    link.latencyMs = 100;
    const { name, epoch } = await stack.agreedLeader();
    await stack.namespace.kubectl(['delete', 'pod', name, '--grace-period=1']);
    await stack.agreedLeader(epoch + 1);
    await assertEachLineOnce();
    assert.match(
      (await reader.ask('/metrics')).text,
      /remote_cluster_heard_timestamp_seconds\{remote_cluster="prod"} [1-9]/,
    );
  });

  step('the token is replaced in both clusters at once', async () => {
    const former = await tokenIn(stack.namespace, 'generated-remote-prod-token');
    const patch = ['--patch', JSON.stringify({ stringData: { token: crypto.randomUUID() } })];
    await stack.namespace.kubectl(['patch', 'secret', CENTRAL_SECRET, ...patch]);
    await remote.kubectl(['patch', 'secret', 'token', ...patch]);
    await eventually('the former token is unknown', RECOVERY_MS, async () => {
      const { status } = await reader.ask('/api/v1/status', { authorization: `Bearer ${former}` });
      return status === 401 || undefined;
    });
    await assertEachLineOnce();
  });

  step('after an outage, the lines have their own times, and a crash that is over has ended', async () => {
    const topic = `remote-pods.prod.${shop.name}`;
    link.isCut = true;
    const cutMs = Date.now();
    await shop.apply(crashingOnce('rates'));
    await sleep(60_000 * Number(OUTAGE_MINUTES));
    assert.deepEqual(await reader.search(topic, 'pod:=rates'), []);
    link.isCut = false;
    const restoredMs = Date.now();
    await reader.found(topic, 'pod:=rates exit_code:3');
    const crashSeenMs = Date.now();
    await eventually('the crash has ended', PATIENCE_MS, async () => {
      const { trouble } = JSON.parse((await reader.ask(`/api/v1/search/trouble?topic=${topic}`)).text);
      return trouble.find(({ workload }) => workload === 'rates')?.ended;
    });
    console.log(`the late crash counted as ongoing for at most ${Date.now() - crashSeenMs} ms`);
    await assertEachLineOnce();
    console.log(`every line was stored ${Date.now() - restoredMs} ms after the outage`);
    const late = await reader.search(topic, 'pod:=rates (panic OR exit_code:3)');
    assert.deepEqual(
      late.map(({ time }) => time >= cutMs && time < restoredMs),
      [true, true],
    );
  });
});
