// The seven rules, each with stories in which it applies and stories in which it must not. A verdict takes two rounds.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { at, conditions, has, listed, loses, owner, pod, told, verdictsOf, wants } from './stories.ts';

const HOUR = 3600;
const SET = { kind: 'StatefulSet' };
const JOB = { kind: 'Job' };
const serving = (name = 'a', options = {}) => has(name, 'ready', -9000, options);
/** The pod crashes at these seconds, and is ready again after `back` seconds. */
const crashes = (seconds: number[], back: number, name = 'a', options = {}) =>
  seconds.flatMap((second, restarts) => [
    [second, has(name, 'crashed', second, { restarts, ...options })],
    [second + back, has(name, 'ready', second + back, { restarts: restarts + 1 })],
  ]);
/** Without a probe, it is ready for two seconds before each crash. */
const loop = (name = 'a') =>
  [0, 10, 30, 70, 150, 310, 610, 910, 1210].flatMap((second, restarts) => [
    [second, has(name, 'ready', second, { restarts })],
    [second + 2, has(name, 'crashed', second + 2, { restarts })],
  ]);
const until = (end: number, story) => story.filter(([second]) => second < end);
const failed = (second: number, name = 'web') => owner('Job', { name, status: conditions('Failed', second) });
const completed = (second: number, name = 'web') =>
  owner('Job', { name, status: conditions('Complete', second) });
const [RUN, NEXT_RUN] = ['web-29500000', 'web-29500005'];
const skipped = told('JobAlreadyActive', { type: 'Normal', about: { kind: 'CronJob', name: 'web' } });
const REFUSED = owner('Deployment', { spec: { replicas: 2 }, status: conditions('ReplicaFailure') });

const refused = told('FailedCreate', { about: { kind: 'ReplicaSet', name: 'web-5d7f5dd879' } });
const refusedJob = told('FailedCreate', { about: { kind: 'Job', name: 'web' } });

