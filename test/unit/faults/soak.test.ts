import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Containers } from '../../faults/soak/containers.ts';
import { assertFull, assertLevel } from '../../faults/soak/levels.ts';
import { assertKeepsUp, isSearchable } from '../../faults/soak/lines.ts';
import { run } from '../../support/cluster.ts';
import { Arrivals, assertAsPrinted, Tally } from '../../support/kube-lines.ts';
import { recordOf } from '../../support/printers.ts';

describe('the levels of a soak', () => {
  const LEVEL = {
    memory: 200,
    heap: 60,
    buffers: 60,
    files: 50,
    timers: 20,
    index: 900,
    log: 30,
    volume: 0.75,
    objects: 100,
  };
  const samplesOf = (name, valueAt) =>
    Array.from({ length: 60 }, (_, at) => ({ ...LEVEL, [name]: valueAt(at) }));

  test('a gauge may rise during the warm-up, rise and fall afterwards, and have single peaks', () => {
    assertLevel(samplesOf('index', (at) => 50 * Math.min(at, 20)));
    assertLevel(samplesOf('objects', (at) => 100 + 10 * (at % 7)));
    assertLevel(samplesOf('memory', (at) => (at === 58 ? 400 : 200)));
  });

  test('each gauge fails if nothing is freed', () => {
    for (const name of Object.keys(LEVEL))
      assert.throws(() => assertLevel(samplesOf(name, (at) => 10 * at)), new RegExp(`not level: ${name};`));
  });

  test('a slow leak fails, also below a sawtooth', () => {
    assert.throws(() => assertLevel(samplesOf('memory', (at) => 150 + 1.5 * at)), /not level: memory;/);
    assert.throws(
      () => assertLevel(samplesOf('objects', (at) => 5 * at + 10 * (at % 7))),
      /not level: objects;/,
    );
  });

  test('a volume must be full after the warm-up', () => {
    assertFull(samplesOf('volume', (at) => Math.min(0.75, at / 20)));
    assert.throws(() => assertFull(samplesOf('volume', () => 0.3)), /not filled the volume/);
  });

  test('an unused gauge and too few samples prove nothing', () => {
    assert.throws(() => assertLevel(samplesOf('index', () => 0)), /not level: index;/);
    assert.throws(() => assertLevel([LEVEL, LEVEL]), /too few/);
  });
});

describe('the containers of a soak', () => {
  const pod = (id, ended?) => ({
    metadata: { name: 'dlog-0' },
    status: {
      containerStatuses: [
        {
          containerID: `containerd://${id}`,
          state: {},
          lastState: ended
            ? { terminated: { containerID: 'containerd://first', reason: ended, exitCode: 137 } }
            : {},
        },
      ],
    },
  });
  const watching = () => {
    const containers = new Containers();
    containers.check([pod('first')]);
    return containers;
  };

  test('a restart and a replaced pod fail', () => {
    assert.throws(() => watching().check([pod('second', 'Error')]), /dlog-0 ended: Error, exit code 137/);
    assert.throws(() => watching().check([pod('second')]), /dlog-0 is gone/);
  });

  test('an expected end passes, unless memory ran out', () => {
    const containers = watching();
    containers.expectEnd('first');
    containers.check([pod('second', 'Error')]);
    assert.throws(() => containers.check([pod('second', 'OOMKilled')]), /OOMKilled/);
  });
});

test('lines may arrive twice or late, but a missing one stays missing', () => {
  const arrivals = new Arrivals();
  for (const number of [0, 1, 1, 3, 0, 4]) arrivals.add(number);
  assert.deepEqual([arrivals.next, arrivals.missing], [2, 1]);
  arrivals.add(2);
  assert.deepEqual([arrivals.next, arrivals.missing], [5, 0]);
});

test('a line is in order, late or repeated, and is missing until it arrives', () => {
  const arrivals = new Arrivals();
  arrivals.expect(6);
  assert.deepEqual(
    [0, 2, 2, 1, 0, 4].map((number) => arrivals.add(number)),
    ['inOrder', 'inOrder', 'repeated', 'misordered', 'repeated', 'inOrder'],
  );
  assert.equal(arrivals.missing, 3);
});

