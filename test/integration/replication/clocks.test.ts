// Tests clocks that jump by days, with retention by age and idempotent producers: no record may be deleted or
// stored twice, and log time must follow the clocks of a majority.
import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { sharedConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import type { LoggerProcess } from '../../support/logger-process.ts';
import { Loggers } from '../../support/loggers.ts';
import { lastRelease } from '../../support/releases.ts';

const consul = sharedConsul();
const WRONG_CLOCK = fileURLToPath(new URL('../../support/wrong-clock.js', import.meta.url));
const MINUTE_MS = 60_000;
const DAY_MS = 24 * 60 * MINUTE_MS;
const LEAP_MS = 8 * DAY_MS;
/** Retention runs every second. */
const LOOKED_MS = 4000;
const SEGMENT_BYTES = 1024 * 1024;
const RECORDS = 12;
const FILLER = 'x'.repeat(200_000);

interface Answer {
  readonly offset: number;
}

/** Loggers whose clocks can be set, with a log of several segments. */
class Cluster {
  readonly loggers: Loggers;
  readonly #clocks: string;

  static async start(t: TestContext, retentionMs: number): Promise<Cluster> {
    const cluster = await Cluster.make(t, retentionMs);
    for (const logger of cluster.loggers.all) logger.start();
    await cluster.loggers.inSync();
    for (let at = 0; at < RECORDS; at += 1) await cluster.append(`${at} ${FILLER}`);
    return cluster;
  }

  /** With an empty log, and no logger started. */
  static async make(t: TestContext, retentionMs: number): Promise<Cluster> {
    const clocks = await mkdtemp(join(tmpdir(), 'distributed-logger-clocks-'));
    const loggers = await Loggers.make(t, {
      consulUrls: consul().urls,
      nodeArguments: ['--import', WRONG_CLOCK],
      environment: {
        TEST_CLOCKS: clocks,
        DLOG_RETENTION_MS: String(retentionMs),
        DLOG_SEGMENT_SIZE_BYTES: String(SEGMENT_BYTES),
      },
    });
    t.after(() => rm(clocks, { recursive: true, force: true }));
    return new Cluster(loggers, clocks);
  }

  private constructor(loggers: Loggers, clocks: string) {
    this.loggers = loggers;
    this.#clocks = clocks;
  }

  /**
   * Appends through any logger, which redirects to the leader. With `producer`, the record is that producer's
   * batch with this sequence.
   */
  append(value: string, producer?: { id: number; sequence: number }): Promise<Answer> {
    const stamp = producer && {
      'producer-id': String(producer.id),
      'producer-epoch': '0',
      'producer-seq': String(producer.sequence),
    };
    const headers = { 'content-type': 'text/plain', ...stamp };
    return eventually('it is stored', async () => {
      const answer = await fetch(`${this.#any}/api/v1/log`, { method: 'POST', body: value, headers });
      const text = await answer.text();
      if (answer.status === 503 || answer.status === 504) return null;
      assert.equal(answer.status, 200, text);
      return JSON.parse(text) as Answer;
    });
  }

  get #any(): string {
    return this.loggers.apis[0] ?? '';
  }

  async startWrong(wrongMs: number, logger: LoggerProcess): Promise<void> {
    await writeFile(join(this.#clocks, logger.id), String(wrongMs));
    logger.start();
  }

  /** Commits an offset of a group. */
  async commit(group: string): Promise<void> {
    const request = { method: 'PUT', body: '{"offset":0}', headers: { 'content-type': 'application/json' } };
    const url = `${this.#any}/api/v1/groups/${group}/offsets/${this.loggers.cluster}`;
    await eventually(`${group} has committed`, async () => {
      const answer = await fetch(url, request);
      if (answer.status === 503 || answer.status === 504) return null;
      assert.equal(answer.status, 204, await answer.text());
      return true;
    });
  }

  async groups(): Promise<string[]> {
    const answer = await fetch(`${this.#any}/api/v1/groups`);
    return ((await answer.json()) as { groups: { id: string }[] }).groups.map(({ id }) => id).sort();
  }

  async set(wrongMs: number, ...loggers: readonly LoggerProcess[]): Promise<void> {
    for (const { id } of loggers) await writeFile(join(this.#clocks, id), String(wrongMs));
    for (const logger of loggers)
      await eventually(`${logger.id} knows that its clock is off by ${wrongMs} ms`, async () => {
        const offsetMs = 1000 * (await metric(logger, 'clock_offset_seconds'));
        return Math.abs(offsetMs - wrongMs) < DAY_MS || null;
      });
  }

  /** How far the timestamp of a newly stored record is ahead of the true time. */
  async logAheadMs(): Promise<number> {
    const { offset } = await this.append('now');
    const answer = await fetch(`${this.#any}/api/v1/log?offset=${offset}&limit=1&wait=20s`);
    return ((await answer.json()) as { timestamp: number }).timestamp - Date.now();
  }

  async firsts(): Promise<(number | undefined)[]> {
    const all = await Promise.all(this.loggers.all.map((logger) => logger.status()));
    return all.map((status) => status?.offsets.first);
  }
}

async function metric({ api }: LoggerProcess, name: string): Promise<number> {
  const text = await (await fetch(`${api}/metrics`)).text();
  const line = text.split('\n').find((one) => one.startsWith(`distributed_logger_${name} `));
  return Number(line?.split(' ')[1]);
}

async function lead(cluster: Cluster, logger: LoggerProcess): Promise<void> {
  const leader = await cluster.loggers.inSync();
  if (leader === logger) return;
  const answer = await fetch(`${leader.api}/api/v1/leader/transfer`, {
    method: 'POST',
    body: JSON.stringify({ to: logger.id }),
    headers: { 'content-type': 'application/json' },
  });
  assert.equal(answer.ok, true, await answer.text());
  // The answer only says that the transfer has begun.
  await eventually(`${logger.id} leads`, async () => (await cluster.loggers.inSync()) === logger || null);
}

test('one clock jumps eight days ahead, first the leader’s, then a follower’s', async (t) => {
  const cluster = await Cluster.start(t, 7 * DAY_MS);
  const first = { id: 2, sequence: 0 };
  const payment = await cluster.append('payment', first);
  await cluster.append('other', { id: 3, sequence: 0 });
  const wrong = await cluster.loggers.inSync();
  const [right] = cluster.loggers.others(wrong);
  assert.ok(right);
  await cluster.set(LEAP_MS, wrong);
  await cluster.append('third', { id: 1, sequence: 0 });
  assert.equal((await cluster.append('payment', first)).offset, payment.offset, 'a repeat is recognized');
  await cluster.append('other', { id: 3, sequence: 1 });
  await sleep(LOOKED_MS);
  assert.ok(Math.abs(await cluster.logAheadMs()) < MINUTE_MS);
  await lead(cluster, right);
  assert.equal((await cluster.append('payment', first)).offset, payment.offset);
  await sleep(LOOKED_MS);
  assert.ok(Math.abs(await cluster.logAheadMs()) < MINUTE_MS);
  assert.deepEqual(await cluster.firsts(), [0, 0, 0]);
});

test('a logger starts eight days behind while another is down, and leads an empty log', async (t) => {
  const cluster = await Cluster.make(t, 7 * DAY_MS);
  const [wrong, right, down] = cluster.loggers.all as [LoggerProcess, LoggerProcess, LoggerProcess];
  await cluster.startWrong(-LEAP_MS, wrong);
  right.start();
  await lead(cluster, wrong);
  const first = { id: 2, sequence: 0 };
  const payment = await cluster.append('payment', first);
  assert.ok(Math.abs(await cluster.logAheadMs()) < MINUTE_MS, 'Consul has decided between the two clocks');
  down.start();
  await cluster.loggers.inSync();
  await cluster.commit('billing');
  await lead(cluster, down);
  await cluster.append('other', { id: 3, sequence: 0 });
  await cluster.commit('other');
  await sleep(LOOKED_MS);
  assert.deepEqual(await cluster.firsts(), [0, 0, 0]);
  assert.deepEqual(await cluster.groups(), ['billing', 'other']);
  assert.equal((await cluster.append('payment', first)).offset, payment.offset);
});

test('a logger starts eight days behind beside two of the last release, and leads an empty log', async (t) => {
  const old = await lastRelease();
  const cluster = await Cluster.make(t, 7 * DAY_MS);
  const [wrong, ...others] = cluster.loggers.all as [LoggerProcess, ...LoggerProcess[]];
  for (const logger of others) logger.start(old.logger);
  await cluster.loggers.inSync();
  await cluster.startWrong(-LEAP_MS, wrong);
  await lead(cluster, wrong);
  assert.ok(Math.abs(await cluster.logAheadMs()) < MINUTE_MS);
});

test('all clocks jump eight days ahead and return: log time has hardly followed', async (t) => {
  const cluster = await Cluster.start(t, 7 * DAY_MS);
  const first = { id: 2, sequence: 0 };
  const payment = await cluster.append('payment', first);
  // A logger that starts believes a majority's clocks, so each must have compared them before the jump.
  await cluster.set(0, ...cluster.loggers.all);
  await cluster.set(LEAP_MS, ...cluster.loggers.all);
  await cluster.append('third', { id: 1, sequence: 0 });
  assert.equal((await cluster.append('payment', first)).offset, payment.offset);
  await sleep(LOOKED_MS);
  await cluster.set(0, ...cluster.loggers.all);
  assert.ok((await cluster.logAheadMs()) < DAY_MS);
  assert.deepEqual(await cluster.firsts(), [0, 0, 0]);
});

test('retention by age works while one clock is behind', async (t) => {
  const cluster = await Cluster.start(t, 1000);
  const leader = await cluster.loggers.inSync();
  await cluster.set(-LEAP_MS, leader);
  await eventually('the leader has deleted', async () => ((await cluster.firsts())[0] ?? 0) > 0 || null);
  await eventually('all have', async () => new Set(await cluster.firsts()).size === 1 || null);
});
