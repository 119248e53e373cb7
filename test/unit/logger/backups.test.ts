// Backups on demand, on a real log and a bucket in memory. test/integration/bucket/restore.test.ts has whole clusters.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LoggerError } from '../../../src/common/errors.ts';
import { Backups } from '../../../src/logger/backups.ts';
import * as code from '../../../src/storage/bucket/index.ts';
import { leaderIn, URL } from '../../support/bucket-leader.ts';
import { eventually } from '../../support/eventually.ts';
import { MemoryBucket } from '../../support/memory-bucket.ts';

async function savedLeader() {
  const memory = new MemoryBucket();
  const leader = await leaderIn(memory);
  leader.append('saved');
  const backup = await leader.save();
  const warnings: string[] = [];
  const called = { serve: null };
  const bucket = { code, url: URL, stores: memory.stores };
  const backupsOf = (replicated: object, log = leader.log) =>
    new Backups(
      { opened: { log }, out: { warn: (_, text) => warnings.push(text) } },
      {
        replicated,
        transport: { calls: { serve: (_, handler) => Object.assign(called, { serve: handler }) } },
      },
      bucket,
      () => null,
    );
  return { ...leader, backup, bucket, warnings, called, backupsOf };
}

test('a backup on demand holds all that was committed, and is not made twice', async () => {
  const { parts, log, append, save, backupsOf } = await savedLeader();
  const backups = backupsOf(parts.replicated);
  append('new');
  const made = backups.now();
  await eventually('it is wanted', () => backups.wantedBelow === log.end);
  const { key } = await save();
  assert.equal((await made).url, `${URL}/${key}`);
  assert.equal((await backups.now()).url, `${URL}/${key}`);
  assert.ok(backups.wantedBelow <= log.tables.committed.bucket.savedBelow);
});

test('a backup on demand is refused if the leadership ends before or during the wait', async () => {
  const { parts, log, append, backupsOf } = await savedLeader();
  const confirmLeadership = () => Promise.reject(new LoggerError('not-leader'));
  await assert.rejects(backupsOf({ ...parts.replicated, confirmLeadership }).now(), { code: 'not-leader' });
  const backups = backupsOf(parts.replicated);
  append('new');
  const made = backups.now();
  await eventually('it is wanted', () => backups.wantedBelow === log.end);
  parts.replicated.role.kind = 'follower';
  await assert.rejects(made, { code: 'not-leader' });
});

test('a follower may stop once its records are saved, but waits for all if the leader stops too', async () => {
  const { parts, log, append, save, backupsOf, called, warnings } = await savedLeader();
  const backups = backupsOf(parts.replicated);
  append('held by the follower');
  const below = log.end;
  assert.equal(await called.serve({ below }), false);
  await save();
  append('later');
  assert.equal(await called.serve({ below }), true);
  const stopped = backups.beforeStop(600_000, () => {});
  assert.equal(await called.serve({ below }), false);
  await save();
  assert.equal(await called.serve({ below }), true);
  await stopped;
  assert.deepEqual(warnings, []);
});

test('a leader stops although its last backup never ends, and says so', async () => {
  const { parts, append, backupsOf, warnings } = await savedLeader();
  append('unsaved');
  await backupsOf(parts.replicated).beforeStop(100, () => {});
  assert.match(warnings.join(), /not in the bucket/);
});

test('a rebuild needs a connected logger that has the newest backup, unless the bucket fails', async () => {
  const { log, backup, bucket, backupsOf, warnings } = await savedLeader();
  const check = (position: object, ...others: object[]) => {
    const lastAnswers = new Map(others.map((one, at) => [at, { position: one }]));
    const replicated = { role: { kind: 'follower', leader: null }, state: { lastAnswers } };
    return backupsOf(replicated, { tables: log.tables, position }).checkRebuild();
  };
  const [level, behind] = [backup.offset, backup.offset - 1].map((end) => ({ epoch: 1, end }));
  await check(level);
  await check(behind, level);
  await check({ epoch: 2, end: backup.offset });
  await assert.rejects(check(behind, behind), { code: 'rebuild-impossible' });
  await assert.rejects(check({ epoch: 0, end: backup.offset + 9 }), { code: 'rebuild-impossible' });
  bucket.stores = () => ({ list: () => assert.fail('AccessDenied') });
  await check(behind);
  assert.match(warnings.join(), /cannot look for a newer backup: AccessDenied/);
});
