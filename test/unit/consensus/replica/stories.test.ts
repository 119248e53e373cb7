// The classic scenarios of replicated logs, played with the core alone. The trace in each test lists what
// must happen, in order.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DEFAULT_TIMINGS } from '../../../../src/consensus/replica/index.ts';
import { Story } from './story.ts';

const expect = (story: Story, trace: string): void => {
  const lines = trace
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line !== '');
  assert.deepEqual(story.trace, lines);
};

test('a stale leader without connections continues to append, and none of it is committed', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  story.deaf.add('a');
  story.isolate('a');
  story.append('a', 'stale');
  story.pass(100);
  const leader = story.state('b').leading ? 'b' : 'c';
  story.append(leader, 'x2');
  story.join('a');
  story.pass(100);
  expect(
    story,
    `
    b is leaderless, epoch 2
    c is leaderless, epoch 2
    a appends stale up to 2
    register: epoch 3 of c, members a1 b1 c1
    c stores epoch 3 from 1 on
    c is leading, epoch 3
    b is following, epoch 3
    b stores epoch 3 from 1 on
    c appends x2 up to 2
    c commits 2
    b commits 2
    a is leaderless, epoch 3 (higher-epoch)
    a is following, epoch 3
    a truncates to 1, epoch 2
    a stores epoch 3 from 1 on
    a commits 2
  `,
  );
});

test('diverging logs: the longer log of the older epoch is truncated', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  story.isolate('a');
  story.append('a', 'old1', 'old2', 'old3');
  story.pass(100);
  const leader = story.state('b').leading ? 'b' : 'c';
  story.append(leader, 'new1');
  story.crash(leader);
  story.join('a');
  story.pass(2000);
  expect(
    story,
    `
    b is leaderless, epoch 2
    c is leaderless, epoch 2
    a appends old1 old2 old3 up to 4
    register: epoch 3 of c, members a1 b1 c1
    a is leaderless, epoch 2 (register)
    c stores epoch 3 from 1 on
    c is leading, epoch 3
    b is following, epoch 3
    b stores epoch 3 from 1 on
    c appends new1 up to 2
    c commits 2
    b commits 2
    b is leaderless, epoch 3
    register: epoch 4 of b, members a1 b1 c1
    b stores epoch 4 from 2 on
    b is leading, epoch 4
    a is following, epoch 4
    a truncates to 1, epoch 2
    a stores epoch 3 from 1 on
    a stores epoch 4 from 2 on
    a commits 2
  `,
  );
  assert.equal(story.log('a'), story.log(leader === 'b' ? 'c' : 'b'));
});

test('figure 8: records of an older epoch on a majority do not commit before the new epoch entry', () => {
  const story = Story.begin(['a', 'b', 'c', 'd', 'e'], 'a', 'x1');
  for (const one of ['c', 'd', 'e']) story.isolate(one, ['a', 'b']);
  story.append('a', 'old');
  story.crash('a', 'b');
  for (const one of ['c', 'd', 'e']) story.hold(one, 'log-changed');
  story.pass(100);
  const second = ['c', 'd', 'e'].find((id) => story.state(id).leading)!;
  const rest = ['c', 'd', 'e'].filter((id) => id !== second);
  // When it dies, its epoch entry and its record are only on its own disk.
  story.isolate(second);
  story.release(second);
  story.append(second, 'lone');
  story.crash(second);
  for (const one of rest) story.join(one);
  story.start('a');
  story.pass(600);
  assert.equal(story.state('a').commit, 1, 'three of five have "old", but not the epoch entry behind it');
  story.say('the epoch entries are down');
  for (const one of rest) story.release(one);
  story.start(second);
  story.pass(50);
  expect(
    story,
    `
    c is leaderless, epoch 2
    d is leaderless, epoch 2
    e is leaderless, epoch 2
    a appends old up to 2
    b is leaderless, epoch 2
    register: epoch 3 of c, members a1 b1 c1 d1 e1
    c stores epoch 3 from 1 on
    c is leading, epoch 3
    c appends lone up to 2
    register: epoch 4 of a, members a1 b1 c1 d1 e1
    a stores epoch 4 from 2 on
    a is leading, epoch 4
    d is following, epoch 4
    e is following, epoch 4
    the epoch entries are down
    d stores epoch 4 from 2 on
    e stores epoch 4 from 2 on
    a commits 2
    d commits 2
    e commits 2
  `,
  );
});