test('a repeated, misplaced, lost or changed record fails the check', () => {
  const [trace, one, two] = [0, 1, 2].map((n) => recordOf('job-1', n));
  const check = (records: string[]) => {
    const tally = new Tally();
    tally.expect(new Map([['job-1', 2]]));
    for (const record of records) tally.add(record);
    assertAsPrinted(tally.take());
  };
  check([trace, '{"reason":"Started"}', one, two]);
  assert.throws(() => check([trace, two, one, two]), /"misordered":1,"repeated":1/);
  assert.throws(() => check([trace, two, one]), /"misordered":1/);
  assert.throws(() => check([trace, one, one, two]), /"repeated":1/);
  assert.throws(() => check([trace, one]), /"lost":1/);
  assert.throws(() => check([trace, `${one}!`, two]), /"changed":1/);
  const parts = trace.split('\n');
  check([...parts, one, two]);
  assert.throws(() => check([...parts.slice(0, -1), one, two]), /"lost":1/);
  assert.throws(() => check([trace, parts[2], one, two]), /"repeated":1/);
  assert.throws(() => check([one, ...parts, two]), /"misordered":1,"repeated":0/);
  assert.throws(() => check([trace, two, `${one}!`]), /"changed":1/);
  assert.throws(() => check([...parts.slice(1), one, two, parts[0]]), /"misordered":1.*"lost":0/);
});

test('a lost record counts once, also if it arrives later, and hides no other fault', () => {
  const [trace, one, two, three] = [0, 1, 2, 3].map((n) => recordOf('job-1', n));
  const [head, ...rest] = trace.split('\n');
  const wrongIn = (...checks: string[][]) => {
    const tally = new Tally();
    tally.expect(new Map([['job-1', 2]]));
    return checks.map((records) => {
      for (const record of records) tally.add(record);
      const { inOrder, ...wrong } = tally.take();
      return Object.fromEntries(Object.entries(wrong).filter(([, count]) => count > 0));
    });
  };
  assert.deepEqual(wrongIn([trace, two], [three], [one]), [{ lost: 1 }, {}, {}]);
  assert.deepEqual(wrongIn([trace, one], [three], [two, two]), [{ lost: 1 }, {}, { repeated: 1 }]);
  assert.deepEqual(wrongIn([trace, two], [recordOf('job-1', 4)]), [{ lost: 1 }, { lost: 1 }]);
  assert.deepEqual(wrongIn([trace, two], [`${one}!`]), [{ lost: 1 }, { changed: 1 }]);
  assert.deepEqual(wrongIn([head, one, two], [], rest, [rest[0]]), [{ lost: 1 }, {}, {}, { repeated: 1 }]);
  assert.deepEqual(wrongIn([one, two], [head], rest), [{ lost: 1 }, {}, {}]);
  assert.deepEqual(wrongIn([...rest, one, two, head], [rest[0]])[1], { repeated: 1 });
});

describe('the lines of a soak', () => {
  const [nowMs, retentionMs] = [1_000_000, 100_000];
  const line = (printedAgoMs, storedAgoMs) => ({
    count: 8,
    printedMs: nowMs - printedAgoMs,
    storedMs: nowMs - storedAgoMs,
  });

  test('a line is searched after every logger has it, and long before it expires', () => {
    const lines = [line(20_000, 19_000), line(20_000, 5000), line(60_000, 20_000)];
    assert.deepEqual(
      lines.map((one) => isSearchable(one, nowMs, retentionMs)),
      [true, false, false],
    );
  });

  test('a live search that falls behind fails with its lag', () => {
    assertKeepsUp('writer', line(49_000, 48_000), nowMs, retentionMs);
    assert.throws(
      () => assertKeepsUp('writer', line(51_000, 50_000), nowMs, retentionMs),
      /the live search is 51000 ms behind writer. Its last line, 7, was stored after 1000 ms/,
    );
  });
});

test('a timeout names the command', async () => {
  await assert.rejects(run('sleep', ['600'], { timeoutMs: 1 }), { message: /^sleep 600: .*aborted/ });
});
