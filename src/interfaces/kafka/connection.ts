// One client's connection. Requests begin and are answered in order; responder.ts makes the responses.
//
// As in Kafka, a request waits until those before it are answered, so a long poll delays the requests after
// it. Only Produce requests do not wait for each other: they go into the log together and share its fsync,
// in the order that produce-order.ts keeps.
// While no request can be accepted, the connection is not read, and TCP slows the client down.
import type { Socket } from 'node:net';
import { messageOf } from '../../common/errors.ts';
import { writeAndRelease } from '../../common/lib/buffers.ts';
import { loopShare } from '../../common/lib/loop-share.ts';
import { readSocket } from '../../common/lib/socket-reads.ts';
import { WINDOW_BYTES } from '../../common/limits.ts';
import { disconnect } from '../../common/memory/arbiter.ts';
import type { AppendGate, AppendTicket, ArrivingTicket, Sender } from '../../storage/operations/index.ts';
import type { ElectionHold } from './election-hold.ts';
import { KAFKA_ERRORS, Refusal } from './errors.ts';
import { canRefuse, KEPT_BYTES, LOGIN_REQUEST_MAX_BYTES, maxBytesOf, shareOf } from './request-sizes.ts';
import { type Reply, Responder, type ResponderOptions, tooLarge } from './responder.ts';
import type { CloseReason } from './types.ts';
import { MalformedMessage } from './wire/bytes.ts';
import { decodeHeader } from './wire/codec.ts';
import { type FrameHead, FrameReader } from './wire/frames.ts';
import { APIS } from './wire/schema.ts';

/** Uncommitted Produce requests per connection. Java's client sends no more than 5. */
const MAX_PIPELINED = 100;
/**
 * Above this size of theirs, a further large one waits; librdkafka sends all that it has. Batches beyond the window of a follower leave
 * the log's memory before they are sent, and are read from the file again. Those that wait long also cost full garbage collections.
 */
const MAX_PIPELINED_BYTES = WINDOW_BYTES / 4;
/**
 * Bytes that are read ahead while an earlier request is in progress. Without reading, a long poll would not
 * notice that the client has disconnected.
 */
const MAX_WAITING_BYTES = 64 * 1024;
const NAMING_LEADER: ReadonlySet<number> = new Set([APIS.Metadata.key, APIS.FindCoordinator.key]);
const LINGER_MS = 1_000;
const EMPTY_FRAME = Buffer.alloc(4);

export interface ConnectionOptions extends ResponderOptions {
  readonly election: Pick<ElectionHold, 'ended' | 'confirmed'>;
  /** The memory for all requests: see request-sizes.ts. */
  readonly budgetBytes: number;
  readonly admission: Pick<AppendGate, 'begin'>;
  readonly onBytes: (direction: 'in' | 'out', bytes: number) => void;
  /** Called once. `detail` is for people. */
  readonly onClosed: (reason: CloseReason, detail: string) => void;
}

/** How long a connection may stay in a state, in milliseconds. */
export type ConnectionTimeouts = Readonly<Record<State | 'slow-reader', number>>;

/** What a connection without a request in progress waits for: a request, or the rest of one. */
type State = 'idle' | 'slow-sender';

/** The response to an accepted request: undefined while it is in progress, null if none is to be sent. */
interface Answer {
  chunks: Reply | undefined;
  readonly requestBytes: number;
}

export class Connection {
  readonly #socket: Socket;
  readonly #options: ConnectionOptions;
  readonly #frames = new FrameReader();
  /** In the order of the requests. */
  readonly #answers: Answer[] = [];
  /** The size of the requests in `#answers`. */
  #requestBytes = 0;
  readonly #responder: Responder;
  /** For the request that is arriving. */
  #ticket: ArrivingTicket | null = null;
  readonly #sender: Sender;
  #awaitsRoom = false;
  /** Of the next request: whether it arrived with the one before it, waits for its turn, or has had that turn. */
  #turn: 'none' | 'pipelined' | 'awaited' | 'granted' = 'none';
  #state: { readonly name: State; readonly sinceMs: number } | null = null;
  #sendingSinceMs: number | null = null;
  #isEnding = false;
  #isClosed = false;

