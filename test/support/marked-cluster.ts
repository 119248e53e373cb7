// Real loggers that collect marked lines (marked-lines.ts), with a record of what they held before any erasure.
import assert from 'node:assert/strict';
import { dirname } from 'node:path';
import type { TestContext } from 'node:test';
import { GetObjectCommand } from '@aws-sdk/client-s3';
import { LogClient } from '../../src/client/index.ts';
import { runCli } from './cli.ts';
import { filesIn } from './erasure.ts';
import { eventually } from './eventually.ts';
import { call, succeed } from './features.ts';
import { collectedRequest } from './ingest.ts';
import type { LoggerProcess } from './logger-process.ts';
import { Loggers, type LoggersOptions } from './loggers.ts';
import {
  assertMarkers,
  assertRecords,
  type MarkedLine,
  markedLines,
  markersIn,
  type TextRecord,
} from './marked-lines.ts';
import { Random, SEED } from './random.ts';
import { BUCKET, type S3Server } from './s3-server.ts';

const TOPICS = ['pods.shop', 'pods.data'];
const LINES_PER_REQUEST = 50;
/** A repetition may find no line, and only wait for the erasure. */
const SUCCESS = /^erased [\d,]+ line|the last erasure of lines has finished/m;

export interface StoredLine extends MarkedLine {
  readonly topic: string;
  readonly record: TextRecord;
  /** The test sets these two, and the checks follow them. */
  isErased?: boolean;
  isExpired?: boolean;
}

export const rowsIn = (text: string) =>
  text
    .split('\n')
    .filter(Boolean)
    .map((row) => JSON.parse(row));

export async function objectsAt(s3: S3Server, url: string): Promise<[string, Buffer][]> {
  const objects: [string, Buffer][] = [];
  for (const Key of await s3.keys(url))
    try {
      const { Body } = await s3.client.send(new GetObjectCommand({ Bucket: BUCKET, Key }));
      objects.push([Key, Buffer.from(await Body.transformToByteArray())]);
    } catch (error) {
      // The leader may delete an object meanwhile.
      if (error.name !== 'NoSuchKey') throw error;
    }
  return objects;
}

async function recordsAt(logger: LoggerProcess, topic: string, from: number, count: number) {
  const records: TextRecord[] = [];
  await eventually(`${logger.id} serves ${count} records of ${topic}`, async () => {
    const limit = Math.min(1000, count - records.length);
    const answer = await call(
      logger,
      'GET',
      `/topics/${topic}/log?offset=${from + records.length}&limit=${limit}`,
    );
    const text = await answer.text();
    assert.ok(answer.ok || answer.status === 503, text);
    if (answer.ok) records.push(...rowsIn(text));
    return records.length === count;
  });
  return records;
}

interface Options extends LoggersOptions {
  readonly seed?: number;
  /** Gives the log a bucket. */
  readonly s3?: S3Server;
}

export type MarkedCluster = Awaited<ReturnType<typeof markedCluster>>;

