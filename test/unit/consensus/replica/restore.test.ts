// A first start, by what the loggers have found in the bucket. test/integration/bucket covers the start with a backup.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { lostMembers, whyLeaderless } from '../../../../src/consensus/replica/index.ts';
import { Story } from './story.ts';

const ALL = ['a', 'b', 'c'];

test('a log begins empty only once no connected logger expects a backup', () => {
  const story = new Story(ALL);
  let found: string | null = 'the bucket has not answered yet';
  story.seeds = { a: () => null, b: () => null, c: () => found };
  story.start(...ALL);
  story.pass(5000);
  assert.equal(story.register.value, null);
  found = null;
  story.pass(5000);
  assert.ok(ALL.some((id) => story.state(id).leading?.phase === 'serving'));
});

test('a wiped logger names the members that it waits for, and not a backup that it does not need', () => {
  const story = new Story(ALL);
  story.start(...ALL);
  story.pass(5000);
  story.crash(...ALL);
  for (const id of ['a', 'b']) story.wipe(id);
  story.seeds = { a: () => 'a person must choose', b: () => 'a person must choose' };
  story.start(...ALL);
  story.pass(30_000);
  story.loseRegister();
  story.pass(30_000);
  assert.match(whyLeaderless(story.state('a')), /register in Consul is missing.*whose volume is new/);
});

test('a wiped logger that has never seen the register names the logger that has the log', () => {
  const story = new Story(ALL);
  story.start(...ALL);
  story.pass(5000);
  story.append(
    ALL.find((id) => story.state(id).leading),
    'a record',
  );
  story.crash(...ALL);
  for (const id of ['a', 'b']) story.wipe(id);
  story.loseRegister();
  story.seeds = { a: () => 'a person must choose', b: () => 'a person must choose' };
  story.start(...ALL);
  story.pass(3000);
  assert.equal(lostMembers(story.state('a')), null);
  assert.match(whyLeaderless(story.state('a')), /an earlier one is known to c$/);
});
