// The output and exit codes of dlog, with the real HTTP API and a logger in memory.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArguments } from '../../../src/cli/arguments.ts';
import type { BenchResult } from '../../../src/cli/commands/bench.ts';
import type { Invocation, Terminal } from '../../../src/cli/context.ts';
import { CliError, type Failure, failureOf, failureText } from '../../../src/cli/failures.ts';
import type { ProgressTerminal } from '../../../src/cli/progress.ts';
import { RetryLog } from '../../../src/cli/retry-log.ts';
import { run } from '../../../src/cli/run.ts';
import { LogClient, type TopicInfo } from '../../../src/client/index.ts';
import { LoggerError } from '../../../src/common/errors.ts';
import { ROLES, Tokens } from '../../../src/common/security/index.ts';
import { type RunningApi, startApi, startWithoutTimers, until } from '../../support/api.ts';
import { Authority } from '../../support/authority.ts';
import { joining, refusalOf } from '../../support/groups.ts';
import { settle } from '../../support/log-fixture.ts';
import { appendTo } from '../../support/service.ts';
import { loneLogger } from '../../support/test-logger.ts';
import { answer, problem, ScriptedLogger, silence } from '../client/scripted-logger.ts';

const TOKEN = 'a-token-with-every-role-there-is';
/** For commands that run into their timeout, but must get an answer before it, even on a busy machine. */
const ANSWERED_WITHIN = '1s';

interface Ran {
  output: string;
  readonly notes: string[];
  readonly questions: string[];
  readonly input: PassThrough;
  readonly failure: (error: unknown) => Failure;
  readonly ending: AbortController;
  readonly done: Promise<unknown>;
}

function parse(args: readonly string[]): Invocation {
  const parsed = parseArguments(args, {});
  assert.ok(!('text' in parsed));
  return parsed;
}

function start(
  url: string,
  args: readonly string[],
  /** Null leaves the input open. */
  input: string | Buffer | null = '',
  progress: ProgressTerminal | null = null,
  answer: boolean | null = null,
  { isScreen = false, isKeyboard = false } = {},
): Ran {
  const stdin = new PassThrough();
  if (input !== null) stdin.end(input);
  const ending = new AbortController();
  const ran = { output: '', notes: [] as string[], questions: [] as string[], ending, progress };
  const terminal = {
    isScreen,
    isKeyboard,
    out: (text: string | Uint8Array) => {
      ran.output += typeof text === 'string' ? text : Buffer.from(text).toString('latin1');
      return true;
    },
    drained: () => Promise.resolve(),
    note: (text: string) => void ran.notes.push(text),
    progress: ran.progress,
    confirm:
      answer === null
        ? null
        : async (question: string) => {
            ran.questions.push(question);
            return answer;
          },
    input: stdin,
    signal: ending.signal,
  };
  const invocation = parse([...args, '--url', url]);
  const retryLog = new RetryLog();
  const { timeoutMs, behaviour } = invocation;
  return Object.assign(ran, {
    input: stdin,
    failure: (error: unknown) => failureOf(error, { retryLog, timeoutMs, writes: behaviour.writes === true }),
    done: run(invocation, terminal, retryLog).then(
      () => null,
      (error: unknown) => error,
    ),
  });
}

const terminalFor = (input: PassThrough): Terminal => ({
  isScreen: false,
  isKeyboard: false,
  out: () => true,
  drained: () => Promise.resolve(),
  note: () => {},
  progress: null,
  confirm: null,
  input,
  signal: new AbortController().signal,
});

async function dlog(
  { url }: { readonly url: string },
  args: readonly string[],
  input: string | Buffer = '',
): Promise<Ran> {
  const ran = start(url, args, input);
  assert.equal(await ran.done, null);
  return ran;
}

async function readAll(t: TestContext, { url }: RunningApi) {
  const client = new LogClient({ target: url });
  t.after(() => client.close());
  return client.read();
}

async function failing({ url }: { readonly url: string }, args: readonly string[]): Promise<Failure> {
  const ran = start(url, args);
  const error = await ran.done;
  assert.ok(error instanceof Error, `${args.join(' ')} did not fail`);
  return ran.failure(error);
}

/** A leader that immediately makes the wanted changes of the members, one at a time. */
async function obedient(t: TestContext): Promise<RunningApi> {
  const api = await startApi(t);
  const { cluster } = api.service;
  const membership = cluster.membership.bind(cluster);
  t.mock.method(cluster, 'membership', () => {
    const {
      wanted,
      members: [own],
    } = membership();
    const members = (wanted ?? [own!.id]).map((id) => ({
      ...own!,
      id,
      role: id === own!.id ? own!.role : 'follower',
    }));
    return { wanted, members };
  });
  return api;
}

test('status prints a summary, or everything as JSON', async (t) => {
  const api = await startApi(t);
  api.logger.fill('a', 'b');
  const { output } = await dlog(api, ['status']);
  assert.match(output, /^logger {3}logger-0$/m);
  assert.match(output, /^records {2}0 to 2 committed, end 2, in the default topic$/m);
  assert.match(output, /^MEMBER {4}ROLE {4}CONNECTED {2}LOG-POSITION {2}LAG {2}PEER$/m);
  const json = await dlog(api, ['status', '--json']);
  assert.deepEqual(JSON.parse(json.output), JSON.parse(JSON.stringify(api.service.cluster.status())));
});

