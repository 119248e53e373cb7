// The trouble list while collectors are silent, with what the leader has heard of them. Times are in seconds before the end of the stories.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Collectors } from '../../../../src/logger/health/collectors.ts';
import { app, END_MS, HOUR, loggerWith } from '../../../support/trouble.ts';

/** The collector falls silent at this age. */
const CUT = 2 * HOUR;
const START = CUT + HOUR;
const REFUSED = 'ERROR connect to db:5432 failed: connection refused';
const msOf = (ago: number): number => END_MS - 1000 * ago;
const range = (from: number, to: number, step = 1): number[] =>
  Array.from({ length: Math.ceil((from - to) / step) }, (_, at) => from - at * step);

const logging = (name: string, node: string, to: number) =>
  app(name, { node }).every(15, START, to, 'INFO ok');
const failing = (name: string, node: string, to: number) =>
  logging(name, node, to).every(3, CUT + 400, to, REFUSED);
const crashing = (name: string, node: string, to: number) =>
  app(name, { node })
    .crashLoops(CUT + 1000, to, 'ERROR no config')
    .watchedUntil(to);

const isOver = ({ text }) => text.includes('"over"');

interface World {
  /** The senders that fall silent, and the age at which they are back. */
  silent: string[];
  back?: number;
  remote?: string;
  /** The age of the leadership. */
  leads?: number;
  nodes?: (ago: number) => string[];
}

/** Returns the list at an age. The ages must descend. Collectors that work send every five seconds. */
async function listsOf(
  t,
  stories,
  { silent, back = -1, remote, leads = CUT + 600, nodes = () => ['a', 'b'] }: World,
) {
  const logger = loggerWith(stories);
  t.after(() => logger[Symbol.dispose]());
  await logger.index();
  let ago = leads;
  const collectors = new Collectors({
    epoch: () => 1,
    clusters: () => [remote ?? null],
    localNodes: () => (remote ? [] : nodes(ago)),
    dateMs: () => msOf(ago),
  });
  const sampleOf = (name: string) => {
    if (name === 'watcher') return remote ? { remoteNodes: nodes(ago) } : { watcher: 'heartbeat' };
    return remote ? { remoteNode: name } : { node: name };
  };
  return async (at: number, query = '') => {
    for (; ago > at; ago -= 1) {
      if (ago % 5 !== 0) continue;
      collectors.refresh();
      for (const name of ['watcher', ...nodes(ago)])
        if (ago >= CUT || ago <= back || !silent.includes(name))
          collectors.hear({ cluster: remote, ...sampleOf(name) });
    }
    const topicIds = logger.scope.topics.map(({ topicId }) => topicId);
    const unheard = collectors.unheard().map((one) => ({ ...one, topicIds }));
    const period = { sinceMs: msOf(at + HOUR), untilMs: msOf(at) };
    const output = { kind: 'trouble', limit: 100, period, timeoutMs: 600_000, unheard };
    const list = await logger.search({ query, isBackward: true, output });
    const ongoing = list.trouble.filter(({ ended }) => ended === undefined);
    const rows = ongoing.map(({ workload, kind, urgency }) => `${workload} ${kind} ${urgency}`).sort();
    return { ...list, ongoing, rows };
  };
}

