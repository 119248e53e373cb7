import assert from 'node:assert/strict';
import type { IncomingMessage } from 'node:http';
import { type TestContext, test } from 'node:test';
import { LoggerError } from '../../../../../src/common/errors.ts';
import {
  assertProblem,
  open,
  RawClient,
  type RunningApi,
  send,
  startApi,
  until,
} from '../../../../support/api.ts';
import { appendTo } from '../../../../support/service.ts';

const LOG = '/api/v1/log';
const EVENTS = { accept: 'text/event-stream' };

interface Event {
  readonly id: string | undefined;
  readonly event: string | undefined;
  readonly data: { offset: number; value: string; code?: string };
}

/** For limits that a quick reader must meet, even on a busy machine. */
const QUICK_ENOUGH_MS = 1500;

/** More than one of the large events below. */
const TAIL_CHARS = 16_384;

/** An event stream as a browser sees it. `text` contains everything, including comments. */
class Stream {
  readonly response: IncomingMessage;
  text = '';
  /** The end of `text`, for polling: searching or parsing 20 MB at each poll would starve the stream itself. */
  tail = '';
  ended = false;

  constructor(t: TestContext, response: IncomingMessage) {
    this.response = response;
    response.setEncoding('utf8');
    response.on('data', (chunk) => {
      this.text += chunk;
      this.tail = (this.tail + chunk).slice(-TAIL_CHARS);
    });
    response.on('end', () => {
      this.ended = true;
    });
    // If the API closes the stream, it ends with an error. The test checks what arrived before.
    response.on('error', () => {});
    t.after(() => response.destroy());
  }

  static async open(
    t: TestContext,
    api: RunningApi,
    query = '',
    headers: Record<string, string> = {},
  ): Promise<Stream> {
    const response = await open(`${api.url}${LOG}${query}`, { headers: { ...EVENTS, ...headers } });
    assert.equal(response.statusCode, 200);
    return new Stream(t, response);
  }

  get events(): Event[] {
    const blocks = this.text.split('\n\n').slice(0, -1);
    return blocks.flatMap((block) => {
      const field = (name: string): string | undefined =>
        block
          .split('\n')
          .find((line) => line.startsWith(`${name}: `))
          ?.slice(name.length + 2);
      const data = field('data');
      return data === undefined ? [] : [{ id: field('id'), event: field('event'), data: JSON.parse(data) }];
    });
  }

  get values(): string[] {
    return this.events.map(({ data }) => data.value);
  }

  async until(...values: string[]): Promise<void> {
    await until(`the stream has shown ${values}`, () => this.values.length >= values.length);
    assert.deepEqual(this.values, values);
  }
}

test('a stream sends existing records, then new ones, with their offsets as ids', async (t) => {
  const api = await startApi(t);
  api.logger.fill('a', 'b\nc');
  const stream = await Stream.open(t, api);
  assert.equal(stream.response.headers['content-type'], 'text/event-stream');
  assert.equal(stream.response.headers['cache-control'], 'no-store');
  await stream.until('a', 'b\nc');
  api.logger.fill('d');
  await stream.until('a', 'b\nc', 'd');
  assert.deepEqual(
    stream.events.map(({ id, data }) => [id, data.offset]),
    [
      ['0', 0],
      ['1', 1],
      ['2', 2],
    ],
  );
  assert.match(stream.text, /^retry: 1000\n\n/);
});

test('only committed records are sent', async (t) => {
  const api = await startApi(t);
  const stream = await Stream.open(t, api);
  api.logger.commits = false;
  const appends = [0, 1].map((n) => appendTo(api.logger.partition, [{ value: Buffer.from(`${n}`) }], null));
  api.logger.commitTo(1);
  await stream.until('0');
  api.logger.commitTo(2);
  await stream.until('0', '1');
  await Promise.all(appends);
});

test('a reader that reconnects continues after its last event', async (t) => {
  const api = await startApi(t);
  api.logger.fill('a', 'b', 'c');
  const first = await Stream.open(t, api, '?offset=1');
  await first.until('b', 'c');
  first.response.destroy();
  api.logger.fill('d');
  const last = first.events.at(-1)?.id ?? '';
  const second = await Stream.open(t, api, '?offset=1', { 'last-event-id': last });
  await second.until('d');
  const fresh = await Stream.open(t, api, '?offset=3', { 'last-event-id': '' });
  await fresh.until('d');
});

test('a stream may begin at the end of the log or beyond it', async (t) => {
  const api = await startApi(t);
  api.logger.fill('a');
  const latest = await Stream.open(t, api, '?offset=latest');
  const beyond = await Stream.open(t, api, '?offset=2');
  api.logger.fill('b', 'c');
  await latest.until('b', 'c');
  await beyond.until('c');
});

test('a stream from the latest offset is refused while the commit is from before a restart', async (t) => {
  const api = await startApi(t);
  api.logger.fill('a');
  api.logger.commitIsCurrent = false;
  assertProblem(await send(`${api.url}${LOG}?offset=latest`, { headers: EVENTS }), 'not-ready');
  assertProblem(await send(`${api.url}${LOG}?offset=latest&wait=10ms`), 'not-ready');
  const stored = await Stream.open(t, api, '?offset=0');
  await stored.until('a');
});

test('a stream names no commit while the logger has not caught up', async (t) => {
  const api = await startApi(t);
  api.logger.commitIsCurrent = false;
  const { status, headers } = await send(`${api.url}${LOG}?offset=0`, { method: 'HEAD', headers: EVENTS });
  assert.deepEqual([status, headers['log-commit']], [200, undefined]);
});

