// dlog erase --matching among faults of real loggers. SEED=N gives other lines, victims and moments.
// test/simulation/erasure.test.ts has many more seeds, but neither followers nor a search index.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Producer } from '../../../src/client/index.ts';
import { sharedConsul } from '../../support/consul.ts';
import { filesIn } from '../../support/erasure.ts';
import { eventually } from '../../support/eventually.ts';
import { Loggers } from '../../support/loggers.ts';
import {
  assertFailure,
  assertSuccess,
  type MarkedCluster,
  markedCluster,
} from '../../support/marked-cluster.ts';
import { markersIn } from '../../support/marked-lines.ts';
import { S3Server } from '../../support/s3-server.ts';

const consul = sharedConsul();
let s3: S3Server;
before(async () => {
  s3 = await S3Server.start();
});
after(() => s3?.close());

/** Appends numbers to the default topic until the result is called, which checks that all are there. */
function keepAppending(t, { loggers, client }: MarkedCluster): () => Promise<void> {
  const producer = new Producer({ target: loggers.apis });
  t.after(() => producer.close());
  let [count, isOver] = [0, false];
  const appending = (async () => {
    for (; !isOver; await sleep(50)) await producer.send(String(count++));
  })();
  appending.catch(() => {});
  t.after(() => {
    isOver = true;
  });
  return async () => {
    isOver = true;
    await appending;
    const { offsets } = await client.status();
    assert.deepEqual([offsets.first, offsets.end], [0, count]);
  };
}

const untilPending = ({ client }: MarkedCluster) =>
  eventually('an erasure runs', async () => (await client.erasure()).pending.length > 0);

for (const hasBucket of [false, true])
  test(`${hasBucket ? 'with' : 'without'} a bucket, erased lines stay gone through failovers, a member that is down, and a wiped one`, async (t) => {
    const cluster = await markedCluster(t, { consulUrls: consul().urls, ...(hasBucket && { s3 }) });
    const { loggers, random, dlog, doom } = cluster;
    await cluster.append(1500);
    await cluster.settle();
    await cluster.append(100);
    if (hasBucket) await cluster.client.backup();
    await cluster.check();
    const stopAppending = keepAppending(t, cluster);

    await t.test('the leader is killed during two erasures', async () => {
      const leader = await cluster.leader();
      const first = dlog(...doom('wave0'));
      await untilPending(cluster);
      const second = dlog(...doom('wave1'));
      await sleep(random.below(2000));
      await leader.kill();
      leader.start();
      // Either may end while the killed logger is still down, and must then say so.
      for (const [at, result] of (await Promise.all([first, second])).entries()) {
        if (result.code === 0) continue;
        t.diagnostic(result.errors);
        await cluster.leader();
        assertSuccess(await dlog(...doom(`wave${at}`)));
      }
      await cluster.leader();
      await cluster.check();
    });

    await t.test('a member is down, and returns', async () => {
      await cluster.append(100);
      const down = random.pick(loggers.others(await cluster.leader()));
      await eventually('it has the new lines', async () =>
        (await markersIn(filesIn(down.dataDir))).has(cluster.lines.at(-1).marker),
      );
      await down.kill();
      const command = doom('wave2');
      assertFailure(await dlog(...command), new RegExp(`${down.id} is down`));
      await cluster.check(loggers.others(down));
      const stale = await markersIn(filesIn(down.dataDir));
      assert.ok(cluster.erasedMarkers().some((marker) => stale.has(marker)));
      down.start();
      await cluster.leader();
      assertSuccess(await dlog(...command));
      await cluster.check();
    });

    await t.test('a member is wiped during the erasure, and then leads', async () => {
      const wiped = random.pick(loggers.others(await cluster.leader()));
      const command = doom('wave3');
      const running = dlog(...command);
      await untilPending(cluster);
      await wiped.kill();
      await wiped.wipe();
      wiped.start();
      await running;
      await cluster.leader();
      await eventually('it leads', async () => {
        await cluster.client.transfer({ to: wiped.id }).catch(() => {});
        return (await cluster.leader()) === wiped;
      });
      assertSuccess(await dlog(...command));
      await cluster.check();
    });

    await stopAppending();
    if (!hasBucket) return;
    await t.test('a restore brings nothing back', async (t) => {
      await Promise.all(loggers.all.map((logger) => logger.kill()));
      const environment = { ...s3.environment, DLOG_BUCKET_URL: s3.newUrl(), DLOG_RESTORE_FROM: cluster.url };
      const restored = await Loggers.start(t, { consulUrls: consul().urls, environment, count: 1 });
      await cluster.check(restored.all);
    });
  });

test('a single logger finishes an erasure of lines after it was killed', async (t) => {
  const cluster = await markedCluster(t, { consulUrls: consul().urls, count: 1 });
  const [logger] = cluster.loggers.all;
  await cluster.append(1500);
  await cluster.settle();
  const command = cluster.doom('wave0');
  const running = cluster.dlog(...command);
  await untilPending(cluster);
  await sleep(cluster.random.below(1500));
  await logger.kill();
  logger.start();
  await running;
  await cluster.leader();
  assertSuccess(await cluster.dlog(...command));
  await cluster.check();
});
