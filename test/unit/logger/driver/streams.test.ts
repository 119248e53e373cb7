// Tests when a follower receives the commit offset (with the next batches, or in a separate message soon
// after the last one), and whether a record waits for others in the same turn of the event loop.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeBatch, stampBatch } from '../../../../src/common/batch/index.ts';
import type { Transport } from '../../../../src/consensus/peers/types.ts';
import type { Message, State } from '../../../../src/consensus/replica/index.ts';
import { differenceFrom, Streams, sharedBatch } from '../../../../src/logger/driver/streams.ts';
import type { Log } from '../../../../src/storage/log/index.ts';
import { appendMany, freshLog } from '../../../support/log-fixture.ts';

/** A leader of epoch 1 with an in-memory log, and a clock that the test controls. */
class Bench {
  readonly sent: string[] = [];
  readonly streams: Streams;
  commit = 0;
  #nowMs = 1000;
  #timers: { atMs: number; run: () => void }[] = [];
  readonly #batches: Buffer[] = [];

  constructor() {
    const bench = this;
    const log = {
      first: 0,
      epochs: [{ epoch: 1, start: 0 }],
      get end() {
        return bench.#batches.length;
      },
      readRecent: (from: number) => bench.#batches.slice(from),
      tables: { guardsDeletion: false },
    } as unknown as Log;
    const transport = {
      send: (link: number, message: Message) => this.#note(link, message),
    } as unknown as Transport;
    const clock = {
      now: () => this.#nowMs,
      wall: () => this.#nowMs,
      soon: (run: () => void) => run(),
      after: (ms: number, run: () => void) => {
        const timer = { atMs: this.#nowMs + ms, run };
        this.#timers.push(timer);
        return () => {
          this.#timers = this.#timers.filter((one) => one !== timer);
        };
      },
    };
    this.streams = new Streams({
      log,
      transport,
      clock,
      event: ({ type }) => assert.fail(type),
      note: (text) => assert.fail(text),
      commit: () => this.commit,
    });
  }

  get timers(): number {
    return this.#timers.length;
  }

  #note(link: number, message: Message): void {
    if (message.type === 'batches' || message.type === 'commit')
      this.sent.push(`${message.type} to ${link}, commit ${message.commit}`);
  }

  open(link: number, stream = 1): void {
    const end = this.#batches.length;
    this.streams.carryOut({
      type: 'stream',
      link,
      epoch: 1,
      stream,
      position: { epoch: 1, end },
      until: null,
    });
  }

  append(count = 1): void {
    this.store(count);
    this.streams.pump();
  }

