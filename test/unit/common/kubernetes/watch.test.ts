import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ApiClient, ApiServerError, changesOf } from '../../../../src/common/kubernetes/index.ts';
import { FakeApiServer } from '../../../support/api-server.ts';

const objectAt = (version) => ({ metadata: { resourceVersion: String(version) } });
const line = (type: string, version) => `${JSON.stringify({ type, object: objectAt(version) })}\n`;
const errorLine = (code: number, details = {}) =>
  `${JSON.stringify({ type: 'ERROR', object: { code, details } })}\n`;
const refusal = (status: number | null, retryAfter = undefined) =>
  new ApiServerError(`HTTP ${status}`, status, null, retryAfter);

/** The responses. A watch sends its chunks, throws those that are errors, and lasts for `ms`. */
const list = (version, items = [], next = undefined) => ({
  metadata: { resourceVersion: String(version), continue: next },
  items: items.map(objectAt),
});
const check = list;
const watch = (ms: number, ...chunks) => ({ ms, chunks });
const thrice = (...responses) => [...responses, ...responses, ...responses];

function nameOf(path: string): string {
  const query = new URL(path, 'http://api').searchParams;
  if (path === '/api/v1/namespaces/default/events?limit=1') return 'check';
  const version = query.get('continue') ?? query.get('resourceVersion') ?? 'now';
  return `${query.has('watch') ? 'watch' : 'list'} ${version}`;
}

/** Gives the responses in turn. The story has each request, each error, and what is yielded, up to the first further request. */
async function run(saved: string | undefined, responses) {
  const [story, waits] = [[], []];
  const over = Promise.withResolvers();
  let nowMs = 0;
  async function* bodyOf({ ms, chunks }) {
    nowMs += ms;
    for (const chunk of chunks)
      if (chunk instanceof Error) throw chunk;
      else yield Buffer.from(chunk);
  }
  async function send(_, path: string) {
    story.push(nameOf(path));
    const response = responses.shift();
    if (response === undefined) return new Promise(() => over.resolve(null));
    if (response instanceof Error) throw response;
    return response.chunks ? bodyOf(response) : response;
  }
  const clock = { now: () => nowMs, sleep: async (ms: number) => void waits.push(ms) };
  const onError = () => story.push('error');
  void (async () => {
    for await (const news of changesOf({ send } as never, 'events', saved, onError, '', { clock })) {
      const [changes, position, , gap] = news;
      const named = changes.map(({ type, object }) => `${type} ${object.metadata.resourceVersion}`);
      story.push(`${gap ?? ''}[${named}] ${position}`.trim());
    }
  })();
  await over.promise;
  return { story: story.join('; '), waits };
}

