// Replaces the hourly files of a finished day by few large ones, which it writes from the bucket's records. A merged file is complete before
// its parts are removed. If a run is killed in between, the next one removes them as duplicates.
import { crc32 } from 'node:zlib';
import { runsOf, type SavedPartition } from '../../storage/bucket/index.ts';
import type { OffsetSpan as Span } from '../../storage/log/index.ts';
import { dateOf, STRIPE_OFFSETS, type TableFile, type Worker } from './files.ts';
import type { Place } from './folder.ts';
import { Rows } from './rows.ts';
import type { SavedLog } from './saved-log.ts';

/** Has an empty file for each worker of a log, with the first day that it has not merged. */
const PROGRESS = '_merged/';

interface MergeParts {
  readonly log: SavedLog;
  readonly place: Place;
  readonly worker: Worker;
  readonly topics: readonly string[];
  /** Yields the files that this worker may replace. */
  readonly files: () => AsyncIterable<readonly [SavedPartition, readonly TableFile[]]>;
  /** Writes one file for these offsets. */
  readonly write: (partition: SavedPartition, span: Span) => Promise<unknown>;
  readonly remove: (file: TableFile) => Promise<void>;
  /** Throws any error that is no damage. */
  readonly noteDamage: (error: unknown) => void;
}

export async function mergeDays(parts: MergeParts): Promise<void> {
  const { log, place, worker, topics } = parts;
  const prefix = `${log.folder}.${worker.index}-of-${worker.count}.${crc32(topics.join())}.`;
  const marks: string[] = [];
  for await (const name of place.list(PROGRESS)) if (name.startsWith(prefix)) marks.push(name);
  const [since, until] = [marks.sort().at(-1)?.slice(prefix.length) ?? '', dateOf(log.backup.timeMs)];
  if (since >= until) return;
  let isComplete = true;
  for await (const [partition, files] of parts.files()) {
    const isDue = ({ isMarker, date, from }: TableFile): boolean =>
      !isMarker && date >= since && date < until && from >= partition.start;
    for (const run of runsIn(files.filter(isDue)))
      await merge(parts, partition, run).catch((error) => {
        parts.noteDamage(error);
        isComplete = false;
      });
  }
  // Without a new mark, a run after the repair merges the rest.
  if (!isComplete) return;
  await place.put(PROGRESS + prefix + until, Buffer.alloc(0));
  for (const name of marks) await place.remove(PROGRESS + name);
}

/** Files that follow each other within one day and stripe. */
const runsIn = (files: readonly TableFile[]): TableFile[][] =>
  runsOf(
    files.toSorted((one, other) => one.from - other.from),
    ([first], { date, from }) => first?.date === date && from % STRIPE_OFFSETS !== 0,
  );

async function merge(given: MergeParts, partition: SavedPartition, run: TableFile[]): Promise<void> {
  const { log, write, remove } = given;
  for (let left = run; left.length > 1;) {
    const { from } = left[0] as TableFile;
    using rows = new Rows();
    const end = await rows.read(log, partition, { from, to: (left.at(-1) as TableFile).to });
    // The table keeps the versions that compaction has removed from the bucket.
    if (rows.count < end - from) break;
    const parts = left.filter(({ to }) => to <= end);
    left = left.slice(Math.max(1, parts.length));
    if (parts.length < 2) continue;
    rows[Symbol.dispose]();
    await write(partition, { from, to: (parts.at(-1) as TableFile).to });
    for (const file of parts) await remove(file);
  }
}