test('status --watch prints a line for each change of the cluster', async (t) => {
  const api = await startApi(t);
  const lines = (): string[] => ran.output.split('\n').map((line) => line.replace(/^\S+ /, ''));
  const ran = start(api.url, ['status', '--watch']);
  await until('the first status is printed', () => lines().length === 2);
  api.logger.fill('a'); // does not count as a change
  api.logger.follow(null);
  await until('the loss of the leader is printed', () => lines().length === 3);
  await api.logger.leadAgain();
  await until('the next leader is printed', () => lines().length === 4);
  ran.ending.abort();
  assert.equal(await ran.done, null);
  const members = '1 of 1 members connected, one more loss stops writes';
  assert.deepEqual(lines(), [
    `logger-0 leads in epoch 1; ${members}`,
    'no leader',
    `logger-0 leads in epoch 2; ${members}`,
    '',
  ]);
});

test('status --watch continues with another member when its logger freezes', async (t) => {
  const api = await startApi(t);
  const frozen = await ScriptedLogger.start(t, [], silence);
  const status = api.service.cluster.status();
  frozen.status = {
    ...status,
    leader: null,
    members: status.members.map((one) => ({ ...one, api: api.url })),
  };
  const ran = start(frozen.url, ['status', '--watch']);
  t.after(() => ran.ending.abort());
  await until('the first status is printed', () => ran.output.includes('no leader'));
  frozen.status = null;
  await until('the other member answers', () => ran.output.includes('logger-0 leads'));
  assert.doesNotMatch(ran.output, /no logger answers/);
});

test('history prints who led, for how long, and why it changed', async (t) => {
  const api = await startApi(t);
  const time = Date.now() - 3_700_000;
  const epoch = { epoch: 3, leader: 'logger-1', start: 9, time, seen: true } as const;
  const first = { ...epoch, epoch: 2, time: time - 90_000, reason: 'start' } as const;
  api.logger.epochs = [
    { ...epoch, reason: 'connection-lost', withoutLeaderMs: 47, withoutWritesMs: 61 },
    { ...first, withoutLeaderMs: null, withoutWritesMs: null },
  ];
  const rows = (await dlog(api, ['history'])).output.split('\n').map((line) => line.split(/ {2,}/));
  const since = (ms: number): string => new Date(ms).toISOString();
  assert.deepEqual(rows.slice(1, 3), [
    ['3', 'logger-1', since(time), '1h 1m', 'connection lost', '47 ms', '61 ms'],
    ['2', 'logger-1', since(time - 90_000), '1m 30s', 'start', '-', '-'],
  ]);
  const { output } = await dlog(api, ['history', '--json']);
  assert.deepEqual(JSON.parse(output), { epochs: api.logger.epochs });
});

test('health fails with the problems; version shows those of dlog and of the loggers', async (t) => {
  const api = await startApi(t);
  assert.match((await dlog(api, ['health'])).output, /^healthy: logger-0 leads in epoch 1; /);
  assert.match((await dlog(api, ['version'])).output, /^dlog \d+\.\d+\.\d+\nlogger-0 \d.*\n$/);
  api.logger.follow(null);
  const ran = start(api.url, ['health', '--json']);
  const { code, exitCode, message } = ran.failure(await ran.done);
  assert.deepEqual([code, exitCode, message], ['not-healthy', 1, 'there is no leader']);
  assert.deepEqual(JSON.parse(ran.output), { healthy: false, problems: ['there is no leader'] });
});

test('on Kubernetes, health fails for what an inspection finds, and names the pages', async (t) => {
  const api = await startApi(t);
  const { cluster } = api.logger.service;
  const status = cluster.status();
  cluster.status = () => ({ ...status, label: { ...status.label, enabled: true } });
  assert.match((await dlog(api, ['health'])).output, /^healthy: /);
  cluster.inspect = async () => [{ message: 'consul-1 is stopping', runbook: 'servers.md' }];
  assert.equal((await failing(api, ['health'])).message, 'consul-1 is stopping (see servers.md)');
  cluster.inspect = () => Promise.reject(new LoggerError('forbidden'));
  assert.match((await failing(api, ['health'])).message, /were not inspected/);
  // Without --timeout, this answer would still be in time.
  cluster.inspect = () => sleep(7000, [], { ref: false });
  assert.match((await failing(api, ['health', '--timeout=1s'])).message, /were not inspected/);
  cluster.inspect = async () => [];
  status.leader = null;
  assert.equal((await failing(api, ['health'])).hint, 'the steps are in docs/how-to/runbooks/no-leader.md');
});

test('health --wait ends when the cluster is healthy, or after the timeout', async (t) => {
  const api = await startApi(t);
  api.logger.follow(null);
  const late = await failing(api, ['health', '--wait', '--timeout', ANSWERED_WITHIN]);
  assert.equal(late.message, 'there is no leader');
  const before = api.requests.length;
  const waiting = start(api.url, ['health', '--wait']);
  await until('it has asked', () => api.requests.length > before);
  await api.logger.leadAgain();
  assert.equal(await waiting.done, null);
  assert.match(waiting.output, /^healthy: /);
});

test('produce sends each text, or each line of stdin, once and in order', async (t) => {
  const api = await startApi(t);
  assert.deepEqual((await dlog(api, ['produce', 'one', 'two'])).notes, [
    '2 records acknowledged, offsets 0 to 1',
  ]);
  await dlog(api, ['produce'], 'three\nfour\r\n\nlast');
  const { output } = await dlog(api, ['produce', '-', '--json'], 'more\n');
  assert.deepEqual(await api.logger.values(), ['one', 'two', 'three', 'four', '', 'last', 'more']);
  assert.deepEqual(JSON.parse(output), { offset: 6, count: 1, epoch: 1 });
});

test('produce splits only at LF, and sends bytes unchanged', async (t) => {
  const api = await startApi(t);
  const lines = [
    'caf\xe9',
    '\x00\xff',
    'a lone \r stays',
    '{"text":"a\xe2\x80\xa8b\xe2\x80\xa9c"}',
    '\r',
    'no end\r',
  ];
  await dlog(api, ['produce'], Buffer.from(`${lines.join('\r\n')}`, 'latin1'));
  const { records } = await readAll(t, api);
  assert.deepEqual(
    records.map(({ value }) => Buffer.from(value ?? '').toString('latin1')),
    lines,
  );
  assert.throws(() => parseArguments(['produce', 'caf\ufffd'], {}), { code: 'usage', message: /not UTF-8/ });
});

