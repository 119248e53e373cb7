// The sender against scripted servers on this machine. test/shippers/remote.test.ts has real loggers and a real proxy.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import { createServer as createTcpServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { createMetrics } from '../../../../src/pod-logs/shipping/metrics.ts';
import { Sender } from '../../../../src/pod-logs/shipping/sender.ts';
import { topic } from '../../../simulation/collector/node.ts';
import { Authority } from '../../../support/authority.ts';

const PODS = { topic: 'pods', sender: 'node-1' };
const REQUEST = { body: Buffer.from('lines'), plainBytes: 5, count: 7 };
const STORED = { kind: 'stored', rejected: 0 };
const PROTOBUF = { 'content-type': 'application/x-protobuf' };
const [FIRST, SECOND] = ['first', 'second'].map((name) => `${name}-token-0123456789`);
/** A test that waits for a closed socket or for a warning fails after this time. */
const BOUNDED = { timeout: 20_000 };

const stored = (response) => response.writeHead(200, PROTOBUF).end();
const refused = (status: number) => (response) =>
  response.writeHead(status, { ...PROTOBUF, 'dlog-error': 'some-code' }).end('\x12\x07because');
const page =
  (status: number, headers = {}) =>
  (response) =>
    response.writeHead(status, headers).end('<html>');

async function listening(t, server) {
  const sockets = [];
  server.on('connection', (socket) => sockets.push(socket.on('error', () => {})));
  t.after(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { sockets, host: `127.0.0.1:${server.address().port}` };
}

/** Gives the responses in turn, and repeats the last one. */
async function loggerWith(t, ...script) {
  const requests = [];
  const server = createServer((request, response) => {
    const respond = script[requests.push(request.resume()) - 1] ?? script.at(-1);
    request.on('end', () => respond(response));
  });
  // Only the sender closes a connection.
  server.keepAliveTimeout = 0;
  const { sockets, host } = await listening(t, server);
  return { requests, sockets, endpoint: `http://${host}` };
}

function fileWith(t, content: string): string {
  const directory = mkdtempSync(join(tmpdir(), 'dlog-sender-'));
  t.after(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, 'file'), content);
  return join(directory, 'file');
}

/** Time passes only through `clock`. */
function setUp(t, settings) {
  const stop = new AbortController();
  t.after(() => stop.abort());
  const timers: { ms: number; fire: () => void }[] = [];
  const clock = {
    nowMs: 0,
    timers,
    timeOut(): void {
      clock.nowMs += timers.at(-1).ms;
      timers.at(-1).fire();
    },
  };
  t.mock.method(performance, 'now', () => clock.nowMs);
  t.mock.method(globalThis, 'setTimeout', (fire, ms) => void timers.push({ ms, fire }));
  // The pauses between attempts become 0.
  t.mock.method(Math, 'random', () => -1);
  const warnings: string[] = [];
  let onWarning = () => {};
  const metrics = createMetrics({ topics: [topic('pods', ['*'])], queueBytes: 1 });
  const sender = new Sender({
    settings: { proxy: '', tokenFile: '', caFile: '', ...settings },
    headers: {},
    metrics,
    warnings: {
      warn(_about, _fields, text) {
        warnings.push(text);
        onWarning();
      },
    } as never,
  });
  const send = () => sender.send(PODS, REQUEST, stop.signal);
  return {
    sender,
    clock,
    stop,
    warnings,
    send,
    /** Sends until the first warning, and resolves with that. */
    async problem(): Promise<string> {
      onWarning = () => stop.abort();
      await assert.rejects(send(), { name: 'AbortError' });
      return warnings[0];
    },
    counted: async (name: 'sent' | 'send_failed') =>
      Number(
        new RegExp(`^otelcol_exporter_${name}_log_records.* (\\d+)$`, 'm').exec(
          (await metrics.scrape()).body,
        )[1],
      ),
  };
}

const allClosed = (sockets) =>
  Promise.all(
    sockets.map((socket) => socket.closed || new Promise((resolve) => socket.on('close', resolve))),
  );

test(
  'the loggers are down from ten seconds after the first failure until the next success',
  BOUNDED,
  async (t) => {
    const seen = [];
    const after = (ms: number, respond) => (response) => {
      clock.nowMs += ms;
      seen.push([sender.isDown('pods'), sender.isDown('other')]);
      respond(response);
    };
    const script = [
      after(5000, refused(503)),
      after(9999, refused(503)),
      after(1, refused(503)),
      after(0, stored),
    ];
    const { sender, clock, send, counted } = setUp(t, await loggerWith(t, ...script));
    assert.deepEqual(await send(), STORED);
    assert.deepEqual(seen, [
      [false, false],
      [false, false],
      [true, false],
      [true, false],
    ]);
    clock.nowMs += 60_000;
    assert.equal(sender.isDown('pods'), false);
    assert.deepEqual([await counted('sent'), await counted('send_failed')], [7, 7]);
  },
);

