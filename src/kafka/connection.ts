// One client's connection. Requests are processed and answered in order.
//
// As in Kafka, a request waits until those before it are answered, so a long poll delays the requests after
// it. Only Produce requests do not wait for each other: they go into the log together and share its fsync,
// in the order that produce-order.ts keeps.
// While no request can be accepted, the connection is not read, and TCP slows the client down.
import type { Socket } from 'node:net';
import { messageOf } from '../errors.ts';
import { sizeOf } from '../groups/index.ts';
import { loopShare } from '../lib/loop-share.ts';
import { readSocket } from '../lib/socket-reads.ts';
import { inTurns, type WorkQueue } from '../lib/turns.ts';
import { WINDOW_BYTES } from '../limits.ts';
import type { AppendTicket } from '../service/index.ts';
import type { ElectionHold } from './election-hold.ts';
import { errorCodeIn, errorNameOf, KAFKA_ERRORS, Refusal } from './errors.ts';
import { offeredApis } from './handlers/metadata.ts';
import { ProduceOrder } from './produce-order.ts';
import type { ResponseMemory } from './response-memory.ts';
import type { Session } from './sasl.ts';
import type { CloseReason, Handler, Handlers, KafkaContext } from './types.ts';
import { MalformedMessage } from './wire/bytes.ts';
import {
  decodeHeader,
  decodeRequest,
  encodeResponse,
  type RequestHeader,
  responseSteps,
} from './wire/codec.ts';
import type { Api } from './wire/fields.ts';
import { type FrameHead, FrameReader } from './wire/frames.ts';
import { APIS, type ApiName, apiNameOf, type RequestOf } from './wire/schema.ts';

/** Requests other than Produce are small, and those for a login are smaller. */
const MAX_OTHER_REQUEST_BYTES = 128 * 1024;
const MAX_LOGIN_REQUEST_BYTES = 8 * 1024;
/** One request of these may have all settings of all topics, as MirrorMaker's has. A large one needs room like an append. */
const WITH_SETTINGS: ReadonlySet<number> = new Set([
  APIS.CreateTopics.key,
  APIS.AlterConfigs.key,
  APIS.IncrementalAlterConfigs.key,
]);
const MAX_SETTINGS_REQUEST_BYTES = 1024 * 1024;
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
const SMALL_REQUEST_BYTES = 4 * 1024;
/** A small request of these can ask for all groups, settings or producers. Their responses are encoded in steps, and count as memory of responses. */
const LONG_RESPONSES: ReadonlySet<ApiName> = new Set([
  'ListGroups',
  'DescribeGroups',
  'ConsumerGroupDescribe',
  'OffsetFetch',
  'DescribeConfigs',
  'DescribeProducers',
]);
const NAMING_LEADER: ReadonlySet<number> = new Set([APIS.Metadata.key, APIS.FindCoordinator.key]);
const ADMISSION_RETRY_MS = 50;
const LINGER_MS = 1_000;
const EMPTY_FRAME = Buffer.alloc(4);

export interface ConnectionOptions {
  readonly session: Session;
  readonly handlers: Handlers;
  readonly context: Omit<
    KafkaContext,
    'version' | 'clientId' | 'clientHost' | 'clientSoftware' | 'signal' | 'order' | 'permissions' | 'hold'
  >;
  readonly memory: ResponseMemory;
  /** Shared by all connections: a long response takes several times its size until it is encoded. */
  readonly longResponses: WorkQueue;
  readonly election: Pick<ElectionHold, 'ended' | 'confirmed'>;
  readonly maxProduceBytes: number;
  /** Admits an append of this size; null while there is no room for it. */
  readonly admit: (sizeBytes: number) => AppendTicket | null;
  readonly onRequest: (sample: { api: ApiName; error: string }) => void;
  readonly onBytes: (direction: 'in' | 'out', bytes: number) => void;
  /** Called once. `detail` is for people. */
  readonly onClosed: (reason: CloseReason, detail: string) => void;
}

/** How long a connection may stay in a state, in milliseconds. */
export type ConnectionTimeouts = Readonly<Record<State | 'slow-reader', number>>;

/** What a connection without a request in progress waits for: a request, the rest of one, or room for an append. */
type State = 'idle' | 'slow-sender' | 'overloaded';

/** The response to an accepted request: undefined while it is in progress, null if none is to be sent. */
interface Answer {
  chunks: readonly Buffer[] | null | undefined;
  readonly requestBytes: number;
}

