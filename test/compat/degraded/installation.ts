// Loggers that keep their records while a test changes their version and their state.
import assert from 'node:assert/strict';
import { globSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { LogClient } from '../../../src/client/index.ts';
import { podLogRequests } from '../../../src/tools/local-cluster/pod-logs.ts';
import { eventually } from '../../support/eventually.ts';
import { metricsAt } from '../../support/full-volume.ts';
import type { LoggerProcess } from '../../support/logger-process.ts';
import { Loggers, type Owner } from '../../support/loggers.ts';
import { type S3Server, s3Environment } from '../../support/s3-server.ts';
import { collect } from '../contents.ts';
import { END_MS } from '../generated.ts';
import type { Version } from '../versions.ts';
import { proxyTo } from './proxy.ts';
import { MINUTE_MS, NEW_LINES, OLD_LINES, TOPIC } from './questions.ts';

const PRELOADS = ['../../support/wrong-clock.js', './scaled-index.js'];
/** Longer than a slice of a search. */
const BUCKET_DELAY_MS = 60;

export const blocksOf = ({ dataDir }: LoggerProcess): string[] => globSync(`${dataDir}/search/*/*/*.block`);

/** Loggers of `writer`, with all records. */
export async function installationOf(owner: Owner, consulUrls, writer: Version, count: number) {
  const nodeArguments = PRELOADS.flatMap((path) => ['--import', import.meta.resolve(path)]);
  const loggers = await Loggers.make(owner, { consulUrls, count, nodeArguments });
  const [first] = loggers.all;
  const client = new LogClient({ target: loggers.apis });
  owner.after(() => client.close());

  async function store(lines: readonly string[]): Promise<void> {
    const { api } = await loggers.inSync();
    const answer = await fetch(`${api}/api/v1/topics/${TOPIC}/lines`, {
      method: 'POST',
      body: lines.join('\n'),
    });
    assert.ok(answer.ok, await answer.text());
  }

  // A running logger does not follow a jump of its clock. Only the states of a single logger need old lines, so a cluster is spared the restart.
  const TEST_CLOCKS = await mkdtemp(`${first.dataDir}-clocks-`);
  if (count === 1) await writeFile(join(TEST_CLOCKS, first.id), String(-60 * MINUTE_MS));
  for (const logger of loggers.all) logger.start(writer.logger, { TEST_CLOCKS });
  await loggers.inSync();
  // First: only from its format level on does a log know the time of each topic's last record, which early pages need.
  await client.createTopic('pods', { settings: { 'otlp.format': 'line', 'budget.bytes': -1 } });
  await client.createTopic(TOPIC);
  await store(OLD_LINES);
  if (count === 1) await restart(first, writer);
  await store(NEW_LINES);
  // Without an index, each search parses all of these.
  const bodies = (await podLogRequests(END_MS)).filter((_, at) => at % 4 === 3);
  for (const body of bodies) await collect((await loggers.inSync()).api, body);
  const topics = (await client.topics()).filter(({ commit }) => commit > 0).map(({ name }) => name);

  /** The logger loses its index. */
  async function restart(logger: LoggerProcess, version: Version, environment = {}): Promise<void> {
    await logger.terminate();
    await rm(join(logger.dataDir, 'search'), { recursive: true, force: true });
    logger.lines.length = 0;
    logger.start(version.logger, environment);
    await loggers.inSync(loggers.all.map(({ id }) => id));
  }

  /** A search starts the search thread, and makes it index its topics. */
  async function startIndexing(logger: LoggerProcess): Promise<void> {
    await (await fetch(`${logger.api}/api/v1/search/counts?topic=${topics}`)).text();
    await eventually('the threshold is scaled', () => logger.lines.includes('scaled unindexedRows'));
  }

  /** Until each topic has a block, and the number of records without one passes. */
  async function untilIndexed(logger: LoggerProcess, passes = (lag: number) => lag === 0): Promise<void> {
    await startIndexing(logger);
    await eventually(`${logger.id} has its blocks`, async () => {
      const { search_index_bytes: sizeBytes, search_unindexed_records: lag } = await metricsAt(logger.api);
      return new Set(blocksOf(logger).map(dirname)).size >= topics.length && sizeBytes > 0 && passes(lag);
    });
  }

  return { loggers, client, restart, startIndexing, untilIndexed };
}

/** The settings of a logger that keeps no saved segment on its volume, and reaches its bucket through a proxy that delays each read. */
export async function slowBucketOn(owner: Owner, s3: S3Server): Promise<Record<string, string>> {
  const proxy = await proxyTo(s3.endpoint, ({ method, url }) =>
    sleep(method === 'GET' ? BUCKET_DELAY_MS : 0, url),
  );
  owner.after(async () => proxy[Symbol.dispose]());
  return {
    ...s3Environment(proxy.url),
    DLOG_BUCKET_URL: s3.newUrl(),
    DLOG_BUCKET_BACKUP_MS: '300',
    DLOG_RETENTION_MS: '1',
  };
}
