// A real log that is saved to a bucket in memory. Its logger leads and commits at once.
import assert from 'node:assert/strict';
import { setImmediate as turn } from 'node:timers/promises';
import { encodeBatch, recordsOf, stampBatch } from '../../src/common/batch/index.ts';
import { realClock } from '../../src/common/lib/clock.ts';
import type { Backup } from '../../src/storage/bucket/backup.ts';
import { findBackup, Reader, seedOf } from '../../src/storage/bucket/index.ts';
import { Saver } from '../../src/storage/bucket/saver.ts';
import { type Command, encodeCommands, openLog } from '../../src/storage/log/index.ts';
import type { MemoryBucket } from './memory-bucket.ts';
import { MemoryDisk } from './memory-disk.ts';

export const URL = 's3://logs/a';
let count = 0;

export async function leaderIn(
  { stores }: MemoryBucket,
  { url = URL, restoreFrom = '', disk = new MemoryDisk(), sizes = {}, takesFolder = true, nowMs = 1000 } = {},
) {
  const options = { disk, ...sizes, directory: 'data', randomUuid: () => `uid-${count++}` };
  const { log } = await openLog({ ...options, onFatal: assert.fail, waitForRoom: () => turn() });
  if (restoreFrom) {
    const { first, epochEntry, snapshot } = await seedOf(stores, await findBackup(stores, restoreFrom));
    await log.reset(first, [epochEntry], snapshot);
  }
  const epoch = log.position.epoch + 1;
  await log.addEpoch({ epoch, start: log.end });
  const clock = { ms: nowMs };
  const append = (batch: Buffer) => {
    stampBatch(batch, log.end, epoch);
    log.append([batch], 'proposed');
    log.noteCommit(log.end);
  };
  const members = [{ uid: log.uid }];
  const parts = {
    settings: { url, cluster: 'c', backupMs: 1000, backupBytes: Infinity },
    historyMs: () => 1000,
    isSharedStore: () => true,
    isWanted: () => true,
    stores,
    log,
    replicated: {
      role: { kind: 'leader', epoch },
      get commit() {
        return log.end;
      },
      catchUp: 'current',
      confirmLeadership: async () => {},
      members,
      time: { now: () => clock.ms, certainMs: () => clock.ms },
    },
    command: async (...commands: Command[]) =>
      append(encodeCommands(log.tables.atEnd.format < 6 ? [{ format: 6 }, ...commands] : commands, clock.ms)),
    defaultTopic: () => 'default',
    clock: realClock,
    random: () => String(count++).padStart(6, '0').repeat(2),
    note() {},
  };
  const reader = new Reader(stores);
  const damages: Error[] = [];
  const saver = new Saver(parts, reader, new AbortController().signal, (damage) => damages.push(damage));
  if (takesFolder) await saver.takeFolder();
  return {
    log,
    clock,
    parts,
    appendBatch: append,
    saver,
    damages,
    members,
    command: parts.command,
    append: (value: string, topic = 0) =>
      append(encodeBatch([{ value: Buffer.from(value) }], { timestampMs: clock.ms, producer: null, topic })),
    async save(): Promise<Backup> {
      await saver.save();
      return await reader.backup(log.tables.atEnd.bucket);
    },
  };
}

export async function valuesIn(
  { stores }: MemoryBucket,
  backup: Backup,
  partition = 0,
  url = URL,
): Promise<string[]> {
  const { id, start, end } = backup.partitions[partition];
  const reader = new Reader(stores);
  const values: string[] = [];
  while (start + values.length < end) {
    const from = start + values.length;
    const batches = await reader.read({ url, backup: backup.key }, id, { from, to: end }, Infinity);
    for (const { offset, value } of recordsOf([batches])) values[offset - start] = String(value).trim();
  }
  return values;
}
