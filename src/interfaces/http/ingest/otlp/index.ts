// Turns an ExportLogsServiceRequest into records, one for each log record: JSON, or a compact line (common/batch/lines.ts).
import { LABEL_MAX_BYTES, LINE_TIME_MIN_MS, type Line } from '../../../../common/batch/index.ts';
import { LoggerError } from '../../../../common/errors.ts';
import { BoundedCache } from '../../../../common/lib/bounded-cache.ts';
import type { Steps } from '../../../../common/lib/turns.ts';
import { BODY_MAX_BYTES, REMOTE_NODES_MAX } from '../../../../common/limits.ts';
import { lineBytesOf } from '../batches.ts';
import type { Destination, Router } from '../destinations.ts';
import type { TimedText } from '../repeats/signature.ts';
import {
  type Encoded,
  FIELDS_MAX,
  Malformed,
  type OtlpEncoding,
  type SplitRecord,
  type Visitor,
} from './encoding.ts';
import type { Int64, LogRecord } from './messages.ts';
import {
  fieldsHeaderOf,
  type Origin,
  originOf,
  RecordWriter,
  resourceHeaderOf,
  scopeOf,
  textIn,
} from './record.ts';
import { inCluster, nodeIn } from './remote.ts';

export { JSON_ENCODING } from './json.ts';
export { PROTOBUF_ENCODING } from './protobuf.ts';

/** Each record repeats its resource and scope, so a small request could otherwise become gigabytes. */
const RECORDS_MAX_BYTES = BODY_MAX_BYTES;
/** Counts towards that size for each message, so that millions of empty ones are refused too. */
const MESSAGE_BYTES = 64;
/** A line may repeat large labels, so a step is bounded by what it writes too. */
const STEP_BYTES = 16 * 1024;

// By fingerprint. Each request of a collector repeats the resources of its pods, which are most of its fields.
const MiB = 1024 * 1024;
const origins = new BoundedCache<Origin>(8 * MiB);
const scopes = new BoundedCache<Buffer>(MiB / 4);
/** The header `otlp.fields`. */
const knownFields = new BoundedCache<Buffer>(MiB / 4);
/** What a cached buffer takes besides its bytes, roughly. */
const BUFFER_BYTES = 200;

/**
 * Adds the records to their destinations, and returns how many were rejected for their size. `cluster` replaces the cluster that they
 * name. Throws invalid-request or body-too-large.
 */
export function* readLogs(
  encoding: OtlpEncoding,
  body: Buffer,
  router: Router,
  cluster?: string,
): Steps<number> {
  if (body.length === 0) return 0;
  const logs = new Logs(router, cluster);
  yield* eachResource(encoding, body, router.main.recordBytes, (item) => logs.addResource(item));
  return logs.rejected;
}

/** Reads a remote cluster's list of its nodes. Throws invalid-request. */
export function* readNodes(encoding: OtlpEncoding, body: Buffer, maxBytes: number): Steps<string[]> {
  const nodes: string[] = [];
  let count = 0;
  yield* eachResource(encoding, body, maxBytes, function* (item) {
    count += 1;
    if (count > REMOTE_NODES_MAX)
      throw new LoggerError('invalid-request', `a cluster may list up to ${REMOTE_NODES_MAX} nodes`);
    const node = nodeIn(yield* item.decode('ResourceLogs'));
    if (node !== null) nodes.push(node);
    yield;
  });
  return nodes;
}

function* eachResource(encoding: OtlpEncoding, body: Buffer, maxBytes: number, visit: Visitor): Steps<void> {
  try {
    const request = yield* encoding.open(body, maxBytes);
    yield* request.each('ExportLogsServiceRequest', visit);
  } catch (cause) {
    if (!(cause instanceof Malformed)) throw cause;
    throw new LoggerError('invalid-request', `the body is not an OTLP request with logs: ${cause.message}`, {
      cause,
    });
  }
}

/** What the records of one scope share. */
interface Shared {
  readonly destination: Destination;
  readonly origin: Origin;
  readonly scope: Buffer;
  /** The header `otlp.resource`. Null until a line needs it. */
  header: Buffer | null;
}

const takesLines = ({ destination, origin, scope }: Shared): boolean =>
  destination.takesLines && origin.header.length + scope.length <= LABEL_MAX_BYTES;

