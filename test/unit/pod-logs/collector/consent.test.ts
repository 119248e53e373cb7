// Which lines the collector reads while the Kubernetes API is late, fails, or no longer has a pod.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Pods } from '../../../../src/pod-logs/collector/pods.ts';
import { MemoryStore } from '../../../simulation/collector/disks.ts';
import {
  attributeIn,
  isNotice,
  pathOf,
  SimulatedNode,
  START_MS,
} from '../../../simulation/collector/node.ts';
import { pod } from '../../../support/kube-objects.ts';

const OUT = { annotations: { 'distributed-logger/collect': 'false' } };
const HASH = '0123456789abcdef0123456789abcdef';
const STATIC = `/pods/shop_etcd_${HASH}/app/0.log`;
const UNNAMED = /lost: the pod was deleted before the Kubernetes API could tell .* lost_bytes=47$/;

/** The API has the pods in `present`. The watch reports only what `watch` is given. */
class Node extends SimulatedNode {
  present = new Map();
  isApiDown = false;
  requests = 0;

  constructor(parts = {}) {
    const current = { pods: new Pods() };
    const pods = {
      find: (directory) => current.pods.find(directory),
      absentMs: (directory, nowMs) => current.pods.absentMs(directory, nowMs),
      createdMs: (namespace, name) => current.pods.createdMs(namespace, name),
    };
    super({ pods, ...parts });
    this.current = current;
  }

  create(name, metadata = {}, owner = '') {
    this.present.set(name, pod(`shop/${name}`, [], { owner, metadata: { uid: '0a', ...metadata } }));
    return this.present.get(name);
  }

  watch(object, type = 'ADDED') {
    this.current.pods.note([[{ type, object }], '1'], this.nowMs);
  }

  start() {
    this.current.pods = new Pods();
    if (!this.isApiDown) for (const object of this.present.values()) this.watch(object);
    return super.start();
  }

  /** Stops the collector, and creates the next pod with an empty state directory. The caller starts it. */
  replacePod({ keepsLog = false } = {}) {
    if (keepsLog) this.print(pathOf('collector-w', 'logs', 'collector'), ['stopping']);
    this.stop();
    this.store = new MemoryStore();
    this.nowMs += 3000;
    const creationTimestamp = new Date(START_MS + this.nowMs).toISOString();
    this.present.set('collector-x', pod('logs/collector-x', [], { metadata: { creationTimestamp } }));
    return this;
  }

  poll() {
    super.poll();
    const directory = this.current.pods.nextQuestion(this.nowMs);
    if (directory === undefined) return;
    this.requests += 1;
    this.current.pods.answer(directory, this.isApiDown ? null : [...this.present.values()], this.nowMs);
  }

  get labels() {
    return this.stored.map(({ resource }) => attributeIn(resource, 'k8s.pod.label.app'));
  }
}

const running = (parts) => new Node(parts).start().run(1000);

test('lines wait through an outage and a restart in it, visibly, and then get their labels or are left out', () => {
  const node = running();
  node.isApiDown = true;
  node.create('web', { labels: { app: 'web' } });
  node.create('secret', OUT);
  for (const name of ['web', 'secret']) node.print(pathOf(name), ['first']);
  assert.deepEqual(node.run(9000).warnings, []);
  node.run(300_000).start().run(300_000);
  assert.deepEqual([node.stored, node.collector.backlog], [[], 2]);
  assert.match(node.warnings[0], /held back until the Kubernetes API reports it.*shop_web_0a/);
  assert.ok(node.requests <= 2 * 45, `${node.requests} requests`);
  // The watch stays silent.
  node.isApiDown = false;
  assert.deepEqual([node.run(20_000).labels, node.collector.backlog], [['web'], 0]);
  node.watch(node.create('secret'));
  node.print(pathOf('secret'), ['second']);
  assert.deepEqual(node.run().textsOf('secret'), ['second']);
});

test('a pod that the watch reports in time causes no request', () => {
  const node = running();
  node.print(pathOf('web'), ['first']);
  node.run(1000).watch(node.create('web'));
  assert.deepEqual([node.run().textsOf('web'), node.requests], [['first'], 0]);
});

