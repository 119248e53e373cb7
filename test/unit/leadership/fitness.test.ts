// When a leader transfers its leadership: with a damaged log, a pod that the Service does not route to, or a full volume.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { watchFitness } from '../../../src/leadership/fitness.ts';
import type { Role } from '../../../src/storage/operations/replicated-log.ts';

const LEADER: Role = { kind: 'leader', epoch: 1 };
const FOLLOWER: Role = { kind: 'follower', epoch: 2, leader: null };
const MiB = 2 ** 20;
const memberOf = (id: string) => ({ id, role: id === 'a' ? 'leader' : 'follower' });

/** `tick` lets the time pass until the next check. */
function watched(t, transfer) {
  t.mock.timers.enable({ apis: ['setInterval'] });
  const ending = new AbortController();
  const log = { damage: null, full: false, sizeBytes: 1000 * MiB, capacityBytes: Infinity, headroomBytes: 0 };
  const refused = [];
  const replicated = { role: LEADER, state: {}, transfer, members: ['a', 'b', 'c'].map(memberOf) };
  const routing = { obstacle: null, routable: [], atLeastAsRoutable: ['b', 'c'] };
  const reports = { capacities: [], warnings: [] };
  const out = { info() {}, warn: (text) => refused.push(text.split(': ')[1]) };
  watchFitness({ replicated, log, reports, routing, nowMs: () => 0, out }, ending.signal);
  t.after(() => ending.abort());
  const tick = async (): Promise<void> => {
    t.mock.timers.tick(1000);
    await new Promise((resolve) => setImmediate(resolve));
  };
  return { log, routing, reports, refused, replicated, tick };
}

test('a leader with damage hands over each time that it leads, but not to a member with damage', async (t) => {
  const asked = [];
  const { log, reports, routing, replicated, tick } = watched(t, async (to) => void asked.push(to));
  const leadBeside = async (...damaged: string[]) => {
    replicated.role = FOLLOWER;
    await tick();
    replicated.role = LEADER;
    reports.warnings = damaged.map((logger) => ({ code: 'log-damaged', logger }));
    reports.warnings.push({ code: 'disk-filling', logger: 'c' });
    await tick();
    return asked.splice(0);
  };
  assert.deepEqual(await leadBeside(), []);
  log.damage = 'segment 0';
  assert.deepEqual(await leadBeside(), [null]);
  assert.deepEqual(await leadBeside(), [null]);
  assert.deepEqual(await leadBeside('b'), ['c']);
  assert.deepEqual(await leadBeside('b', 'c'), []);
  replicated.members.length = 1;
  routing.atLeastAsRoutable = [];
  assert.deepEqual(await leadBeside(), []);
});

test('no leader leaves for a member with a worse fault', async (t) => {
  const { log, reports, routing, after } = withVolumes(t);
  const roomy = { b: 900, c: 800 };
  reports.warnings = [{ code: 'log-damaged', logger: 'b' }];
  assert.deepEqual(await after(3, 0, roomy), ['c']);
  routing.atLeastAsRoutable = ['b'];
  assert.deepEqual(await after(3, 0, roomy), []);
  log.damage = 'segment 0';
  assert.deepEqual(await after(3, 900, roomy), []);
});

test('a transfer in progress is left alone', async (t) => {
  const { replicated, after } = withVolumes(t);
  replicated.state.leading = { transfer: {} };
  assert.deepEqual(await after(5, 0, { b: 900, c: 900 }), []);
});

test('a refused transfer is repeated, but reported once', async (t) => {
  let transfers = 0;
  const { log, refused, tick } = watched(t, async () => {
    transfers += 1;
    throw new Error('nobody is there');
  });
  log.damage = 'segment 0';
  for (let looks = 0; looks < 3; looks += 1) await tick();
  assert.equal(transfers, 3);
  assert.deepEqual(refused, ['nobody is there']);
});