test('a stuck request counts as failed while other requests of its topic succeed', BOUNDED, async (t) => {
  const refusedAfterOther = async (response) => {
    await sender.send({ ...PODS, sender: 'other' }, REQUEST, stop.signal);
    clock.nowMs += 5000;
    refused(503)(response);
  };
  const script = [refused(503), refusedAfterOther, stored, refusedAfterOther, stored, stored];
  const { sender, clock, stop, send, counted } = setUp(t, await loggerWith(t, ...script));
  assert.deepEqual(await send(), STORED);
  assert.deepEqual([await counted('sent'), await counted('send_failed')], [21, 7]);
});

test('one failure causes no warning, and no outage later on', BOUNDED, async (t) => {
  const { sender, clock, send, warnings } = setUp(
    t,
    await loggerWith(t, (response) => response.destroy(), stored),
  );
  assert.deepEqual(await send(), STORED);
  clock.nowMs += 60_000;
  assert.deepEqual([sender.isDown('pods'), warnings], [false, []]);
});

test(
  'the timeout doubles after each timeout, up to 80 s, and is short again for the next request',
  BOUNDED,
  async (t) => {
    const silent = () => clock.timeOut();
    const logger = await loggerWith(t, refused(503), ...Array(5).fill(silent), stored);
    const { clock, send, warnings } = setUp(t, logger);
    await send();
    await send();
    assert.deepEqual(
      clock.timers.map(({ ms }) => ms / 1000),
      [10, 10, 20, 40, 80, 80, 80, 10],
    );
    assert.match(warnings[0], /unreachable: .*no response within 10 s/);
    await allClosed(logger.sockets.slice(0, -1));
  },
);

test('the pause between attempts grows', BOUNDED, async (t) => {
  const { send } = setUp(t, await loggerWith(t, refused(503), refused(503), stored));
  t.mock.method(Math, 'random', () => 0);
  const startedMs = Date.now();
  await send();
  // A lower bound, which a slow machine cannot break: the pauses are 50 and 100 ms.
  assert.ok(Date.now() - startedMs >= 140);
});

test('a connection is kept after a success, and replaced after a refusal', BOUNDED, async (t) => {
  const logger = await loggerWith(t, stored, refused(503), stored);
  const { send } = setUp(t, logger);
  for (let count = 0; count < 3; count += 1) await send();
  assert.deepEqual(
    logger.requests.map(({ socket }) => logger.sockets.indexOf(socket)),
    [0, 0, 1, 1],
  );
});

