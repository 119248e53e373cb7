import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { test } from 'node:test';
import { pino } from 'pino';
import { encodeBatch, stampBatch } from '../../../src/common/batch/index.ts';
import { jsonLog } from '../../../src/common/lib/json-log.ts';
import { loopShare } from '../../../src/common/lib/loop-share.ts';
import { Printer } from '../../../src/logger/printer.ts';
import type { SharedLog } from '../../../src/storage/log/index.ts';
import type { Role } from '../../../src/storage/operations/replicated-log.ts';
import { batchOf, batchWithHeaders } from '../../support/kafka-batches.ts';
import { appendTo } from '../../support/service.ts';
import { TestLogger } from '../../support/test-logger.ts';
import { until } from '../../support/until.ts';

interface Line {
  readonly msg: string;
  readonly offset?: number;
  readonly event?: string;
  readonly from?: number;
  readonly to?: number;
  readonly records?: number;
}

/** More than the records that a test appends at once. */
const TURNS = 20;

/** On a busy machine the printer yields after each record. Turns are first come, first served, so it has had as many as this. */
async function printed(): Promise<void> {
  for (let turn = 0; turn < TURNS; turn += 1) await loopShare.turn();
}

/** An in-memory log, with a commit offset and a clock that the test controls. */
class Bench {
  readonly lines: Line[] = [];
  text = '';
  readonly #batches: Buffer[] = [];
  #end = 0;
  commit = 0;
  nowMs = 0;
  #onRole: (role: Role, reason: string) => void = () => {};
  #onCommit: (commit: number) => void = () => {};
  #timers: { atMs: number; run: () => void }[] = [];
  printed = 0;
  readonly stdout = Object.assign(new EventEmitter(), {
    write: (line: string) => {
      this.text += line;
      this.lines.push(JSON.parse(line) as Line);
    },
  });
  /** If set, reads wait for this promise. */
  onDisk: PromiseWithResolvers<void> | null = null;

