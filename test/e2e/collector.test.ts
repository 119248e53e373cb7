// Tests the collector in a namespace of its own, with TLS and tokens. A pod on each node writes numbered lines while the leader
// and a collector are killed, another collector is replaced and a file is rotated. The tests run in order and share one cluster.
import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import { after, before, describe } from 'node:test';
import { OWN_LINES } from '../../scripts/dashboard/rows.ts';
import { eventually, isReady, Namespace } from '../support/cluster.ts';
import { signalContainer } from '../support/kube-kill.ts';
import { KubeSecrets, tlsSecret } from '../support/kube-secrets.ts';
import { RESTRICTED, SecureStack, secureValues } from '../support/kube-secure-stack.ts';
import { defaults, IMAGE, NAME, RECOVERY_MS, RELEASE, Stack } from '../support/kube-stack.ts';
import { storySteps } from '../support/kube-story.ts';

const { LAB } = process.env;
const HOST_PATH = '/var/tmp/distributed-logger-e2e';
const COLLECTORS = 'app.kubernetes.io/component=collector';
const LONG_CHARS = 50_000;
const LAST_LINES = 200;
const HOUR_MS = 3_600_000;

/** Writes numbered lines until SIGTERM. The first is long, every tenth is an error, and the last one has the field `last`. */
const WRITER = `
const mode = process.argv[1];
let n = 0;
const write = (more) => console.log(JSON.stringify({ level: n % 10 ? 'info' : 'error', msg: 'line ' + n, n: n++, ...more }));
write({ long: 'x'.repeat(${LONG_CHARS}) });
const timer = setInterval(write, 200);
const end = () => {
  clearInterval(timer);
  for (let count = 1; count < ${LAST_LINES}; count++) write();
  write({ last: true });
};
process.on('SIGTERM', end);
// The kubelet rotates a file above 10 MiB.
if (mode === 'rotated') for (let count = 0; count < 800; count++) console.log('.'.repeat(14000));
if (mode === 'brief') end();
`;

const writerPod = (name: string, nodeName: string, mode = 'steady') => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name, labels: { 'app.kubernetes.io/name': 'checkout', team: 'blue' } },
  spec: {
    nodeName,
    restartPolicy: 'Never',
    containers: [{ name: 'app', image: IMAGE, imagePullPolicy: 'IfNotPresent', args: ['-e', WRITER, mode] }],
  },
});

/** A workload of each kind, named after it. Their pods print an error of Node with its trace. */
function workloads() {
  const podOf = (kind: string, lifeMs: number, more = {}) => {
    const args = ['-e', `console.error(new TypeError('no price')); setTimeout(() => {}, ${lifeMs})`];
    const containers = [{ name: 'server', image: IMAGE, imagePullPolicy: 'IfNotPresent', args }];
    return {
      metadata: { labels: { kind } },
      spec: { containers, terminationGracePeriodSeconds: 0, ...more },
    };
  };
  const of = (apiVersion: string, kind: string, spec) => ({
    apiVersion,
    kind,
    metadata: { name: `my-${kind.toLowerCase()}` },
    spec,
  });
  const job = { ttlSecondsAfterFinished: 0, template: podOf('Job', 0, { restartPolicy: 'Never' }) };
  return [
    ...['Deployment', 'StatefulSet', 'DaemonSet'].map((kind) =>
      of('apps/v1', kind, {
        selector: { matchLabels: { kind } },
        template: podOf(kind, HOUR_MS),
        // Kubernetes 1.29 requires this field.
        ...(kind === 'StatefulSet' && { serviceName: 'none' }),
      }),
    ),
    of('batch/v1', 'Job', job),
    of('batch/v1', 'CronJob', { schedule: '* * * * *', jobTemplate: { spec: job } }),
  ];
}

