// dlog search, and the options of dlog tail that need a real log, with the real HTTP API.
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { stripVTControlCharacters } from 'node:util';
import { parseArguments } from '../../../src/cli/arguments.ts';
import { LogClient } from '../../../src/client/index.ts';
import { send, startApi, until } from '../../support/api.ts';
import { runInProcess } from '../../support/cli-in-process.ts';
import { TestLogger } from '../../support/test-logger.ts';

const NOON_MS = new Date(2026, 0, 31, 12).getTime();
const event = (n, level, name, msg = `event ${n}`) =>
  JSON.stringify({ level, time: NOON_MS + 1000 * n, name, msg });

describe('dlog on a real log', () => {
  const ends = [];
  let kafka: TestLogger;
  let url: string;
  const append = async (path, ...lines) =>
    assert.equal(
      (await send(`${url}/api/v1${path}`, { method: 'POST', body: lines.join('\n') })).status,
      200,
    );

  before(async () => {
    kafka = await TestLogger.open();
    kafka.nowMs = NOON_MS - 1;
    ({ url } = await startApi({ after: (end) => ends.push(end) }, { logger: kafka }));
    await append('/lines', event(0, 50, 'checkout'), event(1, 30, 'checkout'), event(2, 50, 'checkout-v2'));
    await append('/lines', event(3, 50, 'checkout', 'a\u001b[2J\nb'));
    await kafka.service.topics.create('orders', { partitions: 2 });
  });
  after(() => Promise.all(ends.map((end) => end())));

  const start = (args, options?) => runInProcess([...args, '--url', url], options);
  async function dlog(args, options) {
    const ran = start(args, options);
    assert.equal(await ran.done, null);
    return ran;
  }
  const offsetsOf = async (...args) =>
    (await dlog(['search', '--format', '%o', ...args])).output.trim().split('\n').join();

  it('a terminal gets time, level, service and message, and no control characters of a record', async () => {
    const { output } = await dlog(['search', 'level:error', 'AND', 'service:checkout'], { isScreen: true });
    assert.ok(!output.includes('\u001b[2J'));
    assert.deepEqual(stripVTControlCharacters(output).split('\n'), [
      '2026-01-31 12:00:03.000  ERROR  checkout  a·[2J·b',
      '2026-01-31 12:00:00.000  ERROR  checkout  event 0',
      '',
    ]);
  });

  it("a pod's line cannot drive the terminal or pass as another record, and JSON without a message is shown", async () => {
    await kafka.service.topics.create('shown');
    const log = '\u001b[31mred\u001b[0m\u001b[2J\u0007\n2026-01-31 12:00:00.000  ERROR  forged';
    const kubernetes = { namespace_name: 'a', pod_name: 'web-0', container_name: 'web' };
    await append('/topics/shown/lines', '{"DownstreamStatus":502}', JSON.stringify({ log, kubernetes }));
    const { output } = await dlog(['search', '--topic', 'shown'], { isScreen: true });
    const [first, second, third] = stripVTControlCharacters(output).split('\n');
    assert.match(first, / a\/web-0 {2}red·$/);
    assert.ok(!output.includes('[2J'));
    assert.equal(second, '    │ 2026-01-31 12:00:00.000  ERROR  forged');
    assert.match(third, / \{"DownstreamStatus":502\}$/);
  });

  it('--format prints the pod and any field, also of the lines around a match', async () => {
    await kafka.service.topics.create('formatted');
    const kubernetes = { namespace_name: 'a', pod_name: 'web-0', container_name: 'web' };
    const logs = ['level=warn msg=slow status=200', '{"msg":"paid","tags":["x","y"]}'];
    await append('/topics/formatted/lines', ...logs.map((log) => JSON.stringify({ log, kubernetes })));
    const format = ['--format', '%{pod} %{level} %{status}%{tags} %{message}: %{line}'];
    assert.deepEqual(
      (await dlog(['search', '--topic', 'formatted', 'paid', '-B', '1', ...format])).output.split('\n'),
      [`web-0 warn 200 slow: ${logs[0]}`, `web-0  x,y paid: ${logs[1]}`, ''],
    );
    assert.throws(() => parseArguments(['tail', ...format], {}), /use dlog search/);
    assert.throws(() => parseArguments(['search', '--format', '%{pod'], {}), /Unknown field/);
  });

  it('-A without a number says how to search all namespaces', () => {
    for (const args of [
      ['-A', 'timeout'],
      ['timeout', '-A'],
    ])
      assert.throws(
        () => parseArguments(['search', ...args], {}),
        ({ message, hint }) => `${message} ${hint}`.includes('write --all-topics'),
      );
  });

  it('a pipe gets rows', async () => {
    assert.partialDeepStrictEqual(JSON.parse((await dlog(['search', 'level:info'])).output), {
      ...{ partition: 0, offset: 1, value: event(1, 30, 'checkout') },
      ...{ time: NOON_MS + 1000, level: 'info', service: 'checkout', message: 'event 1' },
    });
  });

  it('-n, the order and the times choose the matches', async () => {
    assert.equal(await offsetsOf('-n', '2'), '3,2');
    assert.equal(await offsetsOf('-n', '2', '--oldest-first'), '0,1');
    assert.equal(
      await offsetsOf('--all', '--since', '2026-01-31 12:00:01', '--until', '2026-01-31 12:00:03'),
      '2,1',
    );
    assert.match((await dlog(['search', '-n', '1'])).notes[0], /stopped at the newest 1;/);
  });

  it('a search that gives up without a match fails, and does not say that nothing matches', async (t) => {
    t.mock.method(LogClient.prototype, 'search', async function* () {
      yield { records: [], complete: false, partial: true, cursor: 'same', follow: 'new' };
    });
    for (const args of [
      ['search', '--sort', 'time'],
      ['search', '--sort', 'time', '--json'],
      ['logs', '.', '--tail', '1', '--topic', '*'],
    ]) {
      const ran = start([...args, 'declined']);
      assert.equal((await ran.done)?.code, 'not-in-time');
      assert.doesNotMatch(ran.notes.join(), /nothing matches|stopped at/);
    }
  });

  it('a named group is a field for search and stats', async () => {
    const query = String.raw`/event (?<n>\d+)/`;
    assert.equal(await offsetsOf(query, 'n:>=1'), '2,1');
    const { groups } = JSON.parse((await dlog(['stats', query, '--field', 'n', '--json'])).output);
    assert.partialDeepStrictEqual(groups, [{ count: 3, sum: 3, max: 2 }]);
  });

  it('a wrong query is marked at its position', async () => {
    const ran = start(['search', 'level:error AND )']);
    assert.equal((await ran.done).code, 'invalid-query');
    assert.equal(ran.notes[1].indexOf('^'), ran.notes[0].indexOf(')'));
  });

  it('a topic in the place of a query or a text gets a hint', async () => {
    assert.match((await dlog(['search', 'orders'], { isScreen: true })).notes.at(-1), /write --topic orders/);
    assert.doesNotMatch((await dlog(['search', 'other'], { isScreen: true })).notes.join(), /hint/);
  });

  it('a pasted message that is no query is searched, and not refused', async () => {
    assert.match((await dlog(['search', 'init() failed:'])).notes.at(-1), /nothing matches/);
  });

  it('an empty search of all topics says that it covers only the readable ones', async () => {
    const { notes } = await dlog(['search', '--all-topics', 'absent']);
    assert.match(notes.join(), /nothing matches in the topics \* that you may read/);
  });

  it('--follow prints the last matches in their order, and then new ones', async () => {
    const ran = start(['search', '--follow', '-n', '2', '--format', '%o', 'level:error']);
    await until('the last matches', () => ran.output !== '');
    await append('/lines', event(4, 30, 'cart'), event(5, 50, 'cart'));
    await until('the new match', () => ran.output.includes('5'));
    ran.ending.abort();
    assert.deepEqual([await ran.done, ran.output], [null, '2\n3\n5\n']);
  });

  describe('in an incident', () => {
    const line = (n, name, msg, took) =>
      JSON.stringify({ level: 30, time: NOON_MS + 1000 * n, name, msg, took });
    const printed = async (command, ...args) => (await dlog([command, '--topic', 'inc-a', ...args])).output;
    const onScreen = async (...args) =>
      stripVTControlCharacters((await dlog([...args, '--topic', 'inc-a'], { isScreen: true })).output);
    before(async () => {
      for (const name of ['inc-a', 'inc-b']) await kafka.service.topics.create(name);
      const web = ['a', 'hit', 'hit', 'b', 'c', 'hit', 'd', 'e', 'f', 'hit'].map((msg, n) =>
        line(n, 'web', msg, `${n + 1}00ms`),
      );
      await append(
        '/topics/inc-a/lines',
        ...web.toSpliced(2, 0, line(1, 'db\u001b[2J', 'other', '2s')),
        '\tat run',
      );
      await append('/topics/inc-b/lines', line(3, 'late', 'hit'));
    });

    it('-C prints each line of the source once, from top to bottom, with -- where lines are left out', async () => {
      assert.equal(
        await printed('search', 'hit', '-C', '1', '--format', '%o'),
        '0\n1\n3\n4\n5\n6\n7\n--\n9\n10\n11\n',
      );
      assert.equal(await printed('search', 'other', '-B', '1', '--same', '', '--format', '%o'), '1\n2\n');
      assert.match(
        await onScreen('search', 'hit', '-n', '1', '-A', '1'),
        /^> .* web {2}hit\n {2}2026.* {4}at run\n$/,
      );
      const rows = (await printed('search', 'hit', '-A', '1'))
        .trim()
        .split('\n')
        .map((row) => JSON.parse(row));
      assert.deepEqual(
        rows.filter(({ context }) => context).map(({ offset }) => offset),
        [4, 7, 11],
      );
    });

    it('every --topic is searched, also by time', async () => {
      for (const topics of [
        ['--topic', 'inc-a', '--topic', 'inc-b'],
        ['--topic', 'inc-*'],
        ['--all-topics'],
      ]) {
        const { output } = await dlog(['search', 'hit', '--sort', 'time', ...topics]);
        assert.deepEqual(output.match(/inc-./g), ['inc-a', 'inc-a', 'inc-b', 'inc-a', 'inc-a']);
      }
    });

    it('--count prints a number for a pipe, and a histogram for a terminal', async () => {
      assert.equal(await printed('search', 'hit', '--count'), '4\n');
      assert.match(
        await onScreen('search', 'hit', '-c'),
        /^TIME +COUNT +INFO\n2026-01-31 12:00:01\S* +1 +1 +█+\n.*\ntotal +4\n$/s,
      );
    });

    it('stats and fields print tables, without the control characters of a value', async () => {
      assert.deepEqual(
        (
          await printed('stats', '--field', 'took', '--by', 'service', '--sort', 'p90', '--percentiles', '50')
        ).split('\n'),
        [
          'service  COUNT  SUM   AVG    MIN    MAX  P50    P90',
          'db·[2J   1      2s    2s     2s     2s   2s     2s',
          'web      10     5.5s  550ms  100ms  1s   500ms  900ms',
          '-        1      -     -      -      -    -      -',
          '',
        ],
      );
      assert.match(await onScreen('stats', 'service:web'), /\n10 +█ █/);
      assert.match(await printed('stats', 'service:web', '--buckets', '2'), /12:00:00 +5\n.*12:00:05 +5\n$/);
      assert.match(
        await printed('fields'),
        /\nservice +text +11 +2 +web \(10\), db·\[2J \(1\)\n.*\ntook +duration/s,
      );
    });

    it('--highest and --lowest print the matches by a field, with its value', async () => {
      const shown = stripVTControlCharacters(await onScreen('search', '--highest', 'took', '-n', '3'));
      assert.deepEqual(shown.match(/ [\d.]+m?s /g), [' 2s ', ' 1s ', ' 900ms ']);
      assert.equal(JSON.parse(await printed('search', '--lowest', 'took', '-n', '1')).measure, 100);
      for (const wrong of [['-n', '1001'], ['--all'], ['-f'], ['--lowest', 'took']])
        assert.throws(() => parseArguments(['search', '--highest', 'took', ...wrong], {}), { code: 'usage' });
    });

    it('--highest fails if time ran out while its lines were read', async (t) => {
      const hints = [{ code: 'time-limit', detail: 'Time ran out.' }];
      const top = { records: [], matches: 7, measured: 7, complete: false, searched: 20, total: 20, hints };
      t.mock.method(LogClient.prototype, 'searchTop', async () => top);
      const ran = start(['search', '--highest', 'took']);
      assert.match((await ran.done).message, /only the first 0 lines were read/);
    });

    it('stats prints distinct counts and shares, and marks an estimate', async (t) => {
      const args = ['stats', 'took:*', '--distinct', 'took', '--share', 'took:>800ms', '--by', 'service'];
      assert.deepEqual((await printed(...args)).split('\n'), [
        'service  COUNT  DISTINCT  MATCHING  SHARE',
        'db·[2J   1      1         1         100%',
        'web      10     10        2         20%',
        '',
      ]);
      const groups = [{ by: [], count: 9e6, distinct: 2e6, distinctError: 0.012 }];
      t.mock.method(LogClient.prototype, 'searchStats', async () => ({
        groups,
        exact: true,
        complete: true,
      }));
      const { output, notes } = await dlog(['stats', '--distinct', 'user']);
      assert.match(output, / ~2,000,000\n$/);
      assert.deepEqual(notes, ['dlog: numbers with ~ are estimates, within 1.2% of the exact ones']);
    });

    it('stats warns that shares may be wrong if groups were dropped', async (t) => {
      const groups = [{ by: ['ann'], count: 3, shareCount: 3, share: 1 }];
      t.mock.method(LogClient.prototype, 'searchStats', async () => ({
        groups,
        exact: false,
        complete: true,
      }));
      assert.deepEqual((await dlog(['stats', '--share', 'status:500', '--by', 'user'])).notes, [
        'dlog: there are too many different values, so counts may be too low, and shares too high or too low',
      ]);
    });

    it('numbers that cover only a part fail the command', async (t) => {
      const counts = { buckets: [], stepMs: 1, matches: 7, complete: false, searched: 10, total: 20 };
      t.mock.method(LogClient.prototype, 'searchCounts', async () => counts);
      const ran = start(['search', '--count']);
      assert.match((await ran.done).message, /only the newest 10 of 20/);
    });
  });

  it('tail -n with --since gives the last records, but none from before', async () => {
    await kafka.service.topics.create('times');
    await append('/topics/times/lines', 'old');
    kafka.nowMs = NOON_MS;
    await append('/topics/times/lines', 'a', 'b');
    const tail = async (n) =>
      (await dlog(['tail', '--topic', 'times', '--since', String(NOON_MS), '-n', n])).output;
    assert.deepEqual([await tail('1'), await tail('5')], ['b\n', 'a\nb\n']);
  });

  it('tail --group continues after what it printed, in each partition', async () => {
    const tail = async (...args) =>
      (await dlog(['tail', '--topic', 'orders', '--group', 'billing', ...args])).output;
    await append('/topics/orders/lines?partition=1', 'a', 'b');
    assert.equal(await tail('--count', '1'), 'a\n');
    kafka.nowMs += 1;
    await append('/topics/orders/lines', 'c');
    assert.deepEqual([await tail(), await tail()], ['b\nc\n', '']);
    const following = start(['tail', '--topic', 'orders', '--group', 'billing', '--follow']);
    await append('/topics/orders/lines', 'd');
    await until('the new record', () => following.output === 'd\n');
    following.ending.abort();
    await following.done;
    assert.equal(await tail(), '');
  });
});

describe('a wrong command line of dlog search', () => {
  it('names a period that ends before it begins', () =>
    assert.throws(() => parseArguments(['search', '--since', '1h', '--until', '2h'], {}), {
      code: 'usage',
      message: /--until is before --since/,
    }));

  it('says how to exclude a term', () =>
    assert.throws(() => parseArguments(['search', 'slow', '-service:cart'], {}), { hint: /write NOT/ }));
});
