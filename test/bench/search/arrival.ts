// What the same lines take on disk, with their index, if they arrive in large or small pieces.
import { mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { Kafka, logLevel, Partitioners } from 'kafkajs';
import { Pool } from 'undici';
import type { Report } from '../reports.ts';
import { Rig } from '../rig.ts';
import { shown } from '../table.ts';
import { LINE_SETS, type LineSet, writeLines } from './lines.ts';
import { gaugeOf, untilIndexed } from './loggers.ts';
import { diskBytesOf, linesOf, textAt } from './work.ts';

const TOPIC = 'lines';
const SENDERS = 16;
const MERGING_MAX_SECONDS = 600;
/** The cleaner pauses between its steps. */
const SETTLED_SECONDS = 5;
const MiB = 1024 * 1024;

type Send = (rig: Rig, pieces: Iterator<string[]> & Iterable<string[]>) => Promise<void>;

const overHttp: Send = async (rig, pieces) => {
  const pool = new Pool((await rig.leader()).api);
  const path = `/api/v1/topics/${TOPIC}/lines`;
  const headers = { 'content-type': 'application/x-ndjson' };
  const sender = async (): Promise<void> => {
    for (const lines of pieces) {
      const { statusCode, body } = await pool.request({
        path,
        method: 'POST',
        headers,
        body: lines.join('\n'),
      });
      const text = await body.text();
      if (statusCode >= 300) throw new Error(text);
    }
  };
  await Promise.all(Array.from({ length: SENDERS }, sender)).finally(() => pool.close());
};

const overKafka: Send = async (rig, pieces) => {
  const kafka = new Kafka({ brokers: rig.brokers, logLevel: logLevel.NOTHING });
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  try {
    for (const lines of pieces)
      await producer.send({ topic: TOPIC, messages: lines.map((value) => ({ value })) });
  } finally {
    await producer.disconnect();
  }
};

const WAYS: Readonly<Record<string, { lines: number; send: Send; settings?: Record<string, string> }>> = {
  'large bodies': { lines: 4000, send: overHttp },
  '20 lines a request': { lines: 20, send: overHttp },
  'single lines': { lines: 1, send: overHttp },
  "Kafka's plain batches of 64, with `compression.type=zstd`": {
    lines: 64,
    send: overKafka,
    settings: { 'compression.type': 'zstd' },
  },
};

export interface ArrivalResult {
  readonly megabytes: number;
  /** Shares of the lines' size, by way and set. */
  readonly shares: Readonly<Record<string, Readonly<Record<string, number>>>>;
}

function* piecesOf(lines: readonly string[], count: number): Generator<string[]> {
  for (let at = 0; at < lines.length; at += count) yield lines.slice(at, at + count);
}

export async function untilMerged(api: string): Promise<void> {
  for (let seconds = 0, settled = 0; settled < SETTLED_SECONDS; seconds += 1) {
    if (seconds > MERGING_MAX_SECONDS) throw new Error('the batches were not merged');
    await sleep(1000);
    const metrics = await textAt(`${api}/metrics`);
    const keptBytes = Math.max(MiB, gaugeOf(metrics, 'log_size_bytes') / 8);
    const isDone = gaugeOf(metrics, 'unmerged_bytes') === 0 && gaugeOf(metrics, 'unwanted_bytes') < keptBytes;
    settled = isDone ? settled + 1 : 0;
  }
}

export async function arrival(sets: readonly string[], megabytes: number): Promise<ArrivalResult> {
  const shares: Record<string, Record<string, number>> = {};
  for (const set of sets) {
    using directory = mkdtempDisposableSync(`${tmpdir()}/dlog-bench-arrival-`);
    const path = `${directory.path}/lines.ndjson`;
    const sizeBytes = writeLines(path, LINE_SETS[set] as LineSet, megabytes);
    const lines = linesOf(readFileSync(path, 'utf8'));
    for (const [name, { lines: count, send, settings = {} }] of Object.entries(WAYS)) {
      const environment = { DLOG_MERGE_AFTER_MS: '1s', DLOG_PRINT_RECORDS: 'false' };
      await using rig = await Rig.start({ members: 1, kafka: true, environment });
      const { api, dataDir } = await rig.leader();
      const url = `${api}/api/v1/topics/${TOPIC}`;
      const headers = { 'content-type': 'application/json' };
      await textAt(url, { method: 'PUT', headers, body: JSON.stringify({ settings }) });
      await send(rig, piecesOf(lines, count));
      // A topic of Kafka's clients is indexed once it is searched.
      await textAt(`${url}/search?limit=1`);
      await untilMerged(api);
      await untilIndexed(api);
      shares[name] = { ...shares[name], [set]: diskBytesOf(dataDir) / sizeBytes };
    }
  }
  return { megabytes, shares };
}

export const arrivalReport = ({ megabytes, shares }: ArrivalResult): Report => ({
  title: 'On disk with the index, as a share of the lines',
  rows: Object.entries(shares).map(([way, bySet]) => ({ 'lines arrive as': way, ...bySet })),
  method: `One run with ${shown(megabytes)} MB, after small batches have been merged.`,
});
