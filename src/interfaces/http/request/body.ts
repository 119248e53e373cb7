// Receives and decodes a request body, within its size limit. Node's request timeout limits how
// long it may take. A client that sent `Expect: 100-continue` gets its 100 here, after all checks of the header fields.
//
// Log collectors send gzip, zstd and deflate (RFC 9110, 8.4); records are stored decoded.
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';
import type { Transform } from 'node:stream';
import {
  constants,
  createGunzip,
  createInflate,
  createInflateRaw,
  createZstdDecompress,
  gunzipSync,
} from 'node:zlib';
import { type ErrorCode, LoggerError, messageOf } from '../../../common/errors.ts';
import { COPIED_AT_ONCE_MAX_BYTES, concatInSteps, free } from '../../../common/lib/buffers.ts';
import { inTurns } from '../../../common/lib/turns.ts';
import { firstFrame } from '../../../common/lib/zstd-frame.ts';
import { queueOf } from '../../../common/memory/queues.ts';
import type { ArrivingTicket } from '../../../storage/operations/index.ts';

export interface BodyLimit {
  readonly bytes: number;
  readonly code: Extract<ErrorCode, 'body-too-large' | 'record-too-large'>;
}

export const tooLarge = ({ bytes, code }: BodyLimit): LoggerError =>
  new LoggerError(code, `the body is larger than ${bytes} bytes`, { extra: { limitBytes: bytes } });

/** Throws if Content-Length is above the limit, before the body is read. */
export function refuseDeclaredSize(request: IncomingMessage, limit: BodyLimit): void {
  if (Number(request.headers['content-length'] ?? 0) > limit.bytes) throw tooLarge(limit);
}

const continued = new WeakSet<IncomingMessage>();

const asksFirst = (request: IncomingMessage): boolean =>
  request.httpVersion === '1.1' && /^100-continue$/i.test(request.headers.expect ?? '');

/** True while the client waits for a `100 Continue` that it did not get. It may then never send the body. */
export const awaitsContinue = (request: IncomingMessage): boolean =>
  asksFirst(request) && !continued.has(request);

/**
 * A connection is still read after the answer 408, so that its client receives that answer. If the process was suspended, the rest of the
 * request may arrive then. It must not be stored, because the client was told so.
 */
const answeredAlready = (): LoggerError =>
  new LoggerError('request-timeout', 'the request did not arrive completely within its time limit');

/**
 * Receives and decodes the whole body. `limit` applies to it both as received and as decoded. `ticket` counts the larger of the two.
 */
export function receiveBody(
  request: IncomingMessage,
  response: ServerResponse,
  limit: BodyLimit,
  ticket?: ArrivingTicket,
): Promise<Buffer> {
  const check = (size: number): void => {
    if (size > limit.bytes) throw tooLarge(limit);
    if (response.closed) throw endedEarly();
  };
  const coding = codingOf(request.headers);
  const received = collect(request, check, ticket);
  if (awaitsContinue(request)) {
    continued.add(request);
    response.writeContinue();
  }
  if (coding === 'identity') return received;
  return received.then((body) => {
    const checkDecoded = (size: number): void => {
      check(size);
      if (size > body.length) ticket?.resize(size);
    };
    return decoding.run(() => {
      const small = coding === 'gzip' ? gunzippedIfSmall(body) : null;
      if (small === null) return decode(body, coding, checkDecoded);
      checkDecoded(small.length);
      return small;
    });
  });
}

/** This much takes about a millisecond. For a collector's usual request, a stream and its threads cost several times the decoding. */
const INLINE_MAX_BYTES = 512 * 1024;
/** A crafted body of tiny blocks takes far longer for each byte. */
const INLINE_GZIP_MAX_BYTES = 128 * 1024;
const GZIP_SIZE_BYTES = 4;

/** Null unless the body is valid, and as small as its last bytes declare. `decode` deals with all others. */
function gunzippedIfSmall(body: Buffer): Buffer | null {
  if (body.length < GZIP_SIZE_BYTES || body.length > INLINE_GZIP_MAX_BYTES) return null;
  const size = body.readUInt32LE(body.length - GZIP_SIZE_BYTES);
  if (size === 0 || size > INLINE_MAX_BYTES) return null;
  // One chunk, outside of Node's pool: see `joined`.
  const options = { info: true, maxOutputLength: size, chunkSize: Math.max(size + 1, Buffer.poolSize / 2) };
  try {
    const { buffer, engine } = gunzipSync(body, options) as unknown as {
      buffer: Buffer;
      engine: { bytesWritten: number };
    };
    return engine.bytesWritten === body.length ? buffer : null;
  } catch {
    return null;
  }
}