  constructor(socket: Socket, options: ConnectionOptions) {
    this.#socket = socket;
    this.#options = options;
    this.#responder = new Responder(options, socket, () => this.#evict('slow-reader'));
    this.#sender = { socket, onEvicted: () => this.#evict('slow-sender') };
    options.memory.sockets?.govern(socket, (stall) => this.#evict(stall));
    socket.setNoDelay(true);
    readSocket(socket, {
      target: () => this.#frames.target,
      receive: (chunk) => {
        if (this.#isClosed) return;
        options.onBytes('in', chunk.length);
        this.#frames.push(chunk);
        this.#advance();
      },
    });
    socket.on('drain', () => {
      this.#sendingSinceMs = null;
      this.#responder.release();
      this.#advance();
    });
    socket.on('error', (error) => this.close('client', error.message));
    socket.on('close', () => {
      this.close('client', 'the client left');
      // Only now: until then, the socket may read into the frame.
      this.#frames.discard();
    });
    this.#advance();
  }

  /** Takes no further request, ends long polls, and closes the connection once the requests in progress are answered. */
  end(): void {
    this.#isEnding = true;
    this.#responder.hurry();
    if (this.#answers.length === 0) this.close('shutdown', 'the logger is shutting down');
  }

  close(reason: CloseReason, detail: string): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#responder.close();
    this.#ticket?.leave();
    // The last response may contain the reason, so give the client time to read it.
    this.#socket.setTimeout(LINGER_MS, () => this.#socket.destroy());
    this.#socket.destroySoon();
    this.#options.onClosed(reason, detail);
  }

  #evict(reason: 'slow-reader' | 'slow-sender'): void {
    disconnect(this.#socket);
    this.close(reason, 'it stalled while others needed its memory');
  }

  closeIfOverdue(timeouts: ConnectionTimeouts): void {
    const { isRevoked, hasExpired } = this.#options.session;
    // Java's client renews a token only when it has a request to send.
    if (isRevoked) this.close(hasExpired ? 'idle' : 'unauthenticated', 'its token was removed');
    const nowMs = performance.now();
    if (this.#sendingSinceMs !== null && nowMs - this.#sendingSinceMs > timeouts['slow-reader'])
      this.close('slow-reader', `a response was not taken within ${timeouts['slow-reader']} ms`);
    if (this.#state !== null && nowMs - this.#state.sinceMs > timeouts[this.#state.name])
      this.close(this.#state.name, `${STATES[this.#state.name]} for ${timeouts[this.#state.name]} ms`);
  }

  /** Starts all requests that have arrived and need not wait. */
  #advance(): void {
    if (this.#isClosed) return;
    try {
      while (!this.#isClosed && !this.#isEnding && this.#takeRequest()) this.#state = null;
    } catch (error) {
      this.#fail(error);
    }
    const isBlocked = this.#awaitsRoom && !this.#frames.hasArrived;
    if (isBlocked || this.#frames.waitingBytes > MAX_WAITING_BYTES) this.#socket.pause();
    else this.#socket.resume();
    this.#noteState();
  }

  #noteState(): void {
    const name = this.#frames.isWithinFrame ? 'slow-sender' : 'idle';
    if (this.#answers.length > 0 || this.#awaitsRoom) this.#state = null;
    else if (this.#state?.name !== name) this.#state = { name, sinceMs: performance.now() };
  }

  #takeRequest(): boolean {
    const head = this.#frames.head();
    if (head === null) return false;
    const maxBytes = this.#isLoggingIn
      ? LOGIN_REQUEST_MAX_BYTES
      : maxBytesOf(head.key, this.#options.budgetBytes);
    if (head.sizeBytes > maxBytes) this.#refuseOversized(head, maxBytes);
    // The rest of a request that has a ticket is counted and read as it arrives. A delay would look like a stalled sender.
    const hasBegun = this.#ticket !== null;
    if (head.sizeBytes > maxBytes || !(hasBegun || this.#mayBegin(head))) return false;
    if (this.#options.session.awaitsBareLogin) return this.#takeBareLogin();
    if (!(hasBegun || this.#hasTurn(head)) || !this.#isAdmitted(head)) return false;
    if (hasBegun && this.#frames.hasArrived && !this.#hasTurn(head)) return false;
    const frame = this.#frames.take();
    if (frame === null) return false;
    // If this throws, `close` must still find the ticket.
    const header = decodeHeader(frame);
    const ticket = this.#ticket;
    this.#ticket = null;
    this.#turn = this.#frames.waitingBytes > 0 ? 'pipelined' : 'none';
    this.#answer(
      this.#responder.respond(header, () => ticket?.leave()),
      ticket,
      head.sizeBytes,
    );
    return true;
  }

  /** Success is an empty frame. This form of login cannot express a failure, so the connection is closed then. */
  #takeBareLogin(): boolean {
    const authBytes = this.#frames.take();
    if (authBytes === null) return false;
    const logIn = async (): Promise<Reply> => {
      const { errorCode } = await this.#options.session.authenticate({ authBytes });
      return errorCode === KAFKA_ERRORS.NONE ? [EMPTY_FRAME] : null;
    };
    this.#answer(logIn(), null);
    return true;
  }

  /** After a closed connection alone, clients send the request again forever. So it is read to its end, and answered first. */
  #refuseOversized(head: FrameHead, maxBytes: number): void {
    const excess = `${head.sizeBytes} bytes; ${maxBytes} are allowed`;
    const other = protocolOf(this.#frames.firstBytes);
    if (other !== null) throw new Refusal('not-kafka', `it speaks ${other}, not the Kafka protocol`);
    if (this.#isLoggingIn || !canRefuse(head))
      throw new Refusal('too-large', `it sent a request of ${excess}`);
    if (this.#answers.length > 0) return;
    const beginning = this.#frames.takeBeginning(KEPT_BYTES);
    if (beginning !== null) throw tooLarge(decodeHeader(beginning), excess);
  }

  get #isLoggingIn(): boolean {
    const { session } = this.#options;
    return !session.isOpen || session.awaitsBareLogin;
  }

  #mayBegin({ key, sizeBytes }: FrameHead): boolean {
    if (this.#socket.writableNeedDrain) return false;
    if (this.#answers.length === 0) return true;
    // A smaller request could wait without pausing the socket, and would be lost when a client with acks=0 leaves.
    if (this.#requestBytes >= MAX_PIPELINED_BYTES && sizeBytes > 2 * MAX_WAITING_BYTES) return false;
    return this.#responder.isPipelining && key === APIS.Produce.key && this.#answers.length < MAX_PIPELINED;
  }

  #hasTurn({ key }: FrameHead): boolean {
    if (this.#turn === 'awaited') return false;
    const turn = this.#turn === 'granted' ? null : (this.#afterElection(key) ?? this.#afterOthers(key));
    if (turn === null) return true;
    this.#turn = 'awaited';
    void turn.then(() => {
      this.#turn = 'granted';
      this.#advance();
    });
    return false;
  }

  /** Clients may connect and log in during an election. Afterwards all connections continue, so they take turns. */
  #afterElection(key: number): Promise<void> | null {
    const { election, session } = this.#options;
    if (key === APIS.ApiVersions.key || !session.isOpen) return null;
    const held = NAMING_LEADER.has(key) ? election.confirmed() : election.ended;
    return held?.then(() => loopShare.turn()) ?? null;
  }

  /** Thousands of requests can arrive at once, and each may be answered without any waiting. A single append never waits here. */
  #afterOthers(key: number): Promise<void> | null {
    const isSingleAppend = this.#turn === 'none' && key === APIS.Produce.key;
    return isSingleAppend || !loopShare.spent() ? null : loopShare.turn();
  }

  /** An append, or another large request, needs room for the bytes that have arrived, and for its share once all have. */
  #isAdmitted(head: FrameHead): boolean {
    const shareBytes = shareOf(head, this.#options.budgetBytes);
    if (shareBytes === null) return true;
    if (this.#awaitsRoom) return false;
    const { arrivedBytes, hasArrived } = this.#frames;
    this.#ticket ??= this.#options.admission.begin();
    const sizeBytes = hasArrived ? shareBytes : Math.min(arrivedBytes, shareBytes - 1);
    if (this.#ticket.receive(sizeBytes, shareBytes, this.#sender)) return true;
    this.#awaitsRoom = true;
    void this.#ticket.wait(false).then((hasRoom) => {
      this.#awaitsRoom = false;
      if (hasRoom) this.#advance();
      else this.close('overloaded', 'there was not enough memory for its request');
    });
    return false;
  }

  #answer(reply: Promise<Reply>, ticket: AppendTicket | null, requestBytes = 0): void {
    const answer: Answer = { chunks: undefined, requestBytes };
    this.#answers.push(answer);
    this.#requestBytes += requestBytes;
    reply
      .then(
        (chunks) => {
          answer.chunks = chunks;
          this.#send();
        },
        (error: unknown) => this.#fail(error),
      )
      .finally(() => ticket?.leave());
  }

  #fail(error: unknown): void {
    if (error instanceof Refusal) {
      if (!this.#isClosed) for (const chunk of error.response ?? []) this.#socket.write(chunk);
      this.close(error.reason, error.message);
    } else if (error instanceof MalformedMessage) this.close('malformed', `it sent ${error.message}`);
    else this.close('failed', messageOf(error));
  }

  /** Sends the responses that are next in order. */
  #send(): void {
    if (this.#isClosed) return;
    this.#socket.cork();
    for (let next = this.#answers[0]; next?.chunks !== undefined; next = this.#answers[0]) {
      this.#answers.shift();
      this.#requestBytes -= next.requestBytes;
      if (next.chunks !== null) this.#options.onBytes('out', writeAndRelease(this.#socket, next.chunks));
    }
    this.#socket.uncork();
    if (this.#socket.writableNeedDrain) this.#sendingSinceMs ??= performance.now();
    else this.#responder.release();
    if (this.#answers.length === 0 && this.#isEnding) this.close('shutdown', 'the logger is shutting down');
    else if (this.#options.session.isRefused) this.close('unauthenticated', 'its token is not valid');
    else this.#advance();
  }
}

const STATES: Readonly<Record<State, string>> = {
  idle: 'it sent no request',
  'slow-sender': 'it sent only a part of a request',
};

/** Recognizes other protocols that clients use on this port by mistake. */
function protocolOf(firstBytes: Buffer): string | null {
  if (/^[A-Z]{3,7} /.test(firstBytes.toString('latin1'))) return 'HTTP';
  return firstBytes[0] === 0x16 && firstBytes[1] === 0x03 ? 'TLS' : null;
}
