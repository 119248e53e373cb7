// Searches by time whose pages end before the search does, against scripted loggers.
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { TOOLS } from '../../../../src/cli/mcp/tools.ts';
import { LogClient } from '../../../../src/client/index.ts';
import { takeLines } from '../../../../src/common/display/pod-lines.ts';
import { runInProcess } from '../../../support/cli-in-process.ts';
import { answer, ScriptedLogger } from '../../client/scripted-logger.ts';

const ROW = {
  partition: 0,
  offset: 7,
  timeMs: 1,
  level: null,
  service: null,
  message: 'paid',
  value: Buffer.from('paid'),
};

function emptyPage(cursor: string | null, ...codes: string[]) {
  const complete = cursor === null;
  const hints = codes.map((code) => ({ code, detail: code }));
  const progress = { searched: complete ? 9 : 1, total: 9, readBytes: 0 };
  const end = { complete, cursor, follow: 'new', partial: codes.length > 0, hints, ...progress };
  return answer(200, `${JSON.stringify({ end })}\n`, { 'content-type': 'application/x-ndjson' });
}

/** The code of its failure, and the number of its requests. The last page repeats. */
async function dlog(t, line: string, ...pages) {
  const logger = await ScriptedLogger.start(t, pages, pages.at(-1));
  const args = [...line.split(' '), '--json', '--topic', 'pods.*', '--url', logger.url];
  const failure = await runInProcess(args).done;
  return [failure?.code, logger.received.length];
}

it('logs --tail 0 needs no end of its search', async (t) => {
  assert.deepEqual(await dlog(t, 'logs . --tail 0', emptyPage('a')), [undefined, 1]);
});

it('a search that lacks topics goes on while its cursor moves', async (t) => {
  const search = (...pages) => dlog(t, 'search --sort time', ...pages);
  const moved = emptyPage('a', 'shared-topic');
  assert.deepEqual(await search(moved, emptyPage(null, 'shared-topic')), [undefined, 2]);
  assert.deepEqual(await search(moved), ['not-in-time', 2]);
  assert.deepEqual(await search(emptyPage('a', 'shared-topic', 'time-limit')), ['not-in-time', 1]);
});

it('a page that has run out of time is not requested again', async (t) => {
  const find = t.mock.fn(async function* ({ cursor }) {
    if (cursor === undefined) yield { records: [ROW], cursor: 'a' };
    yield { records: [], cursor: 'a' };
  });
  const { lines } = await takeLines(
    find,
    { query: '', order: 'newest' },
    { count: 5, eventsMax: 5, isWanted: () => true },
  );
  assert.deepEqual([lines, find.mock.callCount()], [1, 1]);
});

it('an agent gets the early rows of a rebuilding logger, with their cursor', async () => {
  async function* search() {
    const hints = [{ code: 'index-behind', detail: 'behind' }];
    yield { records: [ROW], complete: false, partial: true, cursor: 'a', hints };
    throw new Error('the deadline has passed');
  }
  const printed = [];
  const out = (text) => printed.push(text);
  const context = {
    client: { search },
    invocation: { timeoutMs: 600_000, client: { topic: 'app' } },
    terminal: { signal: new AbortController().signal, out, note: out },
    matches: { query: '' },
    typed: { text: '', at: 0 },
  };
  await TOOLS.search.print(context, { limit: 30 });
  assert.match(printed.join(), /app:0:7 .*paid.*--cursor a/s);
});

it('the page that ends an early search gives its reason', async (t) => {
  const last = emptyPage('b', 'index-behind');
  const logger = await ScriptedLogger.start(t, [], last);
  await using client = new LogClient({ target: logger.url });
  const pages = await Array.fromAsync(client.search({ sort: 'time', cursor: 'a' }));
  assert.equal(pages.length, 1);
  assert.partialDeepStrictEqual(pages[0], { complete: false, hints: [{ code: 'index-behind' }] });
});
