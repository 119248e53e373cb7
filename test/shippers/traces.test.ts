// The collector joins a stack trace with the line that reports it.

import assert from 'node:assert/strict';
import { readdir, readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { sharedConsul } from '../support/consul.ts';
import { eventually } from '../support/eventually.ts';
import { allWritten, linesOf, numbered, setUp, TIME, textOf, timeAt, written } from './collector-node.ts';

/** What real programs wrote. A line ===== was added between the records. */
const TRACES = 'test/fixtures/traces';
const CRASH = /^(?:Traceback| +\+ Exception Group)/;
const STOPPED = 'INFO stopped';
/** The collector holds a record until the next one comes. */
const LAST_LINES = [STOPPED, STOPPED, STOPPED];
const consul = sharedConsul();

/** The records of each pod. An uncaught exception ends its container's file. */
async function programs(): Promise<Map<string, string[]>> {
  const found = new Map<string, string[]>();
  for (const name of await readdir(TRACES)) {
    const records = (await readFile(`${TRACES}/${name}`, 'utf8')).slice(0, -1).split('\n=====\n');
    for (let pod = name.replace('.txt', ''); records.length > 0; pod += '-again') {
      const crash = records.findIndex((record) => CRASH.test(record));
      found.set(pod, records.splice(0, crash < 0 ? records.length : crash + 1));
    }
  }
  return found;
}

/** The pod's records before its LAST_LINES, once they have as many lines as these. */
const storedBeforeStop = (node, pod: string, records: string[]) =>
  eventually(`the lines of ${pod} are stored`, async () => {
    const rows = await node.search('pods', `pod:=${pod} stream:stderr`);
    const stored = rows.map(textOf).filter((text) => text !== STOPPED);
    return linesOf(stored).length >= linesOf(records).length && stored;
  });

test('stack traces join their error, and other lines stay apart', async (t) => {
  const node = await setUp(t, consul().urls, { multiline: true });
  const expected = await programs();
  const order = { id: 7, 'sent to': ['a b', { at: null }], items: [1, 2], paid: true };
  expected.set('plain', ['one', ' INFO indented', ' INFO again', 'main.run(fast)', 'Error: of its own']);
  expected.set(
    'json',
    [1, 2, 4, '\t'].map((indent) => JSON.stringify(order, null, indent)),
  );
  expected.set('prose', [
    'Error: query failed\n  the table is gone\n  since a while\n    at f (/app/a.js:1:1)',
  ]);
  const ways = {
    // The other stream writes between the lines of each trace.
    mixed: (line: string) => [...written(line, 'stderr'), ...written('ok')],
    // The runtime stalls after each line.
    stalled: (line: string, at: number) => written(line, 'stderr', timeAt(5 * at)),
  };
  for (const [way, write] of Object.entries(ways))
    for (const [pod, records] of expected)
      await node.write(`shop_${way}-${pod}`, linesOf([...records, ...LAST_LINES]).flatMap(write));
  const endless = ['overflow', ...Array(300).fill(`\tat ${'f'.repeat(1000)}`)];
  await node.write(
    'shop_endless',
    [...endless, ...LAST_LINES].flatMap((line) => written(line, 'stderr')),
  );
  node.start();
  for (const way of Object.keys(ways))
    for (const [pod, records] of expected)
      await t.test(`${pod}, ${way}`, async () => {
        const stored = await storedBeforeStop(node, `${way}-${pod}`, records);
        assert.deepEqual(stored, records);
      });
  assert.equal((await node.search('pods', 'pod:=mixed-python level:error KeyError')).length, 3);
  assert.equal((await storedBeforeStop(node, 'endless', endless)).length, 3, 'a long trace is divided');
});

test('a trace that ends its file is whole, but joins neither JSON nor an earlier line', async (t) => {
  const node = await setUp(t, consul().urls, { multiline: true });
  const ends = [...(await programs())].map(([pod, records]) => [pod, records.slice(-1)] as const);
  for (const [pod, records] of ends)
    await node.write(
      `shop_${pod}`,
      linesOf(records).flatMap((line) => written(line, 'stderr')),
    );
  const late = [
    'WARN slow',
    'Traceback (most recent call last):\n  File "a.py", line 1, in f\nOSError: late',
  ];
  await node.write('shop_late', [
    ...written(late[0]),
    ...linesOf([late[1]]).flatMap((line) => written(line, 'stdout', timeAt(7000))),
  ]);
  const json = ['{"msg":"whole"}', '  indented'];
  await node.write('shop_json', allWritten(json));
  node.start();
  for (const [pod, records] of [...ends, ['json', json] as const])
    assert.deepEqual((await node.rowsOf(pod, records)).map(textOf), records);
  assert.deepEqual(
    (await node.rowsOf('late', late)).map(({ message, time, level }) => [message, time, level]),
    [
      [late[0], Date.parse(TIME), 'warn'],
      [late[1], Date.parse(timeAt(7000)), 'error'],
    ],
  );
});

test('consecutive traces of Python stay apart, and only the first joins the line before it', async (t) => {
  const node = await setUp(t, consul().urls, { multiline: true });
  const trace = (error: string) =>
    `Traceback (most recent call last):\n  File "a.py", line 1, in f\n${error}`;
  const link = '\n\nDuring handling of the above exception, another exception occurred:\n\n';
  const traces = [
    ...numbered('KeyError:', 3).map(trace),
    ...numbered('requests.exceptions.ConnectionError:', 3).map(trace),
    // print(traceback.format_exc()) adds an empty line.
    ...numbered('Timeout:', 2).map((error) => `${trace(error)}\n`),
    ...numbered('OSError:', 2).map((error) => trace(error) + link + trace('Exception: again')),
  ];
  const expected = { bare: traces, logged: [`ERROR failed\n${traces[0]}`, ...traces.slice(1), 'INFO done'] };
  for (const [pod, records] of Object.entries(expected))
    await node.write(`shop_${pod}`, allWritten(records.join('\n').split('\n')));
  node.start();
  for (const [pod, records] of Object.entries(expected)) {
    const stored = await eventually(`the lines of ${pod} are stored`, async () => {
      const rows = await node.search('pods', `k8s.pod.name:=${pod}`);
      const found = rows.map(({ value }) => JSON.parse(value).message);
      return found.join('\n').length >= records.join('\n').length && found;
    });
    assert.deepEqual(stored, records);
  }
});

test('joining keeps empty lines, and a Java exception without frames takes no logger’s line', async (t) => {
  const node = await setUp(t, consul().urls, { multiline: true });
  const spaced = numbered('paid', 72).flatMap((msg) => ['', JSON.stringify({ msg })]);
  const frameless = [
    'WARN retrying\njava.net.ConnectException: refused',
    '2026-01-31 12:00:01 connected',
    '[main] INFO ready',
    '{"msg":"ready"}',
    'ERROR failed\njava.io.IOException: closed\n\tat App.main(App.java:1)',
  ];
  await node.write('shop_spaced', allWritten(['', 'starting', ...spaced]));
  await node.write('shop_json', allWritten(spaced));
  await node.write('shop_frameless', allWritten(frameless.join('\n').split('\n')));
  node.start();
  const recordsOf = (pod: string, lineCount: number) =>
    eventually(`the lines of ${pod} are stored`, async () => {
      const rows = await node.search('pods', `k8s.pod.name:=${pod}`);
      const records = rows.map(({ value }) => JSON.parse(value).message ?? '');
      return records.join('\n').split('\n').length >= lineCount && records;
    });
  for (const [pod, lines] of Object.entries({ json: spaced, spaced: ['', 'starting', ...spaced] }))
    assert.deepEqual((await recordsOf(pod, lines.length)).join('\n').split('\n').sort(), lines.toSorted());
  assert.deepEqual((await recordsOf('frameless', 8)).sort(), frameless.sort());
});