test('the rows of a silent cluster stay as they were, second by second, and end once after it is back', async (t) => {
  const back = CUT - 1800;
  const stories = [failing('cart', 'a', CUT), crashing('mail', 'b', CUT), logging('web', 'b', CUT)];
  // This is the watcher's first record after the silence.
  stories[1].lines.push(crashing('mail', 'b', CUT).stops(back).watchedUntil(0).records.findLast(isOver));
  for (const story of [stories[0], stories[2]]) story.every(15, back, back - 300, 'INFO ok');
  const listAt = await listsOf(t, stories, { silent: ['a', 'b', 'watcher'], back, remote: 'eu' });
  for (const ago of [
    ...range(CUT, CUT - 36, 9),
    ...range(CUT - 36, CUT - 94),
    ...range(CUT - 94, back, 397),
  ]) {
    const { rows, ongoing, checked, complete } = await listAt(ago);
    assert.deepEqual(
      [rows, complete],
      [['cart errors warning', 'mail crash critical'], true],
      `${CUT - ago} s`,
    );
    const isKnown = CUT - ago > 90;
    for (const { silentSince } of ongoing) assert.equal(silentSince, isKnown ? msOf(CUT) : undefined);
    assert.equal(checked.includes('Nothing arrives from the cluster eu,'), isKnown);
  }
  let former = (await listAt(back)).rows;
  for (const ago of [...range(back, back - 116, 9), ...range(back - 116, back - 126)]) {
    const { rows } = await listAt(ago);
    for (const row of rows) assert.ok(former.includes(row), `${row} has appeared after ${back - ago} s`);
    former = rows;
  }
  assert.deepEqual(former, []);
});

test('a silent node keeps only its own rows, and its workloads do not look silent', async (t) => {
  const stories = [
    failing('cart', 'a', CUT),
    logging('web', 'a', CUT),
    logging('hung-before', 'a', CUT + 1500),
    failing('healed', 'b', CUT - 30).every(15, CUT - 30, CUT - 1800, 'INFO ok'),
    logging('healed', 'a', CUT),
    logging('hung', 'b', CUT - 200),
  ];
  const nodes = (ago: number) => (ago > CUT - 1500 ? ['a', 'b'] : ['b']);
  const listAt = await listsOf(t, stories, { silent: ['a'], nodes });
  for (const ago of range(CUT - 30, CUT - 100, 7))
    assert.ok((await listAt(ago)).rows.includes('cart errors warning'));
  const { ongoing, checked } = await listAt(CUT - 1200);
  assert.deepEqual(ongoing.map(({ workload, kind, silentSince }) => [workload, kind, silentSince]).sort(), [
    ['cart', 'errors', msOf(CUT)],
    ['hung', 'silence', undefined],
    ['hung-before', 'silence', msOf(CUT)],
  ]);
  assert.match(checked, /Nothing arrives from 1 node of the local cluster,/);
  const other = await listAt(CUT - 1200, 'workload:=hung');
  assert.doesNotMatch(other.checked, /Nothing arrives/, 'a caller learns only of the nodes of its own lines');
  const healthy = await listAt(CUT - 1200, 'workload:=healed');
  assert.equal(healthy.title, 'No known trouble, but lines are missing');
  assert.deepEqual((await listAt(CUT - 1600, 'workload:=cart')).rows, [], 'the node has left');
});

test('the rows of a dead node end when Kubernetes removes its pods', async (t) => {
  const stories = [
    failing('cart', 'a', CUT).stops(CUT - 340),
    crashing('mail', 'a', CUT)
      .stops(CUT - 340)
      .watchedUntil(0),
  ];
  const listAt = await listsOf(t, stories, { silent: ['a'] });
  const { ongoing } = await listAt(CUT - 200);
  assert.deepEqual(
    ongoing.map(({ silentSince }) => silentSince),
    [msOf(CUT), msOf(CUT)],
  );
  assert.deepEqual((await listAt(CUT - 400)).rows, []);
});

test('a silent pod for Events keeps crashes and their urgency, but not the failures that lines show', async (t) => {
  const stories = [
    crashing('mail', 'a', CUT),
    app('slow', { node: 'a' })
      .waits(CUT + 50)
      .watchedUntil(CUT),
    failing('cart', 'a', CUT).every(15, CUT, 0, 'INFO ok'),
  ];
  const listAt = await listsOf(t, stories, { silent: ['watcher'] });
  for (const ago of range(CUT - 120, 0, 1700)) {
    const { rows, checked } = await listAt(ago);
    assert.deepEqual(rows, ['mail crash critical', 'slow kubernetes none']);
    assert.match(checked, /from the Events collector of the local cluster/);
  }
});

