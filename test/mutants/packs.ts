// Faults in retention by topic and compaction, each with the schedule or the test that must find it.
import { type Faults, mutantsOf, unit } from './faults.ts';

const TABLE = 'src/storage/log/tables/pack-table.ts';
const READER = 'src/storage/log/partitions/partition-reader.ts';
const RETENTION = 'src/storage/log/retention.ts';
const POLICY = 'src/storage/cleaner/policy.ts';
const PASS = 'src/storage/cleaner/pass.ts';
const COMPACTOR = 'src/storage/cleaner/compactor.ts';

const table = unit('storage/log/tables/pack-table');
const log = unit('storage/log/partitions/packed-log');
const retention = unit('storage/cleaner/retention');
const compaction = unit('storage/cleaner/compaction');

const FAULTS: Faults = {
  'a deletion is allowed though records are not packed': [TABLE, 'packedBelow < end || ', '', table],
  'a deletion is allowed though it holds a pack': [TABLE, 'logOffset < offset)', 'logOffset < 0)', table],
  'a pack replaces a newer one': [TABLE, 'packedAt >= asOf || ', '', table],
  'a pack leaves a hole before it': [TABLE, 'from > packedBelow || ', '', table],
  'a decision outlives the settings that it was made by': [
    TABLE,
    'this.of(command).configuredAt < (command.asOf ?? Infinity)',
    'true',
    table,
  ],
  'a command reaches the next partition with its number': [
    TABLE,
    'existing.partitionOf(number)?.createdAt === createdAt',
    'existing.partitionOf(number) !== undefined',
    table,
  ],
  "the log's retention deletes what a topic keeps": [
    TABLE,
    'this.#isUsed ||= hasOwnRetention(settings);',
    '',
    retention,
  ],
  'a leader fills the volumes of its followers': [
    'src/storage/log/disk/disk-space.ts',
    'this.followersCapacityBytes - this.#parts.sizeBytes()',
    'Infinity',
    'smallerFollowers',
  ],
  'a logger deletes beyond the floor': [RETENTION, '? offset : 0', '? Infinity : 0', log],
  'a logger deletes before the packs are on its disk': [
    RETENTION,
    'allowedAt <= writer.syncedEnd',
    'true',
    log,
  ],
  'the snapshot of a reset does not say that packs are to come': [
    TABLE,
    'if (completeAt > first) this.#completeAt = completeAt;',
    '',
    log,
  ],
  'records that are still to come are called gone': [
    READER,
    '=== first) throw notHere();',
    '=== first) throw error;',
    log,
  ],
  "a follower that lags deletes by the leader's first offset": [
    'src/logger/driver/streams.ts',
    'log.tables.guardsDeletion ? 0 : log.first',
    'log.first',
    'resetDuringPacking',
  ],
  'a follower keeps its active segment': [
    'src/storage/log/segments/content.ts',
    '!beginsSegment(batch) &&',
    '',
    log,
  ],
  'clients fill the space that packs need': [
    'src/storage/log/disk/disk-space.ts',
    'this.#usableBytes - this.headroomBytes',
    'this.#usableBytes',
    log,
  ],
  'packs get none of the reserve': [
    'src/storage/log/disk/disk-space.ts',
    'packs: 0.25',
    'packs: 0',
    'retentionOnFullVolumes',
  ],
  'no limit is set to what is kept': [
    'src/storage/cleaner/cleaner.ts',
    'exceededAtBytes === null)',
    'true)',
    retention,
  ],
  "a compacted topic inherits the age of the log's retention": [
    POLICY,
    'topic.compacts ? 0 : ',
    '',
    retention,
  ],
  'a topic that is only compacted expires': [POLICY, '!topic.deletes', 'false', retention],
  'the space of other topics costs a topic without settings its packs': [
    'src/storage/cleaner/size-expiry.ts',
    'if (below === 0) return 0;',
    '',
    'shortRetention',
  ],
  'compaction removes the last value of a key': [
    PASS,
    'keys.get(key) <= offset',
    'keys.get(key) < offset',
    compaction,
  ],
  'compaction removes the last record': [PASS, 'offset >= below - 1', 'offset >= below', compaction],
  'a tombstone goes at once': [
    COMPACTOR,
    'tombstones.sinceMs + settings.deleteRetentionMs',
    'tombstones.sinceMs',
    compaction,
  ],
  'a deleted partition is moved for ever': [
    'src/storage/cleaner/reclaim.ts',
    'if (to <= from) throw new SupersededError();',
    "if (to <= from) throw new Error('again');",
    'deletionDuringPacking',
  ],
};

export const PACK_MUTANTS = mutantsOf(FAULTS);