const decoding = queueOf('decodeBody');

/** Not 408, after which shippers drop their records. */
const evicted = (): LoggerError =>
  new LoggerError('overloaded', 'the body stalled while other appends needed its memory');

const endedEarly = (): LoggerError =>
  new LoggerError('invalid-request', 'the connection ended before the end of the body');

async function decode(
  body: Buffer,
  coding: Parameters<typeof decoded>[1],
  check: (size: number) => void,
): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let size = 0;
  // The client may have left while the body waited.
  check(size);
  try {
    for await (const chunk of decoded(body, coding)) {
      size += chunk.length;
      check(size);
      chunks.push(chunk);
    }
    // The client may have left since the last chunk.
    check(size);
  } catch (error) {
    // Under overload many large bodies are refused halfway.
    chunks.forEach(free);
    throw error;
  }
  // Not after an error: a thread may still be reading it then.
  free(body);
  return joined(chunks, size);
}

/** `check` is called with the size so far, and may throw. Throws at once if too many appends are pending. */
function collect(
  request: IncomingMessage,
  check: (size: number) => void,
  ticket: ArrivingTicket | undefined,
): Promise<Buffer> {
  const sender = { socket: request.socket, onEvicted: () => fail(evicted()) };
  if (ticket?.receive(0, null, sender) === false) throw ticket.refusal();
  const { promise, resolve, reject } = Promise.withResolvers<Buffer>();
  const declared = request.headers['content-length'];
  const wholeBytes = declared === undefined ? null : Number(declared);
  const pieces = new Pieces();
  let size = 0;
  /** While the body waits for room. */
  let waiting: Promise<unknown> | null = null;
  let isOver = false;
  const stop = (): void => {
    isOver = true;
    request.off('data', onData).off('end', onEnd).off('error', onGone).off('close', onGone);
  };
  const fail = (error: unknown): void => {
    stop();
    pieces.all().forEach(free);
    reject(error);
  };
  const awaitRoom = async (waiter: ArrivingTicket): Promise<void> => {
    request.pause();
    if (!(await waiter.wait(true))) fail(waiter.refusal());
    waiting = null;
    request.resume();
  };
  const onData = (chunk: Buffer): void => {
    size += chunk.length;
    try {
      check(size);
      pieces.add(chunk);
      if (ticket?.receive(size, wholeBytes, sender) === false) waiting = awaitRoom(ticket);
    } catch (error) {
      fail(error);
    }
  };
  const finish = (): void => {
    try {
      if (request.socket.writableEnded) throw answeredAlready();
      if (size !== wholeBytes || size === 0) ticket?.resize(size);
      resolve(joined(pieces.all(), size));
    } catch (error) {
      fail(error);
    }
  };
  const onEnd = (): void => {
    // The request closes after its end, although its client is still there.
    request.off('close', onGone);
    if (waiting !== null) return void waiting.then(() => isOver || onEnd());
    stop();
    finish();
  };
  const onGone = (): void => fail(endedEarly());
  request.on('data', onData).on('end', onEnd).on('error', onGone).on('close', onGone);
  if (request.destroyed) onGone();
  return promise;
}

/** The pieces of a smaller body arrive together, and die young. */
const FREED_BODY_MIN_BYTES = 256 * 1024;
/** Each buffer costs some hundred bytes, and a client may send its body one byte at a time. */
const SMALL_PIECE_BYTES = 1024;
const PAGE_BYTES = 4 * SMALL_PIECE_BYTES;

/** The pieces of a body. Small ones that follow each other are copied together. */
export class Pieces {
  readonly #pieces: Buffer[] = [];
  /** The last piece is the beginning of this page, up to `#filled`. */
  #page: Buffer | null = null;
  #filled = 0;

