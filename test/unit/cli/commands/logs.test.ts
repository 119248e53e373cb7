// dlog logs, and the habits of kubectl's users in dlog search.
import assert from 'node:assert/strict';
import { after, before, describe, it, test } from 'node:test';
import * as fc from 'fast-check';
import { parseArguments } from '../../../../src/cli/arguments.ts';
import { labelTermsOf } from '../../../../src/cli/commands/pod-query.ts';
import { parseQuery } from '../../../../src/pod-logs/search/query/syntax.ts';
import { until } from '../../../support/api.ts';
import { runInProcess } from '../../../support/cli-in-process.ts';
import {
  CART,
  cart,
  db,
  EVENT,
  lineAt,
  mailer,
  START_MS,
  startPods,
  write,
} from '../../../support/shop-pods.ts';

describe('on the lines of two namespaces', () => {
  const ends = [];
  let url: string;
  before(async () => {
    ({ url } = await startPods({ after: (end) => ends.push(end) }));
    // Nodes send their lines in any order.
    await write(url, lineAt(7, db('db-1'), 'd1'), lineAt(8, db('db-10'), 'd10'));
    await write(
      url,
      lineAt(2, mailer(0), 'm0'),
      lineAt(4, mailer(1), 'm1 deploy/cart'),
      lineAt(9, mailer(1), 'exit', EVENT),
    );
    await write(
      url,
      lineAt(1, cart('server'), 'c0'),
      lineAt(3, cart('server', 1), 'ERROR c1'),
      lineAt(5, cart('server', 2), 'c2'),
      lineAt(6, cart('proxy'), 'p0'),
    );
  });
  after(() => Promise.all(ends.map((end) => end())));

  async function dlog(...args) {
    const ran = runInProcess([...args, '--url', url]);
    const error = await ran.done;
    return error ?? ran.output.match(/\b(?:[a-z]\d+|exit)\b/g)?.join(' ') ?? '';
  }
  const logs = (line) => dlog('logs', '--plain', ...line.split(' '));
  const ofCart = 'c0 c1 c2 p0';

  it("selects pods by kubectl's and stern's words, in the order of time", async () => {
    for (const [line, lines] of Object.entries({
      '-A': 'c0 m0 c1 m1 c2 p0 d1 d10',
      '-n shop -A sts/db': 'd1 d10',
      '-n shop -n bank --tail 3': 'p0 d1 d10',
      '-n shop,bank --tail=-1 sts/db deploy/cart': `${ofCart} d1 d10`,
      [`-n shop ${CART}`]: ofCart,
      '-n shop cart': ofCart,
      '-n shop Deployments.v1.apps/cart': ofCart,
      '-n shop rs/cart-5d7f5dd879': ofCart,
      '-n bank db-1': 'd1',
      '-n bank po/db-1': 'd1',
      '-n bank ^db-1.+': 'd10',
      '-n shop . c2': 'c2',
      '-n shop deploy/cart -c proxy': 'p0',
      '-n shop -c proxy -c worker': 'm0 m1 p0',
      '-n shop level:error': 'c1',
      '-n shop NOT level:error deploy/cart': 'c0 c2 p0',
      [`-n shop --since ${START_MS + 4000} --until ${START_MS + 6000}`]: 'm1 c2',
      '-n shop --tail 0': '',
      '-n shop stream:event': 'exit',
      '-n=shop -l=tier=web --all-containers=true --all-pods --max-log-requests 9 --follow=false': ofCart,
      '-n shop -c=proxy --no-follow --ignore-errors': 'p0',
      '-n shop -E ^pro -E ork': 'c0 c1 c2',
      '-A --exclude-pod mail --exclude-pod=-1$': `${ofCart} d10`,
      '-n shop -i ^c -i 0$ -e 2': 'c0 m0 p0',
      // The name of the pod is no part of its lines.
      '-n shop -e cart -e -c=x': 'c0 m0 c1 c2 p0',
      '-n shop -i (?i)error|m0 --tail 1': 'c1',
    }))
      assert.equal(await logs(line), lines, line);
  });

  it('says that a first word was taken for a name', async () => {
    const ran = runInProcess(['logs', '-n', 'shop', 'c2', '--url', url]);
    assert.deepEqual([await ran.done, ran.output], [null, '']);
    assert.match(ran.notes.at(-1), /first argument is read as a pod name/);
  });

  it('names the other pods that contain a bare name', async () => {
    const notesOf = async (word) => {
      const ran = runInProcess(['logs', '-n', 'bank', word, '--url', url]);
      assert.equal(await ran.done, null);
      return ran.notes;
    };
    assert.deepEqual(await notesOf('db-1'), [
      "hint: other pods contain db-1: db-10; 'db-1.*' selects them too",
    ]);
    assert.equal(await logs('-n bank db-1.*'), 'd1 d10');
    assert.match((await notesOf('b-1')).join(), /db-1, db-10|db-10, db-1/);
    for (const word of ['db', 'pod/db-1', 'db-1.*']) assert.deepEqual(await notesOf(word), [], word);
  });

  it('takes the flags for times and names, unless they ask for something else', async () => {
    assert.equal(await dlog('logs', 'cart', '-t', '--timestamps=true', '--prefix'), ofCart);
    for (const line of ['--plain --timestamps', '--prefix=false', '--all-containers=false'])
      assert.throws(() => parseArguments(['logs', ...line.split(' ')], {}), { code: 'usage' }, line);
    for (const line of ['-e (', '-E a/b', '-E a\\', `-i ${'a'.repeat(2000)}`])
      assert.equal((await logs(line)).code, 'usage', line);
    assert.equal((await logs('-E (')).code, 'invalid-query');
  });

  it('-l selects as Kubernetes does', async () => {
    for (const [selector, lines] of Object.entries({
      'app.kubernetes.io/name=cart': ofCart,
      'tier==we': '',
      'tier!=web': 'm0 m1 d1 d10',
      'tier in (web, jobs),!app.kubernetes.io/name': 'm0 m1',
      'tier notin (jobs),tier': ofCart,
    }))
      assert.equal(await dlog('logs', '--plain', '-A', '-l', selector), lines, selector);
  });

  it('--previous gives the last run that has ended, whether or not another has begun', async () => {
    assert.equal(await logs('-n shop deploy/cart -p'), 'c1');
    assert.equal(await logs('-n shop --previous'), 'c1 m1');
    assert.equal(await dlog('logs', '-n', 'shop', '--previous'), 'c1 m1 exit');
    assert.equal(await logs('-n shop -p deploy/cart c0'), '');
    assert.match((await logs('-n bank -p')).message, /no container of these pods has restarted/);
  });

  it('refuses what it would answer otherwise than kubectl', async () => {
    for (const [line, hint] of Object.entries({
      [`-n shop ${CART} server`]: /-c server/,
      '-n shop svc/cart': /-l/,
      '-n shop -l tier=': /empty values/,
    }))
      assert.partialDeepStrictEqual(
        [(await logs(line)).code, hint.test((await logs(line)).hint)],
        ['usage', true],
        line,
      );
  });

  it('dlog search takes several namespaces and workloads, and does not count for a container', async () => {
    const search = (line) =>
      dlog('search', '--plain', '--sort', 'time', '--oldest-first', ...line.split(' '));
    assert.equal(await search('-n shop -n bank sts/db deploy/mailer'), 'm0 m1 d1 d10 exit');
    assert.equal(await search('-n shop level:error deploy/cart'), 'c1');
    // After a query, the word may be text.
    assert.equal(await search('-n shop m1 deploy/cart'), 'm1');
    assert.equal(await search('-n shop deploy/mailer NOT deploy/cart'), 'm0 exit');
    assert.equal((await dlog('search', '-n', 'shop', 'deploy/cart', '-c', 'server')).code, 'usage');
    const counted = runInProcess(['-c', 'search', '-n', 'shop', 'deploy/cart', '-c', 'c2', '--url', url]);
    assert.deepEqual([await counted.done, counted.output], [null, '1\n']);
  });
});

