import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseArguments } from '../../../../src/cli/arguments.ts';
import { ClientError } from '../../../../src/client/index.ts';

const DONE = { topic: 'leak', below: [7], pending: [], remaining: [] };
const PLAN = {
  topic: 'leak',
  isRepeat: false,
  partitions: [
    {
      partition: 0,
      first: 3,
      erased: [{ from: 3, to: 7 }],
      expired: [{ from: 0, to: 3 }],
      tombstonesBelow: 0,
    },
  ],
  deletedIds: [],
  deletedBelow: 0,
  backups: [
    { url: 's3://b/own', count: 3 },
    { url: 's3://b/lost', count: 1 },
  ],
  remaining: ['logger-2 is down'],
};

/** `steps` has the questions and the changes, in their order. */
function erase(args: string[], { states = [DONE], plan = async () => PLAN, answer = true } = {}) {
  const invocation = parseArguments(['erase', ...args, '--url', 'http://localhost:1'], {});
  const ran = { printed: [], notes: [], steps: [] };
  const terminal = {
    signal: new AbortController().signal,
    out: (text) => ran.printed.push(text),
    note: (text) => ran.notes.push(text),
    async confirm() {
      ran.steps.push('ask');
      return answer;
    },
  };
  const client = {
    status: async () => ({ cluster: 'prod' }),
    erasurePlan: plan,
    deleteRecords: async (topic, below) => ran.steps.push(`trim ${topic} below ${below}`),
    async erasure({ begin }) {
      if (begin) ran.steps.push(`erase ${begin}`);
      return states.shift();
    },
  };
  const topic = args[0]?.startsWith('-') ? undefined : args[0];
  return { ...ran, done: invocation.behaviour.act({ client, invocation, terminal, release: null }, topic) };
}

const refusing = (code: string) => () => Promise.reject(new ClientError(code, code, { outcome: 'refused' }));

test('dlog erase shows its plan, asks, trims through the offset, and names what it cannot see', async () => {
  const { done, steps, notes, printed } = erase(['leak', '--through', '6']);
  await done;
  assert.deepEqual(steps, ['ask', 'trim leak below 7', 'erase leak']);
  assert.match(
    notes.join('\n'),
    /^In the cluster prod .*delete offsets 3-6 of leak.*expired offsets 0-2.*3 backups in s3:..b.own.*1 backup .*lost.*logger-2 is down$/s,
  );
  assert.match(
    printed.join(),
    /^erased leak below offset 7\. Not erased: the expired offsets 0-2.*collector's queue.*Google/,
  );
});

test('dlog erase changes nothing if a check fails or the user declines', async () => {
  for (const [code, args, world, expected = []] of [
    ['not-confirmed', ['leak', '--through', '6'], { answer: false }, ['ask']],
    ['unknown-topic', ['laek'], { plan: refusing('unknown-topic') }],
    ['nothing-to-erase', ['leak'], { plan: refusing('nothing-to-erase') }],
    ['usage', ['leak', '--through', '6', '--table', 's3://logs/table'], {}],
    ['usage', ['--through', '6'], {}],
    ['not-found', ['leak'], { plan: refusing('not-found') }],
  ]) {
    const { done, steps } = erase(args, world);
    await assert.rejects(done, { code });
    assert.deepEqual(steps, expected);
  }
});

test('the plan of dlog erase --deleted says when the log does not know the name', async () => {
  for (const [deletedIds, isWarned] of [
    [[], true],
    [['7'], false],
  ]) {
    const plan = async () => ({ ...PLAN, partitions: [], deletedIds, deletedBelow: 9 });
    const { done, notes } = erase(['leak', '--deleted'], { plan });
    await done;
    assert.equal(/has no record of it: check the name/.test(notes.join()), isWarned);
  }
});

test('dlog erase reports its own topic, also if another erasure begins while it waits', async () => {
  const states = [
    { ...DONE, pending: ['logger-1'] },
    { ...DONE, topic: 'other', below: [3] },
  ];
  const { done, printed } = erase(['leak', '--yes', '--json'], { states });
  await done;
  assert.deepEqual(
    printed.map((text) => JSON.parse(text)),
    [{ ...DONE, keptInTables: [{ partition: 0, from: 0, to: 3 }] }],
  );
});

test('dlog erase prints "erased" only if no copy remains, also none that is named later', async () => {
  const failed = { ...DONE, remaining: ['logger-1 is down'] };
  for (const states of [[failed], [{ ...DONE, pending: ['logger-0'] }, failed]]) {
    const { done, printed } = erase([], { states });
    await assert.rejects(done, { code: 'copies-remain', message: 'logger-1 is down' });
    assert.deepEqual(printed, []);
  }
  const { done, printed } = erase([]);
  await done;
  assert.match(printed.join(), /^erased leak below offset 7\./);
});
