// The local stack with real processes and a real Consul.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { freePorts } from '../../../src/tools/local-cluster/ports.ts';
import { testConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { DEPOT, POD_LOGS } from '../../support/pod-logs.ts';
import { assertEveryNumberOnce, recordsUpTo, runs, StackProcess, untilGone } from './stack-process.ts';

const numberIn = (message: string): number => Number(message.slice('Message: '.length).split(' ', 1)[0]);

test('another logger replaces a killed leader, no message is lost, and all processes end', async (t) => {
  const stack = new StackProcess(t, ['--rate', '20']);
  const ready = await stack.event('ready');
  const apis = ready.loggers.map(({ api }) => api);
  assert.deepEqual(
    ready.loggers.map(({ id }) => id),
    ['logger-0', 'logger-1', 'logger-2'],
  );
  for (const { api, pid } of ready.loggers) {
    assert.match(api, /^http:\/\/127\.0\.0\.1:\d+$/);
    assert.ok(runs(pid));
  }
  assert.ok(ready.producer && runs(ready.producer.pid) && ready.consul.pid && runs(ready.consul.pid));
  assert.match(ready.consul.address, /^http:/);

  const first = await stack.event('leader');
  assert.ok(stack.events.indexOf(first) > stack.events.indexOf(ready));
  await stack.event('record', ({ value }) => value === 'Message: 5');
  const killed = ready.loggers.find(({ id }) => id === first.id);
  assert.ok(killed);
  const from = stack.events.length;
  process.kill(killed.pid, 'SIGKILL');
  const exit = await stack.event('exit', ({ id }) => id === first.id, from);
  assert.deepEqual([exit.code, exit.signal], [null, 'SIGKILL']);
  const second = await stack.event('leader', ({ epoch }) => epoch > first.epoch, from);
  assert.notEqual(second.id, first.id);
  const restarted = await stack.event('restarted', ({ id }) => id === first.id, from);
  assert.notEqual(restarted.pid, killed.pid);

  const sent = await stack.event('sent', () => true, stack.events.length);
  assertEveryNumberOnce(await recordsUpTo(apis, numberIn(sent.message)));

  stack.child.kill('SIGTERM');
  assert.deepEqual(await stack.exited, [0, null]);
  assert.equal(stack.events.at(-1)?.event, 'stopped');
  const warnings = stack.events.filter((event) => event.event === 'log' && /Warning/.test(event.message));
  assert.deepEqual(warnings, [], 'no process printed a warning of Node');
  assert.equal(stack.events.filter(({ event }) => event === 'stopping').length, 1);
  await untilGone(stack.pids());
  assert.equal(existsSync(ready.data), false);
});

/** From the second of the recording's first line to its end. */
const RECORDED_SECONDS = 618;
/** The demo keeps four of the errors of checkout. */
const RECORDED_LINES = POD_LOGS.lines + DEPOT.lines - POD_LOGS.errors.checkout + 4;

test('--demo stores the shop’s logs with present times, continues them, and leaves the default topic alone', async (t) => {
  const stack = new StackProcess(t, ['--nodes', '2', '--rate', '20', '--demo']);
  const { loggers } = await stack.event('ready');
  const [{ api }] = loggers;
  const { message } = await stack.event('note', ({ message }) => message.startsWith('the demo logs'));
  assert.equal(message, `the demo logs are stored: ${api}/?topic=pods#logs`);
  const found = async (path: string) => (await fetch(`${api}/api/v1/topics/pods/search${path}`)).json();
  const [first] = (await (await fetch(`${api}/api/v1/topics/pods/search?order=oldest&limit=1`)).text()).split(
    '\n',
  );
  const firstMs = Date.parse(JSON.parse(JSON.parse(first).value).time);
  const endMs = 1000 * (Math.floor(firstMs / 1000) + RECORDED_SECONDS);
  await eventually('all recorded lines are found in the last 18 minutes', async () => {
    return (await found(`/counts?since=18m&until=${endMs}`)).matches === RECORDED_LINES;
  });
  const { trouble, checked } = await found('/trouble?timeout=30s');
  assert.deepEqual(
    trouble.flatMap(({ workload, urgency }) => (urgency === 'critical' ? workload : [])).sort(),
    ['catalog', 'ledger', 'migrate', 'notifier', 'pricing', 'thumbnails', 'uploader'],
    checked,
  );
  assert.doesNotMatch(checked, /collect|watcher/);
  await stack.event('sent', ({ message }) => numberIn(message) >= 20);
  assertEveryNumberOnce(await recordsUpTo([api], 20));
  const { id } = stack.events.findLast(({ event }) => event === 'leader');
  process.kill(loggers.find((logger) => logger.id === id).pid, 'SIGKILL');
  await stack.event('restarted');
  const laterMs = Date.now() + 1000;
  await eventually('the lines continue after the loss of the leader', async () => {
    return (await found(`/counts?since=${laterMs}`).catch(() => null))?.matches > 0;
  });
  assert.ok(!stack.events.some((event) => event.event === 'record' && event.topic === 'pods'));
});

test('with tokens, --demo stores its logs, and the producer sends its messages', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'stack-tokens-'));
  t.after(() => rm(directory, { recursive: true, force: true }));
  const token = 'a-token-with-all-three-roles';
  for (const role of ['operate', 'produce', 'read']) await writeFile(join(directory, role), token);
  const stack = new StackProcess(t, ['--nodes', '1', '--rate', '20', '--demo'], {
    DLOG_API_TOKENS_DIR: directory,
  });
  const [{ api }] = (await stack.event('ready')).loggers;
  await stack.event('note', ({ message }) => message.startsWith('the demo logs are stored'));
  await stack.event('record', ({ value }) => value === 'Message: 5');
  const counts = `${api}/api/v1/topics/pods/search/counts?since=18m`;
  assert.equal((await fetch(counts)).status, 401);
  const answer = await fetch(counts, { headers: { authorization: `Bearer ${token}` } });
  assert.ok((await answer.json()).matches >= RECORDED_LINES);
});

