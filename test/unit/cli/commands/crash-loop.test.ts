// The Events of a crash loop must not displace the program's lines, in dlog logs or in a context.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TOOLS } from '../../../../src/cli/mcp/tools.ts';
import { LogClient } from '../../../../src/client/index.ts';
import { until } from '../../../support/api.ts';
import { runInProcess } from '../../../support/cli-in-process.ts';
import { cart, EVENT, lineAt, startPods, write } from '../../../support/shop-pods.ts';

const own = (second, msg) => lineAt(second, cart('server'), JSON.stringify({ msg }));
const event = (second, fields) => lineAt(second, cart('server'), JSON.stringify(fields), EVENT);
const exit = (second, run) => event(second, { msg: 'exited', exit_code: 1, restart_count: run });
const backOffs = (second, length) =>
  Array.from({ length }, (_, count) => event(second, { msg: 'BackOff', count }));

/** The message of each row, and the number of its repeats. */
const messagesIn = (output) =>
  Array.from(output.matchAll(/server\S* {2}(\w+).*?(?:\((\d+) times\))?$/gm), ([, message, repeats]) =>
    repeats ? `${message}×${repeats}` : message,
  ).join(' ');

/** The second exit is at offset 15. It is stored before the lines of its run. */
async function crashLoop(t) {
  const { url } = await startPods(t);
  await write(url, own(1, 'start0'), own(2, 'panic0'), exit(3, 0), ...backOffs(4, 12), exit(8, 1));
  await write(url, own(7, 'start1'), own(7, 'config1'), own(7, 'panic1'), ...backOffs(9, 12));
  const dlog = async (line, options = {}) => {
    const ran = runInProcess([...line.split(' '), '--url', url], options);
    assert.equal(await ran.done, null);
    return ran;
  };
  return { url, dlog };
}

test("--tail counts the program's lines, repeated Events are folded, and --plain has none", async (t) => {
  const { dlog } = await crashLoop(t);
  for (const [line, messages] of Object.entries({
    'logs --tail 2': 'config1 panic1 exited BackOff×12',
    'logs --tail 4': 'panic0 exited BackOff×12 start1 config1 panic1 exited BackOff×12',
    logs: 'start0 panic0 exited BackOff×12 start1 config1 panic1 exited BackOff×12',
    'logs --tail 2 stream:event': 'BackOff BackOff',
    'logs . exited': 'exited exited',
  }))
    assert.equal(messagesIn((await dlog(line)).output), messages, line);
  assert.equal((await dlog('logs --tail 2 --plain')).output, '{"msg":"config1"}\n{"msg":"panic1"}\n');
  assert.match((await dlog('logs --plain . BackOff')).notes.join(), /only Events match/);
  assert.equal((await dlog('logs --json')).output.match(/\n/g).length, 31);
  assert.match((await dlog('logs --json --tail 1')).output, /^.*panic1.*\n.*exited.*\n.*"repeats":12\}\n$/);
});

test('--tail reaches the lines behind thousands of different Events, and says that it omits some', async (t) => {
  const { url, dlog } = await crashLoop(t);
  for (let from = 0; from < 3000; from += 50)
    await write(url, ...Array.from({ length: 50 }, (_, at) => event(10, { msg: `probe${from + at}` })));
  const { output, notes } = await dlog('logs --tail 1');
  assert.match(messagesIn(output), /^panic1 probe2980 .* probe2999$/);
  assert.match(notes.join(), /Events are left out/);
});

test('-f shows a repeated Event again after a line, or after five minutes', async (t) => {
  const { url } = await crashLoop(t);
  const ran = runInProcess(['logs', '-f', '--tail', '1', '--url', url]);
  t.after(() => ran.ending.abort());
  await until('the history is printed', () => ran.output.includes('times'));
  ran.output = '';
  await write(
    url,
    ...backOffs(10, 3),
    own(11, 'start2'),
    ...backOffs(12, 3),
    ...backOffs(400, 3),
    own(401, 'end'),
  );
  await until('all follow', () => ran.output.includes('end'));
  assert.equal(messagesIn(ran.output), 'BackOff start2 BackOff BackOff end');
});

test('the context of a crash has the last lines before it', async (t) => {
  const { url, dlog } = await crashLoop(t);
  await using client = new LogClient({ target: url });
  const around = async (offset, before, after) => {
    const rows = [];
    const terminal = { out: (row) => rows.push(row), note: assert.fail, signal: t.signal };
    const context = { client, terminal, invocation: { timeoutMs: 60_000, client: {} } };
    await TOOLS.context.print(context, { place: `pods.shop:0:${offset}`, before, after });
    return messagesIn(rows.join(''));
  };
  assert.equal(await around(15, 4, 5), 'panic0 exited BackOff×12 start1 config1 panic1 exited BackOff×12');
  assert.equal(await around(17, 1, 1), 'start1 config1 panic1');
  assert.equal(await around(17, 0, 0), 'config1');
  const { output } = await dlog('search -B 1 exit_code:1', { isScreen: true });
  assert.deepEqual(output.match(/panic\d|config|BackOff|exited|^--/gm), [
    'panic0',
    'exited',
    '--',
    'panic1',
    'exited',
  ]);
});

test("--plain prints Events for a query by their fields, unless it finds a program's line", async (t) => {
  const { url, dlog } = await crashLoop(t);
  const killed = { msg: 'killed', reason: 'OOMKilled', object: 'Pod/cart' };
  const refused = '{"msg":"refused","reason":"Failed"}';
  await write(
    url,
    event(20, killed),
    event(21, { msg: 'pull', reason: 'Failed' }),
    lineAt(22, cart('server'), refused),
  );
  for (const [query, output] of Object.entries({
    'reason:OOMKilled': `${JSON.stringify(killed)}\n`,
    '--tail 1 deploy/cart object:Pod/cart': `${JSON.stringify(killed)}\n`,
    'reason:Failed': `${refused}\n`,
    '. killed NOT reason:Failed': '',
  }))
    assert.equal((await dlog(`logs --plain ${query}`)).output, output, query);
});
