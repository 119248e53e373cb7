// Tests the generator with producers whose acknowledgements the test controls.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Acknowledgement, LogClient, Producer } from '../../../../src/client/index.ts';
import { type Load, LoadGenerator } from '../../../../src/tools/load/index.ts';

const SIZE_BYTES = 40;
const ONE_MINUTE = 60;

/** A log that holds the sent records, and producers with room for `room` unacknowledged ones. */
class Fake {
  readonly values: string[] = [];
  mostInFlight = 0;
  /** Number of the record that fails. */
  failsAt = Number.POSITIVE_INFINITY;
  #inFlight = 0;
  readonly #room: number;

  constructor(room: number) {
    this.#room = room;
  }

  get producer(): Producer {
    const fake = this;
    const send = async (record: Buffer): Promise<Acknowledgement> => {
      const offset = fake.values.push(record.toString()) - 1;
      fake.#inFlight += 1;
      fake.mostInFlight = Math.max(fake.mostInFlight, fake.#inFlight);
      await new Promise(setImmediate);
      fake.#inFlight -= 1;
      if (offset === fake.failsAt) throw new Error('refused');
      return { offset, count: 1, epoch: 1, attempts: 1 };
    };
    return {
      send,
      get full() {
        return fake.#inFlight >= fake.#room;
      },
      async room() {
        while (fake.#inFlight >= fake.#room) await new Promise(setImmediate);
      },
    } as unknown as Producer;
  }

  get client(): LogClient {
    const read = async ({ offset }: { offset: number }) => ({
      records: this.values.slice(offset).map((value, index) => ({ offset: offset + index, value })),
      next: this.values.length,
    });
    return { read } as unknown as LogClient;
  }
}

const run = async (fake: Fake, producers: number, load: Omit<Load, 'seconds'>) => {
  const fromMs: number[] = [];
  const generator = new LoadGenerator({
    producers: Array.from({ length: producers }, () => fake.producer),
    sizeBytes: SIZE_BYTES,
    onAcknowledged: (_, ms) => fromMs.push(ms),
  });
  await generator.send({ seconds: ONE_MINUTE, ...load });
  const checked = await generator.readBack(fake.client, () => AbortSignal.timeout(ONE_MINUTE * 1000));
  return { generator, fromMs, checked };
};

test('as many records are in flight as the producers have room for, and all are read back', async () => {
  const fake = new Fake(10);
  const { generator, checked } = await run(fake, 2, { records: 500 });
  assert.deepEqual([generator.sent, generator.settled, fake.mostInFlight], [1000, 1000, 10]);
  assert.deepEqual(checked, { records: 1000, lost: 0, repeated: 0, misplaced: 0 });
});

test('with a pause, one record follows the other', async () => {
  const fake = new Fake(10);
  await run(fake, 1, { records: 5, pauseMs: 0 });
  assert.deepEqual([fake.values.length, fake.mostInFlight], [5, 1]);
});

test('at a fixed rate, records that wait for room count from when they were due', async () => {
  const { fromMs } = await run(new Fake(1), 1, { records: 100, ratePerSecond: 10_000 });
  assert.equal(fromMs.length, 100);
  for (const [index, ms] of fromMs.entries()) assert.ok(Math.abs(ms - fromMs[0]! - index / 10) < 1e-6);
});

test('the first failure ends the load', async () => {
  const fake = new Fake(1);
  fake.failsAt = 20;
  for (const load of [{}, { pauseMs: 0 }, { ratePerSecond: 1000 }]) {
    fake.values.length = 0;
    await assert.rejects(run(fake, 1, load), /refused/);
    assert.ok(fake.values.length <= 22);
  }
});

test('a signal ends the load, and what was sent is acknowledged', async () => {
  for (const load of [{}, { pauseMs: 0 }, { ratePerSecond: 1000 }]) {
    const fake = new Fake(3);
    const ending = new AbortController();
    const generator = new LoadGenerator({
      producers: [fake.producer],
      sizeBytes: SIZE_BYTES,
      onAcknowledged: ({ offset }) => offset === 10 && ending.abort(),
    });
    await generator.send({ seconds: ONE_MINUTE, signal: ending.signal, ...load });
    assert.equal(generator.settled, generator.sent);
    assert.ok(generator.sent >= 11);
  }
});
