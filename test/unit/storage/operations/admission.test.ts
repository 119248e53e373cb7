import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import * as fc from 'fast-check';
import { MemoryBudget } from '../../../../src/common/memory/memory-budget.ts';
import { Admission } from '../../../../src/storage/operations/admission.ts';

const admission = () => new Admission({ maxPendingRequests: 2, maxPendingBytes: 10 });

test('an append counts from entering until leaving', () => {
  const gate = admission();
  const first = gate.enter(4);
  const second = gate.enter(0);
  second.resize(6);
  assert.deepEqual(gate.pending, { requests: 2, bytes: 10 });
  first.resize(1);
  first.leave();
  first.leave();
  assert.deepEqual(gate.pending, { requests: 1, bytes: 6 });
  second.leave();
  assert.deepEqual(gate.pending, { requests: 0, bytes: 0 });
});

test('the limit of requests refuses the next append', () => {
  const gate = admission();
  const first = gate.enter(0);
  gate.enter(0);
  assert.equal(gate.refusal(0), 'too-many-requests');
  assert.throws(() => gate.enter(0), { code: 'too-many-requests' });
  first.leave();
  assert.equal(gate.refusal(0), null);
  gate.enter(0);
});

test('the limit of bytes refuses what does not fit, and leaves the counts unchanged', () => {
  const gate = admission();
  const ticket = gate.enter(8);
  assert.equal(gate.refusal(2), null);
  assert.equal(gate.refusal(3), 'overloaded');
  assert.throws(() => gate.enter(3), { code: 'overloaded' });
  assert.throws(() => ticket.resize(11), { code: 'overloaded' });
  assert.deepEqual(gate.pending, { requests: 1, bytes: 8 });
  gate.enter(2);
});

test('an append that has left cannot reserve bytes again', () => {
  const gate = admission();
  const ticket = gate.enter(1);
  ticket.leave();
  assert.throws(() => ticket.resize(2), /has left/);
  assert.deepEqual(gate.pending, { requests: 0, bytes: 0 });
});

const MiB = 2 ** 20;
const SENDER = { socket: {}, onEvicted() {} };

test('small appends have room beside bodies that fill the limit, but not beside appends that do', () => {
  const gate = new Admission({ maxPendingRequests: 2, maxPendingBytes: MiB });
  const large = gate.begin();
  assert.equal(large.receive(MiB - 1, MiB, SENDER), true);
  // Small bodies that stall too use up only their part of the room.
  let stalled = 0;
  while (gate.begin().receive(9999, 10_000, SENDER)) stalled += 1;
  assert.deepEqual([stalled, gate.refusal(10_000), gate.pending.requests], [13, null, 0]);
  assert.equal(gate.begin().receive(1, MiB / 8, SENDER), false);
  large.resize(MiB);
  assert.equal(gate.refusal(10_000), 'overloaded');
});

test('while half of the limit is arriving, a request takes room for its rest at once', () => {
  const gate = new Admission({ maxPendingRequests: 2, maxPendingBytes: 8 * MiB });
  gate.begin().receive(4 * MiB, 5 * MiB, SENDER);
  const held = [1, 1].map((size) => gate.begin().receive(size, MiB, SENDER) && gate.pending.bytes);
  assert.deepEqual(held, [4 * MiB + 1, 5 * MiB + 1]);
});

function gateWith(spareBytes, log = { unwrittenBytes: 0 }) {
  const memory = Object.assign(new MemoryBudget(), { spareBytes });
  return new Admission({ maxPendingRequests: 100, maxPendingBytes: 64 * MiB }, undefined, memory, log);
}

