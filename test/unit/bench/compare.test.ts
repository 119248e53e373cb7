import assert from 'node:assert/strict';
import { test } from 'node:test';
import { besidePeers, COMPARISONS, compare, inTurn } from '../../bench/compare.ts';
import type { LatencyResult } from '../../bench/latency.ts';
import { reportOf } from '../../bench/reports.ts';

const OURS = {
  ratePerSecond: 200,
  p50Ms: 1,
  p99Ms: 3,
  p999Ms: 5,
  usage: { cores: { other: 0.1 } },
} as LatencyResult;
const THEIRS = {
  peer: 'other',
  setting: 'durable',
  size: 100,
  rate: 100,
  p50: 2,
  p99: 4,
  p999: 6,
  cpu: { other: 0.3 },
};
const printing = (...lines: string[]): string => `printf '%s\\n' '${lines.join("' '")}'`;

test('the ratio is that of the medians, and the range shows an outlier', async () => {
  const own = [30, 900, 20];
  const rows = await compare(
    [async () => [{ name: 'rate', own: own.pop() ?? 0, other: 10, otherCores: 0.1 }]],
    3,
  );
  assert.deepEqual(rows, [{ name: 'rate', own: 30, other: 10, otherCores: 0.1, ratio: 3, range: [2, 90] }]);
});

test('the two sides take turns at going first', async () => {
  const commands = [];
  const measure = async (command) => {
    commands.push(command);
    return { ...OURS, work: 'latency', sizeBytes: 1024, p50Ms: command === 'ours' ? 1 : 4 };
  };
  const [p50] = await compare([inTurn(COMPARISONS['nats-latency'], ['ours', 'theirs'], measure)], 2);
  assert.deepEqual(commands, ['ours', 'theirs', 'theirs', 'ours']);
  assert.equal(p50.ratio, 0.25);
});

test('each comparison names columns that its work reports', async () => {
  const result = {
    ...OURS,
    sizeBytes: 1024,
    records: 1,
    leaderRssMiB: [1],
    refused: {},
    loopDelay: {},
    idleLoopDelay: {},
    loggers: [],
  };
  for (const { command, columns } of Object.values(COMPARISONS)) {
    const [row] = reportOf({ ...result, work: command.split(' ')[0] }).rows;
    for (const column of columns) assert.ok(column in row, `${command}: ${column}`);
  }
});

test('each known workload of a peer is measured here with the same size', async () => {
  const lines = ['W1 throughput', 'W3 failover'].map((workload) => JSON.stringify({ ...THEIRS, workload }));
  const works: string[] = [];
  const pairs = await besidePeers(printing('built in 3 s', ...lines), async (work) => {
    works.push(work);
    return OURS;
  })();
  assert.deepEqual(works, ['throughput --size 100']);
  assert.deepEqual(
    pairs.map(({ own, other, otherCores }) => [own, other, otherCores]),
    [
      [200, 100, 0.3],
      [1, 2, 0.3],
      [3, 4, 0.3],
      [5, 6, 0.3],
    ],
  );
});

test('a command that fails or prints no figures is an error', async () => {
  await assert.rejects(besidePeers('exit 3'), /exit 3/);
  await assert.rejects(besidePeers('echo done'), /no figure/);
});