test('a stream from a deleted offset is refused with 410, also when a reader reconnects', async (t) => {
  const api = await startApi(t);
  api.logger.fill('a', 'b', 'c');
  await api.logger.partition.deleteBelow(2);
  assertProblem(await send(`${api.url}${LOG}?offset=0`, { headers: EVENTS }), 'offset-gone');
  const headers = { ...EVENTS, 'last-event-id': '0' };
  assertProblem(await send(api.url + LOG, { headers }), 'offset-gone');
});

test('a stream ends with a problem if retention deletes records before a slow reader gets them', async (t) => {
  const api = await startApi(t);
  const stream = await Stream.open(t, api);
  api.logger.partition.read = async () => {
    throw new LoggerError('offset-gone', undefined, { extra: { first: 7 } });
  };
  api.logger.fill('a');
  await until('the stream has ended', () => stream.ended);
  assert.deepEqual(
    stream.events.map(({ event, data }) => [event, data.code]),
    [['problem', 'offset-gone']],
  );
});

test('comments keep an idle stream open', async (t) => {
  const api = await startApi(t, { bounds: { heartbeatMs: 20, stallTimeoutMs: 500 } });
  const stream = await Stream.open(t, api);
  await until('comments have come', () => stream.text.split('\n\n: still here').length > 30);
  api.logger.fill('a');
  await stream.until('a');
});

test('the number of readers is limited; a reader that disconnects makes room for another', async (t) => {
  const api = await startApi(t, { limits: { readers: 2 } });
  const streams = [await Stream.open(t, api), await Stream.open(t, api)];
  assert.equal(api.readers(), 2);
  assertProblem(await send(api.url + LOG, { headers: EVENTS }), 'too-many-requests');
  assertProblem(await send(`${api.url}${LOG}?wait=1s`), 'too-many-requests');
  streams[0]?.response.destroy();
  await until('a place is free', () => api.readers() === 1);
  await Stream.open(t, api);
  await until('it waits', () => api.logger.waiting === 2);
});

test('a client that stops reading is closed, and the log is not read further for it; others continue', async (t) => {
  const api = await startApi(t, { bounds: { stallTimeoutMs: QUICK_ENOUGH_MS, heartbeatMs: 50 } });
  const quick = await Stream.open(t, api);
  const slow = new RawClient(api.port);
  slow.socket.pause();
  slow.write(`GET ${LOG} HTTP/1.1\r\nHost: x\r\nAccept: text/event-stream\r\n\r\n`);
  await until('both are readers', () => api.readers() === 2);
  let readToTheEnd = 0;
  const read = api.logger.partition.read.bind(api.logger.partition);
  api.logger.partition.read = async (offset, limits) => {
    const result = await read(offset, limits);
    if (result.next === 2000) readToTheEnd += 1;
    return result;
  };
  // 20 MB: far more than the kernel's buffers hold.
  api.logger.fill(...Array(2000).fill('x'.repeat(10_000)));
  await until('the slow reader is closed', () => api.readers() === 1);
  await until(
    'the quick one has all',
    () => quick.tail.includes('id: 1999\n') && quick.tail.endsWith('\n\n'),
  );
  assert.equal(readToTheEnd, 1, 'for the slow one the log is not read to its end');
  api.logger.fill('last');
  await until('and more', () => quick.tail.includes('"value":"last"'));
  slow.socket.resume();
  assert.ok((await slow.closed()).length < 20_000_000);
});

for (const [what, request] of [
  ['an event stream', `GET ${LOG} HTTP/1.1\r\nHost: x\r\nAccept: text/event-stream\r\n\r\n`],
  ['a long answer', `GET ${LOG}?limit=100000 HTTP/1.1\r\nHost: x\r\n\r\n`],
] as const)
  test(`a client that reads ${what} too slowly is closed and counted`, async (t) => {
    const api = await startApi(t, { bounds: { stallTimeoutMs: 60_000, drainTimeoutMs: QUICK_ENOUGH_MS } });
    const quick = await Stream.open(t, api);
    // 20 MB: far more than the kernel's buffers hold.
    api.logger.fill(...Array(2000).fill('x'.repeat(10_000)));
    const trickle = new RawClient(api.port);
    trickle.socket.pause();
    trickle.write(request);
    // Read slowly but continuously, so that the reader does not count as stalled.
    const sips = setInterval(() => trickle.socket.read(1000), 10);
    t.after(() => clearInterval(sips));
    await until('it is closed', () => api.requests.length === 1);
    assert.equal(api.slowReaders(), 1);
    assert.equal(api.readers(), 1);
    api.logger.fill('last');
    await until('the quick one has all', () => quick.tail.includes('"value":"last"'));
    assert.equal(api.slowReaders(), 1, 'a client that keeps up is never closed');
    trickle.socket.destroy();
  });

test('HEAD of a stream sends the header fields and does not count as a reader', async (t) => {
  const api = await startApi(t);
  const answer = await send(api.url + LOG, { method: 'HEAD', headers: EVENTS });
  assert.equal(answer.headers['content-type'], 'text/event-stream');
  assert.equal(answer.text, '');
  await until('no reader is left', () => api.readers() === 0);
});

test('streams end without an error when the API closes', async (t) => {
  const api = await startApi(t);
  api.logger.fill('a');
  const stream = await Stream.open(t, api);
  await stream.until('a');
  await api.api.close(10_000);
  await until('the stream has ended', () => stream.ended);
  assert.equal(api.logger.waiting, 0);
});
