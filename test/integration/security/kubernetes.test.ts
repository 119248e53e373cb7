// Real loggers that ask an API server about access: their own output, a proxy at a follower, `dlog page` with a logger down, and a wiped logger.
import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { assertProblem, send } from '../../support/api.ts';
import { runInProcess } from '../../support/cli-in-process.ts';
import { testConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { Loggers } from '../../support/loggers.ts';
import { RbacDouble } from '../../support/rbac.ts';

const PROXY = 'the-token-of-the-proxy';

test('loggers that let Kubernetes decide', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-access-'));
  t.after(() => rm(directory, { recursive: true, force: true }));
  await writeFile(join(directory, 'proxy.login'), `${PROXY} user-header=X-Forwarded-User`);
  const rbac = new RbacDouble({
    admin: ['get pods/log', 'read topics logs', 'produce topics logs'],
    team: ['get pods/log shop'],
  });
  const KUBECONFIG = join(directory, '.kubeconfig');
  using _ = await rbac.serve(KUBECONFIG);
  const loggers = await Loggers.start(t, {
    consulUrls: (await testConsul(t)).urls,
    access: { token: 'admin' },
    environment: {
      KUBECONFIG,
      DLOG_KUBERNETES_ACCESS: 'true',
      DLOG_AUDIT: 'true',
      DLOG_API_TOKENS_DIR: directory,
      DLOG_PRINT_RECORDS: 'true',
      DLOG_AUTO_CREATE_TOPICS: 'true',
    },
  });
  const leader = await loggers.inSync();
  const [follower] = loggers.others(leader);
  const as = (user) => ({ authorization: `Bearer ${PROXY}`, 'x-forwarded-user': user });
  const append = (user, topic, body) =>
    send(`${follower.api}/api/v1/topics/${topic}/lines`, { headers: as(user), body });

  await t.test(
    "a follower passes on a proxy's user, and the leader prints only the default topic",
    async () => {
      assert.equal((await append('team', 'pods.shop', 'forged')).status, 403);
      for (const topic of ['pods.shop', 'orders', 'pods.bank', 'pods', loggers.cluster])
        await eventually(
          'it is stored',
          async () => (await append('admin', topic, `a line of ${topic}`)).status === 200,
        );
      const printed = () =>
        leader.lines.flatMap((line) => /Received a line of ([\w.-]+)/.exec(line)?.[1] ?? []);
      await eventually('the last line is printed', () => printed().includes(loggers.cluster));
      assert.deepEqual(printed(), [loggers.cluster]);
      assert.match(
        follower.lines.join('\n'),
        /"event":"audit","kind":"refusal","user":"team","proxy":"token:login"/,
      );
      assert.equal((await send(`${leader.api}/metrics`)).status, 401);
    },
  );

  await t.test(
    'a team reads only since its namespace was created, and nothing if that is unknown',
    async () => {
      const read = (user) => send(`${leader.api}/api/v1/topics/pods.bank/log`, { headers: as(user) });
      for (const user of ['first', 'second', 'third']) rbac.rules.set(user, ['get pods/log bank']);
      rbac.showsNamespaces = false;
      assert.match(
        assertProblem(await read('first'), 'access-unavailable').detail,
        /resources: \[namespaces\]/,
      );
      rbac.showsNamespaces = true;
      rbac.created.set('bank', Date.now() + 1000);
      const { status, text } = await read('second');
      assert.deepEqual([status, text], [200, '']);
      assert.match((await read('admin')).text, /line of pods.bank/);
      rbac.created.set('bank', null);
      assertProblem(await read('third'), 'forbidden');
    },
  );

  await t.test('dlog page serves one identity, follows a redirect, and outlives a logger', async (t) => {
    const urls = [follower, ...loggers.others(follower)].flatMap(({ api }) => ['--url', api]);
    const page = runInProcess(['page', '--token', 'team', ...urls]);
    t.after(() => page.ending.abort());
    const url = await eventually('it listens', () => page.output.trim() || null);
    assert.match((await send(url)).headers['content-security-policy'], /default-src 'none'/);
    assert.equal((await send(new URL('/api/v1/topics', url).href)).status, 404);
    assert.equal((await send(`${url}api/v1/members`)).status, 200);
    await follower.kill();
    assert.deepEqual(
      [...new Set((await send(`${url}api/v1/search?topic=*`)).text.match(/line of [\w.]+/g))],
      ['line of pods.shop'],
    );
  });

  await t.test('a wiped logger neither refuses a team nor gives it an empty answer', async () => {
    await follower.wipe();
    follower.start();
    const answer = await eventually('it answers', async () => {
      const found = await send(`${follower.api}/api/v1/search?topic=pods*`, { headers: as('team') }).catch(
        () => null,
      );
      return found?.status !== 503 && found;
    });
    assert.match(answer.text, /line of pods.shop/);
  });
});