const STORIES = {
  'a healthy watch needs no further request': [
    undefined,
    [list(5, [3]), watch(60_000, line('ADDED', 6)), watch(58_000, line('BOOKMARK', 9))],
    'list now; [MODIFIED 3] 5; watch 5; [ADDED 6] 6; watch 6; [] 9; watch 9',
  ],
  'a saved position is checked, and continued': [
    '5',
    [check(9), list(5, [3, 5])],
    'check; list 5; [OLD 3,OLD 5] 5; watch 5',
  ],
  'a broken watch continues where it was': [
    undefined,
    [list(5), watch(60_000, line('ADDED', 6), '{"type":', new Error('reset')), refusal(504), check(6)],
    'list now; [] 5; watch 5; [ADDED 6] 6; error; check; error; check; watch 6',
  ],
  'a silent watch that is cut counts as quiet, unless the API server is gone': [
    undefined,
    [
      list(5),
      watch(50_000, new Error('reset')),
      check(9),
      watch(50_000, new Error('reset')),
      refusal(null),
      check(9),
    ],
    'list now; [] 5; watch 5; error; check; [] 5; watch 5; error; check; error; check; watch 5',
  ],
  'a restore is found after a broken watch, and no object of its list counts as old': [
    undefined,
    [list(50), watch(9000, new Error('reset')), check(40), list(41, [7], 'more'), list(41, [41])],
    'list now; [] 50; watch 50; error; check; error; list now; restored[MODIFIED 7]; list more; [MODIFIED 41] 41; watch 41',
  ],
  'a restore is found after a watch that ended early': [
    undefined,
    [list(50), watch(9000, line('ADDED', 51)), check(40), list(40)],
    'list now; [] 50; watch 50; [ADDED 51] 51; check; error; list now; restored[] 40; watch 40',
  ],
  'a restore is found after a silent watch, which then does not count as quiet': [
    undefined,
    [list(50), watch(60_000), check(50), watch(60_000), check(40), list(40)],
    'list now; [] 50; watch 50; check; [] 50; watch 50; check; error; list now; restored[] 40; watch 40',
  ],
  'a restore is found at the start, and outlasts a failed list': [
    '50',
    [check(40), refusal(410), list(40, [7])],
    'check; error; list now; error; list now; restored[MODIFIED 7] 40; watch 40',
  ],
  'versions with 19 digits are compared exactly': [
    '1767225600000000002',
    [check('1767225600000000001'), list(7)],
    'check; error; list now; restored[] 7; watch 7',
  ],
  'an expired watch is no error, and the changes before its end count': [
    undefined,
    [list(5), watch(0, line('ADDED', 6) + errorLine(410)), check(9), list(9, [6, 8])],
    'list now; [] 5; watch 5; [ADDED 6] 6; check; list now; expired[OLD 6,MODIFIED 8] 9; watch 9',
  ],
  'an expired position at the start leads to the present objects': [
    '5',
    [check(9), refusal(410), check(9), list(9, [3, 8])],
    'check; list 5; check; list now; expired[OLD 3,MODIFIED 8] 9; watch 9',
  ],
  'a list that expires between its pages starts again': [
    undefined,
    [list(5, [3], 'more'), refusal(410), list(9, [3])],
    'list now; [MODIFIED 3]; list more; list now; [MODIFIED 3] 9; watch 9',
  ],
  'another error in a watch keeps the history': [
    undefined,
    [list(5), watch(9000, errorLine(500)), check(9)],
    'list now; [] 5; watch 5; error; check; watch 5',
  ],
  ...Object.fromEntries(
    Object.entries({ 'an error line': watch(3000, errorLine(500)), 'status 504': refusal(504) }).map(
      ([name, failure]) => [
        `a watch that keeps getting ${name} leads to the present objects`,
        [
          undefined,
          [list(5), ...thrice(failure, check(9)), list(9, [3, 8])],
          `list now; [] 5; ${'watch 5; error; check; '.repeat(3)}list now; expired[OLD 3,MODIFIED 8] 9; watch 9`,
        ],
      ],
    ),
  ),
  'a saved position whose list keeps timing out leads to the present objects': [
    '5',
    [...thrice(check(9), refusal(504)), check(9), list(9, [8])],
    `${'check; list 5; error; '.repeat(3)}check; list now; expired[MODIFIED 8] 9; watch 9`,
  ],
  'an API server that is down or busy keeps the history': [
    '5',
    [...thrice(refusal(504)), check(9), list(5), ...thrice(watch(0, errorLine(429)), check(9))],
    `${'check; error; '.repeat(3)}check; list 5; [] 5; ${'watch 5; error; check; '.repeat(3)}watch 5`,
  ],
  'errors with progress between them keep the history': [
    undefined,
    [
      list(5),
      ...[6, 7, 8].flatMap((version) => [watch(0, line('ADDED', version) + errorLine(500)), check(9)]),
    ],
    `list now; [] 5; ${[6, 7, 8].map((at) => `watch ${at - 1}; [ADDED ${at}] ${at}; error; check; `).join('')}watch 8`,
  ],
  'errors with quiet watches between them keep the history': [
    undefined,
    [list(5), ...thrice(refusal(504), check(9), watch(60_000), check(9))],
    `list now; [] 5; ${'watch 5; error; check; watch 5; check; [] 5; '.repeat(3)}watch 5`,
  ],
  'timeouts of the first list do not count against the history': [
    undefined,
    [...thrice(refusal(504)), list(5), ...thrice(refusal(504), check(9)), list(9)],
    `${'list now; error; '.repeat(3)}list now; [] 5; ${'watch 5; error; check; '.repeat(3)}list now; expired[] 9; watch 9`,
  ],
  'a check without a version is no restore': ['5', [check(''), list(5)], 'check; list 5; [] 5; watch 5'],
} as const;
for (const [name, [saved, responses, story]] of Object.entries(STORIES))
  test(name, async () => assert.equal((await run(saved, [...responses])).story, story));

test('a response may be split at any byte', async () => {
  const bytes = Buffer.from(line('ADDED', 6) + line('é日😀', 7));
  for (let at = 0; at <= bytes.length; at++) {
    const { story } = await run(undefined, [
      list(5),
      watch(60_000, bytes.subarray(0, at), bytes.subarray(at)),
    ]);
    assert.match(story, /watch 5; \[ADDED 6(,|\] 6; \[)é日😀 7\] 7; watch 7$/u);
  }
});

const isAbout = (waits: number[], bounds: number[]) =>
  assert.deepEqual(
    waits.map((ms, at) => (ms >= bounds[at] / 2 && ms <= bounds[at] ? bounds[at] : ms)),
    bounds,
  );

for (const [name, failure] of Object.entries({
  'end at once': [watch(0), check(9)],
  'end at once after a bookmark': [watch(0, line('BOOKMARK', 9)), check(9)],
  'are cut at once': [watch(0, new Error('reset')), check(9)],
  'expire at once': [watch(0, errorLine(410)), check(9), list(9)],
  'are refused': [refusal(403), check(9)],
}))
  test(`watches that ${name} are reported, and wait longer and longer until one lasts`, async () => {
    const failures = Array.from({ length: 7 }, () => failure).flat();
    const { story, waits } = await run(undefined, [list(9), ...failures, watch(9000, errorLine(500))]);
    isAbout(waits, [500, 1000, 2000, 4000, 8000, 10_000, 10_000, 500]);
    assert.ok(story.match(/error/g).length >= 7, story);
  });

test('a wait that the API server asks for is kept, up to five minutes', async () => {
  const { waits } = await run(undefined, [
    refusal(429, '30'),
    refusal(429, '86400'),
    refusal(429, 'soon'),
    list(5),
    watch(0, errorLine(429, { retryAfterSeconds: 20 })),
  ]);
  const asked = [30_000, 300_000, 0, 20_000];
  isAbout(
    waits.map((ms, at) => ms - asked[at]),
    [500, 1000, 2000, 4000],
  );
});

test('the error of a refused call has its Retry-After', async (t) => {
  using server = await new FakeApiServer().listen();
  server.route('GET', '*', (_, response) => {
    response.setHeader('retry-after', '30');
    return [429, {}];
  });
  const api = new ApiClient({ namespace: null, load: server.load, callTimeoutMs: 60_000 });
  t.after(() => api.close());
  await assert.rejects(api.send('list', '/api/v1/pods', null, t.signal), { retryAfterMs: 30_000 });
});