test('produce rejects an oversized line before reading all of it, and stores the lines before it', async (t) => {
  const api = await startApi(t);
  const ran = start(api.url, ['produce'], null);
  ran.input.write('first\n');
  const chunk = Buffer.alloc(1024 * 1024, 'x');
  let written = 0;
  for (; !ran.input.destroyed && written < 200; written += 1)
    if (!ran.input.write(chunk)) await once(ran.input, 'drain').catch(() => {}); // destroyed, because no more input is read
  assert.ok(written <= 66, `${written} MiB were read`);
  const { code, exitCode, message, outcome } = ran.failure(await ran.done);
  assert.deepEqual([code, exitCode, outcome], ['record-too-large', 1, 'refused']);
  assert.match(message, /^line 2 of stdin has more than 67108864 bytes/);
  assert.deepEqual(await api.logger.values(), ['first']);
});

test('produce sends the lines of a file, and shows progress on a terminal', async (t) => {
  const api = await startApi(t);
  const dir = await mkdtemp(join(tmpdir(), 'dlog-test-'));
  t.after(() => rm(dir, { recursive: true }));
  const file = join(dir, 'lines');
  await writeFile(file, 'one\ntwo\n');
  const drawn: string[] = [];
  const shown = { columns: 80, write: (text: string) => void drawn.push(text) };
  assert.equal(await start(api.url, ['produce', '--file', file], '', shown).done, null);
  assert.deepEqual(await api.logger.values(), ['one', 'two']);
  assert.equal(drawn.at(-1), '\r\u001b[2K', 'the line is taken away');
  const missing = await start(api.url, ['produce', '--file', join(dir, 'none')]).done;
  assert.match(String(missing), /ENOENT.*none/);
  assert.deepEqual(await api.logger.values(), ['one', 'two']);
});

test('tail writes unchanged bytes to a pipe, and lines without control characters to a terminal', async (t) => {
  const api = await startApi(t);
  api.logger.fill('\u001b]0;title\u0007\u001b[2Ja\nb\u009b', 'x\u2028y\u202e', Buffer.from([0xe9, 0x1b]));
  const piped = await dlog(api, ['tail']);
  assert.equal(piped.output, '\u001b]0;title\u0007\u001b[2Ja\nb\u009b\nx\u2028y\u202e\n\xe9\x1b\n');
  const shown = start(api.url, ['tail'], '', null, null, { isScreen: true });
  assert.equal(await shown.done, null);
  const lines = Buffer.from(shown.output, 'latin1').toString().split('\n');
  assert.deepEqual(lines, [
    '0  2023-11-14T22:13:20.000Z  ·]0;title··[2Ja·b·',
    '1  2023-11-14T22:13:20.001Z  x·y·',
    '2  2023-11-14T22:13:20.002Z  base64 6Rs=',
    '',
  ]);
});

test('tail prints records without a value, and headers in JSON', async (t) => {
  const api = await startApi(t);
  const headers = [
    { key: 'a', value: 'b' },
    { key: 'c', base64: '/w==' },
  ];
  const body = JSON.stringify([{ value: null, headers }]);
  await fetch(`${api.url}/api/v1/log`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body,
  });
  assert.equal((await dlog(api, ['tail'])).output, '\n');
  const { value, headers: printed } = JSON.parse((await dlog(api, ['tail', '--json'])).output);
  assert.deepEqual([value, printed], [null, headers]);
});

test('tail waits for a logger that has not caught up, instead of printing nothing', async (t) => {
  const api = await startApi(t);
  api.logger.commitIsCurrent = false;
  const tailing = dlog(api, ['tail']);
  await until('it has asked', () => api.requests.length > 0);
  api.logger.fill('a', 'b');
  api.logger.commitIsCurrent = true;
  assert.equal((await tailing).output, 'a\nb\n');
});

test('tail counts the records of a compacted topic, not its offsets', async (t) => {
  const api = await startApi(t);
  const { logger } = api;
  logger.fill(...'abcdefgh');
  const all = await logger.partition.read(0, { maxRecords: 100, maxBytes: 10_000 });
  t.mock.getter(logger.partition, 'gapsBelow', () => all.commit);
  logger.partition.read = async (from, { maxRecords }) => {
    const left = [0, 1, 3, 7].filter((offset) => offset >= from).slice(0, maxRecords);
    return { ...all, batches: left.map((offset) => all.batches[offset]!), next: (left.at(-1) ?? 7) + 1 };
  };
  assert.equal((await dlog(api, ['tail', '--last', '3'])).output, 'b\nd\nh\n');
  assert.equal((await dlog(api, ['tail'])).output, 'a\nb\nd\nh\n');
  assert.equal((await dlog(api, ['tail', '--from', '2', '--to', '6'])).output, 'd\n');
});

test('tail --since starts at a time', async (t) => {
  const api = await startApi(t);
  api.logger.fill('a', 'b', 'c');
  assert.equal((await dlog(api, ['tail', '--since', '2023-11-14T22:13:20.001Z'])).output, 'b\nc\n');
  assert.equal((await dlog(api, ['tail', '--since', '1d'])).output, '');
});

