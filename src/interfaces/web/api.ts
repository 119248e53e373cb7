// Calls the API of the logger that served this page. Paths are relative, so the page also works below the path of a proxy. A token, if one
// is needed, is kept in this tab only.

import { signal } from '@preact/signals';
import type { ROW, TopicInfo } from '../../common/contract/index.ts';
import type { ValueOf } from '../../common/contract/schema.ts';

export type StoredRecord = ValueOf<typeof ROW>;

const TOKEN = 'distributed-logger-token';
const TIMEOUT_MS = 4000;
/** A record may have megabytes. */
const RECORD_TIMEOUT_MS = 60_000;

export type Problem = { code?: string; title?: string; detail?: string; position?: number };
/** `topic` is null for the default one. */
export type Place = { topic: string | null; partition: number; offset: number };

/** An error that the API answered. */
export class Refused extends Error {
  readonly status: number;
  readonly code: string | null;
  /** With invalid-query: the index of the wrong character. */
  readonly position: number | null;

  constructor(status: number, problem: Problem | null) {
    super(String(problem?.detail ?? problem?.title ?? `HTTP ${status ?? 'without a status'}`));
    this.status = status;
    this.code = problem?.code ?? null;
    this.position = Number.isSafeInteger(problem?.position) ? Number(problem?.position) : null;
  }
}

/** Whether the same request would be refused again. */
export const isFinal = (error: unknown): error is Refused & { isFinal: true } =>
  error instanceof Refused && error.status < 500 && error.status !== 429;

export const isForbidden = (error: unknown): boolean => error instanceof Refused && error.status === 403;

export const messageOf = (error: unknown) => (error instanceof Error ? error.message : String(error));

/** A sentence, once the API has needed a token or rejected this one. */
export const tokenDemand = signal('');

export const token = () => sessionStorage.getItem(TOKEN);
export function keepToken(value: string) {
  if (value === '') sessionStorage.removeItem(TOKEN);
  else sessionStorage.setItem(TOKEN, value);
}

let clockAheadMs = 0;
/** The logger's clock, by which its times are shown. This browser's may be wrong. */
export const loggerNow = () => Date.now() + clockAheadMs;

/** `Date` has whole seconds, so smaller differences mean nothing. */
function compareClocks(date: string | null) {
  const aheadMs = Date.parse(date ?? '') + 500 - Date.now();
  if (Math.abs(aheadMs - clockAheadMs) > 1500) clockAheadMs = aheadMs;
}

/** Rejects with Refused. `about` has the topics, separated by commas, and the partition that the request names. */
export async function call(
  path: string,
  options: RequestInit = {},
  about: { topic?: unknown; partition?: unknown } = {},
) {
  const headers = new Headers(options.headers);
  const kept = token();
  if (kept !== null) headers.set('authorization', `Bearer ${kept}`);
  const redirect = about.topic ? 'manual' : 'follow';
  const response = await fetch(path, { cache: 'no-store', redirect, ...options, headers });
  // Over plain HTTP, a logger cannot tell that its own page asks, and redirects instead of answering not-leader.
  if (response.type === 'opaqueredirect')
    throw (await whatIsMissing(about)) ?? new Refused(503, { detail: 'The request was redirected' });
  compareClocks(response.headers.get('date'));
  if (response.ok) return response;
  const problem = await response.json().catch(() => ({}));
  if (response.status === 401)
    tokenDemand.value = kept === null ? 'The API needs a token.' : 'The API rejects this token.';
  const missing = about.topic && problem?.code === 'not-leader' ? await whatIsMissing(about) : null;
  throw missing ?? new Refused(response.status, problem);
}

/**
 * A follower refers a request for a topic or partition that it lacks to the leader, which this page may not contact. So its own list of
 * topics decides. Null if nothing is missing.
 */
async function whatIsMissing({ topic, partition = 0 }: { topic?: unknown; partition?: unknown }) {
  const { topics } = await getJson<{ topics: TopicInfo[] }>('api/v1/topics');
  for (const name of String(topic).split(',')) {
    if (name.endsWith('*')) continue;
    const found = topics.find((one) => one.name === name);
    if (found === undefined)
      return new Refused(404, { detail: `there is no topic "${name}" on this logger` });
    if (Number(partition) >= found.partitions.length)
      return new Refused(404, { detail: `${name} has no partition ${partition} on this logger` });
  }
  return null;
}

/** The caller names the type, from the contract. */
export async function getJson<Answer>(path: string): Promise<Answer> {
  return (await call(path, { signal: AbortSignal.timeout(TIMEOUT_MS) })).json();
}

export async function transferTo(to: string | null): Promise<{ epoch: number; to: string }> {
  const headers = { 'content-type': 'application/json' };
  const body = JSON.stringify({ to });
  const inTime = AbortSignal.timeout(15_000);
  return (await call('api/v1/leader/transfer', { method: 'POST', headers, body, signal: inTime })).json();
}

/** The committed record at `offset`, or the next one that compaction has left; null if there is none yet. */
export async function readRecord({ topic, partition, offset }: Place): Promise<StoredRecord | null> {
  const log = topic === null ? 'api/v1/log' : `api/v1/topics/${topic}/log`;
  const inTime = AbortSignal.timeout(RECORD_TIMEOUT_MS);
  const text = await (
    await call(
      `${log}?partition=${partition}&offset=${offset}&limit=1&wait=0s`,
      { signal: inTime },
      { topic, partition },
    )
  ).text();
  if (text === '') return null;
  const row = JSON.parse(text.split('\n', 1).join());
  const value = row?.value === undefined ? row?.base64 : row.value;
  if (
    !Number.isSafeInteger(row?.offset) ||
    row.offset < offset ||
    (typeof value !== 'string' && value !== null)
  )
    throw new Error(`the response is not a record at offset ${offset} or later`);
  return row;
}

export const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));
