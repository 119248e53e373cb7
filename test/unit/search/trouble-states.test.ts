// The states that the watcher records decide when the trouble of a pod begins and ends.
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { ageOf, app, HOUR, job, looping, rowOf, rowsOf, warning } from '../../support/trouble.ts';

const PULL = 'Failed: Failed to pull image "shop:9": not found';
const WAITS = 'Container app has not started: ImagePullBackOff: Back-off pulling image "shop:9"';
const PROBE = warning('Unhealthy: Readiness probe failed: 503');
const waiting = (from: number, to = 0) =>
  app()
    .event(from, 'warn', PULL)
    .every(1800, from - 30, to, (ago, story) => story.is(ago, 'waiting', WAITS, from));
const unready = () => app().every(10, 600, 60, PROBE).is(570, 'unready');

describe('a stuck pod', () => {
  it('stays listed after the kubelet has stopped warning', async () => {
    const row = await rowOf(waiting(3 * HOUR));
    assert.deepEqual(
      [row.problem, row.cause, ageOf(row.since), row.ended],
      ['cannot start, 1 warning', PULL, 3 * HOUR, undefined],
    );
    assert.partialDeepStrictEqual(await rowOf(waiting(50 * HOUR)), {
      problem: 'cannot start',
      cause: WAITS,
      orEarlier: true,
    });
    assert.equal((await rowOf(waiting(50 * HOUR))).example, undefined);
  });

  it('has its probe as the cause, or else its own lines', async () => {
    assert.match((await rowOf(unready())).cause, /Readiness probe failed: 503/);
    const init = app().writes(400, 'waiting for db').is(100, 'unready', 'Init container app still runs');
    assert.equal((await rowOf(init)).cause, 'Init container app still runs\nIts last lines: waiting for db');
    const killed = app()
      .event(91, 'warn', 'Unhealthy: Liveness probe failed')
      .event(90, 'info', 'Killing: Container app failed liveness probe, will be restarted')
      .is(60, 'restarting', 'Container app waits for its restart');
    assert.equal((await rowOf(killed)).cause, 'Unhealthy: Liveness probe failed');
    assert.equal(ageOf((await rowOf(killed.is(5, 'deleted'))).ended), 90);
  });

  it('leaves the list when it recovers or is deleted, but not when another pod does', async () => {
    for (const state of ['ready', 'deleted']) {
      assert.deepEqual(await rowsOf(unready().is(20, state)), []);
      assert.deepEqual(await rowsOf(waiting(200).is(20, state), { query: 'container:=app' }), []);
      assert.equal(
        (
          await rowOf(
            waiting(3 * HOUR)
              .starts(99)
              .is(20, state),
          )
        ).cause,
        PULL,
      );
    }
  });

  it('leaves the list if no watcher repeats its state', async () => {
    assert.deepEqual(await rowsOf(waiting(5 * HOUR, 2 * HOUR)), []);
  });

  it('is guessed from warnings only if their watcher records no states', async () => {
    const story = app().every(60, 600, 0, PROBE);
    assert.match((await rowOf(story)).problem, /^fails its probe/);
    for (const { resource } of story.lines) resource['dlog.pod_states'] = '';
    assert.deepEqual(await rowsOf(story), []);
  });
});

describe('a workload that is down', () => {
  it('has the reason of its stuck pod, and the start of the outage', async () => {
    const row = await rowOf(waiting(200).isDown(60, 900));
    assert.deepEqual(
      [row.problem, row.cause, ageOf(row.since), row.urgency],
      ['cannot start, 1 warning, and has no ready pod', PULL, 900, 'critical'],
    );
  });

  it('leaves the list when it is up, when a pod has recovered, or if no watcher repeats its state', async () => {
    for (const story of [app().isDown(600).isUp(9), app().isDown(600).is(9, 'ready'), app().isDown(2 * HOUR)])
      assert.deepEqual(await rowsOf(story), []);
  });
});

describe('a crash', () => {
  it('has ended when its pod recovers or is deleted', async () => {
    for (const state of ['ready', 'deleted'])
      assert.equal(ageOf((await rowOf(looping(app(), HOUR, 0, 'ERROR why').is(10, state))).ended), 300);
  });

  it('goes on if the pod is ready between all its crashes', async () => {
    const story = app().every(300, HOUR, 0, (ago, one) =>
      one.exits(ago, 137, 'OOMKilled').is(ago - 40, 'ready'),
    );
    assert.equal((await rowOf(story)).ended, undefined);
  });

  const LIMIT = 'BackoffLimitExceeded: Job has reached the specified backoff limit';
  const failed = (story) => story.exits(1000, 1).event(999, 'warn', LIMIT, 'workload');

  it('of a Job has ended with the Job, but not when the Job deletes its pod', async () => {
    const once = () => failed(app('once', { kind: 'Job' }));
    assert.equal(ageOf((await rowOf(once().is(10, 'deleted'))).ended), 1000);
    assert.equal((await rowOf(once().stops(999).is(995, 'deleted'))).ended, undefined);
  });

  it('of a Job that is suspended before its retry is no failure', async () => {
    const once = () => app('once', { kind: 'Job' }).exits(1000, 1);
    const suspended = once().event(995, 'info', 'Suspended: Job suspended', 'workload');
    assert.deepEqual([(await rowOf(once())).urgency, (await rowOf(suspended)).urgency], ['critical', 'none']);
  });

  it('of a CronJob has ended when its pod is deleted and its next Job is overdue', async () => {
    const creates = (ago, story) =>
      story.event(ago, 'info', 'SuccessfulCreate: Created job job-1', 'workload');
    const each = (seconds: number) =>
      failed(job().every(seconds, 1010 + seconds, 1009, creates)).is(980, 'deleted');
    assert.equal(ageOf((await rowOf(each(60))).ended), 1000);
    assert.equal((await rowOf(each(HOUR))).ended, undefined);
  });
});
