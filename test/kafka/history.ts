// Records what all loggers serve while a client of Kafka produces, and checks both with the verifier of `dlog verify`.
import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  type AnomalyKind,
  fileSink,
  type HistoryLine,
  historyNow,
  load,
  type ReadRow,
  reportText,
  verifyFiles,
} from '../../src/tools/verify/index.ts';
import { eventually } from '../support/eventually.ts';
import type { Acknowledged } from './client.ts';

const CALL_TIMEOUT_MS = 5_000;
const FINAL_TIMEOUT_MS = 60_000;
/** Both files are recorded on one machine, but some clients round their times to milliseconds. */
const CLOCK_SKEW_MS = 20;
/** Expected without idempotence: a client that got no answer sends its records again, and reports where the last ones are. */
const REPEATS: readonly AnomalyKind[] = ['duplicate', 'wrong-offset'];

export interface Sent {
  /** The values are `NAME:1` to `NAME:COUNT`. */
  readonly name: string;
  readonly count: number;
  readonly acks: readonly Acknowledged[];
  /** Whether the client promises to store its records once and in order. */
  readonly idempotent: boolean;
}

/** Fails if the verifier finds an anomaly. Resolves with the values that `work` has stored, in the order of the log. */
export async function verified(apis: readonly string[], work: () => Promise<Sent>): Promise<string[]> {
  const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-kafka-'));
  const [reads, appends] = [join(directory, 'reads.jsonl'), join(directory, 'appends.jsonl')];
  const ending = new AbortController();
  try {
    const reading = load(readersOf(apis), fileSink(reads), ending.signal);
    // The readers begin at the end of the log, so they would miss records that a fast client sends earlier.
    await eventually('the recording has begun', async () => (await readFile(reads, 'utf8')) !== '');
    const sent = await work().finally(() => ending.abort());
    await reading;
    const rows = rowsIn(await readFile(reads, 'utf8'));
    await writeFile(
      appends,
      linesOf(sent, rows)
        .map((line) => `${JSON.stringify(line)}\n`)
        .join(''),
    );
    const report = await verifyFiles([reads, appends], {
      clockSkewMs: CLOCK_SKEW_MS,
      others: false,
      input: process.stdin,
    });
    const anomalies = report.anomalies.filter(({ kind }) => sent.idempotent || !REPEATS.includes(kind));
    assert.deepEqual(anomalies, [], reportText(report));
    if (sent.acks.length > 0) assert.deepEqual(report.notes, [], reportText(report));
    for (const { number, offset } of sent.acks)
      assert.equal(rows.get(offset)?.[1], `${sent.name}:${number}`, `the record acknowledged at ${offset}`);
    return [...rows.values()].map(([, value]) => value);
  } finally {
    ending.abort();
    await rm(directory, { recursive: true, force: true });
  }
}

export const readersOf = (apis: readonly string[]): Parameters<typeof load>[0] => ({
  name: 'readers',
  targets: apis,
  loggers: apis,
  base: null,
  producers: 0,
  appenders: 0,
  rate: 1,
  seconds: null,
  callTimeoutMs: CALL_TIMEOUT_MS,
  finalTimeoutMs: FINAL_TIMEOUT_MS,
});

/** All records in a history, by offset and in its order. */
function rowsIn(history: string): Map<number, ReadRow> {
  const rows = new Map<number, ReadRow>();
  for (const text of history.trimEnd().split('\n')) {
    const line = JSON.parse(text) as HistoryLine;
    if (line.type === 'read') for (const row of line.records) rows.set(row[0], row);
  }
  return new Map([...rows].sort(([a], [b]) => a - b));
}

function linesOf({ name, count, acks, idempotent }: Sent, rows: ReadonlyMap<number, ReadRow>): HistoryLine[] {
  const start = Math.min(historyNow(), ...acks.map(({ startMs }) => startMs));
  return [
    { type: 'history', version: 1, name, started: start, base: null, settings: {} },
    { type: 'sends', process: name, start, from: 1, to: count },
    ...acks.map(
      ({ number, offset, startMs, endMs }): HistoryLine => ({
        type: 'append',
        process: name,
        call: number,
        start: startMs,
        end: endMs,
        outcome: 'ok',
        values: [`${name}:${number}`],
        offset,
        count: 1,
        // Kafka's acknowledgements do not contain the epoch, so this one is not checked.
        epoch: rows.get(offset)?.[2] ?? 0,
        ...(idempotent && { producer: name }),
      }),
    ),
  ];
}
