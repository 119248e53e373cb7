// The watcher together with its watches, while the API server fails. All time is fake.
import assert from 'node:assert/strict';
import { syncBuiltinESMExports } from 'node:module';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { ApiServerError, changesOf } from '../../../../src/common/kubernetes/index.ts';
import { Watcher } from '../../../../src/pod-logs/watcher/watcher.ts';
import { event, pod } from '../../../support/kube-objects.ts';

const MINUTE_MS = 60_000;
const START_MS = Date.parse('2026-03-01T12:00:00Z');
const timeAt = (minutes: number) => new Date(START_MS + minutes * MINUTE_MS).toISOString();
const withMetadata = (object, more) => ({ ...object, metadata: { ...object.metadata, ...more } });

async function start(t) {
  t.mock.timers.enable({ apis: ['Date', 'setTimeout'], now: START_MS });
  // The source imports its timers by name.
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.timers.reset();
    syncBuiltinESMExports();
  });
  const [reasons, losses] = [[], []];
  const kube = { isDown: false, version: 10, compacted: 0, events: [], watches: new Map() };
  async function send(_, path: string) {
    if (kube.isDown) throw new ApiServerError('connection refused', null, null);
    const { pathname, searchParams: query } = new URL(path, 'http://api');
    const resource = pathname.split('/').at(-1);
    if (Number(query.get('resourceVersion') ?? Infinity) < kube.compacted)
      throw new ApiServerError('too old', 410, null);
    if (query.has('watch')) return kube.watches.set(resource, new PassThrough()).get(resource);
    // Each Event has a page of its own.
    const [all, at] = [resource === 'events' ? kube.events : [], Number(query.get('continue'))];
    const next = at + 1 < all.length ? String(at + 1) : undefined;
    return {
      metadata: { resourceVersion: String(kube.version), continue: next },
      items: all.slice(at, at + 1),
    };
  }
  async function add(parcels) {
    for (const { reports, onSettled } of parcels) {
      reasons.push(reports[0].event?.reason ?? 'notice');
      onSettled();
    }
  }
  const watcher = new Watcher({}, { add } as never, {
    onDamage: assert.fail,
    onLoss: (message) => losses.push(message),
  });
  const clock = { now: Date.now, sleep: (ms) => new Promise<void>((resolve) => setTimeout(resolve, ms)) };
  const api = { send } as never;
  void watcher.follow(
    changesOf(api, 'pods', undefined, () => watcher.interruptPods(), '', {
      clock,
      onSteady: () => watcher.resumePods(),
    }),
    changesOf(api, 'events', undefined, () => watcher.interruptEvents(), '', { clock }),
  );
  async function pass(ms: number, stepMs = 100) {
    for (let passed = 0; passed < ms; passed += stepMs) {
      await turn();
      t.mock.timers.tick(stepMs);
    }
    await turn();
  }
  const stamped = (object) => withMetadata(object, { resourceVersion: String(++kube.version) });
  const put = (resource: string, object) =>
    kube.watches.get(resource).write(`${JSON.stringify({ type: 'ADDED', object: stamped(object) })}\n`);
  const cut = (resource: string) => kube.watches.get(resource).destroy(new Error('reset'));
  await pass(100);
  return { kube, reasons, losses, pass, stamped, put, cut };
}

for (const [name, ms] of Object.entries({ 'at once': 100, 'after a change': 9000 }))
  test(`Events go on within seconds if a watch of pods is cut ${name}, and the next is silent`, async (t) => {
    const { reasons, pass, put, cut } = await start(t);
    put('pods', pod('shop/web'));
    await pass(ms);
    cut('pods');
    put('events', event('shop/Pod/gone', 'Killing'));
    put('events', event('shop/Service/web', 'Later'));
    await pass(4000);
    assert.deepEqual(reasons, ['Killing', 'Later']);
  });

test('an Event waits for its opt-out while each new watch of pods is cut', async (t) => {
  const { reasons, pass, put, cut } = await start(t);
  cut('pods');
  put('events', event('shop/Pod/private', 'Started'));
  put('events', event('shop/Service/web', 'Later'));
  for (let count = 0; count < 20; count++) {
    await pass(1000);
    cut('pods');
  }
  assert.deepEqual(reasons, []);
});

const created = (minutes: number) => ({ creationTimestamp: timeAt(minutes) });
const updated = (minutes: number) => ({ managedFields: [{ time: timeAt(minutes) }] });
/** The minutes without a failure and then without the API server, the Events that it has afterwards, and whether that is a loss. */
const OUTAGES = {
  'an outage of ten minutes': [0, 10, [], false],
  'an outage with Events at its start and its end': [0, 10, [created(0.5), updated(9), created(10)], false],
  'an outage of almost an hour': [0, 58, [], false],
  'an outage that outlasts an Event': [0, 61, [], true],
  'a partition in which Events were created': [0, 10, [created(10), created(5), created(6)], true],
  'a partition in which an Event was repeated': [0, 10, [updated(5)], true],
  'a short partition': [0, 4.5, [created(2.2)], false],
  'an outage after the watch had fallen behind': [6, 10, [], true],
} as const;
for (const [name, [behindMinutes, minutes, written, isLoss]] of Object.entries(OUTAGES))
  test(`an expired watch after ${name} is ${isLoss ? 'reported once' : 'no loss'}`, async (t) => {
    const { kube, reasons, losses, pass, stamped, put, cut } = await start(t);
    await pass(behindMinutes * MINUTE_MS, MINUTE_MS);
    // A change shows that the watch has come only as far as its time.
    put('events', event('shop/Service/web', 'Before', { lastTimestamp: timeAt(0) }));
    await pass(100);
    kube.isDown = true;
    cut('events');
    await pass(minutes * MINUTE_MS, 10_000);
    // A sender keeps an Event until the API server is back, so the Event's own time proves nothing.
    const late = event('shop/Service/web', 'Listed', { lastTimestamp: timeAt(minutes / 2) });
    kube.events = written.map((times) => stamped(withMetadata(late, times)));
    kube.compacted = ++kube.version;
    kube.isDown = false;
    await pass(25_000, 1000);
    const count = (reason: string) => reasons.filter((one) => one === reason).length;
    assert.deepEqual([count('Listed'), count('notice'), losses.length], [written.length, +isLoss, +isLoss]);
  });

test('a restore after an outage is reported, because it may have removed Events', async (t) => {
  const { kube, losses, pass, cut } = await start(t);
  kube.isDown = true;
  cut('events');
  await pass(10 * MINUTE_MS, 10_000);
  Object.assign(kube, { isDown: false, version: 5 });
  await pass(25_000, 1000);
  assert.equal(losses.length, 1);
});

test('an earlier failure does not excuse a later gap', async (t) => {
  const { kube, losses, pass, put, cut } = await start(t);
  cut('events');
  await pass(1000);
  put('events', event('shop/Service/web', 'Before', { lastTimestamp: timeAt(0) }));
  await pass(10 * MINUTE_MS, MINUTE_MS);
  kube.compacted = ++kube.version;
  kube.watches.get('events').end('{"type":"ERROR","object":{"code":410}}\n');
  await pass(1000);
  assert.equal(losses.length, 1);
});
