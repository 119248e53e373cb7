// The alert sender against a logger's API, and against servers that behave as a proxy in front of Alertmanager may.
import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { parseArguments } from '../../../src/cli/arguments.ts';
import { readRemoteTokens, readTokens } from '../../../src/common/security/index.ts';
import { Journal } from '../../../src/pod-logs/alerts/journal.ts';
import { ROUNDS } from '../../../src/pod-logs/alerts/ledger.ts';
import { TAKEOVER_LISTS } from '../../../src/pod-logs/alerts/leftovers.ts';
import { startReceiver, startSender, startStore } from '../../support/alert-sender.ts';
import { Authority } from '../../support/authority.ts';
import { PodStory } from '../../support/pod-story.ts';
import { app, END_MS, HOUR, rowsOf } from '../../support/trouble.ts';

const crashed = (name: string, options = {}) =>
  new PodStory(name, Date.now(), options).crashLoops(400, 20, 'panic: no rates');

async function filesOf(t) {
  const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-sender-'));
  t.after(() => rm(directory, { recursive: true }));
  const put = async (name: string, content: string): Promise<string> => {
    await writeFile(join(directory, name), content);
    return join(directory, name);
  };
  return { directory, put };
}

const isFiring = ({ endsAt }) => Date.parse(endsAt) > Date.now();

test('an Alertmanager that hangs delays no other, and gets no second request', async (t) => {
  const { url, store } = await startStore(t);
  await store(crashed('cart'));
  let requests = 0;
  const hanging = await startReceiver(t, () => {
    requests += 1;
    return null;
  });
  const { flag, posts } = await startReceiver(t);
  const { sender } = await startSender(t, ['--url', url, hanging.flag, flag]);
  const startMs = performance.now();
  for (let round = 0; round < 5; round += 1) await (await sender.round())[1];
  assert.equal(posts.length, 5);
  // A request is repeated only after its timeout.
  assert.ok(requests <= 1 + (performance.now() - startMs) / 10_000, `${requests} requests`);
});

test('the end of an alert is repeated until it is accepted, also where only posts are allowed', async (t) => {
  const { url, store } = await startStore(t);
  const cart = crashed('cart');
  await store(cart);
  let status = 200;
  const { flag, posts } = await startReceiver(t, ({ method }) => (method === 'GET' ? 403 : status));
  const { rounds, printed } = await startSender(t, ['--url', url, flag]);
  await rounds();
  assert.match(printed.at(-1), /^Delivering .* cannot read earlier alerts back: HTTP 403/);
  await store(cart.stops(5));
  status = 503;
  await rounds(ROUNDS.ending + 1);
  assert.match(printed.at(-1), /^Cannot deliver .*: HTTP 503/);
  status = 200;
  await rounds(2);
  assert.deepEqual(
    posts.map(({ alerts }) => alerts.map(isFiring)),
    [[true], [], [false], [false], [false], []],
  );
});

test('many alerts are sent in small requests, and only for the selected namespace', async (t) => {
  const { url, store } = await startStore(t);
  await store([
    ...Array.from({ length: 70 }, (_, at) => crashed(`app-${at}`)),
    crashed('vault', { namespace: 'bank' }),
  ]);
  const { flag, posts } = await startReceiver(t);
  const { rounds } = await startSender(t, ['--url', url, flag, '-n', 'shop', '--timeout', '2m']);
  // On a busy machine, a search may run out of time, and later rounds add the other alerts.
  for (let round = 0; round < 5 && posts.flatMap(({ alerts }) => alerts).length < 70; round += 1) {
    posts.length = 0;
    await rounds();
  }
  assert.deepEqual(
    posts.map(({ alerts }) => alerts.length),
    [64, 6],
  );
});