test('a leader whose pod is not ready hands over to the first pod that can take over', async (t) => {
  const asked: (string | null)[] = [];
  const { routing, refused, tick } = watched(t, async (to) => {
    asked.push(to);
    if (to === 'logger-0') throw new Error('logger-0 is not a follower among the members');
    return { epoch: 1, to: String(to) };
  });
  routing.obstacle = 'unready';
  routing.mayBeDropped = true;
  routing.routable = ['logger-0', 'logger-1', 'logger-2'].map((id) => ({ id }));
  await tick();
  assert.deepEqual(asked.splice(0), ['logger-0', 'logger-1']);
  assert.deepEqual(refused, []);
  // The transfer started but failed.
  await tick();
  await tick();
  assert.deepEqual(asked, ['logger-1', 'logger-2']);
});

/** `after` sets the free MiB of the leader's volume and of those that report, lets seconds pass, and returns who was asked to take over. */
function withVolumes(t) {
  const asked = [];
  const { log, reports, routing, replicated, tick } = watched(t, async (to) => void asked.push(to));
  const after = async (seconds: number, own: number, others: Record<string, number>) => {
    log.capacityBytes = log.sizeBytes + own * MiB;
    reports.capacities = Object.entries(others).map(([logger, free]) => ({
      logger,
      bytes: log.sizeBytes + free * MiB,
    }));
    for (let second = 0; second < seconds; second += 1) await tick();
    return asked.splice(0);
  };
  return { log, reports, routing, replicated, after };
}

test('a leader whose volume alone is full hands over to the one with the most room, each time that it leads', async (t) => {
  const { replicated, after } = withVolumes(t);
  assert.deepEqual(await after(3, 0, { c: 900, b: 20 }), ['c']);
  replicated.role = FOLLOWER;
  assert.deepEqual(await after(3, 0, { c: 900, b: 20 }), []);
  replicated.role = LEADER;
  assert.deepEqual(await after(1, 0, { c: 900, b: 20 }), ['c']);
});

test('a small volume may lead until it is about to be full', async (t) => {
  const { after } = withVolumes(t);
  const others = { b: 900, c: 900 };
  assert.deepEqual(await after(10, 80, others), []);
  const asked = [];
  for (const own of [70, 60, 50]) asked.push(await after(1, own, others));
  assert.deepEqual(asked, [[], [], ['b']]);
});

test('nobody hands over unless a majority has clearly more room', async (t) => {
  const { log, replicated, after } = withVolumes(t);
  log.full = true;
  for (const others of [{ b: 3, c: 3 }, { b: 900, c: 0 }, { b: 900 }])
    assert.deepEqual(await after(5, 0, others), []);
  assert.deepEqual(await after(5, 7, { b: 17, c: 17 }), []);
  assert.deepEqual(await after(5, -16, { b: 0, c: 0 }), []);
  replicated.members.push(memberOf('d'), memberOf('e'));
  assert.deepEqual(await after(5, 0, { b: 900, c: 900, d: 0, e: 0 }), []);
  assert.deepEqual(await after(3, 0, { b: 900, c: 900, d: 900, e: 0 }), ['b']);
});

test('volumes that fill up together cause no handover, although their reports are late', async (t) => {
  const { after } = withVolumes(t);
  assert.deepEqual(await after(5, 100, { b: 900, c: 900 }), []);
  assert.deepEqual(await after(2, 0, { b: 900, c: 900 }), []);
  assert.deepEqual(await after(5, 0, { b: 0, c: 0 }), []);
});

test('the space for packs is no room, except for a leader that lacks it', async (t) => {
  const { log, after } = withVolumes(t);
  log.headroomBytes = 256 * MiB;
  assert.deepEqual(await after(5, 200, { b: 256, c: 256 }), []);
  assert.deepEqual(await after(3, 100, { b: 256, c: 256 }), ['b']);
});

test('a handover names its fault', async (t) => {
  const faults = [];
  const { log, routing, tick } = watched(t, async (_, reason, fault) => void faults.push([reason, fault]));
  log.damage = 'segment 0';
  await tick();
  log.damage = null;
  Object.assign(routing, { podFault: 'unready', mayBeDropped: true, routable: [{ id: 'b' }] });
  await tick();
  assert.deepEqual(faults, [
    ['unfit', 'log-damaged'],
    ['unfit', 'pod-unready'],
  ]);
});
