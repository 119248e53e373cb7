// A logger's API with stories of pods, and the sender of `dlog trouble --alertmanager`, whose rounds the test starts.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { json } from 'node:stream/consumers';
import { parseArguments } from '../../src/cli/arguments.ts';
import { senderOf } from '../../src/cli/commands/alerts.ts';
import { workloadsQueryOf } from '../../src/cli/commands/trouble.ts';
import { send, startApi } from './api.ts';
import { type PodStory, storyRequestOf } from './pod-story.ts';
import { TestLogger } from './test-logger.ts';

const LINES_PER_REQUEST = 1000;

export async function startStore(t, options = {}) {
  const api = await startApi(t, {
    logger: Object.assign(await TestLogger.open(), { nowMs: Date.now() }),
    limits: { bodyBytes: 2 ** 22, recordBytes: 2 ** 16 },
    ...options,
  });
  await api.service.topics.create('pods', { settings: { 'otlp.format': 'line' } });
  /** Stores the lines and the watcher's records that were added to the stories since the last call. */
  async function store(
    stories: PodStory | PodStory[],
    { cluster = 'east', headers = {}, edit = (body) => body } = {},
  ) {
    const lines = [stories]
      .flat()
      .flatMap((story) => story.take())
      .sort((one, other) => one.timeMs - other.timeMs)
      .map((line) => ({
        ...line,
        resource: { ...line.resource, ...(cluster && { 'k8s.cluster.name': cluster }) },
      }));
    api.logger.nowMs = Date.now();
    for (let at = 0; at < lines.length; at += LINES_PER_REQUEST) {
      const { status, text } = await send(`${api.url}/v1/logs`, {
        headers: { 'content-type': 'application/json', 'dlog-topic': 'pods', ...headers },
        body: edit(storyRequestOf(lines.slice(at, at + LINES_PER_REQUEST))),
      });
      assert.equal(status, 200, text);
    }
  }
  return { ...api, store };
}

export async function startSender(t, args: string[]) {
  const invocation = parseArguments(['trouble', ...args], {});
  const ending = new AbortController();
  const printed = [];
  const terminal = { signal: ending.signal, out: (text) => printed.push(JSON.parse(text).msg) };
  const cleanup = new AsyncDisposableStack();
  const stop = async () => {
    ending.abort();
    await cleanup.disposeAsync();
  };
  t.after(stop);
  const context = { invocation, terminal, options: { ...invocation.client, maxTimeoutMs: 60_000 } };
  const sender = await senderOf(context, workloadsQueryOf(invocation).query, cleanup);
  async function rounds(count = 1): Promise<void> {
    for (let done = 0; done < count; done += 1) await Promise.all(await sender.round());
  }
  return { sender, rounds, printed, stop };
}

/** Records the posts. `answer` gives the status, or null to leave the request open. A read gets `active`. */
export async function startReceiver(t, answer = (_request) => 200, tls = null, active = []) {
  const posts = [];
  const listener = async (request, response) => {
    if (request.method === 'POST') posts.push({ headers: request.headers, alerts: await json(request) });
    const status = answer(request);
    if (status !== null)
      response.writeHead(status).end(JSON.stringify(request.method === 'GET' ? active : []));
  };
  const server = tls ? createTlsServer(tls, listener) : createServer(listener);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  return { posts, flag: `--alertmanager=${tls ? 'https' : 'http'}://127.0.0.1:${server.address().port}` };
}