test('KIP-101: a follower restarts with records that its new leader does not have', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1', 'x2');
  story.isolate('a');
  story.append('a', 'lost1', 'lost2');
  story.crash('a');
  story.pass(100);
  story.join('a');
  story.start('a');
  story.pass(500);
  expect(
    story,
    `
    b is leaderless, epoch 2
    c is leaderless, epoch 2
    a appends lost1 lost2 up to 4
    register: epoch 3 of c, members a1 b1 c1
    c stores epoch 3 from 2 on
    c is leading, epoch 3
    b is following, epoch 3
    b stores epoch 3 from 2 on
    a is following, epoch 3
    a truncates to 2, epoch 2
    a stores epoch 3 from 2 on
  `,
  );
});

test('KIP-279: leaders change twice, and each follower is truncated to the end of the last shared epoch', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  story.isolate('a');
  story.append('a', 'a1', 'a2');
  story.crash('a');
  story.pass(100);
  const [second, third] = story.state('b').leading ? ['b', 'c'] : ['c', 'b'];
  story.append(second, 'y1');
  story.isolate(second);
  story.append(second, 'y2', 'y3');
  story.crash(second);
  story.join('a', third);
  story.start('a');
  story.pass(1500);
  story.append(third, 'z1');
  story.join(second);
  story.start(second);
  story.pass(100);
  expect(
    story,
    `
    b is leaderless, epoch 2
    c is leaderless, epoch 2
    a appends a1 a2 up to 3
    register: epoch 3 of c, members a1 b1 c1
    c stores epoch 3 from 1 on
    c is leading, epoch 3
    b is following, epoch 3
    b stores epoch 3 from 1 on
    c appends y1 up to 2
    c commits 2
    b commits 2
    b is leaderless, epoch 3
    c appends y2 y3 up to 4
    register: epoch 4 of b, members a1 b1 c1
    b stores epoch 4 from 2 on
    b is leading, epoch 4
    a is following, epoch 4
    a truncates to 1, epoch 2
    a stores epoch 3 from 1 on
    a stores epoch 4 from 2 on
    a commits 2
    b appends z1 up to 3
    b commits 3
    a commits 3
    c is following, epoch 4
    c truncates to 2, epoch 3
    c stores epoch 4 from 2 on
    c commits 3
  `,
  );
  assert.equal(story.log('a'), story.log('b'));
  assert.equal(story.log('c'), story.log('b'));
});

test('an acknowledged record survives although the leader died before it sent the commit', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  story.isolate('c');
  story.hold('b');
  story.append('a', 'x2');
  story.release('b');
  story.crash('a');
  story.join('c');
  story.pass(2000);
  expect(
    story,
    `
    c is leaderless, epoch 2
    a appends x2 up to 2
    a commits 2
    b commits 2
    b is leaderless, epoch 2
    register: epoch 3 of b, members a1 b1 c1
    b stores epoch 3 from 2 on
    b is leading, epoch 3
    c is following, epoch 3
    c stores epoch 3 from 2 on
    c commits 2
  `,
  );
});

