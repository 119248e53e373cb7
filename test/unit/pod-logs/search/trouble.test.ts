// The rules for trouble, one story for each. Every story is searched with and without the index.
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import { Census } from '../../../../src/pod-logs/search/trouble/census.ts';
import { CutShort, Scans } from '../../../../src/pod-logs/search/trouble/scans.ts';
import { Timeline } from '../../../../src/pod-logs/search/trouble/timeline.ts';
import { Workloads } from '../../../../src/pod-logs/search/trouble/workloads.ts';
import { linesOf, type PodStory } from '../../../support/pod-story.ts';
import { SEED } from '../../../support/random.ts';
import {
  access,
  ageOf,
  app,
  END_MS,
  HOUR,
  job,
  loggerWith,
  looping,
  MINUTE,
  rowOf,
  rowsOf,
  troubleOf,
  warning,
} from '../../../support/trouble.ts';

describe('a crash', () => {
  it('has the same row whatever the period is, and only its badge differs', async () => {
    const story = looping(app().starts(4 * HOUR + 2), 4 * HOUR, 0, 'ERROR no table orders_2');
    for (const seconds of [MINUTE, HOUR, 72 * HOUR]) {
      const row = await rowOf(story, { seconds });
      assert.deepEqual(
        [row.problem, row.cause, ageOf(row.since), ageOf(row.rollout), row.ended, row.new, row.query],
        [
          '48× exited with code 1',
          'ERROR no table orders_2',
          4 * HOUR,
          4 * HOUR + 3,
          undefined,
          seconds > HOUR,
          'namespace:="shop" AND workload:="app"',
        ],
      );
    }
    const long = await rowOf(looping(app(), 30 * HOUR, 0, 'bye'));
    assert.deepEqual([ageOf(long.since), long.orEarlier], [30 * HOUR, false]);
    assert.equal((await rowOf(app().every(60, 30 * HOUR, 0, access(502)))).orEarlier, true);
  });

  it('takes no line of the next run or the one before, also if runs have no numbers', async () => {
    const silent = (nextAgo: number) =>
      app().writes(200, 'ERROR old').exits(200, 1).exits(100, 139).writes(nextAgo, 'listening');
    const unnumbered = silent(98.5);
    for (const { resource } of unnumbered.lines) delete resource['k8s.container.restart_count'];
    const replaced = app('db', { kind: 'StatefulSet' }).writes(200, 'ERROR old').starts(101).exits(100, 139);
    for (const story of [silent(99.5), unnumbered, replaced])
      assert.equal((await rowOf(story)).cause, 'It printed nothing before it ended.');
  });

  it('does not say that a run printed nothing while its lines are on their way', async () => {
    assert.equal((await rowOf(looping(app(), 302, 300, 'ERROR why').exits(2, 1))).cause, 'ERROR why');
  });

  const SPRING = '2026-01-31T12:00:00.000Z ERROR 1 --- [main] o.s.b.d.LoggingFailureAnalysisReporter   : \n';
  const exception = [{ exc_type: 'KeyError', exc_value: "'sku'" }];
  const CAUSES: Record<string, [lines: (string | object)[], cause: string]> = {
    'an error without a level': [
      ['starting', 'cp: cannot stat x: No such file', 'INFO cleaning up'],
      'cp: cannot stat x: No such file',
    ],
    'also the last line, if no level tells which one was fatal': [
      ['cache: cannot stat x', 'listening', 'the lease is taken'],
      'cache: cannot stat x\nthe lease is taken',
    ],
    'the last line that no level calls harmless': [
      ['the schema is old', 'INFO closed a', 'INFO closed b', 'INFO closed c'],
      'Its last lines: the schema is old\nINFO closed c',
    ],
    'the warning before an error without a reason': [
      ['WARN mq does not answer', 'INFO waiting', 'FATAL giving up'],
      'FATAL giving up\nWARN mq does not answer',
    ],
    'the members of a structured error': [
      [{ level: 'fatal', msg: 'bad settings', pid: 1, trace_id: 'a1', lacks: ['KEY'] }],
      'bad settings (lacks=KEY)',
    ],
    'the last lines': [
      ['one', 'two', 'three: 0 failed', 'four'],
      'Its last lines: two\nthree: 0 failed\nfour',
    ],
    'a report below its logger': [
      [SPRING, '*****', 'Description:\n', 'Port 80 was taken.'],
      'Description: Port 80 was taken.',
    ],
    'the line below a heading': [
      ['Error while starting', 'The heap is too small'],
      'Error while starting The heap is too small',
    ],
    'the lines of an error after its colon': [
      [{ level: 'error', msg: 'no settings', err: 'bad YAML:\n  line 2: no field prot' }],
      'no settings: bad YAML: line 2: no field prot',
    ],
    'the reason before a bare end': [
      ['ERROR db: refused', 'FATAL exiting'],
      'ERROR db: refused\nFATAL exiting',
    ],
    'an error before a long shutdown': [['ERROR why', ...Array(99).fill('INFO closing')], 'ERROR why'],
    'JSON without a message': [[{ error: 'disk 7 is full' }], '{"error":"disk 7 is full"}'],
    "structlog's exception": [[{ event: 'lost', level: 'error', exception }], "lost: KeyError: 'sku'"],
  };
  for (const [name, [lines, cause]] of Object.entries(CAUSES))
    it(`has as its cause ${name}`, async () => {
      assert.equal(
        (
          await rowOf(
            app()
              .writes(60, ...lines)
              .exits(60, 1),
          )
        ).cause,
        cause,
      );
    });

  it('blames neither an error that the run survived, nor its lines if it was killed', async () => {
    const ran = () => app().writes(HOUR, 'ERROR old').writes(99, 'a', 'b', 'c');
    assert.equal((await rowOf(ran().exits(60, 139))).cause, 'Its last lines: a\nb\nc');
    assert.match((await rowOf(ran().exits(60, 137, 'OOMKilled'))).cause, /^OOMKilled/);
    const probed = ran()
      .event(90, 'warn', 'Unhealthy: Liveness probe failed: timeout')
      .event(90, 'info', 'Killing: Container app failed liveness probe, will be restarted');
    assert.equal((await rowOf(probed.exits(60, 143))).cause, 'Unhealthy: Liveness probe failed: timeout');
  });

  it('has ended once its pod is replaced, and leaves the list with the period', async () => {
    const mended = looping(app(), HOUR, 0, 'ERROR why').stops(200).starts(200);
    assert.equal(ageOf((await rowOf(mended)).ended), 300);
    assert.deepEqual(await rowsOf(mended, { seconds: 100 }), []);
  });

  it('of a Job stays until a run succeeds', async () => {
    const failed = job()
      .writes(7 * HOUR, 'ERROR why')
      .exits(7 * HOUR, 1)
      .fails(7 * HOUR - 1);
    assert.equal((await rowOf(failed)).ended, undefined);
    assert.equal(ageOf((await rowOf(failed.starts(HOUR).completes(HOUR - 9))).ended), HOUR - 10);
    assert.deepEqual(await rowsOf(failed, { seconds: HOUR / 2 }), []);
  });
});

