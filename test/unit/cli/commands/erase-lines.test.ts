// dlog erase --matching with real searches and reads. A proxy plays the loggers' eraser, and records each request.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { text as textOf } from 'node:stream/consumers';
import { test } from 'node:test';
import { parseArguments } from '../../../../src/cli/arguments.ts';
import { besidesTimes } from '../../../../src/cli/commands/erase-records.ts';
import { LineSet } from '../../../../src/cli/commands/erase-search.ts';
import { LINE_ERASURE_LIMITS } from '../../../../src/common/contract/erasure.ts';
import { Tokens } from '../../../../src/common/security/index.ts';
import { startApi } from '../../../support/api.ts';
import { runInProcess } from '../../../support/cli-in-process.ts';
import { podOf } from '../../../support/collected-lines.ts';
import { collectedRequest } from '../../../support/ingest.ts';
import { PODS_SETTINGS, sendLines } from '../../../support/namespaces.ts';
import { appendTo } from '../../../support/service.ts';

const IDLE = { topic: null, below: [], pending: [], remaining: [], erasesLines: false };
const DONE = { ...IDLE, erasesLines: true };

async function relayed(answer) {
  const headers = [...answer.headers].filter(([name]) => /^(log-|content-type)/.test(name));
  return { status: answer.status, headers: Object.fromEntries(headers), text: await answer.text() };
}

