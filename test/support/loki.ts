// Requests of Loki's API, for tests.
import assert from 'node:assert/strict';
import { send } from './api.ts';
import { field } from './ingest.ts';

export const NOON_MS = Date.UTC(2023, 0, 31, 12);
/** So many seconds after noon, and nanoseconds. */
export const nanos = (seconds: number, more = 0): string =>
  String(BigInt(NOON_MS + 1000 * seconds) * 1_000_000n + BigInt(more));
export const JSON_BODY = { 'content-type': 'application/json' };

export const push = (url: string, streams: unknown, headers = {}) =>
  send(`${url}/loki/api/v1/push`, {
    body: JSON.stringify({ streams }),
    headers: { ...JSON_BODY, ...headers },
  });

/** By default for the hour after noon. */
export const call = (url: string, path: string, given = {}, headers = {}) =>
  send(`${url}/loki/api/v1/${path}?${new URLSearchParams({ start: nanos(0), end: nanos(3600), ...given })}`, {
    headers,
  });

export async function ask(...parameters: Parameters<typeof call>) {
  const { status, text } = await call(...parameters);
  assert.equal(status, 200, text);
  return JSON.parse(text);
}

export const linesOf = (streams): string[] => streams.flatMap(({ values }) => values.map(([, line]) => line));

function varint(number: number): Buffer {
  const bytes = [];
  for (let rest = number; rest > 0 || bytes.length === 0; rest = Math.floor(rest / 128))
    bytes.push((rest % 128) + (rest >= 128 ? 128 : 0));
  return Buffer.from(bytes);
}

/** As one literal. */
export function snappy(plain: Buffer): Buffer {
  const head = Buffer.from([63 << 2, 0, 0, 0, 0]);
  head.writeUInt32LE(Math.max(0, plain.length - 1), 1);
  return Buffer.concat([varint(plain.length), head, plain]);
}

export const protobufEntry = (seconds: number, more: number, line: string, metadata = {}): Buffer =>
  field(
    2,
    field(1, Buffer.of(8), varint(NOON_MS / 1000 + seconds), Buffer.of(16), varint(more)),
    field(2, line),
    ...Object.entries<string>(metadata).map(([name, value]) => field(3, field(1, name), field(2, value))),
  );
