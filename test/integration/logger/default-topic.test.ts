// The name of the default topic, while DLOG_KAFKA_TOPIC changes from one restart to the next.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sharedConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { appendCompressed, call, succeed, valuesAt } from '../../support/features.ts';
import type { LoggerProcess } from '../../support/logger-process.ts';
import { Loggers } from '../../support/loggers.ts';

const consul = sharedConsul();

test('all loggers agree on the name of the default topic', async (t) => {
  const loggers = await Loggers.start(t, { consulUrls: consul().urls, kafka: true });
  const [one, two, three] = loggers.all as [LoggerProcess, LoggerProcess, LoggerProcess];
  const restart = async (restarted: readonly LoggerProcess[], name: string): Promise<LoggerProcess> => {
    await Promise.all(restarted.map((logger) => logger.kill()));
    for (const logger of restarted) logger.start(undefined, { DLOG_KAFKA_TOPIC: name });
    return await loggers.inSync(loggers.all.map(({ id }) => id));
  };
  const assertServed = async (topic: string, values: readonly string[]): Promise<void> => {
    for (const logger of loggers.all.filter(({ running }) => running))
      assert.deepEqual(await valuesAt(logger, `/topics/${topic}/log?offset=0`, values.length), values);
  };
  await succeed(await loggers.inSync(), 'POST', '/log', ['a', 'b']);

  await t.test('a majority renames it', async () => {
    await restart([one, two], 'audit');
    await assertServed('audit', ['a', 'b']);
  });

  await t.test('the name of a topic is refused, also by a wiped logger', async () => {
    const leader = await loggers.inSync();
    await succeed(leader, 'PUT', '/topics/orders');
    await succeed(leader, 'POST', '/topics/orders/log', ['order']);
    await three.kill();
    await three.wipe();
    await restart([three], 'orders');
    await restart(loggers.all, 'orders');
    for (const { lines } of loggers.all)
      await eventually('it says why', () =>
        lines.some((line) => line.includes('there is already a topic orders')),
      );
    await assertServed('orders', ['order']);
    await assertServed('audit', ['a', 'b']);
  });

  await t.test("a rename takes the groups' offsets along, with one member down", async () => {
    await succeed(await loggers.inSync(), 'PUT', '/groups/billing/offsets/audit', { offset: 1 });
    await three.kill();
    const leader = await restart([one, two], 'events');
    await assertServed('events', ['a', 'b']);
    assert.deepEqual(await valuesAt(leader, '/topics/events/log?group=billing', 1), ['b']);
    assert.equal((await call(leader, 'GET', '/topics/audit/log?offset=0')).status, 404);
  });

  await t.test("Kafka's clients and the member that was down use the new name", async () => {
    await appendCompressed(await restart([three], 'orders'), 'events');
    await assertServed('events', ['a', 'b', 'compressed']);
  });
});
