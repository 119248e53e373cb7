// Faults that show only with a second topic or partition, or when a call fails in the middle of the work.
import { mutantsOf, unit } from './faults.ts';

const BUDGETS = 'src/storage/cleaner/budgets.ts';
const EXPIRY = 'src/storage/cleaner/expiry.ts';
const SAVED = 'src/storage/cleaner/saved-expiry.ts';
const USAGE = 'src/storage/operations/usage.ts';
const EXPORT = 'src/pod-logs/export/export.ts';

const cleaner = unit('storage/cleaner/several-topics');
const usage = unit('storage/operations/usage');
const table = unit('pod-logs/export/several-topics');

export const SEVERAL_TOPICS_MUTANTS = mutantsOf({
  'a failed read empties a partition in a budget': [
    EXPIRY,
    'this.#startByShare(place, share).catch(failed)',
    'this.#startByShare(place, share).catch((error) => failed(error) + log.tables.commitOf(place.number))',
    cleaner,
  ],
  'a failed read empties a partition with its own retention': [
    EXPIRY,
    'decision, nowMs).catch(failed)',
    'decision, nowMs).catch((error) => failed(error) + log.tables.commitOf(place.number))',
    cleaner,
  ],
  'a failed measurement makes a partition look large': [
    BUDGETS,
    'sizeBytes ?? 0',
    'sizeBytes ?? 2 ** 30',
    cleaner,
  ],
  'a failed read of expiry is not reported': [
    EXPIRY,
    'if (failures.length > 0) throw failures[0];',
    '',
    cleaner,
  ],
  'damage in the bucket empties a partition': [
    SAVED,
    'limits.bytes).catch(nullIfDamaged)',
    'limits.bytes).catch((error) => nullIfDamaged(error) ?? log.tables.commitOf(place.number))',
    cleaner,
  ],
  'a failed measurement costs a topic its allowance': [BUDGETS, 'unmeasured.has(owner)', 'false', cleaner],
  'damage in the bucket stops the expiry of all partitions': [
    SAVED,
    "error.code === 'bucket-damaged'",
    'false',
    cleaner,
  ],
  'expiry does not report a bucket that is away': [SAVED, " && error.code === 'bucket-damaged'", '', cleaner],
  "a budget in a bucket replaces a topic's retention.bytes": [
    SAVED,
    'Math.min(own.bytes, share.keptBytes)',
    'share.keptBytes',
    cleaner,
  ],
  "a topic's size is that of its last partition": [USAGE, 'storedBytes += ', 'storedBytes = ', usage],
  "a topic's oldest record is that of its last partition": [
    USAGE,
    'Math.min(oldestTime ?? oldestMs, oldestMs)',
    'oldestMs',
    usage,
  ],
  'a topic that cannot be measured keeps old figures': [
    USAGE,
    '() => this.#figures.delete(topic)',
    '() => {}',
    usage,
  ],
  'a topic has no figures while the bucket is away': [USAGE, '.catch(() => [])', '', usage],
  'the export takes a name for a prefix': [EXPORT, 'topic === pattern', 'topic.startsWith(pattern)', table],
  "the export's pods.* matches pods-archive": [EXPORT, 'pattern.slice(0, -1)', 'pattern.slice(0, -2)', table],
  "the export takes the files of a topic's first partition for those of all": [
    EXPORT,
    'files.get(partition.id)',
    '[...files.values()].flat()',
    table,
  ],
  'the export removes files whose history it cannot read': [
    EXPORT,
    'log.isDeleted(file).catch((error) => this.#noteDamage(error))',
    'log.isDeleted(file).catch(() => true)',
    table,
  ],
  'the export hides a failed write': [
    EXPORT,
    'this.#fill(gap).catch((error) => this.#noteDamage(error))',
    'this.#fill(gap).catch(() => {})',
    table,
  ],
  "the export reads all topics with the default topic's pattern": [
    'src/pod-logs/export/saved-log.ts',
    'this.#topics.named(topic)?.settings ?? ',
    '',
    table,
  ],
});