test('tail ends at an offset, before a time, or after a number of records', async (t) => {
  const api = await startApi(t);
  api.logger.fill(...Array.from({ length: 30 }, (_, index) => `m${index}`));
  const printed = async (...args: string[]) => (await dlog(api, ['tail', ...args])).output.trim().split('\n');
  assert.deepEqual(await printed('-n', '2'), ['m28', 'm29']);
  assert.deepEqual(await printed('-n2', '--to', '5'), ['m4', 'm5']);
  assert.deepEqual(await printed('--from', '3', '--to', '4'), ['m3', 'm4']);
  assert.deepEqual(await printed('--from', '3', '--count', '3'), ['m3', 'm4', 'm5']);
  assert.deepEqual(await printed('--count', '2'), ['m28', 'm29']);
  assert.deepEqual(await printed('--until', '2023-11-14T22:13:20.005Z', '-n', '1'), ['m4']);
  assert.deepEqual(await printed('--from', '9', '--to', '7'), ['']);
  assert.deepEqual(await printed('--from', '7', '--to', '8', '--follow'), ['m7', 'm8']);
  const next = start(api.url, ['tail', '-n', '0', '--count', '1', '--follow']);
  await until('it waits', () => api.readers() > 0);
  api.logger.fill('next', 'later');
  assert.equal(await next.done, null);
  assert.equal(next.output, 'next\n');
});

test('tail --grep and --key print the last records that match', async (t) => {
  const api = await startApi(t);
  const rows = Array.from({ length: 40 }, (_, at) => JSON.stringify({ key: `k${at % 10}`, value: `v${at}` }));
  await dlog(api, ['produce', '--json-input'], rows.join('\n'));
  api.logger.fill(Buffer.from('caf\xe9 grepped', 'latin1'));
  const printed = async (...args: string[]) => (await dlog(api, ['tail', ...args])).output.trim().split('\n');
  assert.deepEqual(await printed('--key', 'k7', '-n', '3'), ['v17', 'v27', 'v37']);
  assert.deepEqual(await printed('--key', 'k7', '--to', '19'), ['v7', 'v17']);
  assert.deepEqual(await printed('--key', 'k7', '--grep', '1'), ['v17']);
  assert.deepEqual(await printed('--grep', '(?i:K9)', '--count', '1', '--from', '5'), ['v9']);
  assert.deepEqual(await printed('--grep', 'GREPPED'), ['']);
  assert.deepEqual(await printed('--grep', 'caf\\W grep'), ['caf\xe9 grepped']);
});

test('tail --grep searches the whole log, with any pattern', async (t) => {
  const api = await startApi(t);
  api.logger.fill('first', ...Array.from({ length: 10_500 }, (_, at) => `m${at}`), 'a'.repeat(50));
  const found = await dlog(api, ['tail', '--grep', '^(first|m7|(a+)+b)$', '--format', '%o']);
  assert.equal(found.output, '0\n8\n');
});

test('produce exits with 1 for a rejected record, and with 75 for an unknown outcome', async (t) => {
  const api = await startApi(t, { limits: { recordBytes: 10 } });
  const { exitCode, message } = await failing(api, ['produce', 'x', 'x'.repeat(20)]);
  assert.equal(exitCode, 1);
  assert.match(message, /^text 2: /);
  api.logger.commits = false;
  assert.equal((await failing(api, ['produce', 'x', '--timeout', '100ms'])).exitCode, 75);
});

test('tail prints the last ten records, starts at an offset, or follows', async (t) => {
  const api = await startApi(t);
  api.logger.fill(...Array.from({ length: 12 }, (_, index) => `m${index}`));
  assert.equal((await dlog(api, ['tail'])).output.split('\n')[0], 'm2');
  assert.equal((await dlog(api, ['tail', '--from', '10'])).output, 'm10\nm11\n');
  assert.equal((await dlog(api, ['tail', '--from', 'latest'])).output, '');
  assert.equal((await dlog(api, ['tail', '--from', 'earliest'])).output.split('\n').length, 13);
  api.logger.fill(Buffer.from([0xff]));
  const row = JSON.parse((await dlog(api, ['tail', '--from', '12', '--json'])).output);
  assert.deepEqual(row, { offset: 12, timestamp: 1_700_000_000_012, epoch: 1, base64: '/w==' });
  const beyond = await failing(api, ['tail', '--from', '14']);
  assert.deepEqual([beyond.code, beyond.exitCode], ['offset-out-of-range', 1]);
  assert.equal((await dlog(api, ['tail', '--from', '13'])).output, '');
  const following = start(api.url, ['tail', '--from', '12', '--follow']);
  api.logger.fill('new');
  await until('the new record is printed', () => following.output === '\xff\nnew\n');
  following.ending.abort();
  assert.equal(await following.done, null);
  await api.logger.partition.deleteBelow(5);
  assert.equal((await failing(api, ['tail', '--from', '1'])).exitCode, 1);
});

test('members are listed, added and removed; a change builds on the pending one', async (t) => {
  const api = await obedient(t);
  assert.match((await dlog(api, ['members'])).output, /^logger-0 /m);
  await dlog(api, ['members', 'add', 'logger-1', 'logger-2', 'logger-0']);
  assert.deepEqual(api.service.cluster.membership().wanted, ['logger-0', 'logger-1', 'logger-2']);
  const { output } = await dlog(api, ['members', 'remove', 'logger-1', '--json', '--yes']);
  assert.deepEqual(JSON.parse(output).wanted, ['logger-0', 'logger-2']);
});

test('an unfinished change of members says what is missing; a forbidden one is rejected', async (t) => {
  const api = await startApi(t);
  const late = await failing(api, ['members', 'add', 'logger-1', '--timeout', '1500ms']);
  assert.equal(late.exitCode, 69);
  assert.match(late.message, /Not members yet: logger-1/);
  t.mock.method(
    api.service.cluster,
    'setWantedMembers',
    () => {
      throw new LoggerError('members-managed');
    },
    { times: 1 },
  );
  const managed = await failing(api, ['members', 'remove', 'logger-1', '--yes']);
  assert.deepEqual([managed.code, managed.exitCode, managed.outcome], ['members-managed', 1, 'none']);
  assert.equal(managed.message, 'The members are managed by the StatefulSet');
  assert.match(managed.hint, /kubectl scale statefulset/);
});

