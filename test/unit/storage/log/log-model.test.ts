// Compares the log with a simple model, a list of batches and a list of epoch entries. Random operations and crashes
// happen; after each step the log must look like the model, and after a crash it must hold everything that was synced.
// A failure prints the seed to replay it: SEED=… node --test <this file>.
import assert from 'node:assert/strict';
import test from 'node:test';
import type { ProducerStamp } from '../../../../src/common/batch/index.ts';
import { contentCrc, readHeader, recordsOf } from '../../../../src/common/batch/index.ts';
import type { EpochEntry, OpenedLog } from '../../../../src/storage/log/index.ts';
import { ProducerTable } from '../../../../src/storage/log/tables/producers.ts';
import { decodeSnapshot } from '../../../../src/storage/log/tables/snapshot.ts';
import {
  assertBytes,
  nextBatch,
  openOn,
  PROMISE,
  readAll,
  settle,
  useWideNumbers,
} from '../../../support/log-fixture.ts';
import { MemoryDisk } from '../../../support/memory-disk.ts';
import { Random, SEED } from '../../../support/random.ts';
import { DEFAULT, TopicModel } from './topic-model.ts';

const STEPS = 120;
const SEEDS = 20;
const OPTIONS = { segmentSizeBytes: 3000, recentBytes: 2000 };
const PRODUCERS = 3;

interface Stored {
  readonly bytes: Buffer;
  readonly base: number;
  readonly end: number;
}

class Run {
  readonly random: Random;
  readonly disk = new MemoryDisk();
  opened!: OpenedLog;
  /** All batches from offset 0 on, including deleted ones: the producer table is a function of them all. */
  batches: Stored[] = [];
  epochs: EpochEntry[] = [];
  /** After a reset, batches begin here, on top of this table. */
  start = 0;
  table = new ProducerTable();
  first = 0;
  synced = 0;
  commit = 0;
  epoch = 0;
  promised = 0;
  readonly topics: TopicModel;
  /** Half of the logs have the default topic only. */
  readonly #hasTopics: boolean;
  /** Half of the others give their partitions numbers above 511. */
  readonly #isWide: boolean;

  constructor(seed: number) {
    this.random = new Random(seed);
    this.topics = new TopicModel(this.random);
    this.#hasTopics = seed % 2 === 1;
    this.#isWide = seed % 4 === 1;
  }

  get log() {
    return this.opened.log;
  }
  get end(): number {
    return this.batches.at(-1)?.end ?? this.start;
  }

  async open(): Promise<void> {
    this.opened = await openOn(this.disk, OPTIONS);
    // The low nine bits of 1023 and 1024 are those of the commands and of the default topic.
    if (this.#isWide) useWideNumbers(this.log, 1023);
  }

  #producer(topic: number): ProducerStamp | null {
    if (this.random.chance(0.3)) return null;
    const id = BigInt(this.random.below(PRODUCERS));
    const state = this.log.partition(this.log.tables.placeOf(topic)).producer(id);
    if (!state || this.random.chance(0.05)) return { id, epoch: (state?.epoch ?? -1) + 1, sequence: 0 };
    return { id, epoch: state.epoch, sequence: state.lastSequence + 1 };
  }

  append(): void {
    if (this.epoch === 0) return;
    for (let count = this.random.below(6); count >= 0; count -= 1) {
      const values = Array.from({ length: 1 + this.random.below(3) }, () =>
        'v'.repeat(this.random.below(200)),
      );
      const timestampMs = this.log.lastTimestampMs + this.random.below(3);
      const topic = this.topics.any();
      const { number } = topic;
      const producer = this.#producer(number);
      const bytes = nextBatch(this.log, { values, timestampMs, producer, topic: number });
      this.topics.append(topic, bytes, this.end, values.length);
      this.#store(bytes, values.length);
    }
  }

