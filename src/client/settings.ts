// The client's options, with their defaults and checks. An invalid option throws a TypeError at once instead of failing later.
import type { Duplex } from 'node:stream';
import type { RetryReason } from './errors.ts';
import { RotatingToken } from './rotating-token.ts';

/**
 * Opens a connection to a port of a host, under the names that the loggers use for themselves. The client adds TLS if needed. `signal`
 * aborts when the connection is no longer wanted.
 */
export type Dial = (host: string, port: number, signal: AbortSignal) => Promise<Duplex>;

/**
 * PEM certificates of the authorities to trust instead of Node's own. A function is called for each connection, so certificates can be
 * rotated; undefined means Node's own.
 */
export type Authorities = string | (() => string | undefined);

export interface ConsulOptions {
  /** Base URLs of Consul servers or agents. They are tried in turn. */
  readonly urls: readonly string[];
  /** Name of the loggers' cluster. */
  readonly cluster?: string;
  /** ACL token that may read `key_prefix "distributed-logger/<cluster>/"`. A function is called for each request. */
  readonly token?: string | (() => string);
  /** Authorities to trust for Consul's https:// URLs. */
  readonly ca?: Authorities;
}

/** Where to find the loggers and how long to wait for them. `target`, `consul` or both are required. */
export interface ClientOptions {
  /** Base URL of the leader Service, or of any loggers. Followers redirect to the leader. */
  readonly target?: string | readonly string[];
  /** Finds the leader in Consul and watches for changes. */
  readonly consul?: ConsulOptions;
  /** The topic to read and append to. Without it, the default topic. */
  readonly topic?: string;
  /** The partition of that topic. If it has several, reads and records with a key require one, and other records go to partition 0. */
  readonly partition?: number | undefined;
  /** Deadline of one attempt. If another leader becomes known, the attempt ends earlier. */
  readonly requestTimeoutMs?: number;
  /** Deadline for opening a TCP or TLS connection. Short by default, since a dead node does not respond at all. */
  readonly connectTimeoutMs?: number;
  /** Each of these two deadlines doubles when it expires, up to this, for loggers that may be far away. By default they are fixed. */
  readonly maxTimeoutMs?: number;
  /** Maximum wait between two attempts. */
  readonly retryMaxMs?: number;
  /** Called for every failed attempt that will be repeated. The default emits a Node.js warning once a call has failed for 5 s. */
  readonly onRetry?: (retry: Retry) => void;
  /** Bearer token for the loggers; empty for none. A function is called for each request, so the token can be rotated. */
  readonly token?: string | (() => string) | undefined;
  /** Path of a file with the bearer token, instead of `token`; empty for none. The client notices when the file changes. */
  readonly tokenFile?: string | undefined;
  /**
   * Authorities to trust for loggers with https:// URLs. If this is set or a target is https://, the client uses no http:// address
   * except the given targets.
   */
  readonly ca?: Authorities;
  /** Opens every connection to a logger, for use with a tunnel, a proxy or a port-forward. */
  readonly dial?: Dial;
}

/** A failed attempt that will be repeated. */
export interface Retry {
  readonly reason: RetryReason;
  readonly detail: string;
  /** Address of the logger; null if none was known. */
  readonly url: string | null;
  /** Number of the failed attempt, starting at 1. */
  readonly attempt: number;
  /** Time since the first failed attempt of this call. */
  readonly failingMs: number;
}

/** Credentials that may change while a client is in use. */
export interface Access {
  /** Bearer token for the loggers; empty for none. */
  readonly token: () => string;
  /** Authorities to trust; undefined for Node's own. */
  readonly ca: () => string | undefined;
}

export interface ConsulSettings extends Access {
  readonly urls: readonly string[];
  readonly cluster: string;
}

export interface Settings {
  /** The configured addresses, without trailing slashes. Empty with Consul alone. */
  readonly seeds: readonly string[];
  readonly consul: ConsulSettings | null;
  /** Path of the topic's routes. */
  readonly topicPath: string;
  readonly partition: number | undefined;
  readonly requestTimeoutMs: number;
  readonly connectTimeoutMs: number;
  /** 0 if the deadlines are fixed. */
  readonly maxTimeoutMs: number;
  readonly retryMaxMs: number;
  readonly access: Access;
  /** The source of `access.token`; null without `tokenFile`. */
  readonly rotatingToken: RotatingToken | null;
  /** Use no http:// URL except the seeds, so the token is never sent unencrypted by surprise. */
  readonly httpsOnly: boolean;
  readonly onRetry: (retry: Retry) => void;
  readonly dial: Dial | null;
}

