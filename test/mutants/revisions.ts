// Faults in the migration of the index: an outdated block that passes for a current one, or a rebuild that loses or repeats work.
import { mutantsOf } from './faults.ts';

const ARCHIVER = 'src/search/indexer/archiver.ts';
const OUTDATED = 'src/search/blocks/outdated.ts';
const versions = { tests: ['test/compat/revisions.test.ts'] };
const rebuild = { tests: ['test/compat/rebuild.test.ts'] };

export const REVISION_MUTANTS = mutantsOf({
  'an outdated block rules out what a fix adds': [
    OUTDATED,
    'block.revision >= REVISIONS[fix] && ',
    '',
    versions,
  ],
  'a join makes an outdated block current': [
    'src/search/indexer/block-writer.ts',
    ' || isOutdated(block.head)',
    '',
    versions,
  ],
  'a rebuild brings back an erased block': [
    'src/search/indexer/rebuilder.ts',
    'if (!index.has(block)) return;\n    const beforeBytes',
    'const beforeBytes',
    rebuild,
  ],
  'an earlier leader deletes the rebuilt objects': ['src/search/blocks/archive.ts', '`0$', '`$', rebuild],
  'a replaced object is deleted while followers use it': [ARCHIVER, 'deletionMs <= nowMs', 'true', rebuild],
  'a replaced object outlasts an erasure': [
    ARCHIVER,
    'isCrowded || object.to <= first',
    'isCrowded',
    rebuild,
  ],
});
