// The timestamps of records must follow the clocks of a majority of the members, whatever single clocks show.

import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import { realClock } from '../../../../src/common/lib/clock.ts';
import { ReplicationDriver } from '../../../../src/logger/driver/index.ts';
import {
  CATCH_UP_RATE,
  CLOCK_STALE_MS,
  CLOCK_WRONG_MS,
  LogTime,
} from '../../../../src/logger/driver/log-time.ts';
import { Appends } from '../../../../src/storage/operations/appends.ts';
import { lastingSessions, StandingRegister } from '../../../fuzz/targets/peers/world.ts';
import { openOn } from '../../../support/log-fixture.ts';
import { MemoryDisk } from '../../../support/memory-disk.ts';
import { offered } from '../../../support/service.ts';
import { until } from '../../../support/until.ts';

const SECOND = 1000;
const HOUR = 3600 * SECOND;
const DAY = 24 * HOUR;
const START_MS = 1_800_000_000_000;

/** Loggers with one clock each. The first is the logger under test; its monotonic clock starts at 0. */
class Bench {
  readonly uids: readonly string[];
  /** The error of each clock. */
  readonly wrongMs: number[];
  readonly notes: string[] = [];
  /** The error of Consul's clock; null if it is unknown. */
  consulWrongMs: number | null = null;
  wanted = 0;
  nowMs = 0;
  /** How long the machines were suspended, which a monotonic clock does not count. */
  suspendedMs = 0;
  lastTimestampMs = START_MS - 30 * DAY;
  readonly time: LogTime;

  constructor(count: number) {
    this.uids = Array.from({ length: count }, (_, at) => `uid-${at}`);
    this.wrongMs = this.uids.map(() => 0);
    this.time = new LogTime({
      self: 'uid-0',
      members: () => this.uids,
      wanted: () => this.wanted,
      now: () => this.nowMs,
      wall: () => this.wall(0),
      consul: () => (this.consulWrongMs === null ? null : this.trueMs + this.consulWrongMs),
      lastTimestampMs: () => this.lastTimestampMs,
      note: (text) => void this.notes.push(text),
    });
  }

  get trueMs(): number {
    return START_MS + this.nowMs + this.suspendedMs;
  }

  wall(at: number): number {
    return this.trueMs + (this.wrongMs[at] ?? 0);
  }

  hear(...from: readonly number[]): void {
    for (const at of from) this.time.heard(`uid-${at}`, this.wall(at), 0);
  }

  /** A logger whose log time is settled connects. */
  connect(at: number): void {
    this.time.heard(`uid-${at}`, this.wall(at), 0, this.trueMs);
  }

  /** Lets time pass. The loggers in `from` send their clocks every second. */
  pass(ms: number, ...from: readonly number[]): void {
    for (const endMs = this.nowMs + ms; this.nowMs < endMs;) {
      this.nowMs = Math.min(endMs, this.nowMs + SECOND);
      this.hear(...from);
    }
  }

  append(): number {
    this.lastTimestampMs = Math.max(this.time.now(), this.lastTimestampMs);
    return this.lastTimestampMs;
  }

  /** How far log time, and the time that has certainly been reached, are ahead of the true time. */
  get aheadMs(): { now: number; certain: number } {
    return { now: this.time.now() - this.trueMs, certain: this.time.certainMs() - this.trueMs };
  }
}

const RIGHT = { now: 0, certain: 0 };

