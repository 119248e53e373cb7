// Looks for a text in stored bytes, however they are compressed, and requests an erasure as the leader does.
import { globSync, readFileSync, statSync } from 'node:fs';
import { constants, gunzipSync, zstdDecompressSync } from 'node:zlib';
import { batchSizeAt, FIELD } from '../../src/common/batch/batch.ts';
import {
  batchesOf,
  encodeBatch,
  isCompressed,
  plainBatch,
  topicOf,
  unmerged,
} from '../../src/common/batch/index.ts';
import { Eraser } from '../../src/logger/erasure.ts';
import { decodePack, INTERNAL_TOPIC } from '../../src/storage/log/index.ts';

const FRAMES = [
  ['28b52ffd', (bytes) => zstdDecompressSync(bytes)],
  ['1f8b08', (bytes) => gunzipSync(bytes, { finishFlush: constants.Z_SYNC_FLUSH })],
] as const;

/** The content of every frame of zstd or gzip, wherever it begins. So the formats of index and Parquet files need no parser. */
function* framesIn(bytes: Buffer): Generator<Buffer> {
  for (const [magic, decompress] of FRAMES)
    for (let at = bytes.indexOf(magic, 0, 'hex'); at >= 0; at = bytes.indexOf(magic, at + 1, 'hex'))
      try {
        yield decompress(bytes.subarray(at));
      } catch {
        // The magic number was chance.
      }
}

export const plain = (batch: Buffer) => (isCompressed(batch) ? plainBatch(batch) : batch);

const isBatchAt = (bytes: Buffer, at: number): boolean =>
  bytes[at + FIELD.magic] === 2 &&
  bytes.readUInt32BE(at) === 0 &&
  at + batchSizeAt(bytes, at) <= bytes.length;

/** The batches with which the bytes begin, out of their packs and merged batches, and without any of Kafka's codecs. */
async function* plainBatchesIn(bytes: Buffer): AsyncGenerator<Buffer> {
  for (let at = 0; isBatchAt(bytes, at); at += batchSizeAt(bytes, at)) {
    const batch = bytes.subarray(at, at + batchSizeAt(bytes, at));
    const stored = (topicOf(batch) === INTERNAL_TOPIC && decodePack(batch)?.batches) || batch;
    for (const one of batchesOf(await unmerged(stored))) yield await plain(one.bytes);
  }
}

/** The bytes themselves, and all that can be decompressed from them. */
export async function formsOf(bytes: Buffer): Promise<Buffer[]> {
  return [bytes, ...framesIn(bytes), ...(await Array.fromAsync(plainBatchesIn(bytes)))];
}

export async function holds(bytes: Buffer, text: string): Promise<boolean> {
  return (await formsOf(bytes)).some((form) => form.includes(text));
}

/** The names of the entries that have the text. */
export async function holders(entries: Iterable<[string, Buffer]>, text: string): Promise<string[]> {
  const names: string[] = [];
  for (const [name, bytes] of entries) if (await holds(bytes, text)) names.push(name);
  return names;
}

/** A running logger may delete a file meanwhile. */
export function* filesIn(directory: string): Generator<[string, Buffer]> {
  for (const name of globSync('**/*', { cwd: directory }))
    try {
      if (statSync(`${directory}/${name}`).isFile()) yield [name, readFileSync(`${directory}/${name}`)];
    } catch (error) {
      if (!['ENOENT', 'ENOTDIR'].includes(error.code)) throw error;
    }
}

/** The eraser of a leader without followers, for a log of `cleanedLog` or `savedLog`. Its default topic is `default`. */
export const eraserFor = ({ log, appends, cleaner, bucket }, more = {}) =>
  new Eraser({
    context: {
      opened: { log },
      config: { id: 'self', dataDir: more.dataDir },
      health: { warnings: more.warnings ?? [] },
    },
    replicated: {
      get commit() {
        return log.end;
      },
      get catchUp() {
        return more.catchUp ?? 'current';
      },
      role: { kind: more.role ?? 'leader' },
      members: (more.members ?? ['self']).map((id) => ({ id })),
      confirmLeadership: more.confirmLeadership ?? (async () => {}),
    },
    transport: {
      connectedIds: () => more.connected ?? [],
      calls: { serve: more.serve ?? (() => {}), call: more.call },
    },
    service: { topics: { default: { name: 'default', topicId: more.defaultId } } },
    searches: { hasErased: () => more.isIndexErased ?? true },
    storage: { appends, cleaner, bucket },
  });

/** A batch of the default topic. `key=value` is a record, and `key` a tombstone. */
export function keyedBatch(timestampMs: number, ...pairs: string[]): Buffer {
  const records = pairs.map((pair) => {
    const [key, value = null] = pair.split('=').map((text) => Buffer.from(text));
    return { key, value };
  });
  return encodeBatch(records, { timestampMs, producer: null, topic: 0 });
}

export const create = (name: string, id: string, number: number, settings = {}) => ({
  create: { name, id, numbers: [number], settings: Object.entries(settings) },
});
