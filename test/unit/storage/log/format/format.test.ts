import assert from 'node:assert/strict';
import { test } from 'node:test';
import { crc32c } from 'node:zlib';
import { stampBatch } from '../../../../../src/common/batch/index.ts';
import { withCrc } from '../../../../../src/storage/log/disk/files.ts';
import { RecoveryMark } from '../../../../../src/storage/log/disk/recovery-mark.ts';
import { FORMAT, FORMAT_MAX, INTERNAL_TOPIC, type Log } from '../../../../../src/storage/log/index.ts';
import { gzipped, withAttributes } from '../../../../support/kafka-batches.ts';
import {
  appendMany,
  endsBeforeStop,
  failAll,
  freshLog,
  nextBatch,
  openOn,
} from '../../../../support/log-fixture.ts';
import type { MemoryDisk } from '../../../../support/memory-disk.ts';

const UNKNOWN = { name: 'UnknownFormatError' };
const SEGMENT = '/data/log/00000000000000000000.log';
const GZIP = 0x09;
const TRANSACTIONAL = 0x18;
const CREATE = { create: { name: 'orders', number: 1, id: 'id' } };

const commandBatch = (log: Log, command: unknown): Buffer =>
  nextBatch(log, {
    topic: INTERNAL_TOPIC,
    values: [typeof command === 'string' ? command : JSON.stringify(command)],
  });

function stamped(log: Log, batch: Buffer): Buffer {
  stampBatch(batch, log.end, log.position.epoch);
  return batch;
}

const guarded = (line: string): Buffer => Buffer.from(`${line}\n${crc32c(line)}\n`);

const levelInFile = (disk: MemoryDisk): number =>
  disk.names('/data').includes('format') ? Number.parseInt(String(disk.content('/data/format')), 10) : 1;

const filesOf = (disk: MemoryDisk): unknown[] =>
  ['/data', '/data/log'].flatMap((directory) =>
    disk
      .names(directory)
      .map((name) => [name, name === 'log' || disk.content(`${directory}/${name}`).toString('hex')]),
  );

async function assertRefused(disk: MemoryDisk, message: RegExp): Promise<void> {
  const before = filesOf(disk);
  await assert.rejects(openOn(disk), { ...UNKNOWN, message });
  assert.deepEqual(filesOf(disk), before);
}

test('a log of plain records stays at level 1, without a file', async () => {
  const { log, disk } = await freshLog();
  appendMany(log, 3);
  await log.close();
  assert.equal((await openOn(disk)).log.format, FORMAT.plain);
  assert.deepEqual(disk.names('/data'), ['log', 'state']);
});

const FIRST_USES: Record<string, [number, (log: Log) => Buffer]> = {
  'a compressed batch': [FORMAT.topics, (log) => stamped(log, withAttributes(gzipped(nextBatch(log)), GZIP))],
  'a topic': [FORMAT.topics, (log) => commandBatch(log, CREATE)],
  'a group': [FORMAT.topics, (log) => commandBatch(log, { commitOffsets: { group: 'g', offsets: [] } })],
  'an announcement': [FORMAT.renames, (log) => commandBatch(log, { format: FORMAT.renames })],
};

for (const [what, [level, batchFor]] of Object.entries(FIRST_USES)) {
  test(`${what} is never on disk before level ${level} is`, async () => {
    for (let steps = 1, isDone = false; !isDone; steps += 1) {
      const { log, disk } = await freshLog();
      disk.stopAt = disk.operations + steps;
      log.append([batchFor(log)]);
      assert.equal(log.format, level);
      isDone = await endsBeforeStop(disk, log.sync());
      const isWritten = disk.content(SEGMENT).some((byte) => byte !== 0);
      disk.crash({ keeps: 'none', random: () => 0 });
      if (isWritten || isDone) assert.equal(levelInFile(disk), level, `after ${steps} steps`);
    }
  });

  test(`a directory with ${what} and no format file gets level ${level}`, async () => {
    const { log, disk } = await freshLog();
    log.append([batchFor(log)]);
    await log.close();
    await disk.remove('/data/format');
    const opened = await openOn(disk);
    assert.deepEqual([opened.log.format, levelInFile(disk), opened.log.end], [level, level, 1]);
  });
}

test('a follower that restarts from a snapshot takes its level', async () => {
  const leader = (await freshLog()).log;
  leader.append([commandBatch(leader, { format: FORMAT.renames })]);
  const { log, disk } = await freshLog();
  await log.reset(leader.end, leader.epochs, await leader.snapshotAt(leader.end));
  assert.deepEqual([log.format, log.tables.atEnd.format, levelInFile(disk)], Array(3).fill(FORMAT.renames));
});

test('a full disk does not keep a log without a format file from opening', async () => {
  const { log, disk } = await freshLog();
  log.append([commandBatch(log, CREATE)]);
  await log.close();
  await disk.remove('/data/format');
  const mend = failAll(disk, 'ENOSPC', 'write', 'format.tmp');
  const opened = await openOn(disk);
  mend();
  appendMany(opened.log, 1);
  await opened.log.sync();
  assert.equal(levelInFile(disk), FORMAT.topics);
});