test('topics are created, listed, written, read, measured and deleted', async (t) => {
  const api = await startApi(t);
  const missing = await failing(api, ['bench', '--topic', 'orders', '--seconds', '1', '--yes']);
  assert.deepEqual([missing.code, missing.exitCode], ['unknown-topic', 1]);
  assert.match(missing.hint, /dlog topics create/);
  const created = await dlog(api, ['topics', 'create', 'orders', 'payments']);
  assert.equal(created.output, 'TOPIC     FIRST  END\norders    0      0\npayments  0      0\n');
  await dlog(api, ['produce', '--topic', 'orders', 'one', 'two']);
  assert.equal((await dlog(api, ['tail', '--topic', 'orders'])).output, 'one\ntwo\n');
  const { output } = await dlog(api, ['topics', '--json']);
  assert.deepEqual(
    JSON.parse(output).topics.map(({ name, commit }: TopicInfo) => [name, commit]),
    [
      ['test', 0],
      ['orders', 2],
      ['payments', 0],
    ],
  );
  const load = ['--seconds', '1', '--rate', '5', '--topic', 'orders'];
  const measured = start(api.url, ['bench', ...load], '', null, true);
  assert.equal(await measured.done, null);
  assert.match(measured.questions.join(), / to the topic orders of the cluster test, /);
  assert.match(measured.output, /^read back +all \d+ are at their acknowledged offsets$/m);
  assert.deepEqual(await api.logger.values(), []);
  const declined = start(api.url, ['topics', 'delete', 'orders'], '', null, false);
  assert.equal(((await declined.done) as CliError).code, 'not-confirmed');
  assert.match(declined.notes.join(), /delete the topic orders with \d+ records/);
  assert.equal((await dlog(api, ['topics', 'delete', 'orders', '--yes'])).output, 'deleted orders\n');
  assert.equal((await failing(api, ['tail', '--topic', 'orders'])).code, 'unknown-topic');
});

test('a topic is trimmed only after a confirmation, and not beyond its end', async (t) => {
  const api = await startApi(t);
  api.logger.fill('a', 'b', 'c');
  const trim = (below: number) => ['topics', 'trim', 'test', '--below', String(below)];
  const declined = start(api.url, trim(2), '', null, false);
  assert.equal(((await declined.done) as CliError).code, 'not-confirmed');
  assert.match(
    declined.notes.join('\n'),
    /^In the cluster .*\n- delete 2 records: offsets 0-1 of test, partition 0\n- keep offset 2$/,
  );
  for (const [code, args] of Object.entries({
    'offset-out-of-range': trim(4),
    'unknown-topic': trim(2).with(2, 'tset'),
    'unknown-partition': [...trim(2), '--partition', '1'],
  })) {
    assert.equal((await failing(api, args)).code, code);
    const asked = start(api.url, args, '', null, true);
    assert.deepEqual([((await asked.done) as CliError).code, asked.questions], [code, []]);
  }
  assert.equal((await failing(api, trim(2))).code, 'not-confirmed');
  assert.deepEqual(await api.logger.values(), ['a', 'b', 'c']);
  assert.equal((await dlog(api, [...trim(2), '--yes'])).output, 'test, partition 0, begins at offset 2\n');
  assert.deepEqual((await dlog(api, trim(2))).notes, [], 'a trim that deletes nothing does not ask');
  assert.deepEqual(await api.logger.values(), ['c']);
});

test('groups are listed, described, and reset in all their topics or one', async (t) => {
  const api = await startWithoutTimers(t);
  api.logger.fill('a', 'b', 'c');
  const missing = await failing(api, ['groups', 'reset', 'billing', '--to', 'latest']);
  assert.deepEqual([missing.code, missing.exitCode], ['no-such-group', 1]);
  const reset = (...to: string[]) => dlog(api, ['groups', 'reset', 'billing', '--yes', '--to', ...to]);
  const described = (offset: number, lag: number): string =>
    `billing: Empty\n\nTOPIC  OFFSET  END  LAG\ntest   ${offset}       3    ${lag}\n`;
  assert.equal((await reset('1', '--topic', 'test')).output, described(1, 2));
  assert.equal(
    (await dlog(api, ['groups'])).output,
    'GROUP    STATE  MEMBERS  LAG\nbilling  Empty  0        2\n',
  );
  assert.equal((await dlog(api, ['groups', 'list'])).output, (await dlog(api, ['groups'])).output);
  for (const [to, offset] of [
    ['latest', 3],
    ['earliest', 0],
    ['2023-11-14T22:13:20.002Z', 2],
  ] as const)
    assert.equal((await reset(to)).output, described(offset, 3 - offset), to);
  void refusalOf(api.service.groups.coordinator().join('billing', { ...joining(), instanceId: 'static' }));
  await settle();
  assert.match(
    (await dlog(api, ['groups', 'describe', 'billing'])).output,
    /\n\nMEMBER +CLIENT +HOST\n\S+ +client +127/,
  );
  assert.equal((await failing(api, ['groups', 'reset', 'billing', '--to', '0'])).code, 'group-in-use');
  assert.equal((await failing(api, ['groups', 'delete', 'billing'])).code, 'group-in-use');
});

