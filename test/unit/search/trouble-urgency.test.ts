// Which problems deserve an alert, and which exits belong to one problem.
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { TROUBLE_PARAMETERS } from '../../../src/contract/trouble.ts';
import type { PodStory } from '../../support/pod-story.ts';
import {
  access,
  ageOf,
  app,
  END_MS,
  HOUR,
  job,
  looping,
  MINUTE,
  rowOf,
  rowsOf,
  warning,
} from '../../support/trouble.ts';

const LIMIT = 'BackoffLimitExceeded: Job has reached the specified backoff limit';
const BACK_OFF = 'BackOff: Back-off restarting failed container app';
const CREATING = 'Container app has not started: ContainerCreating';
const RESTARTING = 'Container app waits for its restart';
const QUOTA = 'FailedCreate: exceeded quota';
const EVICTED = 'Evicted: The node was low on resource: memory';
const KILLED = 'Killing: Container app failed liveness probe, will be restarted';

const once = () => app('job', { kind: 'Job' });
const attempt = (story: PodStory, ago: number) => story.starts(ago + 5).exits(ago, 1);
const fails = (story: PodStory, ...ages: number[]) =>
  ages.reduce((all, ago) => attempt(all, ago).event(ago - 2, 'warn', LIMIT, 'workload'), story);
const leaks = (minutes: number, from: number) =>
  app().every(minutes * MINUTE, from, 0, (ago, story) =>
    story.exits(ago, 137, 'OOMKilled').is(ago - 40, 'ready'),
  );
/** Another pod, without a rollout. */
const replica = (story: PodStory, name: string): PodStory => {
  for (const { resource } of story.lines)
    for (const field of ['k8s.pod.name', 'k8s.pod.uid']) if (resource[field]) resource[field] += name;
  return story;
};
const together = (first: PodStory, ...others: PodStory[]): PodStory => {
  first.lines.push(...others.flatMap((story, at) => replica(story, `${at}`).lines));
  return first;
};
const bare = (story: PodStory, hasOwner = false): PodStory => {
  for (const { resource } of story.lines) {
    delete resource['k8s.deployment.name'];
    Object.assign(resource, { 'k8s.pod.name': 'shell' }, hasOwner || { 'k8s.pod.label.dlog:ownerless': '' });
  }
  return story;
};
/** Searches leave out pod states, and the query of each row must find a line. */
function withLine(story: PodStory): PodStory {
  const { 'k8s.pod.label.dlog:state': _, ...resource } = story.lines[0].resource;
  story.lines.push({ ...story.lines[0], resource, stream: 'stdout', text: 'listening' });
  return story;
}
const killed = (...ages: number[]) =>
  ages.reduce(
    (story, ago) =>
      story.event(ago + 1, 'warn', 'Unhealthy: Liveness probe failed').event(ago, 'info', KILLED),
    app(),
  );

/** Unready for 80 s from each of these ages, with the lines that the watcher has written by now. */
function flaps(...ages: number[]): PodStory {
  const story = app();
  for (const ago of ages) {
    story.is(ago - 30, 'unready', 'Container app is not ready');
    if (ago > 110) story.is(ago - 110, 'ready');
  }
  return story;
}
/** Each pod is stuck from one of these ages, and is replaced after `seconds`. */
function replacedWhileStuck(story: () => PodStory, seconds: number, ...ages: number[]): PodStory {
  const pods = ages.map((ago) => {
    const pod = ago > 30 ? story().is(ago - 30, 'unscheduled') : story();
    return ago > seconds ? pod.is(ago - seconds, 'deleted') : pod;
  });
  return together(pods[0], ...pods.slice(1));
}
const evicted = (...ages: number[]) => ages.map((ago) => app().event(ago, 'warn', EVICTED, 'pod'));
const deletesJob = (story: PodStory, ago: number, scheduled: number) => {
  const minute = Math.floor((END_MS / 1000 - scheduled) / MINUTE);
  return story.event(ago, 'info', `SuccessfulDelete: Deleted job ${story.name}-${minute}`, 'workload');
};
/** Each of these Jobs crashes twice, and is replaced after five minutes. The first attempt of the present one has failed too. */
function replaced(story: PodStory, ...ages: number[]): PodStory {
  for (const ago of ages)
    deletesJob(attempt(attempt(story, ago - 20), ago - 60).is(ago - 301, 'deleted'), ago - 300, ago);
  return attempt(story, 25);
}

