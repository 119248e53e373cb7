// The conditions of section 10 of docs/internals/proofs.md that bucket.ts lacks. A unit test must find each fault.
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these texts are source code
import { type Faults, mutantsOf, unit } from './faults.ts';

const BUCKET = 'src/storage/bucket/bucket.ts';
const SAVER = 'src/storage/bucket/saver.ts';
const SWEEP = 'src/storage/bucket/sweep.ts';
const RIVALS = 'src/storage/bucket/rivals.ts';
const KEYS = 'src/storage/bucket/keys.ts';

const rules = unit('storage/bucket/rules');
const jobs = unit('storage/bucket/jobs');
const lineage = unit('storage/bucket/lineage');
const repair = unit('storage/bucket/repair');
const tidyPlan = unit('storage/bucket/tidy-plan');
const setbacks = unit('storage/bucket/setbacks');

const SAVING: Faults = {
  'a backup may have a hole': ['src/storage/bucket/save.ts', ' || hole !== null', '', rules],
  'each failed attempt leaves its uploads': [
    SAVER,
    'await this.#writeUnconfirmed(epoch, state.folder);\n    const',
    'const',
    setbacks,
  ],
  "a backup's list has no bound": ['src/storage/bucket/tidy-plan.ts', 'crowded.add(one);', '', tidyPlan],
  'each index is deeper than the last': [
    'src/storage/bucket/tidy.ts',
    'isIndex && isAlone',
    'false',
    tidyPlan,
  ],
  'a damaged block is joined with its neighbours': [
    'src/storage/bucket/objects.ts',
    ' && crc32c(part) === block.crc',
    '',
    tidyPlan,
  ],
  'a deposed leader names its backup': [SAVER, "role.kind === 'leader' && ", '', rules],
  'a backup outlives its epoch': [SAVER, 'role.epoch === epoch && ', '', rules],
  'a backup outlives its folder': [SAVER, ' && log.tables.atEnd.bucket?.at === at', '', rules],
  'a backup frees what was appended after its cut': [
    SAVER,
    'savedBelow: cut.offset',
    'savedBelow: log.cut("", 0).offset',
    rules,
  ],
  'a step frees the log as a whole backup does': [
    SAVER,
    '{ progress: key }',
    '{ progress: key, savedBelow: done.offset }',
    setbacks,
  ],
  'a backup keeps the progress of its steps': [SAVER, 'at: _, progress: __, ', 'at: _, ', rules],
  'two attempts have the same count': [SAVER, 'this.#attempts += 1;', '', rules],
  'a stamp lacks its epoch': [KEYS, 'String(epoch)', 'String(0)', rules],
  'two objects of a backup have the same key': [
    'src/storage/bucket/uploads.ts',
    '-${this.#keys.length + 1}',
    '-1',
    setbacks,
  ],
  'the partitions of a topic share their objects': [
    'src/storage/log/partitions/cut.ts',
    '-${partition.index}`',
    '-0`',
    rules,
  ],
  'a partition has the objects of the one that had its number': [
    'src/storage/log/partitions/cut.ts',
    '`${partition.topicId}-',
    '`${number}-',
    rules,
  ],
};

const SWEEPING: Faults = {
  'the sweep goes by a backup that is not committed': [
    BUCKET,
    '= this.#parts.log.tables.committed.bucket ?? {}',
    '= this.#parts.log.tables.atEnd.bucket ?? {}',
    jobs,
  ],
  'the sweep goes by a time that may not have come': [BUCKET, 'time.certainMs()', 'time.now()', jobs],
  'a copy of a log sweeps the folder of the original': [BUCKET, ' && this.#saver.owns(state)', '', jobs],
  'the sweep deletes the backups of the history': [
    SWEEP,
    'timeMs <= nowMs - historyMs',
    'timeMs <= nowMs',
    rules,
  ],
  'the sweep deletes its horizon': [SWEEP, 'stamp < limit', 'stamp <= limit', rules],
  'the sweep lists the pins before it has deleted the backups': [
    SWEEP,
    'await removeIn(store, `',
    'void removeIn(store, `',
    rules,
  ],
};

const LAST_COPY: Faults = {
  'a backup that continues another one is no rival': [RIVALS, 'backup.parent !== last() || ', '', lineage],
  'a backup with other records is no rival': [RIVALS, ' || !contains(log, backup)', '', lineage],
  'a backup with more records of an epoch is no rival': [
    RIVALS,
    ' && (epochs[at + 1]?.start ?? end) >= offset',
    '',
    lineage,
  ],
  "a leader's first backup hides that of a rival": [
    BUCKET,
    'if (isRivalled) return await this.#saver.takeFolder();',
    '',
    jobs,
  ],
  'the sweep deletes the objects of a rival': [
    BUCKET,
    'if (await hasRival(this.#parts))',
    'if (false)',
    jobs,
  ],
  'a volume drops records that the bucket has lost': [
    BUCKET,
    'await this.#repair.confirm(',
    'void (() => {})?.call(',
    repair,
  ],
  'an earlier backup stands in for a compacted partition': [
    'src/storage/bucket/stand-in.ts',
    'gapsBelow <= start ?',
    'true ?',
    repair,
  ],
};

const RESTORING: Faults = {
  'a restored log does not look for its backup after the pin': [
    SAVER,
    "if (!(await this.#exists(url, backup))) throw damaged(store, backup, 'is missing');",
    '',
    rules,
  ],
  'a restore replaces a log that has begun': [
    'src/consensus/replica/predicates.ts',
    's.config.seed && s.log.epochs.length === 0',
    's.config.seed',
    unit('consensus/replica/safety'),
  ],
  'a restored log continues with the next epoch': [
    'src/consensus/replica/election.ts',
    'forced || restored > 0',
    'forced',
    { mode: 'bucket', seeds: 3 },
  ],
};

export const BACKUP_MUTANTS = mutantsOf({ ...SAVING, ...SWEEPING, ...LAST_COPY, ...RESTORING });