test('a promise outlives a restart: the former leader is refused', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  story.deaf.add('a');
  story.isolate('a');
  story.pass(100);
  const [next, voter] = story.state('b').leading ? ['b', 'c'] : ['c', 'b'];
  story.crash(voter);
  story.isolate(next, [voter]);
  story.start(voter);
  story.join(voter);
  expect(
    story,
    `
    b is leaderless, epoch 2
    c is leaderless, epoch 2
    register: epoch 3 of c, members a1 b1 c1
    c stores epoch 3 from 1 on
    c is leading, epoch 3
    b is following, epoch 3
    b stores epoch 3 from 1 on
    a is leaderless, epoch 2 (higher-epoch)
    b is following, epoch 3
  `,
  );
  assert.equal(story.disks.get(voter)!.state.promisedEpoch, story.state(next).promised!.epoch);
});

test('a follower that lost only its own connection is refused by voters that hear the leader', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  story.disconnect('a', 'c');
  story.pass(500);
  story.join('c');
  story.append('a', 'x2');
  story.pass(20);
  expect(
    story,
    `
    c is leaderless, epoch 2
    c is following, epoch 2
    a appends x2 up to 2
    a commits 2
    b commits 2
    c commits 2
  `,
  );
});

const HANDED_OVER = `
    register: epoch 3 of c, members a1 b1 c1
    a is following, epoch 3 (transferred)
    b is leaderless, epoch 2
    c is leaderless, epoch 2
    c stores epoch 3 from 1 on
    c is leading, epoch 3
    a stores epoch 3 from 1 on
    b is following, epoch 3
    b stores epoch 3 from 1 on
`;

test('a transfer: the target takes the register, the former leader drains, and follows', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  story.event('a', { type: 'transfer', to: 'c' });
  story.pass(20);
  expect(story, HANDED_OVER);
});

test('a transfer: the leader commits records while it stores the claim, and its promise needs no write', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  story.hold('a', 'state-stored');
  story.event('a', { type: 'transfer', to: 'c' });
  story.pass(20);
  assert.deepEqual(
    ['a', 'b', 'c'].map((id) => story.disks.get(id)!.state.promisedEpoch),
    [3, 2, 2],
  );
  assert.equal(story.state('a').promised?.epoch, 2);
  assert.equal(story.state('a').leading?.transfer?.phase, 'storing');
  story.append('a', 'x2');
  assert.equal(story.state('a').commit, 2);
  story.hold('b', 'state-stored');
  story.release('a');
  assert.equal(story.state('c').leading?.phase, 'serving');
  assert.equal(story.log('c'), story.log('a'));
  assert.match(story.log('c'), /^x1 x2 .* 3@2$/);
});

test('a transfer does not wait long for a leader that cannot store the claim', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  story.hold('a', 'state-stored');
  story.event('a', { type: 'transfer', to: 'c' });
  story.pass(DEFAULT_TIMINGS.storeMs + 10);
  assert.ok(story.trace.includes('a is following, epoch 3 (transferred)'));
  assert.equal(story.state('c').leading?.phase, 'serving');
});

for (const phase of ['storing', 'draining'])
  test(`a transfer ends at once if its target dies while the leader is ${phase}`, () => {
    const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
    story.pass(1000);
    story.hold('a', 'state-stored');
    story.event('a', { type: 'transfer', to: 'c' });
    story.pass(20);
    story.hold('c');
    story.append('a', 'x2');
    if (phase === 'draining') story.release('a');
    assert.equal(story.state('a').leading?.transfer?.phase, phase);
    story.crash('c');
    assert.ok(story.trace.includes('a is leaderless, epoch 2 (transferred)'));
    story.release('a');
    story.pass(100);
    const leader = ['a', 'b'].find((id) => story.state(id).leading?.phase === 'serving');
    assert.match(story.log(leader!), /^x1 x2 /);
  });

test('a transfer whose target disconnects ends as a transfer, even if the leader reads the register late', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  story.pass(1000);
  story.deaf.add('a');
  story.hold('a', 'state-stored');
  story.event('a', { type: 'transfer', to: 'c' });
  story.pass(20);
  story.disconnect('a', 'c');
  story.release('a');
  story.deaf.delete('a');
  story.tellRegister();
  story.pass(20);
  assert.match(story.trace.find((line) => line.startsWith('a is '))!, /\(transferred\)$/);
  assert.equal(story.state('c').leading?.phase, 'serving');
});