describe('a workload that does not crash', () => {
  const PULL = 'Failed: Failed to pull image "shop:1.2.3": not found';
  const BROKEN: Record<string, [PodStory, problem: RegExp, cause: RegExp, since: number]> = {
    'answers only 502 since hours': [
      app().every(60, 5 * HOUR, 0, access(502)),
      /^300× 5xx, 100%/,
      /GET \/cart.* 502/,
      5 * HOUR,
    ],
    'says once why it answers 503': [
      app()
        .every(20, HOUR, 1800, access(200))
        .writes(1801, 'ERROR pool closed')
        .every(20, 1800, 0, access(503)),
      /^90× 5xx/,
      /pool closed/,
      1800,
    ],
    'has begun to fail a tenth of its requests': [
      app().every(4, 1800, 0, access(200)).every(40, 600, 0, access(500)),
      /^15× 5xx/,
      / 500 /,
      600,
    ],
    'floods errors since hours': [
      app().every(20, 2 * HOUR, 0, (ago, story) => story.writes(ago, `ERROR lost order ${ago}`)),
      /^360 errors/,
      /^ERROR lost order 20$/,
      2 * HOUR,
    ],
    'had many errors, and now has nothing else': [
      app()
        .every(10, 1800, 600, 'INFO done')
        .every(30, 1800, 720, 'ERROR conflict')
        .every(10, 600, 0, 'ERROR why'),
      /^\d+ errors/,
      /^ERROR why$/,
      600,
    ],
    'fails without a level': [
      app().every(30, 2 * HOUR, 0, 'dial tcp: connection refused'),
      /^240 failures/,
      /refused/,
      2 * HOUR,
    ],
    'has 5xx in an unknown format': [
      app().every(10, 600, 0, 'GET /cart 503 1.2 ms - 19'),
      /^60 failures/,
      /503/,
      600,
    ],
    'has been silent for hours': [
      app().every(30, 7 * HOUR, 5 * HOUR, 'took 1'),
      /^silent, after 2 lines/,
      /took 1/,
      5 * HOUR + 30,
    ],
    'hangs after a rollout': [
      app()
        .every(30, 2 * HOUR, HOUR, 'took 1')
        .stops(HOUR)
        .starts(HOUR),
      /^silent/,
      /took 1/,
      HOUR + 30,
    ],
    'lacks its image': [
      app()
        .waits(4 * HOUR)
        .event(4 * HOUR, 'warn', PULL)
        .every(300, 4 * HOUR, 0, warning('Failed: Error: ImagePullBackOff')),
      /^cannot start/,
      /"shop:1\.2\.3": not found/,
      4 * HOUR,
    ],
    'finds no node': [
      app().unscheduled(1200).event(1200, 'warn', 'FailedScheduling: 0/3 nodes', 'pod'),
      /^cannot be scheduled/,
      /0\/3/,
      1200,
    ],
    'stays unready': [
      app().unready(HOUR).every(300, HOUR, 0, warning('Unhealthy: Readiness probe failed: 503')),
      /^is not ready/,
      /503/,
      HOUR,
    ],
    'ends with 0 again and again': [
      app().every(300, HOUR, 0, (ago, story) =>
        story
          .writes(ago + 1, 'usage: app')
          .exits(ago, 0)
          .event(ago, 'warn', 'BackOff: Back-off restarting'),
      ),
      /^keeps restarting/,
      /: usage: app$/,
      HOUR,
    ],
  };
  for (const [name, [story, problem, cause, since]] of Object.entries(BROKEN))
    it(`is listed if it ${name}`, async () => {
      const row = await rowOf(story);
      assert.match(row.problem, problem);
      assert.match(row.cause, cause);
      assert.deepEqual([ageOf(row.since), row.ended], [since, undefined]);
    });

  const steady = (name?: string) => app(name).every(30, 2 * HOUR, HOUR, 'took 1');
  const HEALTHY: Record<string, PodStory | PodStory[]> = {
    'has an error every 140 minutes': app().every(140 * MINUTE, 1410 * MINUTE, 0, 'ERROR sync failed'),
    'has its usual share of errors and 5xx': app()
      .every(6, HOUR, 0, access(200))
      .every(120, HOUR, 0, access(500))
      .every(120, HOUR, 0, 'ERROR failed'),
    "writes only its users' mistakes": app().every(60, 2 * HOUR, 0, 'level=error msg="card declined"'),
    'counts no failures': app().every(20, HOUR, 0, 'synced 500 rows, 0 failed, timeout=5s'),
    'writes fatal lines as it shuts down': app()
      .stops(61)
      .writes(60, ...Array(50).fill('FATAL terminating connection'))
      .starts(55),
    'was unready at its start': app()
      .starts(100)
      .unready(101)
      .every(10, 100, 40, warning('Unhealthy: Readiness probe failed'))
      .ready(40),
    'has got its node': app()
      .starts(200)
      .unscheduled(201)
      .event(200, 'warn', 'FailedScheduling: 0/3', 'pod')
      .ready(100)
      .event(100, 'info', 'Scheduled: done', 'pod'),
    'has lost its pod with the wrong image': app().waits(200).event(200, 'warn', PULL).stops(100),
    'was scaled to zero': steady().stops(HOUR),
    'said that it shuts down': steady().writes(HOUR, 'shutting down'),
    'went with its namespace': [steady('one'), steady('two')],
    'is a Job that has finished': job().every(30, 2 * HOUR, HOUR, 'took 1'),
    'writes only at its start': app().every(1, HOUR, HOUR - 99, 'loading'),
    'wrote in bursts until hours ago': app().every(600, 3 * HOUR, 2 * HOUR, (ago, story) =>
      story.every(1, ago, ago - 20, 'found a disk'),
    ),
    'works once an hour': app().every(HOUR, 9.9 * HOUR, 0, (ago, story) =>
      story.every(1, ago, ago - 20, 'took 1'),
    ),
  };
  for (const [name, stories] of Object.entries(HEALTHY))
    it(`is not listed if it ${name}`, async () => assert.deepEqual(await rowsOf(stories), []));
});

