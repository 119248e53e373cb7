import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type CreateEvent, EventRecorder } from '../../../../src/common/kubernetes/events.ts';

const pod = { name: 'a', uid: 'u', resourceVersion: '1', role: null, epoch: 0 };
const never = new AbortController().signal;

class Sink {
  readonly tried: string[] = [];
  fail = false;
  readonly create: CreateEvent = async (_, event) => {
    const { reason, epoch } = event;
    this.tried.push('member' in event ? `${reason} ${epoch} ${event.member}` : `${reason} ${epoch}`);
    if (this.fail) throw new Error('refused');
  };
}

test('events are sent in order, each reason and epoch once', async () => {
  const sink = new Sink();
  const recorder = new EventRecorder(sink.create);
  recorder.record({ reason: 'LeaderElected', epoch: 1 });
  recorder.record({ reason: 'LeaderElected', epoch: 1 });
  recorder.record({ reason: 'LeaderLost', epoch: 1 });
  await Promise.all([recorder.flush(pod, never), recorder.flush(pod, never)]);
  assert.deepEqual(sink.tried, ['LeaderElected 1', 'LeaderLost 1']);
});

test('a refused event is dropped after three attempts', async () => {
  const sink = new Sink();
  sink.fail = true;
  const recorder = new EventRecorder(sink.create);
  recorder.record({ reason: 'LeaderElected', epoch: 1 });
  recorder.record({ reason: 'LeaderLost', epoch: 1 });
  for (let flush = 0; flush < 3; flush++) await recorder.flush(pod, never);
  assert.deepEqual(sink.tried, ['LeaderElected 1', 'LeaderElected 1', 'LeaderElected 1']);
  sink.fail = false;
  await recorder.flush(pod, never);
  assert.deepEqual(sink.tried.slice(3), ['LeaderLost 1']);
});

test('at most sixteen events wait, then the oldest is dropped', async () => {
  const sink = new Sink();
  const recorder = new EventRecorder(sink.create);
  for (let epoch = 1; epoch <= 20; epoch++) recorder.record({ reason: 'LeaderElected', epoch });
  await recorder.flush(pod, never);
  assert.equal(sink.tried.length, 16);
  assert.equal(sink.tried[0], 'LeaderElected 5');
});

test('changes of different members, and repeated changes of one, are separate events', async () => {
  const sink = new Sink();
  const recorder = new EventRecorder(sink.create);
  recorder.record({ reason: 'MemberAdded', epoch: 1, revision: 2, member: 'd' });
  recorder.record({ reason: 'MemberAdded', epoch: 1, revision: 2, member: 'd' });
  recorder.record({ reason: 'MemberAdded', epoch: 1, revision: 3, member: 'e' });
  recorder.record({ reason: 'MemberRemoved', epoch: 1, revision: 4, member: 'd' });
  recorder.record({ reason: 'MemberAdded', epoch: 1, revision: 5, member: 'd' });
  await recorder.flush(pod, never);
  assert.deepEqual(sink.tried, [
    'MemberAdded 1 d',
    'MemberAdded 1 e',
    'MemberRemoved 1 d',
    'MemberAdded 1 d',
  ]);
});
