// A backup: the log as of one offset. It names the tables and, for each partition, the roots of its extents. In the bucket it is
// JSON in gzip, whose CRC guards it: a line for the backup, and one for each partition.
import { gunzipSync, gzipSync } from 'node:zlib';
import { LoggerError, messageOf } from '../errors.ts';
import { remembered } from '../lib/bounded-cache.ts';
import {
  badField,
  type FieldsOf,
  flag,
  isObject,
  listOf,
  nullable,
  object,
  optional,
  text,
  whole,
} from '../lib/shapes.ts';
import { inTurns, type Steps } from '../lib/turns.ts';
import { FORMAT } from '../log/index.ts';
import { VERSION } from '../version.ts';
import { areExtents, type Extent } from './extents.ts';
import { copyKeyOf } from './keys.ts';
import { type Damage, damaged, isDamage, type Store } from './store.ts';

export interface SavedPartition {
  /** The name of its folder. A later topic with the same name has another. */
  readonly id: string;
  readonly topic: string;
  readonly partition: number;
  readonly isDefault: boolean;
  readonly start: number;
  readonly end: number;
  /** They hold each offset from `start` to `end` once, in order. */
  readonly extents: readonly Extent[];
}

/** A committed backup. */
export interface Milestone {
  readonly key: string;
  readonly timeMs: number;
}

export interface Backup extends Milestone {
  readonly version: number;
  /** The first release that reads this version, which an older program cannot know. Missing in version 1. */
  readonly needs?: string | undefined;
  readonly cluster: string;
  /** The backup that this one continues. */
  readonly parent: string | null;
  /** The backup of another log that this log began with. */
  readonly origin: string | null;
  /** With an origin: the log time of this log's first backup. Version 0.3.0 leaves it out. */
  readonly beganMs?: number | undefined;
  /** The folders of that log and of its own origins, each with its URL; null if that is the URL of this backup. */
  readonly sources: Readonly<Record<string, string | null>>;
  /** A few earlier backups of this log, oldest first, from which the sweep chooses the oldest to keep. */
  readonly milestones: readonly Milestone[];
  /** Earlier backups that could not be read, and that extents may refer to: see stand-in.ts. */
  readonly lost?: readonly string[] | undefined;
  /** The log offset of the cut, and the epoch entry there. */
  readonly offset: number;
  readonly epoch: { readonly epoch: number; readonly start: number };
  /** The log's snapshot of topics, settings, groups and producers. */
  readonly tables: Pick<Extent, 'key' | 'at' | 'size' | 'crc'>;
  readonly partitions: readonly SavedPartition[];
}

/** From level 9 on, a backup's version is its format level. Every release refuses an unknown version before it reads anything else. */
const FIRST_RELEASES: ReadonlyMap<number, string> = new Map([[FORMAT.namespaces, '0.6.0']]);

/** Lower levels keep version 1, so that the releases which open them also read their backups. */
export const versionAt = (format: number): Pick<Backup, 'version' | 'needs'> =>
  format < FORMAT.namespaces ? { version: 1 } : { version: format, needs: FIRST_RELEASES.get(format) };

/** A later release has written the backup. That is no damage, so nothing may take an older backup in its place. */
export class NewerBackup extends LoggerError {
  constructor(url: string, { version, needs }: Readonly<Record<string, unknown>>) {
    const release = /^\d{1,9}\.\d{1,9}\.\d{1,9}$/.test(String(needs))
      ? `${needs} or later`
      : 'a later release';
    super('bucket-unavailable', `${url} has version ${version} and needs ${release}, but this is ${VERSION}`);
  }
}

const TEXT_MAX_BYTES = 64 * 1024 * 1024;
const PIECE_BYTES = 64 * 1024;
const MILESTONES_MAX = 1024;
export const LOST_MAX = 64;

const HEAD: FieldsOf<Omit<Backup, 'partitions'>> = {
  version: whole,
  needs: optional(text),
  key: text,
  timeMs: whole,
  cluster: text,
  parent: nullable(text),
  origin: nullable(text),
  beganMs: optional(whole),
  sources: (urls) => isObject(urls) && Object.values(urls).every(nullable(text)),
  milestones: listOf(object({ key: text, timeMs: whole }), MILESTONES_MAX),
  lost: optional(listOf(text, LOST_MAX)),
  offset: whole,
  epoch: object({ epoch: whole, start: whole }),
  tables: object({ key: text, at: whole, size: whole, crc: whole }),
};