describe('log time', () => {
  it('does not jump with the leader’s clock, which is reported', () => {
    const bench = new Bench(3);
    bench.pass(SECOND, 1, 2);
    for (const wrongMs of [8 * DAY, -8 * DAY]) {
      bench.wrongMs[0] = wrongMs;
      bench.pass(60 * SECOND, 1, 2);
      assert.deepEqual(bench.aheadMs, RIGHT);
      assert.equal(bench.time.clockAheadMs, wrongMs);
    }
    bench.wrongMs[0] = 0;
    bench.pass(SECOND, 1, 2);
    assert.deepEqual(bench.notes, [
      "This machine's clock is 691200 s ahead of the time that the members agree on",
      "This machine's clock agrees with the other members again",
    ]);
  });

  it('does not jump with another logger’s clock, even while the third logger is unavailable', () => {
    const bench = new Bench(3);
    bench.pass(SECOND, 1, 2);
    for (const wrongMs of [8 * DAY, -8 * DAY]) {
      bench.wrongMs[1] = wrongMs;
      bench.pass(60 * SECOND, 1, 2);
      assert.deepEqual(bench.aheadMs, RIGHT);
      bench.pass(60 * SECOND, 1);
      assert.equal(bench.aheadMs.now, 0);
      assert.ok(bench.aheadMs.certain <= 0, 'what is certain may be behind');
    }
  });

  it('catches up at once when this machine alone was suspended', () => {
    const bench = new Bench(3);
    bench.pass(SECOND, 1, 2);
    bench.suspendedMs = 8 * DAY;
    bench.wrongMs[0] = -8 * DAY;
    bench.connect(1);
    assert.equal(bench.aheadMs.now, 0);
  });

  it('does not go back for a logger that was suspended', () => {
    const bench = new Bench(3);
    bench.pass(SECOND, 1, 2);
    bench.time.heard('uid-1', bench.trueMs - 8 * DAY, 0, bench.trueMs - 8 * DAY);
    assert.deepEqual(bench.aheadMs, RIGHT);
  });

  it('follows clocks that jump together by an hour a minute', () => {
    const bench = new Bench(3);
    bench.pass(SECOND, 1, 2);
    bench.wrongMs.fill(8 * DAY);
    bench.pass(12 * SECOND, 1, 2);
    const gainedMs = 12 * SECOND * CATCH_UP_RATE;
    assert.deepEqual(bench.aheadMs, { now: gainedMs, certain: gainedMs });
    bench.append();
    bench.wrongMs.fill(0);
    bench.pass(SECOND, 1, 2);
    assert.deepEqual(bench.aheadMs, RIGHT);
    assert.equal(bench.time.logAheadMs, gainedMs - SECOND);
    assert.equal(bench.append(), bench.trueMs + gainedMs - SECOND, 'the log does not go back');
    bench.pass(gainedMs, 1, 2);
    assert.equal(bench.append(), bench.trueMs, 'and goes on when that time has come');
    assert.equal(bench.time.logAheadMs, 0);
  });

  it('continues from the last timestamp after clocks that fell back are corrected', () => {
    const bench = new Bench(3);
    bench.pass(SECOND, 1, 2);
    const lastMs = bench.append();
    bench.wrongMs.fill(-8 * DAY);
    bench.pass(12 * SECOND, 1, 2);
    assert.equal(bench.append(), lastMs, 'it stands meanwhile');
    bench.wrongMs.fill(0);
    bench.pass(SECOND, 1, 2);
    assert.deepEqual(bench.aheadMs, RIGHT);
  });

  it('gains no more than that after a long time without comparisons', () => {
    const bench = new Bench(1);
    bench.time.now();
    bench.nowMs = 9 * DAY;
    bench.wrongMs[0] = 8 * DAY;
    assert.equal(bench.aheadMs.now, CLOCK_STALE_MS * CATCH_UP_RATE);
  });

  it('catches up after all machines were suspended', () => {
    const bench = new Bench(3);
    bench.pass(SECOND, 1, 2);
    bench.suspendedMs = 10 * HOUR;
    bench.pass(5 * 60 * SECOND, 1, 2);
    assert.equal(bench.aheadMs.now, -5 * HOUR);
    bench.pass(5 * 60 * SECOND, 1, 2);
    assert.deepEqual(bench.aheadMs, RIGHT);
  });

  it('follows the monotonic clock without other loggers, and no age is certain then', () => {
    const bench = new Bench(3);
    bench.pass(SECOND, 1, 2);
    bench.wrongMs[0] = 8 * DAY;
    bench.pass(HOUR);
    assert.deepEqual(bench.aheadMs, { now: 0, certain: Number.NEGATIVE_INFINITY });
  });

  it('is this machine’s time if the other loggers run a version that does not send theirs', () => {
    const bench = new Bench(3);
    bench.pass(HOUR);
    assert.deepEqual(bench.aheadMs, { now: 0, certain: Number.NEGATIVE_INFINITY });
    assert.equal(bench.time.clockAheadMs, null);
  });

  it('is correct while the log is ahead, whose timestamps then stand still', () => {
    const bench = new Bench(3);
    bench.lastTimestampMs = START_MS + 8 * DAY;
    bench.pass(HOUR, 1, 2);
    assert.deepEqual(bench.aheadMs, RIGHT);
    assert.equal(bench.append(), START_MS + 8 * DAY);
    assert.equal(bench.time.logAheadMs, 8 * DAY - HOUR);
  });

  it('adds the age of a reading to it', () => {
    const bench = new Bench(3);
    bench.wrongMs[0] = 8 * DAY;
    bench.nowMs = 5 * SECOND;
    bench.time.heard('uid-1', bench.wall(1) - 3 * SECOND, 3 * SECOND);
    bench.time.heard('uid-2', bench.wall(2) - 2 * SECOND, 2 * SECOND);
    assert.deepEqual(bench.aheadMs, RIGHT);
  });
});

