// Faults in the migration of the index: an outdated block that passes for a current one, or a rebuild that loses or repeats work.
import { mutantsOf, unit } from './faults.ts';

const ARCHIVER = 'src/search/indexer/archiver.ts';
const OUTDATED = 'src/search/blocks/outdated.ts';
const LEVELS = 'src/search/blocks/outdated-levels.ts';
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
  'an outdated block lacks the word of a corrected level': [
    'src/search/blocks/block.ts',
    'mayLack && found.pages === 0',
    'false',
    versions,
  ],
  'a placeholder hides an exception in an outdated block': [
    LEVELS,
    '.some(isHidden)',
    '.every(() => false)',
    versions,
  ],
  'an outdated block gives a level to a line of logfmt': [LEVELS, 'isPlain[row] === 1', 'true', versions],
  'an outdated block misses a level behind an escape sequence': [
    LEVELS,
    'if (mayHideLevel(former, message))',
    'if (false)',
    versions,
  ],
  'an outdated block takes a measurement for an error': [
    LEVELS,
    'mayHideMeasurement(message)',
    'false',
    versions,
  ],
  "an outdated block misses a worker's level": [LEVELS, 'WORKER_WORDS.some(isInBlock)', 'false', versions],
  "an outdated block misses a worker's level after its time": [
    LEVELS,
    '!PHP_ERROR.test(inner)',
    'false',
    versions,
  ],
  'an outdated block keeps the punctuation of a service': [
    OUTDATED,
    'PUNCTUATED_SERVICE).size === 0',
    'PUNCTUATED_SERVICE).size >= 0',
    versions,
  ],
  'an exception overrules the level before it': [
    'src/search/fields/failures.ts',
    ' && found.at >= (exception as string).length',
    '',
    unit('search/corrected'),
  ],
  'a stream of the summary has several corrected levels': [
    'src/search/indexer/fields-writer.ts',
    " || role === 'revised') keys",
    ') keys',
    unit('search/corrected'),
  ],
  'a rebuild brings back an erased block': [
    'src/search/indexer/rebuilder.ts',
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
