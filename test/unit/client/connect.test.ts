// Connections to loggers: TLS and the `dial` option.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:https';
import { type AddressInfo, connect } from 'node:net';
import { Duplex, PassThrough } from 'node:stream';
import { before, describe, it } from 'node:test';
import { Http, type HttpResponse, readBody } from '../../../src/client/http.ts';
import {
  ClientError,
  type ClientOptions,
  type Dial,
  LogClient,
  Producer,
  type Retry,
} from '../../../src/client/index.ts';
import { startApi } from '../../support/api.ts';
import { Authority, type Pair } from '../../support/authority.ts';
import { until } from '../../support/until.ts';
import { acknowledge, answer, type Owner, redirect, ScriptedLogger, type Step } from './scripted-logger.ts';

const TOKEN = 'a-token-that-nobody-else-may-see';
const STATUS = { id: 'logger-0', version: '1.2.3', role: 'follower', epoch: 1 };
const LEARN_DEADLINE_MS = 300;

describe('TLS', () => {
  let ours: Authority;
  let pair: Pair;
  before(async () => {
    ours = await Authority.make('ours');
    pair = await ours.certificate('logger');
  });

  const secure = (t: Owner, script: Step[] = [], otherwise?: Step): Promise<ScriptedLogger> =>
    ScriptedLogger.start(t, script, otherwise, pair);

  function clientOf(t: Owner, options: ClientOptions): { client: LogClient; retries: Retry[] } {
    const retries: Retry[] = [];
    const onRetry = (retry: Retry): void => void retries.push(retry);
    const client = new LogClient({
      token: TOKEN,
      retryMaxMs: 20,
      connectTimeoutMs: 5_000,
      ...options,
      onRetry,
    });
    t.after(() => client.close());
    return { client, retries };
  }

  it('trusts loggers of the given authority and sends them its token', async (t) => {
    const logger = await secure(t, [answer(200, { wanted: null, members: [] })]);
    const { client } = clientOf(t, { target: logger.url, ca: ours.ca });
    await client.membership();
    assert.equal(logger.received[0]?.headers.authorization, `Bearer ${TOKEN}`);
  });

  it('sends nothing to a logger of another authority, and reports why', async (t) => {
    const logger = await secure(t);
    const theirs = await Authority.make('theirs');
    for (const ca of [theirs.ca, undefined]) {
      const { client, retries } = clientOf(t, { target: logger.url, ...(ca && { ca }) });
      const caller = new AbortController();
      const asked = assert.rejects(client.membership({ signal: caller.signal }), {
        code: 'aborted',
        outcome: 'none',
      });
      await until('it fails', () => retries.length > 0);
      caller.abort();
      await asked;
      assert.equal(retries[0]?.reason, 'connect-failed');
      assert.match(retries[0]?.detail ?? '', /certificate/);
    }
    assert.equal(logger.received.length, 0);
  });

  it('uses changed authorities from the next connection on', async (t) => {
    const logger = await secure(t, [], answer(200, { wanted: null, members: [] }));
    let ca = (await Authority.make('old')).ca;
    const { client, retries } = clientOf(t, { target: logger.url, ca: () => ca });
    const asked = client.membership();
    await until('it fails', () => retries.length > 0);
    ca = ours.ca;
    await asked;
  });

  it('does not follow a redirect from https:// to http://', async (t) => {
    const open = await ScriptedLogger.start(t, [], answer(200, { wanted: null, members: [] }));
    let turn = 0;
    const spelt = (): string => {
      turn += 1;
      return turn % 2 === 0 ? open.url : open.url.replace('http', 'HTTP');
    };
    const logger = await secure(t, [], redirect(spelt));
    const { client, retries } = clientOf(t, { target: logger.url, ca: ours.ca });
    const caller = new AbortController();
    const asked = assert.rejects(client.membership({ signal: caller.signal }), { code: 'aborted' });
    await until('it fails twice', () => retries.length > 1);
    caller.abort();
    await asked;
    assert.deepEqual([...new Set(retries.map(({ reason }) => reason))], ['bad-answer']);
    assert.match(retries[0]?.detail ?? '', /redirects to http:.*not https:/i);
    assert.equal(open.received.length, 0);
  });

  it('follows a redirect from https:// to https://', async (t) => {
    const leader = await secure(t, [], answer(200, { wanted: null, members: [] }));
    for (const from of [
      await secure(
        t,
        [],
        redirect(() => leader.url),
      ),
      leader,
    ]) {
      const { client } = clientOf(t, { target: from.url, ca: ours.ca });
      await client.membership();
    }
    assert.equal(leader.received.length, 2);
  });

  it('ignores an http:// leader named in a status', async (t) => {
    const open = await ScriptedLogger.start(t);
    open.status = STATUS;
    const silent = await secure(t, [], () => {});
    silent.status = {
      ...STATUS,
      epoch: 9,
      leader: { id: 'logger-1', api: open.url },
      members: [{ api: open.url }],
    };
    const other = await secure(t, [], () => {});
    other.status = silent.status;
    const { client } = clientOf(t, { target: [silent.url, other.url], ca: ours.ca });
    const signal = AbortSignal.timeout(LEARN_DEADLINE_MS);
    await assert.rejects(client.membership({ signal }), ClientError);
    assert.equal(open.received.length, 0);
  });

  it('works for a producer as well', async (t) => {
    const logger = await secure(t, [], acknowledge());
    const producer = new Producer({ target: logger.url, ca: ours.ca, connectTimeoutMs: 5_000, token: TOKEN });
    t.after(() => producer.close());
    assert.equal((await producer.send('a')).offset, 0);
    assert.equal(logger.appends()[0]?.headers.authorization, `Bearer ${TOKEN}`);
  });

  it('uses separate authorities and a separate token for Consul', async (t) => {
    const leader = await secure(t, [], answer(200, { wanted: null, members: [] }));
    const value = Buffer.from(JSON.stringify({ epoch: 1, leader: { id: 'a', api: leader.url } })).toString(
      'base64',
    );
    const authority = await Authority.make("consul's");
    const consul = await ScriptedLogger.start(
      t,
      [
        answer(200, [{ Key: 'distributed-logger/default/leader', Value: value, Session: 's' }], {
          'x-consul-index': '5',
        }),
      ],
      () => {},
      await authority.certificate('consul'),
    );
    const { client } = clientOf(t, {
      consul: { urls: [consul.url], ca: authority.ca, token: () => 'acl' },
      ca: ours.ca,
    });
    await client.membership();
    assert.equal(consul.received[0]?.headers['x-consul-token'], 'acl');
    assert.equal(consul.received[0]?.headers.authorization, undefined);
    assert.equal(leader.received[0]?.headers['x-consul-token'], undefined);
  });
});

