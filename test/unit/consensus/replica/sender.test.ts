// Tests how the point where two logs diverge is found: the pure function, and scenarios in which a leader
// matches its followers.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { match, wholeUnder } from '../../../../src/consensus/replica/sender.ts';
import { Story } from './story.ts';

const epochEntry = (epoch: number, start: number): { epoch: number; start: number } => ({ epoch, start });

const source = { first: 0, end: 30, epochs: [epochEntry(1, 0), epochEntry(3, 10), epochEntry(5, 20)] };

test('two logs are equal up to the smaller end of the last shared epoch', () => {
  const shorter = { first: 0, end: 15, epochs: [epochEntry(1, 0), epochEntry(3, 10)], complete: true };
  assert.deepEqual(match(source, shorter), { kind: 'shared', end: 15, epoch: 3 });
  const longer = { ...shorter, end: 25 };
  assert.deepEqual(match(source, longer), { kind: 'shared', end: 20, epoch: 3 });
  const parted = { ...shorter, epochs: [epochEntry(1, 0), epochEntry(2, 7), epochEntry(4, 12)] };
  assert.deepEqual(match(source, parted), { kind: 'shared', end: 7, epoch: 1 });
});

test('without a shared epoch the log is truncated to 0, or restarted if the sender lacks offset 0', () => {
  const strange = { first: 0, end: 8, epochs: [epochEntry(2, 0)], complete: true };
  assert.deepEqual(match(source, strange), { kind: 'shared', end: 0, epoch: 0 });
  assert.deepEqual(match({ ...source, first: 5 }, strange), { kind: 'restart' });
  assert.deepEqual(match(source, { ...strange, complete: false }), { kind: 'older', below: 2 });
});

test('a log that ends below the first offset of the sender is restarted', () => {
  const behind = { first: 0, end: 4, epochs: [epochEntry(1, 0)], complete: true };
  assert.deepEqual(match({ ...source, first: 5 }, behind), { kind: 'restart' });
  const parted = { first: 0, end: 12, epochs: [epochEntry(1, 0), epochEntry(2, 4)], complete: true };
  assert.deepEqual(match({ ...source, first: 5 }, parted), { kind: 'restart' });
});

test('an epoch with two starts cannot be matched', () => {
  const lying = { first: 0, end: 15, epochs: [epochEntry(3, 9)], complete: false };
  assert.deepEqual(match(source, lying), { kind: 'disagree', epoch: 3 });
});

test('our log contains a whole log if its last epoch extends as far in ours', () => {
  const cases = [
    [{ epoch: 3, end: 15 }, epochEntry(3, 10)],
    [{ epoch: 3, end: 20 }, epochEntry(3, 10)],
    [{ epoch: 5, end: 30 }, epochEntry(5, 20)],
    // The other log continues in an epoch that ended earlier here, is ahead, or has an epoch that is unknown
    // here.
    [{ epoch: 3, end: 21 }, null],
    [{ epoch: 5, end: 31 }, null],
    [{ epoch: 4, end: 12 }, null],
    [{ epoch: 0, end: 0 }, null],
  ] as const;
  for (const [position, expected] of cases) assert.deepEqual(wholeUnder(source, position), expected);
  assert.equal(wholeUnder({ ...source, first: 16 }, { epoch: 3, end: 15 }), null);
});

test('a new leader skips matching for followers whose whole log it has', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1', 'x2');
  story.isolate('c');
  story.append('a', 'x3');
  story.sent.length = 0;
  story.event('a', { type: 'transfer', to: 'b' });
  story.pass(50);
  story.join('c');
  story.pass(50);
  for (const one of ['a', 'c']) assert.ok(story.sent.includes(`b epoch-entry ${one}`), `${one} is followed`);
  assert.deepEqual(
    story.sent.filter((line) => / (tail|truncate|ready) /.test(line)),
    [],
  );
  for (const one of ['a', 'c']) assert.equal(story.log(one), story.log('b'));
});

test('a follower whose log is not as in its promise is matched', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  story.isolate('c');
  story.append('a', 'x2');
  story.sent.length = 0;
  story.tamper = (message) =>
    message.type === 'follow' && message.from
      ? { ...message, from: { ...message.from, end: message.from.end + 1 } }
      : message;
  story.join('c');
  assert.deepEqual(
    story.sent.filter((line) => / (follow|tail|truncate|ready) /.test(line)),
    ['a follow c', 'c tail a', 'a truncate c', 'c ready a'],
  );
  assert.equal(story.log('c'), story.log('a'));
  story.append('a', 'x3');
  assert.equal(story.log('c'), story.log('a'));
});

test('a follower with more unknown epochs than fit in a page is asked for older ones', () => {
  const story = Story.begin(['a', 'b', 'c'], 'a', 'x1');
  story.crash('c');
  const disk = story.disks.get('c')!;
  for (let epoch = 3; epoch <= 200; epoch += 1) disk.epochs.push(epochEntry(epoch, 1));
  story.trace.length = 0;
  story.start('c');
  story.append('a', 'x2');
  assert.deepEqual(story.trace, [
    'c is following, epoch 2',
    'c truncates to 1, epoch 2',
    'a appends x2 up to 2',
    'a commits 2',
    'b commits 2',
    'c commits 2',
  ]);
});