export async function markedCluster(t: TestContext, { seed = SEED, s3, ...options }: Options) {
  const random = new Random(seed);
  const url = s3?.newUrl();
  const environment = {
    DLOG_MERGE_AFTER_MS: '1000',
    ...(s3 && { ...s3.environment, DLOG_BUCKET_URL: url }),
    ...options.environment,
  };
  const loggers = await Loggers.start(t, { ...options, environment });
  const client = new LogClient({ target: loggers.apis });
  t.after(() => client.close());
  for (const topic of TOPICS) await client.createTopic(topic, { settings: { 'otlp.format': 'line' } });
  const lines: StoredLine[] = [];
  const linesOf = (topic: string) => lines.filter((line) => line.topic === topic);
  const leader = () => loggers.inSync(loggers.all.map(({ id }) => id));
  const urls = loggers.apis.flatMap((api) => ['--url', api]);
  const markersOf = (wanted: (line: StoredLine) => boolean) =>
    lines.filter(wanted).map(({ marker }) => marker);
  const erasedMarkers = () => markersOf(({ isErased }) => isErased);

  /** A scan of a running logger can miss a record that is being moved, so only the search for living markers is repeated. */
  async function checkBytes(logger: LoggerProcess): Promise<void> {
    const living = markersOf(({ isErased, isExpired }) => !isErased && !isExpired);
    const found = new Map<string, string>();
    for (let scans = 0; scans === 0 || (scans < 3 && living.some((one) => !found.has(one))); scans += 1) {
      const entries = [...filesIn(logger.dataDir), ...(s3 ? await objectsAt(s3, url) : [])];
      for (const [marker, name] of await markersIn(entries)) found.set(marker, `${name} (${logger.id})`);
    }
    assertMarkers(found, erasedMarkers(), living);
  }

  async function checkRecords(logger: LoggerProcess): Promise<void> {
    for (const topic of TOPICS) {
      const all = linesOf(topic);
      const originals = all.filter(({ isExpired }) => !isExpired).map(({ record }) => record);
      const actual = await recordsAt(logger, topic, originals[0].offset, originals.length);
      assertRecords(actual, originals, (offset) => all[offset].isErased === true);
    }
  }

  /** The lines that a complete search finds, as `topic offset`. */
  async function found(logger: LoggerProcess, q: string): Promise<string[]> {
    const query = new URLSearchParams({ topic: 'pods*', q, limit: '1000' });
    const rows = await eventually(`${logger.id} completes the search for ${q}`, async () => {
      const answer = rowsIn(await (await call(logger, 'GET', `/search?${query}`)).text());
      return answer.pop().end?.complete && answer;
    });
    return rows.map(({ topic, offset }) => `${topic} ${offset}`).sort();
  }

  async function checkSearches(logger: LoggerProcess): Promise<void> {
    for (const wave of new Set(['wave7', ...lines.filter((one) => one.isErased).map((one) => one.wave)])) {
      const living = lines.filter((one) => one.wave === wave && !one.isErased && !one.isExpired);
      const expected = living.map(({ topic, record }) => `${topic} ${record.offset}`).sort();
      assert.deepEqual(await found(logger, wave), expected, `${logger.id} searches for ${wave}`);
    }
  }

  return {
    loggers,
    client,
    random,
    url,
    lines,
    leader,
    erasedMarkers,
    /** For files that end with the test. */
    directory: dirname(loggers.all[0].dataDir),
    urls,
    dlog: (...args: string[]) => runCli([...args, ...urls], { environment: s3?.environment }),
    /** Appends this many lines to each topic. The leader must not change meanwhile. */
    async append(count: number, topics = TOPICS): Promise<StoredLine[]> {
      const [logger, before] = [await leader(), lines.length];
      for (const topic of topics) {
        const sent = markedLines(random, topic.slice('pods.'.length), count, Date.now());
        for (let at = 0; at < count; at += LINES_PER_REQUEST) {
          const headers = { 'content-type': 'application/json', 'dlog-topic': topic };
          const body = collectedRequest(sent.slice(at, at + LINES_PER_REQUEST));
          const answer = await fetch(`${logger.api}/v1/logs`, { method: 'POST', headers, body });
          assert.ok(answer.ok, await answer.text());
        }
        const records = await recordsAt(logger, topic, linesOf(topic).length, count);
        lines.push(...sent.map((line, at) => ({ ...line, topic, record: records[at] })));
      }
      return lines.slice(before);
    },
    /** Resolves once the lines are merged, and the scan finds the marker of one in the index of each logger. */
    async settle(): Promise<void> {
      const { api } = await leader();
      await eventually('the lines are merged', async () =>
        /^distributed_logger_merge_saved_bytes_total [1-9]/m.test(
          await (await fetch(`${api}/metrics`)).text(),
        ),
      );
      for (const logger of loggers.all)
        await eventually(`${logger.id} has an index`, async () => {
          await succeed(logger, 'GET', '/search?topic=pods*&q=wave0&limit=1');
          const index = [...filesIn(logger.dataDir)].filter(([name]) => name.startsWith('search/'));
          return (await markersIn(index)).size > 0;
        });
    },
    /** Notes that the lines of a wave are to be erased, and returns the arguments of dlog for that. */
    doom(wave: string): string[] {
      for (const line of lines) if (line.wave === wave) line.isErased = true;
      return ['erase', '--matching', wave, '--yes'];
    },
    /** Checks the guarantee on these loggers, and in the bucket. The bytes come first, because success was reported for that moment. */
    async check(members: readonly LoggerProcess[] = loggers.all): Promise<void> {
      for (const step of [checkBytes, checkRecords, checkSearches])
        for (const one of members) await step(one);
    },
  };
}

export function assertSuccess({ code, output, errors }): void {
  assert.equal(code, 0, errors);
  assert.match(output, SUCCESS);
}

export function assertFailure({ code, output, errors }, reason: RegExp): void {
  assert.notEqual(code, 0, errors);
  assert.doesNotMatch(output, SUCCESS);
  assert.match(errors, reason);
}
