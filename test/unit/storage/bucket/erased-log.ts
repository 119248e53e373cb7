// A leader with a bucket in memory, whose erasures run to their end.
import assert from 'node:assert/strict';
import { findBackup } from '../../../../src/storage/bucket/index.ts';
import { DEFAULT_PLACE } from '../../../../src/storage/log/index.ts';
import { valuesIn } from '../../../support/bucket-leader.ts';
import { eraserFor, holders } from '../../../support/erasure.ts';
import { savedLog } from '../../../support/saved-log.ts';

export async function erasedLog(...given: Parameters<typeof savedLog>) {
  const parts = await savedLog(...given);
  parts.parts.historyMs = () => Infinity;
  const eraser = eraserFor(parts);
  const { url } = parts.parts.settings;
  const newest = async () =>
    (await findBackup(parts.memory.stores, `${url}/${parts.log.tables.committed.bucket.folder}`)).backup;
  return {
    ...parts,
    eraser,
    async save() {
      parts.clock.ms += 1000;
      await parts.backUpIfDue();
      return await newest();
    },
    trim: (offset: number) => parts.command({ startAt: { ...DEFAULT_PLACE, offset } }),
    copies: () => holders(parts.memory.objects, 'hunter2'),
    living: async (partition = 0) => valuesIn(parts.memory, await newest(), partition, url),
    async erase(name = 'default', scope = {}) {
      await eraser.begin(name, scope);
      return await this.finish();
    },
    /** Resolves with the copies that remain. */
    async finish() {
      await parts.cleaner.erase();
      await parts.sweep();
      assert.ok((await eraser.state()).pending.includes('the bucket'), 'a sweep waits for the backup');
      await parts.backUpIfDue();
      await parts.sweep();
      // After damage, no segment goes before the next backup.
      await parts.backUpIfDue();
      await parts.clean();
      const { pending, remaining } = await eraser.state();
      assert.ok(!pending.includes('the bucket'));
      return remaining;
    },
  };
}
