import assert from 'node:assert/strict';
import { test } from 'node:test';
import { newStamp } from '../../../src/storage/bucket/keys.ts';
import { backupFigures } from '../../bench/pods/silent/backups.ts';

const upload = (epoch: number, attempt: number) => `log/shared/${newStamp(epoch, attempt, 'abcdef')}-1.log`;
const backup = (epoch: number, attempt: number) =>
  `log/backups/${newStamp(epoch, attempt, 'abcdef')}.json.gz`;

test('an attempt counts as failed whether or not it has left uploads, unless it may still be running', () => {
  const keys = [upload(1, 1), upload(2, 1), backup(2, 1), upload(2, 3), backup(2, 4), upload(2, 5)];
  assert.deepEqual(backupFigures(keys, 2, true), { backups: 2, failedBackups: 2, orphans: 1 });
  assert.deepEqual(backupFigures(keys, 2, false), { backups: 2, failedBackups: 3, orphans: 2 });
});