test('if the stack itself is killed, its processes end, even a frozen one', async (t) => {
  const stack = new StackProcess(t, ['--rate', '5']);
  const { loggers, data } = await stack.event('ready');
  t.after(() => rm(data, { recursive: true, force: true }));
  process.kill(loggers[1]!.pid, 'SIGSTOP');
  stack.child.kill('SIGKILL');
  await untilGone(stack.pids());
});

test('a stack without a leader says so, until one leads again', async (t) => {
  const stack = new StackProcess(t, ['--nodes', '1', '--rate', '0']);
  const { loggers } = await stack.event('ready');
  const { epoch } = await stack.event('leader');
  process.kill(loggers[0]!.pid, 'SIGKILL');
  const note = await stack.event('note', ({ message }) => message.startsWith('no leader'));
  const next = await stack.event('leader', (event) => event.epoch > epoch);
  assert.ok(stack.events.indexOf(note) < stack.events.indexOf(next));
});

test('with --data, the log and the message numbers continue; --rate 0 starts no producer', async (t) => {
  const data = await mkdtemp(join(tmpdir(), 'stack-test-'));
  t.after(() => rm(data, { recursive: true, force: true }));
  const first = new StackProcess(t, ['--rate', '20', '--data', data]);
  const { epoch } = await first.event('leader');
  await first.event('record', ({ value }) => value === 'Message: 5');
  first.child.kill('SIGINT');
  assert.deepEqual(await first.exited, [0, null]);

  const second = new StackProcess(t, ['--rate', '20', '--data', data]);
  const { loggers } = await second.event('ready');
  assert.ok((await second.event('leader')).epoch > epoch);
  const sent = await second.event('sent');
  assert.ok(numberIn(sent.message) > 5);
  const apis = loggers.map(({ api }) => api);
  assertEveryNumberOnce(await recordsUpTo(apis, numberIn(sent.message)));
  second.child.kill('SIGTERM');
  await second.exited;

  const third = new StackProcess(t, ['--rate', '0', '--data', data]);
  assert.equal((await third.event('ready')).producer, null);
  await third.event('leader');
  third.child.kill('SIGTERM');
  await third.exited;

  const alone = new StackProcess(t, ['--nodes', '1', '--data', data]);
  assert.deepEqual(await alone.exited, [69, null]);
  assert.match(alone.errors, /--nodes 1 is not enough: .* has 3 members, and a leader needs 2 of them/);
});