  #store(bytes: Buffer, count: number): void {
    this.log.append([bytes]);
    this.batches.push({ bytes, base: this.end, end: this.end + count });
  }

  /** Creates or deletes a topic. */
  command(): void {
    if (this.epoch > 0 && this.#hasTopics) this.#store(this.topics.command(this.log), 1);
  }

  async sync(): Promise<void> {
    const { end } = this;
    const synced = await this.log.sync();
    assert.deepEqual(synced, { end, generation: this.log.generation });
    this.synced = end;
  }

  commitSome(): void {
    const ends = this.batches.map(({ end }) => end).filter((end) => end >= this.commit && end <= this.synced);
    if (ends.length === 0) return;
    this.commit = this.random.pick(ends);
    this.log.noteCommit(this.commit);
  }

  async truncate(): Promise<void> {
    const places = [this.start, ...this.batches.map(({ end }) => end)];
    const end = this.random.pick(places.filter((place) => place >= Math.max(this.commit, this.first)));
    await this.log.truncate(end);
    this.#truncateModel(end);
    this.synced = end;
  }

  #truncateModel(end: number): void {
    this.topics.truncate(end);
    this.batches = this.batches.filter((batch) => batch.end <= end);
    this.epochs = this.epochs.filter(({ start }) => start <= end);
  }

  async addEpoch(): Promise<void> {
    this.epoch += 1 + this.random.below(3);
    const epochEntry = { epoch: this.epoch, start: this.end };
    if (this.promised < this.epoch) await this.promise(this.epoch);
    await this.log.addEpoch(epochEntry);
    this.epochs.push(epochEntry);
    this.synced = this.end;
  }

  async truncateEpochs(): Promise<void> {
    const least = this.epochs.findLast(({ start }) => start < this.end)?.epoch ?? 0;
    const above = least + this.random.below(3);
    await this.log.truncateEpochsAbove(above);
    this.epochs = this.epochs.filter(
      (epochEntry) => epochEntry.epoch <= above || epochEntry.start < this.end,
    );
    this.epoch = this.epochs.at(-1)?.epoch ?? 0;
  }

  async deleteBelow(): Promise<void> {
    const first = this.first + this.random.below(this.commit - this.first + 1);
    if (this.random.chance(0.5)) await this.log.deleteBelow(first);
    else await this.log.retain({ maxBytes: 4000, maxAgeMs: 0, nowMs: 0, commit: this.commit });
    assert.ok(this.log.first >= this.first);
    assert.ok(this.log.first <= Math.max(this.commit, this.first));
    if (this.log.first > this.first) this.#trim(this.log.first);
  }

  #trim(first: number): void {
    const { epochs } = this;
    this.first = first;
    this.epochs = epochs.filter(
      ({ start }, at) => start >= first || (epochs[at + 1]?.start ?? Infinity) > first,
    );
  }

  /** Resets the log to its own end, as if a leader with the same log had requested it. */
  async reset(): Promise<void> {
    const { end } = this;
    const producers = await this.log.snapshotAt(end);
    const epochs = this.epochs.filter(({ start }) => start <= end);
    await this.log.reset(end, epochs, producers);
    this.table = this.tableAt(end);
    Object.assign(this, { batches: [], start: end, first: end, synced: end, commit: end, epochs });
  }

  tableAt(end: number): ProducerTable {
    const table = new ProducerTable(this.table.entries());
    for (const { bytes, base, end: to } of this.batches)
      if (to <= end)
        table.apply(
          readHeader(bytes, 0),
          contentCrc(bytes),
          this.topics.offsetIn(base),
          this.topics.topicAt(base),
        );
    return table;
  }

  async promise(epoch = this.promised + 1): Promise<void> {
    this.promised = epoch;
    await this.opened.state.save({ ...PROMISE, promisedEpoch: epoch });
  }

  async reopen(): Promise<void> {
    await this.log.close();
    await this.open();
    this.synced = this.end;
  }

  /** The machine crashes during an operation, at a random moment. */
  async crash(): Promise<void> {
    this.append();
    const syncing = this.random.chance(0.5);
    if (syncing) this.log.sync().then(undefined, () => {});
    for (let turns = this.random.below(30); turns > 0; turns -= 1) await null;
    if (this.log.generation === 0) this.synced = Math.max(this.synced, this.log.syncedEnd);
    const { end, synced } = this;
    const { uid } = this.log;
    const keeps = this.random.pick(['none', 'prefix', 'prefix', 'any', 'any'] as const);
    if (this.random.chance(0.3)) this.disk.kill();
    else this.disk.crash({ random: () => this.random.next(), keeps });
    await this.open();
    const { log, recovered } = this.opened;
    assert.equal(recovered.quarantine, null, recovered.quarantine?.reason);
    assert.equal(log.uid, uid);
    assert.ok(
      log.end >= synced && log.end <= end,
      `${log.end} is neither below ${end} nor from ${synced} on`,
    );
    this.#truncateModel(log.end);
    assert.ok(log.storedCommit <= this.commit);
    this.commit = log.storedCommit;
    this.synced = log.end;
  }

  async check(): Promise<void> {
    const { log } = this;
    assert.deepEqual([log.first, log.end, log.syncedEnd <= log.end], [this.first, this.end, true]);
    assert.ok(log.syncedEnd >= this.synced);
    assert.deepEqual(log.epochs, this.epochs);
    assert.equal(this.opened.state.value.promisedEpoch, this.promised);
    const kept = this.batches.filter(({ base }) => base >= this.first);
    assertBytes(
      await readAll(log),
      kept.map(({ bytes }) => bytes),
    );
    const table = this.tableAt(this.end);
    for (const topic of [DEFAULT, ...this.topics.topics])
      for (let id = 0n; id < PRODUCERS; id += 1n)
        assert.deepEqual(log.partition(topic).producer(id), table.state(id, topic));
    await this.topics.check(log, this.commit);
    if (kept.length > 0) await this.#checkOnePlace(kept);
  }

  async #checkOnePlace(kept: readonly Stored[]): Promise<void> {
    const { log } = this;
    const batch = this.random.pick(kept);
    const offset = batch.base + this.random.below(batch.end - batch.base);
    const [read] = await log.read(offset, { maxBytes: 1, below: this.end });
    assertBytes(read as Buffer, batch.bytes);
    const snapshot = decodeSnapshot(await log.snapshotAt(batch.base));
    assert.deepEqual([...(snapshot?.table.entries() ?? [])], [...this.tableAt(batch.base).entries()]);
    const { maxTimestampMs } = readHeader(batch.bytes, 0);
    const all = [...recordsOf(kept.map(({ bytes }) => bytes))];
    const expected = all.find(({ timestampMs }) => timestampMs >= maxTimestampMs)?.offset;
    assert.equal(await log.offsetAt(maxTimestampMs), expected);
  }

  async step(): Promise<string> {
    const actions: [weight: number, name: string, act: () => Promise<void> | void][] = [
      [12, 'append', () => this.append()],
      [2, 'command', () => this.command()],
      [6, 'sync', () => this.sync()],
      [4, 'commit', () => this.commitSome()],
      [2, 'saveMark', () => this.log.saveMark()],
      [2, 'truncate', () => this.truncate()],
      [2, 'addEpoch', () => this.addEpoch()],
      [1, 'truncateEpochs', () => this.truncateEpochs()],
      [2, 'deleteBelow', () => this.deleteBelow()],
      [1, 'reset', () => this.reset()],
      [1, 'promise', () => this.promise()],
      [1, 'reopen', () => this.reopen()],
      [3, 'crash', () => this.crash()],
      [2, 'settle', () => settle()],
    ];
    let pick = this.random.below(actions.reduce((sum, [weight]) => sum + weight, 0));
    const [, name, act] = actions.find(([weight]) => {
      pick -= weight;
      return pick < 0;
    }) as (typeof actions)[0];
    await act();
    return name;
  }
}

async function run(seed: number): Promise<void> {
  const subject = new Run(seed);
  const trace: string[] = [];
  try {
    await subject.open();
    for (let step = 0; step < STEPS; step += 1) {
      trace.push(await subject.step());
      await subject.check();
    }
  } catch (error) {
    const replay = `SEED=${seed} node --test test/unit/storage/log/log-model.test.ts`;
    throw new Error(`after ${trace.join(', ')}; replay with ${replay}`, { cause: error });
  }
}

for (let seed = SEED; seed < SEED + SEEDS; seed += 1)
  test(`the log behaves like its model, seed ${seed}`, () => run(seed));
