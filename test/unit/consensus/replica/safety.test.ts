// Tests single conditions of the rules that other tests do not cover. Each test must fail if only its
// condition is removed, which `npm run mutants` checks.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type {
  Claim,
  DurableState,
  Member,
  RegisterSnapshot,
} from '../../../../src/consensus/replica/index.ts';
import { Story } from './story.ts';

const UNKNOWN = { epoch: 0, revision: 0 };

const membersOf = ({ value }: RegisterSnapshot): string =>
  (value?.members ?? [])
    .map(({ id }) => id)
    .sort()
    .join(' ');

const leaderOf = (story: Story, ...ids: string[]): string | undefined =>
  ids.find((id) => story.state(id).leading?.phase === 'serving');

const linkTo = (story: Story, from: string, to: string): number =>
  story.state(from).byUid.get(story.disks.get(to)!.uid)!.link;

const member = (story: Story, id: string): Member => ({ id, uid: story.disks.get(id)!.uid, peer: `${id}:1` });

/** Sets the stored state of a logger that is down. */
function remember(story: Story, id: string, what: Partial<DurableState>): void {
  const disk = story.disks.get(id)!;
  disk.state = { ...disk.state, ...what };
}

/** Sends a promise request from `from` to `id`. */
function askPromise(story: Story, id: string, from: string, claim: Claim): void {
  const leader = { id: from, incarnation: claim.incarnation, api: `http://${from}`, peer: `${from}:1` };
  const { membersSeen: members, membersVersion: version } = story.state(id);
  story.sent.length = 0;
  story.event(id, {
    type: 'message',
    link: linkTo(story, id, from),
    message: { type: 'promise', claim, leader, electorate: { members, version } },
  });
}

test('rule 2: one incarnation of an epoch is promised, before a restart and after it', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  const { promised } = story.state('b');
  assert.ok(promised);
  for (const when of ['before', 'after']) {
    askPromise(story, 'b', 'c', { epoch: promised.epoch, incarnation: 'another' });
    assert.deepEqual(story.state('b').promised, promised, when);
    assert.ok(story.sent.includes('b refused c'), when);
    assert.ok(!story.sent.includes('b promised c'), when);
    story.crash('b');
    story.start('b');
  }
});

test('rule 2: a leader accepts no records before its own promise is on disk', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  story.hold('b', 'state-stored');
  story.event('a', { type: 'transfer', to: 'b' });
  story.pass(100);
  const { leading } = story.state('b');
  assert.equal(leading?.promises.size, 2, 'both others have promised');
  assert.equal(leading?.phase, 'promising');
  story.release('b');
  story.pass(50);
  assert.equal(story.state('b').leading?.phase, 'serving');
});

test('rule 2: a claim that was stored in advance does not count while another write replaces it', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  // The target does not learn that the leader has drained, so it asks for no promise.
  story.tamper = (message) =>
    message.type === 'drained' ? { ...message, claim: { epoch: 1, incarnation: 'void' } } : message;
  story.event('a', { type: 'transfer', to: 'c' });
  const claim = story.state('c').candidate!.claim!;
  const stored = () => story.disks.get('a')!.state.promisedIncarnation;
  assert.equal(stored(), claim.incarnation);
  // After a restore of Consul, another claim wins the same epoch.
  story.hold('a', 'state-stored');
  const { value, index } = story.register;
  const rival = { ...value!, leader: { ...value!.leader, incarnation: 'rival' } };
  story.event('a', {
    type: 'register',
    snapshot: { value: rival, index: index + 1, session: null },
    token: null,
  });
  askPromise(story, 'a', 'c', claim);
  assert.notEqual(stored(), claim.incarnation);
  assert.ok(!story.sent.includes('a promised c'));
  story.release('a');
  assert.ok(story.sent.includes('a promised c'));
  assert.equal(stored(), claim.incarnation);
});

test('rule 2: a claim of the same epoch in the register never replaces a promise', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  const { register } = story;
  askPromise(story, 'b', 'c', { epoch: 9, incarnation: 'promised' });
  const leader = { ...register.value!.leader, id: 'c', incarnation: 'rival' };
  const snapshot = {
    ...register,
    index: register.index + 1,
    value: { ...register.value!, epoch: 9, leader },
  };
  story.event('b', { type: 'register', snapshot, token: null });
  assert.equal(story.disks.get('b')!.state.promisedIncarnation, 'promised');
});

