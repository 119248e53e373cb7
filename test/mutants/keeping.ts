// Faults in what is kept, in the repair of the bucket, and in what the bucket costs.
import type { Command, SourceMutant } from './table.ts';

const POLICY = 'src/storage/cleaner/policy.ts';
const BUCKET = 'src/storage/bucket/bucket.ts';
const SAVER = 'src/storage/bucket/saver.ts';
const STAND_IN = 'src/storage/bucket/stand-in.ts';
const STORAGE = 'src/logger/storage.ts';
const MEMBERS = 'src/logger/agreements/member-settings.ts';
const PACE = 'src/storage/cleaner/pace.ts';

const policy: Command = { tests: ['test/unit/storage/cleaner/policy.test.ts'] };
const storage: Command = { tests: ['test/unit/logger/storage.test.ts'] };
const loggers: Command = { tests: ['test/integration/logger/agreed-retention.test.ts'] };
const repair: Command = { tests: ['test/unit/storage/bucket/repair.test.ts'] };
const cost: Command = { tests: ['test/unit/storage/bucket/cost.test.ts'] };

const FAULTS: Readonly<Record<string, readonly [file: string, find: string, replace: string, by: Command]>> =
  {
    'the shortest retention of any member counts': [POLICY, '[majorityOf(wishes.length) - 1]', '[0]', policy],
    'a member that is down agrees to anything': [
      POLICY,
      "if (member === 'unheard') return KEEP_ALL;",
      "if (member === 'unheard') return members[0];",
      policy,
    ],
    "the log's segments go by one logger's retention": [
      STORAGE,
      'retain(retention)',
      'retain(this.#parts.own)',
      storage,
    ],
    "records expire by one logger's retention": [
      STORAGE,
      'expire(retention())',
      'expire(this.#parts.own)',
      storage,
    ],
    "backups go by one logger's history": [STORAGE, 'this.retention().historyMs', 'own.historyMs', storage],
    'members that were not heard do not count': [
      MEMBERS,
      'this.#members().map((id) => this.#profiles.get(id))',
      'this.#members().flatMap((id) => this.#profiles.get(id) ?? [])',
      storage,
    ],
    'a logger counts only its own settings': [
      'src/logger/start.ts',
      '() => profiles.keepSettings',
      '() => [own]',
      loggers,
    ],
    'one member leaves the bucket for all': [POLICY, 'members.every(', 'members.some(', policy],
    'limits for the volume apply before the log has its bucket': [
      POLICY,
      ' && !hasBucket ?',
      ' && false ?',
      policy,
    ],
    'one member gives the log a bucket': [BUCKET, '!this.#parts.isWanted()', 'false', repair],
    'one member chooses the store': [POLICY, '!others.some(', '![].some(', policy],
    'segments go without a look at the bucket': [
      'src/storage/bucket/repair.ts',
      'objects.confirm(bytes)',
      'bytes',
      repair,
    ],
    'segments go although their object is known to be damaged': [
      'src/storage/bucket/repair.ts',
      'if (this.#known.has(key)) throw',
      'if (false) throw',
      repair,
    ],
    'segments go beside damage if space is short': [
      'src/storage/cleaner/reclaim.ts',
      "error.code === 'bucket-unavailable'",
      'true',
      repair,
    ],
    'a deleted bucket counts as an outage': [BUCKET, 'isBucketGone(error)', 'false', repair],
    'a backup keeps naming a lost object that the volume has': [
      SAVER,
      '    this.#isRedoing = true;\n',
      '',
      repair,
    ],
    'a backup is not read before it is written': [
      'src/storage/bucket/backup.ts',
      'await inTurns(decoding(bytes, () => {}))',
      'await Promise.resolve()',
      repair,
    ],
    'the reader refuses the largest batch': [
      'src/storage/bucket/extents.ts',
      'size <= BATCH_MAX_SIZE_BYTES',
      'size <= 2 ** 26',
      repair,
    ],
    'an earlier backup is continued beyond the volume': [
      SAVER,
      ' && earlier.offset >= cut.first',
      '',
      repair,
    ],
    'an earlier backup stands in for a compacted partition': [STAND_IN, 'gapsBelow <= start', 'true', repair],
    'a logger with another store begins anew there': [SAVER, ' && !isSharedStore()', ' && false', repair],
    'the sweep deletes a lost backup that was put back': [
      'src/storage/bucket/sweep.ts',
      ' && !head.lost?.includes(key)',
      '',
      repair,
    ],
    'expiry downloads a block of which nothing is due': [
      'src/storage/bucket/reader.ts',
      '?.firstMs ?? 0',
      '?.depth ?? 0',
      cost,
    ],
    'compaction does not wait for the uploads': [
      PACE,
      ' && log.bytesFrom(bucket.savedBelow) < unsavedMaxBytes',
      '',
      cost,
    ],
    'compaction takes the space of appends': [PACE, 'return !log.isTight && ', 'return ', cost],
    'compaction writes what has not changed': [
      'src/storage/cleaner/packer.ts',
      'order.thin && !joins',
      'false',
      cost,
    ],
  };

export const KEEPING_MUTANTS: Readonly<Record<string, SourceMutant>> = Object.fromEntries(
  Object.entries(FAULTS).map(([name, [file, find, replace, killedBy]]) => [
    name,
    { file, find, replace, killedBy },
  ]),
);
