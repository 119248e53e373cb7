// The files of a table. Each holds one range of one partition's offsets, appears whole, and has the range in its name. A listing
// therefore shows what is done, and no checkpoint can disagree with it.
import { crc32 } from 'node:zlib';
import type { OffsetSpan as Span } from '../../storage/log/index.ts';

/**
 * Workers divide a partition by stripes of this many offsets, and no file crosses one. Stripes do not depend on the backup, so workers
 * agree on them although they start at different times.
 */
export const STRIPE_OFFSETS = 2 ** 17;

export interface TableFile extends Span {
  readonly topic: string;
  /** The day of its records' log time, in UTC. */
  readonly date: string;
  readonly release: string;
  /** The log's folder in the bucket. Releases in different clusters may have the same name, but not the same folder. */
  readonly log: string;
  /** Of the partition. A later topic with the same name has another. */
  readonly id: string;
  /** The log offset at which the partition was created. */
  readonly createdAt: number;
  /** The leader deletes the topic once it is empty, as it does with a namespace's. */
  readonly isGenerated: boolean;
  /** An empty file for offsets that have no records any more. Engines skip names that begin with an underscore. */
  readonly isMarker: boolean;
}

export interface Worker {
  readonly index: number;
  readonly count: number;
}

const KEY =
  /^topic=([\w.-]+)\/date=(\d{4}-\d\d-\d\d)\/(_?)([a-z\d-]+)\.(log-[\da-f-]+)\.([\w-]+)\.(\d{1,15})(g?)\.(\d{1,15})-(\d{1,15})\.\w+$/;

export const dateOf = (timeMs: number): string => new Date(timeMs).toISOString().slice(0, 10);

export function keyOf(file: TableFile): string {
  const { topic, date, release, log, id, createdAt, isGenerated, from, to, isMarker } = file;
  const name = `${release}.${log}.${id}.${createdAt}${isGenerated ? 'g' : ''}.${from}-${to}`;
  return `topic=${topic}/date=${date}/${isMarker ? `_${name}.empty` : `${name}.parquet`}`;
}

/** Null if an export did not write this file. */
export function fileAt(key: string): TableFile | null {
  const [, topic = '', date = '', marker, release = '', log = '', id = '', createdAt, generated, from, to] =
    KEY.exec(key) ?? [];
  const numbers = { createdAt: Number(createdAt), from: Number(from), to: Number(to) };
  const file = { topic, date, release, log, id, ...numbers, isGenerated: !!generated, isMarker: !!marker };
  return file.from < file.to && keyOf(file) === key ? file : null;
}

/** Whether this worker writes and removes the files that begin at this offset of a partition. */
export const owns = ({ index, count }: Worker, id: string, offset: number): boolean =>
  (crc32(id) + Math.floor(offset / STRIPE_OFFSETS)) % count === index;

/** The parts of a span that no file covers, each within one stripe. */
export function* gapsIn(files: readonly Span[], span: Span): Generator<Span, void, void> {
  let { from } = span;
  for (const file of [...files.toSorted((one, other) => one.from - other.from), { from: span.to, to: 0 }]) {
    for (const end = Math.min(file.from, span.to); from < end;) {
      const to = Math.min(end, (Math.floor(from / STRIPE_OFFSETS) + 1) * STRIPE_OFFSETS);
      yield { from, to };
      from = to;
    }
    from = Math.max(from, file.to);
  }
}

/**
 * The files of a partition that repeat records of others. They come from simultaneous runs with different backups, or from an upload that
 * arrived after its run was killed. The files that reach furthest stay.
 */
export function duplicatesIn(files: readonly TableFile[]): TableFile[] {
  const lastFirst = files
    .filter(({ isMarker }) => !isMarker)
    .sort((one, other) => other.to - one.to || one.from - other.from || (keyOf(one) < keyOf(other) ? -1 : 1));
  const duplicates: TableFile[] = [];
  let keptFrom = Infinity;
  for (const file of lastFirst) {
    if (file.to > keptFrom) duplicates.push(file);
    else keptFrom = file.from;
  }
  return duplicates;
}
