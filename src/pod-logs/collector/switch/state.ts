// Stored data: the OpenTelemetry Collector 0.165 stores a receiver's positions (pkg/stanza/fileconsumer/internal/checkpoint) and an
// exporter's queue (exporterhelper/internal/queue). Everything here throws if the state is damaged or has another format.
import { crc32 } from 'node:zlib';
import protobuf from 'protobufjs/minimal.js';
import { decodeEntries, type Entry, fieldsOf, isPlainText, tag } from '../../shipping/otlp.ts';
import type { Bolt } from './bolt.ts';

const VARINT = 0;
const FIXED64 = 1;
const KNOWN_FILES = { key: 'file_input.knownFiles', file: tag(1) };
const FILE = {
  fingerprint: tag(1),
  offset: tag(2, VARINT),
  attributes: tag(4),
  type: tag(8),
};
const QUEUE = { key: 'qmv0', readIndex: tag(3, FIXED64), writeIndex: tag(4, FIXED64), dispatched: tag(5) };
/** A queued request begins with the version of its format. */
const REQUEST = { start: Buffer.from([0x0d, 1, 0, 0, 0]), logs: tag(3) };

/** How far a receiver has read one log file. */
export interface KnownFile {
  /** The path of its container's log below the logs' directory. */
  readonly key: string;
  /** They identify the file, also after it is compressed. */
  readonly firstBytes: Buffer;
  /** Infinity for a compressed file that has been read, since that is read only as a whole. */
  readonly offset: number;
}

const bufferOf = (bytes: Uint8Array = new Uint8Array()): Buffer =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);

function numberIn(message: Uint8Array, field: number): number {
  const [bytes] = fieldsOf(message, field);
  if (bytes === undefined) return 0;
  const reader = protobuf.Reader.create(bytes);
  const number = protobuf.util.LongBits.from(
    (field & 7) === VARINT ? reader.uint64() : reader.fixed64(),
  ).toNumber(true);
  if (!Number.isSafeInteger(number)) throw new Error('a number is too large');
  return number;
}

export function knownFilesIn(receiver: Bolt): KnownFile[] {
  const list = receiver.get(KNOWN_FILES.key);
  // The Collector has stopped before its first poll.
  if (list === null && receiver.isEmpty) return [];
  if (list === null || (list.length > 0 && list[0] !== KNOWN_FILES.file))
    throw new Error('its positions have an unknown format');
  return fieldsOf(list, KNOWN_FILES.file).map((file) => {
    const path = JSON.parse(bufferOf(fieldsOf(file, FILE.attributes)[0]).toString())['log.file.path'];
    const offset = numberIn(file, FILE.offset);
    const isCompressed = fieldsOf(file, FILE.type).length > 0;
    return {
      key: path
        .split('/')
        .slice(-3)
        .join('/')
        .replace(/\.\d{8}-\d{6}(\.gz)?$/, ''),
      firstBytes: bufferOf(fieldsOf(fieldsOf(file, FILE.fingerprint)[0], tag(1))[0]),
      offset: isCompressed && offset > 0 ? Infinity : offset,
    };
  });
}

/** Names a queued request. The index alone does not, because the Collector counts from 0 again when it replaces a damaged file. */
export interface RequestId {
  readonly index: number;
  readonly crc: number;
}

export interface QueuedRequest {
  readonly id: RequestId;
  readonly sizeBytes: number;
  readonly entries: readonly Entry[];
}

/** The queued requests, oldest first. If the queue still has the request `after`, it begins with the next one. */
export function* requestsIn(exporter: Bolt, after: RequestId | undefined): Generator<QueuedRequest> {
  const known = after && exporter.get(String(after.index));
  const from = known && crc32(known) === after.crc ? after.index + 1 : 0;
  for (const index of indexesIn(exporter, from)) {
    const request = exporter.get(String(index));
    if (request === null) throw new Error('a queued request is missing');
    const [logs] = request.subarray(0, REQUEST.start.length).equals(REQUEST.start)
      ? fieldsOf(request, REQUEST.logs)
      : [];
    if (logs === undefined || !isPlainText(logs)) throw new Error('a queued request has an unknown format');
    yield { id: { index, crc: crc32(request) }, sizeBytes: request.length, entries: decodeEntries(logs) };
  }
}

/** Those of the requests that were being sent, and then of those that wait. */
function* indexesIn(exporter: Bolt, from: number): Generator<number> {
  const metadata = exporter.get(QUEUE.key);
  if (metadata === null && exporter.isEmpty) return;
  if (metadata === null) throw new Error('its queue has an unknown format');
  const readIndex = numberIn(metadata, QUEUE.readIndex);
  const writeIndex = numberIn(metadata, QUEUE.writeIndex);
  if (readIndex > writeIndex || exporter.get(String(writeIndex)) !== null)
    throw new Error('its queue has wrong bounds');
  const packed = bufferOf(fieldsOf(metadata, QUEUE.dispatched)[0]);
  const dispatched = Array.from({ length: packed.length / 8 }, (_, at) =>
    Number(packed.readBigUInt64LE(8 * at)),
  );
  // At its start, the Collector moves these to the end of the queue before it updates the list.
  for (const index of new Set(dispatched.sort((one, other) => one - other)))
    if (index >= from && index < readIndex && exporter.get(String(index)) !== null) yield index;
  for (let index = Math.max(from, readIndex); index < writeIndex; index += 1) yield index;
}
