// Faults in the migration of the index: an outdated block that passes for a current one, or a rebuild that loses or repeats work.
import { mutantsOf, unit } from './faults.ts';

const ARCHIVER = 'src/pod-logs/search/indexer/archiver.ts';
const BLOCK = 'src/pod-logs/search/blocks/block.ts';
const ROLLBACK = 'src/pod-logs/search/indexer/rollback.ts';
const versions = { tests: ['test/compat/revisions.test.ts'] };
const rebuild = { tests: ['test/compat/rebuild.test.ts'] };

export const REVISION_MUTANTS = mutantsOf({
  'an outdated block answers for a field': [
    BLOCK,
    'if (isOutdated(this.head)) return this.lacking();',
    '',
    versions,
  ],
  'a join makes an outdated block current': [
    'src/pod-logs/search/indexer/block-writer.ts',
    ' || isOutdated(block.head)',
    '',
    versions,
  ],
  'an outdated block lacks the word of a corrected level': [
    BLOCK,
    'mayLack && found.pages === 0',
    'false',
    versions,
  ],
  'the last release trusts a level that it reads differently': [
    ROLLBACK,
    'marks[row] || code',
    'code',
    versions,
  ],
  'the last release trusts the level of a line with a shape': [
    'src/pod-logs/search/indexer/block-writer.ts',
    'this.#rollback.mark(this.#row);',
    ';',
    versions,
  ],
  'a join drops the marks for the last release': [
    ROLLBACK,
    'this.#marks.set(marks, firstRow);',
    '',
    versions,
  ],
  'the last release misses the fields that it finds in a message': [
    ROLLBACK,
    'isPlain ? []',
    'true ? []',
    versions,
  ],
  'an exception overrules the level before it': [
    'src/pod-logs/search/fields/failures.ts',
    ' && found.at >= (exception as string).length',
    '',
    unit('pod-logs/search/corrected'),
  ],
  'a rebuild brings back an erased block': [
    'src/pod-logs/search/indexer/rebuilder.ts',
    'if (!index.has(block)) return;\n    const beforeBytes',
    'const beforeBytes',
    rebuild,
  ],
  'a replaced object is deleted while followers use it': [ARCHIVER, 'deletionMs <= nowMs', 'true', rebuild],
  'a replaced object outlasts an erasure': [
    ARCHIVER,
    'isCrowded || object.to <= first',
    'isCrowded',
    rebuild,
  ],
});