const PARTITION: FieldsOf<SavedPartition> = {
  id: text,
  topic: text,
  partition: whole,
  isDefault: flag,
  start: whole,
  end: whole,
  extents: areExtents,
};

const byId = remembered(
  (partitions: Backup['partitions']) => new Map(partitions.map((one) => [one.id, one])),
);

export const partitionIn = ({ partitions }: Backup, id: string): SavedPartition | undefined =>
  byId(partitions).get(id);

export const encodeBackup = ({ partitions, ...head }: Backup): Buffer | Promise<Buffer> =>
  inTurns(writing([{ ...head, partitions: partitions.length }, ...partitions]));

/** Pieces of gzip, one after the other, are gzip too. */
function* writing(values: readonly object[]): Steps<Buffer> {
  const pieces: Buffer[] = [];
  let lines = '';
  for (const value of values) {
    if (lines.length > PIECE_BYTES) {
      pieces.push(gzipSync(lines));
      lines = '';
      yield;
    }
    lines += `${JSON.stringify(value)}\n`;
  }
  return Buffer.concat([...pieces, gzipSync(lines)]);
}

/** Rejects with `bucket-damaged` if both copies are missing or are no backup. `onDamage` is called if only the first is. */
export async function readBackup(
  store: Store,
  key: string,
  onDamage?: (damage: Damage) => void,
): Promise<Backup> {
  try {
    return await decodeBackup(store, key, await store.get(key));
  } catch (error) {
    const copyKey = copyKeyOf(key);
    if (!isDamage(error) || copyKey === null) throw error;
    const copy = await decodeBackup(store, key, await store.get(copyKey)).catch((other: unknown) =>
      Promise.reject(other instanceof NewerBackup ? other : error),
    );
    onDamage?.(error);
    return copy;
  }
}

/** Writes a backup or a progress, unless a reader would refuse it. */
export async function writeBackup(store: Store, backup: Backup): Promise<void> {
  const bytes = await encodeBackup(backup);
  await decodeBackup(store, backup.key, bytes).catch((error: unknown) => {
    throw new Error(`the backup could not be read again: ${messageOf(error)}`);
  });
  const copyKey = copyKeyOf(backup.key);
  if (copyKey !== null) await store.put(copyKey, bytes);
  await store.put(backup.key, bytes);
}

async function decodeBackup(store: Store, key: string, bytes: Buffer | null): Promise<Backup> {
  if (bytes === null) throw damaged(store, key, 'is missing');
  let values: unknown[];
  try {
    values = await inTurns(parsing(gunzipSync(bytes, { maxOutputLength: TEXT_MAX_BYTES })));
  } catch {
    throw damaged(store, key, 'is damaged: it is not JSON in gzip with the right CRC');
  }
  const [head, ...partitions] = values;
  if (isNewer(head)) throw new NewerBackup(`${store.url}/${key}`, head);
  const fields = { ...HEAD, partitions: (count: unknown) => count === partitions.length };
  const field = badField(head, fields) ?? partitions.map((one) => badField(one, PARTITION)).find(Boolean);
  if (field) throw damaged(store, key, `is damaged: its field ${field} is invalid`);
  return { ...(head as Backup), partitions: partitions as SavedPartition[] };
}

const isNewer = (head: unknown): head is Record<string, unknown> =>
  isObject(head) && whole(head.version) && head.version > 1 && !FIRST_RELEASES.has(head.version);

/** Stops after the first line of a newer version, whose other lines may have any form. */
function* parsing(lines: Buffer): Steps<unknown[]> {
  const values: unknown[] = [];
  for (let at = 0; at < lines.length && !isNewer(values[0]); ) {
    const end = lines.indexOf('\n', at) + 1 || lines.length;
    values.push(JSON.parse(lines.toString('utf8', at, end)));
    if (Math.floor(end / PIECE_BYTES) > Math.floor(at / PIECE_BYTES)) yield;
    at = end;
  }
  return values;
}