test('without memory for their copies, the largest requests are read one at a time', async () => {
  const begun = (spareMiB) => {
    const gate = gateWith(() => spareMiB * MiB);
    return [1, 2, 3].map(() => gate.begin().receive(1000, 40 * MiB, SENDER));
  };
  assert.deepEqual(begun(120), [true, true, true]);
  assert.deepEqual(begun(119), [true, false, false]);

  const gate = gateWith(() => 0);
  const [first, second] = [gate.begin(), gate.begin()];
  first.receive(1000, 40 * MiB, SENDER);
  second.receive(1000, 40 * MiB, SENDER);
  const waiting = second.wait(true);
  assert.equal(first.receive(40 * MiB, 40 * MiB, SENDER), true);
  first.leave();
  assert.equal(await waiting, true);
  assert.equal(gate.pending.bytes, 40 * MiB);
});

test('while memory is short, slow senders and busy ones leave each other room', () => {
  const besideSlow = (count, wholeMiB) => {
    const gate = gateWith(() => 0);
    for (let begun = 0; begun < count; begun += 1) gate.begin().receive(1000, wholeMiB * MiB, SENDER);
    return gate.begin().receive(1000, 4 * MiB, SENDER);
  };
  assert.deepEqual([besideSlow(1, 40), besideSlow(100, 4)], [true, true]);
  const busy = gateWith(() => 0);
  busy.enter(24 * MiB);
  assert.equal(busy.begin().receive(1000, 40 * MiB, SENDER), true);
});

test('while memory is short, large requests are not read until the disk has caught up', async () => {
  const begins = (spareMiB, unwrittenMiB, sizeBytes = 1000, wholeBytes = 4 * MiB) =>
    gateWith(() => spareMiB * MiB, { unwrittenBytes: unwrittenMiB * MiB })
      .begin()
      .receive(sizeBytes, wholeBytes, SENDER);
  assert.deepEqual([begins(0, 16), begins(0, 17), begins(12, 200)], [true, false, true]);
  const [small, arrived, chunked] = [
    begins(0, 17, 1, 64 * 1024),
    begins(0, 17, MiB, MiB),
    begins(0, 17, MiB, null),
  ];
  assert.deepEqual({ small, arrived, chunked }, { small: true, arrived: true, chunked: false });

  const log = { unwrittenBytes: 17 * MiB };
  const gate = gateWith(() => 0, log);
  const ticket = gate.begin();
  ticket.receive(1000, 4 * MiB, SENDER);
  const waiting = ticket.wait(true);
  log.unwrittenBytes = 0;
  gate.enter(1).leave();
  assert.equal(await waiting, true);
});

test('requests that arrive in any order all finish, within the limit', async () => {
  const request = fc.record({
    pieces: fc.integer({ min: 2, max: 10 }),
    leavesAt: fc.nat(30),
    pause: fc.nat(2),
  });
  // Memory becomes short at any moment, and stops being so.
  const spare = fc.array(fc.constantFrom(0, Infinity), { minLength: 1 });
  const property = fc.property(fc.array(request, { maxLength: 12 }), spare, async (requests, spares) => {
    let checks = 0;
    const memory = Object.assign(new MemoryBudget(), { spareBytes: () => spares[checks++ % spares.length] });
    const gate = new Admission({ maxPendingRequests: 3, maxPendingBytes: 10 * MiB }, undefined, memory);
    let finished = 0;
    const arrive = async ({ pieces, leavesAt, pause }: (typeof requests)[number]) => {
      const ticket = gate.begin();
      for (let piece = 1; piece <= pieces && piece !== leavesAt; piece += 1) {
        if (!ticket.receive(piece * MiB, pieces * MiB, SENDER)) assert.ok(await ticket.wait(false));
        assert.ok(gate.pending.bytes <= 11.25 * MiB && gate.pending.requests <= 3);
        for (let left = pause; left >= 0; left -= 1) await null;
      }
      ticket.leave();
      finished += 1;
    };
    for (const one of requests) void arrive(one);
    await turn();
    assert.deepEqual([finished, gate.pending], [requests.length, { requests: 0, bytes: 0 }]);
  });
  await fc.assert(property, { seed: 1, numRuns: 1000 });
});
