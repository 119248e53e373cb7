// Crashes that repeat, failed Jobs that are gone at once, and how their rows change over time.
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { PodStory } from '../../support/pod-story.ts';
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
} from '../../support/trouble.ts';
import { linesIn, listerOf, momentsOf, stabilityOf } from '../../support/trouble-stability.ts';

const DAY = 24 * HOUR;
const LIMIT = 'BackoffLimitExceeded: Job has reached the specified backoff limit';
const KILLED = 'Killing: Container app failed liveness probe, will be restarted';
const RESTARTING = 'Container app waits for its restart';

/** One workload, with a pod for each age. */
function pods(ages: number[], act: (story: PodStory, ago: number) => PodStory, name = 'app'): PodStory {
  const all = app(name);
  for (const [at, ago] of ages.entries())
    for (const line of act(app(name), ago).lines) {
      const resource = { ...line.resource };
      for (const field of ['k8s.pod.name', 'k8s.pod.uid']) if (resource[field]) resource[field] += at;
      all.lines.push({ ...line, resource });
    }
  return all;
}
const exits = (story: PodStory, ago: number) => story.exits(ago, 1).is(ago - 40, 'ready');
const runsOut = (story: PodStory, ago: number) => story.exits(ago, 137, 'OOMKilled').is(ago - 40, 'ready');
const isKilled = (story: PodStory, ago: number) =>
  story.event(ago + 1, 'warn', 'Unhealthy: Liveness probe failed').event(ago, 'info', KILLED);
const once = (name = 'job') => app(name, { kind: 'Job' });
const fails = (story: PodStory, ago: number) => story.exits(ago + 1, 1).event(ago, 'warn', LIMIT, 'workload');
const alertsOf = async (story: PodStory) =>
  (await rowsOf(story)).flatMap(({ urgency }) => (urgency === 'none' ? [] : urgency));

/** The urgencies of the only row between two ages, each once in a row. */
async function courseOf(story: PodStory, from: number, to: number, stride: number): Promise<string[]> {
  using logger = loggerWith([story]);
  await logger.index();
  const course = [];
  const listAt = async (untilMs: number) => {
    const rows = await listerOf(logger)(untilMs);
    const state = rows[0]?.ended ? 'ended' : (rows[0]?.urgency ?? 'unlisted');
    if (course.at(-1) !== state) course.push(state);
    return rows;
  };
  const moments = momentsOf(END_MS - 1000 * from, END_MS - 1000 * to, stride);
  assert.deepEqual((await stabilityOf(listAt, moments, linesIn([story]))).flaws, []);
  return course;
}

describe('crashes that repeat', () => {
  const daily = [2 * DAY + 300, DAY + 300, 300];
  const WARNED: Record<string, [PodStory, problem: string]> = {
    'once a day': [daily.reduce(exits, app()), '3× exited with code 1'],
    'once a day, hours ago': [[2.5 * DAY, 1.5 * DAY, DAY / 2].reduce(exits, app()), '3× exited with code 1'],
    'once a day, in a new pod each time': [
      pods(daily, (story, ago) => exits(story, ago).is(ago - 200, 'deleted')),
      '3× exited with code 1',
    ],
    'in eight replicas that run out of memory together': [
      pods(Array(8).fill(300), runsOut),
      '8× ran out of memory',
    ],
    'every eleven minutes': [[1400, 740, 80].reduce(exits, app()), '3× exited with code 1'],
  };
  for (const [name, [story, problem]] of Object.entries(WARNED))
    it(`are a warning ${name}`, async () =>
      assert.partialDeepStrictEqual(await rowOf(story), { urgency: 'warning', problem }));

  const thrice = [2 * HOUR, HOUR, 100];
  const QUIET: Record<string, PodStory> = {
    'a week apart': [14 * DAY, 7 * DAY, 300].reduce(exits, app()),
    'in eight replicas that exit together': pods(Array(8).fill(300), exits),
    'while one node after the other boots': pods([1500, 1100, 700, 300], (story, ago) =>
      [ago - 10, ago - 25].reduce(exits, story.exits(ago, 255, 'Unknown')).exits(ago - 100, 1),
    ),
    'while nodes shut down': pods(thrice, (story, ago) =>
      story.event(ago + 30, 'info', 'Killing: Stopping container app').exits(ago, 137),
    ),
    'with 0, hours apart': thrice.reduce((story, ago) => story.is(ago, 'ready'), app()),
    'as one kill with a long grace period': isKilled(app(), 200).exits(80, 137),
    'in a rollout that was undone': pods([400, 300, 200], (story, ago) =>
      story
        .exits(ago, 137, 'OOMKilled')
        .exits(ago - 40, 137, 'OOMKilled')
        .is(60, 'deleted'),
    ),
  };
  for (const [name, story] of Object.entries(QUIET))
    it(`raise nothing ${name}`, async () => assert.deepEqual(await alertsOf(story), []));
});