describe('log time of a new process that hears two clocks which disagree', () => {
  /** Runs `check` with either clock wrong in either direction. */
  function eachSplit(check: (bench: Bench) => void, count = 3): void {
    for (const wrong of [0, 1])
      for (const wrongMs of [8 * DAY, -8 * DAY]) {
        const bench = new Bench(count);
        bench.wrongMs[wrong] = wrongMs;
        check(bench);
      }
  }

  it('is right as soon as it hears the third, whatever Consul’s clock says', () =>
    eachSplit((bench) => {
      bench.consulWrongMs = Math.min(...bench.wrongMs) + Math.max(...bench.wrongMs);
      bench.hear(1);
      bench.time.now();
      bench.hear(2);
      assert.deepEqual(bench.aheadMs, RIGHT);
    }));

  it('is not settled, so it tells no other logger', () =>
    eachSplit((bench) => {
      bench.consulWrongMs = 0;
      bench.pass(60 * SECOND, 1);
      assert.equal(bench.time.settledMs, null);
    }));

  it('takes the clock that the other logger’s log time confirms, whatever Consul’s clock says', () =>
    eachSplit((bench) => {
      bench.consulWrongMs = Math.min(...bench.wrongMs) + Math.max(...bench.wrongMs);
      bench.connect(1);
      bench.pass(60 * SECOND, 1);
      assert.equal(bench.aheadMs.now, 0);
    }));

  for (const count of [2, 3])
    it(`takes the clock that Consul’s confirms, among ${count} members, and reports its own if that is wrong`, () =>
      eachSplit((bench) => {
        bench.consulWrongMs = -SECOND;
        bench.hear(1);
        assert.equal(bench.aheadMs.now, 0);
        assert.equal(bench.time.clockAheadMs, bench.wrongMs[0]);
      }, count));

  it('takes no clock that is behind the log, whatever Consul’s clock says', () => {
    const bench = new Bench(3);
    bench.lastTimestampMs = START_MS - HOUR;
    bench.wrongMs[1] = bench.consulWrongMs = -8 * DAY;
    bench.hear(1);
    assert.deepEqual(bench.aheadMs, { now: 0, certain: -8 * DAY });
  });

  it('takes the earlier clock if Consul’s confirms neither', () => {
    const bench = new Bench(3);
    bench.wrongMs[0] = 8 * DAY;
    bench.consulWrongMs = 100 * DAY;
    bench.hear(1);
    assert.deepEqual(bench.aheadMs, RIGHT);
  });
});

