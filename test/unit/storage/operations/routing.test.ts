// Topics that a declared pattern creates on demand, configures and deletes.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LoggerError } from '../../../../src/common/errors.ts';
import { realClock } from '../../../../src/common/lib/clock.ts';
import { shortageCheck } from '../../../../src/logger/health/checks.ts';
import { PARTITIONS_MAX } from '../../../../src/storage/log/index.ts';
import { keepTopics, parseDeclaredTopics } from '../../../../src/storage/operations/index.ts';
import { SPARE_PARTITIONS, UNUSED_MS } from '../../../../src/storage/operations/routing.ts';
import { appendTo, serviceOn } from '../../../support/service.ts';
import { TestLogger } from '../../../support/test-logger.ts';

const PATTERN = {
  name: 'pods.*',
  settings: { 'budget.bytes': '1Mi', 'otlp.format': 'line', 'retention.ms': '1s' },
};
const SHARED = {
  'managed.by': 'pattern',
  'budget.topic': 'pods',
  'otlp.format': 'line',
  'retention.ms': '1000',
};
const write = (topic) => appendTo(topic.partition(0), [{ value: Buffer.from('a line') }]);

async function declaring(...more) {
  let nowMs = 0;
  const logger = await TestLogger.open({ autoCreateTopics: true, clock: { ...realClock, now: () => nowMs } });
  const { topics } = logger.service;
  const declared = parseDeclaredTopics(JSON.stringify([PATTERN, ...more]));
  return {
    logger,
    topics,
    names: () => topics.all.slice(1).map(({ name }) => name),
    route: (key: string) => topics.route(topics.named('pods'), key),
    wait(ms: number) {
      nowMs += ms;
    },
    keep(afterMs = 0) {
      nowMs += afterMs;
      return keepTopics(
        async () => declared,
        logger.service,
        () => {},
        0,
      );
    },
  };
}

test("a key gets one topic with the pattern's settings, which a declaration by name overrides", async () => {
  const { logger, route, keep } = await declaring({ name: 'pods.bank', settings: { 'retention.ms': -1 } });
  await keep();
  const [shop, again] = await Promise.all([route('shop'), route('shop')]);
  assert.equal(shop, again);
  assert.partialDeepStrictEqual(shop.settings, { budgetTopic: 'pods', otlpFormat: 'line', merges: true });
  assert.deepEqual(await keep(), []);
  assert.deepEqual(shop.settings.given, SHARED);
  assert.deepEqual((await route('bank')).settings.given, { ...SHARED, 'retention.ms': '-1' });
  for (const key of ['', 'a/b', '*', 'x'.repeat(250)]) assert.equal((await route(key)).name, 'pods');
  const { end } = logger.log;
  await keep();
  assert.equal(logger.log.end, end);
});

test('namespaces get topics up to the limit, and then a warning says why they do not', async () => {
  const { topics, route, keep } = await declaring();
  await keep();
  const routed = await Promise.all(Array.from({ length: 600 }, (_, at) => route(`a${at}`)));
  assert.equal(new Set(routed).size, 600);
  for (let left = PARTITIONS_MAX - SPARE_PARTITIONS - 602; left > 0; left -= 500)
    await topics.create(`filler-${left}`, { partitions: Math.min(500, left) });
  assert.equal(shortageCheck(topics).find(), null);
  assert.deepEqual([(await route('last')).name, (await route('late')).name], ['pods.last', 'pods']);
  assert.match(shortageCheck(topics).find(), /cannot read their logs: 15900 of 16000 possible/);
  await topics.delete('pods.a0');
  assert.deepEqual([topics.shortage, (await route('late')).name], [null, 'pods.late']);
});

test('a topic stays if it is declared, was just routed to, or has a record, even an uncommitted one', async () => {
  const { logger, names, route, keep } = await declaring('pods.declared');
  await keep();
  const [full, pending] = await Promise.all(['full', 'pending', 'routed', 'unused'].map(route));
  await write(full);
  await keep();
  await keep(UNUSED_MS - 1);
  assert.ok(names().includes('pods.unused'));
  await route('routed');
  logger.commits = false;
  const written = write(pending);
  logger.commits = true;
  await Promise.all([keep(1), written]);
  assert.deepEqual(names(), ['pods', 'pods.declared', 'pods.full', 'pods.pending', 'pods.routed']);
});