test('a claim that has not won the register is not stored, so a restart does not end the leadership', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  story.writesLost = true;
  story.event('a', { type: 'transfer', to: 'c' });
  story.pass(100);
  assert.ok(story.state('c').candidate?.claim);
  story.crash('b', 'c');
  story.start('b', 'c');
  story.pass(4000);
  assert.deepEqual(story.state('a').role, { kind: 'leading', epoch: 2 });
});

test('a voter that restarts as the winner dies does not end a leadership that has not heard of it', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  story.deaf.add('a');
  story.deaf.add('b');
  story.nextWrite = 'answered late';
  story.event('a', { type: 'transfer', to: 'b' });
  assert.equal(story.state('c').leader?.claim.epoch, 3);
  story.writesLost = true;
  story.crash('c', 'b');
  story.start('c');
  story.pass(10_000);
  assert.deepEqual(story.state('a').role, { kind: 'leading', epoch: 2 });
});

test('the first connected member runs at once, and the others name it while its epoch starts', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  story.pass(1000);
  story.hold('b', 'log-changed');
  story.disconnect('a', 'c');
  story.crash('a');
  assert.deepEqual(story.state('c').role, {
    kind: 'leaderless',
    epoch: 2,
    winner: { id: 'b', api: 'http://b' },
  });
  assert.deepEqual(story.state('b').role, { kind: 'leaderless', epoch: 2 });
  story.crash('b');
  assert.deepEqual(story.state('c').role, { kind: 'leaderless', epoch: 3 });
});

test('a transfer, Consul answers the target late: the former leader has read the register and informs it', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  story.nextWrite = 'answered late';
  story.event('a', { type: 'transfer', to: 'c' });
  story.pass(20);
  story.append('c', 'x2');
  story.answerLate();
  story.pass(50);
  expect(
    story,
    `${HANDED_OVER}
    c appends x2 up to 2
    c commits 2
    a commits 2
    b commits 2
    Consul answers
  `,
  );
  assert.equal(story.state('c').seen?.session, story.state('c').leading?.session);
});

test('a transfer, the former leader has read another successor: the target ignores that', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  story.nextWrite = 'answered late';
  story.tamper = (message) =>
    message.type === 'drained' && message.seen
      ? { ...message, seen: { ...message.seen, successor: { epoch: 3, incarnation: 'of nobody' } } }
      : message;
  story.event('a', { type: 'transfer', to: 'c' });
  story.pass(20);
  assert.equal(story.state('c').candidate?.phase, 'taking');
  assert.equal(story.state('c').leading, null);
  story.answerLate();
  story.pass(50);
  assert.equal(story.state('c').leading?.phase, 'serving');
});

test('a transfer to a member that cannot take over: the leader continues', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  story.event('a', { type: 'transfer', to: 'nobody' });
  story.isolate('b', ['c']);
  story.hold('c');
  story.append('a', 'x2');
  story.event('a', { type: 'transfer', to: 'c' });
  story.pass(3500);
  story.release('c');
  story.append('a', 'x3');
  expect(
    story,
    `
    a refuses: nobody is not a follower among the members
    a appends x2 up to 2
    a commits 2
    b commits 2
    c commits 2
    a appends x3 up to 3
    a commits 3
    b commits 3
    c commits 3
  `,
  );
});

test('an impossible change of the log ends the stream that requested it, and the logger continues', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  story.event('b', { type: 'change-refused', log: story.state('b').log, text: 'beyond the end' });
  story.append('a', 'x2');
  story.pass(500);
  expect(
    story,
    `
    a appends x2 up to 2
    a commits 2
    c commits 2
    b commits 2
  `,
  );
  assert.ok(story.sent.includes('b stream-end a'), story.sent.join(', '));
});