describe('log time beside loggers that do not send their clocks', () => {
  it('is this machine’s time if Consul’s clock confirms it', () => {
    const bench = new Bench(3);
    bench.consulWrongMs = -SECOND;
    assert.deepEqual(bench.aheadMs, { now: 0, certain: Number.NEGATIVE_INFINITY });
  });

  it('is Consul’s time if not', () => {
    for (const wrongMs of [8 * DAY, -8 * DAY]) {
      const bench = new Bench(3);
      bench.consulWrongMs = 0;
      bench.wrongMs[0] = wrongMs;
      assert.deepEqual(bench.aheadMs, { now: 0, certain: Number.NEGATIVE_INFINITY });
    }
  });
});

it('two of five loggers are a minority, also while only three are members', () => {
  const bench = new Bench(3);
  bench.wanted = 5;
  bench.consulWrongMs = 0;
  bench.wrongMs[0] = bench.wrongMs[1] = 8 * DAY;
  bench.hear(1, 2);
  assert.deepEqual(bench.aheadMs, RIGHT);
});

it('a sole member’s log time is its clock, whatever Consul’s clock says', () => {
  const bench = new Bench(1);
  bench.consulWrongMs = 8 * DAY;
  assert.deepEqual(bench.aheadMs, RIGHT);
});

/** The events between two appends: time passes, some clocks are set, and some are received. */
const step = fc.record({
  // Log time does not compare the clocks again within less than the minimum.
  ms: fc.integer({ min: 10, max: 20 * SECOND }),
  setMs: fc.array(fc.integer({ min: -20 * DAY, max: 20 * DAY }), { maxLength: 7 }),
  heard: fc.uniqueArray(fc.integer({ min: 1, max: 6 })),
});
const story = fc.record({ count: fc.integer({ min: 1, max: 7 }), steps: fc.array(step, { maxLength: 60 }) });

describe('log time with random clocks', () => {
  it('is never ahead of the true time because of a minority, and not behind once all clocks are known', async () => {
    const tell = fc.record({ story, known: fc.boolean() });
    await fc.assert(
      fc.property(tell, ({ story: { count, steps }, known }) => {
        const bench = new Bench(count);
        const minority = count - (Math.floor(count / 2) + 1);
        if (known) bench.hear(...bench.uids.keys());
        for (const { ms, setMs, heard } of steps) {
          bench.nowMs += ms;
          for (const [at, wrongMs] of setMs.slice(0, minority).entries()) bench.wrongMs[at] = wrongMs;
          bench.hear(...heard.filter((at) => at < count));
          const { now, certain } = bench.aheadMs;
          assert.ok(certain <= 0, `certain is ${certain} ms ahead`);
          // Without the clocks of a majority, only the own clock is used.
          if (bench.time.clockAheadMs === null) continue;
          assert.ok(now <= 0, `log time is ${now} ms ahead`);
          if (known) assert.ok(now >= -1, `log time is ${-now} ms behind`);
        }
      }),
    );
  });

  it('is right from the start on, whichever clocks are heard and whatever the log holds', async () => {
    const idleMs = fc.constantFrom(0, HOUR, 30 * DAY, START_MS);
    await fc.assert(
      fc.property(story, idleMs, fc.nat(6), ({ count, steps }, idleMs, firstWrong) => {
        const bench = new Bench(count);
        bench.lastTimestampMs = START_MS - idleMs;
        bench.consulWrongMs = 0;
        // One of two is no minority, but Consul's clock decides between them.
        const wrongCount = count === 2 ? 1 : Math.floor((count - 1) / 2);
        for (const { ms, setMs, heard } of steps) {
          bench.nowMs += ms;
          for (const [at, wrongMs] of setMs.slice(0, wrongCount).entries())
            bench.wrongMs[(firstWrong + at) % count] = wrongMs;
          bench.hear(...heard.filter((at) => at < count));
          const offMs = bench.append() - bench.trueMs;
          assert.ok(Math.abs(offMs) <= CLOCK_WRONG_MS, `a stamp is off by ${offMs} ms`);
          assert.ok(bench.aheadMs.certain <= 0);
        }
      }),
    );
  });

  it('never goes back in the log, gains at a limited rate, and is never later than a majority’s clocks', async () => {
    await fc.assert(
      fc.property(story, ({ count, steps }) => {
        const bench = new Bench(count);
        const majority = Math.floor(count / 2) + 1;
        const said = new Map<number, { wallMs: number; nowMs: number }>();
        const hear = (from: readonly number[]): void => {
          bench.hear(...from);
          for (const at of from) said.set(at, { wallMs: bench.wall(at), nowMs: bench.nowMs });
        };
        hear([...bench.uids.keys()].slice(1));
        let before = { timeMs: bench.append(), nowMs: 0 };
        for (const { ms, setMs, heard } of steps) {
          bench.nowMs += ms;
          for (const [at, wrongMs] of setMs.slice(0, count).entries()) bench.wrongMs[at] = wrongMs;
          hear(heard.filter((at) => at < count));
          const timeMs = bench.append();
          const { nowMs } = bench;
          assert.ok(timeMs >= before.timeMs);
          assert.ok(timeMs - before.timeMs <= (1 + CATCH_UP_RATE) * (nowMs - before.nowMs) + 1);
          if (timeMs > before.timeMs) {
            said.set(0, { wallMs: bench.wall(0), nowMs });
            const future = [...said.values()].filter(
              (one) => nowMs - one.nowMs <= CLOCK_STALE_MS && one.wallMs + nowMs - one.nowMs < timeMs,
            );
            assert.ok(future.length < majority, `${future.length} of ${count} call ${timeMs} future`);
          }
          before = { timeMs, nowMs };
        }
      }),
    );
  });
});

