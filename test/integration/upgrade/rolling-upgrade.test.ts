// A rolling upgrade from the previous version: old and new loggers replicate to each other, and the new ones open the logs
// that the old ones wrote.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LogClient } from '../../../src/client/index.ts';
import { sharedConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { appendCompressed } from '../../support/features.ts';
import { Loggers } from '../../support/loggers.ts';
import { RELEASES, release } from '../../support/releases.ts';
import { SteadyProducer } from '../../support/steady-producer.ts';

const consul = sharedConsul();
const SOME = 40;

/** Makes the logger named `id` the leader. Followers redirect the request to the present one. */
async function handOver([api]: readonly string[], id: string): Promise<void> {
  const answer = await fetch(`${api}/api/v1/leader/transfer`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ to: id }),
  });
  assert.equal(answer.status, 202, await answer.text());
}

test('loggers of the previous version are replaced one by one under load, and no record is lost or repeated', async (t) => {
  const previous = (await release('f669eaa')).logger;
  const loggers = await Loggers.make(t, { consulUrls: consul().urls, kafka: true });
  for (const logger of loggers.all) logger.start(previous);
  const first = await loggers.inSync();
  const producer = SteadyProducer.start(t, loggers.apis);
  await producer.more(SOME);
  const attributes: unknown[] = [];
  for (const logger of [...loggers.others(first), first]) {
    await logger.terminate();
    await producer.more(SOME);
    logger.start();
    await loggers.inSync();
    // Let the new logger lead the old ones for a while.
    await handOver(loggers.apis, logger.id);
    // The handover has only begun when it is answered.
    await eventually(`${logger.id} leads`, async () => ((await loggers.inSync()) === logger ? true : null));
    attributes.push(await appendCompressed(logger, loggers.cluster));
    await producer.more(SOME);
  }
  assert.deepEqual(attributes, [8, 8, 9], 'compressed once no old logger is left');
  await producer.stop();
  await producer.check(loggers.apis);
});

test('loggers of the last release lead, follow and return beside today’s, with partitions, settings and groups', async (t) => {
  const previous = (await release(RELEASES.at(-1))).logger;
  const loggers = await Loggers.make(t, { consulUrls: consul().urls });
  for (const logger of loggers.all) logger.start(previous);
  const old = await loggers.inSync();
  const [changed] = loggers.others(old);
  await using client = new LogClient({ target: loggers.apis });
  const producer = SteadyProducer.start(t, loggers.apis);
  const levels = async () =>
    (await Promise.all(loggers.all.map((one) => one.status()))).map((one) => one.format.level);
  const restartAndLead = async (program?: string) => {
    await changed.terminate();
    changed.start(program);
    await loggers.inSync();
    await producer.more(SOME);
    await handOver(loggers.apis, changed.id);
    await eventually(`${changed.id} leads`, async () => (await loggers.inSync()) === changed);
    await producer.more(SOME);
  };

  await restartAndLead();
  assert.deepEqual(await levels(), [1, 1, 1], 'an upgrade alone raises no level');
  await client.createTopic('kept', { partitions: 2, settings: { 'retention.ms': -1 } });
  await client.setGroupOffset('billing', 'kept', 0, { partition: 1 });
  await restartAndLead(previous);
  assert.deepEqual(await levels(), [5, 5, 5]);
  assert.deepEqual((await client.topic('kept')).settings, { 'retention.ms': '-1' });
  assert.deepEqual(
    (await client.groups()).map(({ id }) => id),
    ['billing'],
  );
  await producer.stop();
  await producer.check(loggers.apis);
});