const STORIES = {
  'no ready pod': {
    'gets no node': [[[0, has('a', 'pending', 0)]], ['31 pending none', '301 down critical']],
    'is ready in time': [
      [
        [0, has('a', 'pending', 0)],
        [290, has('a', 'ready', 290)],
      ],
      ['31 pending none', '321 over'],
    ],
    'is in a crash loop': [loop(), ['3 pending none', '310 down critical']],
    'runs out of memory in a loop, and gets no warning first': [
      [
        [0, serving()],
        ...crashes([10, 70, 130], 40, 'a', { reason: 'OOMKilled' }),
        [190, has('a', 'unready', 190)],
      ],
      ['11 pending none', '370 down critical'],
    ],
    'is rolled back from a crash loop': [
      [[0, wants(1)], ...until(700, loop()), [700, loses('a'), has('b', 'ready', 700)]],
      ['3 pending none', '310 down critical', '731 over'],
    ],
    'recovers from a crash loop, and must stay ready for five minutes': [
      [...until(600, loop()), [600, has('a', 'ready', 600, { restarts: 6 })]],
      ['3 pending none', '310 down critical', '901 over'],
    ],
    'has its pod replaced every four minutes': [
      [
        [0, wants(1), has('a', 'pending', 0)],
        [240, loses('a')],
        [245, has('b', 'pending', 245)],
      ],
      ['31 pending none', '301 down critical'],
    ],
    'is scaled to zero while it is down': [
      [
        [0, wants(1), has('a', 'pending', 0)],
        [400, wants(0), loses('a')],
      ],
      ['31 pending none', '301 down critical', '401 over'],
    ],
    'cannot create its first pod, until it is deleted': [
      [
        [0, REFUSED],
        [400, owner('Deployment', { type: 'DELETED' })],
      ],
      ['31 pending none', '301 down critical', '401 over'],
    ],
    'is a StatefulSet on a dead node': [
      [
        [0, wants(1, 'StatefulSet'), serving('a', SET)],
        [50, has('a', 'lost', 50, SET)],
        [340, has('a', 'lost', 50, { ...SET, marked: 340, grace: 1800 })],
      ],
      ['80 pending none', '350 down critical'],
    ],
    'is a StatefulSet that takes its time to stop': [
      [
        [0, wants(1, 'StatefulSet'), serving('a', SET)],
        [50, has('a', 'unready', 55, { ...SET, marked: 50, grace: HOUR })],
        [900, loses('a', SET), has('b', 'ready', 900, SET)],
      ],
      [],
    ],
    'was down before the watcher started': [[[0, listed(pod('a', 'unready', -900))]], ['1 down critical']],
    'is in a crash loop when the watcher starts, and then runs for a minute': [
      [
        [0, has('a', 'crashed', -250, { restarts: 9 })],
        [40, has('a', 'ready', 40, { restarts: 10 })],
        [100, has('a', 'crashed', 100, { restarts: 10 })],
      ],
      ['1 pending none', '111 down critical'],
    ],
    'has relapsed before the watcher starts, and is then ready for a minute': [
      [
        [0, has('a', 'unready', -200, { started: -9000 })],
        [40, has('a', 'ready', 40)],
        [100, has('a', 'unready', 100)],
      ],
      ['1 pending none', '161 down critical'],
    ],
    'was down for a moment, as a watch that catches up shows it': [
      [
        [0, has('a', 'unready', -900)],
        [1, has('a', 'ready', -500)],
      ],
      [],
    ],
    'was deleted while nothing watched': [
      [
        [0, listed(pod('a', 'unready', -900))],
        [10, listed()],
      ],
      ['1 down critical', '11 over'],
    ],
    'is held back by a gate': [[[0, has('a', 'gated', -900)]], []],
    "is an operator's": [[[0, has('a', 'noImage', -900, { kind: 'Cluster' })]], ['1 down critical']],
    'is a pod without an owner': [[[0, has('a', 'noImage', -900, { kind: '' })]], ['1 down warning']],
    'is a CronJob without its image': [
      [[0, has('a', 'noImage', -900, { ...JOB, owner: RUN })]],
      ['1 down warning'],
    ],
    'is a Job that runs without being ready': [[[0, owner('Job'), has('a', 'unready', 0, JOB)]], []],
    'has a gated pod beside one that does not start': [
      [[0, wants(2), has('a', 'gated', -900), has('b', 'noImage', -900)]],
      ['1 down critical'],
    ],
    'wants only a gated pod': [[[0, wants(1), has('a', 'gated', -900)]], []],
    'is a paused Deployment without pods': [[[0, owner('Deployment', { spec: { paused: true } })]], []],
    'is recreated after a long drain': [
      [
        [0, wants(1), serving()],
        [50, has('a', 'ready', -9000, { marked: 50, grace: 1800 })],
        [900, loses('a'), has('b', 'ready', 900)],
      ],
      [],
    ],
    'has a new pod that does not start, beside one that drains': [
      [[0, wants(1), has('a', 'ready', -9000, { marked: 0, grace: 1800 }), has('b', 'pending', 0)]],
      ['31 pending none', '301 down critical'],
    ],
    'has a pod that drains, and no other is admitted': [
      [
        [
          0,
          REFUSED,
          has('a', 'ready', -9000, { marked: 0, grace: HOUR }),
          has('b', 'ready', -9000, { marked: 0, grace: HOUR }),
        ],
      ],
      ['31 pending none', '301 down critical'],
    ],
    'has no watched owner, and is scaled to zero after refusals': [
      [[0, serving()], ...at([1, 41, 82, 164], () => refused), [200, loses('a')]],
      ['31 pending none', '201 over'],
    ],
    'is in a crash loop while another pod of its owner succeeds': [
      [
        ...loop(),
        ...at([200, 440], (second) =>
          ['pending', 'done'].map((is) =>
            has(`p${second}`, is, second, {
              kind: 'Job',
              metadata: { ownerReferences: pod('a', 'ready', 0).metadata.ownerReferences },
            }),
          ),
        ),
      ],
      ['3 pending none', '310 down critical'],
    ],
    'has a pod that a finalizer keeps': [
      [[0, wants(1, 'StatefulSet'), has('a', 'ready', -9000, { ...SET, marked: 0 })]],
      ['60 pending none', '330 down critical'],
    ],
    'has no watched owner, and its pods are refused until it is deleted': [
      at([0, 20, 41, 82, 164, 328, 655, 1310], () => refused),
      ['31 pending none', '301 down critical', '3411 over'],
      HOUR,
    ],
    'has no watched owner, and one pod was refused': [
      [
        [0, refused],
        [10, has('a', 'ready', 10)],
      ],
      [],
    ],
    'is a Job whose next pod is refused': [
      [[0, owner('Job', { status: { succeeded: 1 } })], ...at([0, 41, 82, 164, 328], () => refusedJob)],
      ['31 pending none', '301 down critical'],
      600,
    ],
    'is a Job with many short pods': [
      Array.from({ length: 60 }, (_, run) => 20 * run).flatMap((second) => [
        [second, has(`p${second}`, 'pending', second, JOB)],
        [second + 15, has(`p${second}`, 'ready', second + 15, JOB)],
        [second + 20, has(`p${second}`, 'done', second + 20, JOB)],
      ]),
      [],
    ],
    'is a Job that another controller manages': [
      [[0, owner('Job', { spec: { managedBy: 'kueue.x-k8s.io/multikueue' } })]],
      [],
    ],
    'is a suspended Job': [[[0, owner('Job', { spec: { suspend: true } })]], []],
  },
  'a failed Job': {
    'is deleted at once': [
      [
        [10, failed(10)],
        [10, owner('Job', { type: 'DELETED', status: conditions('Failed', 10) })],
      ],
      ['11 failed critical', '911 over'],
    ],
    'is kept': [[[10, failed(10)]], ['11 failed critical', `${24 * HOUR + 11} over`], 25 * HOUR],
    'failed two days before the watcher started': [[[0, failed(-48 * HOUR)]], []],
    'belongs to a CronJob, whose next run succeeds': [
      [
        [10, failed(10, RUN)],
        [310, completed(310, NEXT_RUN)],
      ],
      ['11 failed warning', '911 over'],
    ],
    'succeeds at its second attempt': [
      [
        [10, owner('Job', { status: { failed: 1 } }), has('a', 'crashed', 10, JOB)],
        [20, has('b', 'unready', 20, JOB)],
        [60, has('b', 'done', 60, JOB), completed(60)],
      ],
      ['11 pending none', '61 over'],
    ],
  },
  'a lacking pod': {
    'crashes beside the ready pod of the former version': [
      [[0, wants(1), serving('old')], ...loop()],
      ['3 pending none', '372 short warning'],
    ],
    'is refused by a quota': [[[0, REFUSED, serving()]], ['31 pending none', '361 short warning']],
    'is one of many in a slow rollout': [
      [
        [0, wants(1), serving('old')],
        ...at([0, 200, 400, 600, 800], (second) => has(`p${second}`, 'unready', second)),
        ...at([200, 400, 600, 800, 1000], (second) => has(`p${second - 200}`, 'ready', second)),
      ],
      [31, 230, 430, 630, 830].flatMap((second, step) => [
        `${second} pending none`,
        `${201 + 200 * step} over`,
      ]),
    ],
    'stays unready while a rollout advances': [
      [
        [0, serving('old'), has('stuck', 'unready', 0)],
        ...at([0, 200, 400], (second) => has(`p${second}`, 'unready', second)),
        ...at([200, 400, 600], (second) => has(`p${second - 200}`, 'ready', second)),
      ],
      ['31 pending none', '361 short warning'],
    ],
    'is replaced five minutes after its node was lost': [
      [
        [0, wants(2), serving(), serving('b')],
        [50, has('a', 'lost', 50)],
        [350, has('a', 'lost', 50, { marked: 350 }), has('c', 'pending', 350)],
        [380, has('c', 'ready', 380)],
      ],
      ['80 pending none', '381 over'],
    ],
  },
  'crashes that repeat': {
    'come every hour': [
      [[0, serving()], ...crashes([100, 100 + HOUR, 100 + 2 * HOUR], 2)],
      [
        '101 pending none',
        '403 over',
        '3701 pending none',
        '4003 over',
        '7301 pending none',
        '7305 crashes warning',
        '14501 over',
      ],
      5 * HOUR,
    ],
    'come every four minutes': [
      [[0, serving()], ...crashes([100, 340, 580, 820, 1060], 10)],
      ['101 pending none', '1061 crashes warning'],
    ],
    'come every two days': [
      [[0, serving()], ...crashes([100, 100 + 48 * HOUR, 100 + 96 * HOUR], 2)],
      [0, 48, 96].flatMap((hours) => [`${101 + hours * HOUR} pending none`, `${403 + hours * HOUR} over`]),
      97 * HOUR,
    ],
    'hit all replicas on one occasion': [
      ['a', 'b', 'c'].flatMap((name) => [[0, serving(name)], ...crashes([100], 2, name)]),
      ['101 pending none', '403 over'],
    ],
    'are three replicas that run out of memory together': [
      ['a', 'b', 'c'].flatMap((name) => [
        [0, serving(name)],
        ...crashes([100], 2, name, { reason: 'OOMKilled' }),
      ]),
      ['101 pending none', '105 crashes warning', '1001 over'],
    ],
    'are fewer than the replicas': [
      [[0, ['a', 'b', 'c', 'd'].map((name) => serving(name))], ...crashes([100, 500, 900], 2)],
      ['101 pending none', '401 over', '501 pending none', '801 over', '901 pending none', '1201 over'],
    ],
    'are evictions': [
      [[0, serving()], ...at([100, 500, 900], (second) => has(`p${second}`, 'evicted', second))],
      ['101 pending none', '401 over', '501 pending none', '801 over', '901 crashes warning'],
    ],
    'are reboots and SIGTERMs': [
      [
        [0, serving()],
        ...crashes([100, 500, 900], 2, 'a', { reason: 'Unknown', code: 255 }),
        ...crashes([300, 700, 1100], 2, 'a', { code: 143, ranFor: HOUR }),
      ],
      [],
    ],
    'are SIGTERMs soon after each restart': [
      [[0, serving()], ...crashes([100, 700, 1300, 1900], 2, 'a', { code: 143, ranFor: 598 })],
      ['701 pending none', '1003 over', '1301 pending none', '1305 crashes warning'],
      2000,
    ],
    'are kills for a probe, each of which counts once': [
      [
        [0, serving()],
        ...at([100, 500], () =>
          told('Killing', { type: 'Normal', message: 'Container app failed liveness probe' }),
        ),
        ...crashes([130, 530], 2, 'a', { code: 137 }),
        [900, told('Killing', { type: 'Normal', message: 'Container app failed liveness probe' })],
      ],
      ['101 pending none', '433 over', '501 pending none', '833 over', '901 crashes warning'],
    ],
  },
  'a hung Job': {
    'makes its CronJob skip runs': [
      [
        [0, has('a', 'unready', 0, { ...JOB, owner: RUN })],
        [300, skipped],
        [4000, has('a', 'done', 4000, { ...JOB, owner: RUN })],
      ],
      ['3601 blocks warning', '4001 over'],
      2 * HOUR,
    ],
    'is only long': [[[0, has('a', 'unready', 0, { ...JOB, owner: RUN })]], [], 2 * HOUR],
  },
  'a warning': {
    'comes three times in five minutes': [
      [[0, serving()], ...at([100, 250, 400], () => told('FailedMount'))],
      ['401 warns warning', '1301 over'],
    ],
    'comes in one burst': [[[0, serving()], ...at([100, 110, 120, 130], () => told('FailedMount'))], []],
    'is a probe that fails now and then': [
      [[0, serving()], ...at([100, 250, 400], () => told('Unhealthy'))],
      [],
    ],
    'began before the watcher started': [
      [
        [0, serving()],
        [100, told('FailedMount', { first: -900, count: 5 })],
      ],
      ['101 warns warning', '1001 over'],
    ],
    'last came before the pod was ready': [
      [
        [0, has('a', 'ready', -100)],
        [100, told('FailedMount', { first: -900, count: 5 })],
      ],
      [],
    ],
    'is of a slow start': [
      [
        [0, serving('b'), has('a', 'unready', 0)],
        ...at([10, 160, 320], () => told('FailedMount')),
        [330, has('a', 'ready', 330)],
      ],
      ['31 pending none', '331 over'],
    ],
    'is in another namespace than its object': [
      [
        [0, serving()],
        ...at([100, 250, 400], () => told('FailedMount', { metadata: { namespace: 'bank' } })),
      ],
      [],
    ],
  },
};

for (const [subject, stories] of Object.entries(STORIES))
  describe(subject, () => {
    for (const [name, [story, verdicts, seconds]] of Object.entries(stories))
      test(name, () => assert.deepEqual(verdictsOf(story, seconds), verdicts));
  });