const isCompared = ({ destination }: Shared): boolean => destination.repeats?.compares === true;

const isSet = (time: Int64 | undefined): time is Int64 => Boolean(time) && !time?.isZero?.();

function timedTextOf(text: string, time: Int64 | undefined): TimedText {
  const digits = time?.toString() ?? '0';
  return { timeMs: Number(digits.slice(0, -6)), nanos: Number(digits.slice(-6)), value: Buffer.from(text) };
}

function lineTextOf({ body, timeUnixNano }: LogRecord): TimedText | null {
  const text = textIn(body);
  return text?.isWellFormed() ? timedTextOf(text, timeUnixNano) : null;
}

const isLine = (text: TimedText | null): text is TimedText =>
  text !== null && text.timeMs >= LINE_TIME_MIN_MS && text.timeMs < 10 * LINE_TIME_MIN_MS;

/** The same resource gives another origin for each remote cluster. No fingerprint has a character beyond Latin-1. */
const originKeyOf = (fingerprint: string | null, cluster: string | undefined): string | null =>
  fingerprint === null || cluster === undefined ? fingerprint : `${cluster}\u0100${fingerprint}`;

function* decodeOrigin(item: Encoded, fingerprint: string | null, cluster?: string): Steps<Origin | null> {
  const fields = yield* item.decode('ResourceLogs');
  const origin = fields && originOf(cluster === undefined ? fields : inCluster(fields, cluster));
  yield;
  if (origin === null || fingerprint === null) return origin;
  return origins.set(fingerprint, origin, 4 * BUFFER_BYTES + fingerprint.length + 2 * origin.header.length);
}

function* decodeScope(item: Encoded, fingerprint: string | null): Steps<Buffer | null> {
  const fields = yield* item.decode('ScopeLogs');
  const scope = fields && scopeOf(fields);
  yield;
  if (scope === null || fingerprint === null) return scope;
  return scopes.set(fingerprint, scope, BUFFER_BYTES + fingerprint.length + scope.length);
}

class Logs {
  rejected = 0;
  readonly #router: Router;
  readonly #cluster: string | undefined;
  readonly #writer = new RecordWriter();
  #sizeBytes = 0;
  #stepEndBytes = STEP_BYTES;
  /** Of the current log record in the request. */
  #index = -1;

  constructor(router: Router, cluster: string | undefined) {
    this.#cluster = cluster;
    this.#router = router;
  }

