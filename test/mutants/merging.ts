// Merging: what readers get back, which records are merged, and what retention does to them.
import { type Faults, mutantsOf, unit } from './faults.ts';

const MERGED = 'src/common/batch/originals.ts';
const MERGING = 'src/storage/cleaner/merging.ts';
const MERGER = 'src/storage/cleaner/merger.ts';
const PACKER = 'src/storage/cleaner/packer.ts';
const POLICY = 'src/storage/cleaner/policy.ts';
const EXPIRY = 'src/storage/cleaner/expiry.ts';
const BY_SIZE = 'src/storage/cleaner/size-expiry.ts';
const BUCKET = 'src/storage/bucket/reader.ts';

const merged = unit('common/batch/merged');
const merger = unit('storage/cleaner/merger');
const policy = unit('storage/cleaner/policy');
const bySize = unit('storage/cleaner/size-expiry');

const READING: Faults = {
  'merged batches share one log time': [MERGED, 'logTime: logMs - timeMs', 'logTime: 0', merged],
  'merged batches share one epoch and producer': [MERGED, 'kinds.getOrInsert(text, kinds.size)', '0', merged],
  'merging closes the gaps of compaction': [MERGED, 'gap: baseOffsetOf(plain) - offset', 'gap: 0', merged],
  'a malformed batch is merged': [
    MERGING,
    'PLAIN_MAX_BYTES && isMergeable(batch)',
    'PLAIN_MAX_BYTES',
    merger,
  ],
  'a damaged merged batch gets new CRCs': [MERGED, '!== merged.readUInt32BE(FIELD.crc)', '< 0', merged],
  'readers get merged batches': [
    'src/storage/log/partitions/stored-partition.ts',
    'stored.length === 1',
    'stored.length === 0',
    'failoverDuringMerging',
  ],
  'a time leads to the start of its merged batch': [
    'src/storage/log/partitions/partition-reader.ts',
    'isMerged(bytes) ?',
    'false ?',
    merger,
  ],
  'a time leads to the start of its merged batch in the bucket': [
    BUCKET,
    'isMerged(batches, at)',
    'false',
    merger,
  ],
  'a time leads to the end of a block that a pack has cut': [
    BUCKET,
    'if (offset < block.to) return Math.max(block.from, offset);',
    'if (offset >= 0) return Math.min(block.to, Math.max(block.from, offset));',
    merger,
  ],
};

const CHOOSING: Faults = {
  'a pack begins inside a merged batch': [PACKER, 'Math.min(from, header.baseOffset)', 'from', merger],
  'a pack repeats the start of a merged batch': [
    PACKER,
    'header.baseOffset < draft.to',
    'false',
    unit('storage/bucket/repair'),
  ],
  'a merged batch spans too many offsets': [MERGING, ' || offsets > OFFSETS_MAX', '', merger],
  "topics of Kafka's clients are merged unasked": [MERGER, '|| getsLines(topicId)', '|| true', merger],
  'compression.type is ignored': [MERGER, 'settings.merges !== null', 'false', merger],
  'records are merged before their commit': [
    MERGER,
    'Math.min(Math.max(old, closed), log.tables.commitOf(place.number))',
    'Math.max(old, closed)',
    merger,
  ],
  'a quiet log waits for a full segment': [MERGER, 'Math.max(old, closed)', 'closed', merger],
  'records are merged for no gain': [MERGER, 'GAIN_MIN = 1 / 6', 'GAIN_MIN = -1', merger],
  'the same records are sampled in every round': [MERGER, 'end < declined.againAt', 'false', merger],
  'merging takes the space of appends': [MERGER, '!log.hasRoomToMerge || ', '', merger],
  'a merge does not wait for expiry': [
    MERGER,
    'log.partition(place).first > log.partition(place).committed.start',
    'false',
    merger,
  ],
  'a merged pack needs no format level': [
    'src/storage/operations/appends.ts',
    'proposeAtLevel(FORMAT_MIN, 1',
    'proposeAtLevel(1, 1',
    unit('storage/operations/raise'),
  ],
};