const STORIES: Record<string, Record<string, PodStory>> = {
  none: {
    'waits 90 s for a node': app().is(60, 'unscheduled'),
    'waits 90 s for a node, without pod states': app().event(
      90,
      'warn',
      'FailedScheduling: 0/6 nodes',
      'pod',
    ),
    'waits for a node again': app()
      .event(900, 'warn', 'FailedScheduling: 0/6 nodes', 'pod')
      .event(800, 'info', 'Scheduled: done', 'pod')
      .event(90, 'warn', 'FailedScheduling: 0/6 nodes', 'pod'),
    'is a CronJob whose every run waits for a node': together(
      job().is(30, 'unscheduled'),
      job().is(390, 'unscheduled').event(330, 'info', 'Started: Started container app').is(300, 'finished'),
    ),
    'lacks its image for a minute': app().is(30, 'waiting', 'Container app has not started: ErrImagePull'),
    'lacks a Secret for 70 s': app()
      .event(70, 'warn', 'FailedMount: secret "db" not found', 'pod')
      .is(40, 'waiting', CREATING),
    'has waited five minutes, and may have recovered unrecorded': app().is(285, 'unscheduled'),
    'waits two minutes for its quota': app().every(20, 120, 0, warning(QUOTA, 'workload')),
    'could not create a pod once, ten minutes ago': app().event(600, 'warn', QUOTA, 'workload'),
    'had one pod evicted, ten minutes ago': together(...evicted(600)),
    'had three pods evicted together': together(...evicted(600, 590, 580)),
    'has a stuck pod, long after another was deleted': replacedWhileStuck(app, 400, 2000, 60),
    'has a stuck pod after three that were deleted together': replacedWhileStuck(app, 99, 900, 890, 880, 60),
    'has a pod waiting after each drain': together(
      app().is(30, 'unscheduled'),
      ...[130, 230, 330, 430].map((ago) =>
        app()
          .is(ago, 'unscheduled')
          .is(ago - 90, 'ready'),
      ),
    ),
    'was down, and has a new pod that waits': app().isDown(900).isUp(600).is(30, 'unscheduled'),
    'waits for its volume': app()
      .event(99, 'warn', 'FailedAttachVolume: Multi-Attach error', 'pod')
      .is(70, 'waiting', CREATING),
    'waits for the network of a new node': app().every(2, 70, 0, warning('NetworkNotReady: no CNI', 'pod')),
    'is on a node that reboots': app().is(280, 'unready', 'The pod is not ready: node a does not report'),
    'is unready for a minute': app().is(30, 'unready', 'Container app is not ready'),
    'is unready for the second time': flaps(160, 40),
    'is unready again, long after it has stopped flapping': flaps(3 * HOUR, 3 * HOUR - 120, 40),
    'has replicas that are each unready once': together(flaps(40), flaps(160), flaps(280)),
    'is a CronJob that succeeded after its Jobs were replaced': attempt(
      replaced(job(), 1500, 1200, 900).completes(20),
      9,
    ),
    'is a CronJob that deletes an old Job while it retries': deletesJob(
      attempt(job().completes(300), 25),
      9,
      900,
    ),
    'is a CronJob that replaces Jobs that have not crashed': attempt(
      [960, 660, 360].reduce((story, ago) => deletesJob(story, ago - 300, ago), job()),
      25,
    ),
    'exits once': app().exits(15, 1),
    'exits once while it starts': app().exits(15, 1).is(10, 'restarting', RESTARTING, 60),
    'exits twice in a moment': app().exits(15, 1).exits(12, 1),
    'exits once, hours after a crash loop': looping(app(), 3 * HOUR, 2 * HOUR).exits(15, 1),
    'runs out of memory once': app().exits(15, 137, 'OOMKilled'),
    'runs out of memory once, hours after it exited at its start': app()
      .exits(5 * HOUR, 1)
      .exits(15, 137, 'OOMKilled'),
    'exits for the second time in a day': app()
      .exits(5 * HOUR, 1)
      .exits(15, 1),
    'has replicas that exit together': together(...[20, 18, 15].map((ago) => app().exits(ago, 1))),
    'is killed once for its probe': killed(60),
    'crashes while its node boots': app()
      .exits(60, 255, 'Unknown')
      .every(15, 55, 0, (ago, story) => story.exits(ago, 1)),
    'is a Job that waits for its retry': attempt(once(), 25),
    'is a Job whose long retry runs': attempt(once(), HOUR).starts(HOUR - 10),
    'is a Job that restarts its container': looping(once(), 600, 0)
      .event(250, 'warn', BACK_OFF)
      .is(200, 'restarting', RESTARTING, 600),
    'is a CronJob whose last run succeeded': attempt(fails(job(), 1200, 1100, 1000).completes(600), 25),
    'is a debug shell that was restarted': bare(
      app().exits(60, 130).event(58, 'info', 'Started: Started container app'),
    ),
  },
  warning: {
    'has a replica that waits for a node, as a newer one does': together(
      app().is(305, 'unscheduled'),
      app().is(9, 'unscheduled'),
    ),
    'has a replica without its image': app().is(
      305,
      'waiting',
      'Container app has not started: ErrImagePull',
    ),
    'has a replica on a lost node': app().is(400, 'unready', 'The pod is not ready: node a does not report'),
    'waits for a node, without pod states': app().event(310, 'warn', 'FailedScheduling: 0/6 nodes', 'pod'),
    'has its stuck pod replaced every four minutes': replacedWhileStuck(app, 240, 340, 100),
    'has just had its stuck pod replaced again': replacedWhileStuck(app, 240, 500, 260, 20),
    'is a CronJob that replaces each pod before it gets a node': replacedWhileStuck(job, 180, 420, 240, 60),
    'gets stuck for the third time in an hour': replacedWhileStuck(app, 99, 2000, 1000, 60),
    'cannot finish its rollout because of its quota': app().every(100, 330, 0, warning(QUOTA, 'workload')),
    'is ready, but lacks a pull secret': app().every(
      75,
      1500,
      0,
      warning('FailedToRetrieveImagePullSecret: x'),
    ),
    'has a pod evicted every five minutes': together(
      ...evicted(660, 360, 60).map((one) => one.is(5, 'deleted')),
    ),
    'is an evicted pod without an owner': bare(evicted(310)[0]),
    'is unready for most of every two minutes': flaps(280, 160, 40),
    'is ready for a moment, as every two minutes': flaps(360, 240, 120),
    'is a CronJob that failed once': fails(fails(job(), 900, 800).completes(600), 300),
    'is a CronJob that replaced one crashing Job': replaced(job(), 360),
    'is unready every 20 minutes': flaps(2440, 1240, 40),
    'is a flapping pod without an owner': bare(flaps(280, 160, 40)),
    'runs out of memory every three hours': leaks(180, 6 * HOUR + 15),
    'runs out of memory every four hours': leaks(240, 8 * HOUR + 60),
    'runs out of memory every four hours, and is between two kills': leaks(240, 11 * HOUR),
    'runs out of memory every 20 hours': leaks(1200, 20 * HOUR + 300),
    'runs out of memory every three days': leaks(72 * 60, 72 * HOUR + 300),
    'is killed every five hours for its probe': killed(5 * HOUR + 300, 300).is(250, 'ready'),
    'exits every five hours': app().every(5 * HOUR, 10 * HOUR + 60, 0, (ago, story) => story.exits(ago, 1)),
    'is a CronJob that failed twice': fails(job(), 600, 300),
    'is a CronJob that missed its deadline': job().event(
      60,
      'warn',
      'DeadlineExceeded: too long',
      'workload',
    ),
    'is a Job that never gives up': looping(once(), HOUR, 0),
    'is a failed pod without an owner': bare(app().starts(60).exits(60, 1)),
    'is a crashing pod without an owner': bare(looping(app(), HOUR, 0)),
    'is a stuck pod without an owner': bare(app().is(600, 'unscheduled')),
    'runs out of memory every half hour': leaks(30, 80 * MINUTE),
    'has replicas that exit in turn': together(...[400, 200, 15].map((ago) => app().exits(ago, 1))),
    'has many replicas, of which one exits every 45 s': together(
      ...[195, 150, 105, 60, 15].map((ago) => app().exits(ago, 1)),
    ),
    'has its pod replaced after each exit': together(
      app().exits(15, 1),
      ...[255, 135].map((ago) =>
        app()
          .exits(ago, 1)
          .is(ago - 30, 'deleted'),
      ),
    ),
    'is lost with its node again and again': app().every(600, 1500, 0, (ago, story) =>
      story.exits(ago, 255, 'Unknown'),
    ),
    'fails its requests, and has a new pod that waits': app()
      .every(10, 600, 0, access(502))
      .is(30, 'unscheduled'),
  },
  critical: {
    'has had no pod on a node for five minutes': app().is(280, 'unscheduled').isDown(5),
    'is down between two of its pods': app().is(280, 'unscheduled').is(20, 'deleted').isDown(5),
    'is down for a reason that Kubernetes does not give': app().isDown(1500),
    'has no pod because of its quota': app().every(100, 330, 0, warning(QUOTA, 'workload')).isDown(25),
    'is down again': app().isDown(900).isUp(600).isDown(5),
    'is a CronJob that replaces each crashing Job': replaced(job(), 960, 660, 360),
    'exits once and stays down': app().exits(330, 1).is(280, 'unready').isDown(25),
    'exits three times at once': app().exits(17, 1).exits(15, 1).exits(3, 1),
    'is in a crash loop of which only the last exit is known': app()
      .exits(99, 0)
      .exits(90, 0)
      .event(60, 'warn', BACK_OFF)
      .exits(10, 1),
    'exits twice': app().exits(50, 1).exits(10, 1),
    'exits with 0 in a loop': app().event(35, 'warn', BACK_OFF).is(10, 'restarting', RESTARTING),
    'is killed twice for its probe': killed(120, 60),
    'runs out of memory every ten minutes': leaks(10, 15 * MINUTE),
    'has run out of memory twice, and is due again': leaks(24, 24 * MINUTE).exits(
      14 * MINUTE,
      137,
      'OOMKilled',
    ),
    'has one replica that leaks, and others that have recovered': together(
      leaks(5, 20 * MINUTE),
      ...[99, 80].map((ago) =>
        app()
          .exits(ago, 1)
          .is(ago - 40, 'ready'),
      ),
    ),
    'keeps crashing after its node has booted': app()
      .exits(200, 255, 'Unknown')
      .every(60, 190, 0, (ago, story) => story.exits(ago, 1)),
    'crashed long before its node rebooted': looping(app(), HOUR, 0).exits(60, 255, 'Unknown'),
    'is a Job that has failed': fails(once(), 25),
    'is a Job that its failure policy has ended': attempt(once(), 25).event(
      23,
      'warn',
      'PodFailurePolicy: code 1',
      'workload',
    ),
    'is a Job that is not retried': attempt(once(), 600),
    'is a Job whose retry lacks its image': attempt(once(), 340).starts(320).is(280, 'waiting').isDown(5),
    'is a CronJob that failed three times': fails(job(), 900, 600, 300),
    'is a nightly CronJob that failed twice': fails(job(), 30 * HOUR, 6 * HOUR),
    "is an operator's crashing pod": bare(looping(app(), HOUR, 0), true),
  },
};

