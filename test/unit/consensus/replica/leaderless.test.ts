// Tests the messages for operators while there is no leader, and the conditions for rebuilding the register
// with their permission.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { offsetsInDoubt, whyLeaderless } from '../../../../src/consensus/replica/index.ts';
import { doubtOf } from '../../../../src/consensus/replica/predicates.ts';
import { Story } from './story.ts';

const ALL = ['a', 'b', 'c'];

/** Requests a rebuild of the register from `id`, and returns its answer. */
function rebuild(story: Story, id: string, empty = false): string | undefined {
  story.trace.length = 0;
  story.event(id, { type: 'rebuild-register', empty });
  story.pass(3500);
  return story.trace.find((line) => line.startsWith(`${id} re`));
}

const leaderOf = (story: Story): string | undefined =>
  ALL.find((id) => story.state(id).leading?.phase === 'serving');

/** The release is removed, the volumes of `wiped` are deleted, and it is installed again. */
function reinstalled(...wiped: string[]): Story {
  const story = Story.begin(ALL, 'a', 'x1');
  story.crash(...ALL);
  for (const id of wiped) story.wipe(id);
  story.start(...ALL);
  story.pass(3000);
  return story;
}

test('all volumes are new: each logger names the members that the register wants', () => {
  const story = reinstalled(...ALL);
  for (const id of ALL)
    assert.equal(
      whyLeaderless(story.state(id)),
      'a leader needs 2 of the 3 members that the register in Consul names; missing: a, whose volume is new; b, whose volume is new; c, whose volume is new',
    );
  assert.match(
    rebuild(story, 'a') ?? '',
    /^a refuses: the register in Consul is still there: delete it first/,
  );
  assert.match(rebuild(story, 'a', true) ?? '', /^a refuses: the register in Consul is still there/);
});

test('all volumes are new and the register is deleted: only an operator begins an empty log', () => {
  const story = reinstalled(...ALL);
  const { epoch } = story.register.value!;
  story.loseRegister();
  story.pass(5000);
  assert.equal(leaderOf(story), undefined, 'a deleted register looks like a Consul that lost its data');
  assert.match(
    whyLeaderless(story.state('b')) ?? '',
    /^the register in Consul is missing; .*whose volume is new$/,
  );
  assert.equal(
    rebuild(story, 'b'),
    'b refuses: this logger is none of the members last seen: ask one of those, or begin with an empty log',
  );
  // They have stored the members from the register, but not its epoch.
  story.crash(...ALL);
  story.start(...ALL);
  assert.equal(rebuild(story, 'b', true), 'b rebuilt');
  assert.equal(leaderOf(story), 'b');
  assert.ok(story.register.value!.epoch > epoch + 1000);
  assert.equal(story.register.value?.members.length, 3);
  for (const id of ALL) assert.equal(whyLeaderless(story.state(id)), null);
  story.append('b', 'y1');
  story.pass(50);
  assert.equal(story.state('c').commit, 1);
});

test('a logger that never read the deleted register does not begin an empty log with those that did', () => {
  const story = reinstalled(...ALL);
  story.crash('c');
  story.wipe('c');
  story.loseRegister();
  story.start('c');
  story.pass(5000);
  assert.equal(leaderOf(story), undefined);
  assert.equal(
    whyLeaderless(story.state('c')),
    'the register in Consul is missing, and an earlier one is known to a, b',
  );
  assert.equal(rebuild(story, 'c', true), 'c rebuilt');
});

test('no log begins empty while a connected logger has records, whatever the operator wants', () => {
  for (const kept of ALL) {
    const story = reinstalled(...ALL.filter((id) => id !== kept));
    story.loseRegister();
    const [asked] = ALL.filter((id) => id !== kept) as [string];
    assert.equal(
      rebuild(story, asked, true),
      `${asked} refuses: a log cannot begin empty while loggers that have records are connected: ${kept}`,
    );
    assert.equal(rebuild(story, kept), `${kept} rebuilt`);
    assert.equal(leaderOf(story), kept);
    assert.match(story.log(asked), /^x1 /);
  }
});

test('an empty logger names the one that knows an earlier register', () => {
  const story = Story.begin(ALL, 'a', 'x1');
  story.crash(...ALL);
  for (const id of ['a', 'b']) story.wipe(id);
  story.loseRegister();
  story.start(...ALL);
  story.pass(2000);
  assert.equal(
    whyLeaderless(story.state('a')),
    'the register in Consul is missing, and an earlier one is known to c',
  );
});

test('a rebuild is refused while another logger leads, and done when this one is elected anyway', () => {
  const story = Story.begin(ALL, 'a', 'x1');
  assert.equal(rebuild(story, 'b'), 'b refuses: a leads or is about to');
  story.writesLost = true;
  story.crash('a');
  story.writesLost = false;
  assert.equal(rebuild(story, 'b'), 'b rebuilt');
  assert.equal(story.state('b').leading?.quorum, 'majority');
});