const EXPIRING: Faults = {
  'copies count towards the size of the log': [
    BY_SIZE,
    'if (!log.isTight) return null;',
    'return 0;',
    bySize,
  ],
  'a record counts in its pack and where it was appended': [
    BY_SIZE,
    ' - sumOf(appendedBytes.values())',
    '',
    bySize,
  ],
  'the old records of a pack push out newer ones': [POLICY, 'moved.slice(1)', 'moved', policy],
  'merging takes the room that expiry must win back': [
    POLICY,
    'maxBytes === 0 || copyBytes',
    'true || copyBytes',
    merger,
  ],
  'copies stay although the files are far above their size': [
    'src/storage/cleaner/reclaim.ts',
    ' || fill > FILL_MAX',
    '',
    unit('storage/cleaner/reclaim'),
  ],
  'a volume without room keeps all that is within the size': [BY_SIZE, '!log.isTight', 'true', merger],
  'the size of the log takes all up to its newest moved pack': [
    POLICY,
    'excessBytes <= 0 ? starts : most',
    'most',
    merger,
  ],
  'copies that wait for the deletion of their segment cost records': [
    BY_SIZE,
    ' + log.sizeBytes - bytesAbove(0)',
    '',
    merger,
  ],
  'a merged log without room for copies stays full': [
    POLICY,
    '(wantedBySegment[0] ?? 0) - roomBytes',
    '0',
    merger,
  ],
  'a merged log outgrows its size': [BY_SIZE, 'look.bySizeBelow <= packs.floor.offset', 'true', merger],
  'a pack keeps its old records until the last is old': [EXPIRY, 'maxAgeMs === 0', 'true', merger],
};

const LINES: Faults = {
  'a line loses its labels with a removed record': [
    'src/common/batch/thinned.ts',
    'orphan !== null',
    'false',
    unit('pod-logs/search/records'),
  ],
  'a line gets the labels of another key': [
    'src/common/batch/lines.ts',
    ' || !isAt(bytes, keyFrom, key)',
    '',
    unit('common/batch/columns'),
  ],
  'columns take a value with the byte that ends a line': [
    'src/common/batch/columns/writer.ts',
    '!this.#hasLineEnd()',
    'true',
    unit('common/batch/columns'),
  ],
  'a topic of level 7 gets columns': [MERGER, 'pace.share(), usesColumns', 'pace.share(), true', merger],
};

const WHOLE = 'src/common/batch/whole.ts';
const whole = unit('common/batch/whole');
const fetching = unit('interfaces/kafka/handlers/fetch');

const READERS: Faults = {
  'rows omit the labels of a line': [
    'src/storage/operations/partition-access.ts',
    'await wholeBatches(',
    'await ((plain, ..._: number[]) => plain)(',
    unit('interfaces/http/ingest/destinations'),
  ],
  'consumers get the compression that a logger chose': [
    WHOLE,
    '=== CODEC.zstd) return true',
    '=== CODEC.zstd) return false',
    fetching,
  ],
  'consumers get merged lines without their labels': [
    WHOLE,
    'hasPlain && mayOmitLabels(batches)',
    'false',
    whole,
  ],
  'labels let a batch grow without a limit': [WHOLE, 'count > 0 && part.end > maxBytes', 'false', whole],
  'the rest of a batch is skipped after its first part': [
    WHOLE,
    ' || endOffsetOf(batch) < endOffsetOf(bytes)',
    '',
    whole,
  ],
  'a damaged batch of lines gets a new CRC': [WHOLE, '!== crcOf(batch)', '< 0', whole],
  'a response takes memory only for the stored size of its lines': [
    'src/storage/log/partitions/unpacked-reader.ts',
    'batches?.some(changesForConsumers)',
    'false',
    fetching,
  ],
};

export const MERGING_MUTANTS = mutantsOf({ ...READING, ...CHOOSING, ...EXPIRING, ...LINES, ...READERS });