test('JSON and Events are formatted as on the page, and no text controls the terminal', async (t) => {
  const { url } = await startPods(t);
  const json = {
    level: 'error',
    time: START_MS,
    msg: 'declined',
    stack: 'Error: x\n  at pay',
    user: 'b\u001b]0;ob\u202e',
  };
  await write(
    url,
    lineAt(0, cart('server'), JSON.stringify(json)),
    lineAt(1, cart('server'), '{"level":"warn","reason":"BackOff","msg":"BackOff: restarting"}', EVENT),
    lineAt(2, cart('server'), '{"cut":'),
    lineAt(3, cart('server'), '\u001b[31mINFO\u001b[0m ready\rforged'),
  );
  const ran = runInProcess(['logs', '-n', 'shop', '--url', url]);
  assert.equal(await ran.done, null);
  assert.deepEqual(ran.output.replace(/^\d\S+ \S+ {2}/gm, '').split('\n'), [
    `ERROR  ${CART} server  declined  user=b·]0;ob·  stack=Error: x`,
    '    │   at pay',
    `WARN   ${CART} server  BackOff: restarting  reason=BackOff`,
    `       ${CART} server  {"cut":`,
    `INFO   ${CART} server  ready·forged`,
    '',
  ]);
});

test('a progress bar shows its last state, and a pipe with --plain gets it as it was written', async (t) => {
  const { url } = await startPods(t);
  const bars = [
    'copy 10%\r\u001b[2Kcopy 100%',
    '\u001b[?25l\u001b[2K\rcopy 10%\u001b[2K\rcopy 100%\u001b[?25h\r',
    'copy 1% eta=9\rcopy 10% eta=8\rcopy 100%',
    'copy 10%\u001b[1G\u001b[0K\u001b[32mcopy 100%\u001b[0m',
  ];
  await write(url, ...bars.map((bar, at) => lineAt(at, db('db-1'), bar)));
  const outputOf = async (line, isScreen) => {
    const ran = runInProcess([...line.split(' '), '--url', url], { isScreen });
    assert.equal(await ran.done, null);
    return ran.output.replace(/^.*postgres\S* {2}/gm, '');
  };
  for (const line of ['logs', 'logs --plain', 'search'])
    assert.equal(await outputOf(line, true), 'copy 100%\n'.repeat(bars.length), line);
  assert.equal(await outputOf('logs --plain', false), `${bars.join('\n')}\n`);
});