const DEFAULT_REQUEST_TIMEOUT_MS = 2000;
const DEFAULT_CONNECT_TIMEOUT_MS = 250;
const DEFAULT_RETRY_MAX_MS = 1000;

/** Path of the API, and of the default topic's routes. */
export const ROOT = '/api/v1';
export const pathOfTopic = (topic: string): string => `${ROOT}/topics/${encodeURIComponent(topic)}`;

/** Appends the partition to the path and query of a call. */
export const inPartition = (path: string, partition: number | undefined): string =>
  partition === undefined ? path : `${path}${path.includes('?') ? '&' : '?'}partition=${partition}`;

function validPartition(partition: number): number {
  if (!Number.isInteger(partition) || partition < 0)
    throw new TypeError(`partition is ${partition}: expected a whole number, 0 or higher`);
  return partition;
}

export function settingsOf(options: ClientOptions): Settings {
  const { target = [], consul, topic, onRetry = warnOfLongFailures(), dial = null } = options;
  const seeds = [target].flat().map(validUrl);
  const rotatingToken = rotatingTokenOf(options);
  return {
    seeds,
    consul: consul === undefined ? null : validConsul(consul),
    topicPath: topic === undefined ? ROOT : pathOfTopic(topic),
    partition: options.partition === undefined ? undefined : validPartition(options.partition),
    requestTimeoutMs: positive('requestTimeoutMs', options.requestTimeoutMs, DEFAULT_REQUEST_TIMEOUT_MS),
    connectTimeoutMs: positive('connectTimeoutMs', options.connectTimeoutMs, DEFAULT_CONNECT_TIMEOUT_MS),
    maxTimeoutMs: options.maxTimeoutMs === undefined ? 0 : positive('maxTimeoutMs', options.maxTimeoutMs, 0),
    retryMaxMs: positive('retryMaxMs', options.retryMaxMs, DEFAULT_RETRY_MAX_MS),
    access: accessOf({ ...options, ...(rotatingToken && { token: () => rotatingToken.current() }) }),
    rotatingToken,
    httpsOnly: options.ca !== undefined || seeds.some((url) => url.startsWith('https:')),
    onRetry,
    dial,
  };
}

function rotatingTokenOf({ token, tokenFile }: ClientOptions): RotatingToken | null {
  if (!tokenFile) return null;
  if (token) throw new TypeError('the options "token" and "tokenFile" cannot be used together');
  return new RotatingToken(tokenFile);
}

const WARN_AFTER_MS = 5000;
const WARN_EVERY_MS = 60_000;

/** The default `onRetry`. Without it, a call to a wrong address would wait forever and print nothing. */
function warnOfLongFailures(): (retry: Retry) => void {
  let nextMs = 0;
  return ({ url, detail, failingMs }) => {
    const nowMs = performance.now();
    if (failingMs < WARN_AFTER_MS || nowMs < nextMs) return;
    nextMs = nowMs + WARN_EVERY_MS;
    const where = url === null || detail.includes(url) ? '' : `${url}: `;
    process.emitWarning(`no answer for ${Math.round(failingMs / 1000)} s, trying again: ${where}${detail}`, {
      type: 'DistributedLoggerWarning',
    });
  };
}

export function accessOf({ token = '', ca }: Pick<ClientOptions, 'token' | 'ca'>): Access {
  return {
    token: typeof token === 'function' ? token : () => token,
    ca: typeof ca === 'function' ? ca : () => ca,
  };
}

function validConsul({ urls, cluster = 'default', ...access }: ConsulOptions): ConsulSettings {
  if (urls.length === 0) throw new TypeError('consul.urls is empty');
  if (!/^[a-z0-9-]+$/.test(cluster))
    throw new TypeError(
      `consul.cluster is ${JSON.stringify(cluster)}: expected lower-case letters, digits and dashes`,
    );
  return { urls: urls.map(validUrl), cluster, ...accessOf(access) };
}

function validUrl(text: string): string {
  const url = URL.canParse(text) ? new URL(text) : null;
  if (!url || !/^https?:$/.test(url.protocol) || url.search !== '' || url.hash !== '')
    throw new TypeError(`${JSON.stringify(text)} is not an http:// or https:// base URL`);
  return url.href.replace(/\/$/, '');
}

function positive(name: string, value: number | undefined, fallback: number): number {
  if (value !== undefined && !(value > 0 && value < 2 ** 31)) throw new TypeError(`${name} is ${value}`);
  return value ?? fallback;
}
