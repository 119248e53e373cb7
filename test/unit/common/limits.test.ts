// Size limits that depend on each other: data that one of them admits must pass the next one too.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeBatch, stampBatch } from '../../../src/common/batch/index.ts';
import { loggerSettings, readConfig } from '../../../src/common/config.ts';
import {
  adjustLimits,
  BATCH_MAX_SIZE_BYTES,
  BODY_MAX_BYTES,
  budgetOf,
  INBOX_MAX_BYTES,
  memoryWarning,
  PAYLOAD_BYTES_MAX,
  plannedMemoryOf,
  RECORDS_PER_APPEND_MAX,
  retentionWarnings,
  SEND_BUFFER_BYTES_MAX,
  segmentSizeOf,
  UNWRITTEN_MAX_BYTES,
} from '../../../src/common/limits.ts';
import { encodeFrame } from '../../../src/consensus/peers/frames.ts';
import { encodeMessage } from '../../../src/consensus/peers/messages.ts';
import type { Message } from '../../../src/consensus/replica/index.ts';
import { BOUNDS } from '../../../src/interfaces/http/bounds.ts';
import { batchOfElements, batchOfRaw } from '../../../src/interfaces/http/request/records.ts';
import { Stream } from '../../../src/logger/driver/streams.ts';
import type { Log } from '../../../src/storage/log/index.ts';

const MiB = 1024 * 1024;

const fits = { recordBytes: BODY_MAX_BYTES, maxRecords: BOUNDS.maxRecordsPerAppend };

/**
 * The maximum number of records in a body of maximum size, each with a key and a value that fills the
 * remaining space.
 */
function manyRecords(): Buffer {
  const wrapping = '{"key":"k","value":""},'.length;
  const value = 'v'.repeat(Math.floor((BODY_MAX_BYTES - 2) / RECORDS_PER_APPEND_MAX) - wrapping);
  const element = `{"key":"k","value":"${value}"}`;
  return Buffer.from(`[${Array(RECORDS_PER_APPEND_MAX).fill(element).join()}]`);
}

test('the largest body fits into the largest batch, as one record or as many', async () => {
  const one = Buffer.alloc(BODY_MAX_BYTES, 'x');
  const many = await batchOfElements('application/json', manyRecords(), fits, null);
  for (const batch of [(await batchOfRaw(one, fits, null)).bytes, many.bytes])
    assert.ok(batch.length <= BATCH_MAX_SIZE_BYTES, `${batch.length} bytes`);
  const empty = Array(RECORDS_PER_APPEND_MAX).fill({ key: Buffer.alloc(1), value: Buffer.alloc(0) });
  const overhead = encodeBatch(empty, { timestampMs: 0, producer: null }).length;
  assert.ok(BODY_MAX_BYTES + overhead - RECORDS_PER_APPEND_MAX < BATCH_MAX_SIZE_BYTES);
});

/**
 * Creates a log of batches that end at 1, 2, …, and returns what a stream sends before the first
 * acknowledgement.
 */
function sentUnacknowledged(batches: readonly Buffer[]): { bytes: number; messages: Message[] } {
  for (const [offset, batch] of batches.entries()) stampBatch(batch, offset, 1);
  const messages: Message[] = [];
  const log = {
    first: 0,
    end: batches.length,
    tables: { guardsDeletion: false },
    epochs: [{ epoch: 1, start: 0 }],
    readRecent: (from: number) => batches.slice(from, from + 1),
  } as unknown as Log;
  const parts = {
    log,
    transport: { send: (_: number, message: Message) => messages.push(message) },
    clock: { now: () => 0, after: () => () => {} },
    event: ({ type }: { type: string }) => assert.fail(type),
    note: (text: string) => assert.fail(text),
    commit: () => 0,
  };
  const position = { epoch: 1, end: 0 };
  new Stream(parts, { link: 1, epoch: 1, stream: 1, position, until: null }).pump();
  let bytes = 0;
  for (const message of messages)
    if (message.type === 'batches') for (const batch of message.batches) bytes += batch.length;
  return { bytes, messages };
}

