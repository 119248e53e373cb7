// Faults in choosing a backup, in keeping another log's records, and in backups on demand.
import type { Command, SourceMutant } from './table.ts';

const lineage: Command = { tests: ['test/unit/storage/bucket/lineage.test.ts'] };
const firstStart: Command = { tests: ['test/unit/consensus/replica/restore.test.ts'] };
const onDemand: Command = { tests: ['test/unit/logger/backups.test.ts'] };

const following: Command = { tests: ['test/unit/logger/restore.test.ts'] };

const table: Command = { tests: ['test/unit/pod-logs/export/takeovers.test.ts'] };

const EXPORT = 'src/pod-logs/export/export.ts';
const TAKEOVERS = 'src/pod-logs/export/takeovers.ts';
const RESTORE = 'src/logger/restore.ts';
const LINEAGE = 'src/storage/bucket/lineage.ts';
const RIVALS = 'src/storage/bucket/rivals.ts';
const DEPENDENTS = 'src/storage/bucket/dependents.ts';
const BACKUPS = 'src/logger/backups.ts';

const mutant = (file: string, find: string, replace: string, killedBy = lineage): SourceMutant => ({
  file,
  find,
  replace,
  killedBy,
});

export const RESTORE_MUTANTS: Readonly<Record<string, SourceMutant>> = {
  'a log of another name is restored': mutant(LINEAGE, 'backup.cluster === cluster', 'true'),
  'a log that began empty replaces an older one': mutant(
    LINEAGE,
    ' || one.origin === null) return',
    ') return',
  ),
  'a restore takes a silent log for a stopped one': mutant(LINEAGE, 'lastBy(continues,', 'lastBy(replaces,'),
  'a backup is restored by default': mutant(RESTORE, "config.autoRestore === 'true'", 'true', following),
  'one of several logs is restored': mutant(RESTORE, 'mayRestore ? 1 : 0', 'mayRestore ? 2 : 0', following),
  'a trial replaces an original that has saved since': mutant(
    LINEAGE,
    '(one.beganMs ?? dayOf(folderOf(one.key)))',
    'one.timeMs',
  ),
  'later backups forget when their log began': mutant(
    'src/storage/bucket/saver.ts',
    'origin, beganMs, sources, milestones',
    'origin, sources, milestones',
  ),
  'damaged backups count as none': mutant('src/storage/bucket/find.ts', '  if (damage) throw damage;\n', ''),
  'a log begins empty before the bucket has answered': mutant(
    RESTORE,
    "seed']>> = ",
    "seed']>> = null && ",
    following,
  ),
  'a log begins empty if the bucket fails': mutant(
    RESTORE,
    '[messageOf(error), null, []]',
    '[null, null, []]',
    following,
  ),
  'a backup that cannot be fetched counts as none': mutant(
    'src/storage/bucket/find.ts',
    'if (!isDamage(error)) throw error;\n      damage ??=',
    'if (!isDamage(error)) return null;\n      damage ??=',
    following,
  ),
  'a forgotten source is restored again': mutant(
    'src/storage/bucket/find.ts',
    'heirs.length === 0',
    'true',
    following,
  ),
  'one restore blocks every backup of a log': mutant(
    'src/storage/bucket/find.ts',
    'pinned.key === backup',
    'true',
    following,
  ),
  'a leader saves over a rival': mutant(
    'src/storage/bucket/bucket.ts',
    'if (isRivalled) return',
    'if (false) return',
  ),
  'a backup with another parent is no rival': mutant(RIVALS, ' || backup.parent !== last()', ''),
  'a backup of an unknown epoch is no rival': mutant(
    RIVALS,
    'at >= 0 && (epochs[at + 1]?.start ?? end) >= offset',
    'end >= offset',
  ),
  'new records count as those of a rival': mutant(RIVALS, '(epochs[at + 1]?.start ?? end)', 'end'),
  'a folder that earlier backups name is not needed': mutant(
    DEPENDENTS,
    'log, oldest)',
    'log, log.backup.key)',
  ),
  'a folder that a pin names is not needed': mutant(DEPENDENTS, '[folder, ...sources]', '[folder]'),
  'a logger that finds no backup begins beside one that does': mutant(
    'src/consensus/replica/electorate.ts',
    '(s.config.seed?.() ?? null) === null',
    '!s.config.seed',
    firstStart,
  ),
  "a restored log removes its original's files from the table": mutant(
    EXPORT,
    '!this.#ownership.owned.has(file.log) || ',
    '',
    table,
  ),
  "a trial writes into its original's table": mutant(EXPORT, 'return hasFiles;', 'return true;', table),
  'a log goes on after its files were taken over': mutant(EXPORT, 'successor === undefined', 'true', table),
  'a takeover counts for every log': mutant(TAKEOVERS, '({ to }) => to === log', '() => true', table),
  'two logs own the same files': mutant(TAKEOVERS, 'writers.has(from) && to !== log.folder', 'false', table),
  'a log of another name takes a table over': mutant(
    'src/pod-logs/export/saved-log.ts',
    'release === this.backup.cluster',
    'true',
    table,
  ),
  'a rebuild gives up the end of an epoch': mutant(BACKUPS, 'held.end >= offset', 'true', onDemand),
  'a backup on demand may lack the last records': mutant(
    BACKUPS,
    'bucket.savedBelow >= below',
    'true',
    onDemand,
  ),
  'a stopping leader lets its followers go early': mutant(
    BACKUPS,
    'this.#isStopping ? end',
    'false ? end',
    onDemand,
  ),
};