test('excluded namespaces and workloads get no alert, and the loggers none for node maintenance', async (t) => {
  const { url, store } = await startStore(t);
  const complaining = (name: string, namespace: string, seconds: number) =>
    new PodStory(name, Date.now(), { namespace }).every(10, seconds, 0, 'ERROR panic: cannot reach a member');
  await store([
    ...['ci-7', 'ci', 'shop', 'bank'].flatMap((namespace) =>
      ['load-test', 'cart'].map((name) => crashed(name, { namespace })),
    ),
    complaining('dlog-consul', 'logs', 600),
    complaining('dlog', 'logs', 1200),
    complaining('dlog-consul', 'bank', 600),
    crashed('dlog-events', { namespace: 'logs' }),
  ]);
  const { flag, posts } = await startReceiver(t);
  const selection = ['--exclude=ci-*,shop/load-*', '--exclude=*/cart', '--loggers=logs/dlog', '--timeout=2m'];
  await (await startSender(t, ['--url', url, flag, '--search=name=A,query=rates', ...selection])).rounds();
  const { search, ...others } = Object.groupBy(posts.at(-1).alerts, ({ labels }) => labels.kind);
  const namesOf = (alerts) => alerts.map(({ labels }) => `${labels.namespace}/${labels.workload}`).sort();
  assert.deepEqual(namesOf(others.crash), ['bank/load-test', 'ci/load-test', 'logs/dlog-events']);
  assert.deepEqual(namesOf(search), namesOf(others.crash));
  assert.deepEqual(namesOf(others.errors), ['bank/dlog-consul', 'logs/dlog']);
});

test('a row of only pod states has the label of its cluster', async (t) => {
  const { url, store } = await startStore(t);
  const story = (name: string) => new PodStory(name, Date.now());
  await store([story('cart').unscheduled(400), story('web').writes(9, 'hello')]);
  const { flag, posts } = await startReceiver(t);
  await (await startSender(t, ['--url', url, flag])).rounds();
  assert.deepEqual(
    posts[0].alerts.map(({ labels }) => `${labels.cluster} ${labels.workload}`),
    ['east cart'],
  );
});

test('TLS and credentials come from files, which may be replaced', async (t) => {
  const { url } = await startStore(t);
  const { put } = await filesOf(t);
  const authority = await Authority.make('alerts');
  const { flag, posts } = await startReceiver(t, undefined, await authority.certificate('alertmanager'));
  const untrusting = await startSender(t, ['--url', url, flag]);
  await untrusting.rounds();
  assert.match(untrusting.printed.at(-1), /^Cannot deliver .*certificate/);

  const args = ['--url', url, flag, '--alertmanager-ca-file', await put('ca', authority.ca)];
  args.push('--alertmanager-header', 'X-Scope-OrgID: shop');
  const bearer = await startSender(t, [...args, '--alertmanager-token-file', await put('token', 'first\n')]);
  for (const next of ['second', '', 'third']) {
    await bearer.rounds();
    await put('token', next);
  }
  args.push('--alertmanager-username-file', await put('user', 'ada'));
  await (
    await startSender(t, [...args, '--alertmanager-password-file', await put('password', 'a b:ü')])
  ).rounds();
  assert.deepEqual(
    posts.map(({ headers }) => headers.authorization),
    [
      'Bearer first',
      'Bearer second',
      'Bearer second',
      `Basic ${Buffer.from('ada:a b:ü').toString('base64')}`,
    ],
  );
  assert.ok(posts.every(({ headers }) => headers['x-scope-orgid'] === 'shop'));
  await assert.rejects(startSender(t, [...args, '--alertmanager-password-file', await put('password', '')]), {
    code: 'file-error',
  });
});

test('a token that may read no pod logs ends no alert, and a replaced token is used', async (t) => {
  const [writer, reader, blind] = ['w', 'r', 'b'].map((letter) => letter.repeat(24));
  const directory = await filesOf(t);
  await directory.put('produce', writer);
  await directory.put('read', `${reader} topics=pods,pods.* groups=chart-alerts\n${blind} topics=orders`);
  const tokens = await readTokens(directory.directory);
  const { url, store } = await startStore(t, { access: { tokens: () => tokens, metricsNeedToken: false } });
  await store(crashed('cart'), { headers: { authorization: `Bearer ${writer}` } });
  const { put } = await filesOf(t);
  const { flag, posts } = await startReceiver(t);
  const { rounds, printed } = await startSender(t, [
    '--url',
    url,
    flag,
    '--token-file',
    await put('token', reader),
  ]);
  await rounds();
  await put('token', blind);
  await rounds(ROUNDS.ending + 1);
  assert.match(printed.at(-1), /^Cannot search.*no topic that the token can read/);
  assert.deepEqual(
    posts.flatMap(({ alerts }) => alerts.map(isFiring)),
    [true, true, true, true],
  );
});

