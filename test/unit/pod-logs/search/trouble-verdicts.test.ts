// How the list turns the watcher's records into rows. test/unit/pod-logs/watcher has the rules that decide those records.
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Census } from '../../../../src/pod-logs/search/trouble/census.ts';
import { TroubleSearch } from '../../../../src/pod-logs/search/trouble/collector.ts';
import { CutShort, Scans } from '../../../../src/pod-logs/search/trouble/scans.ts';
import { Workloads } from '../../../../src/pod-logs/search/trouble/workloads.ts';
import { linesOf, type PodStory } from '../../../support/pod-story.ts';
import {
  access,
  ageOf,
  app,
  HOUR,
  loggerWith,
  MINUTE,
  rowOf,
  rowsOf,
  troubleOf,
} from '../../../support/trouble.ts';

const PULL = 'Failed: Failed to pull image "shop:9": not found';
const REFUSED = 'ERROR dial db:5432: connection refused';
const running = (name = 'app', options = {}) => app(name, options).writes(2 * HOUR, 'listening');
const old = () => running('app', { hasOldWatcher: true });
const statesOf = async (stories: PodStory | PodStory[], options = {}) =>
  (await rowsOf(stories, options)).map(({ kind, urgency, ended }) => `${kind} ${ended ? 'ended' : urgency}`);

describe('a stuck pod', () => {
  const waiting = (from: number) =>
    app()
      .waits(from)
      .event(from - 1, 'warn', PULL)
      .event(from - 9, 'warn', 'BackOff: Back-off pulling image');

  it('has the warning that names its cause as its example, and an exact start', async () => {
    const row = await rowOf(waiting(3 * HOUR));
    assert.deepEqual(
      [row.problem, row.urgency, row.cause, ageOf(row.since)],
      ['cannot start', 'critical', PULL, 3 * HOUR],
    );
    assert.match(row.example.line, /Failed to pull image/);
  });

  it("has the record's message if no Event is left, and another warning as its example", async () => {
    const row = await rowOf(running().unscheduled(30 * HOUR));
    assert.deepEqual([ageOf(row.since), row.orEarlier, row.example], [30 * HOUR, false, undefined]);
    assert.match(row.cause, /Insufficient cpu/);
    const repeated = await rowOf(app().waits(99).event(90, 'warn', 'Failed: Error: ImagePullBackOff'));
    assert.match(repeated.example.line, /Error: ImagePullBackOff/);
  });

  it('has its probe as the cause, or else its own lines', async () => {
    const unready = () => app().writes(400, 'waiting for db').unready(300);
    assert.equal(
      (await rowOf(unready())).cause,
      'Container app is not ready\nIts last lines: waiting for db',
    );
    const probe = 'Unhealthy: Readiness probe failed: 503';
    assert.equal((await rowOf(unready().event(290, 'warn', probe))).cause, probe);
  });

  it('leaves the list when it recovers, unless it has raised an alert', async () => {
    assert.deepEqual(await statesOf(waiting(200).stops(20)), []);
    assert.deepEqual(await statesOf(waiting(900).stops(20)), ['kubernetes ended']);
    assert.deepEqual(await statesOf(waiting(900).stops(20), { seconds: 10 }), []);
  });

  it('does not hide an earlier crash once it has recovered', async () => {
    assert.deepEqual(await statesOf(app().exits(1800, 1).unready(900).ready(800)), ['crash ended']);
  });

  it('has ended 15 minutes after its last record', async () => {
    const recordedUntil = (ago: number) => waiting(ago + 310).watchedUntil(ago);
    assert.deepEqual(await statesOf(recordedUntil(14 * MINUTE)), ['kubernetes critical']);
    assert.deepEqual(await statesOf(recordedUntil(15 * MINUTE)), ['kubernetes ended']);
  });
});