for (const signal of ['SIGTERM', 'SIGKILL'] as const)
  test(`${signal} to npm itself stops the stack in order`, async (t) => {
    const npm = { words: ['npm', 'start', '--silent', '--'], cwd: join(import.meta.dirname, '../../..') };
    const stack = new StackProcess(t, ['--nodes', '1', '--rate', '0'], {}, npm);
    await stack.event('ready');
    stack.child.kill(signal);
    await untilGone(stack.pids());
    await stack.exited;
    assert.equal(stack.events.at(-1)?.event, 'stopped');
  });

test('two stacks can share a running Consul, and remove their registers at the end', async (t) => {
  const consul = await testConsul(t);
  const url = consul.urls[0] as string;
  const stacks = [1, 2].map(() => new StackProcess(t, ['--nodes', '1', '--rate', '20', '--consul', url]));
  const clusters: string[] = [];
  for (const stack of stacks) {
    const ready = await stack.event('ready');
    assert.deepEqual(ready.consul, { pid: null, address: url });
    clusters.push(ready.cluster);
    await stack.event('record', ({ value }) => value === 'Message: 2');
  }
  assert.equal(new Set(clusters).size, 2);
  const keys = async (): Promise<unknown> => {
    const response = await fetch(`${url}/v1/kv/distributed-logger/?keys`);
    return response.status === 404 ? [] : response.json();
  };
  assert.deepEqual(await keys(), clusters.map((cluster) => `distributed-logger/${cluster}/leader`).sort());
  for (const stack of stacks) stack.child.kill('SIGTERM');
  for (const stack of stacks) assert.deepEqual(await stack.exited, [0, null]);
  assert.deepEqual(await keys(), []);
});

test('each problem is reported with its exit code', async (t) => {
  const flags = new StackProcess(t, ['--nodes', '9']);
  assert.deepEqual(await flags.exited, [64, null]);
  assert.match(
    flags.errors,
    /'--nodes <n>' argument '9' is invalid. Expected a whole number from 1 to 7[\s\S]*Usage: npm start/,
  );

  const [port = 0] = await freePorts(1);
  const other = createServer();
  await once(other.listen(port, '127.0.0.1'), 'listening');
  t.after(() => other.close());
  const busy = new StackProcess(t, ['--base-port', String(port)]);
  assert.deepEqual(await busy.exited, [69, null]);
  assert.match(
    busy.errors,
    new RegExp(`ports in use by another process: ${port} \\(API of logger-0\\).*--base-port`),
  );

  const lost = new StackProcess(t, ['--consul', 'http://127.0.0.1:9']);
  assert.deepEqual(await lost.exited, [69, null]);
  assert.match(lost.errors, /no Consul with a leader answers at http:\/\/127\.0\.0\.1:9/);

  const file = new StackProcess(t, ['--data', fileURLToPath(import.meta.url)]);
  assert.deepEqual(await file.exited, [78, null]);
  assert.match(file.errors, /^invalid configuration: --data: uid \d+ cannot use .*\n$/);
});

test('a logger that ends during the start stops the stack, and its last output is reported', async (t) => {
  const stack = new StackProcess(t, ['--nodes', '1'], { DLOG_SEGMENT_SIZE_BYTES: 'huge' });
  assert.deepEqual(await stack.exited, [69, null]);
  assert.match(
    stack.errors,
    /^logger-0 exited during startup, with code 78\. Its last output:\n {2}invalid configuration: /,
  );
  const events = stack.events.map(({ event }) => event);
  assert.equal(events.at(-1), 'stopped');
  assert.ok(events.indexOf('log') < events.indexOf('exit'), 'the last output comes before the exit');
});