for (const [urgency, stories] of Object.entries(STORIES))
  describe(`a workload is listed with the urgency ${urgency}`, () => {
    for (const [name, story] of Object.entries(stories))
      it(`if it ${name}`, async () => {
        const row = await rowOf(withLine(story));
        assert.deepEqual([row.urgency, row.ended], [urgency, undefined], row.problem);
      });
  });

describe('a container that is killed hours apart', () => {
  it('has all its kills counted', async () => {
    const row = await rowOf(leaks(240, 11 * HOUR));
    assert.deepEqual([row.problem, ageOf(row.since)], ['3× ran out of memory', 11 * HOUR]);
  });

  it('has no alert once its pod is gone, or the kills have stopped', async () => {
    for (const story of [
      leaks(240, 11 * HOUR).is(HOUR, 'deleted'),
      leaks(240, 11 * HOUR).stops(HOUR),
      leaks(1200, 20 * HOUR + 1800),
      [21, 17, 13].reduce((all, hours) => all.exits(hours * HOUR, 137, 'OOMKilled'), app()),
      leaks(240, 300),
    ])
      for (const { urgency, problem } of await rowsOf(story)) assert.equal(urgency, 'none', problem);
  });

  const boots = (story: PodStory, ago: number) =>
    story
      .exits(ago, 255, 'Unknown')
      .exits(ago - 40, 1)
      .is(ago - 90, 'ready');

  it('is not listed for crashes while its node boots, or for SIGTERM', async () => {
    const ages = [14 * HOUR, 9 * HOUR, 4 * HOUR];
    assert.deepEqual(await rowsOf(ages.reduce(boots, app())), []);
    assert.deepEqual(await rowsOf(ages.reduce((story, ago) => story.exits(ago, 143), app())), []);
  });

  it('is not suspected in every workload that had warnings or reboots', async () => {
    const routine = (story: PodStory, hours: number) =>
      story
        .exits(hours * HOUR, 255, 'Unknown')
        .event(hours * HOUR - 9, 'warn', 'Unhealthy: Readiness probe failed');
    const stories = Array.from({ length: TROUBLE_PARAMETERS.limit.max + 1 }, (_, at) =>
      [20, 12, 4].reduce(routine, app(`app${at}`)),
    );
    assert.deepEqual(await rowsOf(stories), []);
  });

  it('has only its own kills counted after a reboot', async () => {
    const rebooted = () => boots(app(), 9 * HOUR);
    const kill = (story: PodStory, ago: number) => story.exits(ago, 137, 'OOMKilled');
    assert.equal((await rowOf([60].reduce(kill, rebooted()))).urgency, 'none');
    assert.equal((await rowOf([5 * HOUR, 60].reduce(kill, rebooted()))).urgency, 'warning');
  });
});

