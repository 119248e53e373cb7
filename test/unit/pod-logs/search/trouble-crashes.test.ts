// How the rows of crashes and failed Jobs change over time, and their causes.
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { PodStory } from '../../../support/pod-story.ts';
import {
  access,
  app,
  END_MS,
  HOUR,
  job,
  loggerWith,
  looping,
  MINUTE,
  rowOf,
  rowsOf,
} from '../../../support/trouble.ts';
import { linesIn, listerOf, momentsOf, stabilityOf } from '../../../support/trouble-stability.ts';

const once = (name = 'job') => app(name, { kind: 'Job' });
const fails = (story: PodStory, ago: number) => story.exits(ago + 1, 1).fails(ago);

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

describe('as time passes', () => {
  it('a loop is listed at once, alerts after five minutes, and stays as ended after a rollback', async () => {
    const story = app().crashLoops(HOUR, 1800, 'ERROR why').stops(1800).starts(1800);
    const course = await courseOf(story, HOUR + 200, -HOUR, 60);
    assert.deepEqual(course, ['unlisted', 'none', 'critical', 'ended', 'unlisted']);
  });

  it('a warning that has lasted for hours is listed as ended', async () => {
    const story = [12, 10, 8].reduce((all, hours) => all.exits(hours * HOUR, 1), app());
    assert.deepEqual(await courseOf(story, 8 * HOUR - 600, 2 * HOUR, 600), ['warning', 'ended', 'unlisted']);
  });

  it('a failed attempt is listed as ended once its retry succeeds', async () => {
    const story = once()
      .exits(HOUR, 1)
      .starts(HOUR - 9)
      .completes(HOUR - 200);
    assert.deepEqual(await courseOf(story, HOUR - 2, -900, 200), ['none', 'ended', 'unlisted']);
  });

  const DEADLINE = 'DeadlineExceeded: Job was active longer than specified deadline';
  const JOBS: Record<string, [PodStory, urgency: string]> = {
    'is deleted at once': [fails(once(), HOUR).isDeleted(HOUR - 4), 'critical'],
    'succeeds under the same name': [
      fails(once(), HOUR)
        .starts(HOUR - 9)
        .completes(HOUR - 20),
      'critical',
    ],
    'missed its deadline, and then succeeds': [
      once()
        .fails(HOUR, DEADLINE)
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
      assert.deepEqual(await courseOf(story, HOUR - 2, HOUR - 899, 90), [urgency]);
      assert.deepEqual(await courseOf(story, HOUR - 915, 99, 400), ['ended']);
    });
});

describe('the failures that a crash loop prints', () => {
  const ERROR = "ERROR cannot load the rates: KeyError: 'CHF'";
  const OTHER = 'ERROR dial offers:80: connection refused';
  /** Its last exit is five minutes ago, and its pod is deleted after that. */
  const rolledBack = (story: PodStory, ...lines: string[]) => looping(story, HOUR, 200, ...lines).stops(290);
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
    'a replica that never exits prints them too': app()
      .pod(1)
      .every(4 * MINUTE, HOUR - 20, 320, ERROR)
      .pod(0),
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
    assert.deepEqual(await stateOf(looping(story, HOUR, 200).stops(290)), ['errors goes on']);
  });

  it('go on if no watcher judges the loop', async () => {
    const story = looping(app('app', { hasOldWatcher: true }), HOUR, 200, ERROR);
    assert.deepEqual(await stateOf(story), ['errors goes on']);
  });

  it('go on if each pod exits only once, when it is replaced', async () => {
    const story = app();
    for (const ago of [820, 640, 460, 280, 100])
      story
        .starts(ago + 61)
        .every(5, ago + 60, ago, ERROR)
        .stops(ago)
        .exits(ago - 1, 143);
    assert.deepEqual(await stateOf(story), ['errors goes on']);
  });
});

describe('the cause of a run that printed nothing', () => {
  it('is its termination message, which only the Event has', async () => {
    const story = app().exits(60, 1, 'Error', 'the licence has expired');
    const row = await rowOf(story);
    assert.equal(row.cause, 'the licence has expired');
    assert.match(row.example.line, /exited with code 1/);
    assert.equal(
      (await rowOf(app().writes(61, 'ERROR why').exits(60, 1, 'Error', 'bye'))).cause,
      'ERROR why',
    );
  });

  it("is the record's message if the Event is lost, and never that of an earlier run", async () => {
    const story = app().exits(100, 2, 'Error', 'an earlier message').exits(60, 1);
    story.lines.pop();
    assert.equal((await rowOf(story)).cause, 'Container app exited with code 1');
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