describe('the count of a crash', () => {
  const again = (ready: number) =>
    [900, 880, 850, 800, 750]
      .reduce((story, ago) => story.exits(ago, 1), app())
      .is(ready, 'ready')
      .exits(100, 1)
      .exits(50, 1);

  it('does not span ten minutes of readiness', async () => {
    const [after, within] = [await rowOf(again(675)), await rowOf(again(600))];
    assert.deepEqual([after.problem, ageOf(after.since)], ['2× exited with code 1', 100]);
    assert.equal(within.problem, '7× exited with code 1');
  });
});

describe('as time passes', () => {
  for (const running of [60, 8 * MINUTE])
    it(`a container that its probe kills after ${running} s stays critical, although only states show it`, async () => {
      const story = isKilled(isKilled(app(), 2 * HOUR + 200).is(2 * HOUR + 160, 'ready'), 2 * HOUR + 100);
      story.every(running + 300, 2 * HOUR, 0, (ago) =>
        story.is(ago, 'ready').is(ago - running, 'restarting', RESTARTING),
      );
      assert.deepEqual(await courseOf(story, 2 * HOUR + 90, 0, 90), ['critical']);
      assert.equal((await rowOf(story)).cause, 'Unhealthy: Liveness probe failed');
    });

  it('a loop whose pod waits for its restart has not ended', async () => {
    const story = app()
      .exits(HOUR, 1)
      .exits(HOUR - 40, 1)
      .is(HOUR - 70, 'restarting', RESTARTING);
    assert.deepEqual(await courseOf(story, HOUR - 50, -HOUR / 2, 120), ['critical', 'ended']);
    assert.equal((await rowOf(story)).urgency, 'critical');
  });

  it('a warning that has lasted for hours is listed as ended', async () => {
    const story = [12 * HOUR, 10 * HOUR, 8 * HOUR].reduce(exits, app());
    assert.deepEqual(await courseOf(story, 8 * HOUR - 9, 2 * HOUR, 600), ['warning', 'ended', 'unlisted']);
  });

  it('a failed attempt is listed as ended once its retry succeeds', async () => {
    const story = once()
      .exits(HOUR, 1)
      .completes(HOUR - 600);
    assert.deepEqual(await courseOf(story.starts(HOUR - 9), HOUR - 1, -900, 200), [
      'none',
      'ended',
      'unlisted',
    ]);
  });

  it('repeated losses stay listed while the last one is in the period', async () => {
    const story = app().every(1200, 2 * HOUR, HOUR, (ago, one) =>
      one.exits(ago, 137, 'ContainerStatusUnknown'),
    );
    assert.deepEqual(await courseOf(story, 4790, 600, 200), ['warning', 'ended', 'unlisted']);
  });

  const DEADLINE = 'DeadlineExceeded: Job was active longer than specified deadline';
  const JOBS: Record<string, [PodStory, urgency: string]> = {
    'is deleted at once': [fails(once(), HOUR).is(HOUR - 4, 'deleted'), 'critical'],
    'is deleted after it was down': [
      fails(once().isDown(HOUR + 99), HOUR)
        .is(HOUR - 4, 'deleted')
        .isUp(HOUR - 60),
      'critical',
    ],
    'succeeds under the same name': [
      fails(once(), HOUR)
        .starts(HOUR - 9)
        .completes(HOUR - 20),
      'critical',
    ],
    'missed its deadline, and then succeeds': [
      once()
        .event(HOUR, 'warn', DEADLINE, 'workload')
        .completes(HOUR - 20),
      'critical',
    ],
    'belongs to a CronJob that succeeds every half minute': [
      fails(job(), HOUR).every(30, HOUR - 20, 0, (ago, story) => story.completes(ago)),
      'warning',
    ],
  };
  for (const [name, [story, urgency]] of Object.entries(JOBS))
    it(`a failed Job alerts for 15 minutes if it ${name}`, async () => {
      assert.deepEqual(await courseOf(story, HOUR - 1, HOUR - 899, 90), [urgency]);
      assert.deepEqual(await courseOf(story, HOUR - 901, 99, 400), ['ended']);
    });
});