test('a stream in flight fits the receiver’s inbox, its messages fit a frame, and all of them a link', () => {
  const one = (size: number): Buffer =>
    encodeBatch([{ value: Buffer.alloc(size) }], { timestampMs: 0, producer: null });
  // Fill the window up to one byte, and then add a batch of maximum size.
  const window = Array.from({ length: 8 }, (_, at) => one(MiB - (at === 0 ? 1000 : 80)));
  const largest = one(BATCH_MAX_SIZE_BYTES - 61 - 20);
  const { bytes, messages } = sentUnacknowledged([...window, largest, one(1)]);
  assert.equal(messages.length, 9);
  assert.ok(bytes > 72 * MiB && bytes <= INBOX_MAX_BYTES, `${bytes} bytes`);
  assert.ok(bytes * 2 <= SEND_BUFFER_BYTES_MAX && bytes <= UNWRITTEN_MAX_BYTES);
  const { header, payload } = encodeMessage(messages.at(-1) as Message);
  assert.ok(encodeFrame(header, payload).length > 1);
  assert.ok(largest.length <= PAYLOAD_BYTES_MAX);
});

const configured = (environment: Record<string, string>) => readConfig(loggerSettings, environment);

test('the limit of pending bytes is raised to that of a body, with a warning', () => {
  const equal = { DLOG_BODY_LIMIT_BYTES: '67108864', DLOG_MAX_PENDING_BYTES: '67108864' };
  for (const config of [configured({}), configured(equal)])
    assert.deepEqual(adjustLimits(config), { config, warnings: [] });
  const { config, warnings } = adjustLimits(configured({ DLOG_MAX_PENDING_BYTES: '4194303' }));
  assert.equal(config.maxPendingBytes, 4194304);
  assert.match(warnings.join(), /^DLOG_MAX_PENDING_BYTES is 4194303: using 4194304.*DLOG_BODY_LIMIT_BYTES/);
});

test('warns if full queues need more memory than is available', () => {
  assert.equal(memoryWarning(configured({}), 512 * MiB), null, "the chart's default");
  assert.equal(memoryWarning(configured({}), 260 * MiB), null);
  assert.notEqual(memoryWarning(configured({}), 259 * MiB), null);
  const large = configured({ DLOG_MAX_PENDING_BYTES: String(512 * MiB) });
  assert.match(memoryWarning(large, 512 * MiB) ?? '', /about \d+ bytes of memory, but only 536870912/);
  assert.equal(memoryWarning(large, Number.POSITIVE_INFINITY), null);
});

test("the budget follows the container's limit, or without one the pending appends", () => {
  const budgetMiB = (pendingMiB: number, limitMiB: number): number =>
    budgetOf(plannedMemoryOf(pendingMiB * MiB, limitMiB * MiB)) / MiB;
  const byLimit = [128, 512, 768, 1024, 65_536, Infinity].map((limitMiB) => budgetMiB(64, limitMiB));
  assert.deepEqual(byLimit, [48, 96, 192, 288, 288, 96]);
  assert.deepEqual([budgetMiB(4, Infinity), budgetMiB(1024, Infinity)], [96, 1176]);
});

test('reduces the segment size to fit the retention, with a warning', () => {
  const roomy = 2 ** 40;
  const defaults = configured({});
  assert.equal(segmentSizeOf(defaults), 128 * MiB);
  assert.deepEqual(retentionWarnings(defaults, 0), []);
  const large = configured({ DLOG_RETENTION_BYTES: String(512 * MiB) });
  assert.equal(segmentSizeOf(large), 128 * MiB);
  assert.deepEqual(retentionWarnings(large, roomy), []);
  const small = configured({ DLOG_RETENTION_BYTES: '20000000' });
  assert.equal(segmentSizeOf(small), 5_000_000);
  assert.match(
    retentionWarnings(small, 64e6).join(),
    /^DLOG_RETENTION_BYTES is 20000000, below .* 5000000 bytes/,
  );
  assert.equal(segmentSizeOf(configured({ DLOG_RETENTION_BYTES: '1' })), MiB);
  assert.match(retentionWarnings(large, 600 * MiB).join(), /the volume of 629145600 bytes/);
  assert.deepEqual(retentionWarnings(large, 656 * MiB), []);
});

test('a log with packs needs two more segments beyond its retention', () => {
  const config = configured({ DLOG_RETENTION_BYTES: String(512 * MiB) });
  assert.match(retentionWarnings(config, 911 * MiB, true).join(), /the two that .* keep free/);
  assert.deepEqual(retentionWarnings(config, 912 * MiB, true), []);
});
