// Three real loggers store their audit: through a flood, an outage and a stop.
import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { kafkaAs } from '../../support/access-matrix.ts';
import { send } from '../../support/api.ts';
import { testConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { Loggers } from '../../support/loggers.ts';

const [ADMIN, AUDITOR, SECRET] = ['the-token-of-the-admin', 'the-token-of-the-auditor', 'leakedpassword'];

test('the audit has its own topic, in which searches and strangers cannot push out a deletion', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-audit-'));
  t.after(() => rm(directory, { recursive: true, force: true }));
  const settings = { 'managed.by': 'logger', 'retention.bytes': 4000 };
  await writeFile(join(directory, '.topics'), JSON.stringify([{ name: '__audit', settings }]));
  for (const role of ['read', 'produce', 'operate']) await writeFile(join(directory, `${role}.admin`), ADMIN);
  await writeFile(join(directory, 'read.auditor'), `${AUDITOR} topics=__audit`);
  const loggers = await Loggers.start(t, {
    consulUrls: (await testConsul(t)).urls,
    kafka: true,
    access: { token: ADMIN },
    environment: {
      DLOG_AUDIT: 'true',
      DLOG_API_TOKENS_DIR: directory,
      DLOG_TOPICS_FILE: join(directory, '.topics'),
    },
  });
  let leader = await loggers.inSync();
  const [follower, other] = loggers.others(leader);
  const call = (at, path, token = ADMIN, method = 'GET') =>
    send(`${at.api}/api/v1/${path}`, { method, headers: { authorization: `Bearer ${token}` } });
  const rowsIn = ({ text }) => text.trim().split('\n').map(JSON.parse).slice(0, -1);
  const entries = async (query) =>
    rowsIn(await call(leader, `search?topic=__audit&q=${query}`, AUDITOR)).map(({ value }) =>
      JSON.parse(value),
    );
  const entry = (query) => eventually(`${query} is stored`, async () => (await entries(query))[0]);
  for (const logger of loggers.all)
    await eventually(
      'the topic exists',
      async () => (await call(logger, 'topics/__audit', AUDITOR)).status === 200,
    );

  await t.test("a follower's entry arrives, and no search finds itself or stores its text", async () => {
    await call(follower, `search?topic=*&q=${SECRET}`);
    const { id, user, detail } = await entry('kind:search user:"token:admin"');
    assert.deepEqual([id, user], [follower.id, 'token:admin']);
    assert.deepEqual(await entries(SECRET), []);
    for (const token of [ADMIN, AUDITOR])
      for (const topic of ['*', '__*'])
        assert.deepEqual(rowsIn(await call(leader, `search?topic=${topic}`, token)), []);
    assert.match(detail, /^q=#[\da-f]{8} topic=\*$/);
    assert.ok(follower.lines.some((line) => line.includes(`"detail":"${detail}","outcome":"ok","storedIn"`)));
    for (const { lines } of loggers.all) assert.ok(!lines.some((line) => line.includes(SECRET)));
    assert.ok(!leader.lines.some((line) => line.includes('"topic":"__audit","partition"')));
  });

  await t.test("Kafka's port is audited there too", async () => {
    const [host, port] = follower.kafka.split(':');
    (await kafkaAs({ host, port: Number(port) }, ADMIN)).close();
    assert.equal((await entry('kind:login')).action, 'SaslAuthenticate');
  });

  await t.test('a deletion outlasts searches and refusals', async () => {
    for (const method of ['PUT', 'DELETE']) await call(leader, 'topics/orders', ADMIN, method);
    await entry('action:deleteTopic outcome:ok');
    await eventually('the searches have lost their oldest entries', async () => {
      for (let count = 0; count < 20; count += 1) {
        await call(leader, `search?q=${Math.random()}`);
        await call(leader, `topics/${count}`, 'no-token-of-this-cluster', 'DELETE');
      }
      return JSON.parse((await call(leader, 'topics/__audit', AUDITOR)).text).partitions[1].first > 0;
    });
    const changes = await entries('(kind:deletion OR kind:change) AND NOT outcome:open');
    assert.deepEqual(
      changes.map(({ action }) => action),
      ['deleteTopic', 'createTopic'],
    );
  });

  await t.test(
    'a follower keeps its entries while there is no leader, and sends the last ones when it stops',
    async () => {
      await Promise.all([leader.kill(), other.kill()]);
      await call(follower, 'topics/during-outage/log', AUDITOR);
      for (const logger of [leader, other]) logger.start();
      leader = await loggers.inSync();
      assert.equal((await entry('kind:refusal "during-outage"')).id, follower.id);
      await call(leader, 'topics/before-stop/log', AUDITOR);
      await leader.stop();
      leader = await loggers.inSync(loggers.all.map(({ id }) => id));
      await entry('kind:refusal "before-stop"');
    },
  );
});