test('a wiped disk: the same id with another uid is no voter, catches up, and is swapped in by one change', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1', 'x2');
  story.crash('c');
  story.wipe('c');
  story.start('c');
  story.pass(50);
  expect(
    story,
    `
    c is following, epoch 2
    c stores epoch 1 from 0 on
    c stores epoch 2 from 0 on
    c commits 1
    c commits 2
    register: epoch 2 of a, members a1 b1 c2
  `,
  );
});

for (const how of ['unknown, done', 'unknown, not done'] as const)
  test(`a change of members, its outcome ${how}: both sets count until it is known`, () => {
    const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
    story.nextWrite = how;
    story.event('a', { type: 'want-members', ids: ['a', 'b'] });
    story.pass(50);
    story.append('a', 'x2');
    expect(
      story,
      how === 'unknown, done'
        ? `
    register: epoch 2 of a, members a1 b1
    a hears nothing from Consul
    a appends x2 up to 2
    a commits 2
    b commits 2
    c commits 2
  `
        : `
    a hears nothing from Consul
    register: epoch 2 of a, members a1 b1
    a appends x2 up to 2
    a commits 2
    b commits 2
    c commits 2
  `,
    );
  });

test('a change of members, the leader dies before its write: the next one finds the old set', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  story.isolate('b', ['a']);
  story.hold('c');
  story.append('a', 'x2');
  story.event('a', { type: 'want-members', ids: ['a', 'b'] });
  story.crash('a');
  story.release('c');
  story.join('b');
  story.pass(2000);
  expect(
    story,
    `
    b is leaderless, epoch 2
    a appends x2 up to 2
    c is leaderless, epoch 2
    register: epoch 3 of c, members a1 b1 c1
    c stores epoch 3 from 2 on
    c is leading, epoch 3
    b is following, epoch 3
    b stores epoch 3 from 2 on
    c commits 2
    b commits 2
  `,
  );
});

test('the register is lost while a leader leads: it is written again in the same epoch', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  story.loseRegister();
  story.pass(50);
  expect(
    story,
    `
    Consul lost the register
    register: epoch 2 of a, members a1 b1 c1
  `,
  );
});

test('the register and the leader are lost: only all members together rebuild it', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  story.crash('a');
  story.loseRegister();
  story.pass(3000);
  story.say('a comes back');
  story.start('a');
  story.pass(3000);
  expect(
    story,
    `
    b is leaderless, epoch 2
    c is leaderless, epoch 2
    Consul lost the register
    a comes back
    register: epoch 3 of c, members a1 b1 c1
    c stores epoch 3 from 1 on
    c is leading, epoch 3
    b is following, epoch 3
    a is following, epoch 3
    b stores epoch 3 from 1 on
    a stores epoch 3 from 1 on
  `,
  );
});

test('a leader that no majority answers steps down', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  for (const one of ['b', 'c']) story.deaf.add(one);
  story.isolate('b');
  story.isolate('c');
  story.pass(1200);
  expect(
    story,
    `
    b is leaderless, epoch 2
    c is leaderless, epoch 2
    a is leaderless, epoch 2 (quiet)
  `,
  );
});

test('a replica stops if it is asked to truncate below its own commit', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1', 'x2');
  story.crash('a', 'b', 'c');
  for (const id of ['a', 'b']) {
    const disk = story.disks.get(id)!;
    disk.records.length = 1;
    disk.syncedEnd = 1;
    disk.commit = 1;
  }
  story.start('a', 'b');
  story.pass(1000);
  story.start('c');
  story.pass(50);
  expect(
    story,
    `
    b is leaderless, epoch 2
    c is leaderless, epoch 2
    register: epoch 3 of a, members a1 b1 c1
    a stores epoch 3 from 1 on
    a is leading, epoch 3
    b is following, epoch 3
    b stores epoch 3 from 1 on
    c is following, epoch 3
    c stops: truncation-below-commit
  `,
  );
});

