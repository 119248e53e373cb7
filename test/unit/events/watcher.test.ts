import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { EventEmitter, on, once } from 'node:events';
import { describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Outbox } from '../../../src/events/outbox.ts';
import { type Saved, Watcher } from '../../../src/events/watcher.ts';
import { zstdDecompressSync } from '../../../src/lib/zlib.ts';
import { entriesOf } from '../../../src/shipping/otlp.ts';
import { eventually } from '../../support/eventually.ts';
import { containerStatus, ended, event, pod } from '../../support/kube-objects.ts';

const topic = (name: string, included: string[], excluded: string[] = []) => ({
  name,
  header: name,
  included,
  excluded,
  flushMs: 20,
});
const settings = { clusterName: '', topics: [topic('pods', ['*'], ['bank']), topic('money', ['bank'])] };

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
      this.reasons.push(...entriesOf(request).map(({ text }) => JSON.parse(text).reason));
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

const changeOf = (object, version: number) => ({
  type: 'MODIFIED',
  object: { ...object, metadata: { ...object.metadata, resourceVersion: String(version) } },
});
const eventAt = (version: number, namespace = 'shop', more = {}) =>
  changeOf(event(`${namespace}/Service/web`, `E${version}`, more), version);

function start(
  loggers: FakeLoggers,
  saved: Saved = {},
  events = null,
  stopWait = { sendingMs: 200, responseMs: 200 },
) {
  const damage = [];
  const parts = { settings, mask: (text) => text, sender: loggers, metrics: null, warn: assert.fail };
  const outboxFor = (onSettled) => new Outbox({ ...parts, onSettled, stopWait } as never);
  const watcher = new Watcher(saved, outboxFor, (error) => damage.push(error));
  const watches = new EventEmitter();
  void watcher.follow(on(watches, 'pods') as never, events ?? on(watches, 'events'));
  watches.emit('pods', [], saved.pods ?? '1', 1);
  const stop = () => watcher.stop().then(() => watcher.saved());
  return { watcher, watches, stop, damage };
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
    assert.deepEqual(await stop(), { events: '10', pods: '1', states: '[]' });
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
    assert.deepEqual(others, { events: '10', pods: '1', states: '[]' });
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
    assert.deepEqual(await stopping, { events: '11', pods: '1', states: '[]' });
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

  test('damaged parts of the ConfigMap are reported, and the positions still count', async () => {
    const { stop, damage } = start(new FakeLoggers(), { events: '4', states: '{', ahead: 'AAAA' });
    assert.equal((await stop()).events, '4');
    assert.equal(damage.length, 2);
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
  assert.deepEqual(saved, { events: '', pods: '1', states: '[]' });

  loggers.faults = {};
  const second = start(loggers, saved, storm());
  await loggers.has(COUNT);
  await second.stop();
  const expected = Array.from({ length: COUNT }, (_, at) => `E${at + 1}`);
  assert.deepEqual(loggers.reasons, expected);
  assert.ok(loggers.requests.size < COUNT / 10);
});