test('-f continues after several pages without a gap or a repeat, also with late lines', async (t) => {
  const { url } = await startPods(t);
  const many = Array.from({ length: 1100 }, (_, at) => `line ${at}`);
  for (let at = 0; at < many.length; at += 50)
    await write(
      url,
      ...many.slice(at, at + 50).map((line, step) => lineAt(((at + step) / 10) | 0, db('db-1'), line)),
    );
  const runs = ['-1', '1050'].map((tail) =>
    runInProcess(['logs', '-n', 'bank', '-f', '--plain', '--tail', tail, '--url', url]),
  );
  t.after(() => runs.map(({ ending }) => ending.abort()));
  await until('the first page is printed', () => runs[0].output !== '');
  await until('the history is printed', () => runs[1].output !== '');
  await write(url, lineAt(-5, db('db-2'), 'late'), lineAt(500, db('db-2'), 'new'));
  await until('all follow', () => runs.every(({ output }) => output.endsWith('new\n')));
  assert.deepEqual(
    runs.map(({ output }) => output.trimEnd().split('\n')),
    [0, 50].map((from) => [...many.slice(from), 'late', 'new']),
  );
});

test('kubectl dlog is dlog logs unless it names a command, and always uses the kubeconfig', () => {
  const parse = (line) => parseArguments(line.split(' '), { DLOG_URL: 'http://a' }, true);
  for (const [line, command] of Object.entries({
    'deploy/cart -f': 'logs',
    '-n logs -c kafka --context a --kubeconfig b': 'logs',
    '-A logs': 'logs',
    '-n shop patterns': 'patterns',
  }))
    assert.deepEqual([parse(line).command, parse(line).kube !== null], [command, true], line);
  assert.equal(parseArguments(['logs'], {}).kube.prefersTrusted, true);
  assert.equal(parse('-l app=web --release logs/demo').kube.selector, undefined);
  for (const line of ['web --since-time 1h', 'web -o json', '--as ada', '--cluster prod', '-f -p'])
    assert.throws(() => parse(line), { code: 'usage' }, line);
});

test('a selector is refused, or becomes a valid query', async () => {
  const parts = fc.constantFrom(...'a|b.c/d-e|1|OR|=|==|!=|!|,| in | notin |(|)| |>|"|*|\\|:'.split('|'));
  await fc.assert(
    fc.property(fc.array(parts, { maxLength: 8 }), (words) => {
      let terms: string[];
      try {
        terms = labelTermsOf(words.join(''));
      } catch (error) {
        return assert.equal(error.code, 'usage');
      }
      parseQuery(terms.join(' AND '));
    }),
    { seed: Number(process.env.SEED ?? 1), numRuns: 2000 },
  );
});

test("on a terminal, dlog search shows a pod's JSON as it was written, and an Event's message", async (t) => {
  const { url } = await startPods(t);
  const [own, event] = ['{"msg":"paid"}', '{"msg":"BackOff: restarting","reason":"BackOff"}'];
  await write(url, lineAt(1, mailer(0), own), lineAt(2, mailer(0), event, EVENT));
  const ran = runInProcess(['search', '--oldest-first', '--url', url], { isScreen: true });
  assert.equal(await ran.done, null);
  assert.match(ran.output, / {2}\{"msg":"paid"\}\n.* {2}BackOff: restarting\n$/);
});