  add(piece: Buffer): void {
    if (this.#page !== null && this.#filled + piece.length <= PAGE_BYTES) {
      this.#filled += piece.copy(this.#page, this.#filled);
      return;
    }
    this.#closePage();
    if (piece.length >= SMALL_PIECE_BYTES || this.#pieces.length === 0) this.#pieces.push(piece);
    else {
      this.#page = Buffer.allocUnsafeSlow(PAGE_BYTES);
      this.#filled = piece.copy(this.#page);
    }
  }

  all(): readonly Buffer[] {
    this.#closePage();
    return this.#pieces;
  }

  #closePage(): void {
    if (this.#page !== null) this.#pieces.push(this.#page.subarray(0, this.#filled));
    this.#page = null;
  }
}

/**
 * The parser copies each chunk, so a single chunk can be used as it is. Buffer.concat would copy a small body into Node's buffer pool,
 * which also holds the batches of the recent window: each of those would then keep a used body in memory.
 */
function joined(chunks: readonly Buffer[], size: number): Buffer | Promise<Buffer> {
  const [first] = chunks;
  // A view of a larger read buffer would keep all of that buffer in memory.
  const isOwn = chunks.length === 1 && first?.buffer.byteLength === size;
  if (isOwn) return first;
  if (size > COPIED_AT_ONCE_MAX_BYTES)
    return Promise.resolve(inTurns(concatInSteps(chunks))).finally(() => chunks.forEach(free));
  const body = Buffer.concat(chunks, size);
  if (size >= FREED_BODY_MIN_BYTES) chunks.forEach(free);
  return body;
}

// Content codings

const ACCEPT_ENCODING = 'gzip, zstd, deflate';
/** 8 MiB, the limit of RFC 9659 for zstd in HTTP. A frame could otherwise request gigabytes. */
const ZSTD_WINDOW_LOG_MAX = 23;
/** Each frame takes 0.1 ms of CPU time, and an empty one has only 9 bytes. */
const ZSTD_FRAMES_MAX = 1000;
const CHUNK_MAX_BYTES = 128 * 1024;

type Coding = 'identity' | 'gzip' | 'zstd' | 'deflate';

const CODINGS: Readonly<Record<string, Coding>> = {
  identity: 'identity',
  gzip: 'gzip',
  'x-gzip': 'gzip',
  zstd: 'zstd',
  deflate: 'deflate',
};

/** Throws unsupported-media-type for any other coding, and for several. */
export function codingOf(headers: IncomingHttpHeaders): Coding {
  const given = headers['content-encoding'];
  if (given === undefined) return 'identity';
  const name = given.trim().toLowerCase();
  const coding = Object.hasOwn(CODINGS, name) ? CODINGS[name] : undefined;
  if (coding === undefined)
    throw new LoggerError(
      'unsupported-media-type',
      `content coding ${JSON.stringify(given)} is not supported`,
      {
        extra: { acceptEncoding: ACCEPT_ENCODING },
      },
    );
  return coding;
}

/**
 * Decodes a complete body, in chunks. By RFC 8878, 3.1, zstd frames may follow each other. Each gets a decoder of its own, since one decoder's
 * result would depend on the version of Node, and on how the network splits the body.
 */
async function* decoded(body: Buffer, coding: Exclude<Coding, 'identity'>): AsyncGenerator<Buffer, void> {
  let rest = body;
  for (let frame = 1; frame <= ZSTD_FRAMES_MAX; frame += 1) {
    // Each chunk takes a trip to a thread. But a tiny frame keeps its whole chunk in memory, so only the first gets large ones.
    const chunkBytes = frame === 1 ? Math.min(body.length, CHUNK_MAX_BYTES) : 0;
    const input = coding === 'zstd' ? await inTurns(firstFrame(rest)) : rest;
    const decoder = decoderOf(coding, input, Math.max(constants.Z_DEFAULT_CHUNK, chunkBytes));
    decoder.end(input);
    try {
      yield* decoder;
    } catch (error) {
      throw new LoggerError('invalid-request', `the body is not ${coding}: ${messageOf(error)}`, {
        cause: error,
      });
    }
    rest = rest.subarray(decoder.bytesWritten);
    if (rest.length === 0) return;
  }
  throw new LoggerError('body-too-large', `the body has more than ${ZSTD_FRAMES_MAX} ${coding} frames`);
}

/** HTTP's deflate has a zlib header (RFC 1950, 2.2), as from OpenTelemetry's Collector. Loki expects none, so its senders omit it. */
const hasZlibHeader = (body: Buffer): boolean =>
  body.length >= 2 && (body.readUInt8(0) & 0x8f) === 0x08 && body.readUInt16BE(0) % 31 === 0;

function decoderOf(
  coding: Exclude<Coding, 'identity'>,
  body: Buffer,
  chunkSize: number,
): Transform & { readonly bytesWritten: number } {
  if (coding === 'gzip') return createGunzip({ chunkSize });
  if (coding === 'deflate') return (hasZlibHeader(body) ? createInflate : createInflateRaw)({ chunkSize });
  return createZstdDecompress({
    chunkSize,
    params: { [constants.ZSTD_d_windowLogMax]: ZSTD_WINDOW_LOG_MAX },
  });
}

/** Refuses a body where none is defined: its sender expects it to have an effect. */
export function refuseBody(request: IncomingMessage): void {
  if (hasBody(request)) throw new LoggerError('invalid-request', 'this request must not have a body');
}

export const hasBody = ({ headers }: IncomingMessage): boolean =>
  Number(headers['content-length'] ?? 0) > 0 || headers['transfer-encoding'] !== undefined;