test('a group is reset and described in all partitions, or in none', async (t) => {
  const api = await startApi(t);
  await api.service.topics.create('split', { partitions: 2 });
  for (const [index, values] of ['abc', 'd'].entries())
    await appendTo(
      api.service.topics.named('split').partition(index),
      Array.from(values, (value) => ({ value: Buffer.from(value) })),
    );
  const reset = ['groups', 'reset', 'billing', '--topic', 'split', '--to'];
  const atEnd =
    'billing: Empty\n\nTOPIC  PARTITION  OFFSET  END  LAG\nsplit  0          3       3    0\nsplit  1          1       1    0\n';
  assert.equal((await dlog(api, [...reset, 'latest'])).output, atEnd);
  assert.equal((await failing(api, [...reset, '2'])).code, 'offset-out-of-range');
  assert.equal((await dlog(api, ['groups', 'describe', 'billing'])).output, atEnd);
});

test('a group whose members have left without a commit has no lag, and can be deleted', async (t) => {
  const api = await startApi(t);
  const membership = { kind: 'consumer', epoch: 1, members: [] } as const;
  await api.logger.command({ setMembers: { group: 'billing', membership } });
  assert.match((await dlog(api, ['groups'])).output, /^billing +Empty +0 +-$/m);
  assert.equal((await dlog(api, ['groups', 'delete', 'billing', '--yes'])).output, 'deleted billing\n');
  assert.equal((await failing(api, ['groups', 'delete', 'billing'])).code, 'no-such-group');
});

const FORGED = 'a\nfake\u001b[2J\u009b\u202e\u2028z';
const FORGED_SHOWN = 'a·fake·[2J···z';

test('the id of a group or a client cannot forge a row or drive the terminal', async (t) => {
  const api = await startWithoutTimers(t);
  void refusalOf(api.service.groups.coordinator().join(FORGED, joining({ clientId: FORGED })));
  await settle();
  const [, ...rows] = (await dlog(api, ['groups'])).output.trimEnd().split('\n');
  assert.deepEqual(
    rows.map((row) => row.split(/ +/)[0]),
    [FORGED_SHOWN],
  );
  const { output } = await dlog(api, ['groups', 'describe', FORGED]);
  const [{ members }] = JSON.parse((await dlog(api, ['groups', '--json'])).output).groups;
  assert.deepEqual(
    output
      .trimEnd()
      .split('\n')
      .map((row) => row.split(/ +/)[0]),
    [`${FORGED_SHOWN}:`, '', 'MEMBER', FORGED_SHOWN + members[0].id.slice(FORGED.length)],
  );
});

test('JSON keeps every id as it is, in printable characters', async (t) => {
  const api = await startApi(t);
  await dlog(api, ['groups', 'reset', FORGED, '--topic', 'test', '--to', '0']);
  const { output } = await dlog(api, ['groups', '--json']);
  assert.match(output, /^[ -~]+\n$/);
  assert.equal(JSON.parse(output).groups[0].id, FORGED);
});

test('an id cannot add a line to an error', async (t) => {
  const failure = await failing(await startApi(t), ['groups', 'describe', FORGED]);
  assert.equal(failureText(failure).split('\n')[0], `dlog: there is no group ${FORGED_SHOWN}`);
});

test('a reset that does not fit one topic changes none, and a deleted group is gone', async (t) => {
  const api = await startApi(t);
  api.logger.fill('a', 'b', 'c');
  await dlog(api, ['topics', 'create', 'unused']);
  const reset = ['groups', 'reset', 'billing', '--to'];
  for (const topic of ['test', 'unused']) await dlog(api, [...reset, '0', '--topic', topic]);
  const { code, exitCode } = await failing(api, [...reset, '2']);
  assert.deepEqual([code, exitCode], ['offset-out-of-range', 1]);
  assert.match((await dlog(api, ['groups', 'describe', 'billing'])).output, /^test +0 +3 +3$/m);
  assert.equal((await dlog(api, ['groups', 'delete', 'billing', '--yes'])).output, 'deleted billing\n');
  assert.equal((await failing(api, ['groups', 'describe', 'billing'])).code, 'no-such-group');
});

test('transfer waits for the new leader until the timeout', async (t) => {
  const api = await obedient(t);
  api.service.cluster.setWantedMembers(['logger-0', 'logger-1']);
  const moved = start(api.url, ['transfer', 'logger-1', '--json']);
  await until('it was asked for', () => api.logger.transfers.length === 1);
  api.logger.follow({ id: 'logger-1', api: 'http://leader.test' }, 2);
  assert.equal(await moved.done, null);
  assert.deepEqual(JSON.parse(moved.output), { epoch: 2, leader: 'logger-1' });
  await api.logger.leadAgain();
  assert.equal((await failing(api, ['transfer', '--timeout', ANSWERED_WITHIN])).exitCode, 69);
});

test('transfer to the leader is done already, and one to an unknown logger names the members', async (t) => {
  const api = await startApi(t);
  assert.equal(
    (await dlog(api, ['transfer', 'logger-0'])).output,
    'logger-0 is already the leader, in epoch 1\n',
  );
  const { code, exitCode, message } = await failing(api, ['transfer', 'loger-0']);
  assert.deepEqual([code, exitCode], ['no-such-member', 1]);
  assert.equal(message, 'loger-0 is not a member: the members are logger-0');
  assert.deepEqual(api.logger.transfers, []);
});

test('after the leader accepted a command, a later rejection means an unknown outcome', async (t) => {
  const tokens = new Tokens(ROLES.map((role) => ({ role, token: TOKEN })));
  const nobody = new Tokens([]);
  const logger = await loneLogger(t);
  const taken = (): boolean =>
    logger.transfers.length > 0 || logger.service.cluster.membership().wanted !== null;
  const access = { tokens: () => (taken() ? nobody : tokens), metricsNeedToken: false };
  const api = await startApi(t, { logger, access });
  for (const [args, message] of [
    [['transfer'], /^logger-1 was asked to lead in epoch 2, but the outcome is unknown: /],
    [
      ['members', 'add', 'logger-1'],
      /^the leader accepted logger-0, logger-1 as members, but the outcome is unknown: /,
    ],
  ] as const) {
    const failure = await failing(api, [...args, '--token', TOKEN]);
    assert.deepEqual([failure.code, failure.outcome, failure.exitCode], ['unauthorized', 'unknown', 75]);
    assert.match(failure.message, message);
    api.logger.transfers = [];
  }
});

