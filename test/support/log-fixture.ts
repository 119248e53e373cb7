// A log on a simulated disk, and small batches for it.
import assert from 'node:assert/strict';
import { encodeBatch, type ProducerStamp, stampBatch } from '../../src/common/batch/index.ts';
import { type Log, type OpenedLog, type OpenOptions, openLog } from '../../src/storage/log/index.ts';
import { MemoryDisk, type Operation } from './memory-disk.ts';

export const DIRECTORY = '/data';
/** Larger than what tests append, unless they want segments to roll. */
const SEGMENT_SIZE_BYTES = 64 * 1024;

let uuids = 0;

/** Opens or creates the log of `disk`. An unexpected failure of the log fails the test. */
export function openOn(disk: MemoryDisk, options: Partial<OpenOptions> = {}): Promise<OpenedLog> {
  return openLog({
    disk,
    directory: DIRECTORY,
    randomUuid: () => {
      uuids += 1;
      return `uid-${uuids}`;
    },
    onFatal: (error) => {
      throw error;
    },
    waitForRoom: neverRoom,
    segmentSizeBytes: SEGMENT_SIZE_BYTES,
    recentBytes: 16 * 1024,
    reserveBytes: 0,
    ...options,
  });
}

/** Waits until the log closes. */
export const neverRoom = (signal: AbortSignal): Promise<void> =>
  new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));

/** Above every epoch that tests use: a log with an epoch above its promise is rejected. */
export const PROMISE = {
  promisedEpoch: 1000,
  promisedIncarnation: 'promised',
  members: [],
  membersVersion: { epoch: 0, revision: 0 },
};

/** A new log in epoch 1, on its own disk. */
export async function freshLog(
  options: Partial<OpenOptions> = {},
  capacityBytes = Number.POSITIVE_INFINITY,
): Promise<OpenedLog & { readonly disk: MemoryDisk }> {
  const disk = new MemoryDisk();
  disk.capacityBytes = capacityBytes;
  const opened = await openOn(disk, options);
  await opened.state.save(PROMISE);
  await opened.log.addEpoch({ epoch: 1, start: 0 });
  return { ...opened, disk };
}

export interface BatchOptions {
  readonly values?: readonly string[];
  readonly timestampMs?: number;
  readonly producer?: ProducerStamp | null;
  readonly epoch?: number;
  /** The number of a topic. */
  readonly topic?: number;
}

/** A batch that continues `log`. */
export function nextBatch(log: Log, options: BatchOptions = {}): Buffer {
  const { values = ['value'], timestampMs = log.lastTimestampMs + 1, producer = null, topic = 0 } = options;
  const batch = encodeBatch(
    values.map((value) => ({ value: Buffer.from(value) })),
    { timestampMs, producer, topic },
  );
  stampBatch(batch, log.end, options.epoch ?? log.position.epoch);
  return batch;
}

/** Appends batches of one record each without syncing, and returns them. */
export function appendMany(log: Log, count: number, sizeBytes = 10): Buffer[] {
  const batches: Buffer[] = [];
  for (let index = 0; index < count; index += 1) {
    const batch = nextBatch(log, { values: [`${log.end} `.padEnd(sizeBytes, '.')] });
    log.append([batch]);
    batches.push(batch);
  }
  return batches;
}

/** Reads all bytes of the log from `from` on, like a follower that is catching up. */
export async function readAll(log: Log, from = log.first): Promise<Buffer> {
  const parts: Buffer[] = [];
  let bytes = 0;
  for (let offset = from; offset < log.end;) {
    const read = await log.read(offset, { maxBytes: 4096, below: log.end });
    for (const buffer of read) {
      parts.push(buffer);
      bytes += buffer.length;
      offset = endOf(buffer);
    }
    if (read.length === 0) throw new Error(`nothing at ${offset} after ${bytes} bytes`);
  }
  return Buffer.concat(parts);
}

/** Like assert.deepEqual for two buffers, but fast for large ones. */
export function assertBytes(actual: Buffer | readonly Buffer[], expected: Buffer | readonly Buffer[]): void {
  const [one, other] = [actual, expected].map((bytes) =>
    Buffer.isBuffer(bytes) ? bytes : Buffer.concat(bytes),
  );
  assert.ok(one && other);
  assert.equal(one.length, other.length, 'bytes in all');
  if (one.equals(other)) return;
  const at = one.findIndex((byte, index) => byte !== other[index]);
  assert.fail(`they differ from byte ${at} on`);
}

/** Offset after the last batch in a buffer of whole batches. */
function endOf(buffer: Buffer): number {
  let end = 0;
  for (let at = 0; at < buffer.length; at += buffer.readInt32BE(at + 8) + 12)
    end = Number(buffer.readBigInt64BE(at)) + buffer.readInt32BE(at + 23) + 1;
  return end;
}

export interface Held {
  /** Resolves when the operation has started. */
  readonly arrived: Promise<void>;
  /** Lets it continue. */
  release(): void;
  /** Makes it fail without any effect. */
  fail(code: string): void;
}

const matches = (operation: Operation, kind: Operation['kind'], pathEnd: string): boolean =>
  operation.kind === kind && operation.path.endsWith(pathEnd);

/** Holds the next operation of this kind on a file whose path ends with `pathEnd`. */
export function hold(disk: MemoryDisk, kind: Operation['kind'], pathEnd = ''): Held {
  const arrival = Promise.withResolvers<void>();
  const leave = Promise.withResolvers<void>();
  const hook = (operation: Operation): Promise<void> | void => {
    if (!matches(operation, kind, pathEnd)) return;
    disk.hooks.delete(hook);
    arrival.resolve();
    return leave.promise;
  };
  disk.hooks.add(hook);
  return {
    arrived: arrival.promise,
    release: () => leave.resolve(),
    fail: (code) => leave.reject(failure(code)),
  };
}

/**
 * Makes all operations of this kind fail on files whose path ends with `pathEnd`. Returns a function that stops this.
 */
export function failAll(disk: MemoryDisk, code: string, kind: Operation['kind'], pathEnd = ''): () => void {
  const hook = (operation: Operation): void => {
    if (matches(operation, kind, pathEnd)) throw failure(code);
  };
  disk.hooks.add(hook);
  return () => disk.hooks.delete(hook);
}

const failure = (code: string): Error => Object.assign(new Error(`${code}: made to fail`), { code });

/** Counts the operations of a kind from now on. */
export function count(disk: MemoryDisk, kind: Operation['kind'], pathEnd = ''): () => number {
  let times = 0;
  disk.hooks.add((operation) => {
    if (matches(operation, kind, pathEnd)) times += 1;
  });
  return () => times;
}

/** Waits until everything that needs no outside event has happened. The simulated disk only uses microtasks. */
export const settle = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** Resolves with true if `work` completed, false if the machine stopped first (see MemoryDisk.stopAt). */
export async function endsBeforeStop(disk: MemoryDisk, work: Promise<unknown>): Promise<boolean> {
  let ended = false;
  const end = work.then(() => {
    ended = true;
  });
  while (!ended && !disk.stopped) await Promise.race([end, settle()]);
  return ended;
}

/** From now on new partitions get numbers from `lowest` on, which is above 511. */
export function useWideNumbers({ tables }: Pick<Log, 'tables'>, lowest = 512): void {
  const freeNumbers = tables.freeNumbers.bind(tables);
  tables.freeNumbers = (count) =>
    freeNumbers(lowest + count)
      ?.filter((number) => number >= lowest)
      .slice(0, count) ?? null;
}