describe('a provisional record', () => {
  /** A new watcher sees a pod that has been unready only since its latest relapse. */
  const relapsing = () =>
    running()
      .every(120, HOUR, 120, (ago, story) => story.unready(ago).ready(ago - 100))
      .unready(120)
      .watcherRestarts(100);
  const newestOf = (story: PodStory) => JSON.parse(linesOf([story]).at(-1).text);

  it('yields to a more urgent record that still holds', async () => {
    assert.partialDeepStrictEqual(newestOf(relapsing()), { pod_state: 'provisional', urgency: 'none' });
    const row = await rowOf(relapsing());
    assert.deepEqual([row.urgency, ageOf(row.since)], ['critical', HOUR]);
  });

  const after = (before: PodStory) => [before, running().watcherRestarts(100).unready(90)];
  for (const [name, before] of Object.entries({
    'has expired': running()
      .unready(HOUR)
      .watchedUntil(16 * MINUTE),
    'is over': running().unready(HOUR).stops(200),
    'is no more urgent': running().unready(200).watchedUntil(110),
  }))
    it(`gives the row if the other record ${name}`, async () => {
      const row = await rowOf(after(before));
      assert.deepEqual([row.urgency, row.ended, ageOf(row.since)], ['none', undefined, 90]);
    });

  it("ends with the new watcher's next record", async () => {
    const stories = after(running().unready(HOUR).watchedUntil(110));
    assert.deepEqual(await statesOf(stories), ['kubernetes critical']);
    stories[1].stops(20);
    assert.deepEqual(await statesOf(stories), ['kubernetes ended']);
  });
});

describe('state machines that share a row', () => {
  const down = () => running().unscheduled(HOUR);

  for (const kind of ['Job', 'CronJob', 'StatefulSet'])
    it(`do not end each other's problems: a Deployment and a ${kind}`, async () => {
      const other = () => app('app', { kind }).unscheduled(100);
      for (const story of [other(), other().isDeleted(5)])
        assert.deepEqual(await statesOf([down(), story]), ['kubernetes critical']);
      assert.deepEqual(await statesOf([down().stops(5), other()]), ['kubernetes none']);
      assert.deepEqual(await statesOf([down().stops(9), other().isDeleted(5)]), ['kubernetes ended']);
    });
});

describe('a filter by pod', () => {
  const query = 'pod:=app-5f6d7c0-x7k2p';

  it("shows the workload's problem, even if the record blames another pod", async () => {
    const story = running().ready(HOUR).starts(1000).crashLoops(999, 0, 'ERROR no config');
    const row = await rowOf(story, { query });
    assert.deepEqual([row.urgency, row.cause], ['warning', 'ERROR no config']);
    assert.deepEqual(await statesOf(story.stops(5), { query }), ['crash ended']);
  });

  it('does not keep a problem whose end names another pod', async () => {
    const story = running().wants(HOUR, 1).unready(HOUR).stops(200).starts(200).unready(200).ready(150);
    assert.deepEqual(await statesOf(story.stops(20).wants(20, 0), { query }), ['kubernetes ended']);
  });

  it('shows no other workload', async () => {
    assert.deepEqual(await statesOf([running(), running('other').unready(HOUR)], { query }), []);
  });
});

describe('the records of 0.12.0', () => {
  it('list a workload that is down, for 65 minutes', async () => {
    const row = await rowOf(old().isDown(HOUR, 2 * HOUR));
    assert.deepEqual(
      [row.problem, row.urgency, ageOf(row.since)],
      ['has no ready pod', 'critical', 2 * HOUR],
    );
    for (const story of [
      old().isDown(66 * MINUTE),
      old().isDown(HOUR).isUp(9),
      old().isDown(HOUR).isUp(1800),
    ])
      assert.deepEqual(await statesOf(story), []);
  });

  it("list no pod, and a pod's record ends nothing", async () => {
    for (const state of ['unscheduled', 'waiting', 'restarting', 'unready', 'ready', 'finished', 'deleted']) {
      assert.deepEqual(await statesOf(old().is(60, state)), []);
      assert.deepEqual(await statesOf(old().isDown(600).is(60, state)), ['kubernetes critical']);
    }
  });

  it('stay replaced after the newer record has expired', async () => {
    const upgraded = (kind: string) => [old().isDown(HOUR), app('app', { kind }).unready(1800).stops(1700)];
    assert.deepEqual(await statesOf(upgraded('Deployment')), []);
    assert.deepEqual(await statesOf(upgraded('StatefulSet')), ['kubernetes critical']);
  });
});