  *addResource(item: Encoded): Steps<void> {
    const fingerprint = originKeyOf(item.fingerprint?.('ResourceLogs') ?? null, this.#cluster);
    const origin =
      (fingerprint !== null && origins.get(fingerprint)) ||
      (yield* decodeOrigin(item, fingerprint, this.#cluster));
    const destination = yield* this.#router.of(origin?.namespace ?? '');
    this.#count(0);
    if (this.#endsStep()) yield;
    if (origin?.isHeartbeat) return;
    yield* item.each('ResourceLogs', (scope) => this.#addScope(scope, origin, destination));
  }

  *#addScope(item: Encoded, origin: Origin | null, destination: Destination): Steps<void> {
    const fingerprint = item.fingerprint?.('ScopeLogs') ?? null;
    const scope =
      (fingerprint !== null && scopes.get(fingerprint)) || (yield* decodeScope(item, fingerprint));
    const fits =
      origin !== null && scope !== null && origin.resource.length + scope.length <= destination.recordBytes;
    const shared = fits
      ? { destination, origin, scope, header: scope.length === 0 ? origin.header : null }
      : null;
    this.#count(0);
    if (this.#endsStep()) yield;
    yield* item.each('ScopeLogs', (record) => this.#addRecord(record, shared));
  }

  #addRecord(item: Encoded, shared: Shared | null): Steps<void> | null {
    this.#index += 1;
    const split = (shared !== null && takesLines(shared) && item.split?.()) || null;
    const known = split && shared && knownFields.get(split.fingerprint);
    if (shared === null || !known || !isLine(split)) return this.#decodeRecord(item, split, shared);
    if (this.#mustWait(split, shared) || this.#endsStep()) return this.#addInNextStep(split, known, shared);
    this.#addLine(split, known, shared);
    return null;
  }

  #endsStep(): boolean {
    if (this.#sizeBytes < this.#stepEndBytes) return false;
    this.#stepEndBytes = this.#sizeBytes + STEP_BYTES;
    return true;
  }

  *#addInNextStep(text: TimedText, fields: Buffer, shared: Shared): Steps<void> {
    yield;
    this.#addLine(text, fields, shared);
  }

  *#decodeRecord(item: Encoded, split: SplitRecord | null, shared: Shared | null): Steps<void> {
    const record = shared && (yield* item.decode('LogRecord'));
    yield;
    if (shared === null || record === null) this.#reject(0);
    else yield* this.#addDecoded(record, split, shared);
    yield;
  }

  *#addDecoded(record: LogRecord, split: SplitRecord | null, shared: Shared): Steps<void> {
    const text = takesLines(shared) ? (split ?? lineTextOf(record)) : null;
    const header = text && fieldsHeaderOf(record);
    if (isLine(text) && header !== null && header.length <= LABEL_MAX_BYTES) {
      if (split !== null)
        knownFields.set(split.fingerprint, header, BUFFER_BYTES + split.fingerprint.length + header.length);
      if (this.#mustWait(text, shared)) yield;
      return this.#addLine(text, header, shared);
    }
    const time = isSet(record.timeUnixNano) ? record.timeUnixNano : record.observedTimeUnixNano;
    if (!isSet(time)) shared.destination.repeats?.noteUntimed();
    const compared = isSet(time) && isCompared(shared) ? timedTextOf(textIn(record.body) ?? '', time) : null;
    if (compared !== null && this.#mustWait(compared, shared)) yield;
    this.#addJson(record, compared, shared);
  }

  /** True if the step must end before `#isNew`. */
  #mustWait(text: TimedText, shared: Shared): boolean {
    if (!isCompared(shared)) return false;
    this.#router.waiting = shared.destination.repeats?.preparation(text) ?? null;
    return this.#router.waiting !== null;
  }

  /** Only for a record that fits, so that a repeat reports the same rejected records as its first attempt. */
  #isNew(text: TimedText | null, { destination: { repeats }, origin }: Shared): boolean {
    if (repeats === undefined) return true;
    if (text === null || !repeats.compares) return repeats.isNew(this.#index);
    return repeats.isNewLine(this.#index, text, origin.containerCrc);
  }

  #addJson(record: LogRecord, compared: TimedText | null, shared: Shared): void {
    const { sink, recordBytes } = shared.destination;
    const { value, sizeBytes } = this.#writer.write(record, shared.origin, shared.scope, recordBytes);
    if (value === null) this.rejected += 1;
    else if (this.#isNew(compared, shared)) sink.add(value);
    this.#count(sizeBytes);
  }

  #addLine({ timeMs, nanos, value }: TimedText, fields: Buffer, shared: Shared): void {
    const { destination, origin, scope } = shared;
    if (shared.header === null) {
      shared.header = resourceHeaderOf(origin, scope);
      this.#count(shared.header.length);
    }
    const line: Line = { labels: { key: origin.key, resource: shared.header, fields }, timeMs, nanos, value };
    if (lineBytesOf(line) > destination.recordBytes) this.#reject(value.length);
    else this.#count(this.#isNew(line, shared) ? destination.sink.addLine(line) : value.length);
  }

  #reject(sizeBytes: number): void {
    this.rejected += 1;
    this.#count(sizeBytes);
  }

  #count(sizeBytes: number): void {
    this.#sizeBytes += MESSAGE_BYTES + sizeBytes;
    if (this.#sizeBytes > RECORDS_MAX_BYTES)
      throw new LoggerError(
        'body-too-large',
        `the log records have more than ${RECORDS_MAX_BYTES} bytes as JSON`,
        {
          extra: { limitBytes: RECORDS_MAX_BYTES },
        },
      );
  }
}

/** An ExportLogsServiceResponse. */
export function responseOf(encoding: OtlpEncoding, rejected: number, recordBytes: number): Buffer {
  const partialSuccess = {
    rejectedLogRecords: String(rejected),
    errorMessage: `record-too-large: with its resource and scope, a log record may have ${recordBytes} bytes as JSON, ${FIELDS_MAX} fields, and values nested 30 deep`,
  };
  return encoding.encode('ExportLogsServiceResponse', rejected === 0 ? {} : { partialSuccess });
}