test('rule 6: joint counting continues until the leader has stored the new members itself', () => {
  const story = new Story(['a', 'b', 'c', 'd']);
  story.start('a', 'b', 'c');
  story.pass(1500);
  const leader = leaderOf(story, 'a', 'b', 'c')!;
  story.hold(leader, 'state-stored');
  story.start('d');
  story.pass(500);
  assert.equal(membersOf(story.register), 'a b c d');
  assert.equal(story.state(leader).leading?.change?.phase, 'saving');
  story.release(leader);
  story.pass(50);
  assert.equal(story.state(leader).leading?.change, null);
});

test('rule 1: a lost register is written again with the members that it certainly had', () => {
  const story = new Story(['a', 'b', 'c', 'd']);
  story.start('a', 'b', 'c');
  story.pass(1500);
  const leader = leaderOf(story, 'a', 'b', 'c')!;
  story.hold(leader, 'state-stored');
  story.start('d');
  story.pass(500);
  assert.equal(story.state(leader).leading?.change?.phase, 'saving');
  story.loseRegister();
  story.pass(500);
  assert.equal(story.register.value?.leader.id, leader);
  assert.equal(membersOf(story.register), 'a b c d');
});

test('rule 6: a removed member does not run for leader', () => {
  const story = Story.begin(['a', 'b', 'c', 'd'], 'a', 'x1');
  story.event('a', { type: 'want-members', ids: ['a', 'b', 'c'] });
  story.pass(500);
  assert.equal(membersOf(story.register), 'a b c');
  story.sent.length = 0;
  story.crash('a');
  story.pass(1000);
  assert.equal(leaderOf(story, 'b', 'c', 'd'), story.register.value?.leader.id);
  assert.notEqual(story.register.value?.leader.id, 'd');
  assert.ok(!story.sent.some((line) => line.startsWith('d pre-vote ')), 'it asks nobody');
});

test('rule 6: a register with an old epoch elects nobody until all members answer', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  const backup = story.register;
  story.crash('c');
  story.event('a', { type: 'transfer', to: 'b' });
  story.pass(500);
  assert.equal(story.register.value?.leader.id, 'b');
  story.crash('a', 'b');
  story.restoreRegister(backup);
  story.start('a', 'c');
  story.pass(5000);
  assert.equal(story.register.value?.epoch, backup.value?.epoch);
  story.start('b');
  story.pass(2000);
  assert.ok(leaderOf(story, 'a', 'b', 'c'));
});

test('rule 6: no register is rebuilt while the members name different sets of the same age', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  story.crash('a', 'b', 'c');
  story.loseRegister();
  const [a, b, c] = ['a', 'b', 'c'].map((id) => member(story, id)) as [Member, Member, Member];
  for (const id of ['a', 'c']) remember(story, id, { members: [a, b, c], membersVersion: UNKNOWN });
  remember(story, 'b', { members: [a, b], membersVersion: UNKNOWN });
  story.start('a', 'b', 'c');
  story.pass(5000);
  assert.equal(story.register.value, null);
  story.crash('b');
  remember(story, 'b', { members: [a, b, c] });
  story.start('b');
  story.pass(2000);
  assert.equal(membersOf(story.register), 'a b c');
});

test('a confirmation waits for a round that began after it', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  const leading = story.state('a').leading!;
  const waiting = (): number[] => leading.confirmations.map(({ request }) => request);
  // The answers have not arrived yet.
  story.tamper = (message) => (message.type === 'confirmed' ? { ...message, round: -1 } : message);
  story.event('a', { type: 'confirm', request: 1 });
  const { claim, confirmRound: round } = leading;
  story.event('a', { type: 'confirm', request: 2 });
  assert.deepEqual(waiting(), [1, 2]);
  const answer = { type: 'confirmed', claim, round } as const;
  story.event('a', { type: 'message', link: linkTo(story, 'a', 'b'), message: answer });
  assert.deepEqual(waiting(), [2]);
});

test('rule 6: a first start waits for the answer of each connected logger, since one may have records', () => {
  for (const kept of ['a', 'b', 'c']) {
    const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
    story.crash('a', 'b', 'c');
    for (const id of ['a', 'b', 'c']) if (id !== kept) story.wipe(id);
    story.loseRegister();
    story.start('a', 'b', 'c');
    story.pass(5000);
    assert.equal(story.register.value, null, `${kept} has records`);
  }
});