describe('a pod that keeps becoming unready', () => {
  it('has one problem, with the failed probe as its cause', async () => {
    const story = flaps(HOUR, 480, 360, 240, 120).event(
      125,
      'warn',
      'Unhealthy: Readiness probe failed: 503',
    );
    const row = await rowOf(story);
    assert.deepEqual([row.problem, ageOf(row.since)], ['keeps becoming unready, 1 warning', 480]);
    assert.match(row.cause, /Readiness probe failed: 503/);
  });

  it('is not listed once it stays ready or is deleted', async () => {
    for (const story of [flaps(660, 540, 420), flaps(360, 240, 120).is(5, 'deleted')])
      assert.deepEqual(await rowsOf(withLine(story)), []);
  });
});

describe('a CronJob that deletes its failed Jobs', () => {
  it('has each of them counted once', async () => {
    const story = job();
    for (const ago of [600, 300]) {
      deletesJob(attempt(story, ago - 20), ago - 40, ago);
      const deletion = story.lines.at(-1);
      const object = `Job/${JSON.parse(deletion.text).msg.split(' ').at(-1)}`;
      const text = JSON.stringify({ level: 'warn', msg: LIMIT, reason: 'BackoffLimitExceeded', object });
      story.lines.push({ ...deletion, text });
    }
    assert.equal((await rowOf(story)).urgency, 'warning');
  });
});

