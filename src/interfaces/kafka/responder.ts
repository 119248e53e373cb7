// Answers the requests of one connection: decodes each, calls its handler, and encodes the response. connection.ts decides when.
// Large requests and long responses are handled in steps, and a response counts as memory until the client has taken it.
import type { Socket } from 'node:net';
import { loopShare } from '../../common/lib/loop-share.ts';
import { inTurns, type Steps, type WorkQueue } from '../../common/lib/turns.ts';
import type { MemoryBudget } from '../../common/memory/memory-budget.ts';
import type { Audit } from '../../common/security/index.ts';
import { sizeOf } from '../../storage/groups/index.ts';
import { auditEntryOf, prepareAccess } from './access.ts';
import { errorCodeIn, errorIn, errorNameOf, KAFKA_ERRORS, REFUSALS, Refusal } from './errors.ts';
import { asksForAllTopics, offeredApis } from './handlers/metadata.ts';
import { IdlePartitions } from './idle-partitions.ts';
import { type CommitInput, LastCommit, withCorrelationId } from './last-commit.ts';
import { NARROW_ELEMENTS_MAX, ProduceOrder } from './produce-order.ts';
import { FREE_FETCH_BYTES, refusalOf } from './request-sizes.ts';
import { ResponseMemory } from './response-memory.ts';
import type { Session } from './sasl.ts';
import type { Handler, Handlers, KafkaContext } from './types.ts';
import { FetchMemory } from './wide-fetch.ts';
import { TooManyElements } from './wire/bytes.ts';
import {
  decodeRequest,
  encodeResponse,
  type RequestHeader,
  requestSteps,
  responseSteps,
} from './wire/codec.ts';
import { FetchParts } from './wire/fetch-parts.ts';
import type { Api } from './wire/fields.ts';
import { APIS, type ApiName, apiNameOf, type RequestOf, type ResponseOf } from './wire/schema.ts';

/** A larger request may name thousands of topics. */
const SMALL_REQUEST_BYTES = 4 * 1024;
/** A response up to this size does not count as memory. */
const SHORT_RESPONSE_BYTES = 128 * 1024;
/** A small request of these can ask for all groups, partitions, settings or producers. */
const LONG_RESPONSES: ReadonlySet<ApiName> = new Set([
  'ListGroups',
  'DescribeGroups',
  'ConsumerGroupDescribe',
  'OffsetFetch',
  'DescribeConfigs',
  'DescribeProducers',
  'DescribeLogDirs',
  'ListConfigResources',
]);
/** With more topics, their list is a long response too. */
const SHORT_LIST_TOPICS = 1_000;

export interface ResponderOptions {
  readonly session: Session;
  readonly audit?: Audit | undefined;
  readonly handlers: Handlers;
  readonly context: Omit<
    KafkaContext,
    'version' | 'clientId' | 'clientHost' | 'clientSoftware' | 'signal' | 'order' | 'permissions' | 'hold'
  >;
  readonly memory: MemoryBudget;
  /** Shared by all connections: a long response takes several times its size until it is encoded. */
  readonly longResponses: WorkQueue;
  /** Shared too. */
  readonly wideProduces: WorkQueue;
  readonly onRequest: (sample: { api: ApiName; error: string }) => void;
}

/** A whole frame in chunks; null if none is to be sent. */
export type Reply = readonly Buffer[] | null;

/** A request without its bytes, which must not stay in memory while it waits. */
type Call = Omit<RequestHeader, 'body'> & { readonly name: ApiName; readonly isSmall: boolean };
type AnyResponse = Awaited<ReturnType<Handler<ApiName>>>;

export class Responder {
  readonly #options: ResponderOptions;
  readonly #clientHost: string;
  #clientSoftware = '';
  readonly #order = new ProduceOrder();
  /** Belongs to the only request in progress, because pipelined Produce requests hold nothing. */
  readonly #memory: ResponseMemory;
  readonly #idle: IdlePartitions;
  readonly #lastCommit: LastCommit;
  readonly #leaving = new AbortController();
  #isClosed = false;
  #isPipelining = false;

  /** `onEvicted` must close the connection, whose client has stopped reading. */
  constructor(options: ResponderOptions, socket: Socket, onEvicted: () => void) {
    this.#options = options;
    this.#clientHost = socket.remoteAddress ?? '';
    this.#memory = new ResponseMemory(options.memory, socket, this.#leaving.signal, onEvicted);
    this.#idle = new IdlePartitions(options.context.service, options.memory.of('idlePartitions'));
    this.#lastCommit = new LastCommit(options.memory.of('idlePartitions'));
  }

  /** Whether a Produce request may begin before the last request is answered. */
  get isPipelining(): boolean {
    return this.#isPipelining;
  }

  /** Ends long polls, and waits for memory. */
  hurry(): void {
    this.#leaving.abort();
  }

  close(): void {
    this.#isClosed = true;
    this.hurry();
    this.release();
    this.#idle.close();
    this.#lastCommit.forget();
  }