describe('a verdict and failures in the lines', () => {
  const short = () =>
    app()
      .ready(2 * HOUR)
      .starts(HOUR)
      .waits(HOUR)
      .pod(0, 0);
  const CASES: Record<string, [PodStory, state: string]> = {
    'critical requests beat a warning': [short().every(5, 600, 0, access(503)), 'requests critical'],
    'critical requests beat a crash': [app().every(5, 600, 0, access(503)).exits(60, 1), 'requests critical'],
    'fewer failed requests do not beat a warning': [
      short().every(2, 600, 0, access(200)).every(5, 600, 0, access(503)),
      'kubernetes warning',
    ],
    'critical requests do not beat an outage': [
      app().every(5, 600, 0, access(503)).unready(600),
      'kubernetes critical',
    ],
    "a crash loop's errors wait for the loop": [
      app().crashLoops(200, 0, REFUSED, REFUSED, REFUSED).every(10, 40, 0, REFUSED),
      'crash none',
    ],
    'errors that began before a crash keep their warning': [
      app().every(5, 240, 0, REFUSED).exits(60, 1),
      'errors warning',
    ],
    'errors beat a pod that may heal': [app().every(5, 200, 0, REFUSED).unready(200), 'errors warning'],
  };
  for (const [name, [story, state]] of Object.entries(CASES))
    it(name, async () => assert.deepEqual(await statesOf(story), [state]));
});

describe('a list that is cut short', () => {
  const stories = [
    app('cart').crashLoops(900, 0, 'ERROR no table'),
    app('mail').crashLoops(800, 0, 'ERROR no key'),
    running('web').unscheduled(700),
  ];
  const VERDICTS = [
    ['cart', 'critical', '7× exited with code 1', 900, undefined, 'Container app exited with code 1'],
    ['mail', 'critical', '7× exited with code 1', 800, undefined, 'Container app exited with code 1'],
    [
      'web',
      'critical',
      'cannot be scheduled',
      700,
      undefined,
      '0/3 nodes are available: 3 Insufficient cpu.',
    ],
  ];
  const factsOf = ({ trouble }) =>
    trouble.map((row) => [row.workload, row.urgency, row.problem, ageOf(row.since), row.partial, row.cause]);
  function timingOut(t, method: 'count' | 'newest', isSlow = (_wanted) => true): void {
    const original = Scans.prototype[method];
    t.mock.method(Scans.prototype, method, async function* (...all) {
      if (isSlow(all.find((one) => one.period))) throw new CutShort('time ran out');
      return yield* original.apply(this, all);
    });
  }

  it('has every verdict, with its exact count and its message', async (t) => {
    using logger = loggerWith(stories);
    for (const method of ['count', 'newest'] as const) timingOut(t, method);
    const found = await troubleOf(logger);
    assert.deepEqual([factsOf(found), found.title], [VERDICTS, 'At least 3 workloads in trouble']);
  });

  it('has every verdict if it ends during the census', async (t) => {
    using logger = loggerWith(stories);
    const { next } = TroubleSearch.prototype;
    let search: TroubleSearch;
    t.mock.method(TroubleSearch.prototype, 'next', function (isOver) {
      search = this;
      return next.call(this, isOver);
    });
    const { countLevels } = Census.prototype;
    let early: { trouble: unknown[] };
    t.mock.method(Census.prototype, 'countLevels', function () {
      early = search.aggregation();
      return countLevels.call(this);
    });
    await troubleOf(logger);
    assert.deepEqual(factsOf(early), VERDICTS);
  });

  it('has every verdict if healthy workloads fill its memory', async (t) => {
    const healthy = Array.from({ length: 20 }, (_, at) => app(`app-${at}`).writes(1, 'ERROR once'));
    using logger = loggerWith([...stories, ...healthy]);
    const { reserve } = Workloads.prototype;
    t.mock.method(Workloads.prototype, 'reserve', function (bytes) {
      return reserve.call(this, this.sizeBytes > 12_000 ? Number.POSITIVE_INFINITY : bytes);
    });
    const { trouble, checked } = await troubleOf(logger);
    assert.match(checked, /too many workloads/);
    assert.deepEqual(
      trouble.map(({ workload, partial }) => [workload, partial]),
      VERDICTS.map(([name]) => [name, undefined]),
    );
  });

  it('loses only the better cause of a crash whose lines are slow to read', async (t) => {
    using logger = loggerWith([...stories, app('flood').every(5, 600, 0, REFUSED)]);
    assert.doesNotMatch((await troubleOf(logger)).checked, /Some causes/);
    timingOut(t, 'newest', ({ workload, query }) => workload.name === 'cart' && query.startsWith('NOT'));
    const { trouble, complete, checked } = await troubleOf(logger);
    assert.deepEqual(
      trouble.map(({ cause }) => cause),
      [VERDICTS[0][5], 'ERROR no key', VERDICTS[2][5], REFUSED],
    );
    assert.equal(complete, true);
    assert.match(checked, /Some causes are only the message from Kubernetes/);
  });
});
