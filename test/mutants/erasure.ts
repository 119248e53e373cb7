// The rules by which an erasure reaches every copy, and no living record. A unit test must find each fault.
import { type Faults, mutantsOf, unit } from './faults.ts';

const ERASER = 'src/logger/erasure.ts';
const cleaner = unit('cleaner/erasure');
const bucket = unit('bucket/erasure');
const table = unit('export/erasure');
const logger = unit('logger/erasure');

const FAULTS: Faults = {
  'an erasure leaves a batch whole': [
    'src/cleaner/erasure.ts',
    'baseOffsetOf(first) < start',
    'false',
    cleaner,
  ],
  'an erasure takes the first living record': [
    'src/cleaner/erasure.ts',
    'offset >= start',
    'offset > start',
    cleaner,
  ],
  'an erasure waits until it pays': ['src/cleaner/reclaim.ts', 'floor >= erasedBelow && ', '', cleaner],
  'a pack outlasts the start of an erasure': [
    'src/cleaner/packer.ts',
    'erasureIn(log.tables.atEnd)?.id !== erasure?.id',
    'false',
    cleaner,
  ],
  'the progress of one erasure counts for the next': [
    'src/log/format/erasure.ts',
    'progress?.id === request.id && progress',
    'progress',
    cleaner,
  ],
  'an erasure leaves saved segments': [
    'src/cleaner/reclaim.ts',
    'due.byAgeBelow, erasedBelow',
    'due.byAgeBelow',
    bucket,
  ],
  'an erasure leaves shared objects': ['src/bucket/save.ts', 'hasShared(one.extents) || ', '', bucket],
  'an erasure leaves partial objects': ['src/bucket/save.ts', 'if (isErased?.(id))', 'if (false)', bucket],
  'an erasure leaves earlier backups': ['src/bucket/bucket.ts', 'erasure ? head : ', '', bucket],
  'an erasure sweeps before its backup': [
    'src/bucket/bucket.ts',
    'this.#rewrittenId ? this.#erasure : undefined',
    '-2 ? undefined : this.#erasure',
    bucket,
  ],
  'an erasure leaves files of the table': ['src/export/export.ts', 'log.isErased(one)', 'false', table],
  'an erasure takes the files of a later topic': ['src/export/saved-log.ts', 'createdAt < at && ', '', table],
  'an erasure leaves the index': [
    'src/search/blocks/indexes.ts',
    '{erasedBelow ? ',
    '{false ? ',
    unit('search/erasure'),
  ],
  'an erasure raises the format level': [ERASER, 'committed.format < FORMAT.packs', 'false', logger],
  'an erasure deletes a quarantine too early': [ERASER, " || replicated.catchUp !== 'current'", '', logger],
  'an erasure deletes a later quarantine': [ERASER, '!== String(id)) {', "!== 'never') {", logger],
};

export const ERASURE_MUTANTS = mutantsOf(FAULTS);