test('a candidate whose writes stay unsettled asks Consul again and again, with pauses', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  story.writesLost = true;
  story.asked = 0;
  story.crash('a');
  story.pass(2000);
  const { asked } = story;
  assert.ok(asked >= 10, `only ${asked} questions in 2 s`);
  // One read and one write by each of the two.
  assert.ok(asked <= 4 * (2000 / DEFAULT_TIMINGS.preVoteRetryMs), `${asked} questions in 2 s`);
  story.writesLost = false;
  story.pass(100);
  assert.ok(['b', 'c'].some((id) => story.state(id).leading?.phase === 'serving'));
});

test('a candidate that finds an old register asks Consul again and again, with pauses', () => {
  const story = new Story(['a', 'b', 'c']);
  story.start('a', 'b', 'c');
  story.pass(100);
  const backup = story.register;
  const first = ['a', 'b', 'c'].find((id) => story.state(id).leading)!;
  const [second, third] = ['a', 'b', 'c'].filter((id) => id !== first) as [string, string];
  story.event(first, { type: 'transfer', to: second });
  story.pass(100);
  story.crash(first, second);
  story.restoreRegister(backup);
  story.asked = 0;
  story.pass(2000);
  const { asked } = story;
  assert.ok(asked >= 10, `only ${asked} questions in 2 s`);
  assert.ok(asked <= 2000 / DEFAULT_TIMINGS.preVoteRetryMs, `${asked} questions in 2 s`);
  story.start(first, second);
  story.pass(2000);
  assert.ok([first, second, third].some((id) => story.state(id).leading?.phase === 'serving'));
});

/** The log of `id` is damaged, and now ends at `end`. If `isBounded`, its tail still showed how far it had reached. */
function spoil(story: Story, id: string, end: number, isBounded = false): void {
  const disk = story.disks.get(id)!;
  const upperBound = { epoch: disk.epochs.at(-1)!.epoch, end: disk.records.length };
  disk.records.length = end;
  disk.syncedEnd = end;
  disk.commit = Math.min(disk.commit, end);
  disk.state = { ...disk.state, uncertain: true, ...(isBounded && { upperBound }) };
}

test('a voter that may have lost records does not elect a leader together with one that lacks them', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  story.isolate('c');
  story.append('a', 'x2');
  story.crash('a', 'b');
  spoil(story, 'b', 1);
  story.join('c');
  story.start('b');
  story.say('two of three are up');
  story.pass(5000);
  assert.equal(story.state('b').uncertain, true);
  story.say('all are up');
  story.start('a');
  story.pass(2000);
  expect(
    story,
    `
    c is leaderless, epoch 2
    a appends x2 up to 2
    a commits 2
    b commits 2
    b is leaderless, epoch 2
    two of three are up
    all are up
    register: epoch 3 of a, members a1 b1 c1
    a stores epoch 3 from 2 on
    a is leading, epoch 3
    b is following, epoch 3
    c is following, epoch 3
    b stores epoch 3 from 2 on
    b commits 2
    c stores epoch 3 from 2 on
    c commits 2
  `,
  );
  assert.equal(story.state('b').uncertain, false);
  assert.equal(story.disks.get('b')!.state.uncertain, undefined);
});

test('three voters that may have lost records elect a leader only together, and it adopts the highest position', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1', 'x2', 'x3');
  story.crash('a', 'b', 'c');
  spoil(story, 'a', 1);
  spoil(story, 'b', 1);
  spoil(story, 'c', 3);
  story.start('a', 'b');
  story.say('two of three are up');
  story.pass(5000);
  story.say('all are up');
  story.start('c');
  story.pass(2000);
  expect(
    story,
    `
    b is leaderless, epoch 2
    c is leaderless, epoch 2
    two of three are up
    all are up
    register: epoch 3 of c, members a1 b1 c1
    c stores epoch 3 from 3 on
    c is leading, epoch 3
    a is following, epoch 3
    b is following, epoch 3
    a stores epoch 3 from 3 on
    a commits 3
    b stores epoch 3 from 3 on
    b commits 3
  `,
  );
  for (const id of ['a', 'b', 'c']) assert.equal(story.disks.get(id)!.state.uncertain, undefined);
});

