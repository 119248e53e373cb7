import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { EventEmitter, on, once } from 'node:events';
import { describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { zstdDecompressSync } from 'node:zlib';
import { entriesOf } from '../../../../src/pod-logs/shipping/otlp.ts';
import { Outbox } from '../../../../src/pod-logs/watcher/outbox.ts';
import { packed, type Saved } from '../../../../src/pod-logs/watcher/saved.ts';
import { Watcher } from '../../../../src/pod-logs/watcher/watcher.ts';
import { eventually } from '../../../support/eventually.ts';
import { containerStatus, ended, event, pod } from '../../../support/kube-objects.ts';

const topic = (name: string, included: string[], excluded: string[] = []) => ({
  name,
  header: name,
  included,
  excluded,
  flushMs: 20,
});
const settings = { clusterName: '', topics: [topic('pods', ['*'], ['bank']), topic('money', ['bank'])] };

function reasonOf(text: string): string {
  if (text.startsWith('level=error source=distributed-logger-collector ')) return 'notice';
  const { reason, pod_state } = JSON.parse(text);
  return reason ?? pod_state;
}

/** Like the real ones, these loggers recognize a retry only by its bytes. */
class FakeLoggers {
  readonly reasons: string[] = [];
  readonly requests = new Set<string>();
  /** `refused` stores nothing, and `unanswered` stores without a response until `respond`. */
  faults: Record<string, 'refused' | 'unanswered'> = {};
  readonly #responses = new EventEmitter();

  async send({ topic }, request, signal: AbortSignal) {
    const fault = this.faults[topic];
    if (fault !== 'refused' && !this.requests.has(request.body.toString('hex'))) {
      this.requests.add(request.body.toString('hex'));
      this.reasons.push(...entriesOf(request).map(({ text }) => reasonOf(text)));
    }
    if (fault) await once(this.#responses, 'respond', { signal });
    signal.throwIfAborted();
    return { kind: 'stored', rejected: 0 } as const;
  }

  respond() {
    this.faults = {};
    this.#responses.emit('respond');
  }

  has(count: number) {
    return eventually(`${count} records are stored`, () => this.reasons.length >= count);
  }
}

const changeOf = (object, version: number | bigint) => ({
  type: 'MODIFIED',
  object: { ...object, metadata: { ...object.metadata, resourceVersion: String(version) } },
});
const eventAt = (version: number | bigint, namespace = 'shop', more = {}) =>
  changeOf(event(`${namespace}/Service/web`, `E${version}`, more), version);

const PRIVATE = pod('shop/private', [], {
  metadata: { annotations: { 'distributed-logger/collect': 'false' } },
});

function start(
  loggers: FakeLoggers,
  saved: Saved = {},
  events = null,
  stopWait = { sendingMs: 200, responseMs: 200 },
) {
  const [damage, losses] = [[], []];
  const parts = { settings, mask: (text) => text, sender: loggers, metrics: null, warn: assert.fail };
  const hooks = { onDamage: (error) => damage.push(error), onLoss: (message) => losses.push(message) };
  const watcher = new Watcher(saved, new Outbox({ ...parts, stopWait } as never), hooks);
  const watches = new EventEmitter();
  void watcher.follow(on(watches, 'pods') as never, events ?? on(watches, 'events'));
  watches.emit('pods', [], saved.pods ?? '1', 1);
  async function stop() {
    await watcher.stop();
    const { eventsTime, ...others } = watcher.saved();
    return others;
  }
  return { watcher, watches, stop, damage, losses };
}

describe('the watcher', { concurrency: true }, () => {
  test('each update of an Event is a record, and a list that starts again repeats none', async () => {
    const loggers = new FakeLoggers();
    const { watches, stop } = start(loggers);
    watches.emit('events', [eventAt(7), eventAt(3)], '');
    await loggers.has(2);
    watches.emit('events', [eventAt(7), eventAt(3), eventAt(5)], '8');
    watches.emit('events', [eventAt(9), { ...eventAt(10), type: 'DELETED' }], '10');
    await loggers.has(4);
    assert.deepEqual(await stop(), { events: '10', pods: '1' });
    assert.deepEqual(loggers.reasons, ['E7', 'E3', 'E5', 'E9']);
  });

  test('a restart in the middle of a list repeats nothing', async () => {
    const loggers = new FakeLoggers();
    const first = start(loggers);
    first.watches.emit('events', [eventAt(7), eventAt(3)], '');
    await loggers.has(2);
    const second = start(loggers, await first.stop());
    second.watches.emit('events', [eventAt(7), eventAt(3), eventAt(5)], '8');
    await loggers.has(3);
    await second.stop();
    assert.deepEqual(loggers.reasons, ['E7', 'E3', 'E5']);
  });

  for (const fault of ['refused', 'unanswered'] as const)
    test(`a topic whose request is ${fault} delays no other, and a restart repeats at most that request`, async () => {
      const loggers = new FakeLoggers();
      const events = [eventAt(11, 'bank'), eventAt(12), eventAt(13, 'bank'), eventAt(14)];
      const failed = changeOf(pod('bank/job', [containerStatus(0, ended('a', 1))]), 2);
      async function run(saved: Saved, count: number): Promise<Saved> {
        const { watches, stop } = start(loggers, saved);
        watches.emit('pods', [failed], '2');
        watches.emit('events', events.slice(0, 2), '12');
        await sleep(100);
        watches.emit('events', events.slice(2), '14');
        await sleep(100);
        await loggers.has(count);
        return stop();
      }
      loggers.faults = { money: fault };
      const saved = await run({ events: '10', pods: '1' }, 2);
      assert.partialDeepStrictEqual(
        saved,
        { events: '10', pods: '1' },
        'no position passes an unsent change',
      );
      const repeated = loggers.reasons.filter((reason) => !['E12', 'E14'].includes(reason));
      assert.equal(repeated.length > 0, fault === 'unanswered');
      loggers.faults = {};
      const last = await run(saved, 5 + repeated.length);
      assert.deepEqual([last.events, last.pods, last.ahead], ['14', '2', undefined]);
      assert.deepEqual(loggers.reasons.toSorted(), ['E11', 'E12', 'E13', 'E14', 'Error', ...repeated].sort());
    });

  test('the ConfigMap has only the versions of Events, even if the loggers refuse them', async () => {
    const loggers = new FakeLoggers();
    loggers.faults = { money: 'refused' };
    const { watches, stop } = start(loggers, { events: '10' });
    watches.emit('events', [eventAt(11, 'bank'), eventAt(12)], '12');
    await loggers.has(1);
    const { ahead, ...others } = await stop();
    assert.deepEqual(others, { events: '10', pods: '1' });
    assert.deepEqual(JSON.parse(zstdDecompressSync(Buffer.from(ahead, 'base64')).toString()), {
      positions: ['10', '1'],
      stored: { events: [12], pods: [] },
    });
  });

  test('a stop waits for a late response, and leaves the later Events to the next watcher', async () => {
    const loggers = new FakeLoggers();
    loggers.faults = { pods: 'unanswered' };
    const first = start(loggers, { events: '10' }, null, { sendingMs: 0, responseMs: 60_000 });
    first.watches.emit('events', [eventAt(11)], '11');
    await loggers.has(1);
    first.watches.emit('events', [eventAt(12)], '12');
    await sleep(50);
    const stopping = first.stop();
    await sleep(50);
    loggers.respond();
    assert.deepEqual(await stopping, { events: '11', pods: '1' });
    assert.deepEqual(loggers.reasons, ['E11']);
  });

  test('a stop finishes a batch of several requests, since the next watcher would repeat all of it', async () => {
    const loggers = new FakeLoggers();
    loggers.faults = { pods: 'unanswered' };
    const first = start(loggers, { events: '10' }, null, { sendingMs: 0, responseMs: 60_000 });
    const large = [200_000, 800_000].map((length) => ({ message: 'x'.repeat(length) }));
    first.watches.emit('events', [eventAt(11, 'shop', large[0]), eventAt(12, 'shop', large[1])], '12');
    await loggers.has(1);
    const stopping = first.stop();
    await sleep(50);
    assert.deepEqual(loggers.reasons, ['E11']);
    loggers.respond();
    assert.equal((await stopping).events, '12');
    assert.deepEqual(loggers.reasons, ['E11', 'E12']);
  });

  test('a change whose line waits is not taken again', async () => {
    const loggers = new FakeLoggers();
    const { watches, stop } = start(loggers);
    watches.emit('events', [eventAt(7)], '');
    watches.emit('events', [eventAt(7), eventAt(8)], '8');
    await loggers.has(2);
    await stop();
    assert.deepEqual(loggers.reasons, ['E7', 'E8']);
  });

  test('an Event that is old or not collected has no record, and does not hold the position', async () => {
    const loggers = new FakeLoggers();
    const { watches, stop } = start(loggers, { events: '10' });
    watches.emit('pods', [changeOf(PRIVATE, 2)], '2');
    const events = [
      { ...eventAt(9), type: 'OLD' },
      changeOf(event('shop/Pod/private', 'Started'), 11),
      eventAt(12),
    ];
    watches.emit('events', events, '12', 1);
    await loggers.has(1);
    assert.equal((await stop()).events, '12');
    assert.deepEqual(loggers.reasons, ['E12']);
  });

  /** What happens to the watch of pods, and whether that interrupts it for longer than the usual wait. */
  const DELAYS = {
    'is a little behind': [() => {}, false],
    'has failed': [({ watcher }) => watcher.interruptPods(), true],
    'lists them again': [({ watches }) => watches.emit('pods', [], '', 2, 'expired'), true],
  } as const;
  for (const [name, [happen, isInterrupted]] of Object.entries(DELAYS))
    test(`an Event waits for its pod's opt-out while the watch of pods ${name}, and later ones wait behind it`, async () => {
      const loggers = new FakeLoggers();
      const started = start(loggers, { events: '10' });
      const { watcher, watches, stop } = started;
      await eventually('the pods are listed', () => watcher.isListed);
      happen(started);
      watches.emit('events', [changeOf(event('shop/Pod/private', 'Started'), 11)], '11');
      watches.emit('events', [eventAt(12)], '12');
      await sleep(isInterrupted ? 700 : 20);
      assert.equal(watcher.saved().events, '10');
      if (isInterrupted) {
        watches.emit('pods', [], '2');
        await sleep(20);
      }
      watches.emit('pods', [changeOf(PRIVATE, 3)], '3');
      await loggers.has(1);
      await stop();
      assert.deepEqual(loggers.reasons, ['E12']);
    });

  test('Events wait for the end of the first list of pods', async () => {
    const watcher = new Watcher({}, { add: async () => {} } as never, null);
    const events = { [Symbol.asyncIterator]: () => assert.fail('the Events are read') };
    await watcher.follow([[[], '', 1]] as never, events);
    assert.deepEqual([watcher.isListed, watcher.isCurrent], [false, false]);
  });

  test('a stop leaves the changes that arrive during it to the next watcher', async () => {
    const loggers = new FakeLoggers();
    const { watcher, watches, stop } = start(loggers, { events: '10' });
    await eventually('the pods are listed', () => watcher.isListed);
    const saved = await stop();
    watches.emit('pods', [], '2');
    watches.emit('events', [], '11');
    await sleep(20);
    assert.deepEqual(watcher.saved(), saved);
  });

  test('the stored changes count only with the positions that they were saved with', async () => {
    const loggers = new FakeLoggers();
    const ahead = packed({ positions: ['9', '1'], stored: { events: [11n], pods: [] } });
    const { watches, stop } = start(loggers, { events: '10', pods: '1', ahead });
    watches.emit('events', [eventAt(11), eventAt(12)], '12');
    await loggers.has(1);
    await stop();
    assert.deepEqual(loggers.reasons, ['E11', 'E12']);
  });

  test('damaged parts of the ConfigMap are reported, and the positions still count', async () => {
    const { stop, damage } = start(new FakeLoggers(), { events: '4', ahead: 'AAAA' });
    assert.equal((await stop()).events, '4');
    assert.equal(damage.length, 1);
  });
});

const MINUTE_MS = 60_000;
const ago = (minutes: number): string => new Date(Date.now() - minutes * MINUTE_MS).toISOString();
const eventOf = (version: number, minutesAgo: number, more = {}) =>
  eventAt(version, 'shop', { lastTimestamp: ago(minutesAgo), ...more });

describe('a gap in the watch of Events', { concurrency: true }, () => {
  /** The age of the saved position in minutes, what the watch yields before it expires, and whether that is a loss. */
  const GAPS = {
    'after a rollout in a quiet cluster': [4, [], false],
    'after a long absence': [6, [], true],
    'after an upgrade, which leaves no time': [null, [], false],
    'after a quiet watch': [60, [[[], '10']], false],
    'after a list of the present': [60, [[[], '11', 1]], false],
    'after a list of the saved position': [60, [[[], '10', 1]], true],
    'after a new Event': [60, [[[eventOf(11, 1)], '11']], false],
    'after an Event from a clock that is behind': [1, [[[eventOf(11, 60)], '11']], false],
    'of a watch that is far behind': [
      60,
      [[[eventOf(11, 30), { ...eventOf(12, 0), type: 'DELETED' }], '12']],
      true,
    ],
  } as const;
  for (const [name, [minutes, before, isLoss]] of Object.entries(GAPS))
    test(`${name} is ${isLoss ? 'reported once' : 'no loss'}`, async () => {
      const loggers = new FakeLoggers();
      const { watches, stop, losses } = start(loggers, {
        events: '10',
        ...(minutes && { eventsTime: ago(minutes) }),
      });
      for (const news of before) watches.emit('events', ...news);
      watches.emit('events', [], '', 2, 'expired');
      watches.emit('events', [eventOf(20, 0)], '20', 2);
      await eventually('the list is stored', () => loggers.reasons.includes('E20'));
      await stop();
      const notices = loggers.reasons.filter((reason) => reason === 'notice');
      assert.deepEqual([notices.length, losses.length], isLoss ? [1, 1] : [0, 0]);
    });

  test('is reported by the next watcher if its notice was not stored', async () => {
    const loggers = new FakeLoggers();
    loggers.faults = { pods: 'refused' };
    const saved = { events: '10', pods: '1', eventsTime: ago(60) };
    const { watcher, watches, stop, losses } = start(loggers, saved);
    watches.emit('events', [], '20', 1, 'expired');
    await eventually('the loss is found', () => losses.length > 0);
    await stop();
    assert.deepEqual(watcher.saved(), saved);
    assert.ok(losses[0].includes(saved.eventsTime), losses[0]);
  });

  test('is not hidden by an Event from a clock that is ahead', async () => {
    const loggers = new FakeLoggers();
    const { watcher, watches, stop } = start(loggers, { events: '10' });
    watches.emit('events', [eventOf(11, -600)], '11');
    await loggers.has(1);
    await stop();
    assert.ok(Date.parse(watcher.saved().eventsTime) <= Date.now());
  });
});

describe('the versions of changes', { concurrency: true }, () => {
  test('are used again after a restore, whose old Events are not repeated', async () => {
    const loggers = new FakeLoggers();
    loggers.faults = { money: 'unanswered' };
    const { watches, stop } = start(loggers, { events: '10', pods: '10' });
    const failed = (name: string) =>
      changeOf(pod(`shop/${name}`, [containerStatus(0, ended(name, 1, name))]), 11);
    watches.emit('pods', [failed('before')], '11');
    watches.emit('events', [eventAt(11, 'bank'), eventOf(12, 0)], '50');
    await loggers.has(3);
    const anew = (version: number, minutesAgo: number) =>
      eventOf(version, minutesAgo, { reason: `new ${version}` });
    watches.emit('pods', [failed('after')], '11', 2, 'restored');
    watches.emit('events', [eventOf(3, 30), anew(7, 0.5)], '', 2, 'restored');
    watches.emit('events', [eventOf(4, 30)], '8', 2);
    await loggers.has(5);
    // The response for the earlier version 11 must not stand for the new one.
    loggers.respond();
    await sleep(50);
    watches.emit('events', [anew(11, 0), anew(12, 30)], '12');
    await loggers.has(7);
    assert.partialDeepStrictEqual(await stop(), { events: '12', pods: '11' });
    assert.deepEqual(loggers.reasons.sort(), ['E11', 'E12', 'after', 'before', 'new 11', 'new 12', 'new 7']);
  });

  test('may have 19 digits, also in the ConfigMap', async () => {
    const loggers = new FakeLoggers();
    const events = Array.from({ length: 10 }, (_, at) => eventAt(1767225600000000001n + BigInt(at)));
    const first = start(loggers, { events: '1767225600000000000' });
    first.watches.emit('events', events.slice(3, 6), '');
    await loggers.has(3);
    const second = start(loggers, await first.stop());
    second.watches.emit('events', events, '1767225600000000010');
    await loggers.has(10);
    await second.stop();
    assert.deepEqual(
      loggers.reasons.sort(),
      events.map(({ object }) => object.reason),
    );
  });
});

test('a storm during an outage fills a bounded queue, and the next watcher reads it again', async () => {
  const COUNT = 2000;
  const loggers = new FakeLoggers();
  let read = 0;
  async function* storm() {
    for (read = 1; read <= COUNT; read++) {
      const message = randomBytes(500).toString('hex').repeat(16);
      yield [[eventAt(read, 'shop', { message })], String(read)];
    }
  }
  loggers.faults = { pods: 'refused' };
  const first = start(loggers, {}, storm());
  await eventually('the queue is full', () => read > COUNT / 2);
  const saved = await first.stop();
  assert.ok(read < 0.6 * COUNT, `${read} Events were read`);
  assert.deepEqual(saved, { events: '', pods: '1' });

  loggers.faults = {};
  const second = start(loggers, saved, storm());
  await loggers.has(COUNT);
  await second.stop();
  const expected = Array.from({ length: COUNT }, (_, at) => `E${at + 1}`);
  assert.deepEqual(loggers.reasons, expected);
  assert.ok(loggers.requests.size < COUNT / 10);
});

describe('the state of a pod', () => {
  const unplaced = changeOf(pod('shop/web', [], { spec: { nodeName: undefined } }), 2);

  /** Resolves when the pod's state is due. */
  async function startStuck(t, loggers: FakeLoggers) {
    t.mock.timers.enable({ apis: ['Date'], now: Date.now() });
    const started = start(loggers);
    started.watches.emit('pods', [unplaced], '2');
    await sleep(1);
    t.mock.timers.tick(MINUTE_MS);
    return started;
  }

  test('gets no line in the middle of a list, which may show that it is over', async (t) => {
    const loggers = new FakeLoggers();
    const { watcher, watches, stop } = await startStuck(t, loggers);
    watches.emit('pods', [], '', 2);
    await sleep(1);
    for (const _ of [1, 2]) await watcher.sendStates();
    await stop();
    assert.deepEqual(loggers.reasons, []);
  });

  test('is not taken for deleted before the end of a list', async (t) => {
    const loggers = new FakeLoggers();
    const { watcher, watches, stop } = await startStuck(t, loggers);
    watches.emit('pods', [], '', 2);
    watches.emit('pods', [unplaced], '3', 2);
    await sleep(1);
    for (const _ of [1, 2]) await watcher.sendStates();
    await stop();
    assert.deepEqual(loggers.reasons, ['provisional']);
  });
});

test('an outage is recorded, but not while the watch of pods is interrupted', async (t) => {
  t.mock.timers.enable({ apis: ['Date'], now: Date.now() });
  const loggers = new FakeLoggers();
  const { watcher, watches, stop } = start(loggers);
  const unplaced = pod('shop/db-0', [], { owner: 'StatefulSet/db', spec: { nodeName: undefined } });
  watches.emit('pods', [changeOf(unplaced, 2)], '2');
  await sleep(1);
  const passTwoRounds = async () => {
    for (const ms of [MINUTE_MS, MINUTE_MS]) {
      t.mock.timers.tick(ms);
      await watcher.sendStates();
    }
  };
  watcher.interruptPods();
  await passTwoRounds();
  await sleep(100);
  assert.ok(!loggers.reasons.includes('down'));
  watcher.resumePods();
  await passTwoRounds();
  await stop();
  assert.deepEqual(loggers.reasons, ['open', 'down']);
});

test('the position of Jobs passes a failure only once its record is stored', async () => {
  const loggers = new FakeLoggers();
  loggers.faults = { pods: 'unanswered' };
  const { watcher, watches, stop } = start(loggers, { jobs: '5' });
  void watcher.followOwners('Job', on(watches, 'jobs'));
  const conditions = [
    { type: 'Failed', status: 'True', reason: 'DeadlineExceeded', lastTransitionTime: ago(0) },
  ];
  const job = { metadata: { namespace: 'shop', name: 'migrate' }, status: { conditions } };
  watches.emit('jobs', [{ type: 'DELETED', object: job }], '6');
  await sleep(1);
  for (let round = 0; round < 5; round += 1) await watcher.sendStates();
  await loggers.has(1);
  assert.equal(watcher.saved().jobs, '5');
  loggers.respond();
  await eventually('the position moves', async () => {
    await watcher.sendStates();
    return watcher.saved().jobs === '6';
  });
  await stop();
});

test('the watcher is watching only while each of its watches works', async () => {
  const { watcher, watches, stop } = start(new FakeLoggers());
  for (const kind of ['Deployment', 'StatefulSet', 'DaemonSet', 'Job']) {
    assert.equal(watcher.isWatching, false);
    void watcher.followOwners(kind, on(watches, kind));
    watches.emit(kind, [], '2', 1);
    await sleep(1);
  }
  for (const [interrupt, watch] of [
    [() => watcher.unwatched.add('Job'), 'Job'],
    [() => watcher.interruptPods(), 'pods'],
    [() => watcher.interruptEvents(), 'events'],
  ]) {
    assert.equal(watcher.isWatching, true);
    interrupt();
    assert.equal(watcher.isWatching, false);
    watches.emit(watch, [], '3');
    await sleep(1);
  }
  assert.equal(watcher.isWatching, true);
  await stop();
});