/** The leader of a cluster of one, with clocks that the test can set. */
async function soleLeader() {
  const { log, state } = await openOn(new MemoryDisk());
  const self = { id: 'a', uid: log.uid, peer: 'a:1' };
  const moved = { monotonicMs: 0, wallMs: START_MS };
  const beganMs = performance.now();
  const driver = new ReplicationDriver({
    self,
    api: 'http://a',
    bootstrap: [self],
    log,
    state,
    register: new StandingRegister({ value: null, index: 0, session: null }),
    sessions: lastingSessions,
    transport: {
      start: () => {},
      setPeers: () => {},
      send: () => {},
      setHeartbeat: () => {},
      stepped: () => {},
      close: async () => {},
    },
    clock: {
      ...realClock,
      now: () => performance.now() + moved.monotonicMs,
      wall: () => performance.now() - beganMs + moved.wallMs,
    },
    newUuid: () => 'claim',
    onFatal: assert.fail,
  });
  const limits = { maxPendingBytes: 2 ** 20, maxPendingRequests: 100, appendTimeoutMs: 30_000 };
  const appends = new Appends({
    formatObstacle: () => null,
    lackOfRoom: () => null,
    log,
    replicated: driver,
    limits,
    clock: realClock,
    onAppended() {},
  });
  driver.start();
  await until('it leads', () => driver.role.kind === 'leader');
  return {
    log,
    driver,
    moved,
    append: () =>
      appends.appendBatch(offered([{ value: Buffer.alloc(8000) }], null), 0, log.tables.atEnd.settingsOf(0)),
  };
}

it('stamps records and determines their age', async (t) => {
  const { log, driver, moved, append } = await soleLeader();
  t.after(async () => {
    await driver.stop();
    await log.close();
  });
  const retain = () => driver.retain({ maxBytes: Number.POSITIVE_INFINITY, maxAgeMs: 7 * DAY });
  for (let count = 0; count < 20; count += 1) await append();
  moved.wallMs += 8 * DAY;
  await retain();
  await append();
  assert.equal(log.first, 0, 'nothing is that old');
  assert.ok(log.lastTimestampMs >= START_MS && log.lastTimestampMs < START_MS + DAY);
  moved.monotonicMs += 8 * DAY;
  await retain();
  assert.ok(log.first > 0, 'time has passed');
});