test('a logger that was cut off from the others ends no alert', async (t) => {
  const { url, store, logger } = await startStore(t);
  const cart = crashed('cart');
  await store(cart);
  const { flag, posts } = await startReceiver(t);
  const args = ['--url', url, flag, '--sender=one'];
  await (await startSender(t, args)).rounds();
  // The list of this logger is now empty.
  await store(cart.stops(5));
  logger.isReplaced = true;
  const later = await startReceiver(t, undefined, null, posts[0].alerts);
  const { rounds, printed } = await startSender(t, args.with(2, later.flag).concat('--timeout=500ms'));
  await rounds(ROUNDS.ending);
  assert.match(printed[0], /^Cannot search/);
  assert.deepEqual(
    later.posts.map(({ alerts }) => alerts.map(isFiring)),
    [[true], [true]],
  );
});

test('a redirect is no delivery, and malformed or huge lists of alerts are not adopted', async (t) => {
  const { url } = await startStore(t);
  const lastLineWith = async ({ flag }) => {
    const { rounds, printed } = await startSender(t, ['--url', url, flag, '--sender=one']);
    await rounds(TAKEOVER_LISTS);
    return printed.at(-1);
  };
  assert.match(await lastLineWith(await startReceiver(t, () => 302)), /^Cannot deliver .*HTTP 302/);
  const alert = { labels: { workload: 'a' }, annotations: { sender: 'one' }, startsAt: new Date() };
  const malformed = [null, { ...alert, startsAt: 'soon' }, { ...alert, annotations: null }];
  const receiver = await startReceiver(t, undefined, null, malformed);
  assert.match(await lastLineWith(receiver), /^Delivering alerts to \S+$/);
  assert.deepEqual(
    receiver.posts.flatMap(({ alerts }) => alerts),
    [],
  );
  const huge = await startReceiver(t, undefined, null, ['x'.repeat(17 * 2 ** 20)]);
  assert.match(await lastLineWith(huge), /cannot read earlier alerts back/);
});

test('senders with different selections have different names', async (t) => {
  const { url, store } = await startStore(t);
  await store(crashed('cart'));
  const { flag, posts } = await startReceiver(t);
  for (const selection of ['-A', '--namespace=shop'])
    await (await startSender(t, ['--url', url, flag, selection])).rounds();
  assert.equal(new Set(posts.map(({ alerts }) => alerts[0].annotations.sender)).size, 2);
});

test('the output of a sender whose failures come and go is no trouble, not even when it stops', async () => {
  for (const [quietSeconds, text] of [
    [0, 'Cannot deliver: HTTP 503, connection refused'],
    [900, 'Delivering alerts'],
  ]) {
    const story = app('alerts');
    for (let ago = 3 * HOUR, journal = null; ago > quietSeconds; ago -= 30) {
      journal ??= new Journal((text) =>
        story.writes((END_MS - Date.parse(JSON.parse(text).time)) / 1000, text.trim()),
      );
      for (const subject of ['search', 'a', 'b'])
        journal.note(subject, `${text} at ${ago}`, END_MS - 1000 * ago);
    }
    assert.ok(story.lines.length > 100);
    assert.deepEqual(await rowsOf([story, app('web').every(20, 3 * HOUR, 0, 'hello')]), []);
  }
});

test('wrong options are usage errors', () => {
  const to = '--alertmanager=http://127.0.0.1:9093';
  for (const [args, message] of [
    [['--omit-cause'], /^--omit-cause needs --alertmanager$/],
    [['--alertmanager=127.0.0.1:9093'], /Expected an http/],
    [['--alertmanager=http://ada:secret@127.0.0.1'], /^(?!.*secret).*without a user name or password/],
    [[to, '--kind=crashes'], /Expected one of crash, /],
    [[to, '--until=1h'], /cannot be used with/],
    [[to, '--metrics-address=8081'], /Expected host:port/],
    [[to, '--alertmanager-username-file=a'], /needs both/],
    [[to, '--alertmanager-token-file=a', '--alertmanager-password-file=b'], /cannot be used with/],
    [Array(17).fill(to), /up to 16/],
    [['--search=name=A,query=a'], /^--search needs --alertmanager$/],
    ...[
      'a',
      'query=a',
      'name=A',
      'name=A,query= ',
      'name=A b,query=a',
      'name=A,atLeast=0,query=a',
      'name=A,constructor=1,query=a',
    ].map((text) => [[to, `--search=${text}`], /Expected name=NAME/]),
    [[to, `--search=name=A,query=${'a'.repeat(2001)}`], /up to 2000 characters/],
    [[to, '--search=name=A,query=a', '--search=name=A,query=b'], /its own name/],
    [[to, ...Array.from({ length: 21 }, (_, at) => `--search=name=A${at},query=a`)], /up to 20/],
    [[to, '--exclude=a/b/c'], /Expected a namespace/],
    [[to, `--exclude=${Array(200).fill('abcde')}`], /up to 1000 characters/],
    [[to, '--alertmanager-header=X-A: b\r\nX-B: c'], /Expected a header/],
    [[to, '--alertmanager-header=Content-Length: 1'], /sets this header itself/],
  ])
    assert.throws(() => parseArguments(['trouble', ...args], {}), { code: 'usage', message });
});