test('without an answer, a command times out with the reason and a hint', async () => {
  const failure = await failing({ url: 'http://127.0.0.1:1' }, ['status', '--timeout', '200ms']);
  const { code, exitCode, message, hint, outcome } = failure;
  assert.deepEqual([code, exitCode, outcome], ['no-answer', 69, null]);
  assert.match(message, /^gave up after 0.2 s: no connection to 127.0.0.1:1: .*ECONNREFUSED/);
  assert.match(hint, /--url.*--kube.*--consul/);
});

test('without an address, dlog finds the logger on this machine, past ports of other programs', async (t) => {
  const api = await startApi(t);
  const other = await ScriptedLogger.start(t, [], answer(404, 'not found'));
  const unused = 'http://127.0.0.1:2'; // fetch refuses port 1
  const membersAt = async (...local: string[]): Promise<unknown> => {
    const invocation = { ...parse(['members', '--timeout', '10s']), local };
    return run(invocation, terminalFor(new PassThrough())).catch((error: unknown) => error);
  };
  assert.equal(await membersAt(unused, other.url, api.url), undefined);
  // A port that nobody uses does not hide what is wrong with the other one.
  assert.match(String(await membersAt(unused, other.url)), /HTTP status 404/);
});

test('an error from a logger has precedence over missing answers of others', async (t) => {
  const starting = await ScriptedLogger.start(t, [], problem('not-ready'));
  starting.status = { id: 'logger-0', role: 'follower', epoch: 1, offsets: { first: 0, commit: 9, end: 9 } };
  const args = ['tail', '--from', '0', '--url', 'http://127.0.0.1:1', '--timeout', ANSWERED_WITHIN];
  const failure = await failing({ url: starting.url }, args);
  assert.deepEqual([failure.code, failure.exitCode, failure.outcome], ['not-ready', 69, null]);
  assert.match(failure.message, /This logger is not ready/);
  assert.match(failure.hint, /starting/);
});

test('a failure names Consul if it does not answer or does not know the cluster', async (t) => {
  const failing = async (url: string): Promise<Failure> => {
    const retryLog = new RetryLog();
    const invocation = parse(['status', '--consul', url, '--cluster', 'x', '--timeout', ANSWERED_WITHIN]);
    const error = await run(invocation, terminalFor(new PassThrough()), retryLog).catch((reason) => reason);
    return failureOf(error, { retryLog, timeoutMs: invocation.timeoutMs, writes: false });
  };
  const away = await failing('http://127.0.0.1:1');
  assert.deepEqual([away.code, away.exitCode], ['consul-unreachable', 69]);
  const empty = await ScriptedLogger.start(t, [answer(404, '', { 'x-consul-index': '3' })], silence);
  const unknown = await failing(empty.url);
  assert.deepEqual([unknown.code, unknown.exitCode], ['no-leader', 69]);
  assert.match(unknown.message, /Consul has no register of the cluster "x"/);
});

test('a server that is not a logger is recognized', async (t) => {
  const other = await ScriptedLogger.start(t, [], answer(200, '<html>'));
  const failure = await failing({ url: other.url }, ['members', '--timeout', ANSWERED_WITHIN]);
  assert.deepEqual([failure.code, failure.exitCode], ['bad-answer', 69]);
  assert.match(failure.hint, /not a logger/);
});

test('after a second, a command says why it waits and for how long', async (t) => {
  const ran = start('http://127.0.0.1:1', ['status', '--timeout', '1500ms']);
  await ran.done;
  assert.match(ran.notes.join('\n'), /^dlog: no connection to 127.0.0.1:1: .*; trying again, up to 1.5 s$/);
  const api = await startApi(t);
  const found = start('http://127.0.0.1:1', ['tail', '--follow', '--url', api.url]);
  await sleep(1500);
  found.ending.abort();
  await found.done;
  assert.deepEqual(found.notes, [], 'another logger has answered');
  const json = start('http://127.0.0.1:1', ['status', '--timeout', '1500ms', '--json']);
  await json.done;
  assert.deepEqual(json.notes, []);
});

test('a silent logger makes the outcome of a write unknown, and a read unavailable', async (t) => {
  const frozen = await ScriptedLogger.start(t, [], silence);
  const asked = await failing({ url: frozen.url }, ['tail', '--timeout', '200ms']);
  assert.deepEqual([asked.exitCode, asked.outcome], [69, null]);
  const sent = await failing({ url: frozen.url }, ['produce', 'x', '--timeout', '200ms']);
  assert.deepEqual([sent.exitCode, sent.outcome], [75, 'unknown']);
});

test('an interrupted produce ends soon, even with unacknowledged records', async (t) => {
  const api = await startApi(t);
  api.logger.commits = false;
  const ran = start(api.url, ['produce'], 'one\ntwo\n');
  await until('something was sent', () => api.requests.length > 0 || api.logger.partition.offsets.end > 0);
  ran.ending.abort(new CliError('interrupted', 'interrupted'));
  const error = await ran.done;
  assert.ok(error instanceof Error);
  assert.equal(ran.failure(error).code, 'interrupted');
  assert.deepEqual(ran.notes, ['no record was acknowledged']);
});

