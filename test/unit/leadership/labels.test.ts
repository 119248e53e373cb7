import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { type Pod, type PodPatch, parseEpoch, patchRequest } from '../../../src/common/kubernetes/pods.ts';
import { compare, keepsLabel, NEVER_LED, type WantedRole } from '../../../src/leadership/labels.ts';
import { PodStore } from '../../support/pod-store.ts';
import { SEED } from '../../support/random.ts';

const pod = (name: string, role: string | null, epoch: number): Pod => ({
  name,
  uid: name,
  resourceVersion: '1',
  role,
  epoch,
});
const summary = (patches: readonly PodPatch[]) =>
  patches.map((patch) => [patch.pod.name, patch.role, patch.epoch]);

test('a follower removes the label of its own pod only, and keeps the epoch', () => {
  const pods = [pod('a', 'leader', 3), pod('b', 'leader', 2), pod('c', null, 0)];
  assert.deepEqual(summary(compare({ role: 'follower' }, 'a', pods).patches), [['a', 'follower', 3]]);
  assert.deepEqual(summary(compare({ role: 'follower' }, 'c', pods).patches), [['c', 'follower', 0]]);
});

test('a leader labels itself, removes the label of the former one, and writes its epoch to all pods', () => {
  const pods = [pod('a', 'follower', 0), pod('b', 'leader', 4), pod('c', 'follower', 4)];
  const { patches, supersededBy } = compare({ role: 'leader', epoch: 5 }, 'a', pods);
  assert.equal(supersededBy, null);
  assert.deepEqual(summary(patches), [
    ['a', 'leader', 5],
    ['b', 'follower', 5],
    ['c', 'follower', 5],
  ]);
});

test('nothing is patched if all labels are right', () => {
  const pods = [pod('a', 'leader', 5), pod('b', 'follower', 5)];
  assert.deepEqual(compare({ role: 'leader', epoch: 5 }, 'a', pods), { patches: [], supersededBy: null });
  assert.deepEqual(compare({ role: 'follower' }, 'b', pods), { patches: [], supersededBy: null });
});

test('a leader that finds a higher epoch removes its own label and patches nothing else', () => {
  const pods = [pod('a', 'leader', 5), pod('b', 'leader', 3), pod('c', 'follower', 6)];
  const { patches, supersededBy } = compare({ role: 'leader', epoch: 5 }, 'a', pods);
  assert.equal(supersededBy, 6);
  assert.deepEqual(summary(patches), [['a', 'follower', 5]]);
});

test('an annotation that is not a whole number above 0 counts as no epoch', () => {
  assert.equal(parseEpoch('12'), 12);
  for (const text of [undefined, '', '0', '-1', '1.5', '1e3', ' 1', '99999999999999999', 'x']) {
    assert.equal(parseEpoch(text), 0, String(text));
  }
});

test('a former leader keeps its label while it can expect a successor, and yields only to a higher epoch', () => {
  const pods = [pod('a', 'leader', 1), pod('b', 'leader', 2), pod('c', 'follower', 2)];
  const keepers = (succession, nowMs) =>
    ['a', 'b', 'c'].filter((name) => keepsLabel(succession, name, pods, nowMs));
  const known = { ledUntilMs: 0, knowsLeader: true, hasWaited: true };
  assert.deepEqual(keepers(known, 39_000), ['b']);
  assert.deepEqual(keepers(known, 40_000), []);
  assert.deepEqual(keepers({ ...known, hasWaited: false }, 40_000), ['a', 'b']);
  assert.deepEqual(keepers({ ...known, knowsLeader: false }, 2000), []);
  assert.deepEqual(keepers({ ...NEVER_LED, knowsLeader: true }, 0), []);
});

/** Each logger has its own, perhaps old, view of the pods. */
class Model {
  readonly pods = new PodStore();
  readonly wanted = new Map<string, WantedRole>();
  readonly views = new Map<string, readonly Pod[]>();

  constructor(names: readonly string[]) {
    for (const name of names) {
      this.pods.add(name);
      this.wanted.set(name, { role: 'follower' });
    }
  }

  look(name: string): void {
    this.views.set(name, this.pods.list());
  }

  /** Sends one of the patches that follow from the logger's view. */
  send(name: string, which: number): void {
    const { patches } = compare(this.wanted.get(name)!, name, this.views.get(name) ?? []);
    const patch = patches[which % Math.max(patches.length, 1)];
    if (patch === undefined) return;
    const before = this.pods.get(patch.pod.name)!;
    const { status } = this.pods.patch(before.name, patchRequest(patch));
    if (status === 200)
      assert.ok(
        patch.epoch >= before.epoch,
        `epoch ${patch.epoch} has overruled ${before.epoch} on ${before.name}`,
      );
  }
}

const NAMES = ['a', 'b', 'c'];
const step = fc.record({
  who: fc.constantFrom(...NAMES),
  what: fc.constantFrom('lead', 'follow', 'terminate', 'look', 'look', 'send', 'send', 'send'),
  which: fc.nat(5),
});

test('in any order of calls, epochs never fall and only the newest leader ends up labelled', async () => {
  const property = fc.property(fc.array(step, { maxLength: 60, size: 'max' }), (steps) => {
    const model = new Model(NAMES);
    let epoch = 0;
    let newest: string | null = null;
    for (const { who, what, which } of steps) {
      if (what === 'look') model.look(who);
      else if (what === 'terminate') model.pods.update(who, { isTerminating: true });
      else if (what === 'send') model.send(who, which);
      else if (what === 'follow') {
        model.wanted.set(who, { role: 'follower' });
        if (newest === who) newest = null;
      } else {
        // The old leader does not know it: it still wants the label, and its patches may still arrive.
        model.wanted.set(who, { role: 'leader', epoch: ++epoch });
        newest = who;
      }
    }
    if (newest === null) return;
    for (let round = 0; round < NAMES.length * 4; round++) {
      for (const name of NAMES) {
        model.look(name);
        for (let which = 0; which < NAMES.length; which++) model.send(name, which);
      }
    }
    assert.deepEqual(model.pods.labelled, [newest]);
  });
  await fc.assert(property, { numRuns: 500, seed: SEED });
});
