// Watches the loggers' register in Consul with blocking queries, which report a new leader within a round trip. While Consul is
// unreachable the known leader stays valid, because no other can be elected without Consul.

import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '../common/errors.ts';
import { backoffMs } from '../common/lib/backoff.ts';
import { isObject, whole } from '../common/lib/shapes.ts';
import { AnswerError, baseUrl, parsedJson } from './answers.ts';
import { type Http, type HttpResponse, headerOf, readBody } from './http.ts';
import type { ConsulSettings } from './settings.ts';

const WAIT_SECONDS = 10;
/** Consul extends the wait by up to a sixteenth. The 2 s on top are for the network. */
const TIMEOUT_MS = WAIT_SECONDS * 1000 * (1 + 1 / 16) + 2000;
const RETRY = { firstMs: 10, maxMs: 1000 };
/** Pause after a response without news. Keeps the loop from spinning if a server does not block. */
const PAUSE_MS = 10;
const MAX_ANSWER_BYTES = 512 * 1024; // fits Consul's largest value in base64
const NOT_JSON = 'the response from Consul contains invalid JSON';

/** The leader named in the register. A hint: it is written before the new leader has reached its majority. */
export interface RegisteredLeader {
  readonly id: string;
  /** Base URL of its HTTP API. */
  readonly api: string;
  readonly epoch: number;
  /** False if no session holds the lock, so there may be no leader. */
  readonly locked: boolean;
}

export interface LeaderHandlers {
  /** Called with the first result and after every change. Null if there is no register. */
  onLeader(leader: RegisteredLeader | null): void;
  /** Called when a query failed and will be repeated. */
  onError?(detail: string): void;
}

interface Seen {
  readonly index: number;
  readonly leader: RegisteredLeader | null;
}

/** Watches until `signal` aborts; never rejects. */
export async function watchRegister(
  http: Http,
  { urls, cluster, token }: ConsulSettings,
  handlers: LeaderHandlers,
  signal: AbortSignal,
): Promise<void> {
  const key = `distributed-logger/${cluster}/leader`;
  let index = 0;
  let reported = 0;
  for (let failures = 0, at = 0; !signal.aborted;) {
    const path = `/v1/kv/${key}?index=${index}&wait=${WAIT_SECONDS}s`;
    const limits = { timeoutMs: TIMEOUT_MS, signal };
    const current = token();
    const headers: Record<string, string> = current === '' ? {} : { 'x-consul-token': current };
    try {
      const question = { method: 'GET', path, headers } as const;
      const seen = await http.request(urls[at] as string, question, limits, (response) =>
        read(response, key),
      );
      // After a restore of Consul the index is lower, or at first the same (see src/consensus/consul/register-watch.ts). A query for it
      // would block, so the next one reads without blocking.
      const moved = seen.index !== reported;
      reported = seen.index < index ? 0 : seen.index;
      index = seen.index <= index ? 0 : seen.index;
      failures = 0;
      if (moved) handlers.onLeader(seen.leader);
      else await sleep(PAUSE_MS, undefined, { signal }).catch(() => undefined);
    } catch (error) {
      if (signal.aborted) return;
      handlers.onError?.(`${urls[at]}: ${messageOf(error)}`);
      failures += 1;
      at = (at + 1) % urls.length;
      await sleep(backoffMs(Math.ceil(failures / urls.length), RETRY), undefined, { signal }).catch(
        () => undefined, // aborted: the loop ends
      );
    }
  }
}

async function read(response: HttpResponse, key: string): Promise<Seen> {
  const body = (await readBody(response, MAX_ANSWER_BYTES)).toString('utf8');
  const index = Number(headerOf(response, 'x-consul-index') ?? Number.NaN);
  // Consul's indexes start at 1.
  const hasIndex = whole(index) && index > 0;
  if (response.status === 404 && hasIndex) return { index, leader: null };
  if (response.status !== 200 || !hasIndex)
    throw new AnswerError(`HTTP status ${response.status}: ${body.slice(0, 200)}`);
  const pairs = parsedJson(body, NOT_JSON);
  const pair: unknown = Array.isArray(pairs) ? pairs[0] : null;
  if (!isObject(pair) || pair.Key !== key)
    throw new AnswerError('the response from Consul does not contain the register');
  return { index, leader: leaderIn(pair) };
}

function leaderIn({ Value, Session }: Readonly<Record<string, unknown>>): RegisteredLeader {
  const value = parsedJson(Buffer.from(String(Value), 'base64').toString('utf8'), NOT_JSON);
  const { epoch, leader } = isObject(value) ? value : {};
  const { id, api } = isObject(leader) ? leader : {};
  const url = baseUrl(api);
  if (!whole(epoch) || typeof id !== 'string' || url === null)
    throw new AnswerError('the register holds no leader');
  return { id, api: url, epoch, locked: typeof Session === 'string' && Session !== '' };
}
