// The requests that wait on the node's disk, and the read positions. A *batch* is one file with some requests and the positions that
// follow their lines. After a crash, a line is therefore either in a request, which is sent again byte for byte, or it is read again.
//
//   length and CRC of the header | header, as JSON | last request | ... | first request
//
// Truncating the file removes the request that was stored. The header stays until the file `positions` includes its positions.
//
// A *deferred* batch waits for all earlier batches, but the later ones that are not deferred do not wait for it. A topic thus has two
// *channels*, which each send one request at a time. Each has its own sender, because the loggers need a sender's requests in a fixed order.
import { crc32 } from 'node:zlib';
import { messageOf } from '../../common/errors.ts';
import type { Request } from '../shipping/otlp.ts';
import type { Address } from '../shipping/sender.ts';
import type { Position } from './container.ts';
import type { Store } from './store.ts';
import type { RequestId } from './switch/state.ts';

export interface SavedPosition extends Position {
  /** Why its lines are not collected, if they are not. It decides about them if the pod is deleted while no collector runs. */
  readonly withheld?: 'opted-out' | 'unknown' | undefined;
}

/** By the path of a container's log below the logs' directory. Null forgets a container. */
export type Positions = Record<string, SavedPosition | null>;

/** Stored data: what has been taken over from the OpenTelemetry Collector. See switch/import.ts. */
interface Imported {
  /** Of its files, once they are imported completely. */
  readonly version: number | null;
  /** The last request, by topic. */
  readonly requests: Readonly<Record<string, RequestId>>;
}

/** What a batch changes, or all of it in a snapshot. */
interface Changes {
  readonly positions: Positions;
  readonly imported?: Imported | undefined;
}

interface Listed extends Omit<Request, 'body'> {
  readonly bytes: number;
  readonly crc: number;
}

interface Header extends Changes {
  readonly address: Address;
  /** In the order of the file. */
  readonly requests: readonly Listed[];
}

interface Snapshot extends Changes {
  /** It includes the positions of all batches up to this one. */
  readonly through: number;
}

interface Batch {
  readonly number: number;
  readonly address: Address;
  requests: Listed[];
  sizeBytes: number;
}

const VERSION = 1;
const SNAPSHOT = 'positions';
const PREFIX_BYTES = 8;
/** A snapshot of thousands of positions is too large to write with each batch. */
const BATCHES_PER_SNAPSHOT = 100;
/** Each request counts as at least one block of the disk, which also bounds the number of files. */
const REQUEST_MIN_BYTES = 4096;

const DEFERRED = '#deferred';

export const deferred = ({ topic, sender }: Address): Address => ({ topic, sender: sender + DEFERRED });
const isDeferred = ({ sender }: Address): boolean => sender.endsWith(DEFERRED);
const nameOf = (number: number): string => `${String(number).padStart(12, '0')}.batch`;
const weightOf = (requests: readonly Listed[]): number =>
  requests.reduce((sum, { plainBytes }) => sum + Math.max(plainBytes, REQUEST_MIN_BYTES), 0);

function framed(header: Header | Snapshot): Buffer {
  const json = Buffer.from(JSON.stringify({ version: VERSION, ...header }));
  const prefix = Buffer.alloc(PREFIX_BYTES);
  prefix.writeUInt32LE(json.length, 0);
  prefix.writeUInt32LE(crc32(json), 4);
  return Buffer.concat([prefix, json]);
}

class Damaged extends Error {}

/** The batches of one topic, oldest first. */
interface Lane {
  readonly batches: Batch[];
  readonly deferred: Batch[];
  bytes: number;
}

export class Queue {
  /** As they are on the disk. */
  readonly positions = new Map<string, SavedPosition>();
  imported: Imported = { version: null, requests: {} };
  readonly #store: Store;
  readonly #onDamage: (problem: string) => void;
  /** By the header Dlog-Topic. */
  readonly #lanes = new Map<string, Lane>();
  /** Batches without requests, which the next snapshot makes unnecessary. */
  #finished: number[] = [];
  #last = 0;
  #through = 0;

  /** Throws the errors of the disk. A damaged file is reported and skipped. */
  constructor(store: Store, onDamage: (problem: string) => void) {
    this.#store = store;
    this.#onDamage = onDamage;
    const names = store.names().sort();
    const snapshot = names.includes(SNAPSHOT) ? this.#readHeader<Snapshot>(SNAPSHOT)?.header : undefined;
    this.#apply(snapshot ?? { positions: {} });
    this.#through = snapshot?.through ?? 0;
    this.#last = this.#through;
    const numbers = names
      .filter((name) => /^\d{12}\.batch$/.test(name))
      .map((name) => Number.parseInt(name, 10));
    this.#keepOrder(numbers.flatMap((number) => this.#recover(number) ?? []));
  }

