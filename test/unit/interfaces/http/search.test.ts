// The search routes, with the real thread. test/unit/pod-logs/search compares the results with a naive scan.
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { type RunningApi, startApi } from '../../../support/api.ts';
import { appendTo } from '../../../support/service.ts';
import { until } from '../../../support/until.ts';

const NOON_MS = Date.UTC(2023, 0, 31, 12);
const lineOf = (n) =>
  JSON.stringify({
    level: n % 3 === 0 ? 50 : 30,
    time: NOON_MS + 1000 * n,
    name: n < 7 ? 'cart' : 'mail',
    msg: `größe ${n}`,
  });

let running: RunningApi;
let stop: () => Promise<void>;
const append = (...values) =>
  appendTo(
    running.service.topics.default.partition(0),
    values.map((value) => ({ value: Buffer.from(value) })),
    null,
  );
const get = (path, query, options = {}) =>
  fetch(`${running.url}/api/v1${path}?${new URLSearchParams(query)}`, options);

async function search(query) {
  const lines = (await (await get('/search', query)).text())
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));
  const { end } = lines.pop();
  return { rows: lines, offsets: lines.map(({ offset }) => offset), end };
}

async function follow(t, query, headers = {}) {
  const response = await get('/search', query, {
    headers: { accept: 'text/event-stream', ...headers },
    signal: t.signal,
  });
  let text = '';
  const read = async () => {
    for await (const chunk of response.body.pipeThrough(new TextDecoderStream())) text += chunk;
  };
  read().catch(() => {});
  const events = () =>
    Array.from(text.matchAll(/^id: (.*)\ndata: (.*)\n\n/gm), ([, id, data]) => ({ id, ...JSON.parse(data) }));
  return async (count) => {
    await until('the events', () => events().length >= count);
    return events();
  };
}

before(async () => {
  running = await startApi(
    {
      after: (end) => {
        stop = end;
      },
    },
    { bounds: { searchPauseMs: 5, maxSearchFollowers: 3 } },
  );
  await append(...Array.from({ length: 10 }, (_, n) => lineOf(n)));
});
after(() => stop());

describe('rows', () => {
  it('are those of /log with what was recognized', async () => {
    const { rows } = await search({ q: 'level:error service:mail', fields: 'true' });
    const stored = JSON.parse(await (await get('/log', { offset: 9, limit: 1 })).text());
    const fields = Object.entries(JSON.parse(lineOf(9))).map(([name, value]) => ({
      name,
      value: String(value),
    }));
    const recognized = {
      partition: 0,
      time: NOON_MS + 9000,
      level: 'error',
      service: 'mail',
      message: 'größe 9',
    };
    assert.deepEqual(rows, [{ ...stored, ...recognized, fields }]);
  });

  it('come newest first, and continue at the cursor', async () => {
    const first = await search({ q: 'error', limit: 3 });
    assert.partialDeepStrictEqual(first, { offsets: [9, 6, 3], end: { complete: false, reason: 'limit' } });
    const rest = await search({ q: 'error', cursor: first.end.cursor });
    assert.partialDeepStrictEqual(rest, {
      offsets: [0],
      end: { complete: true, reason: 'complete', cursor: null },
    });
  });

  it('take an age as Kibana writes it', async () =>
    assert.equal((await search({ since: 'now-36500d', q: 'error' })).rows.length, 4));

  it('are chosen by the time of their event, also after a cursor', async () => {
    const { offsets, end } = await search({
      since: '2023-01-31T13:00:02+0100',
      until: NOON_MS + 5000,
      order: 'oldest',
      limit: 2,
    });
    assert.deepEqual([offsets, (await search({ cursor: end.cursor, since: '1s' })).offsets], [[2, 3], [4]]);
  });
});

it('counts cover since to until, without gaps', async () => {
  const query = { q: 'service:cart', since: NOON_MS, until: NOON_MS + 15_000, buckets: 4 };
  const { buckets, stepMs, matches, complete } = await (await get('/search/counts', query)).json();
  assert.deepEqual([stepMs, matches, complete], [5000, 7, true]);
  assert.deepEqual(buckets, [
    { time: NOON_MS, counts: { info: 3, error: 2 } },
    { time: NOON_MS + 5000, counts: { info: 1, error: 1 } },
    { time: NOON_MS + 10_000, counts: {} },
  ]);
});

it('values come by their frequency', async () => {
  const { values, exact } = await (await get('/search/values', { field: 'name', q: 'level:info' })).json();
  assert.deepEqual(
    [values, exact],
    [
      [
        { value: 'cart', count: 4 },
        { value: 'mail', count: 2 },
      ],
      true,
    ],
  );
});

describe('refusals', () => {
  it('a wrong query gets its position', async () => {
    for (const [path, query] of [['/search'], ['/search/counts'], ['/search/values', { field: 'a' }]])
      assert.partialDeepStrictEqual(await (await get(path, { ...query, q: 'a AND )' })).json(), {
        status: 400,
        code: 'invalid-query',
        position: 6,
      });
  });

  it('wrong parameters are named', async () => {
    const { cursor } = (await search({ limit: 1 })).end;
    for (const [path, query, detail] of [
      ['/search', { since: '2026-02-30' }, /no such date/],
      ['/search', { since: '1m', until: '2m' }, /"until" is before "since"/],
      ['/search', { query: 'a' }, /unknown query parameter/],
      ['/search', { cursor: `${cursor}0` }, /cursor is damaged/],
      ['/search', { cursor, order: 'oldest' }, /other order/],
      ['/search/values', {}, /field must/],
    ]) {
      const problem = await (await get(path, query)).json();
      assert.equal(problem.code, 'invalid-request');
      assert.match(problem.detail, detail);
    }
  });
});

describe('an event stream', () => {
  it('has the matches that are newer than a search, and resumes after its last id', async (t) => {
    const { end } = await search({ q: 'error' });
    await append('ERROR one', 'INFO two');
    const events = await follow(t, { q: 'error', cursor: end.follow });
    await append('ERROR three');
    const [first, second] = await events(2);
    assert.deepEqual([first.message, second.message], ['ERROR one', 'ERROR three']);
    const resumed = await follow(t, { q: 'error', cursor: end.follow }, { 'last-event-id': first.id });
    assert.equal((await resumed(1))[0].offset, second.offset);
  });

  it('begins now, and gives its place back when the client leaves', async (t) => {
    for (let round = 0; round < 5; round += 1) {
      const leave = new AbortController();
      t.after(() => leave.abort());
      const events = await follow(leave, { q: 'round' });
      await append(`round ${round}`);
      assert.equal((await events(1))[0].message, `round ${round}`);
      leave.abort();
    }
  });
});
