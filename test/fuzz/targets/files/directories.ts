// Valid data directories, made by the log itself, and what is known about each: the bytes of every batch by offset, the
// epoch entries, and the recovery mark.

import { readHeader } from '../../../../src/common/batch/index.ts';
import {
  type EpochEntry,
  FORMAT,
  INTERNAL_TOPIC,
  type OpenedLog,
} from '../../../../src/storage/log/index.ts';
import { appendMany, freshLog, nextBatch, PROMISE } from '../../../support/log-fixture.ts';
import type { MemoryDisk } from '../../../support/memory-disk.ts';

export const SEGMENT_SIZE_BYTES = 12 * 1024;
const DIRECTORY = '/data';

export interface GoodDirectory {
  readonly name: string;
  /** By path in the data directory. */
  readonly files: ReadonlyMap<string, Buffer>;
  readonly uid: string;
  readonly batches: ReadonlyMap<number, Buffer>;
  readonly epochs: readonly EpochEntry[];
  /** Everything below was synced according to both slots of the recovery mark, or according to the newest one alone. */
  readonly synced: { readonly both: number; readonly newest: number };
  readonly promisedEpochs: readonly number[];
  /** The first offset of a stored reset request; null without one. */
  readonly resetFirst: number | null;
}

type Made = OpenedLog & { readonly disk: MemoryDisk; readonly batches: Map<number, Buffer> };

const OPTIONS = { segmentSizeBytes: SEGMENT_SIZE_BYTES, recentBytes: 2048 };

/** They are no plain files, and only stop the first releases. */
const FENCES = ['names.tmp', 'log/names.tmp'];

function filesOf(disk: MemoryDisk): Map<string, Buffer> {
  const paths = [
    ...disk.names(DIRECTORY).filter((name) => name !== 'log'),
    ...disk.names(`${DIRECTORY}/log`).map((name) => `log/${name}`),
  ];
  return new Map(
    paths
      .filter((path) => !FENCES.includes(path))
      .map((path) => [path, Buffer.from(disk.content(`${DIRECTORY}/${path}`))]),
  );
}

/** Three epochs, with batches of several sizes, with and without producers, in several segments. */
async function written(): Promise<Made> {
  const made = await freshLog(OPTIONS);
  const { log } = made;
  const batches = new Map<number, Buffer>();
  const append = (batch: Buffer): void => {
    batches.set(readHeader(batch, 0).baseOffset, batch);
    log.append([batch]);
  };
  const sequences = [0, 0];
  for (let round = 0; round < 54; round += 1) {
    if (round === 18 || round === 36) await log.addEpoch({ epoch: 1 + round / 9, start: log.end });
    const values = Array.from({ length: 1 + (round % 4) }, (_, at) =>
      `${round}/${at} `.padEnd(40 * (1 + (round % 9)), '.'),
    );
    const who = round % 3;
    const sequence = sequences[who];
    if (sequence === undefined) append(nextBatch(log, { values }));
    else {
      append(nextBatch(log, { values, producer: { id: BigInt(who + 7), epoch: 1, sequence } }));
      sequences[who] = sequence + values.length;
    }
    await log.sync();
    if (round % 9 === 8) {
      log.noteCommit(log.end - 2);
      await log.saveMark();
    }
  }
  await made.state.save({
    promisedEpoch: 9,
    promisedIncarnation: 'an-incarnation',
    members: [{ id: 'logger-0', uid: log.uid, peer: '127.0.0.1:1' }],
    membersVersion: { epoch: 2, revision: 3 },
  });
  return { ...made, batches };
}

function goodOf(name: string, made: Made, about: Partial<GoodDirectory> = {}): GoodDirectory {
  const { log, disk, batches } = made;
  return {
    name,
    files: filesOf(disk),
    uid: log.uid,
    batches,
    epochs: [...log.epochs],
    synced: { both: 0, newest: 0 },
    promisedEpochs: [0, 9, PROMISE.promisedEpoch],
    resetFirst: null,
    ...about,
  };
}

async function closed(): Promise<GoodDirectory> {
  const made = await written();
  await made.log.saveMark();
  const both = made.log.end;
  await made.log.addEpoch({ epoch: 9, start: made.log.end });
  await made.log.close();
  return goodOf('closed', made, { synced: { both, newest: made.log.end } });
}

/** The process was killed: the last records are on disk, but the mark does not cover them yet. */
async function killed(): Promise<GoodDirectory> {
  const made = await written();
  await made.log.saveMark();
  const both = made.log.end;
  for (const batch of appendMany(made.log, 5, 90)) made.batches.set(readHeader(batch, 0).baseOffset, batch);
  await made.log.sync();
  await made.log.saveMark();
  const newest = made.log.end;
  for (const batch of appendMany(made.log, 9, 220)) made.batches.set(readHeader(batch, 0).baseOffset, batch);
  await made.log.sync();
  return goodOf('killed', made, { synced: { both, newest } });
}

async function retained(): Promise<GoodDirectory> {
  const made = await written();
  made.log.noteCommit(made.log.end);
  await made.log.deleteBelow(made.log.end - 40);
  await made.log.saveMark();
  await made.log.close();
  for (const offset of made.batches.keys()) if (offset < made.log.first) made.batches.delete(offset);
  return goodOf('retained', made, { synced: { both: made.log.first, newest: made.log.end } });
}

/** Its last segments have partitions with numbers above 511, and so longer heads in `.topics` and snapshots in gzip. */
async function wide(): Promise<GoodDirectory> {
  const made = await written();
  const { log, batches } = made;
  const append = (topic: number, value: string): void => {
    const batch = nextBatch(log, { topic, values: [value] });
    batches.set(log.end, batch);
    log.append([batch]);
  };
  const numbers = [512, 1023, 16_001];
  append(
    INTERNAL_TOPIC,
    JSON.stringify({ format: FORMAT.namespaces, create: { name: 'a', id: 'a', numbers } }),
  );
  for (let at = 0; at < 30; at += 1) append(numbers[at % 3], String(at).padEnd(900));
  await log.sync();
  log.noteCommit(log.end);
  await log.saveMark();
  await log.close();
  return goodOf('wide', made, { synced: { both: log.end, newest: log.end } });
}

async function empty(): Promise<GoodDirectory> {
  const made = await freshLog(OPTIONS);
  await made.log.close();
  return goodOf('empty', { ...made, batches: new Map() }, { promisedEpochs: [0, PROMISE.promisedEpoch] });
}

/** A reset that a crash interrupted after this many operations. */
async function resetting(operations: number): Promise<GoodDirectory> {
  const source = await written();
  const made = await written();
  const first = made.log.end + 100;
  for (const batch of appendMany(source.log, 100)) source.batches.set(readHeader(batch, 0).baseOffset, batch);
  const producers = await source.log.snapshotAt(first);
  made.disk.stopAt = made.disk.operations + operations;
  void made.log.reset(
    first,
    [
      { epoch: 1, start: 0 },
      { epoch: 6, start: first },
    ],
    producers,
  );
  while (!made.disk.stopped) await new Promise(setImmediate);
  return goodOf(`resetting-${operations}`, made, { resetFirst: first });
}

/** The number of operations after which the reset is interrupted: its request is stored, and it is not complete. */
const RESET_STOPS = [8, 11, 14, 20, 26];

export async function goodDirectories(): Promise<GoodDirectory[]> {
  const made = [await closed(), await killed(), await retained(), await empty(), await wide()];
  for (const stop of RESET_STOPS) made.push(await resetting(stop));
  return made;
}