for (const [name, respond, problem] of [
  [
    'a login page',
    page(200, { 'content-type': 'text/html' }),
    /status 200, but not as a logger.*collector\.endpoint/,
  ],
  ['a proxy’s limit', page(413), /raise the proxy's limit/],
  ['the limit of another OTLP server', page(413, PROTOBUF), /not as a logger/],
  ['a proxy’s error', page(502), /the proxy cannot reach the leader/],
  ['a missing topic', refused(404), /status 404: because$/],
  [
    'an endless response',
    (response) => response.writeHead(200, PROTOBUF).write(Buffer.alloc(65_537)),
    /more than 65536 bytes/,
  ],
  [
    'a cut response',
    (response) => response.writeHead(200, PROTOBUF).write('\n', () => response.destroy()),
    /unreachable/,
  ],
] as const)
  test(`${name} is named, and the request is sent again`, BOUNDED, async (t) => {
    const { send, warnings, counted } = setUp(t, await loggerWith(t, respond, respond, stored));
    assert.deepEqual(await send(), STORED);
    assert.equal(warnings.length, 1);
    assert.match(warnings[0], problem);
    assert.equal(await counted('sent'), 7);
  });

test('rejected records do not count as sent', BOUNDED, async (t) => {
  const twoRejected = (response) => response.writeHead(200, PROTOBUF).end('\x0a\x02\x08\x02');
  const { send, counted } = setUp(t, await loggerWith(t, twoRejected, refused(413)));
  assert.deepEqual([await send(), await send()], [{ kind: 'stored', rejected: 2 }, { kind: 'too-large' }]);
  assert.equal(await counted('sent'), 5);
});

test('only a logger’s 403 or 404 ends the attempts for a former topic', BOUNDED, async (t) => {
  const logger = await loggerWith(
    t,
    page(404),
    page(403),
    refused(401),
    refused(503),
    refused(403),
    refused(404),
    stored,
  );
  const { sender, stop } = setUp(t, logger);
  const send = async () => [
    await sender.sendUnlessRefused(PODS, REQUEST, stop.signal),
    logger.requests.length,
  ];
  assert.deepEqual(
    [await send(), await send(), await send()],
    [
      [null, 5],
      [null, 6],
      [STORED, 7],
    ],
  );
});

test('a stop ends a request that has no response', BOUNDED, async (t) => {
  const logger = await loggerWith(t, () => stop.abort(new Error('stopped')));
  const { send, stop } = setUp(t, logger);
  await assert.rejects(send(), /stopped/);
  await allClosed(logger.sockets);
});

test('the first token of the file is sent, and the file is read for each request', BOUNDED, async (t) => {
  const logger = await loggerWith(t, stored);
  const tokenFile = fileWith(t, '');
  const { send } = setUp(t, { ...logger, tokenFile });
  const ofServiceAccount = `${'a'.repeat(2000)}.b-c_d`;
  for (const [content, token] of [
    [`${FIRST}\n${SECOND}\n`, FIRST],
    [`${SECOND} topics=pods,pods.*\n`, SECOND],
    [`\ufeff# since May\r\n\r\n ${FIRST}\r\n`, FIRST],
    [ofServiceAccount, ofServiceAccount],
  ]) {
    writeFileSync(tokenFile, content);
    await send();
    assert.equal(logger.requests.at(-1).headers.authorization, `Bearer ${token}`);
  }
});

for (const [name, settingsOf, expected] of [
  [
    'a quoted token',
    (t) => ({ tokenFile: fileWith(t, `"${FIRST}"`) }),
    /, line 1: a token must have .*: check collector\.tokenSecret$/,
  ],
  [
    'an empty token file',
    (t) => ({ tokenFile: fileWith(t, '\n') }),
    /contains no token: check collector\.tokenSecret$/,
  ],
  [
    'a missing token file',
    (t) => ({ tokenFile: `${fileWith(t, '')}.gone` }),
    /ENOENT.*: check collector\.tokenSecret$/,
  ],
  ['a directory as the CA file', () => ({ caFile: tmpdir() }), /EISDIR.*: check collector\.caSecret$/],
] as const)
  test(`${name} is named as the cause, without the token`, BOUNDED, async (t) => {
    const problem = await setUp(t, { ...(await loggerWith(t, stored)), ...settingsOf(t) }).problem();
    assert.match(problem, expected);
    assert.doesNotMatch(problem, /unreachable|0123456789/);
  });

test('a cut TLS handshake is blamed on the network, and not on the Secrets', BOUNDED, async (t) => {
  const { host } = await listening(
    t,
    createTcpServer((socket) => socket.once('data', () => socket.end())),
  );
  assert.match(
    await setUp(t, { endpoint: `https://${host}` }).problem(),
    /unreachable: .*before secure TLS connection was established: check the loggers, collector\.endpoint and the network$/,
  );
});

test('an unknown certificate is named, and a corrected CA file needs no restart', BOUNDED, async (t) => {
  const [right, wrong] = [await Authority.make('right'), await Authority.make('wrong')];
  const server = createSecureServer(await right.certificate('logger'), (_, response) => stored(response));
  const caFile = fileWith(t, wrong.ca);
  const { sender, problem } = setUp(t, { endpoint: `https://${(await listening(t, server)).host}`, caFile });
  assert.match(await problem(), /bad-certificate: .*collector\.caSecret/);
  writeFileSync(caFile, right.ca);
  await sender.sendOnce(PODS, REQUEST);
});

for (const [name, onConnect, expected] of [
  ['refuses the tunnel', (socket) => socket.write('HTTP/1.1 403 Forbidden\r\n\r\n'), /403 Forbidden/],
  ['does not respond', (_, clock) => clock.timeOut(), /no response/],
  [
    'opens a tunnel to a silent server',
    (socket, clock) => socket.once('data', () => clock.timeOut()).write('HTTP/1.1 200 OK\r\n\r\n'),
    /no response/,
  ],
] as const)
  test(`the connections to a proxy that ${name} are closed`, BOUNDED, async (t) => {
    const { host, sockets } = await listening(
      t,
      createTcpServer((socket) => socket.once('data', () => onConnect(socket, clock))),
    );
    const { clock, problem } = setUp(t, { endpoint: `https://${host}`, proxy: `http://${host}` });
    const text = await problem();
    assert.match(text, expected);
    assert.match(text, /check .*collector\.proxy/);
    assert.equal(sockets.length, 2);
    await allClosed(sockets);
  });