test('a voter that may have lost records of the present epoch is uncertain until it has what was committed', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1', 'x2');
  story.crash('b');
  spoil(story, 'b', 1);
  story.isolate('b');
  story.start('b');
  story.hold('b', 'synced');
  story.join('b');
  story.pass(50);
  assert.equal(story.log('b'), story.log('a'));
  assert.equal(
    story.state('b').uncertain,
    true,
    'it has the epoch entry of the epoch, but not on disk what the leader committed',
  );
  story.release('b');
  story.pass(50);
  assert.equal(story.state('b').uncertain, false);
  assert.equal(story.disks.get('b')!.state.uncertain, undefined);
});

test('an uncertain voter counts with a voter that reaches its upper bound, and gets its records back', () => {
  for (const damaged of ['b', 'c']) {
    const story = Story.begin(['a', 'b', 'c'], 'a', 'x1', 'x2');
    story.crash('a', 'b', 'c');
    spoil(story, damaged, 1, true);
    story.start('b', 'c');
    story.pass(2000);
    for (const id of ['b', 'c']) {
      assert.deepEqual([story.log(id), story.state(id).commit], ['x1 x2 | 1@0 2@0 3@2', 2]);
      assert.deepEqual(Object.keys(story.disks.get(id)!.state), Object.keys(story.disks.get('a')!.state));
    }
  }
});

test('an uncertain voter does not count with a voter that is one record short of its upper bound', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1', 'x2');
  story.isolate('c');
  story.append('a', 'x3');
  story.crash('a', 'b');
  spoil(story, 'b', 1, true);
  story.join('c');
  story.start('b');
  story.pass(5000);
  assert.equal(story.register.value?.epoch, 2, 'nobody has taken the register');
  story.start('a');
  story.pass(2000);
  for (const id of ['a', 'b', 'c']) assert.match(story.log(id), /^x1 x2 x3 /);
});

test('an upper bound compares by epoch first: a longer log of an older epoch does not reach it', () => {
  const story = Story.begin(['a', 'b', 'c'], 'c', 'x1');
  story.isolate('c');
  story.append('c', 'y2', 'y3', 'y4');
  story.pass(3000);
  story.append(story.state('a').leading ? 'a' : 'b', 'x2');
  story.crash('a', 'b');
  spoil(story, 'b', 1, true);
  story.join('c');
  story.start('b');
  story.pass(5000);
  assert.deepEqual([story.state('b').role.kind, story.state('c').role.kind], ['leaderless', 'leaderless']);
  story.start('a');
  story.pass(2000);
  for (const id of ['a', 'b', 'c']) assert.match(story.log(id), /^x1 x2 \|/);
});

test('an uncertain voter keeps its upper bound when it stores a promise', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1', 'x2');
  story.crash('a', 'b', 'c');
  spoil(story, 'b', 1, true);
  story.start('b');
  story.hold('b', 'synced');
  story.start('c');
  story.pass(500);
  const { promisedEpoch, uncertain, upperBound } = story.disks.get('b')!.state;
  assert.deepEqual([promisedEpoch, uncertain, upperBound], [3, true, { epoch: 2, end: 2 }]);
});

test('a single member that may have lost records leads with what it has', () => {
  const story = Story.begin(['a'], 'a', 'x1', 'x2');
  story.crash('a');
  spoil(story, 'a', 1, true);
  story.start('a');
  story.pass(2000);
  const { role, commit, uncertain } = story.state('a');
  assert.deepEqual([role.kind, commit, uncertain], ['leading', 1, false]);
});