test('a damaged format file is written again from the log', async () => {
  const { log, disk } = await freshLog();
  log.append([commandBatch(log, CREATE)]);
  await log.close();
  disk.flipBit('/data/format', 0, 2);
  assert.equal((await openOn(disk)).recovered.quarantine, null);
  assert.equal(levelInFile(disk), FORMAT.topics);
});

test('a directory of a higher level is only read', async () => {
  const { log, disk } = await freshLog();
  log.append([commandBatch(log, CREATE)]);
  await log.close();
  disk.overwrite('/data/format', guarded(String(FORMAT_MAX + 1)));
  const kinds = new Set<string>();
  disk.hooks.add(({ kind, path }) => void (path.startsWith('/data/') && kinds.add(`${kind} ${path}`)));
  await assertRefused(disk, new RegExp(`has format ${FORMAT_MAX + 1}, but this version reads only up to`));
  assert.deepEqual(
    [...kinds],
    ['open', 'size', 'read', 'close'].map((kind) => `${kind} /data/format`),
  );
});

const LATER_COMMANDS: Record<string, unknown> = {
  'a higher level': { format: FORMAT_MAX + 1 },
  'an unknown command': { mergeTopics: { id: 'id' } },
  'an unknown field': { create: { ...CREATE.create, replicas: [1, 2] } },
  'an unknown field in a list': { commitOffsets: { group: 'g', offsets: [{ topic: 't', shard: 1 }] } },
  'a field of every object': { constructor: 1 },
  'a command that is not JSON': '{',
  'a command that is not an object': 'null',
};

for (const [what, command] of Object.entries(LATER_COMMANDS))
  test(`an append with ${what} changes nothing`, async () => {
    const { log } = await freshLog();
    assert.throws(() => log.append([commandBatch(log, command)]), UNKNOWN);
    assert.deepEqual([log.end, log.format], [0, FORMAT.plain]);
  });

/** Beyond the recovery mark, where recovery removes what is invalid. */
async function diskEndingWith(batchFor: (log: Log) => Buffer): Promise<MemoryDisk> {
  const { log, disk } = await freshLog();
  appendMany(log, 1);
  const batch = batchFor(log);
  await log.close();
  disk.overwrite(SEGMENT, Buffer.concat([disk.content(SEGMENT), batch]));
  return disk;
}

for (const [what, command] of Object.entries(LATER_COMMANDS))
  test(`a log with ${what} is left as it is`, async () => {
    await assertRefused(await diskEndingWith((log) => commandBatch(log, command)), /intact and unchanged/);
  });

test('a log with unknown attributes is left as it is', async () => {
  const disk = await diskEndingWith((log) => stamped(log, withAttributes(nextBatch(log), TRANSACTIONAL)));
  await assertRefused(disk, /attributes/);
});

test('attributes that do not match the CRC are a torn write', async () => {
  const disk = await diskEndingWith((log) => nextBatch(log).fill(TRANSACTIONAL, 22, 23));
  assert.equal((await openOn(disk)).log.end, 1);
});

const LATER_SNAPSHOTS: Record<string, (body: Buffer) => Buffer> = {
  version: (body) => body.fill(FORMAT_MAX + 1, 3, 4),
  field: (body) => Buffer.concat([body.subarray(0, -1), Buffer.from(',"shards":[]}')]),
};

for (const [what, change] of Object.entries(LATER_SNAPSHOTS))
  test(`a log whose snapshot has an unknown ${what} is left as it is`, async () => {
    const { log, disk } = await freshLog({ segmentSizeBytes: 100 });
    log.append([commandBatch(log, CREATE)]);
    appendMany(log, 1);
    await log.close();
    const path = '/data/log/00000000000000000001.producers';
    disk.overwrite(path, withCrc(change(Buffer.from(disk.content(path).subarray(0, -4)))));
    await assertRefused(disk, /a snapshot has/);
  });

test('a log whose state has an unknown field is left as it is', async () => {
  const { log, disk } = await freshLog();
  await log.close();
  const state = JSON.parse(String(disk.content('/data/state')).split('\n')[0] as string);
  const copy = Buffer.alloc(4096, '\n');
  guarded(JSON.stringify({ ...state, version: 2 })).copy(copy);
  disk.overwrite('/data/state', Buffer.concat([copy, copy]));
  await assertRefused(disk, /the state file has the unknown field "version"/);
});

test('a log whose checkpoint has another version is left as it is', async () => {
  const { log, disk } = await freshLog();
  await log.close();
  const checkpoint = Buffer.from('1\n0\n');
  disk.overwrite('/data/log/leader-epoch-checkpoint', checkpoint);
  const mark = await RecoveryMark.open(disk, '/data/log');
  await mark.save({ ...mark.values, epochsCrc: crc32c(checkpoint) });
  await mark.close();
  await assertRefused(disk, /checkpoint/);
});
