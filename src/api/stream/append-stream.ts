// One append stream. Each binary message is appended like a POST of a record batch, and answered by a text message, in order.
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { type WebSocket, WebSocketServer } from 'ws';
import type { AppendResult } from '../../contract/index.ts';
import { LoggerError } from '../../errors.ts';
import type { ArrivingTicket, Sender } from '../../service/index.ts';
import { type ApiContext, type ApiMetrics, LOG_ROUTE, type Sample } from '../context.ts';
import { answerTo } from '../problems.ts';
import { revocationOf } from '../request/access.ts';
import { appendMessage } from '../routes/append.ts';

export interface StreamContext extends ApiContext {
  readonly metrics: ApiMetrics;
  /** Aborts when the API begins to close. */
  readonly closing: AbortSignal;
}

const PROTOCOL = 'dlog-append.v1';
const MESSAGE_MAX_BYTES = 1024 * 1024;
/** A message in fragments, with their headers. */
const PARTIAL_MAX_BYTES = 2 * MESSAGE_MAX_BYTES;
/** While this many batches have no answer, nothing more is read. */
const UNANSWERED_MAX = 32;
const UNSENT_MAX_BYTES = 256 * 1024;
/** Of a client's ping or pong (RFC 6455, 5.2). */
const CONTROL_HEADER_BYTES = 6;
/** Codes of the closing handshake (RFC 6455, 7.4.1). */
const NORMAL = 1000;
const GOING_AWAY = 1001;
const POLICY_VIOLATION = 1008;

/** Completes the handshake. Rejects with invalid-request if it is malformed, or if the client has left. */
export function openStream(request: IncomingMessage, head: Buffer, context: StreamContext): Promise<void> {
  return new Promise((resolve, reject) => {
    const refuse = ({ message }: Error): void => reject(new LoggerError('invalid-request', message));
    const { socket } = request;
    if (!socket.readable || !socket.writable) return refuse(new Error('the connection has ended'));
    const server = new WebSocketServer({
      noServer: true,
      clientTracking: false,
      maxPayload: MESSAGE_MAX_BYTES,
      handleProtocols: (offered) => offered.has(PROTOCOL) && PROTOCOL,
    });
    server.on('wsClientError', refuse).handleUpgrade(request, socket, head, (ws) => {
      new AppendStream(ws, request, context).run();
      resolve();
    });
  });
}

class AppendStream {
  readonly #ws: WebSocket;
  readonly #request: IncomingMessage;
  readonly #socket: Socket;
  readonly #context: StreamContext;
  /** Resolves when every batch so far is answered. */
  #answered = Promise.resolve();
  #unanswered = 0;
  #activeMs = performance.now();
  /** A message that is not whole yet is admitted like the body of a request. */
  #partial: { readonly ticket: ArrivingTicket; readonly sinceMs: number } | null = null;
  /** Its bytes so far; null if a message has just ended in the chunk that is being read. */
  #partialBytes: number | null = 0;
  #awaitsRoom = false;
  readonly #sender: Sender;
  #closingSinceMs: number | null = null;
  #isRevoked = false;

  constructor(ws: WebSocket, request: IncomingMessage, context: StreamContext) {
    this.#ws = ws;
    this.#request = request;
    this.#socket = request.socket;
    this.#context = context;
    this.#sender = { socket: request.socket, onEvicted: () => this.#terminate() };
  }

