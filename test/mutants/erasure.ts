// The rules by which an erasure reaches every copy, and no living record. A unit test must find each fault.
import { type Faults, mutantsOf, unit } from './faults.ts';

const ERASER = 'src/logger/erasure.ts';
const REQUEST = 'src/logger/erasure-request.ts';
const SWEEP = 'src/storage/bucket/erasure-sweep.ts';
const ROWS = 'src/pod-logs/export/erasure.ts';
const SURVEY = 'src/pod-logs/export/line-survey.ts';
const COMMAND = 'src/cli/commands/erase.ts';
const FINDING = 'src/cli/commands/erase-search.ts';
const MATCHING = 'src/cli/commands/erase-lines.ts';
const request = unit('logger/erasure-request');
const origins = unit('storage/bucket/erasure-sweep');
const index = unit('pod-logs/search/erasure');
const command = unit('cli/commands/erase');
const matching = unit('cli/commands/erase-lines');
const cleaner = unit('storage/cleaner/erasure');
const bucket = unit('storage/bucket/erasure');
const table = unit('pod-logs/export/erasure');
const rows = unit('pod-logs/export/line-erasure');
const logger = unit('logger/erasure');

const lines = unit('logger/erasure-lines');

const FAULTS: Faults = {
  'an erasure leaves expired lines in the first batch': [
    'src/storage/cleaner/overwriting.ts',
    'from < start ||',
    '',
    lines,
  ],
  'an erasure of lines continues after another leader': [
    'src/storage/cleaner/erasure.ts',
    ' || this.#open.epoch !== epoch',
    '',
    lines,
  ],
  'an erasure of lines trusts a leader that does not know it': [
    REQUEST,
    '!erasure.hasOverwrittenLines &&',
    'false &&',
    lines,
  ],
  'an erasure of trimmed records forgets the lines': [REQUEST, 'earlier?.lines &&', 'false &&', lines],
  'an erasure leaves a batch whole': [
    'src/storage/cleaner/erasure.ts',
    'baseOffsetOf(first) < start',
    'false',
    cleaner,
  ],
  'an erasure takes the first living record': [
    'src/storage/cleaner/erasure.ts',
    'offset >= start',
    'offset > start',
    cleaner,
  ],
  'an erasure waits until it pays': [
    'src/storage/cleaner/reclaim.ts',
    'floor >= erasedBelow && ',
    '',
    cleaner,
  ],
  'a pack outlasts the start of an erasure': [
    'src/storage/cleaner/packer.ts',
    'erasureIn(log.tables.atEnd)?.id !== erasure?.id',
    'false',
    cleaner,
  ],
  'the progress of one erasure counts for the next': [
    'src/storage/log/format/erasure.ts',
    'progress?.id === request.id && progress',
    'progress',
    cleaner,
  ],
  'an erasure leaves saved segments': [
    'src/storage/cleaner/reclaim.ts',
    'due.byAgeBelow, erasedEnd',
    'due.byAgeBelow',
    bucket,
  ],
  'an erasure leaves shared objects': ['src/storage/bucket/tidy-plan.ts', 'isErased ? all : ', '', bucket],
  'an erasure leaves partial objects': [
    'src/storage/bucket/tidy-plan.ts',
    'parts, isErased(id))',
    'parts, false)',
    bucket,
  ],
  'an erasure leaves earlier backups': ['src/storage/bucket/bucket.ts', 'erasure ? head : ', '', bucket],
  'an erasure sweeps before its backup': [
    'src/storage/bucket/bucket.ts',
    'this.#rewrittenId ? this.#erasure : undefined',
    '-2 ? undefined : this.#erasure',
    bucket,
  ],
  'an erasure leaves files of the table': [
    'src/pod-logs/export/export.ts',
    'await this.#erase();',
    '',
    table,
  ],
  'an erasure takes the files of a later topic': [
    'src/pod-logs/export/saved-log.ts',
    'createdAt < at && ',
    '',
    table,
  ],
  'an erasure leaves the index': [
    'src/pod-logs/search/blocks/indexes.ts',
    '{erasedBelow ? ',
    '{false ? ',
    index,
  ],
  'an erasure deletes a quarantine too early': [ERASER, " || replicated.catchUp !== 'current'", '', logger],
  'an erasure deletes a later quarantine': [ERASER, '!== String(id)) {', "!== 'never') {", logger],
  'an erasure takes the partitions of pods.shop-2 for pods.shop': [
    REQUEST,
    '?? defaultTopic) === name',
    '?? defaultTopic).startsWith(name)',
    request,
  ],
  'an erasure takes a deleted pods.shop-2 for pods.shop': [
    REQUEST,
    'topic.name === name',
    'topic.name.startsWith(name)',
    request,
  ],
  'an erasure takes the request for pods.shop-2 for pods.shop': [
    ERASER,
    'find((one) => one.name === name)',
    'find((one) => one.name.startsWith(name))',
    request,
  ],
  'an erasure of pods.shop forgets that of pods.shop-2': [
    REQUEST,
    'one.name === name',
    'name.startsWith(one.name)',
    request,
  ],
  'an erasure takes the files of pods.shop-2 for pods.shop': [
    'src/pod-logs/export/saved-log.ts',
    'name === topic &&',
    'topic.startsWith(name) &&',
    table,
  ],
  'an erasure takes an offset in every partition': [
    REQUEST,
    ' && partition === (scope.partition ?? 0)',
    '',
    request,
  ],
  'an erasure accepts a mistyped name': [REQUEST, ' && topic.at === 0', ' && false', request],
  'an erasure accepts the audit': [REQUEST, 'stored[0]?.settings.isAudit', 'false', request],
  'an erasure takes expiry for a trim': [
    'src/storage/log/tables/pack-table.ts',
    'startAt.asOf === undefined',
    'true',
    request,
  ],
  'an erasure takes a topic that the leader deleted': [
    'src/storage/log/tables/topic-table.ts',
    'if (!command.keepsOffsets) ',
    '',
    request,
  ],
  'an erasure accepts records that are still served': [ERASER, 'if (needsTrim)', 'if (false)', request],
  'an erasure is repeated by a second run': [ERASER, 'if (isRepeat) return;', '', request],
  'an erasure that left a copy counts as done': [REQUEST, 'remaining?.length || ', '', request],
  'an erasure drops the unfinished one before it': [
    REQUEST,
    'running: { request: id }',
    'running: {}',
    cleaner,
  ],
  "an erasure does not wait for the bucket's index": [
    'src/pod-logs/search/host/searches.ts',
    'this.#index.archiveErasure !== id',
    'false',
    index,
  ],
  "an erasure does not wait for a new leader's index": [ERASER, ' && searches.hasErased(id)', '', logger],
  'an erasure does not look at the index': [
    'src/pod-logs/search/indexer/indexer.ts',
    ' && this.#indexes.hasOnly(partitions)',
    '',
    index,
  ],
  'an erasure leaves deleted keys in the index': [
    'src/pod-logs/search/blocks/indexes.ts',
    '{keysErasedBy ? ',
    '{false ? ',
    index,
  ],
  'an erasure rebuilds the index before it has applied tombstones': [
    'src/storage/log/format/erasure.ts',
    ' || isUnderWay',
    '',
    cleaner,
  ],
  'an erasure takes the value after a tombstone': [
    'src/storage/cleaner/tombstones.ts',
    'get(key) <= offset',
    'get(key) < 0',
    cleaner,
  ],
  'an erasure overlooks a value in another partition': [
    ERASER,
    'remaining.push(...keys.remaining);',
    '',
    unit('logger/erasure-keys'),
  ],
  'an erasure leaves deleted keys in the bucket': [
    'src/storage/bucket/saver.ts',
    'rewrittenBy(erasure, id) > 0',
    'false',
    bucket,
  ],
  'an erasure leaves a shared object below an index': [
    'src/storage/bucket/erasure.ts',
    'isShared(extent.key) || ',
    '',
    bucket,
  ],
  'an erasure does not list the bucket again': [SWEEP, 'removed > 0 ?', 'false ?', bucket],
  'an erasure takes an origin that nobody named as lost': [
    SWEEP,
    '=> lost.includes(folder)',
    '=> true',
    origins,
  ],
  'an erasure takes an origin that has saved since': [
    SWEEP,
    'agreed[folder] === (backups.at(-1) ?? null)',
    'folder in agreed',
    origins,
  ],
  'an erasure takes an origin that another log reads': [
    SWEEP,
    'else if (isRead)',
    'else if (false)',
    origins,
  ],
  'an erasure takes an origin without erased records': [
    SWEEP,
    '!mayHold(restored, topics)',
    'false',
    origins,
  ],
  'an erasure takes living records of an origin': [
    SWEEP,
    'await collectKeys(extents, list, needed)',
    'void extents',
    origins,
  ],
  'an erasure takes other topics of an origin': [SWEEP, ' && isErased(name.slice(0, -1))', '', origins],
  'an erasure leaves the index of an origin': [SWEEP, 'id === undefined ||', 'true ||', origins],
  'an erasure takes the expired rows of other keys': [ROWS, 'offset >= partition.start && ', '', table],
  'an erasure leaves a key whose tombstone has gone': [ROWS, 'living.get(key) < 0', 'false', table],
  'an export trusts a file that came after the erasure': [ROWS, '!known.has(name)', "before === ''", rows],
  'an export that was overtaken leaves erased lines': [
    'src/pod-logs/export/export.ts',
    'await this.#erase(true);',
    '',
    rows,
  ],
  'an export removes lines that the bucket still has': [
    'src/pod-logs/export/saved-log.ts',
    'this.linesErasedBy(id) === undefined',
    'false',
    rows,
  ],
  'an erasure takes rows that the log still has': [SURVEY, 'row.offset >= end', 'row.offset > end', rows],
  'an erasure takes offsets that a restore has undone': [
    SURVEY,
    'if (log.isUndone(file)) {',
    'if (false) {',
    rows,
  ],
  'an erasure ignores a copy that is named later': [
    'src/cli/commands/erase-wait.ts',
    'below: begun.below,',
    'below: begun.below, remaining: begun.remaining,',
    command,
  ],
  'dlog erases the matches of an incomplete search': [FINDING, '!pages.isComplete', 'false', matching],
  'dlog erases no states of pods': [FINDING, 'podStates: true', 'podStates: false', matching],
  'dlog reads no erased line back': [MATCHING, 'readBack(context, lines,', 'readBack(context, [],', matching],
  'an erasure keeps the offset that it names': [COMMAND, 'through + 1', 'through', command],
  'an erasure does not ask': [COMMAND, '\n  if (effects.length > 0)', '\n  if (false)', command],
};

export const ERASURE_MUTANTS = mutantsOf(FAULTS);