  store(count = 1): void {
    for (let made = 0; made < count; made += 1) {
      const batch = encodeBatch([{ value: Buffer.from('m') }], { timestampMs: 0, producer: null });
      stampBatch(batch, this.#batches.length, 1);
      this.#batches.push(batch);
    }
  }

  /** The follower acknowledges everything, and the leader commits it. */
  acked(link: number, stream = 1): void {
    const end = this.#batches.length;
    this.streams.acked({ type: 'stream-acked', link, stream, end });
    this.commit = end;
    this.streams.pump();
  }

  pass(ms: number): void {
    this.#nowMs += ms;
    const due = this.#timers.filter(({ atMs }) => atMs <= this.#nowMs);
    this.#timers = this.#timers.filter(({ atMs }) => atMs > this.#nowMs);
    for (const { run } of due) run();
  }

  /** What was sent since the last call. */
  get news(): string[] {
    return this.sent.splice(0);
  }
}

/** The same value as in src/logger/driver/streams.ts. */
const COMMIT_WAIT_MS = 5;

test('the commit goes with the next batch if that follows soon, otherwise alone', () => {
  const bench = new Bench();
  bench.open(7);
  assert.deepEqual(bench.news, ['commit to 7, commit 0']);
  bench.append();
  bench.pass(1);
  bench.acked(7);
  assert.deepEqual(bench.news, ['batches to 7, commit 0']);
  bench.append();
  bench.pass(10);
  assert.deepEqual(bench.news, ['batches to 7, commit 1']);
  bench.acked(7);
  assert.deepEqual(bench.news, ['commit to 7, commit 2'], 'at once: nothing was sent lately');
  bench.append();
  bench.acked(7);
  assert.deepEqual(bench.news, ['batches to 7, commit 2']);
  bench.pass(COMMIT_WAIT_MS - 1);
  assert.deepEqual(bench.news, [], 'a batch may come yet');
  bench.pass(1);
  assert.deepEqual(bench.news, ['commit to 7, commit 3']);
  bench.pass(100);
  assert.deepEqual([bench.news, bench.timers], [[], 0], 'told once');
});

test('pumping can wait only while every batch is sent and a timer will send the commit', () => {
  const bench = new Bench();
  bench.open(7);
  bench.append();
  assert.equal(bench.streams.canWait, false, 'no timer runs');
  bench.acked(7);
  assert.equal(bench.streams.canWait, true);
  bench.store();
  assert.equal(bench.streams.canWait, false, 'a batch is not sent');
  bench.streams.pump();
  bench.pass(COMMIT_WAIT_MS);
  assert.equal(bench.streams.canWait, false, 'the timer has ended');
});

test('a follower gets the commit even if another one still has batches in flight, or its stream was restarted', () => {
  const bench = new Bench();
  bench.open(7);
  bench.open(8);
  bench.append();
  bench.acked(7);
  bench.open(7, 2);
  bench.pass(COMMIT_WAIT_MS);
  assert.deepEqual(bench.news.slice(2), [
    'batches to 7, commit 0',
    'batches to 8, commit 0',
    'commit to 7, commit 1',
  ]);
  bench.acked(8);
  bench.pass(COMMIT_WAIT_MS);
  assert.deepEqual(bench.news, ['commit to 8, commit 1']);
});

test('nothing is sent after the streams have ended', () => {
  const bench = new Bench();
  bench.open(7);
  bench.append();
  bench.acked(7);
  assert.equal(bench.timers, 1);
  bench.streams.stop();
  assert.equal(bench.timers, 0);
  bench.streams.pump();
  bench.pass(100);
  assert.deepEqual(bench.news.slice(1), ['batches to 7, commit 0']);
});

test('records that follow each other are sent at once, and simultaneous ones together', () => {
  const bench = new Bench();
  const { streams } = bench;
  bench.open(7);
  bench.open(8);
  assert.equal(streams.waitForNone, true);
  bench.append();
  bench.acked(7);
  assert.equal(streams.waitForNone, false, 'one is under way to a follower');
  bench.acked(8);
  assert.equal(streams.waitForNone, true);
  bench.append(3);
  bench.acked(7);
  bench.acked(8);
  assert.equal(streams.waitForNone, false, 'the last ones came together, and so may the next');
  bench.append();
  bench.acked(7);
  bench.acked(8);
  assert.equal(streams.waitForNone, true);
});

// The comparison of the last batch that both ends of a stream have.

const receiving = (phase: string, stream = 4) => ({ receiver: { stream, phase } }) as unknown as State;

test('the batch that ends at an offset is identified by its CRC; there is none elsewhere or below the first batch', async () => {
  const { log } = await freshLog();
  appendMany(log, 2);
  const shared = await sharedBatch(log, log.end);
  const [batch] = await log.read(log.end - 1, { maxBytes: 1, below: log.end });
  assert.deepEqual(shared, { end: log.end, crc: batch?.readUInt32BE(17) });
  assert.equal(await sharedBatch(log, 0), null);
  assert.equal(await sharedBatch(log, log.end + 1), null);
});

test('another CRC at the same place is a difference, but only in the stream that is being received', async () => {
  const { log } = await freshLog();
  appendMany(log, 2);
  const own = await sharedBatch(log, log.end);
  assert.ok(own);
  const theirs = { ...own, crc: own.crc ^ 1 };
  assert.equal(await differenceFrom(log, receiving('ready'), 4, own), null);
  assert.match((await differenceFrom(log, receiving('ready'), 4, theirs)) ?? '', /the batch that ends at/);
  assert.equal(await differenceFrom(log, receiving('matching'), 4, theirs), null);
  assert.equal(await differenceFrom(log, receiving('ready'), 5, theirs), null);
  assert.equal(await differenceFrom(log, receiving('ready'), 4, { ...theirs, end: own.end + 3 }), null);
});
