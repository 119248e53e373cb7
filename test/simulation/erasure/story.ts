// A seeded story: marked lines arrive, some are erased among faults, and then all bytes of the volume and the bucket are searched.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import {
  batchesOf,
  compressedBatch,
  endOffsetOf,
  hasColumns,
  isCompressed,
  isMerged,
  plainBatches,
  recordsOf,
  stampTime,
  wholeBatches,
} from '../../../src/common/batch/index.ts';
import { erasureIn, FORMAT_MAX, localFirstOf } from '../../../src/storage/log/index.ts';
import { URL } from '../../support/bucket-leader.ts';
import { create } from '../../support/erasure.ts';
import { collectedBatches } from '../../support/ingest.ts';
import {
  assertMarkers,
  assertRecords,
  markedLines,
  markersIn,
  type TextRecord,
} from '../../support/marked-lines.ts';
import { MemoryBucket } from '../../support/memory-bucket.ts';
import { MemoryDisk } from '../../support/memory-disk.ts';
import { Random } from '../../support/random.ts';
import { type Leader, lead } from './leader.ts';

const LINES = { 'otlp.format': 'line' };
/** `rows` gets its format only after its first records were merged by row. */
const TOPICS = {
  kept: { ...LINES, 'retention.ms': '-1' },
  rows: { 'compression.type': 'zstd' },
  expiring: { ...LINES, 'retention.ms': '12000' },
  trimmed: LINES,
};
const ROWS_TO_LINES = { configure: { id: 'rows', settings: Object.entries(LINES), replace: false } };
/** Small objects are rewritten anyway, to be joined. Only large ones show whether an erasure rewrites them. */
const BULK_BYTES = 100_000;
const ROUNDS_MAX = 200;

interface Topic {
  readonly name: string;
  readonly number: number;
  /** By offset, as they were appended. */
  readonly records: TextRecord[];
  readonly markers: string[];
  readonly erased: Set<number>;
  /** Nothing above this offset may be deleted. */
  mayStartAt: number;
}

async function textRecordsOf(batches: readonly Buffer[], from = 0): Promise<TextRecord[]> {
  const whole = await wholeBatches(await plainBatches(batches, Infinity), from, Infinity);
  return Array.from(recordsOf(whole, from), ({ key, value, headers, ...rest }) => ({
    ...rest,
    key: key?.toString('latin1'),
    value: value.toString('latin1'),
    headers: headers.map((header) => ({ ...header, value: header.value.toString('latin1') })),
  }));
}