test('a topic stays however long its first record is uncommitted', async () => {
  const { logger, topics, names, route, keep } = await declaring();
  await keep();
  const pending = await route('pending');
  await keep();
  logger.commits = false;
  const written = write(pending);
  await keep();
  const kept = keep(UNUSED_MS);
  await new Promise(setImmediate);
  logger.commits = true;
  await Promise.all([topics.create('commits'), written, kept]);
  assert.ok(names().includes('pods.pending'));
});

test('a pattern needs a budget, which only the topics named after it can share', async () => {
  const { topics } = await declaring();
  assert.throws(() => parseDeclaredTopics('["pods.*"]'), /needs the setting budget.bytes/);
  assert.throws(() => parseDeclaredTopics(JSON.stringify([{ ...PATTERN, partitions: 2 }])), /no partitions/);
  const invalid = { code: 'invalid-setting' };
  await assert.rejects(topics.create('podsy', { settings: { 'budget.topic': 'pods' } }), invalid);
  await assert.rejects(topics.configure(topics.default.name, { 'budget.bytes': '1' }), invalid);
});

test('with a bucket, an empty topic stays until a backup shows it empty', async () => {
  const { logger, names, route, keep } = await declaring();
  const bucket = { url: 's3://logs', folder: 'one', owners: [], backup: null, timeMs: 0 };
  const save = () => logger.command({ bucket: { ...bucket, savedBelow: logger.log.end } });
  await keep();
  await save();
  await route('gone');
  await keep();
  await keep(UNUSED_MS);
  assert.deepEqual(names(), ['pods', 'pods.gone']);
  await save();
  await keep();
  assert.deepEqual(names(), ['pods']);
});

test('the parent takes the records that a topic would refuse', async () => {
  const { logger, route, keep } = await declaring('pods.full', {
    name: 'pods.keyed',
    settings: { 'cleanup.policy': 'compact' },
  });
  await keep();
  assert.equal((await route('keyed')).name, 'pods');
  const { log, replicated } = logger;
  const { topics } = serviceOn({ log, replicated, lackOfRoom: () => new LoggerError('disk-full') });
  assert.equal((await topics.route(topics.named('pods'), 'full')).name, 'pods');
});

test("a remote cluster's namespaces take only its share of the partitions, and its empty topics make room", async () => {
  const patterns = Array.from({ length: 100 }, (_, at) => ({ ...PATTERN, name: `remote-pods.c${at}.*` }));
  const { topics, route, keep, wait } = await declaring(...patterns);
  await keep();
  const routeIn = (cluster: string, key: string) => topics.route(topics.named(`remote-pods.${cluster}`), key);
  await routeIn('c2', 'early');
  const flood = await Promise.all(Array.from({ length: 200 }, (_, at) => routeIn('c0', `n${at}`)));
  const own = flood.filter(({ name }) => name !== 'remote-pods.c0');
  assert.equal(own.length + 1, PARTITIONS_MAX / 2 / patterns.length);
  assert.match(topics.shortageIn('remote-pods.c0'), /each remote cluster can have 80 topics/);
  assert.equal((await routeIn('c1', 'shop')).name, 'remote-pods.c1.shop');
  assert.equal((await route('shop')).name, 'pods.shop');

  await write(own[0]);
  const generated = () => topics.all.filter(({ settings }) => settings.isGenerated);
  await keep();
  wait(UNUSED_MS);
  // This call keeps a thousand empty topics, so it deletes only those that are in the way.
  await topics.deleteUnused(generated());
  assert.deepEqual(
    generated()
      .map(({ name }) => name)
      .sort(),
    ['pods.shop', own[0].name, 'remote-pods.c1.shop', 'remote-pods.c2.early'],
  );
  assert.equal((await routeIn('c0', 'late')).name, 'remote-pods.c0.late');
});
