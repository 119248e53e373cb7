// Applications' logs on their way to real loggers: through the real pino with its worker thread, and through a pipe into dlog.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { after, before, describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { LogClient } from '../../../src/client/index.ts';
import { freePorts } from '../../../src/tools/local-cluster/ports.ts';
import { runCli } from '../../support/cli.ts';
import { sharedConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { Loggers } from '../../support/loggers.ts';

const consul = sharedConsul();
const TRANSPORT = fileURLToPath(new URL('../../../src/client/pino.ts', import.meta.url));
const BODY_LIMIT_BYTES = 64 * 1024;

/** Runs `program` with a pino logger as `log`. Its exit waits as long as it may, for a busy machine. */
function application(options, program, destination = 'pino.transport(ours)') {
  const ours = JSON.stringify({ target: TRANSPORT, options: { exitTimeoutMs: 8000, ...options } });
  const source = `const pino = require('pino'); const ours = ${ours}; const log = pino(${destination}); ${program}`;
  const child = spawn(process.execPath, ['--eval', source]);
  const ended = Promise.all([text(child.stderr), once(child, 'close')]);
  return { child, ended: ended.then(([errors, [code]]) => ({ errors, code })) };
}

describe('shipping lines', () => {
  const ends = [];
  let loggers: Loggers;
  before(async () => {
    const environment = {
      DLOG_BODY_LIMIT_BYTES: String(BODY_LIMIT_BYTES),
      DLOG_RECORD_LIMIT_BYTES: '1000',
      DLOG_PRINT_RECORDS: 'false',
    };
    const owner = { after: (end) => ends.push(end), diagnostic() {} };
    loggers = await Loggers.start(owner, { consulUrls: consul().urls, environment });
  });
  after(() => Promise.all(ends.map((end) => end())));

  async function topicOf(t, topic, { exists = true } = {}) {
    const client = new LogClient({ target: loggers.apis, topic });
    t.after(() => client.close());
    if (exists) await client.createTopic(topic);
    const values = async () => {
      const all = [];
      for (let offset = 0; ;) {
        const { records, next } = await client.read({ offset, limit: 10_000, linearizable: true });
        if (records.length === 0) return all;
        all.push(...records.map(({ value }) => value));
        offset = next;
      }
    };
    return { client, values, options: { target: loggers.apis, topic } };
  }

  it('pino stores each line once and in order through a SIGKILL of the leader, up to its exit', async (t) => {
    const { options, values } = await topicOf(t, 'failover');
    const leader = await loggers.inSync();
    const { child, ended } = application(
      options,
      `let n = 0;
      setInterval(() => { for (let i = 0; i < 5; i++) log.info({ n: n++ }, 'tick'); }, 2);
      process.on('SIGTERM', () => { log.info({ n: n++ }, 'last'); process.exit(); });`,
    );
    t.after(() => child.kill('SIGKILL'));
    await eventually('lines arrive', async () => (await values()).length > 0);
    // Frozen first, so that a request is certainly unanswered when it dies.
    process.kill(leader.pid, 'SIGSTOP');
    await new Promise((resolve) => setTimeout(resolve, 150));
    await leader.kill('SIGKILL');
    const stored = (await values()).length;
    await eventually('lines arrive again', async () => (await values()).length > stored + 100);
    child.kill('SIGTERM');
    assert.equal((await ended).code, 0);
    const lines = (await values()).map((value) => JSON.parse(value));
    assert.deepEqual(
      lines.map(({ n }) => n),
      [...lines.keys()],
    );
    assert.equal(lines.at(-1).msg, 'last');
    leader.start();
    await loggers.inSync();
  });

  it('the line before an uncaught exception is stored', async (t) => {
    const { options, values } = await topicOf(t, 'crash');
    const { errors } = await application(options, `log.fatal('dying'); throw new Error('its own');`).ended;
    assert.match(errors, /its own/);
    assert.deepEqual(
      (await values()).map((value) => JSON.parse(value).msg),
      ['dying'],
    );
  });

  it('a flush waits for the lines, and so does the exit with several targets', async (t) => {
    const { options, values } = await topicOf(t, 'flush');
    const die = `() => process.kill(process.pid, 'SIGKILL')`;
    const other = `{ target: 'pino/file', options: { destination: '/dev/null' } }`;
    for (const [program, destination] of [
      [`log.info('alone'); log.flush(${die})`, undefined],
      [
        `log.info('beside'); shipped.flush(${die})`,
        `{}, pino.multistream([shipped = pino.transport(ours), pino.transport(${other})])`,
      ],
      [`log.info('exit'); process.exit()`, `pino.transport({ targets: [ours, ${other}] })`],
    ])
      await application(options, program, destination).ended;
    assert.deepEqual(
      (await values()).map((value) => JSON.parse(value).msg),
      ['alone', 'beside', 'exit'],
    );
  });

  it('lines wait for a missing topic, and those that find no room leave a warning in their place', async (t) => {
    const { options, values, client } = await topicOf(t, 'late', { exists: false });
    const { child, ended } = application(
      { ...options, maxQueuedBytes: 2000 },
      `for (let n = 0; n < 100; n++) log.info({ n }); process.stdin.resume();`,
    );
    t.after(() => child.kill('SIGKILL'));
    await new Promise((resolve) => child.stderr.on('data', (chunk) => /no topic/.test(chunk) && resolve()));
    await client.createTopic('late');
    child.stdin.end();
    const { code, errors } = await ended;
    const lines = (await values()).map((value) => JSON.parse(value));
    const { dropped, level } = lines.pop();
    assert.deepEqual([code, level, lines.length + dropped], [0, 40, 100]);
    assert.deepEqual(
      lines.map(({ n }) => n),
      [...lines.keys()],
    );
    assert.match(errors, new RegExp(`total lines: ${dropped} dropped`));
  });

  it('neither absent loggers nor a wrong option end the application', async () => {
    const [port] = await freePorts(1);
    const away = application({ target: `http://127.0.0.1:${port}`, exitTimeoutMs: 100 }, `log.info('a')`);
    const wrong = application({ target: 'logger:8080' }, `log.info('a')`);
    assert.equal((await away.ended).code, 0);
    // Whether an attempt was under way at the end is a matter of chance.
    assert.match(
      (await away.ended).errors,
      /^distributed-logger: total lines: (1 dropped, 0|0 dropped, 1) not confirmed, 0 cut\n$/,
    );
    const { code, errors } = await wrong.ended;
    assert.equal(code, 0);
    assert.match(errors, /an option is wrong: "logger:8080" is not/);
  });

  it('dlog produce --non-blocking stores the neighbours of a line that is too long, or too long for any request', async (t) => {
    const { values } = await topicOf(t, 'pipe');
    const many = Array.from({ length: 20_000 }, (_, n) => `line ${n}`);
    const input = ['x'.repeat(2000), 'y'.repeat(2 * BODY_LIMIT_BYTES), ...many].join('\n');
    const args = ['produce', '--non-blocking', '--json', '--topic', 'pipe', '--url', loggers.apis[0]];
    const { code, output } = await runCli(args, { input });
    assert.deepEqual([code, JSON.parse(output)], [1, { stored: 20_001, cut: 1, dropped: 1, unconfirmed: 0 }]);
    const [cut, ...rest] = await values();
    assert.match(cut, /^x{900,1000}$/);
    assert.deepEqual(rest, many);
  });

  it('dlog produce --non-blocking reads its input to the end during an outage', async () => {
    const [port] = await freePorts(1);
    let written = 0;
    async function* input() {
      for (; written < 24_000; written += 100) yield `${'x'.repeat(999)}\n`.repeat(100);
    }
    const args = ['produce', '--non-blocking', '--timeout', '200ms', '--url', `http://127.0.0.1:${port}`];
    const { code, errors } = await runCli(args, { input: input() });
    assert.deepEqual([code, written], [1, 24_000]);
    assert.match(errors, /24,000 lines were not acknowledged/);
  });
});