type AnyResponse = Awaited<ReturnType<Handler<ApiName>>>;

export class Connection {
  readonly #socket: Socket;
  readonly #options: ConnectionOptions;
  readonly #frames = new FrameReader();
  /** In the order of the requests. */
  readonly #answers: Answer[] = [];
  /** The size of the requests in `#answers`. */
  #requestBytes = 0;
  #isProducing = false;
  #clientSoftware = '';
  readonly #order = new ProduceOrder();
  /** For the request that is arriving. */
  #ticket: AppendTicket | null = null;
  /** Of the next request: whether it arrived with the one before it, waits for its turn, or has had that turn. */
  #turn: 'none' | 'pipelined' | 'awaited' | 'granted' = 'none';
  #retry: NodeJS.Timeout | undefined;
  /** This connection's share of the memory for responses. */
  #heldBytes = 0;
  #state: { readonly name: State; readonly sinceMs: number } | null = null;
  #sendingSinceMs: number | null = null;
  readonly #leaving = new AbortController();
  #isEnding = false;
  #isClosed = false;

  constructor(socket: Socket, options: ConnectionOptions) {
    this.#socket = socket;
    this.#options = options;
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
      this.#release();
      this.#advance();
    });
    socket.on('error', (error) => this.close('client', error.message));
    socket.on('close', () => this.close('client', 'the client left'));
    this.#advance();
  }

  /** Takes no further request, ends long polls, and closes the connection once the requests in progress are answered. */
  end(): void {
    this.#isEnding = true;
    this.#leaving.abort();
    if (this.#answers.length === 0) this.close('shutdown', 'the logger stops');
  }

  close(reason: CloseReason, detail: string): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#leaving.abort();
    clearTimeout(this.#retry);
    this.#ticket?.leave();
    this.#release();
    // The last response may contain the reason, so give the client time to read it.
    this.#socket.setTimeout(LINGER_MS, () => this.#socket.destroy());
    this.#socket.destroySoon();
    this.#options.onClosed(reason, detail);
  }

  closeIfOverdue(timeouts: ConnectionTimeouts): void {
    if (this.#options.session.isRevoked) this.close('unauthenticated', 'its token was removed');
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
      if (error instanceof MalformedMessage) this.close('malformed', `it sent ${error.message}`);
      else this.close('failed', messageOf(error));
    }
    if (this.#frames.waitingBytes > MAX_WAITING_BYTES) this.#socket.pause();
    else this.#socket.resume();
    this.#noteState();
  }

  #noteState(): void {
    const name =
      this.#retry !== undefined ? 'overloaded' : this.#frames.isWithinFrame ? 'slow-sender' : 'idle';
    if (this.#answers.length > 0) this.#state = null;
    else if (this.#state?.name !== name) this.#state = { name, sinceMs: performance.now() };
  }

  #takeRequest(): boolean {
    const head = this.#frames.head();
    if (head === null || !this.#isAcceptable(head) || !this.#mayBegin(head)) return false;
    if (this.#options.session.awaitsBareLogin) return this.#takeBareLogin();
    if (!this.#hasTurn(head) || !this.#isAdmitted(head)) return false;
    const frame = this.#frames.take();
    if (frame === null) return false;
    // If this throws, `close` must still find the ticket.
    const header = decodeHeader(frame);
    const ticket = this.#ticket;
    this.#ticket = null;
    this.#turn = this.#frames.waitingBytes > 0 ? 'pipelined' : 'none';
    this.#isProducing = head.key === APIS.Produce.key;
    this.#answer(() => this.#respond(header), ticket, head.sizeBytes);
    return true;
  }

  /** Success is an empty frame. This form of login cannot express a failure, so the connection is closed then. */
  #takeBareLogin(): boolean {
    const authBytes = this.#frames.take();
    if (authBytes === null) return false;
    this.#answer(async () => {
      const { errorCode } = await this.#options.session.authenticate({ authBytes });
      return errorCode === KAFKA_ERRORS.NONE ? [EMPTY_FRAME] : null;
    }, null);
    return true;
  }

  #isAcceptable({ key, sizeBytes }: FrameHead): boolean {
    const maxBytes = this.#maxBytesOf(key);
    if (sizeBytes <= maxBytes) return true;
    const other = protocolOf(this.#frames.firstBytes);
    if (other !== null) this.close('not-kafka', `it speaks ${other}, not Kafka's protocol`);
    else this.close('too-large', `it sent a request of ${sizeBytes} bytes; ${maxBytes} are allowed`);
    return false;
  }

  #maxBytesOf(key: number): number {
    const { session, maxProduceBytes } = this.#options;
    if (!session.isOpen || session.awaitsBareLogin) return MAX_LOGIN_REQUEST_BYTES;
    if (key === APIS.Produce.key) return maxProduceBytes;
    return WITH_SETTINGS.has(key) ? MAX_SETTINGS_REQUEST_BYTES : MAX_OTHER_REQUEST_BYTES;
  }

  #mayBegin({ key, sizeBytes }: FrameHead): boolean {
    if (this.#socket.writableNeedDrain) return false;
    if (this.#answers.length === 0) return true;
    // A smaller request could wait without pausing the socket, and would be lost when a client with acks=0 leaves.
    if (this.#requestBytes >= MAX_PIPELINED_BYTES && sizeBytes > 2 * MAX_WAITING_BYTES) return false;
    return this.#isProducing && key === APIS.Produce.key && this.#answers.length < MAX_PIPELINED;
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

  /** An append, or another large request, needs room before its bytes are read. */
  #isAdmitted({ key, sizeBytes }: FrameHead): boolean {
    const needsRoom = key === APIS.Produce.key || sizeBytes > MAX_OTHER_REQUEST_BYTES;
    if (!needsRoom || this.#ticket !== null) return true;
    clearTimeout(this.#retry);
    this.#retry = undefined;
    this.#ticket = this.#options.admit(sizeBytes);
    if (this.#ticket === null) this.#retry = setTimeout(() => this.#advance(), ADMISSION_RETRY_MS);
    return this.#ticket !== null;
  }

  #answer(
    respond: () => Promise<readonly Buffer[] | null>,
    ticket: AppendTicket | null,
    requestBytes = 0,
  ): void {
    const answer: Answer = { chunks: undefined, requestBytes };
    this.#answers.push(answer);
    this.#requestBytes += requestBytes;
    respond()
      .then(
        (chunks) => {
          answer.chunks = chunks;
          this.#send();
        },
        (error: unknown) => {
          if (error instanceof Refusal) this.close(error.reason, error.message);
          else if (error instanceof MalformedMessage) this.close('malformed', `it sent ${error.message}`);
          else this.close('failed', messageOf(error));
        },
      )
      .finally(() => ticket?.leave());
  }

  async #respond(header: RequestHeader): Promise<readonly Buffer[] | null> {
    const { session, onRequest } = this.#options;
    const { version } = header;
    const name = apiNameOf(header.key);
    if (name === null) throw new Refusal('unsupported', `it asked for the API ${header.key}`);
    if (!session.mayCall(name))
      throw new Refusal('unauthenticated', `it asked for ${name} before it logged in`);
    const api: Api = APIS[name];
    if (version < api.versions[0] || version > api.versions[1]) {
      if (name !== 'ApiVersions')
        throw new Refusal('unsupported', `it asked for version ${version} of ${name}`);
      // The client cannot know our versions yet. It reads the layout of version 0, and asks again with a version that we have.
      onRequest({ api: name, error: 'UNSUPPORTED_VERSION' });
      return encodeResponse(api, { ...header, version: 0 }, offeredApis(KAFKA_ERRORS.UNSUPPORTED_VERSION));
    }
    if (isOwnOffsetFetch(name, header)) return this.#respondUnlessLong(name, header);
    if (LONG_RESPONSES.has(name))
      return this.#options.longResponses.run(() => this.#respondInSteps(name, header));
    const response = await this.#handle(name, header);
    if (response === null) return null;
    return isSmall(name, header)
      ? encodeResponse(api, header, response)
      : inTurns(responseSteps(api, header, response));
  }

  async #respondInSteps(name: ApiName, header: RequestHeader): Promise<readonly Buffer[] | null> {
    const response = this.#isClosed ? null : await this.#handle(name, header);
    return this.#encodeLong(name, header, response);
  }

  /** Joins the queue of long responses only if its own turns out to be one. */
  async #respondUnlessLong(name: ApiName, header: RequestHeader): Promise<readonly Buffer[] | null> {
    const response = await this.#handle(name, header);
    const encode = () => this.#encodeLong(name, header, response);
    return sizeOf(response) <= MAX_OTHER_REQUEST_BYTES ? encode() : this.#options.longResponses.run(encode);
  }

  async #encodeLong(
    name: ApiName,
    header: RequestHeader,
    response: AnyResponse,
  ): Promise<readonly Buffer[] | null> {
    if (response === null || this.#isClosed) return null;
    const api: Api = APIS[name];
    const chunks = await inTurns(responseSteps(api, header, response));
    const sizeBytes = chunks.reduce((sum, { length }) => sum + length, 0);
    if (sizeBytes > MAX_OTHER_REQUEST_BYTES) await this.#hold(sizeBytes);
    return chunks;
  }

  async #handle(name: ApiName, header: RequestHeader): Promise<AnyResponse> {
    const { session, handlers, context, onRequest } = this.#options;
    const { version, clientId } = header;
    const api: Api = APIS[name];
    const handler = handlers[name] as Handler<ApiName>;
    const request = decodeRequest(api, header);
    if (name === 'ApiVersions') this.#clientSoftware = softwareIn(request as RequestOf<'ApiVersions'>);
    if (!isSmall(name, header) && loopShare.spent()) await loopShare.turn();
    const { permissions } = session;
    const response = await handler(request as never, {
      ...context,
      version,
      clientId,
      clientHost: this.#socket.remoteAddress ?? '',
      clientSoftware: this.#clientSoftware,
      signal: this.#leaving.signal,
      order: this.#order,
      permissions,
      hold: (sizeBytes) => this.#hold(sizeBytes),
    });
    // It may have waited for records that the token may no longer read. The client repeats it on a new connection.
    if (name === 'Fetch' && !session.permissions.includes(permissions))
      throw new Refusal('unauthenticated', 'its token was removed or limited during a Fetch');
    onRequest({ api: name, error: errorNameOf(errorCodeIn(response ?? {})) });
    return response;
  }

  /** Belongs to the only request in progress, because Produce requests hold nothing. */
  async #hold(sizeBytes: number): Promise<boolean> {
    if (sizeBytes <= this.#heldBytes) {
      this.#options.memory.leave(this.#heldBytes - sizeBytes);
      this.#heldBytes = sizeBytes;
      return true;
    }
    this.#release();
    const hasRoom = await this.#options.memory.enter(sizeBytes, this.#leaving.signal);
    if (hasRoom) this.#heldBytes = sizeBytes;
    if (this.#isClosed) this.#release();
    return hasRoom;
  }

  #release(): void {
    this.#options.memory.leave(this.#heldBytes);
    this.#heldBytes = 0;
  }

  /** Sends the responses that are next in order. */
  #send(): void {
    if (this.#isClosed) return;
    this.#socket.cork();
    for (let next = this.#answers[0]; next?.chunks !== undefined; next = this.#answers[0]) {
      this.#answers.shift();
      this.#requestBytes -= next.requestBytes;
      for (const chunk of next.chunks ?? []) {
        this.#options.onBytes('out', chunk.length);
        this.#socket.write(chunk);
      }
    }
    this.#socket.uncork();
    if (this.#socket.writableNeedDrain) this.#sendingSinceMs ??= performance.now();
    else this.#release();
    if (this.#answers.length === 0 && this.#isEnding) this.close('shutdown', 'the logger stops');
    else if (this.#options.session.isRefused)
      this.close('unauthenticated', 'its password is not a valid token');
    else this.#advance();
  }
}

/** A larger request may name thousands of topics, and is answered in steps. Produce has its own, which keep the order. */
const isSmall = (name: ApiName, { body }: RequestHeader): boolean =>
  name === 'Produce' || body.length <= SMALL_REQUEST_BYTES;

const softwareIn = ({ clientSoftwareName, clientSoftwareVersion }: RequestOf<'ApiVersions'>): string =>
  `${clientSoftwareName} ${clientSoftwareVersion}`.trim();

/** A consumer asks for the offsets of one group after each rebalance, and reads nothing until it has them. */
const isOwnOffsetFetch = (name: ApiName, header: RequestHeader): boolean =>
  name === 'OffsetFetch' &&
  isSmall(name, header) &&
  decodeRequest(APIS.OffsetFetch, header).groups.length <= 1;

const STATES: Readonly<Record<State, string>> = {
  idle: 'it sent no request',
  'slow-sender': 'it sent only a part of a request',
  overloaded: 'there was no room for its append',
};

/** Recognizes other protocols that clients use on this port by mistake. */
function protocolOf(firstBytes: Buffer): string | null {
  if (/^[A-Z]{3,7} /.test(firstBytes.toString('latin1'))) return 'HTTP';
  return firstBytes[0] === 0x16 && firstBytes[1] === 0x03 ? 'TLS' : null;
}