for (const remote of [undefined, 'eu'])
  test(`a new leader ends no row of the silent cluster ${remote ?? 'of its own'}`, async (t) => {
    const stories = [failing('cart', 'a', CUT), crashing('mail', 'b', CUT), logging('web', 'b', CUT)];
    const listAt = await listsOf(t, stories, { silent: ['a', 'b', 'watcher'], remote, leads: 1800 });
    for (const ago of range(1799, 1680, 23)) {
      const { rows, complete } = await listAt(ago);
      assert.equal(complete, 1800 - ago > 90);
      assert.deepEqual(rows, complete ? ['cart errors warning', 'mail crash critical'] : []);
    }
  });

test('a new leader does not bring back a failure that was the last output of a quiet node', async (t) => {
  const story = app('cart', { node: 'a' }).every(3, CUT + 400, CUT, REFUSED);
  const listAt = await listsOf(t, [story], { silent: [], leads: 1800 });
  for (const ago of range(1799, 1660, 23)) assert.deepEqual((await listAt(ago)).rows, []);
  assert.equal((await listAt(1660)).complete, true);
});

test('the list of a new leader is complete if the last Event was harmless, but not if it raised an alert', async (t) => {
  const stories = [
    logging('once', 'a', 0)
      .exits(CUT, 1)
      .watchedUntil(CUT - 5),
    crashing('mail', 'a', CUT).every(15, CUT, 0, 'INFO ok'),
  ];
  const listAt = await listsOf(t, stories, { silent: [], leads: 1800 });
  for (const ago of [1799, 1780, 1700]) {
    const { rows, complete } = await listAt(ago, 'workload:=once');
    assert.deepEqual([rows, complete], [[], true]);
    assert.equal((await listAt(ago, 'workload:=mail')).complete, false);
  }
});

test('a new leader that does not hear the pod for Events brings back no Job that failed long ago', async (t) => {
  const failed = (name: string, ago: number) =>
    app(name, { kind: 'Job', node: 'a' })
      .exits(ago + 2, 1)
      .fails(ago + 1)
      .isDeleted(ago)
      .watchedUntil(1800);
  const stories = [failed('old', CUT), failed('recent', 1900), logging('web', 'a', 0)];
  const listAt = await listsOf(t, stories, { silent: ['watcher'], leads: 1800 });
  for (const ago of [1780, 1700, 1500]) {
    const { rows, complete } = await listAt(ago, 'workload:=old');
    assert.deepEqual([rows, complete], [[], true]);
    const recent = await listAt(ago, 'workload:=recent');
    assert.deepEqual(
      recent.ongoing.map(({ urgency }) => urgency),
      ['critical'],
    );
  }
});

test('rows stay while a collector that is back has not sent its backlog', async (t) => {
  const listAt = await listsOf(t, [failing('cart', 'a', CUT - 500)], { silent: ['a'], back: CUT - 1800 });
  assert.deepEqual((await listAt(CUT - 1900)).rows, ['cart errors warning']);
  assert.deepEqual((await listAt(CUT - 1930)).rows, []);
});

test('nothing is expected of a follower, of other shippers, or of a pod for Events without a heartbeat', () => {
  let [epoch, nowMs] = [1, END_MS];
  const parts = { clusters: () => [null, 'eu'], localNodes: () => ['a'], dateMs: () => nowMs };
  const collectors = new Collectors({ ...parts, epoch: () => epoch });
  collectors.refresh();
  for (const sample of [{ cluster: 'eu' }, { watcher: 'events' }, { node: 'a' }]) collectors.hear(sample);
  nowMs += 600_000;
  const local = {
    remote: null,
    isSilent: true,
    collectors: [{ of: { node: 'a' }, state: 'silent', heardMs: END_MS }],
  };
  assert.deepEqual(collectors.unheard(), [local]);
  epoch = null;
  assert.deepEqual(collectors.unheard(), []);
});
