// How often the core gets a tick: rarely while no timer is due soon, and often again from the event that ends this.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RegisterSnapshot } from '../../../../src/consensus/consul/types.ts';
import type { TransportHandlers } from '../../../../src/consensus/peers/types.ts';
import type { DriverOptions } from '../../../../src/logger/driver/dependencies.ts';
import { CALM_TICK_MS, ReplicationDriver, TICK_MS } from '../../../../src/logger/driver/driver.ts';
import { freshLog } from '../../../support/log-fixture.ts';

const LEADER = { id: 'b', uid: 'b1', peer: 'b:1' };
const CLAIM = { epoch: 1, incarnation: 'claim-1' };

/** A follower `a` of the leader `b`. It is not a member, so it never becomes a candidate, and ticks are its only timer. */
async function follower() {
  const { log, state } = await freshLog();
  const self = { id: 'a', uid: log.uid, peer: 'a:1' };
  const leader = { ...LEADER, api: 'http://b', incarnation: CLAIM.incarnation };
  const membersVersion = { epoch: 1, revision: 1 };
  const value = { epoch: 1, leader, members: [LEADER], membersVersion, revision: 1 };
  const snapshot: RegisterSnapshot = { value, index: 5, session: 'session-1' };
  const never = new Promise<never>(() => {});
  let nowMs = 1000;
  let timers: { atMs: number; run: () => void }[] = [];
  let handlers: TransportHandlers | null = null;
  let steps = 0;
  const options = {
    self,
    api: 'http://a',
    bootstrap: [],
    log,
    state,
    register: { watch: ({ onChange }: { onChange(now: RegisterSnapshot): void }) => onChange(snapshot) },
    sessions: { open: () => never },
    transport: {
      start: (given: TransportHandlers) => {
        handlers = given;
      },
      setHeartbeat: () => {},
      stepped: () => {
        steps += 1;
      },
      setPeers: () => {},
      send: () => {},
      close: async () => {},
    },
    clock: {
      now: () => nowMs,
      wall: () => nowMs,
      soon: (run: () => void) => setImmediate(run),
      after: (ms: number, run: () => void) => {
        const timer = { atMs: nowMs + ms, run };
        timers.push(timer);
        return () => {
          timers = timers.filter((one) => one !== timer);
        };
      },
    },
    newUuid: () => 'claim-2',
    onFatal: assert.fail,
  };
  const driver = new ReplicationDriver(options as unknown as DriverOptions);
  driver.start();
  assert.ok(handlers);
  return {
    driver,
    log,
    handlers: handlers as TransportHandlers,
    pass: (ms: number) => {
      nowMs += ms;
      const due = timers.filter(({ atMs }) => atMs <= nowMs);
      timers = timers.filter(({ atMs }) => atMs > nowMs);
      for (const { run } of due) run();
    },
    /** Steps reported to the transport. */
    steps: () => steps,
    /** Milliseconds until each timer fires. */
    due: () => timers.map(({ atMs }) => atMs - nowMs),
  };
}

test('a follower with a leader ticks rarely, and often again once the leader is lost', async (t) => {
  const { driver, log, handlers, pass, due } = await follower();
  t.after(async () => {
    await driver.stop();
    await log.close();
  });
  assert.deepEqual(due(), [TICK_MS]);
  handlers.connected(1, LEADER);
  handlers.heartbeat(LEADER.uid, { promisedEpoch: 1, claim: CLAIM, established: true });
  pass(TICK_MS);
  assert.deepEqual(due(), [CALM_TICK_MS]);
  pass(20);
  assert.deepEqual(due(), [CALM_TICK_MS - 20]);
  handlers.disconnected(1);
  assert.deepEqual(due(), [TICK_MS], 'sooner than the next rare tick');
  pass(TICK_MS);
  assert.deepEqual(due(), [TICK_MS]);
});

test('each event counts as a step, so a long turn with many events does not look stuck', async (t) => {
  const { driver, log, handlers, steps } = await follower();
  t.after(async () => {
    await driver.stop();
    await log.close();
  });
  const before = steps();
  handlers.connected(1, LEADER);
  handlers.heartbeat(LEADER.uid, { promisedEpoch: 1, claim: CLAIM, established: true });
  assert.ok(steps() - before >= 2, `${steps() - before} steps`);
});