test('a deleted Job is collected if the watch reports it late', () => {
  const node = running();
  node.print(pathOf('job'), ['unread']);
  node.run(1000).files.removeAll('/');
  node
    .run(100_000)
    .watch(pod('shop/job', [], { metadata: { uid: '0a', labels: { app: 'job' } } }), 'DELETED');
  assert.deepEqual([node.run().textsOf('job'), node.labels], [['unread'], ['job']]);
});

for (const files of ['stay', 'are deleted', 'are deleted during a restart'])
  test(`a pod that the API never names gets one notice with the time of its first line, if its files ${files}`, () => {
    const node = running();
    node.print(pathOf('job'), ['unread']);
    // Another pod has its name.
    node.create('job', { uid: '0b' });
    node.run(1000);
    if (files !== 'stay') node.files.removeAll('/');
    if (files.endsWith('restart')) node.start();
    node.run(150_000).start().run(150_000);
    assert.equal(node.stored.length, 1);
    assert.match(node.stored[0].text, UNNAMED);
    assert.deepEqual([node.stored[0].seconds, node.collector.backlog], [START_MS / 1000 + 1, 0]);
  });

test('the time of an outage does not count as absence', () => {
  const node = running();
  node.print(pathOf('job'), ['unread']);
  node.run(20_000).isApiDown = true;
  node.run(200_000).isApiDown = false;
  assert.deepEqual(node.run(100_000).stored, []);
  assert.match(node.run(50_000).stored[0].text, UNNAMED);
});

test('a pod that is deleted while no collector runs keeps its choice, also for a new or silent container', () => {
  const node = running();
  for (const object of [node.create('web'), node.create('secret', OUT), node.create('silent')])
    node.watch(object);
  for (const name of ['web', 'secret']) node.print(pathOf(name), ['first']);
  node.files.create(pathOf('silent'));
  node.run(1000).kill();
  node.present.clear();
  for (const name of ['web', 'secret', 'silent']) node.print(pathOf(name), ['last']);
  for (const name of ['web', 'secret']) node.print(pathOf(name, 'shop', 'next'), ['last']);
  node.isApiDown = true;
  node.start().run().isApiDown = false;
  node.start().run();
  const texts = () => ['web', 'secret', 'silent'].map((name) => node.textsOf(name));
  assert.deepEqual(texts(), [['first', 'last', 'last'], [], ['last']]);
  assert.equal(node.run(200_000).stored.length, 4);
});

test('an opt-out that is added later is saved at once', () => {
  const node = running();
  node.watch(node.create('web'));
  node.print(pathOf('web'), ['first']);
  node.run().watch(node.create('web', OUT));
  node.run(500).present.clear();
  node.print(pathOf('web'), ['private']);
  assert.deepEqual(node.start().run(200_000).textsOf('web'), ['first']);
});

test('a static pod waits for its mirror pod, and is collected if it gets none', () => {
  const [late, never] = [new Node(), new Node()];
  for (const node of [late, never]) {
    node.print(STATIC, ['first']);
    assert.deepEqual(node.start().run(100_000).stored, []);
  }
  const annotations = { ...OUT.annotations, 'kubernetes.io/config.mirror': HASH };
  late.watch(late.create('etcd', { annotations }, 'Node/node-1'));
  assert.deepEqual([late.run(50_000).stored, never.run(50_000).textsOf('etcd')], [[], ['first']]);
});

test('a pod that was deleted before the first start is no loss, unless an outage hides when', () => {
  const [prompt, outage, restarted] = [new Node(), new Node(), new Node()];
  restarted.watch(restarted.create('web'));
  restarted.files.create(pathOf('web'));
  restarted.start().run();
  outage.isApiDown = true;
  for (const node of [prompt, outage, restarted]) {
    node.print(pathOf('job'), ['unread']);
    node.start().run(40_000).isApiDown = false;
    node.run(160_000);
  }
  assert.deepEqual(prompt.start().run(160_000).stored, []);
  for (const node of [outage, restarted]) assert.match(node.textsOf('job').join(), UNNAMED);
});

