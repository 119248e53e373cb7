// The conditions of section 9 of docs/internals/proofs.md, and the settings that decide what is kept. A unit test must find each fault.
import { type Faults, mutantsOf, unit } from './faults.ts';

const TABLE = 'src/storage/log/tables/pack-table.ts';
const RETENTION = 'src/storage/log/retention.ts';
const POLICY = 'src/storage/cleaner/policy.ts';
const EXPIRY = 'src/storage/cleaner/expiry.ts';
const SAVED = 'src/storage/cleaner/saved-expiry.ts';
const COMPACTOR = 'src/storage/cleaner/compactor.ts';
const PASS = 'src/storage/cleaner/pass.ts';
const CLEANER = 'src/storage/cleaner/cleaner.ts';
const KEYS = 'src/storage/cleaner/key-map.ts';

const table = unit('storage/log/tables/pack-table');
const reader = unit('storage/log/partitions/partition-reader');
const retention = unit('storage/cleaner/retention');
const compaction = unit('storage/cleaner/compaction');
const withBucket = unit('storage/cleaner/with-bucket');
const policy = unit('storage/cleaner/policy');
const keys = unit('storage/cleaner/key-map');

const DELETION: Faults = {
  'a deletion may lie beyond its command': [TABLE, ' || offset > span.base', '', table],
  'the floor falls': [TABLE, 'offset <= this.#floor.offset || ', '', table],
  'a start falls': [TABLE, 'offset <= start || ', '', table],
  'a pack replaces a part of another': [TABLE, 'cuts(from) || cuts(to)', 'false', table],
  'a pack outlives the settings that it was made by': [
    TABLE,
    'pack && this.#holds(pack, existing)',
    'pack',
    table,
  ],
  'a setting right at the commit offset counts as known': [
    TABLE,
    'configuredAt < (',
    'configuredAt <= (',
    table,
  ],
  'a follower that waits for packs passes that on to no other': [TABLE, ', later.#completeAt)', ')', table],
  'a logger deletes by a command that is not committed': [
    RETENTION,
    'topics.committed.packs.floor',
    'topics.atEnd.packs.floor',
    reader,
  ],
  'retention misses a setting that came during its wait': [
    RETENTION,
    'if (next.base > deletableBelow(parts)) break;',
    '',
    reader,
  ],
  'a setting guards the log only once it is committed': [
    'src/storage/log/tables/topics.ts',
    'this.#atEnd.packs.guardsDeletion || ',
    '',
    reader,
  ],
};

const EXPIRING: Faults = {
  'the settings count as those of the end of the log': [
    'src/storage/cleaner/parts.ts',
    'asOf: replicated.commit',
    'asOf: log.end',
    retention,
  ],
  'expiry does not say by which settings it went': [
    EXPIRY,
    '...place, asOf, offset',
    '...place, offset',
    retention,
  ],
  'expiry in the bucket does not say by which settings it went': [
    SAVED,
    '...place, asOf, offset',
    '...place, offset',
    withBucket,
  ],
  'expiry goes by a time that may not have come': [
    EXPIRY,
    '= Math.floor(replicated.time.certainMs())',
    '= Math.floor(replicated.time.now())',
    retention,
  ],
  'expiry in the bucket goes by a time that may not have come': [
    SAVED,
    'time.certainMs()',
    'time.now()',
    withBucket,
  ],
  'a partition that fitted one size fits any': [
    EXPIRY,
    ' && known.fitted.keptBytes === keptBytes',
    '',
    retention,
  ],
  'a leader decides by old tables': [CLEANER, " && replicated.catchUp === 'current'", '', retention],
  'a partition is refused for the size of the one that had its number': [
    CLEANER,
    ' || kept.topicId !== this.#parts.log.tables.atEnd.partitionOf(number)?.topicId',
    '',
    retention,
  ],
  "one logger's retention counts": [POLICY, 'majorityOf(wishes.length) - 1', '0', policy],
  'one logger can leave the bucket': [POLICY, 'members.every(', 'members.some(', policy],
  'retention deletes what a new bucket is to save': [
    POLICY,
    "member.bucket === 'set' && !hasBucket",
    'false',
    policy,
  ],
};

const COMPACTING: Faults = {
  'min.compaction.lag.ms is ignored': [
    COMPACTOR,
    'Math.max(settings.minCompactionLagMs, ',
    'Math.max(0, ',
    compaction,
  ],
  'min.cleanable.dirty.ratio is ignored': [COMPACTOR, 'settings.minDirtyRatio', '0.5', compaction],
  'a record that is not committed replaces another': [COMPACTOR, 'Math.min(old, commit)', 'old', compaction],
  'compaction goes by a time that may not have come': [
    COMPACTOR,
    'time.certainMs()',
    'time.now()',
    compaction,
  ],
  'a pass goes on beyond the keys that it could note': [
    PASS,
    '!keys.set(key, offset)) return offset;',
    '!keys.set(key, offset)) continue;',
    compaction,
  ],
  'a tombstone goes with an earlier one': [
    PASS,
    'offset < this.#plan.purgeBelow',
    'this.#plan.purgeBelow > 0',
    compaction,
  ],
  "a tombstone's time counts from before its pass": [
    PASS,
    'sinceMs: replicated.time.now()',
    'sinceMs: 0',
    compaction,
  ],
  'a pass continues after a pack that the table has ignored': [
    'src/storage/cleaner/packer.ts',
    '!isStored && ',
    'false && ',
    compaction,
  ],
  'keys are equal if 96 bits of their hashes are': [KEYS, 'DIGEST_WORDS = 4', 'DIGEST_WORDS = 3', keys],
  'keys are hashed as text': [KEYS, "hash('sha256', key,", "hash('sha256', String(key),", keys],
};

export const CLEANER_MUTANTS = mutantsOf({ ...DELETION, ...EXPIRING, ...COMPACTING });