test('remote clusters get their own alerts, and a late crash that is over gets none', async (t) => {
  const { directory, put } = await filesOf(t);
  const remote = await filesOf(t);
  const tokenOf = (name: string): string => `token-of-${name}-0123456789`;
  // As the chart limits the sender's token.
  await put('read', `${tokenOf('alerts')} topics=pods,pods.*,remote-pods.*`);
  await put('produce', tokenOf('local'));
  for (const name of ['prod', 'staging']) await remote.put(name, tokenOf(name));
  const tokens = (await readTokens(directory)).withRemote(await readRemoteTokens(remote.directory));
  const { url, store, service } = await startStore(t, {
    access: { tokens: () => tokens, metricsNeedToken: false },
  });
  // Every story claims the cluster east.
  const storeIn = (name: string, story: PodStory) => {
    const topic = name === 'local' ? 'pods' : `remote-pods.${name}.{namespace}`;
    return store(story, { headers: { authorization: `Bearer ${tokenOf(name)}`, 'dlog-topic': topic } });
  };
  for (const name of ['prod', 'staging'])
    await service.topics.create(`remote-pods.${name}`, {
      settings: { 'budget.bytes': '-1', 'otlp.format': 'line' },
    });
  const inProd = crashed('db');
  await storeIn('prod', inProd);
  for (const name of ['local', 'staging']) await storeIn(name, crashed('db'));
  const { flag, posts } = await startReceiver(t);
  const { rounds } = await startSender(t, ['--url', url, '--token', tokenOf('alerts'), flag]);
  const nameOf = ({ labels }) => `${labels.cluster}/${labels.workload}`;
  const firing = () => posts.at(-1).alerts.filter(isFiring).map(nameOf).sort();
  await rounds();
  assert.deepEqual(firing(), ['east/db', 'prod/db', 'staging/db']);

  await t.test('their log text is sent only if that is allowed', async () => {
    const waiting = ['local', 'prod', 'staging'].map((name) => ({
      name,
      story: new PodStory('web', Date.now()).waits(400, 'ErrImagePull: The image secret-plan is missing'),
    }));
    for (const { name, story } of waiting) await storeIn(name, story);
    for (const [flags, expected] of [
      [[], 'east'],
      [['--remote-cause=prod'], 'east prod'],
      [['--remote-cause=*'], 'east prod staging'],
      [['--remote-cause=*', '--omit-cause'], ''],
    ]) {
      const own = await startReceiver(t);
      const args = ['--url', url, '--token', tokenOf('alerts'), '--search=name=Panic,query=panic', ...flags];
      await (await startSender(t, [...args, own.flag])).rounds();
      const byKind = Object.groupBy(own.posts.at(-1).alerts, ({ labels }) => labels.kind);
      for (const kind of ['crash', 'kubernetes', 'search']) {
        const withCause = byKind[kind].filter(({ annotations }) => 'cause' in annotations);
        const clusters = withCause.map(({ labels }) => labels.cluster).sort();
        assert.deepEqual([byKind[kind].length, clusters.join(' ')], [3, expected], `${kind} ${flags}`);
      }
    }
    for (const { name, story } of waiting) await storeIn(name, story.stops(5));
  });

  const late = new PodStory('rates', Date.now()).crashLoops(820, 480, 'panic: no rates').watchedUntil(480);
  await storeIn('prod', late);
  await rounds();
  await storeIn('prod', late.stops(400).watchedUntil(0));
  await storeIn('prod', inProd.stops(5));
  await rounds(ROUNDS.ending + 1);
  assert.deepEqual(firing(), ['east/db', 'staging/db']);
  assert.ok(!posts.flatMap(({ alerts }) => alerts.map(nameOf)).includes('prod/rates'));
});
