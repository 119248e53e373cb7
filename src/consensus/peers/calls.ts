// Requests from one logger to another that are no part of replication; call-table.ts lists them.
// They travel in keepalives, so a logger that does not know the kind of a call ignores it, and the call times out.

import { LoggerError } from '../../common/errors.ts';
import { Deadline } from '../../common/lib/deadline.ts';
import { isObject, whole } from '../../common/lib/shapes.ts';
import { CALL_SHAPES, type CallKind, type ReplyOf, type RequestOf } from './call-table.ts';
import { CALL_TIMEOUT_MS, CALLS_MAX } from './limits.ts';
import type { Link } from './links.ts';
import { KEEPALIVE } from './messages.ts';
import type { CallHandler, PeerCalls } from './types.ts';

interface Pending {
  readonly link: Link;
  readonly end: (reply: { readonly body: unknown } | null) => void;
}

export class Calls implements PeerCalls {
  readonly #linkTo: (id: string) => Link | undefined;
  readonly #pending = new Map<number, Pending>();
  readonly #handlers = new Map<unknown, (request: unknown) => Promise<unknown>>();
  #lastNumber = 0;

  constructor(linkTo: (id: string) => Link | undefined) {
    this.#linkTo = linkTo;
  }

  serve<Kind extends CallKind>(kind: Kind, handler: CallHandler<Kind>): void {
    this.#handlers.set(kind, (request) =>
      handler(CALL_SHAPES[kind].request(request) ? (request as RequestOf<Kind>) : null),
    );
  }

  call<Kind extends CallKind>(id: string, kind: Kind, request: RequestOf<Kind>): Promise<ReplyOf<Kind>> {
    const link = this.#linkTo(id);
    if (link === undefined) return Promise.reject(new LoggerError('no-leader', `${id} is not connected`));
    if (this.#pending.size >= CALLS_MAX) return Promise.reject(new LoggerError('overloaded'));
    this.#lastNumber += 1;
    const number = this.#lastNumber;
    return new Promise((resolve, reject) => {
      const end: Pending['end'] = (reply) => {
        deadline.clear();
        this.#pending.delete(number);
        if (reply === null) reject(new LoggerError('outcome-unknown', `${id} did not reply`));
        else if (CALL_SHAPES[kind].reply(reply.body)) resolve(reply.body as ReplyOf<Kind>);
        else reject(new LoggerError('internal', `${id} sent an invalid reply to ${kind}`));
      };
      const deadline = new Deadline(CALL_TIMEOUT_MS, () => end(null)).unref();
      this.#pending.set(number, { link, end });
      link.channel.send({ ...KEEPALIVE, call: { number, kind, body: request } });
    });
  }

  /** Takes the fields of a keepalive. */
  receive(link: Link, { call, reply }: Readonly<Record<string, unknown>>): void {
    if (isNumbered(call))
      void this.#handlers
        .get(call.kind)?.(call.body)
        .then((body) => link.channel.send({ ...KEEPALIVE, reply: { number: call.number, body } }));
    if (!isNumbered(reply)) return;
    const pending = this.#pending.get(reply.number);
    if (pending?.link === link) pending.end({ body: reply.body });
  }

  lost(link: Link): void {
    for (const pending of this.#pending.values()) if (pending.link === link) pending.end(null);
  }
}

const isNumbered = (
  value: unknown,
): value is Readonly<Record<string, unknown>> & { readonly number: number } =>
  isObject(value) && whole(value.number);