/** A plain stream without the methods of a socket, as a tunnel provides. */
const bare = (port: number): Duplex => {
  const socket = connect(port, '127.0.0.1');
  return Duplex.from({ readable: socket, writable: socket });
};
const patience = { timeoutMs: 5000, signal: new AbortController().signal };

describe('the dial option', () => {
  it('opens every connection, with the host names that the loggers use', async (t) => {
    const api = await startApi(t);
    const dialled: string[] = [];
    const dial: Dial = async (host, port) => {
      dialled.push(`${host}:${port}`);
      return bare(api.port);
    };
    const producer = new Producer({ target: 'http://logger.inside', dial });
    t.after(() => producer.close());
    await producer.send('x'.repeat(10_000));
    await Promise.all(Array.from({ length: 20 }, (_, number) => producer.send(String(number))));
    assert.equal(api.logger.partition.offsets.end, 21);
    assert.equal((await producer.client.read()).records.length, 21);
    // Leader discovery may also dial the address that the logger reports for itself.
    assert.equal(dialled[0], 'logger.inside:80');
    assert.ok(
      dialled.every((address) => ['logger.inside:80', '127.0.0.1:8080'].includes(address)),
      dialled.join(),
    );
  });

  it('is called again after an error, and a stream that comes too late is closed', async (t) => {
    const api = await startApi(t);
    const details: string[] = [];
    let late: Duplex | null = null;
    const steps: Dial[] = [
      async () => {
        throw new Error('no way');
      },
      async () => {
        await until('the client has given up this attempt', () => details.length >= 2);
        late = new PassThrough();
        return late;
      },
    ];
    const client = new LogClient({
      target: 'http://logger.inside:81',
      connectTimeoutMs: 50,
      dial: (...args) => steps.shift()?.(...args) ?? Promise.resolve(bare(api.port)),
      onRetry: ({ reason, detail }) => void details.push(`${reason}: ${detail}`),
    });
    t.after(() => client.close());
    assert.equal((await client.status()).id, 'logger-0');
    // On a busy machine, the third attempt may be too late as well.
    assert.deepEqual(details.slice(0, 2), [
      'connect-failed: no connection to logger.inside:81: no way',
      'connect-failed: no connection to logger.inside:81: timed out after 50 ms',
    ]);
    await until('the late one is closed', () => late?.destroyed === true);
  });

  it('gets TLS on top, which checks the host name of the URL', async (t) => {
    const authority = await Authority.make('inside');
    const pair = await authority.certificate('logger', { names: ['logger.inside'] });
    const server = createServer(pair, (_, response) => response.end('hello'));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    t.after(() => server.close());
    const { port } = server.address() as AddressInfo;
    const ask = async (url: string, ca?: string): Promise<string> => {
      const http = new Http(60_000, { token: () => '', ca: () => ca }, async () => bare(port));
      try {
        const read = async (response: HttpResponse) => (await readBody(response, 100)).toString();
        return await http.request(url, { method: 'GET', path: '/' }, patience, read);
      } finally {
        await http.close();
      }
    };
    assert.equal(await ask('https://logger.inside', authority.ca), 'hello');
    // The first has an unknown authority, the second another host name.
    await assert.rejects(ask('https://logger.inside'), /no connection to logger.inside:443: .*certificate/);
    await assert.rejects(ask('https://other.inside', authority.ca), /other.inside/);
  });
});