test('a rebuild is refused with the reason when Consul or the other loggers prevent it', () => {
  const story = Story.begin(ALL, 'a', 'x1');
  story.crash('a', 'b');
  story.loseRegister();
  story.pass(1000);
  assert.equal(
    whyLeaderless(story.state('c')),
    'the register in Consul is missing; it is written again once all members last seen agree; waiting for a, which is not connected; b, which is not connected',
  );
  story.writesLost = true;
  assert.equal(
    rebuild(story, 'c'),
    'c refuses: Consul has not confirmed the new register; it may still be written',
  );
  story.writesLost = false;
  assert.equal(rebuild(story, 'c'), 'c rebuilt');
});

test('a first start names the configured loggers that it waits for', () => {
  const story = new Story(ALL);
  story.start('b');
  story.pass(2000);
  const why = 'a first start needs a majority of the configured loggers; not connected: a, c';
  assert.equal(whyLeaderless(story.state('b')), why);
  assert.equal(rebuild(story, 'b', true), `b refuses: ${why}`);
});

test('a voter that may have lost records is named while it waits for all members', () => {
  const story = Story.begin(ALL, 'a', 'x1');
  story.crash(...ALL);
  const disk = story.disks.get('b')!;
  disk.state = { ...disk.state, uncertain: true };
  story.start('b', 'c');
  story.pass(2000);
  for (const id of ['b', 'c'])
    assert.equal(
      whyLeaderless(story.state(id)),
      'b may have lost records in a power failure or by damage, and counts only with all members; missing: a, which is not connected. If they cannot return, "dlog give-up 1-end" continues without the log\'s offsets 1-end',
    );
});

/** `a` is gone. `b` keeps one record and may have had five; `c` has two. */
function inDoubt(epochsAhead = 0): Story {
  const story = Story.begin(ALL, 'a', 'x1', 'x2');
  story.crash(...ALL);
  const disk = story.disks.get('b')!;
  Object.assign(disk, { records: ['x1'], syncedEnd: 1, commit: 1 });
  const upperBound = { epoch: disk.epochs.at(-1)!.epoch + epochsAhead, end: 5 };
  disk.state = { ...disk.state, uncertain: true, upperBound };
  story.start('b', 'c');
  story.pass(2000);
  return story;
}

const leads = (story: Story, id: string): boolean => story.state(id).leading?.phase === 'serving';

for (const asked of ['b', 'c'])
  test(`${asked} gives up only the offsets that no connected member has`, () => {
    const story = inDoubt();
    const { from, below } = offsetsInDoubt(story.state(asked))!;
    assert.deepEqual([from, below], [2, 5]);
    assert.match(whyLeaderless(story.state(asked))!, /"dlog give-up 2-4"/);
    story.event(asked, { type: 'give-up', offsets: { from, below } });
    story.pass(1000);
    assert.ok(leads(story, asked));
    for (const id of ['b', 'c']) {
      assert.deepEqual(story.disks.get(id)!.records, ['x1', 'x2']);
      assert.deepEqual([story.state(id).uncertain, story.state(id).givenUp], [false, null]);
      assert.equal(offsetsInDoubt(story.state(id)), null);
    }
  });

test('giving up a part of the offsets in doubt elects nobody', () => {
  const story = inDoubt();
  for (const offsets of [
    { from: 3, below: 5 },
    { from: 2, below: 4 },
  ]) {
    story.event('c', { type: 'give-up', offsets });
    story.pass(2000);
    assert.ok(!leads(story, 'b') && !leads(story, 'c'));
  }
});

test('if a voter may have had a later epoch, all offsets after its own are in doubt', () => {
  const { from, below } = offsetsInDoubt(inDoubt(1).state('c'))!;
  assert.deepEqual([from, below], [1, Number.POSITIVE_INFINITY]);
});

test('if the highest log may have other records than the voter, all that are not known as committed are in doubt', () => {
  // The leader of epoch 3 may have committed the voter's ten records. The other log has those of epoch 2 from offset 5 on.
  const other = { position: { epoch: 2, end: 20 } };
  for (const bound of [{ upperBound: { epoch: 3, end: 10 } }, {}]) {
    const voter = { position: { epoch: 1, end: 10 }, uncertain: true, ...bound };
    assert.deepEqual(doubtOf({ commit: 4 }, voter, [voter, other]), { from: 4, below: Infinity });
  }
});

test('the permission to give up offsets expires', () => {
  const story = inDoubt();
  story.crash('b');
  assert.equal(offsetsInDoubt(story.state('c')), null, 'a minority cannot give up anything');
  story.event('c', { type: 'give-up', offsets: { from: 2, below: 5 } });
  story.pass(3100);
  story.start('b');
  story.pass(2000);
  assert.ok(!leads(story, 'b') && !leads(story, 'c'));
});