  run(): void {
    const { bounds, closing } = this.#context;
    const check = (): void => this.#check(performance.now());
    const timer = setInterval(() => {
      this.#isRevoked = revocationOf(this.#request) !== null;
      check();
    }, bounds.timeoutCheckMs);
    closing.addEventListener('abort', check);
    const onControl = ({ length }: Buffer): void => {
      if (this.#partialBytes !== null) this.#partialBytes -= CONTROL_HEADER_BYTES + length;
    };
    this.#ws
      .on('message', (data: Buffer, isBinary) => this.#take(data, isBinary))
      .on('ping', onControl)
      .on('pong', onControl)
      // `ws` has begun to close, with a code that says why.
      .on('error', () => this.#dropPartial())
      .on('close', () => {
        clearInterval(timer);
        closing.removeEventListener('abort', check);
        this.#dropPartial();
      });
    // Runs after `ws` has emitted the messages of the chunk.
    this.#socket.on('data', ({ length }) => this.#afterChunk(length));
  }

  #afterChunk(chunkBytes: number): void {
    if (this.#socket.writableLength > UNSENT_MAX_BYTES) {
      this.#context.metrics.onSlowReader();
      this.#ws.terminate();
    }
    const bytes = this.#partialBytes === null ? 0 : Math.max(0, this.#partialBytes + chunkBytes);
    this.#partialBytes = bytes;
    if (bytes === 0 || !this.#isOpen) this.#dropPartial();
    else if (bytes > PARTIAL_MAX_BYTES) this.#terminate();
    else if (!this.#awaitsRoom) void this.#admitPartial(bytes);
  }

  async #admitPartial(bytes: number): Promise<void> {
    this.#partial ??= { ticket: this.#context.service.admission.begin(), sinceMs: performance.now() };
    const partial = this.#partial;
    if (partial.ticket.receive(bytes, null, this.#sender)) return;
    this.#awaitsRoom = true;
    this.#pauseOrResume();
    if (!(await partial.ticket.wait(true)) && this.#partial === partial) return this.#terminate();
    this.#awaitsRoom = false;
    this.#pauseOrResume();
  }

  #pauseOrResume(): void {
    const shouldPause = this.#awaitsRoom || this.#unanswered >= UNANSWERED_MAX;
    if (shouldPause) this.#ws.pause();
    else if (this.#ws.isPaused) this.#ws.resume();
  }

  #terminate(): void {
    this.#dropPartial();
    this.#ws.terminate();
  }

  #dropPartial(): void {
    this.#partial?.ticket.leave();
    this.#partial = null;
  }

  get #isOpen(): boolean {
    return this.#ws.readyState === this.#ws.OPEN;
  }

  #take(data: Buffer, isBinary: boolean): void {
    this.#dropPartial();
    this.#partialBytes = null;
    // Nobody would learn what became of it.
    if (!this.#isOpen) return;
    this.#unanswered += 1;
    this.#pauseOrResume();
    const answer = this.#answer(data, isBinary);
    this.#answered = this.#answered.then(async () => {
      this.#ws.send(await answer);
      this.#unanswered -= 1;
      this.#pauseOrResume();
      this.#activeMs = performance.now();
      this.#check(this.#activeMs);
    });
  }

  /** Never rejects: a refusal is what a POST of the batch would have got. */
  async #answer(data: Buffer, isBinary: boolean): Promise<string> {
    const startedMs = performance.now();
    const sample: Sample = { code: 'ok', records: 0, bytes: data.length };
    try {
      return JSON.stringify(await this.#append(data, isBinary, sample));
    } catch (error) {
      const { code, answer } = answerTo(error, { method: 'POST', url: LOG_ROUTE }, this.#context);
      sample.code = code;
      return JSON.stringify({ ...answer, body: JSON.parse(answer.body.toString()) });
    } finally {
      const seconds = (performance.now() - startedMs) / 1000;
      this.#context.metrics.onAppend({ ...sample, code: this.#isOpen ? sample.code : 'left', seconds });
    }
  }

  #append(data: Buffer, isBinary: boolean, sample: Sample): Promise<AppendResult> {
    if (this.#context.closing.aborted) throw new LoggerError('shutting-down');
    const revocation = revocationOf(this.#request);
    if (revocation !== null) throw revocation;
    if (!isBinary) throw new LoggerError('invalid-request', 'the message is text: expected a record batch');
    // The log keeps recent batches in memory, and a view would keep the whole read buffer there.
    const body = data.buffer.byteLength > 2 * data.length ? Buffer.alloc(data.length, data) : data;
    return appendMessage(body, this.#socket, sample, this.#context);
  }

  #check(nowMs: number): void {
    const { bounds, service, closing } = this.#context;
    if (!this.#isOpen) {
      this.#closingSinceMs ??= nowMs;
      if (nowMs - this.#closingSinceMs > bounds.lingerMs) this.#ws.terminate();
    } else if (this.#partial && nowMs - this.#partial.sinceMs > bounds.requestTimeoutMs) this.#ws.terminate();
    else if (this.#unanswered > 0) return;
    else if (this.#isRevoked) this.#ws.close(POLICY_VIOLATION);
    else if (closing.aborted || !service.cluster.leadership().leading) this.#ws.close(GOING_AWAY);
    else if (nowMs - this.#activeMs > bounds.keepAliveTimeoutMs) this.#ws.close(NORMAL);
  }
}
