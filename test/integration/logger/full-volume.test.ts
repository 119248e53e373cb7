// The chart's volume at 1/128 of its size, in the state in which it spends its life: full.
import assert from 'node:assert/strict';
import { globSync } from 'node:fs';
import { describe, it } from 'node:test';
import { requestOf } from '../../bench/pods/requests.ts';
import { sharedConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import {
  aggregate,
  appendFiller,
  createPodsTopic,
  deliver,
  metricsAt,
  newestRows,
  onVolumesOf,
} from '../../support/full-volume.ts';
import { Loggers } from '../../support/loggers.ts';
import { Random } from '../../support/random.ts';
import { lastRelease } from '../../support/releases.ts';
import { S3Server } from '../../support/s3-server.ts';

const VOLUME_BYTES = 64 * 2 ** 20;
const PATIENCE_MS = 180_000;
const LINE_BYTES = 1000;
const LINES_PER_REQUEST = 100;
const POD = { attributes: { 'k8s.namespace.name': 'shop', 'k8s.pod.name': 'web-1' } };

const consul = sharedConsul();
const random = new Random(1);

/** Each line has a long id, so it takes half of its size on the volume, and few lines fill that. */
async function sendLines(apis: readonly string[], count: number, word: string): Promise<void> {
  for (let sent = 0; sent < count; sent += LINES_PER_REQUEST) {
    const atMs = Date.now();
    const lines = Array.from({ length: Math.min(count, LINES_PER_REQUEST) }, (_, at) => ({
      nanos: BigInt(atMs) * 1_000_000n + BigInt(at),
      text: `level=info msg=${word} id=${random.bytes(LINE_BYTES / 2).toString('hex')}`,
    }));
    await deliver(apis, requestOf({ atMs, pods: [{ pod: POD, lines }] }));
  }
}

/** Until the index alone gives the right count. */
const untilCounted = (api: string, word: string, lines: number) =>
  eventually(
    `the index of ${api} has ${lines} lines with ${word}`,
    async () => {
      if ((await metricsAt(api)).search_unindexed_records > 0) return false;
      const { matches, complete, readBytes } = await aggregate(api, 'counts', { q: word });
      return matches === lines && complete && readBytes === 0;
    },
    PATIENCE_MS,
  );

/** The share below which the chart's alert fires, beside the reserve that small-volume.cjs adds. */
const hasRoom = (metrics): boolean => metrics.log_disk_free_bytes - 16 * 2 ** 20 >= 0.15 * VOLUME_BYTES;

const untilQuiet = (logger) =>
  eventually(
    `${logger.id} has room and no warning`,
    async () => hasRoom(await metricsAt(logger.api)) && (await logger.status())?.warnings.length === 0,
    PATIENCE_MS,
  );

describe('a full volume', { concurrency: true }, () => {
  it('with a bucket is upgraded from the last release, and indexes all old and new lines', async (t) => {
    const s3 = await S3Server.start();
    t.after(() => s3.close());
    const bucket = { ...s3.environment, DLOG_BUCKET_URL: s3.newUrl(), DLOG_BUCKET_BACKUP_MS: '500' };
    const loggers = await Loggers.make(t, {
      consulUrls: consul().urls,
      count: 1,
      ...onVolumesOf(VOLUME_BYTES, bucket),
    });
    const [logger] = loggers.all;
    const { api } = logger;
    logger.start((await lastRelease()).logger);
    await loggers.inSync();
    await createPodsTopic(api, -1);
    await appendFiller(api, 0.92 * VOLUME_BYTES);
    await sendLines([api], 1000, 'before');

    await logger.terminate();
    logger.start();
    await loggers.inSync();
    await untilCounted(api, 'before', 1000);
    await untilQuiet(logger);
    await appendFiller(api, VOLUME_BYTES / 4);
    await sendLines([api], 1000, 'after');
    await untilCounted(api, 'after', 1000);
    await untilQuiet(logger);
  });

  it('without a bucket keeps its budget with few copies, and gives a wiped logger its index', async (t) => {
    const budgetBytes = VOLUME_BYTES / 2;
    const loggers = await Loggers.start(t, { consulUrls: consul().urls, ...onVolumesOf(VOLUME_BYTES) });
    const { apis } = loggers;
    await createPodsTopic((await loggers.inSync()).api, budgetBytes);
    // Only a leader counts these, and on a busy machine it may change.
    const total = async (name: string): Promise<number> =>
      (await Promise.all(apis.map(metricsAt))).reduce((sum, metrics) => sum + metrics[name], 0);
    /** No faster than the cleaner works, and without a pause, in which it would copy more. */
    const sendSteadily = async (count: number, word: string): Promise<void> => {
      const isCleaned = async (): Promise<boolean> => {
        await sendLines(apis, 1, 'waiting');
        return (await Promise.all(apis.map(metricsAt))).every(hasRoom);
      };
      for (let sent = 0; sent < count; sent += 2000) {
        await sendLines(apis, 2000, word);
        await eventually('the cleaner keeps up', isCleaned, PATIENCE_MS);
      }
    };
    await sendSteadily(70_000, 'older');
    const packedBytes = await total('packed_bytes_total');
    // Copies come in bursts, one for each pass over the log. A pass takes about 25,000 lines, so the share needs several.
    await sendSteadily(50_000, 'older');
    await sendSteadily(30_000, 'newer');
    const copiedShare = ((await total('packed_bytes_total')) - packedBytes) / (80_000 * LINE_BYTES);
    const copies = `merging and reclaiming wrote ${copiedShare.toFixed(2)} times the text`;
    t.diagnostic(copies);
    assert.ok(copiedShare < 2, copies);

    const leader = await loggers.inSync();
    for (const api of apis) await untilCounted(api, 'newer', 30_000);
    const { matches: older } = await aggregate(leader.api, 'counts', { q: 'older' });
    assert.ok(older > 20_000 && older < 40_000, `the budget holds ${older} of the older lines`);

    const [wiped] = loggers.others(leader);
    await wiped.kill();
    await wiped.wipe();
    wiped.start();
    await eventually('it is ready', () => wiped.isReady(), PATIENCE_MS);
    await untilCounted(wiped.api, 'newer', 30_000);
    const { rows } = await newestRows(wiped.api);
    assert.equal(rows.length, 100);
    assert.deepEqual(rows, (await newestRows(leader.api)).rows);
    // A block that it had built itself would begin at other offsets.
    const blocksOf = ({ dataDir }) => globSync('search/*/*/*.block', { cwd: dataDir });
    const theirs = loggers.others(wiped).flatMap(blocksOf);
    assert.ok(blocksOf(wiped).some((name) => theirs.includes(name)));
    for (const logger of loggers.all) await untilQuiet(logger);
  });
});