export class Story {
  readonly #random: Random;
  readonly #memory: MemoryBucket | null;
  /** What the stories have reached, so that a test can show that they are not too tame. */
  readonly #seen: Set<string>;
  readonly #topics: Topic[] = Object.keys(TOPICS).map((name, at) => ({
    name,
    number: at + 1,
    records: [],
    markers: [],
    erased: new Set(),
    mayStartAt: name === 'expiring' ? Infinity : 0,
  }));
  readonly #requested = new Set<string>();
  readonly #isBulky: boolean;
  #disk = new MemoryDisk();
  #leader: Leader;
  #lost: string[] = [];
  /** The leader is deposed in place of the write that finds this at 0. */
  writesLeft = Infinity;

  private constructor(seed: number, hasBucket: boolean, seen: Set<string>) {
    this.#random = new Random(seed);
    this.#memory = hasBucket ? new MemoryBucket() : null;
    this.#seen = seen;
    this.#isBulky = hasBucket && seed % 3 === 0;
  }

  /** Resolves with a log that holds lines in every stored form. */
  static async begin(seed: number, hasBucket: boolean, seen = new Set<string>(), rounds = 8): Promise<Story> {
    const story = new Story(seed, hasBucket, seen);
    await story.#fill(rounds);
    return story;
  }

  async #lead(isFirst: boolean, restoreFrom?: string): Promise<void> {
    this.#leader = await lead({
      random: this.#random,
      disk: this.#disk,
      memory: this.#memory,
      nowMs: this.#leader?.clock.ms ?? 1_800_000_000_000,
      isFirst,
      restoreFrom,
      endsHere: () => this.writesLeft-- === 0,
    });
  }

  async #fill(rounds: number): Promise<void> {
    await this.#lead(true);
    const { command, jobs, eraser } = this.#leader;
    await command({ format: FORMAT_MAX });
    for (const { name, number } of this.#topics) await command(create(name, name, number, TOPICS[name]));
    for (let round = 0; round < rounds; round += 1) {
      for (const topic of this.#topics) await this.#append(topic);
      await this.#round();
      if (round !== rounds >> 1) continue;
      await jobs.merge();
      if (!this.#memory || this.#random.chance(0.3)) continue;
      // After any erasure, only the bucket has the earlier records.
      await eraser.begin('other', { deleted: true });
      await this.finish();
    }
    await command(ROWS_TO_LINES);
    for (const topic of this.#topics) await this.#append(topic);
  }

  #partition({ number }: Topic) {
    const { log } = this.#leader;
    return log.partition(log.tables.placeOf(number));
  }

  async #read(topic: Topic, from: number): Promise<TextRecord[]> {
    const { log } = this.#leader;
    const records: TextRecord[] = [];
    for (let offset = from; offset < log.tables.commitOf(topic.number);) {
      const batches = await this.#partition(topic).read(offset, { maxBytes: 2 ** 20, below: log.end });
      records.push(...(await textRecordsOf(batches, offset)));
      offset = endOffsetOf(batches.at(-1));
    }
    return records;
  }

  async #append(topic: Topic): Promise<void> {
    const random = this.#random;
    const { clock, appendBatch } = this.#leader;
    const lines = markedLines(random, topic.name, random.whole(1, 24), clock.ms);
    if (this.#isBulky && topic.name === 'kept') {
      const noise = createHash('shake128', { outputLength: BULK_BYTES }).update(random.hex()).digest('hex');
      lines[0] = { ...lines[0], line: `${lines[0].line} ${noise}` };
    }
    for (const plain of collectedBatches(lines, topic.name !== 'rows')) {
      const batch = random.chance(0.5) ? await compressedBatch(plain, 1) : plain;
      stampTime(batch, clock.ms, topic.number);
      appendBatch(batch);
    }
    topic.markers.push(...lines.map(({ marker }) => marker));
    topic.records.push(...(await this.#read(topic, topic.records.length)));
    assert.equal(topic.records.length, topic.markers.length);
  }

  /** Runs these at the same time. If the leader is deposed meanwhile, another takes over with nothing but the log. */
  async #together(works: readonly (() => Promise<unknown>)[]): Promise<void> {
    const { log, isDeposed } = this.#leader;
    const results = await Promise.allSettled(works.map((work) => work()));
    for (const result of results)
      if (result.status === 'rejected' && !(isDeposed() && result.reason.code === 'not-leader'))
        throw result.reason;
    if (!isDeposed()) return;
    this.#seen.add('a failover');
    await log.sync();
    await log.close();
    await this.#lead(false);
  }

  /** A second passes, in which a client appends and some of the jobs run. */
  async #round(): Promise<void> {
    const random = this.#random;
    const { clock, jobs } = this.#leader;
    clock.ms += 1000;
    const works = [...Object.values(jobs), () => this.#append(random.pick(this.#topics))];
    await this.#together(works.filter(() => random.chance(0.6)));
  }

  /** Chooses more lines: single ones, a run, and the ends of partitions. Some may be erased or deleted already. */
  async choose(): Promise<void> {
    const random = this.#random;
    for (const topic of this.#topics.filter((_, at) => at === 0 || random.chance(0.7))) {
      const { length } = topic.records;
      const start = random.below(length);
      const offsets = [
        ...Array.from({ length: random.whole(1, 6) }, () => random.below(length)),
        ...Array.from({ length: random.below(20) }, (_, at) => start + at),
        ...[this.#partition(topic).first, length - 1].filter(() => random.chance(0.5)),
      ];
      for (const offset of offsets.filter((one) => one < length)) {
        topic.erased.add(offset);
        this.#seen.add(await this.#formAt(topic, offset));
      }
    }
  }

  async #formAt(topic: Topic, offset: number): Promise<string> {
    const partition = this.#partition(topic);
    if (offset < partition.first) return 'a deleted line';
    if (offset < localFirstOf(partition.committed)) return 'a line in the bucket';
    const [stored] = await partition.readStored(offset, { maxBytes: 1, below: this.#leader.log.end });
    const [{ bytes }] = batchesOf(stored);
    if (isMerged(bytes, 0)) return hasColumns(bytes) ? 'columns' : 'a merged batch';
    return isCompressed(bytes) ? 'a compressed batch' : 'a plain batch';
  }

  /** As the client does, it repeats a request that a failover has cut off. A request names only the lines that are new. */
  async request(): Promise<void> {
    const lines = this.#topics.flatMap(({ name, erased }) => {
      const offsets = [...erased].filter((offset) => !this.#requested.has(`${name} ${offset}`));
      for (const offset of offsets) this.#requested.add(`${name} ${offset}`);
      offsets.sort((one, other) => one - other);
      return offsets.length === 0 ? [] : { topic: name, topicId: name, partition: 0, offsets };
    });
    const request = { lines, ...(this.#lost.length > 0 && { lost: this.#lost }) };
    for (let asked: Leader; asked !== this.#leader;) {
      asked = this.#leader;
      await this.#together([() => asked.eraser.beginLines(request)]);
    }
  }

  /** Goes on for a few seconds, with one random fault. */
  async disturb(): Promise<void> {
    const random = this.#random;
    for (let rounds = random.below(3); rounds > 0; rounds -= 1) await this.#round();
    await random.pick([
      async () => {
        this.writesLeft = random.below(12);
      },
      async () => {
        this.#seen.add('a second erasure');
        await this.choose();
        await this.request();
      },
      () => this.#trim(),
      () => this.#restore(),
    ])();
  }

  /** It may end inside a batch, which then keeps the deleted lines. */
  async #trim(): Promise<void> {
    const topic = this.#topics.at(-1);
    const offset = this.#random.below(topic.records.length);
    topic.mayStartAt = Math.max(topic.mayStartAt, offset);
    const { log, command } = this.#leader;
    const { number, createdAt } = log.tables.placeOf(topic.number);
    await command({ startAt: { number, createdAt, offset } });
  }

  /** The volume is lost, and with it the records that no backup has. The user then repeats the erasure. */
  async #restore(): Promise<void> {
    if (!this.#memory || this.#lost.length > 0 || !this.#leader.log.tables.committed.bucket.backup) return;
    this.#seen.add('a restore');
    this.#lost = [this.#leader.log.tables.committed.bucket.folder];
    await this.#replaceVolume();
    await this.#leader.command(ROWS_TO_LINES);
    for (const { number, records, markers, erased } of this.#topics) {
      records.length = markers.length = this.#leader.log.tables.commitOf(number);
      for (const offset of erased) if (offset >= records.length) erased.delete(offset);
    }
    // A request does not change an erasure that runs, so one from the backup must first name the lost folder as a copy.
    if (erasureIn(this.#leader.log.tables.committed)) await this.#outcome();
    this.#requested.clear();
    await this.request();
  }

  async #replaceVolume(): Promise<void> {
    const { folder } = this.#leader.log.tables.committed.bucket;
    await this.#leader.log.close();
    this.#disk = new MemoryDisk();
    this.writesLeft = Infinity;
    await this.#lead(true, `${URL}/${folder}`);
    await this.#leader.jobs.backUp();
  }

  /** Goes on until the leader reports success. */
  async finish(): Promise<void> {
    assert.deepEqual(await this.#outcome(), []);
  }

  async #outcome(): Promise<readonly string[]> {
    for (let rounds = 0; rounds < ROUNDS_MAX; rounds += 1) {
      const remaining = await this.#leader.outcome();
      if (remaining !== null) return remaining;
      await this.#round();
    }
    assert.fail(`the erasure does not end: ${JSON.stringify(await this.#leader.eraser.state())}`);
  }

  /** Checks the guarantee. */
  async check(): Promise<void> {
    await this.#leader.log.sync();
    const files = this.#disk.names('data/log').map((name) => [name, this.#disk.content(`data/log/${name}`)]);
    const found = await markersIn([...files, ...(this.#memory?.objects ?? [])]);
    for (const topic of this.#topics) {
      const { name, records, markers, erased, mayStartAt } = topic;
      const { first } = this.#partition(topic);
      assert.ok(first <= mayStartAt, `${name} has lost its records below ${first}`);
      assertRecords(await this.#read(topic, first), records.slice(first), (offset) => erased.has(offset));
      const gone = Array.from(erased, (offset) => markers[offset]);
      const living = markers.filter((_, offset) => offset >= first && !erased.has(offset));
      assertMarkers(found, gone, living);
    }
  }

  /** Later work must bring nothing back, and neither must a restore. */
  async checkAftermath(): Promise<void> {
    this.writesLeft = Infinity;
    for (let rounds = 0; rounds < 3; rounds += 1) await this.#round();
    if (this.#memory) {
      this.#leader.clock.ms += 1000;
      await this.#leader.jobs.backUp();
      await this.#replaceVolume();
    }
    await this.check();
  }
}