test('produce stops waiting for input when a record is rejected or overdue', async (t) => {
  const api = await startApi(t, { limits: { recordBytes: 10 } });
  const refused = start(api.url, ['produce'], null);
  refused.input.write(`one\n${'x'.repeat(20)}\n`);
  const { code, exitCode, message } = refused.failure(await refused.done);
  assert.deepEqual([code, exitCode, await api.logger.values()], ['record-too-large', 1, ['one']]);
  assert.match(message, /^line 2 of stdin: /);
  api.logger.commits = false;
  const late = start(api.url, ['produce', '--timeout', '100ms'], null);
  late.input.write('two\n');
  assert.equal(late.failure(await late.done).exitCode, 75);
});

test('produce stops waiting for input when interrupted, and prints a summary', async (t) => {
  const api = await startApi(t);
  const drawn: string[] = [];
  const shown = { columns: 80, write: (text: string) => void drawn.push(text) };
  const ran = start(api.url, ['produce'], null, shown);
  ran.input.write('one\n');
  await until('the first line is acknowledged', () => drawn.some((text) => text.includes('1 records')));
  ran.ending.abort(new CliError('interrupted', 'interrupted'));
  const error = await ran.done;
  assert.equal(ran.failure(error).code, 'interrupted');
  assert.deepEqual(ran.notes, ['1 record acknowledged, offset 0']);
});

test('produce draws nothing while the user types', async (t) => {
  const api = await startApi(t);
  const drawn: string[] = [];
  const shown = { columns: 80, write: (text: string) => void drawn.push(text) };
  const typed = start(api.url, ['produce'], null, shown, null, { isKeyboard: true });
  typed.input.write('one\n');
  await until('the line is stored', () => api.logger.partition.offsets.end === 1);
  await sleep(250); // progress is drawn every 100 ms
  typed.input.end();
  assert.equal(await typed.done, null);
  assert.deepEqual(drawn, []);
  assert.deepEqual(typed.notes, [
    'Type one record per line. Ctrl-D ends the input.',
    '1 record acknowledged, offset 0',
  ]);
});

test('bench writes, measures and checks its records', async (t) => {
  const api = await startApi(t);
  api.logger.fill('before');
  const args = ['bench', '--seconds', '1', '--producers', '2', '--rate', '50', '--size', '40'];
  const { output } = await dlog(api, [...args, '--yes', '--json']);
  const result = JSON.parse(output) as BenchResult;
  const { records } = result; // fewer than 100 if the machine is too slow for the rate
  assert.ok(records > 0 && records <= 100);
  assert.equal(api.logger.partition.offsets.end, records + 1);
  assert.ok((await api.logger.values()).slice(1).every((value) => value.length === 40));
  assert.deepEqual(result.check, { records, lost: 0, repeated: 0, misplaced: 0 });
  assert.deepEqual(result.offsets, { first: 1, last: records });
  const { p50, p99, max } = result.latencyMs;
  assert.ok(0 < p50 && p50 <= p99 && p99 <= max * 1.01, output);
  const table = await dlog(api, ['bench', '--seconds', '1', '--yes', '--in-flight', '2']);
  assert.match(table.output, /^acknowledged +[\d,]+ records of 100 bytes, by 1 producer, in /m);
  assert.match(table.output, /^read back +all [\d,]+ are at their acknowledged offsets$/m);
});

test('verify says so if its input is no history', async () => {
  const ran = start('http://127.0.0.1:1', ['verify', '-'], '1\n');
  const { code, exitCode, message } = ran.failure(await ran.done);
  assert.deepEqual([code, exitCode, message], ['invalid-history', 1, '-:1: this is not a JSON object']);
});

test('bench asks for confirmation, and writes nothing if it cannot ask', async (t) => {
  const api = await startApi(t);
  const refused = await failing(api, ['bench', '--seconds', '1']);
  assert.deepEqual([refused.code, refused.exitCode], ['not-confirmed', 64]);
  assert.match(
    refused.message,
    /^This writes as many records as possible of 100 bytes within 1 s to the log of /,
  );
  const no = start(api.url, ['bench', '--seconds', '1'], '', null, false);
  assert.match(String(await no.done), /nothing was written/);
  assert.match(no.questions.join(), /They cannot be removed.\nContinue\?$/);
  assert.deepEqual(await api.logger.values(), []);
  const yes = start(api.url, ['bench', '--seconds', '1', '--rate', '5'], '', null, true);
  assert.equal(await yes.done, null);
  assert.notEqual(api.logger.partition.offsets.end, 0);
});

test('TLS on one side only, or an untrusted certificate, fails at once with a hint', async (t) => {
  const authority = await Authority.make('unknown');
  const tls = await authority.certificate('logger');
  const secure = await startApi(t, { tls: () => tls });
  const plain = await startApi(t);
  const https = plain.url.replace('http:', 'https:');
  const http = secure.url.replace('https:', 'http:');
  for (const [url, message] of [
    [
      secure.url,
      /^the certificate of https:\S+ is not trusted \(\w+\), checked against the certificate authorities of Node.js$/,
    ],
    [https, /^https:\S+ does not use TLS: use http:\/\/$/],
    [http, /^http:\S+ uses TLS: use https:\/\/$/],
  ] as const) {
    const failure = await failing({ url }, ['status', '--timeout', '5m']);
    assert.deepEqual([failure.code, failure.exitCode, failure.outcome], ['tls-failed', 1, null]);
    assert.match(failure.message, message);
    assert.match(failure.hint, /https:\/\/.*--ca-file FILE/);
    assert.equal((await failing({ url }, ['verify', '--timeout', '5m'])).code, 'tls-failed');
    const written = await failing({ url }, ['produce', 'x', '--timeout', '5m']);
    assert.deepEqual([written.code, written.exitCode, written.outcome], ['tls-failed', 1, 'refused']);
  }
  // One address that responds is enough to continue.
  const both = await dlog(plain, ['status', '--url', https]);
  assert.match(both.output, /^logger {3}logger-0$/m);
});