/** `states` answer the requests for /erasure in turn, and the last one stays. `change` may replace any answer. */
async function loggers(t, options = {}) {
  const { url, service } = await startApi(t, {
    limits: { bodyBytes: 2 ** 17, recordBytes: 2 ** 16 },
    ...options,
  });
  await service.topics.create('pods', { settings: PODS_SETTINGS });
  const world = {
    url,
    service,
    states: [IDLE],
    begun: DONE,
    plan: {},
    overwrites: true,
    requests: [],
    sent: [],
  };
  const isSent = (topic, offset) =>
    world.sent
      .flatMap(({ lines }) => lines)
      .some((one) => one.topic === topic && one.offsets.includes(offset));
  async function answerTo(path, body, authorization) {
    if (path === '/api/v1/erasure')
      return { json: world.states.length > 1 ? world.states.shift() : world.states[0] };
    if (path === '/api/v1/erasure/lines/plan') {
      const isRepeat = JSON.parse(body).lines.length === 0;
      const backups = [{ url: 's3://b/own', count: 3 }];
      return { json: { isRepeat, forgottenLines: 0, backups, remaining: [], ...world.plan } };
    }
    if (path === '/api/v1/erasure/lines') return world.sent.push(JSON.parse(body)) && { json: world.begun };
    const answer = await relayed(
      await fetch(url + path, { headers: authorization ? { authorization } : {} }),
    );
    const [, topic] = /topics\/([^/]+)\/log/.exec(path) ?? [];
    const text = answer.text.replace(/^\{"offset":(\d+).*$/gm, (row, offset) =>
      world.overwrites && isSent(topic, Number(offset))
        ? JSON.stringify({
            ...JSON.parse(row),
            value: '[erased]',
            headers: JSON.parse(row).headers?.slice(0, 2),
          })
        : row,
    );
    return { ...answer, text };
  }
  const proxy = createServer(async (request, response) => {
    const body = await textOf(request);
    world.requests.push(`${decodeURIComponent(request.url)} ${body}`);
    const answer = await answerTo(request.url, body, request.headers.authorization);
    const { status = 200, headers, json, text } = (await world.change?.(request.url, answer)) ?? answer;
    response
      .writeHead(status, headers ?? { 'content-type': 'application/json' })
      .end(text ?? JSON.stringify(json));
  }).listen(0, '127.0.0.1');
  await once(proxy, 'listening');
  t.after(() => proxy.close().closeAllConnections());
  world.dlog = async (args, confirm = async () => true) => {
    const ran = runInProcess(['erase', ...args, '--url', `http://127.0.0.1:${proxy.address().port}`], {
      confirm,
    });
    const error = await ran.done;
    return { error, output: ran.output, notes: ran.notes.join('\n') };
  };
  world.offsets = () =>
    world.sent.flatMap(({ lines }) => lines.map(({ topic, offsets }) => [topic, offsets]));
  world.collect = async (...lines) => {
    const nanos = BigInt(Date.now()) * 1_000_000n;
    const body = collectedRequest(lines.map((one) => ({ resource: podOf('shop', 'web-0'), nanos, ...one })));
    const headers = { 'content-type': 'application/json', 'dlog-topic': 'pods.{namespace}' };
    assert.equal((await fetch(`${url}/v1/logs`, { method: 'POST', headers, body })).status, 200);
  };
  return world;
}

async function fileWith(t, text) {
  const folder = await mkdtempDisposable(`${tmpdir()}/erase-`);
  t.after(() => folder.remove());
  await writeFile(`${folder.path}/secret`, text);
  return `${folder.path}/secret`;
}

const MATCHING = ['--matching', 'user:=4711'];
const stream = (stringValue) => ({ attributes: [{ key: 'log.iostream', value: { stringValue } }] });

test('dlog erase --matching shows its plan, sends the offsets, reads them back and names other copies', async (t) => {
  const world = await loggers(t);
  await sendLines(world.url, 'shop', ['user=4711 paid', 'user=4712 paid', 'user=4711 paid']);
  await sendLines(world.url, 'bank', ['user=1', '{"user":4711}']);
  world.plan = { forgottenLines: 7 };
  const declined = await world.dlog(MATCHING, async () => false);
  assert.deepEqual([declined.error.code, world.sent], ['not-confirmed', []]);
  const { error, output, notes } = await world.dlog([...MATCHING, '--lost', 'old']);
  assert.equal(error, null);
  assert.deepEqual(world.offsets(), [
    ['pods.bank', [1]],
    ['pods.shop', [0, 2]],
  ]);
  assert.deepEqual(world.sent[0].lost, ['old']);
  assert.match(
    notes,
    /shop\/web-0 {2}user=4711 paid.*1 line of pods.bank.*2 lines of pods.shop.*forget 7 lines.*3 backups.*quarantine/s,
  );
  assert.match(output, /^erased 3 lines\..*shop\/web-0 on node-of-web-0.*collector's queue; alerts/);
  for (const request of world.requests.filter((one) => /\/(search|log)\b/.test(one)))
    assert.match(request, /consistency=linearizable/);
  const data = JSON.parse(
    (await world.dlog([...MATCHING, '--topic', 'pods.bank', '--json', '--yes'])).output,
  );
  assert.deepEqual(
    [data.lines, data.topics, data.pods, data.samples[0].line, data.remaining],
    [
      1,
      [{ topic: 'pods.bank', lines: 1 }],
      [{ pod: 'bank/web-0', node: 'node-of-web-0' }],
      '{"user":4711}',
      [],
    ],
  );
});

test('nothing is erased if a restore has given the offsets to other lines while dlog asked', async (t) => {
  const world = await loggers(t);
  await sendLines(world.url, 'shop', ['user=4711 paid']);
  const { error } = await world.dlog(MATCHING, async () => {
    world.change = (path, answer) =>
      /\/log\b/.test(path)
        ? { ...answer, text: answer.text.replace(/"timestamp":1/, '"timestamp":2') }
        : answer;
    return true;
  });
  assert.deepEqual(
    [error.message, world.sent],
    ['nothing was changed: pods.shop was replaced since the search', []],
  );
});

test("in a table's row, a secret of digits does not match the times that a logger has written", () => {
  const has = besidesTimes((text) => text.includes('4711'));
  const time = '2027-01-01T00:00:00.000471100Z';
  assert.deepEqual([time, `{"time":"${time}"}`, `{"time":"${time}","message":"4711"}`, '4711'].map(has), [
    false,
    false,
    true,
    true,
  ]);
});

test('an empty query, and options that do not fit, are refused before any request', () => {
  const parse = (...args) => parseArguments(['erase', ...args], {});
  for (const query of ['', ' \t\n', '\u200b', '""', '()', '" "', 'namespace:=shop ""', 'user:""'])
    assert.throws(() => parse('--matching', query), /empty/, query);
  for (const query of ['*', 'user:=""', '"a" "b"', '🔑', '"a \\"\\" b"'])
    assert.ok(parse('--matching', query).command);
  for (const args of [
    ['--matching', 'a', 'b'],
    ['--matching', 'a', '--through', '1'],
    ['--matching', 'a', '--since', '1h', '--until', '2h'],
    ['pods', '--since', '1h'],
    ['pods', '--containing-file', 'a'],
    ['--topic', 'pods'],
  ])
    assert.throws(() => parse(...args), { code: 'usage' }, args.join(' '));
});

test('it covers all time and all pages, and reads the lines back in few requests', async (t) => {
  const world = await loggers(t);
  await world.collect({ line: 'user=4711', nanos: 1_100_000_000_000_000_000n });
  const lines = Array.from({ length: 100 }, (_, at) => `user=${4711 + (at % 2)}`);
  for (let sent = 0; sent < 2400; sent += lines.length) await sendLines(world.url, 'shop', lines);
  assert.match((await world.dlog(MATCHING)).output, /^erased 1,201 lines/);
  assert.ok(world.requests.filter((one) => one.includes('/log?')).length < 20);
  assert.match((await world.dlog([...MATCHING, '--until', '2010-01-01'])).output, /^erased 1 line\./);
});

test('it finds the hidden states of pods, which stay hidden once they are erased', async (t) => {
  const world = await loggers(t);
  const state = {
    resource: { ...podOf('shop', 'web-0'), 'k8s.pod.label.dlog:state': 'true' },
    more: stream('event'),
  };
  const line = '{"level":"debug","msg":"no secret hunter2","pod_state":"waiting"}';
  // So early a time gives OTLP's JSON form.
  for (const form of [{}, { nanos: 5_000_000_000n }])
    await world.collect({ ...state, ...form, line }, { ...state, ...form, line: '[erased]' });
  await world.collect({ line: '[erased]', more: stream('event'), nanos: 5_000_000_000n });
  const rows = await (await fetch(`${world.url}/api/v1/search?topic=pods.shop`)).text();
  assert.deepEqual(rows.match(/"offset":\d+/g), ['"offset":4']);
  assert.equal((await world.dlog(['--matching', 'pod:=web-0'])).error, null);
  assert.deepEqual(world.offsets(), [['pods.shop', [0, 2]]]);
});

test('the secret selects lines by their text and fields, and is never sent or shown', async (t) => {
  const world = await loggers(t);
  const secret = 'hunter2"<x>';
  await world.collect(
    { line: `login ${'x'.repeat(20_000)} ${secret}` },
    { line: 'login of somebody else' },
    { line: JSON.stringify({ msg: 'login', password: secret }), nanos: 5_000_000_000n },
    { line: 'login', more: { attributes: [{ key: 'password', value: { stringValue: secret } }] } },
    { line: `logout ${secret}` },
  );
  const args = ['--containing-file', await fileWith(t, `${secret}\r\n`), '--matching'];
  const runs = [await world.dlog([...args, 'login']), await world.dlog([...args, 'login', '--json'])];
  assert.deepEqual(world.offsets()[0], ['pods.shop', [0, 2, 3]]);
  assert.match(runs[0].output, /^erased 3 lines/);
  runs.push(await world.dlog([...args, secret]), await world.dlog([...args, 'hunt']));
  assert.equal(runs[2].error.code, 'usage');
  assert.doesNotMatch(JSON.stringify([runs, runs[2].error.message, world.requests]), /hunter/);
});

test('a secret in the source of a line makes the command fail, and is not shown', async (t) => {
  const world = await loggers(t);
  const resource = podOf('shop', 'hunter2');
  await world.collect({ resource, line: 'login' }, { resource, line: 'login hunter2' });
  const ran = await world.dlog(['--matching', 'login', '--containing-file', await fileWith(t, 'hunter2')]);
  assert.deepEqual(
    [world.offsets(), ran.error.code, ran.output],
    [[['pods.shop', [1]]], 'copies-remain', ''],
  );
  assert.match(ran.error.message, /in the source of 2 lines/);
  assert.doesNotMatch(ran.notes, /hunter/);
});

test('an incomplete search, too many matches and a replaced topic erase nothing', async (t) => {
  const world = await loggers(t);
  await sendLines(world.url, 'shop', ['user=4711']);
  const replacing = (route, from, to) => (path, answer) =>
    path.includes(route) ? { ...answer, text: answer.text.replace(from, to) } : answer;
  const gap = '"end":{"hints":[{"code":"shared-topic","detail":"some are missing"}],';
  let lists = 0;
  for (const [change, cause] of [
    [replacing('/search?', '"end":{', '"end":{"partial":true,'), /search is incomplete/],
    [replacing('/search?', '"end":{', gap), /search is incomplete/],
    [replacing('/topics', /^\{/, '{"partial":true,'), /not yet decided/],
    [replacing('/topics', '"pods.shop"', '"pods"'), /created during the search/],
    [replacing('/topics', /"id":"/g, (id) => `${id}${lists++}`), /deleted during the search/],
    [replacing('/counts', /"matches":\d+/, '"matches":200001'), /limit of 200,000 lines/],
  ]) {
    world.change = change;
    assert.match((await world.dlog(MATCHING)).error?.message, cause);
  }
  assert.deepEqual(world.sent, []);
  // Lines that are already erased do not count.
  world.change = (path, answer) =>
    path.includes('erased')
      ? answer
      : replacing('/counts', /"matches":\d+/, '"matches":200001')(path, answer);
  assert.equal((await world.dlog(MATCHING)).error, null);
});

test('the lines of one command keep the limits of a request', () => {
  for (const [limit, placeOf] of Object.entries({
    lines: () => ({ topic: 'a', topicId: 'a', partition: 0 }),
    topics: (at) => ({ topic: `t${at}`, topicId: `t${at}`, partition: 0 }),
    partitions: (at) => ({ topic: 'a', topicId: 'a', partition: at }),
  })) {
    const [lines, most] = [new LineSet(), LINE_ERASURE_LIMITS[limit]];
    for (let at = 0; at < most; at += 1) lines.add(placeOf(at), at);
    lines.add(placeOf(0), 0);
    assert.throws(() => lines.add(placeOf(most), most), new RegExp(`limit of .* ${limit}`));
  }
});

test('topics that the caller may not read are not silently left out', async (t) => {
  const tokens = new Tokens([
    { token: 'admin', role: 'operate' },
    { token: 'admin', role: 'produce' },
    { token: 'admin', role: 'read', topics: ['pods.shop'] },
  ]);
  const world = await loggers(t, { access: { tokens: () => tokens, metricsNeedToken: false } });
  for (const namespace of ['shop', 'bank'])
    await sendLines(world.url, namespace, ['user=4711'], { authorization: 'Bearer admin' });
  const args = [...MATCHING, '--token', 'admin'];
  assert.match((await world.dlog(args)).error.message, /would miss topics/);
  assert.equal((await world.dlog([...args, '--topic', 'pods.shop*'])).error, null);
  assert.deepEqual(world.offsets(), [['pods.shop', [0]]]);
});

test('a match in a topic without collected lines is refused, with the other ways to erase', async (t) => {
  const world = await loggers(t);
  await sendLines(world.url, 'shop', ['user=4711']);
  await appendTo(world.service.topics.default.partition(0), [
    { key: null, value: Buffer.from('user=4711'), headers: [] },
  ]);
  const { error } = await world.dlog(MATCHING);
  assert.match(`${error.message} ${error.hint}`, /topics with otlp\.format=line.*--through/);
  assert.deepEqual(world.sent, []);
  assert.equal((await world.dlog([...MATCHING, '--topic', 'pods*'])).error, null);
});

test('neither a member that is down nor a line that is still there gives success', async (t) => {
  const world = await loggers(t);
  await sendLines(world.url, 'shop', ['user=4711']);
  const usual = { states: [IDLE], begun: DONE, overwrites: true, change: undefined };
  for (const [given, code] of [
    [{ begun: { ...DONE, remaining: ['logger-2 is down'] } }, 'copies-remain'],
    [{ overwrites: false }, 'copies-remain'],
  ]) {
    Object.assign(world, usual, given);
    const { error, output } = await world.dlog(MATCHING);
    assert.deepEqual([error?.code, output], [code, '']);
  }
});

test('lines that expire during the erasure are not read back', async (t) => {
  const world = await loggers(t);
  await sendLines(world.url, 'shop', ['user=4711', 'user=4711']);
  world.change = async (path) => {
    if (path.endsWith('/lines'))
      await fetch(`${world.url}/api/v1/topics/pods.shop/records?below=1`, { method: 'DELETE' });
  };
  assert.match((await world.dlog(MATCHING)).output, /^erased 2 lines/);
});

test('without a match, it changes nothing, but finishes an earlier erasure of lines', async (t) => {
  const world = await loggers(t);
  await sendLines(world.url, 'shop', ['user=1', '[erased]']);
  const never = () => assert.fail('there is nothing to confirm');
  for (const state of [IDLE, DONE, { ...IDLE, topic: 'other', pending: ['logger-1'], remaining: ['down'] }])
    for (const query of ['usr:=1', 'pod:=web-0 NOT user:=1']) {
      world.states = [state];
      const { error, output, notes } = await world.dlog(['--matching', query], never);
      assert.equal(error, null);
      assert.match(output, /^nothing was changed(?!.*erased)/);
      assert.match(
        notes,
        query === 'usr:=1'
          ? /nothing matches.*Did you mean user/s
          : /nothing matches.*1 line whose text is already erased/s,
      );
    }
  const running = { ...DONE, pending: ['logger-1'] };
  world.states = [running, running, DONE];
  assert.match((await world.dlog(MATCHING, never)).output, /^the last erasure of lines has finished/);
  world.states = [{ ...DONE, remaining: ['logger-2 is down'] }];
  assert.equal((await world.dlog(MATCHING, never)).error.code, 'copies-remain');
  assert.deepEqual(world.sent, []);
  world.plan = { isRepeat: false };
  const repeated = await world.dlog(MATCHING);
  assert.deepEqual([repeated.error, world.sent], [null, [{ lines: [] }]]);
  assert.match(repeated.notes, /repeat the last erasure of lines.*3 backups/s);
});

test('dlog erase without arguments waits for an erasure of lines, and says what it was', async (t) => {
  const world = await loggers(t);
  world.states = [{ ...DONE, topic: 'pods.shop', below: [0] }];
  assert.match((await world.dlog([])).output, /^the last erasure of lines has finished\./);
  assert.match((await world.dlog(['--table', 's3://logs/table'])).error.message, /needs a log with a bucket/);
  world.states = [{ ...DONE, remaining: ['logger-2 is down'] }];
  assert.equal((await world.dlog([])).error.code, 'copies-remain');
});

test('a secret of digits is not looked for in the time of a line', async (t) => {
  const world = await loggers(t);
  // The last two get OTLP's JSON form.
  await world.collect(
    { line: 'login', nanos: 1_700_000_000_000_471_100n },
    { line: 'login 4711', nanos: 1_700_000_000_000_471_100n },
    { line: 'login', nanos: 5_000_471_100n },
    { line: 'login 4711', nanos: 5_000_471_100n },
  );
  const ran = await world.dlog(['--matching', 'login', '--containing-file', await fileWith(t, '4711')]);
  assert.deepEqual([world.offsets(), ran.error], [[['pods.shop', [1, 3]]], null]);
});

test('the plan counts the matches of each line of each file', async (t) => {
  const world = await loggers(t);
  await sendLines(world.url, 'shop', ['a first-key1 first-key2', 'b pass: w', 'c pass: w first-key4', 'd']);
  const files = ['first-key1\nfirst-key2\nfirst-key3\n\nfirst-key4\n', 'pass: w'];
  const args = ['--matching', '*'];
  for (const text of files) args.push('--containing-file', await fileWith(t, text));
  const { notes } = await world.dlog(args, async () => false);
  assert.deepEqual(notes.match(/^.* of file .*$/gm), [
    '  each of lines 1-2 of file 1: 1 match',
    '  line 3 of file 1: 0 matches',
    '  line 5 of file 1: 1 match',
    '  line 1 of file 2: 2 matches',
  ]);
  assert.doesNotMatch(notes, /first-key|pass:/);
  const { byLine, linesOfQuery } = JSON.parse((await world.dlog([...args, '--json', '--yes'])).output);
  assert.deepEqual([byLine.at(-1), linesOfQuery], [{ file: 2, line: 1, matches: 2 }, 4]);
  assert.deepEqual(world.offsets(), [['pods.shop', [0, 1, 2]]]);
});

test('a setting is erased only if no line has its value alone', async (t) => {
  const world = await loggers(t);
  await sendLines(world.url, 'shop', ['env: PASSWORD=hunter2', 'PASSWORD is set']);
  const args = ['--matching', '*', '--containing-file', await fileWith(t, 'PASSWORD=hunter2\n')];
  await sendLines(world.url, 'bank', ['login with hunter2']);
  const { error } = await world.dlog(args);
  assert.deepEqual([error.code, world.sent], ['usage', []]);
  assert.match(`${error.message} ${error.hint}`, /1 line would keep a part.*only the secret itself/);
  assert.equal((await world.dlog([...args, '--topic', 'pods.shop'])).error, null);
  assert.deepEqual(world.offsets(), [['pods.shop', [0]]]);
});

test('with --verbatim, every line of the file is a secret as it stands', async (t) => {
  const world = await loggers(t);
  await sendLines(world.url, 'shop', ['db://u:pw@db.shop', 'connected to db.shop', 'for Jane Doe']);
  const file = await fileWith(t, 'db://u:pw@db.shop\nJane Doe\n');
  assert.equal((await world.dlog(['--matching', '*', '--containing-file', file, '--verbatim'])).error, null);
  assert.deepEqual(world.offsets(), [['pods.shop', [0, 2]]]);
});

test('a file that matches nothing fails and says what was searched, unless it may be a repetition', async (t) => {
  const world = await loggers(t);
  await sendLines(world.url, 'shop', ['one', 'two', 'three']);
  const file = ['--containing-file', await fileWith(t, 'hunter2')];
  const ran = await world.dlog(['--matching', 'namespace:=shop', ...file]);
  assert.deepEqual([ran.error.code, ran.output], ['no-match', '']);
  assert.match(
    ran.notes,
    /finds 3 lines in the topics \*, and none contains a line of the file.*No line .* has expired/s,
  );
  const typo = await world.dlog(['--matching', 'namespace:=shob', '--since', '1h', ...file]);
  assert.equal(typo.error.code, 'no-match');
  assert.match(typo.notes, /finds no line in the topics \* in that period/);
  await sendLines(world.url, 'shop', ['[erased]']);
  const again = await world.dlog(['--matching', 'namespace:=shop', ...file]);
  assert.deepEqual([again.error, again.output, world.sent], [null, 'nothing was changed\n', []]);
  assert.match(again.notes, /4 lines .*, 1 of which is already erased, and none contains/);
});

test('without a match, it names the command for expired lines, first for the topics of the query', async (t) => {
  const world = await loggers(t);
  for (const namespace of ['bank', 'shop', 'young']) await sendLines(world.url, namespace, ['a', 'b', 'c']);
  for (const topic of ['pods.bank', 'pods.shop'])
    await fetch(`${world.url}/api/v1/topics/${topic}/records?below=2`, { method: 'DELETE' });
  const args = ['--matching', 'namespace:=shop', '--containing-file', await fileWith(t, 'hunter2')];
  const { notes } = await world.dlog(args);
  assert.deepEqual(notes.match(/dlog erase pods.*/g), [
    'dlog erase pods.shop --through 1',
    'dlog erase pods.bank --through 1',
  ]);
  assert.match(notes, /there is no backup/);
});
