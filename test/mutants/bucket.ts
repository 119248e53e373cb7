// Faults in saving, deleting and restoring.
import type { Command, SourceMutant } from './table.ts';

const rules: Command = { tests: ['test/unit/storage/bucket/rules.test.ts'] };
const withBucket: Command = { tests: ['test/unit/storage/cleaner/with-bucket.test.ts'] };
const unit: Command = { tests: ['test/unit/storage/bucket/backups.test.ts'] };

const SAVER = 'src/storage/bucket/saver.ts';
const SWEEP = 'src/storage/bucket/sweep.ts';

const mutant = (file: string, find: string, replace: string, killedBy = rules): SourceMutant => ({
  file,
  find,
  replace,
  killedBy,
});

export const BUCKET_MUTANTS: Readonly<Record<string, SourceMutant>> = {
  'a backup is written before its objects are confirmed': mutant(
    SAVER,
    '    await uploads.finished();\n',
    '',
  ),
  'a backup holds what is not committed': mutant(SAVER, 'replicated.commit < cut.offset', 'false'),
  'a failed upload is ignored': mutant(
    'src/storage/bucket/uploads.ts',
    'this.#failure ??= { error };',
    '',
    unit,
  ),
  'a backup takes batches that a pack has replaced': mutant(
    'src/storage/bucket/save.ts',
    'Math.max(partition.start, partition.packedBelow)',
    'partition.start',
    unit,
  ),
  'a backup takes the batches of an earlier partition with the same number': mutant(
    'src/storage/bucket/save.ts',
    'if (base < partition.createdAt) continue;',
    '',
    unit,
  ),
  'the sweep deletes objects that are newer than its horizon': mutant(SWEEP, 'stamp <= limit && ', '', unit),
  'the sweep keeps only what the newest backup names': mutant(
    SWEEP,
    'const kept = [horizon];',
    'const kept = [head];',
    unit,
  ),
  'the sweep ignores pins': mutant(SWEEP, 'kept.map(keysOf)', '[horizon].map(keysOf)', unit),
  "the log's retention expires records that belong in the bucket": mutant(
    'src/storage/cleaner/policy.ts',
    ' && !hasBucket) return null',
    ') return null',
    withBucket,
  ),
  'compaction skips what is in the bucket': mutant(
    'src/storage/cleaner/packer.ts',
    'if (pack.from > draft.to) {',
    'if (false) {',
    { tests: ['test/unit/storage/bucket/bucket.test.ts'] },
  ),
  'a restored log looks for records on its volume': mutant(
    'src/storage/log/tables/pack-table.ts',
    'this.#leaveToBucket(partition, offset, existing.endOf(partition.number, offset));',
    'this.#leaveToBucket(partition, offset, 0);',
    withBucket,
  ),
  'the sweep deletes what a damaged list may name': mutant(SWEEP, 'stamp > unknownUpTo && ', '', {
    tests: ['test/unit/storage/bucket/setbacks.test.ts'],
  }),
  'the log is deleted beyond the last backup': mutant(
    'src/storage/log/tables/pack-table.ts',
    'offset > this.#bucket.savedBelow',
    'false',
    unit,
  ),
};
