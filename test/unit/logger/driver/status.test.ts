// The status of the members while there is no leader.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { commitIsCurrent, memberStatus } from '../../../../src/logger/driver/status.ts';
import { Story } from '../../consensus/replica/story.ts';

const leaderAt = (story: Story, id: string): string | undefined =>
  memberStatus(story.state(id), new Map()).find(({ role }) => role === 'leader')?.id;

test('a lost leader no longer has the role of a leader', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  assert.equal(leaderAt(story, 'b'), 'a');
  assert.equal(leaderAt(story, 'a'), 'a');
  const state = story.state('b');
  const leaderless: typeof state = { ...state, role: { kind: 'leaderless', epoch: state.role.epoch } };
  assert.notEqual(leaderless.leader, null, 'it is still remembered');
  const roles = memberStatus(leaderless, new Map()).map(({ role }) => role);
  assert.deepEqual(roles, ['follower', 'follower', 'follower']);
});

// A follower may have been down for a long time. Its stored commit offset does not show which records were
// acknowledged meanwhile.

const current = (story: Story, id: string): boolean => commitIsCurrent(story.state(id));

test('a leader’s commit is current, and a follower’s once its leader has sent it', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  assert.deepEqual(
    ['a', 'b', 'c'].map((id) => current(story, id)),
    [true, true, true],
  );
});

test('a follower that returns in the same epoch needs the commit of its new stream', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  story.crash('b');
  story.append('a', 'x2');
  // The leader's commit offset has not arrived yet.
  story.tamper = (message) => ('commit' in message ? { ...message, commit: -1 } : message);
  story.start('b');
  const { receiver, commit, log } = story.state('b');
  assert.deepEqual([receiver?.phase, commit, log.epochs.at(-1)?.epoch], ['ready', 1, receiver?.claim.epoch]);
  assert.equal(current(story, 'b'), false);
  story.tamper = (message) => message;
  story.append('a', 'x3');
  assert.equal(current(story, 'b'), true);
});

test('a new leader’s commit is not current below the start of its epoch, because more may have been acknowledged', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  story.tamper = (message) => ('commit' in message ? { ...message, commit: 0 } : message);
  story.append('a', 'x2');
  assert.equal(story.state('a').commit, 2);
  for (const id of ['a', 'c']) story.hold(id, 'log-changed');
  story.event('a', { type: 'transfer', to: 'b' });
  story.pass(100);
  const { leading, commit } = story.state('b');
  assert.deepEqual([leading?.phase, leading?.start, commit], ['serving', 2, 1]);
  assert.equal(current(story, 'b'), false);
  story.release('c');
  story.pass(50);
  assert.equal(story.state('b').commit, 2);
  assert.equal(current(story, 'b'), true);
});