test('rule 6: a rebuild that an operator allows waits for each connected member, since one may be ahead', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  story.isolate('c');
  story.append('a', 'x2');
  story.pass(50);
  story.crash('a');
  story.loseRegister();
  story.join('c');
  // The leader was lost a moment ago: b still vetoes a candidate that is behind it.
  story.pass(450);
  story.event('c', { type: 'rebuild-register', empty: false });
  story.pass(3000);
  assert.equal(membersOf(story.register), 'b c');
  assert.match(story.log('c'), /^x1 x2 /);
});

test('rule 2: a leader that is uncertain does not count its own promise', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  story.hold('b', 'state-stored');
  story.hold('c', 'state-stored');
  story.event('a', { type: 'transfer', to: 'b' });
  story.pass(20);
  Object.assign(story.state('b'), { uncertain: true });
  story.release('b');
  story.pass(20);
  assert.equal(story.state('b').leading?.phase, 'promising');
  story.release('c');
  story.pass(20);
  assert.equal(story.state('b').leading?.phase, 'serving');
});

test('rule 5: neither the leader nor a follower counts records that it has not synced', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  for (const id of ['a', 'b']) story.hold(id, 'synced');
  story.append('a', 'x2');
  story.pass(50);
  assert.equal(story.state('a').commit, 1);
  story.release('a');
  story.pass(100);
  assert.deepEqual([story.state('a').commit, story.state('b').log.end, story.state('b').commit], [2, 2, 1]);
});

const isConfirmed = (story: Story, id: string): boolean => {
  story.event(id, { type: 'confirm', request: 1 });
  return story.state(id).leading!.confirmations.length === 0;
};

test('a confirmation waits until the commit has reached the start of the epoch', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  story.tamper = (message) => (message.type === 'ack' ? { ...message, stream: -1 } : message);
  story.append('a', 'x2');
  story.crash('a');
  for (let waits = 0; waits < 100 && !leaderOf(story, 'b', 'c'); waits += 1) story.pass(10);
  assert.equal(isConfirmed(story, leaderOf(story, 'b', 'c')!), false);
});

test('a replica that has promised a higher epoch confirms no earlier leader', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  const { claim } = story.state('a').leading!;
  askPromise(story, 'b', 'c', { epoch: claim.epoch + 1, incarnation: 'later' });
  story.event('b', {
    type: 'message',
    link: linkTo(story, 'b', 'a'),
    message: { type: 'confirm', claim, round: 1 },
  });
  assert.ok(!story.sent.includes('b confirmed a'));
});

test('rule 6: during a change, a confirmation needs a majority of the new members too', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  story.writesLost = true;
  story.event('a', { type: 'want-members', ids: ['a', 'b'] });
  story.pass(10);
  story.isolate('b');
  assert.equal(isConfirmed(story, 'a'), false);
});

test('rule 6: joint counting continues until a majority of the old members has stored the new ones', () => {
  const story = Story.begin(['a', 'b', 'c', 'd'], 'a', 'x1');
  for (const id of ['c', 'd']) story.hold(id, 'state-stored');
  story.event('a', { type: 'want-members', ids: ['a', 'b', 'c'] });
  story.pass(200);
  assert.equal(story.state('a').leading?.change?.phase, 'saving');
  story.release('d');
  story.pass(50);
  assert.equal(story.state('a').leading?.change, null);
});

test('rule 6: the promise of a voter that knows newer members does not count', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  const newerMembers = { epoch: 99, revision: 0 };
  story.tamper = (message) => (message.type === 'promised' ? { ...message, newerMembers } : message);
  story.event('a', { type: 'transfer', to: 'b' });
  story.pass(100);
  assert.equal(story.state('b').leading?.phase, 'promising');
});

test('a log that has begun does not begin again with the backup that is still set', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  const seed = () => ({ first: 5, epochEntry: { epoch: 1, start: 0 }, snapshot: Buffer.alloc(0) });
  Object.assign(story.state('b').config, { seed });
  story.event('a', { type: 'transfer', to: 'b' });
  story.pass(100);
  assert.deepEqual([leaderOf(story, 'b'), story.state('b').log.end], ['b', 1]);
});