  constructor(linesPerSecond: number) {
    const log = {
      first: 0,
      tables: { committed: { list: () => [] }, commitOf: () => this.commit },
      partition: () => ({ committed: {}, offsetAt: async (offset: number) => offset }),
      readRecent: (from: number) => (this.onDisk ? null : this.#batches.slice(from)),
      read: async () => {
        await this.onDisk?.promise;
        return this.#batches;
      },
    } as unknown as SharedLog;
    const bench = this;
    new Printer({
      log,
      replicated: {
        get commit() {
          return bench.commit;
        },
        onRole: (handler) => {
          this.#onRole = handler;
        },
        onCommit: (handler) => {
          this.#onCommit = handler;
        },
      },
      out: jsonLog({ id: 'logger-0', logLevel: 'info' }, { write: this.stdout.write }),
      stdout: this.stdout,
      linesPerSecond,
      now: () => this.nowMs,
      soon: (run) => run(),
      after: (ms, run) => void this.#timers.push({ atMs: this.nowMs + ms, run }),
      onPrinted: (count) => {
        this.printed += count;
      },
    });
  }

  lead(): void {
    this.#onRole({ kind: 'leader', epoch: 1 }, 'test');
  }
  follow(): void {
    this.#onRole({ kind: 'follower', epoch: 2, leader: null }, 'test');
  }

  /** Appends and commits `count` records, one per batch. */
  async append(count: number): Promise<void> {
    for (let added = 0; added < count; added += 1) {
      const batch = encodeBatch([{ value: Buffer.from(`m${this.#end}`) }], {
        timestampMs: 0,
        producer: null,
      });
      stampBatch(batch, this.#end, 1);
      this.#batches.push(batch);
      this.#end += 1;
    }
    this.commit = this.#end;
    this.#onCommit(this.commit);
    await printed();
  }

  async appendBatch(batch: Buffer): Promise<void> {
    stampBatch(batch, this.#end, 1);
    this.#batches.push(batch);
    this.#end += 1;
    await this.append(0);
    // The printer pauses briefly between two writes.
    await this.pass(100);
  }

  async pass(ms: number): Promise<void> {
    this.nowMs += ms;
    const due = this.#timers.filter(({ atMs }) => atMs <= this.nowMs);
    this.#timers = this.#timers.filter(({ atMs }) => atMs > this.nowMs);
    for (const { run } of due) run();
    await printed();
  }

  get offsets(): (number | undefined)[] {
    return this.lines.map(({ offset }) => offset);
  }
}

test('control characters and direction marks are escaped, in short records and in long ones', async () => {
  const bench = new Bench(0);
  bench.lead();
  const unsafe = '\u001b\u007f\u009b\u2028\u202e\u2066';
  const values = [unsafe, 'x'.repeat(70_000) + unsafe];
  for (const value of values)
    await bench.appendBatch(encodeBatch([{ value: Buffer.from(value) }], { timestampMs: 0, producer: null }));
  await until('both are printed', () => bench.lines.length === 2);
  assert.deepEqual(
    bench.lines.map(({ msg }) => msg),
    values.map((value) => `Received ${value}`),
  );
  assert.doesNotMatch(bench.text, /[^\n -~]/);
});

test('a leader prints each record once it is committed', async () => {
  const bench = new Bench(0);
  await bench.append(2);
  bench.lead();
  await bench.append(3);
  assert.deepEqual(bench.offsets, [2, 3, 4]);
  assert.equal(bench.lines[0]?.msg, 'Received m2');
  bench.follow();
  await bench.append(1);
  assert.equal(bench.printed, 3);
});

test('lines that follow soon share a write, and a leader that steps down prints everything it committed', async () => {
  const bench = new Bench(0);
  bench.lead();
  await bench.append(1);
  await bench.append(1);
  await bench.append(1);
  assert.deepEqual(bench.offsets, [0]);
  await bench.pass(10);
  assert.deepEqual(bench.offsets, [0, 1, 2]);
  await bench.append(1);
  bench.follow();
  await bench.append(1);
  await bench.pass(10);
  assert.deepEqual(bench.offsets, [0, 1, 2, 3]);
});

test('above the rate, one line a second summarizes the rest without gaps', async () => {
  const bench = new Bench(3);
  bench.lead();
  await bench.append(10);
  assert.deepEqual(bench.offsets, [0, 1, 2]);
  await bench.append(5);
  assert.equal(bench.lines.length, 3);
  await bench.pass(1000);
  const summary = bench.lines.at(-1);
  assert.deepEqual(
    [summary?.event, summary?.from, summary?.to, summary?.records],
    ['not-printed', 3, 14, 12],
  );
  await bench.append(2);
  assert.deepEqual(bench.offsets.slice(-2), [15, 16]);
});

test('a former leader summarizes what it committed, and nothing else', async () => {
  const bench = new Bench(1);
  bench.lead();
  await bench.append(4);
  bench.follow();
  await bench.append(2);
  await bench.pass(1000);
  assert.deepEqual(
    bench.lines.map(({ offset, from, to }) => offset ?? [from, to]),
    [0, [1, 3]],
  );
});

test('a leader that steps down summarizes at once, because its process may end soon', async () => {
  const bench = new Bench(1);
  bench.lead();
  await bench.append(4);
  bench.follow();
  assert.deepEqual(
    bench.lines.map(({ offset, from, to }) => offset ?? [from, to]),
    [0, [1, 3]],
  );
  const before = new Bench(1);
  before.lead();
  await before.append(1);
  await before.append(3);
  before.follow();
  await printed();
  assert.deepEqual(
    before.lines.map(({ offset, from, to }) => offset ?? [from, to]),
    [0, [1, 3]],
  );
});

test('a leader that leads again prints everything it had committed before', async () => {
  const summing = new Bench(1);
  summing.lead();
  await summing.append(4);
  summing.follow();
  await summing.append(2);
  summing.lead();
  await summing.append(1);
  await summing.pass(1000);
  assert.deepEqual(
    summing.lines.map(({ offset, from, to }) => offset ?? [from, to]),
    [0, [1, 3], [6, 6]],
  );
  const bench = new Bench(0);
  const disk = Promise.withResolvers<void>();
  bench.onDisk = disk;
  bench.lead();
  await bench.append(2);
  bench.follow();
  await bench.append(2);
  bench.lead();
  disk.resolve();
  await bench.append(1);
  await bench.pass(10);
  assert.deepEqual(bench.offsets, [0, 1, 2, 3, 4]);
});

test('with several topics, lines and summaries have the offsets of their topic', async () => {
  const logger = await TestLogger.open({ appendTimeoutMs: 1000 });
  const { service, log, replicated } = logger;
  const append = (topic: string, count: number) =>
    appendTo(service.topics.named(topic).partition(0), Array(count).fill({ value: Buffer.from('x') }), null);
  await service.topics.create('orders');
  await append('logs', 5);
  const lines: (Line & { topic?: string })[] = [];
  const timers: (() => void)[] = [];
  new Printer({
    log,
    replicated: {
      ...replicated,
      onRole: (handler) => handler(logger.role, 'test'),
      get commit() {
        return logger.commit;
      },
    },
    out: pino({}, { write: (line: string) => void lines.push(JSON.parse(line)) }),
    stdout: { on() {}, write() {} },
    linesPerSecond: 2,
    now: () => 0,
    soon: (run) => run(),
    after: (_ms, run) => void timers.push(run),
    onPrinted() {},
  });
  await append('orders', 4);
  await service.topics.create('payments');
  await append('logs', 3);
  await until('both summaries are printed', () => {
    timers.shift()?.();
    return lines.length >= 4;
  });
  assert.deepEqual(
    lines.map(({ topic, offset, from, to, records }) => [topic, offset ?? [from, to, records]]),
    [
      ['orders', 0],
      ['orders', 1],
      [undefined, [5, 7, 3]],
      ['orders', [2, 3, 2]],
    ],
  );
});

test('a stored record with more headers than an append may have is printed, and so are later ones', async () => {
  const bench = new Bench(0);
  bench.lead();
  await bench.appendBatch(batchWithHeaders(1_000_001));
  await bench.append(1);
  assert.deepEqual(
    bench.lines.map(({ msg }) => msg),
    ['Received x', 'Received m1'],
  );
});

test('printing waits while stdout has not written large lines', async () => {
  const bench = new Bench(0);
  bench.lead();
  for (let count = 0; count < 3; count += 1) await bench.appendBatch(batchOf(['x'.repeat(150_000)]));
  assert.deepEqual(bench.offsets, [0, 1]);
  bench.stdout.emit('drain');
  await printed();
  assert.deepEqual(bench.offsets, [0, 1, 2]);
});

test('a long value is escaped in slices, and its line is like any other', async (t) => {
  const bench = new Bench(0);
  const value = '\u0001"😀é'.repeat(25_000).slice(1);
  const stringify = t.mock.method(JSON, 'stringify');
  bench.lead();
  await bench.appendBatch(batchOf([value]));
  await bench.append(1);
  await bench.pass(100);
  assert.ok(stringify.mock.calls.every(({ arguments: [text] }) => String(text).length <= 65_536));
  const [long, short] = bench.lines;
  assert.ok(long?.msg === `Received ${value}`);
  assert.deepEqual(Object.keys(long), Object.keys(short ?? {}));
});

test('a value of megabytes is printed in parts, each after stdout has taken the one before', async () => {
  const bench = new Bench(0);
  bench.lead();
  const value = '€'.repeat(800_000);
  await bench.appendBatch(batchOf([value]));
  for (const count of [1, 2, 3]) {
    await until(`part ${count} is printed`, () => bench.lines.length >= count);
    await printed();
    assert.partialDeepStrictEqual(bench.lines.at(-1), { offset: 0, part: count, parts: 3 });
    bench.stdout.emit('drain');
  }
  assert.ok(bench.lines.map(({ msg }) => msg.slice('Received '.length)).join('') === value);
});

test('a new leader does not look up the offsets of hidden topics', () => {
  const topics = ['shown', 'hidden'].map((name, at) => ({ name, partitions: [{ number: at + 1 }] }));
  const asked: number[] = [];
  new Printer({
    log: { tables: { committed: { list: () => topics }, commitOf: (number) => asked.push(number) } },
    replicated: { commit: 0, onRole: (handler) => handler({ kind: 'leader' }), onCommit: () => {} },
    stdout: new EventEmitter(),
    hides: (name) => name === 'hidden',
  } as never);
  assert.deepEqual(asked, [0, 1]);
});
