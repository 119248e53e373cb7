import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertProblem, send, startApi } from '../../../support/api.ts';

const of = (offsets: unknown, topic = 'pods.shop') => ({ topic, topicId: 'id', partition: 0, offsets });
const post = (url: string, path: string, body: unknown) =>
  send(`${url}/api/v1/erasure/${path}`, {
    body: typeof body === 'string' ? body : JSON.stringify(body),
    headers: { 'content-type': 'application/json' },
  });

test('a malformed or too large request is refused, with its limit', async (t) => {
  const { url } = await startApi(t);
  const many = (count: number, make) => Array.from({ length: count }, (_, at) => make(at));
  for (const [body, detail] of [
    ['{', /must be a JSON object/],
    [{ lines: [of([-1])] }, /must be a JSON object/],
    [{ lines: [of([1.5])] }, /must be a JSON object/],
    [{ lines: [of([1], '../x')] }, /must be a JSON object/],
    [{ lines: [], lost: ['../x'] }, /must be a JSON object/],
    [{ lines: [], query: 'x' }, /must be a JSON object/],
    [{ lines: [of(many(200_001, Number))] }, /at most 200,000 lines/],
    [{ lines: many(201, (at) => of([0], `t${at}`)) }, /at most 200 topics/],
  ])
    for (const path of ['lines', 'lines/plan'])
      assert.match(assertProblem(await post(url, path, body), 'invalid-request').detail, detail);
  const largest = { lines: [of(many(200_000, (at) => 2 ** 52 + at))], lost: [] };
  assert.equal((await post(url, 'lines', largest)).status, 200);
});

test('the audit has the topics and the number of lines, and a plan is no change', async (t) => {
  const entries = [];
  const { url } = await startApi(t, { audit: { isOn: true, record: (entry) => entries.push(entry) } });
  for (const path of ['lines/plan', 'lines'])
    await post(url, path, { lines: [of([4, 9]), of([7], 'pods.db')] });
  await t.waitFor(() => assert.equal(entries.length, 1));
  assert.partialDeepStrictEqual(entries[0], {
    kind: 'deletion',
    action: 'eraseLines',
    topics: ['pods.shop', 'pods.db'],
    detail: 'lines=3',
  });
});
