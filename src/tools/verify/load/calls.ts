// A single read, commit, or append without producer id: each is sent once, with a deadline, and reported as it
// happened. This does not use LogClient, which retries until it succeeds: a history needs each call, and each row as it
// was received. Redirects are followed, because a logger that redirects has done nothing else.

import {
  type Attempted,
  attempt,
  type Call,
  groupOffsetCall,
  type Http,
  type HttpResponse,
  headerOf,
  ROOT,
  readBody,
} from '../../../client/internal.ts';
import { linesIn } from '../../../common/lib/lines.ts';
import type { AppendCall, CallOutcome, CommitCall, ReadCall, ReadRow } from '../history.ts';

const MAX_REDIRECTS = 3;
const MAX_PAGE_BYTES = 16 * 1024 * 1024;
const tooLarge = (): Error => new Error(`a page of more than ${MAX_PAGE_BYTES} bytes`);
const MAX_ANSWER_BYTES = 64 * 1024;
/** Rows per read, to keep the lines of a history short. */
export const PAGE_ROWS = 256;

/** A signal that never aborts: `attempt` has its own deadline. */
const NEVER = new AbortController().signal;

type Called<T> =
  | { readonly outcome: 'ok'; readonly value: T; readonly url: string }
  | {
      readonly outcome: 'refused' | 'unknown';
      readonly code: string;
      readonly extra: Readonly<Record<string, unknown>>;
    };

async function callOnce<T>(http: Http, base: string, call: Call<T>): Promise<Called<T>> {
  let url = base;
  for (let redirects = 0; ; redirects += 1) {
    const result: Attempted<T> = await attempt(http, url, call, NEVER);
    if (result.kind === 'done') return { outcome: 'ok', value: result.value, url };
    if (result.kind === 'final') {
      const { outcome, code, extra } = result.error;
      return { outcome: outcome === 'unknown' ? 'unknown' : 'refused', code, extra };
    }
    if (result.kind === 'retry') {
      const { outcome, reason } = result;
      return { outcome: outcome === 'unknown' ? 'unknown' : 'refused', code: reason, extra: {} };
    }
    if (redirects === MAX_REDIRECTS) return { outcome: 'refused', code: 'redirect-loop', extra: {} };
    url = result.to;
  }
}

type PlainAppend = Pick<AppendCall, 'outcome' | 'offset' | 'count' | 'epoch' | 'code'>;

/** Appends one text, without producer id and on its own connection, as curl does. `url` is the logger that answered. */
export async function appendOnce(
  http: Http,
  base: string,
  { path, value, timeoutMs }: { readonly path: string; readonly value: string; readonly timeoutMs: number },
): Promise<{ readonly append: PlainAppend; readonly url: string | null }> {
  const called = await callOnce(http, base, {
    method: 'POST',
    path,
    headers: { 'content-type': 'text/plain', connection: 'close' },
    body: Buffer.from(value),
    timeoutMs,
    consume: async (response) => JSON.parse((await readBody(response, MAX_ANSWER_BYTES)).toString('utf8')),
  });
  if (called.outcome !== 'ok') return { append: { outcome: called.outcome, code: called.code }, url: null };
  const { offset, count, epoch } = called.value as Record<string, number>;
  if (offset === undefined || count === undefined || epoch === undefined)
    return { append: { outcome: 'unknown', code: 'bad-answer' }, url: null };
  return { append: { outcome: 'ok', offset, count, epoch }, url: called.url };
}

/** Resolves with the name of the default topic, or with null if the logger does not answer. */
export async function defaultTopicOnce(http: Http, base: string, timeoutMs: number): Promise<string | null> {
  const called = await callOnce<string>(http, base, {
    method: 'GET',
    path: `${ROOT}/topics`,
    timeoutMs,
    consume: async (response) => JSON.parse(String(await readBody(response, MAX_PAGE_BYTES))).topics[0].name,
  });
  return called.outcome === 'ok' ? called.value : null;
}

interface CommitRequest extends Pick<CommitCall, 'group' | 'offset'> {
  readonly topic: string;
  readonly partition: number | undefined;
  readonly timeoutMs: number;
}

export async function commitOnce(
  http: Http,
  base: string,
  { group, topic, partition, offset, timeoutMs }: CommitRequest,
): Promise<Pick<CommitCall, 'outcome' | 'code'>> {
  const called = await callOnce(http, base, groupOffsetCall(group, topic, offset, timeoutMs, partition));
  return called.outcome === 'ok' ? { outcome: 'ok' } : { outcome: called.outcome, code: called.code };
}

export interface ReadRequest {
  readonly group?: string;
  readonly logger: string;
  readonly path: string;
  readonly consistency: ReadCall['consistency'];
  readonly offset: ReadCall['offset'];
  readonly limit: number;
  readonly waitMs: number;
  readonly timeoutMs: number;
}

export type Answer = Pick<ReadCall, 'outcome' | 'records' | 'commit' | 'code' | 'first'>;

export async function readOnce(http: Http, request: ReadRequest): Promise<Answer> {
  const query = new URLSearchParams({ offset: String(request.offset), limit: String(request.limit) });
  if (request.group !== undefined) query.set('group', request.group);
  if (request.waitMs > 0) query.set('wait', `${request.waitMs}ms`);
  if (request.consistency === 'linearizable') query.set('consistency', 'linearizable');
  const called = await callOnce(http, request.logger, {
    method: 'GET',
    path: `${request.path}${request.path.includes('?') ? '&' : '?'}${query}`,
    timeoutMs: request.timeoutMs + request.waitMs,
    consume: rowsOf,
  });
  if (called.outcome === 'ok') return called.value;
  const { commit, first } = called.extra;
  return {
    outcome: called.outcome,
    code: called.code,
    records: [],
    commit: typeof commit === 'number' ? commit : null,
    ...(typeof first === 'number' && { first }),
  };
}

/** Returns the rows received. The outcome is `unknown` if the response was incomplete. */
async function rowsOf(response: HttpResponse): Promise<Answer> {
  const commit = Number(headerOf(response, 'log-commit') ?? Number.NaN);
  const records: ReadRow[] = [];
  let outcome: CallOutcome = 'ok';
  let sizeBytes = 0;
  try {
    for await (const { bytes, ended } of linesIn(response.body, MAX_PAGE_BYTES, tooLarge)) {
      if (ended) records.push(rowOf(bytes.toString('utf8')));
      else outcome = 'unknown';
      sizeBytes += bytes.length;
      if (sizeBytes > MAX_PAGE_BYTES) throw tooLarge();
    }
  } catch {
    // The response broke off, through the deadline or the server. The rows received before count.
    outcome = 'unknown';
  }
  const known = Number.isSafeInteger(commit) ? commit : null;
  return { outcome: known === null ? 'unknown' : outcome, records, commit: known };
}

function rowOf(line: string): ReadRow {
  const { offset, value, base64, epoch, timestamp } = JSON.parse(line);
  return [offset, value ?? `base64:${base64 ?? ''}`, epoch, timestamp];
}

// A list of URLs: moves to the next one after a failure.

export class Targets {
  readonly #urls: readonly string[];
  #at = 0;

  constructor(urls: readonly string[]) {
    this.#urls = urls;
  }

  get current(): string {
    return this.#urls[this.#at % this.#urls.length] as string;
  }

  failed(): void {
    this.#at += 1;
  }
}