  /** Call it when the client has taken all responses. */
  release(): void {
    this.#memory.release();
  }

  /** `leaveBudget` returns the request's share before it is answered. Rejects with Refusal and MalformedMessage. */
  async respond(header: RequestHeader, leaveBudget: () => void): Promise<Reply> {
    const { session, onRequest } = this.#options;
    const { key, version, correlationId, clientId } = header;
    const name = apiNameOf(key);
    this.#isPipelining = false;
    if (name === null) throw new Refusal('unsupported', `it asked for the API ${key}`);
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
    const isSmall = header.body.length <= SMALL_REQUEST_BYTES;
    const call: Call = { name, key, version, correlationId, clientId, isSmall };
    if (name === 'Produce') return this.#respondToProduce(call, header);
    if (name === 'Fetch' && !isSmall) return this.#respondToLargeFetch(call, header, leaveBudget);
    if (name === 'OffsetCommit' && !isSmall) return this.#respondToLargeCommit(call, header);
    if (this.#isLong(call, header)) return this.#respondLong(call, header);
    const request = isSmall ? decodeRequest(api, header) : await decodeLarge(api, header);
    // It waits for the other members, whose requests need room too. Meanwhile the limits of groups bound its memory.
    if (name === 'JoinGroup') leaveBudget();
    return this.#answer(call, request);
  }

  async #respondToProduce(call: Call, header: RequestHeader): Promise<Reply> {
    const request = decodeNarrowProduce(header);
    if (request === null)
      return this.#options.wideProduces.run(async () =>
        this.#answer(call, await decodeLarge(APIS.Produce, header)),
      );
    this.#isPipelining = true;
    // It must not wait for a turn, or the next request could overtake it.
    const response = await this.#handle({ ...call, isSmall: true }, request);
    return response && encodeResponse(APIS.Produce as Api, call, response);
  }

  async #respondToLargeFetch(call: Call, header: RequestHeader, leaveBudget: () => void): Promise<Reply> {
    const arrivedMs = performance.now();
    const memory = new FetchMemory(this.#options.memory.of('wideFetches'), header.body.length);
    const idle = this.#idle;
    try {
      if (header.body.length > FREE_FETCH_BYTES) await memory.enter(this.#leaving.signal);
      leaveBudget();
      const decoding = idle.begin(new FetchParts(header), call.version, this.#options.session.permissions);
      const request = await decodeInTurns(decoding, header);
      memory.shrinkTo(request);
      const maxWaitMs = request.maxWaitMs - (performance.now() - arrivedMs);
      const response = (await this.#handle(call, { ...request, maxWaitMs }, { idle })) as ResponseOf<'Fetch'>;
      if (this.#isClosed) return null;
      const responses = await inTurns(idle.complete(response, this.#options.session.permissions));
      return await this.#encodeInSteps(call, { ...response, responses: responses as never });
    } finally {
      idle.end();
      memory.leave();
    }
  }

  async #respondToLargeCommit(call: Call, header: RequestHeader): Promise<Reply> {
    const { session, context } = this.#options;
    const input: CommitInput = {
      ...header,
      topics: context.service.topics.all,
      permissions: session.permissions,
    };
    const last = this.#lastCommit.repeatedBy(input);
    if (last !== null) {
      const response = await this.#handle({ ...call, isSmall: true }, last.request, {
        checked: { offsets: last.offsets },
      });
      // After a refusal the whole request is tried, because each partition needs its error.
      if (errorIn(response ?? {}) === null) return withCorrelationId(last.response, call.correlationId);
    }
    this.#lastCommit.forget();
    const request = (await decodeLarge(APIS.OffsetCommit, header)) as RequestOf<'OffsetCommit'>;
    const checked: KafkaContext['checked'] = {};
    const response = await this.#handle(call, request, { checked });
    const reply = await this.#encodeInSteps(call, response);
    // Rights that were granted meanwhile may have been needed.
    const mayKeep = !this.#isClosed && input.permissions.includes(session.permissions);
    if (mayKeep && reply && checked.offsets && errorIn(response ?? {}) === null)
      this.#lastCommit.keep({ ...input, request, offsets: checked.offsets, response: Buffer.concat(reply) });
    return reply;
  }

  #isLong(call: Call, header: RequestHeader): boolean {
    if (!listsAllTopics(call, header))
      return LONG_RESPONSES.has(call.name) && !isOwnOffsetFetch(call, header);
    return this.#options.context.service.topics.all.length > SHORT_LIST_TOPICS;
  }

  #respondLong(call: Call, header: RequestHeader): Reply | Promise<Reply> {
    return this.#options.longResponses.run(async () => {
      if (this.#isClosed) return null;
      return this.#encodeInSteps(call, await this.#handle(call, await decodeLarge(APIS[call.name], header)));
    });
  }

  async #answer(call: Call, request: object): Promise<Reply> {
    const response = await this.#handle(call, request);
    if (response === null) return null;
    const encode = () => this.#encodeInSteps(call, response);
    // It joins the queue of long responses only if it turns out to be one.
    if (call.name === 'OffsetFetch' && sizeOf(response) > SHORT_RESPONSE_BYTES)
      return this.#options.longResponses.run(encode);
    return encode();
  }

  async #encodeInSteps(call: Call, response: AnyResponse): Promise<Reply> {
    if (response === null || this.#isClosed) return null;
    const chunks = await inTurns(responseSteps(APIS[call.name] as Api, call, response));
    const sizeBytes = chunks.reduce((sum, { length }) => sum + length, 0);
    // Fetch has counted its records already.
    if (sizeBytes <= this.#memory.held + SHORT_RESPONSE_BYTES) return chunks;
    if ((await this.#memory.hold(sizeBytes, 'volume')) || this.#leaving.signal.aborted) return chunks;
    throw new Refusal('overloaded', `there was not enough memory for its response of ${sizeBytes} bytes`);
  }

  async #handle(
    { name, version, clientId, isSmall }: Call,
    request: object,
    kept?: Pick<KafkaContext, 'idle' | 'checked'>,
  ): Promise<AnyResponse> {
    const { session, audit, handlers, context, onRequest } = this.#options;
    const handler = handlers[name] as Handler<ApiName>;
    if (name === 'ApiVersions') this.#clientSoftware = softwareIn(request as RequestOf<'ApiVersions'>);
    if (!isSmall && loopShare.spent()) await loopShare.turn();
    const preparing = prepareAccess(session, { name, version }, request, context.service);
    if (preparing !== null) await preparing;
    const audited = audit && auditEntryOf(name, request, context.service, audit.isOn);
    const { permissions, identity } = session;
    const response = await handler(request as never, {
      ...context,
      version,
      clientId,
      clientHost: this.#clientHost,
      clientSoftware: this.#clientSoftware,
      signal: this.#leaving.signal,
      order: this.#order,
      ...kept,
      permissions,
      review: session.review,
      hold: (sizeBytes, source) => this.#memory.hold(sizeBytes, source),
    });
    // It may have waited for records that the token may no longer read. The client repeats it on a new connection.
    if (name === 'Fetch' && !session.permissions.includes(permissions))
      throw new Refusal('unauthenticated', 'its token was removed or limited during a Fetch');
    const error = errorNameOf(errorCodeIn(response ?? {}));
    onRequest({ api: name, error });
    const entry = audited?.(error, permissions);
    if (entry) audit?.record({ ...entry, identity, address: this.#clientHost });
    if (REFUSALS.has(error)) {
      const { groupId: group } = request as { readonly groupId?: string };
      const detail = errorIn(response ?? {})?.errorMessage ?? undefined;
      const fields = {
        api: name,
        error,
        detail,
        group: group?.slice(0, 300),
        clientId,
        client: this.#clientHost,
      };
      context.warn(
        `${name} ${error}`,
        { event: 'kafka-request-refused', ...fields },
        'A request of a Kafka client was refused',
      );
    }
    return response;
  }
}

/** Null if the request is wide. */
function decodeNarrowProduce(header: RequestHeader): object | null {
  try {
    return decodeRequest(APIS.Produce, header, NARROW_ELEMENTS_MAX);
  } catch (error) {
    if (error instanceof TooManyElements) return null;
    throw error;
  }
}

const decodeLarge = (api: Api, header: RequestHeader): Promise<object> =>
  decodeInTurns(requestSteps(api, header), header);

async function decodeInTurns<Request>(decoding: Steps<Request>, header: RequestHeader): Promise<Request> {
  try {
    return await inTurns(decoding);
  } catch (error) {
    throw error instanceof TooManyElements ? tooLarge(header, error.message) : error;
  }
}

/** `excess` says what the request has too much of. */
export const tooLarge = (header: RequestHeader, excess: string): Refusal =>
  new Refusal(
    'too-large',
    `its ${apiNameOf(header.key)} request has ${excess}`,
    refusalOf(header, `the request has ${excess}`),
  );

const softwareIn = ({ clientSoftwareName, clientSoftwareVersion }: RequestOf<'ApiVersions'>): string =>
  `${clientSoftwareName} ${clientSoftwareVersion}`.trim();

/** A consumer asks for the offsets of one group after each rebalance, and reads nothing until it has them. */
const isOwnOffsetFetch = ({ name, isSmall }: Call, header: RequestHeader): boolean =>
  name === 'OffsetFetch' && isSmall && decodeRequest(APIS.OffsetFetch, header).groups.length <= 1;

function listsAllTopics({ name, version, isSmall }: Call, header: RequestHeader): boolean {
  if (!isSmall) return false;
  if (name === 'Metadata') return asksForAllTopics(decodeRequest(APIS.Metadata, header), version);
  return name === 'DescribeTopicPartitions' && decodeRequest(APIS[name], header).topics.length === 0;
}