describe('a container that was lost with its node', () => {
  it('has not crashed, whatever happened before', async () => {
    const lost = (story: PodStory) => story.writes(300, 'ERROR unrelated').exits(200, 255, 'Unknown');
    for (const story of [app(), app().exits(2 * HOUR, 1), app().exits(1800, 255, 'Unknown'), once()]) {
      const row = await rowOf(lost(story));
      assert.deepEqual([row.problem, row.urgency, ageOf(row.ended)], ['1× lost with its node', 'none', 200]);
      assert.match(row.cause, /lost with its node/);
    }
  });
});

describe('the count and the start of a crash', () => {
  const predecessor = () =>
    app()
      .starts(1500)
      .every(60, 1490, 200, (ago, story) => story.exits(ago, 2));
  const again = (story: PodStory) => story.starts(100).exits(90, 1).exits(70, 1).exits(30, 1);
  const COUNTED: Record<string, [PodStory, problem: string, since: number, rollout?: number]> = {
    'a deleted predecessor': [again(predecessor().is(180, 'deleted')), '3× exited with code 1', 90, 101],
    'a predecessor, without pod states': [again(predecessor()), '3× exited with code 1', 90, 101],
    'a crash loop that has ended': [
      looping(app(), 3 * HOUR, 2 * HOUR)
        .exits(50, 1)
        .exits(9, 1),
      '2× exited with code 1',
      50,
    ],
    'a single exit before the loop': [looping(app().exits(1800, 1), 600, 0), '2× exited with code 1', 600],
    'the runs of a CronJob before a success': [
      fails(fails(job(), 900, 800).completes(600), 300),
      '1× exited with code 1',
      300,
    ],
    'an earlier Job with the same name': [fails(once(), 900, 25), '1× exited with code 1', 25],
    'a loss with the node': [looping(app(), 600, 0).exits(250, 255, 'Unknown'), '2× exited with code 1', 600],
  };
  for (const [name, [story, problem, since, rollout]] of Object.entries(COUNTED))
    it(`leave out ${name}`, async () => {
      const row = await rowOf(story);
      assert.deepEqual(
        [row.problem, ageOf(row.since), row.rollout && ageOf(row.rollout)],
        [problem, since, rollout],
      );
    });

  it('include all replicas, also after their deletion, and give no exit the code of another', async () => {
    const crashing = (from: number) => looping(app(), from, 100).is(20, 'deleted');
    assert.equal((await rowOf(together(crashing(900), crashing(800)))).problem, '6× exited with code 1');
    const mixed = app().exits(200, 1).exits(100, 1).exits(30, 137, 'OOMKilled');
    assert.equal((await rowOf(mixed)).problem, '3× crashed, the last time out of memory');
  });
});

describe('the cause of a long report', () => {
  const error = (text: string) => `2027-01-04 14:15:42.949144+00:00 [error] <0.144.0> ${text}`;
  const FIRST = "You've tried to set heartbeet, but there is no setting with that name.";
  const LAST =
    'Kernel pid terminated (application_controller) ("{application_start_failure,rabbitmq_prelaunch}")';
  /** As RabbitMQ 4.2 writes it. */
  const REPORT = [
    '  Did you mean one of these?',
    '    heartbeat',
    'Error preparing configuration in phase transform_datatypes:',
    'BOOT FAILED',
    'Error during startup: {error,failed_to_prepare_configuration}',
    '    supervisor: {local,rabbit_prelaunch_sup}',
    '    errorContext: start_error',
    '    offender: [{pid,undefined},',
    '               {restart_type,transient},',
  ].map(error);

  it('is the error that began it', async () => {
    for (const times of [1, 10]) {
      const story = app().writes(90, error('an earlier error')).writes(63, error(FIRST));
      story.writes(62, ...Array(times).fill(REPORT).flat()).writes(60.5, LAST);
      assert.match((await rowOf(story.exits(60, 1))).cause.split('\n')[0], /tried to set heartbeet/);
    }
  });
});