  /** The topics that have had requests, also those that are no longer configured. */
  get topics(): string[] {
    return [...this.#lanes.keys()];
  }

  /** Before compression. */
  bytesOf(topic: string): number {
    return this.#lanes.get(topic)?.bytes ?? 0;
  }

  batchesOf(topic: string): number {
    return (this.#lanes.get(topic)?.batches.length ?? 0) + this.deferredOf(topic);
  }

  deferredOf(topic: string): number {
    return this.#lanes.get(topic)?.deferred.length ?? 0;
  }

  /** The channels of a topic that have a request to send. The name of the ordinary one is the topic's. */
  channelsOf(topic: string): string[] {
    return [topic, topic + DEFERRED].filter((channel) => this.hasNext(channel));
  }

  hasNext(channel: string): boolean {
    return this.#sendable(channel).length > 0;
  }

  /** The number of the latest batch. */
  get last(): number {
    return this.#last;
  }

  /** If it throws, the batch may be on the disk or not. The next call replaces it. */
  add(address: Address, requests: readonly Request[], positions: Positions, imported?: Imported): void {
    const batch: Batch = { number: this.#last + 1, address, requests: [], sizeBytes: 0 };
    this.#write(batch, { positions, imported }, requests);
    this.#apply({ positions, imported });
    this.#enter(batch);
  }

  /** The request of a channel that is to be sent next. */
  next(channel: string): { address: Address; request: Request } | null {
    for (;;) {
      const [batch] = this.#sendable(channel);
      const listed = batch?.requests.at(-1);
      if (batch === undefined || listed === undefined) return null;
      const body = this.#store.read(nameOf(batch.number), batch.sizeBytes - listed.bytes, listed.bytes);
      if (crc32(body) === listed.crc)
        return {
          address: batch.address,
          request: { body, plainBytes: listed.plainBytes, count: listed.count },
        };
      this.settle(channel, []);
      this.#onDamage(`${nameOf(batch.number)} is damaged, and ${listed.count} records are lost`);
    }
  }

  /**
   * Replaces the channel's next request by `sequel`, which is usually empty. The next request may be sent only after this has succeeded,
   * because the loggers recognize the retry of only a sender's last request.
   */
  settle(channel: string, sequel: readonly Request[]): void {
    const batches = this.#sendable(channel);
    const [batch] = batches;
    const lane = batch && this.#lanes.get(batch.address.topic);
    const settled = batch?.requests.at(-1);
    if (lane === undefined || batch === undefined || settled === undefined) return;
    const before = weightOf(batch.requests);
    if (sequel.length > 0) this.#rewrite(batch, sequel);
    else {
      this.#store.truncate(nameOf(batch.number), batch.sizeBytes - settled.bytes);
      batch.sizeBytes -= settled.bytes;
      batch.requests.pop();
    }
    lane.bytes += weightOf(batch.requests) - before;
    if (batch.requests.length > 0) return;
    batches.shift();
    this.#finished.push(batch.number);
  }

  /** Writes a snapshot if one is due, and removes the batches that it makes unnecessary. */
  tidy(): void {
    if (this.#last - this.#through >= BATCHES_PER_SNAPSHOT) {
      this.#store.write(
        SNAPSHOT,
        framed({
          through: this.#last,
          positions: Object.fromEntries(this.positions),
          imported: this.imported,
        }),
      );
      this.#through = this.#last;
    }
    for (const number of this.#finished) if (number <= this.#through) this.#store.remove(nameOf(number));
    this.#finished = this.#finished.filter((number) => number > this.#through);
  }

  /** The batches of a channel, or none while its first must wait. */
  #sendable(channel: string): Batch[] {
    if (!channel.endsWith(DEFERRED)) return this.#lanes.get(channel)?.batches ?? [];
    const { batches = [], deferred = [] } = this.#lanes.get(channel.slice(0, -DEFERRED.length)) ?? {};
    return (deferred[0]?.number ?? 0) < (batches[0]?.number ?? Infinity) ? deferred : [];
  }

  #write(batch: Batch, { positions, imported }: Changes, requests: readonly Request[]): void {
    const reversed = requests.toReversed();
    const listed = reversed.map(({ body, plainBytes, count }) => ({
      bytes: body.length,
      crc: crc32(body),
      plainBytes,
      count,
    }));
    const header = framed({ address: batch.address, positions, imported, requests: listed });
    const bytes = Buffer.concat([header, ...reversed.map(({ body }) => body)]);
    this.#store.write(nameOf(batch.number), bytes);
    batch.requests = listed;
    batch.sizeBytes = bytes.length;
  }

  /** A failed write may have replaced the file, but the later requests have the same place after its header in both versions. */
  #rewrite(batch: Batch, sequel: readonly Request[]): void {
    const name = nameOf(batch.number);
    const { header, endBytes = 0 } = this.#readHeader<Header>(name) ?? {};
    let offset = endBytes;
    const later = batch.requests.slice(0, -1).map(({ bytes, plainBytes, count }) => {
      offset += bytes;
      return { body: this.#store.read(name, offset - bytes, bytes), plainBytes, count };
    });
    if (later.some(({ body }, at) => crc32(body) !== batch.requests[at]?.crc)) {
      this.#onDamage(`${name} is damaged, and its records are lost`);
      later.length = 0;
    }
    this.#write(batch, header ?? { positions: {} }, [...sequel, ...later.reverse()]);
  }

  /** Returns the header if the batch still has requests. */
  #recover(number: number): Header | undefined {
    const name = nameOf(number);
    const read = this.#readHeader<Header>(name);
    if (read === null) {
      this.#store.remove(name);
      return undefined;
    }
    const { address, requests } = read.header;
    if (number > this.#through) this.#apply(read.header);
    const batch: Batch = { number, address, requests: [], sizeBytes: read.endBytes };
    const fileBytes = this.#store.sizeOf(name);
    // A request that is cut short stays in the list, and fails its checksum.
    for (const request of requests) {
      if (batch.sizeBytes >= fileBytes) break;
      batch.requests.push(request);
      batch.sizeBytes += request.bytes;
    }
    // The former process may have been killed between a truncation and its sync.
    if (batch.requests.length < requests.length) this.#store.truncate(name, fileBytes);
    this.#enter(batch);
    return batch.requests.length > 0 ? read.header : undefined;
  }

  /** A container with deferred lines may have later ones, which must not overtake them. The recovered batches then go by their numbers. */
  #keepOrder(headers: readonly Header[]): void {
    const later = new Set(this.positions.keys());
    for (const { address, positions } of headers.toReversed()) {
      const keys = Object.keys(positions);
      const lane = this.#lanes.get(address.topic);
      if (!isDeferred(address)) for (const key of keys) later.add(key);
      else if (lane?.deferred.length && keys.some((key) => later.has(key))) {
        for (const batch of lane.deferred.splice(0)) lane.batches.push(batch);
        lane.batches.sort((one, other) => one.number - other.number);
      }
    }
  }

