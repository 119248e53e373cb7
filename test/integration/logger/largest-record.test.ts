// The largest record that the configuration permits must pass every limit between a client and the disks of
// all loggers.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { BODY_MAX_BYTES } from '../../../src/common/limits.ts';
import { sharedConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { Loggers } from '../../support/loggers.ts';

const consul = sharedConsul();
const TIMEOUT_MS = 60_000;
const LIMIT = String(BODY_MAX_BYTES);

async function post(api: string, type: string, body: Buffer): Promise<number> {
  const response = await fetch(`${api}/api/v1/log`, {
    method: 'POST',
    headers: { 'content-type': type },
    body,
    signal: AbortSignal.timeout(TIMEOUT_MS),
  });
  const text = await response.text();
  assert.equal(response.status, 200, text);
  return (JSON.parse(text) as { offset: number }).offset;
}

async function digestAt(api: string, offset: number): Promise<string | null> {
  const url = `${api}/api/v1/log?offset=${offset}&limit=1`;
  const response = await fetch(url, { signal: AbortSignal.timeout(TIMEOUT_MS) });
  const text = await response.text();
  if (response.status !== 200 || text === '') return null;
  const { value } = JSON.parse(text) as { value: string };
  return digest(value);
}

const digest = (value: string | Buffer): string => createHash('sha256').update(value).digest('hex');

test('a record of the largest size is acknowledged at the first attempt, and replicated to all', async (t) => {
  const loggers = await Loggers.start(t, {
    consulUrls: consul().urls,
    environment: {
      DLOG_BODY_LIMIT_BYTES: LIMIT,
      DLOG_RECORD_LIMIT_BYTES: LIMIT,
      DLOG_MAX_PENDING_BYTES: LIMIT,
      DLOG_APPEND_TIMEOUT_MS: String(TIMEOUT_MS),
    },
  });
  const value = Buffer.alloc(BODY_MAX_BYTES, 'the largest record ');
  const { api: leader } = await loggers.inSync();
  const offset = await post(leader, 'text/plain', value);
  // One JSON string is parsed in one step.
  const element = Buffer.from(value)
    .fill('"', 0, 1)
    .fill('"', BODY_MAX_BYTES - 1);
  assert.equal(await post(leader, 'application/x-ndjson', element), offset + 1);
  for (const { api } of loggers.all)
    assert.equal(await eventually('it is read', () => digestAt(api, offset)), digest(value));
});