for (const keepsLog of [false, true]) {
  const rollout = `in a rollout without state, ${keepsLog ? 'with' : 'without'} the former collector's log`;

  test(`${rollout}, a Job that came and went gets one notice, and none of its lines are sent`, () => {
    const node = running({ mayHaveLostState: !keepsLog }).replacePod({ keepsLog });
    node.print(pathOf('job'), ['unread']);
    // The node pulls the new image.
    node.nowMs += 300_000;
    node.start().run(500).files.removeAll(pathOf('job'));
    assert.match(node.run(5000).textsOf('job').join(), UNNAMED);
    assert.deepEqual([node.run(200_000).stored.length, node.collector.backlog], [1, 0]);
  });

  test(`${rollout}, a notice is not repeated by a restart or by the next rollout`, () => {
    const node = running({ mayHaveLostState: !keepsLog }).replacePod({ keepsLog });
    node.print(pathOf('job'), ['unread']);
    node.start().run(60_000).start().run(200_000);
    node.replacePod({ keepsLog }).start().run(200_000);
    assert.equal(node.stored.length, 1);
    assert.match(node.stored[0].text, UNNAMED);
  });

  test(`${rollout}, only a pod that has printed since gets a notice, without an amount`, () => {
    const node = running({ mayHaveLostState: !keepsLog });
    for (const object of [node.create('done'), node.create('web'), node.create('secret', OUT)])
      node.watch(object);
    for (const name of ['done', 'web', 'secret']) node.print(pathOf(name), ['first']);
    node.run(keepsLog ? 5000 : 40_000).present.clear();
    node.replacePod({ keepsLog });
    for (const name of ['web', 'secret']) node.print(pathOf(name), ['last']);
    node.files.create(pathOf('silent'));
    node.start().run(200_000);
    assert.deepEqual(
      node.stored.map(({ pod, text }) => `${pod} ${isNotice(text) ? 'notice' : text}`).sort(),
      ['done first', 'secret notice', 'web first', 'web notice'],
    );
    assert.doesNotMatch(node.textsOf('web').join(), /lost_bytes/);
  });
}

for (const hasLog of [false, true])
  test(`a notice claims only the loss that the times prove, ${hasLog ? 'with the log of a killed collector' : 'without a log'}`, () => {
    const node = running({ mayHaveLostState: true });
    if (hasLog) node.print(pathOf('collector-w', 'logs', 'collector'), ['running']);
    node.run(1000);
    for (const name of ['done', 'web', 'late']) {
      node.watch(node.create(name));
      node.print(pathOf(name), ['first']);
    }
    node.run(5000).present.clear();
    node.replacePod().nowMs += 1000;
    node.print(pathOf('web'), ['last']);
    node.isApiDown = true;
    node.start().run(3000).print(pathOf('late'), ['last']);
    node.isApiDown = false;
    node.watch(node.present.get('collector-x'));
    node.run(200_000);
    assert.match(node.textsOf('done').join(), /^first,[^,]*"Log lines may have been lost: [^,]*"$/);
    for (const name of ['web', 'late'])
      assert.match(node.textsOf(name).join(), /^first,[^,]*"Log lines were lost: [^,]*"$/);
  });

test('a file that is given up before its pod is known gets its notice once it is', () => {
  const known = {};
  const pods = { find: (directory) => known[directory], absentMs: () => null };
  const node = new SimulatedNode({ pods, limits: { deletedBytes: 0 } }).start();
  node.print(pathOf('job'), ['unread']);
  node.run(1000).files.removeAll('/');
  node.run();
  known.shop_job_0a = { 'k8s.pod.label.app': 'job' };
  assert.match(node.run().textsOf('job').join(), /^[^,]*too far behind, [^,]*lost_bytes=47$/);
});

test('a pod that has opted out gets no notice for the lines that a kill leaves unread', () => {
  const node = running();
  node.watch(node.create('secret', OUT));
  node.print(pathOf('secret'), Array(5000).fill('line'));
  node.poll();
  node.nowMs += 500;
  node.work(2);
  node.files.removeAll('/');
  node.present.clear();
  assert.deepEqual(node.start().run(200_000).stored, []);
});