  #enter(batch: Batch): void {
    this.#last = Math.max(this.#last, batch.number);
    if (batch.requests.length === 0) {
      this.#finished.push(batch.number);
      return;
    }
    const lane = this.#lanes.get(batch.address.topic) ?? { batches: [], deferred: [], bytes: 0 };
    this.#lanes.set(batch.address.topic, lane);
    (isDeferred(batch.address) ? lane.deferred : lane.batches).push(batch);
    lane.bytes += weightOf(batch.requests);
  }

  #apply({ positions, imported = this.imported }: Changes): void {
    this.imported = imported;
    for (const [key, position] of Object.entries(positions))
      if (position === null) this.positions.delete(key);
      else this.positions.set(key, position);
  }

  #readHeader<T>(name: string): { header: T; endBytes: number } | null {
    try {
      const prefix = this.#store.read(name, 0, PREFIX_BYTES);
      const endBytes = prefix.length < PREFIX_BYTES ? Infinity : PREFIX_BYTES + prefix.readUInt32LE(0);
      if (endBytes > this.#store.sizeOf(name)) throw new Damaged('it is too short');
      const json = this.#store.read(name, PREFIX_BYTES, endBytes - PREFIX_BYTES);
      if (json.length === 0 || crc32(json) !== prefix.readUInt32LE(4))
        throw new Damaged('its checksum is wrong');
      const header = JSON.parse(json.toString());
      if (header.version !== VERSION) throw new Damaged(`it has the unknown version ${header.version}`);
      return { header, endBytes };
    } catch (error) {
      if (!(error instanceof Damaged)) throw error;
      this.#onDamage(`${name} is skipped, so lines may be lost or repeated: ${messageOf(error)}`);
      return null;
    }
  }
}
