// Faults in what happens on full volumes, each with the test that must find it.
import type { Command, SourceMutant } from './table.ts';

const FITNESS = 'src/leadership/fitness.ts';
const SPACE = 'src/storage/log/disk/disk-space.ts';
const CONTENT = 'src/storage/log/segments/content.ts';
const RECLAIM = 'src/storage/cleaner/reclaim.ts';
const CLEANER = 'src/storage/cleaner/cleaner.ts';
const CHANGES = 'src/storage/operations/topic-changes.ts';
const PROPOSALS = 'src/logger/driver/proposals.ts';
const GROUPS = 'src/storage/operations/groups.ts';

const fitness: Command = { tests: ['test/unit/leadership/fitness.test.ts'] };
const disk: Command = { tests: ['test/unit/storage/log/disk/disk-space.test.ts'] };
const reclaim: Command = { tests: ['test/unit/storage/cleaner/reclaim.test.ts'] };
const full: Command = { tests: ['test/unit/storage/operations/full-volume.test.ts'] };

const FAULTS: Readonly<Record<string, readonly [file: string, find: string, replace: string, by: Command]>> =
  {
    'a full leader hands over to a minority with room': [
      FITNESS,
      'majorityOf(replicated.members.length)',
      '1',
      fitness,
    ],
    'a full leader hands over for no gain': [FITNESS, ' + GAIN_MIN_BYTES;', ';', fitness],
    'a full leader trusts reports from before it was full': [
      FITNESS,
      'checks >= CHECKS_IN_A_ROW',
      'checks > 0',
      fitness,
    ],
    'a leader with enough room hands over': [FITNESS, 'isShort && ', '', fitness],
    'a logger whose write has failed reports room': [
      SPACE,
      'this.#leftBytes = -this.#parts.reserveBytes;',
      '',
      disk,
    ],
    'loggers on one disk use up its reserve': [SPACE, 'RECHECK_SHARE = 1 / 8', 'RECHECK_SHARE = 1 / 2', disk],
    'a log keeps no headroom before its first deletion': [
      CONTENT,
      'this.tables.topics.atEnd.hasOnlyDefaultTopic ? 0',
      '!this.tables.topics.guardsDeletion ? 0',
      full,
    ],
    'the headroom keeps a log without packs below its retention': [
      CONTENT,
      ' && fitsOnlyWithout',
      ' && false',
      full,
    ],
    'commits and tombstones use up the headroom': [SPACE, "if (use !== 'upkeep') return", 'return', full],
    'a pack of compaction takes the room that reclaiming needs': [
      'src/storage/cleaner/packer.ts',
      'sizeBytes >= log.roomToCompactBytes',
      '!log.hasRoomToCompact',
      full,
    ],
    'the overdraft has no end': [SPACE, ' - this.#overdraftBytes', '', full],
    'the overdraft is granted only once': [SPACE, 'this.#allowanceBytes > 0)', 'false)', full],
    'settings take the space of deletions': [SPACE, 'release: 0.375', 'release: 0.4', full],
    'a follower cannot store commits on a full volume': [
      'src/storage/log/durable-log.ts',
      'commands.length > 0 || ',
      '',
      disk,
    ],
    'a leader writes packs that its followers cannot store': [
      SPACE,
      'budgetBytes = this.#usableBytes',
      'budgetBytes = this.#leftBytes',
      disk,
    ],
    'the deletion of a small topic raises the level': [
      CHANGES,
      '(log.isTight || (await isLarge(topic)))',
      'true',
      full,
    ],
    'a record with a value passes as a tombstone': [
      'src/storage/operations/appends.ts',
      'if (!isTombstone) return false;',
      'return isTombstone;',
      full,
    ],
    'a compressed record with a value passes as a tombstone': [
      'src/common/batch/offered.ts',
      'this.hasValue = true',
      'this.hasValue = false',
      full,
    ],
    'tombstones of unknown keys are kept without end': [
      CLEANER,
      'totalBytes <= exceededAtBytes + TOMBSTONES_SHARE * limitBytes',
      'true',
      full,
    ],
    'tombstones wait for the dirty ratio on a full volume': [
      CLEANER,
      'minDirtyRatio: 0',
      'minDirtyRatio: 1',
      full,
    ],
    'a commit is left out though an earlier one is on its way': [GROUPS, 'appending === 0 && ', '', full],
    'a commit is left out though the log has an uncommitted one': [
      GROUPS,
      ' && replicated.commit === log.end',
      '',
      full,
    ],
    'a replaced leader confirms a commit that it leaves out': [
      GROUPS,
      'return await replicated.confirmLeadership();',
      'return;',
      full,
    ],
    'a commit of another offset is left out': [
      'src/storage/groups/table.ts',
      'stored?.offset === offset && stored.',
      'stored?.',
      full,
    ],
    'copies begin that cannot be completed': [
      RECLAIM,
      'Math.max(0, log.roomForPacksBytes)',
      'Infinity',
      full,
    ],
    'a full log is copied although the room ends before the gain': [
      RECLAIM,
      'roomBytes + freedBytes',
      'roomBytes',
      reclaim,
    ],
    'the batches of a request are admitted one by one': [
      'src/interfaces/http/ingest/store.ts',
      'batches.length > 1 &&',
      'false &&',
      { tests: ['test/unit/interfaces/http/ingest/destinations.test.ts'] },
    ],
    'the batches of a request get room one by one': [
      PROPOSALS,
      "this.#log.append(batches, 'proposed');",
      "for (const batch of batches) this.#log.append([batch], 'proposed');",
      full,
    ],
    'only the first topic of a request must exist': [PROPOSALS, '!batches.every(', '!batches.some(', full],
    "a request with several batches ignores its topics' limits": [
      'src/storage/operations/appends.ts',
      'if (refusal !== null) throw refusal;',
      '',
      full,
    ],
    'the lists of packs count as a gain': [RECLAIM, ' - listed * PACK_LISTED_BYTES', '', reclaim],
  };

export const SPACE_MUTANTS: Readonly<Record<string, SourceMutant>> = Object.fromEntries(
  Object.entries(FAULTS).map(([name, [file, find, replace, killedBy]]) => [
    name,
    { file, find, replace, killedBy },
  ]),
);