describe('the collector on a cluster', () => {
  let stack: Stack;
  let secrets: KubeSecrets;
  let secure: SecureStack;
  let agents: Namespace;
  let shop: Namespace;
  /** The node of each writer, by its name. */
  const writers = new Map<string, string>();

  const step = storySteps(async () => {
    await stack.namespace.diagnose();
    await agents.diagnose();
  });

  before(async () => {
    agents = await Namespace.create('agents');
    shop = await Namespace.create('shop');
    const { api, networkPolicy } = await secureValues();
    const collector = {
      enabled: true,
      namespace: agents.name,
      includeNamespaces: ['dlog-*', shop.name],
      tokenSecret: { name: 'sender' },
      caSecret: { name: 'sender' },
      hostPath: HOST_PATH,
      clusterName: 'e2e',
      topicPerNamespace: false,
      events: false,
    };
    const values = {
      api,
      networkPolicy,
      collector,
      producer: { enabled: false },
      consul: { ...defaults.consul, replicas: 1 },
    };
    stack = await Stack.install(values, {
      async prepare(namespace) {
        await namespace.kubectl(['label', 'namespace', namespace.name, RESTRICTED]);
        secrets = await KubeSecrets.make(namespace, NAME);
        const { data } = await namespace.get('secret', tlsSecret('api'));
        await agents.apply({
          apiVersion: 'v1',
          kind: 'Secret',
          metadata: { name: 'sender' },
          data: { 'ca.crt': data['ca.crt'], token: btoa(secrets.client) },
        });
      },
    });
    secure = await SecureStack.of(stack, secrets);
  });
  after(async () => {
    // Deleting the namespace would leave the ClusterRole.
    await stack?.namespace.helm(['uninstall', RELEASE]);
    for (const made of [stack, agents, shop]) await made?.[Symbol.asyncDispose]();
    if (LAB) await rm(HOST_PATH, { recursive: true, force: true, maxRetries: 5 });
  });

  async function search(q: string) {
    const query = new URLSearchParams({ q, order: 'oldest', limit: '100000' });
    const text = await secure.client.api(
      `${secure.leaderUrl}/api/v1/topics/pods/search?${query}`,
      secrets.reader,
    );
    const rows = text
      .trim()
      .split('\n')
      .map((row) => JSON.parse(row));
    assert.equal(rows.pop().end.complete, true);
    return rows.map((row) => ({ ...row, record: JSON.parse(row.value) }));
  }

  const found = (q: string) =>
    eventually(`${q} is found`, RECOVERY_MS, async () => {
      const rows = await search(q);
      return rows.length > 0 ? rows : undefined;
    });

  /** Asks as the chart's data source does, and resolves with the lines. */
  async function logql(query: string): Promise<string[]> {
    const [start, end] = [-HOUR_MS, HOUR_MS].map((ms) => new Date(Date.now() + ms).toISOString());
    const parameters = new URLSearchParams({ query, start, end, limit: '5000', direction: 'forward' });
    const { status, body } = await secure.client.call({
      url: `${secure.leaderUrl}/loki/api/v1/query_range?${parameters}`,
      headers: { 'x-scope-orgid': 'pods', authorization: `Basic ${btoa(`grafana:${secrets.reader}`)}` },
      ca: 'api',
    });
    assert.equal(status, 200, body);
    return JSON.parse(body).data.result.flatMap(({ values }) => values.map(([, line]) => line));
  }

  const readyCollector = (node: string, isNew = (_pod) => true) =>
    eventually(`a collector runs on ${node}`, RECOVERY_MS, async () =>
      (await agents.pods(COLLECTORS)).find((pod) => pod.spec.nodeName === node && isReady(pod) && isNew(pod)),
    );

  step(
    'a line has the names and labels of its pod, and its own level, whole though the runtime split it',
    async () => {
      const { items } = await agents.get('nodes');
      const nodes = items
        .filter(({ spec }) => spec.taints === undefined)
        .map(({ metadata }) => metadata.name);
      assert.ok(nodes.length >= 3);
      for (const [at, node] of nodes.entries()) writers.set(`web-${at}`, node);
      await shop.apply(
        ...[...writers].map(([name, node], at) => writerPod(name, node, at === 2 ? 'rotated' : 'steady')),
      );
      // They are checked last, when the CronJob has had its minute.
      await shop.apply(...workloads());
      for (const [name, node] of writers) {
        const [{ level, message, service, record }] = await found(`pod:=${name} n:0`);
        assert.deepEqual([level, message, service], ['error', 'line 0', 'checkout']);
        assert.equal(JSON.parse(record.message).long.length, LONG_CHARS);
        assert.deepEqual(record.attributes, { 'log.iostream': 'stdout' });
        const { attributes } = record.resource;
        for (const [key, value] of Object.entries({
          'k8s.namespace.name': shop.name,
          'k8s.container.name': 'app',
          'k8s.cluster.name': 'e2e',
          'k8s.node.name': node,
          'k8s.pod.label.team': 'blue',
        }))
          assert.equal(attributes[key], value, key);
      }
    },
  );

  step(
    'the leader and a collector are killed, and another collector is replaced on a tainted node',
    async () => {
      // The pod that sends the signal is privileged.
      await stack.namespace.kubectl([
        'label',
        'namespace',
        stack.namespace.name,
        `${RESTRICTED.split('=')[0]}-`,
      ]);
      const [first, second] = writers.values();
      const [killed, replaced] = [await readyCollector(first), await readyCollector(second)];
      const restartsOf = ({ status }) => status.containerStatuses[0].restartCount;
      const leader = await secure.agreedLeader();
      await Promise.all([
        stack.kill(leader.name, 'logger'),
        signalContainer(agents, killed.metadata.name, 'collector', 'SIGKILL', IMAGE),
      ]);
      await agents.kubectl(['taint', 'node', second, 'example.com/dedicated:NoSchedule']);
      try {
        await agents.kubectl(['delete', 'pod', replaced.metadata.name]);
        await readyCollector(second, ({ metadata }) => metadata.uid !== replaced.metadata.uid);
      } finally {
        await agents.kubectl(['taint', 'node', second, 'example.com/dedicated-']);
      }
      await readyCollector(first, (pod) => restartsOf(pod) > restartsOf(killed));
      await secure.agreedLeader(leader.epoch + 1);
    },
  );

  step('a file is rotated, a pod ends at once, and the others are deleted', async () => {
    await eventually('the file of web-2 is rotated', RECOVERY_MS, async () => {
      const begin = await shop.kubectl(['logs', 'web-2', '--limit-bytes=100']);
      return begin === '' || begin.includes('"line 0"') ? undefined : true;
    });
    // A ready collector may not have opened its files yet, and they go with their pod.
    const nowMs = Date.now();
    await eventually('each collector reads again', RECOVERY_MS, async () => {
      const rows = (await search('n:>0')).filter(({ time }) => time > nowMs);
      const pods = new Set(rows.map(({ record }) => record.resource.attributes['k8s.pod.name']));
      return pods.size === writers.size || undefined;
    });
    const { name: leader } = await secure.agreedLeader();
    // The API needs tokens, so the leader must not print these lines.
    assert.doesNotMatch(await stack.namespace.kubectl(['logs', leader]), /"msg":"Received /);
    await shop.apply(writerPod('brief', writers.get('web-0'), 'brief'));
    await shop.kubectl(['delete', 'pod', ...writers.keys()]);
  });

  step('each line is found by the name of its pod, by a search and by LogQL', async () => {
    for (const name of [...writers.keys(), 'brief']) {
      const [last] = await found(`pod:=${name} last:true`);
      const written = Array.from({ length: JSON.parse(last.record.message).n + 1 }, (_, n) => `line ${n}`);
      assert.ok(written.length > LAST_LINES);
      const rows = await eventually(`all lines of ${name} are stored`, RECOVERY_MS, async () => {
        const rows = await search(`pod:=${name} n:*`);
        assert.deepEqual(new Set(rows.map(({ message }) => message)), new Set(written));
        return rows;
      });
      const lines = await logql(`{namespace="${shop.name}", pod="${name}"} |= "line "`);
      assert.deepEqual(new Set(lines.map((line) => JSON.parse(line).msg)), new Set(written));
      const errors = await search(`pod:=${name} level:error`);
      assert.equal(new Set(errors.map(({ message }) => message)).size, Math.ceil(written.length / 10));
      assert.equal(rows.length, written.length);
    }
  });

  step('a trace is one record, with its workload, also of a Job that is deleted as it ends', async () => {
    for (const { kind, metadata } of workloads()) {
      const [{ record }] = await found(`k8s.${kind.toLowerCase()}.name:=${metadata.name}`);
      assert.match(record.message, /^TypeError: no price(\n {4}at .+)+$/, kind);
    }
  });

  step('the dashboard’s query shows the change of leader, and no record that a leader printed', async () => {
    const { name, epoch } = await secure.agreedLeader();
    const ofLoggers = `namespace:=${stack.namespace.name} container:=logger`;
    const [{ message }] = await found(`${ofLoggers} pod:=${name} event:leading epoch:${epoch}`);
    const [readable, others] = OWN_LINES.logql.map((query) =>
      query.replace('$namespace', stack.namespace.name),
    );
    assert.ok((await logql(readable)).includes(`${name}: ${message}`));
    assert.deepEqual(
      (await logql(others)).filter((line) => line.includes('k8s.pod.name')),
      [],
    );
    assert.deepEqual(await search(`${ofLoggers} (message:/^Received / OR event:not-printed)`), []);
  });
});