describe('the failures that a crash loop prints', () => {
  const ERROR = "ERROR cannot load the rates: KeyError: 'CHF'";
  const OTHER = 'ERROR dial offers:80: connection refused';
  /** Its last exit is five minutes ago, and its pod is deleted after that. */
  const rolledBack = (story: PodStory, ...lines: string[]) =>
    looping(story, HOUR, 200, ...lines).is(290, 'deleted');
  const stateOf = async (story: PodStory, seconds = HOUR) =>
    (await rowsOf(story, { seconds })).map(({ kind, ended }) => `${kind} ${ended ? 'ended' : 'goes on'}`);

  for (const line of [ERROR, 'WARN dial rates:80: connection refused', access(503)])
    it(`end with the loop, in a period of any length: ${line}`, async () => {
      assert.deepEqual(await courseOf(rolledBack(app(), line), 8 * MINUTE, -400, 90), ['critical', 'ended']);
      assert.deepEqual(await stateOf(rolledBack(app(), line), 2 * MINUTE), []);
    });

  for (const [name, story] of Object.entries({
    'they began long before the loop': app().every(5 * MINUTE, 2 * HOUR, HOUR, ERROR),
    'they continue after its last exit': app().writes(100, ERROR),
    'a replica that never exits prints them too': pods([HOUR - 20], (one, ago) =>
      one.every(4 * MINUTE, ago, 320, ERROR),
    ),
    'they are another failure': app().every(4 * MINUTE, HOUR - 20, 0, OTHER),
  }))
    it(`go on if ${name}`, async () =>
      assert.deepEqual(await stateOf(rolledBack(story, ERROR)), ['errors goes on']));

  it('go on in a CronJob whose retries succeed', async () => {
    const story = looping(job(), HOUR, 200, ERROR).completes(280);
    assert.deepEqual(await stateOf(story), ['errors goes on']);
  });

  it('go on if another container of the pod prints them', async () => {
    const story = app().every(4 * MINUTE, HOUR - 20, 320, ERROR);
    for (const { resource } of story.lines) resource['k8s.container.name'] = 'proxy';
    assert.deepEqual(await stateOf(looping(story, HOUR, 200).is(260, 'ready')), ['errors goes on']);
  });

  it('go on if the exits only follow a boot', async () => {
    const story = app().exits(150, 255, 'Unknown');
    for (const ago of [120, 105, 75, 25])
      story
        .writes(ago + 12, ERROR, ERROR)
        .writes(ago, ERROR, ERROR)
        .exits(ago, 1);
    assert.deepEqual(await stateOf(story), ['errors goes on']);
  });

  it('go on if each pod exits only once, when it is replaced', async () => {
    const replaced = (one: PodStory, ago: number) =>
      one
        .every(5, ago + 60, ago, ERROR)
        .stops(ago)
        .exits(ago - 1, 143);
    assert.deepEqual(await stateOf(pods([820, 640, 460, 280, 100], replaced)), ['errors goes on']);
  });
});

describe('the cause of a report without levels', () => {
  const FIRST = '270104 14:15:42 [ERROR] mariadbd got signal 6 ;';
  /** Shortened from MariaDB 11. */
  const HEAD = [
    'Sorry, we probably made a mistake, and this is a bug.',
    '',
    'Server version: 11.4.2-MariaDB',
    'Attempting backtrace. Include this in the bug report.',
    '(note: Retrieving this information may fail)',
    'Thread pointer: 0x0',
  ];
  const TAIL = [
    "addr2line: 'mariadbd': No such file",
    'Printing to addr2line failed',
    'mariadbd(my_print_stacktrace+0x30)[0x55f017611d89]',
    'Writing a core file...',
    'Working directory at /var/lib/mysql',
    'Core pattern: core',
  ];

  it('is the error that began it', async () => {
    for (const [pause, frames] of [
      [0.05, 0],
      [1, 0],
      [8, 99],
    ]) {
      const story = app().writes(200, '2027-01-04 14:13:00 0 [ERROR] an earlier error');
      story.writes(70, FIRST, ...HEAD).writes(70 - pause, ...Array(frames).fill(TAIL[2]), ...TAIL);
      assert.match((await rowOf(story.exits(60, 134))).cause, /^[^\n]*\[ERROR\] mariadbd got signal 6 ;$/);
    }
  });

  it('is not an error that the program has got past', async () => {
    const banner = [...'abcdefghij'].map((letter) => `loading module ${letter.repeat(3)}x`);
    const later = app()
      .writes(80, 'ERROR no cache')
      .writes(75, ...banner);
    const levelled = app().writes(80, 'ERROR no cache', 'INFO going on', ...banner);
    for (const story of [later, levelled])
      assert.match((await rowOf(story.writes(61, 'bind: permission denied').exits(60, 1))).cause, /^bind/);
  });
});
