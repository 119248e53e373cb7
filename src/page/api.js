// Calls the API of the logger that served this page. Paths are relative, so the page also works below the path of a proxy. A token, if one
// is needed, is kept in this tab only.

/** @import { ROW, TopicInfo } from '../contract/index.ts' */
/** @typedef {import('../contract/schema.ts').ValueOf<typeof ROW>} Row */

const TOKEN = 'distributed-logger-token';
const TIMEOUT_MS = 4000;
/** A record may have megabytes. */
const RECORD_TIMEOUT_MS = 60_000;

/** @typedef {{ code?: string, title?: string, detail?: string, position?: number }} Problem */
/** @typedef {{ topic: string | null, partition: number, offset: number }} Place `topic` is null for the default one. */

/** An error that the API answered. */
export class Refused extends Error {
  /** @param {number} status @param {Problem | null} problem */
  constructor(status, problem) {
    super(String(problem?.detail ?? problem?.title ?? `HTTP ${status ?? 'without a status'}`));
    this.status = status;
    this.code = problem?.code ?? null;
    /** With invalid-query: the index of the wrong character. */
    this.position = Number.isSafeInteger(problem?.position) ? Number(problem?.position) : null;
  }
}

/** Whether the same request would be refused again. @param {unknown} error @returns {error is Refused & { isFinal: true }} */
export const isFinal = (error) => error instanceof Refused && error.status < 500 && error.status !== 429;

/** @param {unknown} error */
export const messageOf = (error) => (error instanceof Error ? error.message : String(error));

/** @type {(reason: string) => void} */
let onTokenWanted = () => {};
/** `wanted` is called with a sentence when the API needs a token or rejects this one. @param {(reason: string) => void} wanted */
export function whenTokenWanted(wanted) {
  onTokenWanted = wanted;
}

export const token = () => sessionStorage.getItem(TOKEN);
/** @param {string} value */
export function useToken(value) {
  if (value === '') sessionStorage.removeItem(TOKEN);
  else sessionStorage.setItem(TOKEN, value);
}

let clockAheadMs = 0;
/** The logger's clock, by which its times are shown. This browser's may be wrong. */
export const loggerNow = () => Date.now() + clockAheadMs;

/** `Date` has whole seconds, so smaller differences mean nothing. @param {string | null} date */
function compareClocks(date) {
  const aheadMs = Date.parse(date ?? '') + 500 - Date.now();
  if (Math.abs(aheadMs - clockAheadMs) > 1500) clockAheadMs = aheadMs;
}

/**
 * Rejects with Refused. `about` has the topics, separated by commas, and the partition that the request names.
 * @param {string} path @param {RequestInit} options @param {{ topic?: unknown, partition?: unknown }} about
 */
export async function call(path, options = {}, about = {}) {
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
    onTokenWanted(kept === null ? 'The API needs a token.' : 'The API rejects this token.');
  const missing = about.topic && problem?.code === 'not-leader' ? await whatIsMissing(about) : null;
  throw missing ?? new Refused(response.status, problem);
}

/**
 * A follower refers a request for a topic or partition that it lacks to the leader, which this page may not contact. So its own list of
 * topics decides. Null if nothing is missing.
 * @param {{ topic?: unknown, partition?: unknown }} about
 */
async function whatIsMissing({ topic, partition = 0 }) {
  /** @type {{ topics: TopicInfo[] }} */
  const { topics } = await getJson('api/v1/topics');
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

/** The caller names the type, from the contract. @param {string} path */
export async function getJson(path) {
  return (await call(path, { signal: AbortSignal.timeout(TIMEOUT_MS) })).json();
}

/** @param {string | null} to @returns {Promise<{ epoch: number, to: string }>} */
export async function transferTo(to) {
  const headers = { 'content-type': 'application/json' };
  const body = JSON.stringify({ to });
  const signal = AbortSignal.timeout(15_000);
  return (await call('api/v1/leader/transfer', { method: 'POST', headers, body, signal })).json();
}

/**
 * The committed record at `offset`, or the next one that compaction has left; null if there is none yet.
 * @param {Place} place @returns {Promise<Row | null>}
 */
export async function readRecord({ topic, partition, offset }) {
  const log = topic === null ? 'api/v1/log' : `api/v1/topics/${topic}/log`;
  const signal = AbortSignal.timeout(RECORD_TIMEOUT_MS);
  const text = await (
    await call(
      `${log}?partition=${partition}&offset=${offset}&limit=1&wait=0s`,
      { signal },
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