describe('the list', () => {
  const stories = [
    app('a-ended').writes(1800, 'ERROR why').exits(1800, 1),
    app('b-silent').every(30, 2 * HOUR, HOUR, 'took 1'),
    app('c-errors').exits(1800, 1).every(10, 600, 0, 'ERROR why'),
    app('d-requests').every(10, 600, 0, access(502)).every(10, 600, 0, 'ERROR why'),
    app('e-crash').crashLoops(600, 0, 'ERROR why'),
  ];

  it('has one row for each workload, the worst first', async () => {
    const rows = await rowsOf(stories);
    assert.deepEqual(
      rows.map(({ workload, kind }) => `${workload} ${kind}`),
      ['e-crash crash', 'd-requests requests', 'c-errors errors', 'b-silent silence', 'a-ended crash'],
    );
  });

  it('takes a query that selects workloads, and no other', async () => {
    assert.equal((await rowsOf(stories, { query: 'namespace:shop -workload:=e-crash' })).length, 4);
    for (const query of ['level:error', 'why', 'stream:stdout'])
      await assert.rejects(rowsOf(stories, { query }), { code: 'invalid-query' });
  });

  it('keeps what it has found when time runs out, and says so', async (t) => {
    using logger = loggerWith(stories);
    const { newest } = Scans.prototype;
    t.mock.method(Scans.prototype, 'newest', function (limit, wanted) {
      if (wanted.workload.name !== 'e-crash') this.deadlineMs = 0;
      return newest.call(this, limit, wanted);
    });
    const { trouble, checked, title } = await troubleOf(logger);
    assert.deepEqual(
      trouble.map(({ cause }) => cause),
      ['ERROR why', undefined, undefined],
    );
    assert.match(checked, /may be missing: time ran out/);
    assert.equal(title, 'At least 3 workloads in trouble');
    assert.deepEqual(
      trouble.map(({ partial, problem }) => [partial, problem.startsWith('at least ')]),
      [[undefined, false], ...Array(2).fill([true, true])],
    );
  });

  it("marks every row but a verdict's as partial if the counts were cut short, and none in a complete list", async (t) => {
    using logger = loggerWith(stories);
    const whole = (await troubleOf(logger)).trouble;
    assert.ok(whole.every((row) => !('partial' in row) && !row.problem.includes('at least')));
    const { countLevels } = Census.prototype;
    t.mock.method(Census.prototype, 'countLevels', async function* () {
      yield* countLevels.call(this);
      throw new CutShort('time ran out');
    });
    const { trouble } = await troubleOf(logger);
    assert.ok(trouble.length > 3);
    const isCrash = ({ kind }) => kind === 'crash';
    assert.deepEqual(trouble.filter(isCrash), whole.filter(isCrash));
    for (const { workload, partial, problem, count, since, orEarlier } of trouble.filter(
      (one) => !isCrash(one),
    )) {
      const row = whole.find((one) => one.workload === workload);
      assert.deepEqual([partial, count, since, orEarlier], [true, row.count, row.since, row.orEarlier]);
      assert.equal(problem, count === 0 ? row.problem : row.problem.replace(/\d/, 'at least $&'));
    }
  });

  it('reads no line of healthy workloads', async () => {
    using logger = loggerWith([
      app()
        .starts(HOUR - 9)
        .every(2, HOUR, 0, access(200))
        .every(300, HOUR, 0, 'ERROR rare'),
    ]);
    await logger.index();
    const found = await troubleOf(logger);
    assert.deepEqual([found.readBytes, found.events.map(({ kind }) => kind)], [0, ['rollout']]);
    assert.match(
      found.checked,
      /^Checked 1 workload in 1 namespace .*: 1,812 lines and 3 Events from 24 hours\.$/,
    );
  });

  it('is not disturbed by any name or text', async () => {
    const text = fc.string({ unit: fc.constantFrom(...'a"\\* (:\n\0é😀'), minLength: 1 });
    const property = fc.property(text, text, async (name, line) => {
      const rows = await rowsOf(looping(app(name, { namespace: name }), 600, 0, line.repeat(500)));
      assert.deepEqual(
        rows.map(({ workload, cause }) => [workload, cause.length < 500]),
        [[name, true]],
      );
    });
    await fc.assert(property, { numRuns: 15, seed: SEED });
  });

  it('does not call it well when only old lines were checked', async () => {
    using logger = loggerWith([app().writes(2 * HOUR, 'listening')]);
    const whole = await troubleOf(logger, { query: 'namespace:=shop' });
    assert.equal(whole.title, 'No recent lines to check');
  });

  it('gives the same rows once the older lines are only in the bucket', async () => {
    const story = app()
      .every(10, 2 * HOUR, 0, 'INFO served')
      .writes(50, 'ERROR no table')
      .exits(50, 1);
    using logger = loggerWith([story], { sizes: { blockBytes: 20_000, tailBytes: 1 } });
    await logger.index();
    const { trouble, matches } = await troubleOf(logger);
    assert.equal(trouble[0].cause, 'ERROR no table');
    const [partition] = logger.scope.topics[0].partitions;
    partition.bucketBelow = 600;
    await logger.upload();
    await logger.wipe().index();
    assert.partialDeepStrictEqual(await troubleOf(logger), { trouble, matches, complete: true });
  });

  it('does not call it well when only Events have arrived', async () => {
    using logger = loggerWith([app().event(60, 'info', 'Started: Started container app')]);
    assert.equal((await troubleOf(logger)).title, 'No lines to check');
  });

  it("takes no cause from a named cluster's workload of the same name", async () => {
    const other = app('app', { hasOldWatcher: true });
    other.lines.push(...linesOf([app().writes(50, 'ERROR theirs').exits(50, 1)]));
    for (const { resource } of other.lines) resource['k8s.cluster.name'] = 'east';
    const rows = await rowsOf([app().writes(100, 'ERROR ours').exits(100, 1), other]);
    assert.deepEqual(rows.map(({ cause }) => cause).sort(), ['ERROR ours', 'ERROR theirs']);
  });

  it('bounds its memory, and keeps room for suspects', () => {
    const workloads = new Workloads(new Timeline({ sinceMs: 0, untilMs: END_MS }), () => 100_000);
    const identityOf = (at: number) => ({
      cluster: null,
      namespace: 'shop',
      field: 'pod',
      name: `pod-${at}`,
    });
    for (let at = 0; at < 1000; at += 1) workloads.add(identityOf(at), false);
    assert.ok(workloads.hasOverflowed && workloads.all.length < 200);
    assert.ok(workloads.add(identityOf(1000), true));
  });
});
