// Tests which states raise a warning, and how often a warning is logged and becomes an Event.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { objectOf } from '../../../src/common/kubernetes/events.ts';
import { START_GRACE_MS, StartGrace } from '../../../src/common/lib/start-grace.ts';
import { clusterChecks, keptCheck, mayBeNew, volumeChecks } from '../../../src/logger/health/checks.ts';
import { HealthWatch } from '../../../src/logger/health/watch.ts';

const MiB = 1024 * 1024;
const GiB = 1024 * MiB;

function watched(checks) {
  let nowMs = 0;
  const lines = [];
  const events = [];
  const line = (level) => (_fields, text) => lines.push(`${level} ${text}`);
  const health = new HealthWatch({
    id: 'a',
    out: { warn: line('warn'), info: line('info') },
    record: (event) => events.push(event),
    nowMs: () => nowMs,
    wallMs: () => 1_000_000 + nowMs,
  });
  health.add(...checks);
  /** Returns the codes of the warnings after that time. */
  const pass = async (seconds) => {
    for (let second = 0; second < seconds; second += 1) {
      nowMs += 1000;
      await health.look();
    }
    return health.warnings.map(({ code }) => code);
  };
  return { health, lines, events, pass };
}

function volume({
  logBytes = 0,
  freeBytes = 8 * GiB,
  sizeBytes = 8 * GiB,
  maxLogBytes = Infinity,
  headroomBytes = 0,
} = {}) {
  const log = { full: false, isLimitedByFollowers: false, damage: null, sizeBytes: logBytes, headroomBytes };
  const folders = [];
  const disk = async () => ({ freeBytes, sizeBytes });
  const checks = volumeChecks({ id: 'a', log, maxLogBytes, disk, quarantines: async () => folders });
  return { log, folders, ...watched(checks) };
}

for (const [name, sizes, isFilling] of [
  ['an empty volume', {}, false],
  ['a volume with 16 % free', { logBytes: 84 * GiB, freeBytes: 16 * GiB, sizeBytes: 100 * GiB }, false],
  ['a volume with 14 % free', { logBytes: 86 * GiB, freeBytes: 14 * GiB, sizeBytes: 100 * GiB }, true],
  ["a laptop's crowded disk", { logBytes: MiB, freeBytes: 20 * GiB, sizeBytes: 500 * GiB }, false],
  ['a volume that other files have filled', { logBytes: MiB, freeBytes: 200 * MiB }, true],
  [
    'a small volume with little more than the reserve',
    { logBytes: 70 * MiB, freeBytes: 20 * MiB, sizeBytes: 90 * MiB },
    true,
  ],
  ['a small new volume', { freeBytes: 200 * MiB, sizeBytes: 210 * MiB }, false],
  ['a retention that just fits', { logBytes: 7 * GiB, freeBytes: GiB, maxLogBytes: 7.5 * GiB }, false],
  ['a retention that does not fit', { logBytes: 7 * GiB, freeBytes: GiB, maxLogBytes: 9 * GiB }, true],
  [
    'a retention that fits only without the space for packs',
    { logBytes: 7 * GiB, freeBytes: 700 * MiB, maxLogBytes: 7.5 * GiB, headroomBytes: 256 * MiB },
    true,
  ],
  ['a log beyond its retention', { logBytes: 7 * GiB, freeBytes: GiB, maxLogBytes: 4 * GiB }, true],
  ['a file system without a size', { freeBytes: Number.NaN, sizeBytes: Number.NaN }, false],
])
  test(`${name} is ${isFilling ? '' : 'not '}filling`, async () => {
    assert.deepEqual(await volume(sizes).pass(1), isFilling ? ['disk-filling'] : []);
  });

test('a full volume is logged each minute, and is a Warning Event each half hour', async () => {
  const { log, lines, events, pass, health } = volume({ logBytes: 8 * GiB, freeBytes: MiB });
  log.full = true;
  assert.deepEqual(await pass(31 * 60), ['disk-full']);
  assert.equal(health.warnings[0].since, 1_001_000);
  assert.equal(lines.length, 31);
  assert.match(lines[0], /^warn The volume of a is full.*runbooks\/disk-filling\.md$/);
  const objects = events.map((event) => objectOf({ name: 'a', uid: '12345678' }, event, 'logs'));
  assert.deepEqual(
    objects.map(({ type, reason, metadata }) => [type, reason, metadata.name]),
    [
      ['Warning', 'DiskFull', 'a.12345678.diskfull.1001000'],
      ['Warning', 'DiskFull', 'a.12345678.diskfull.2801000'],
    ],
  );
});

test('a leader that refuses records for its followers does not call its own volume full', async () => {
  const { log, lines, pass } = volume();
  Object.assign(log, { full: true, isLimitedByFollowers: true });
  assert.deepEqual(await pass(1), ['disk-full']);
  assert.match(lines[0], /The volumes of the followers are full/);
});

test('a state that comes and goes is announced once a minute, and the status follows it', async () => {
  const { log, lines, events, pass } = volume();
  for (let turn = 0; turn < 20; turn += 1) {
    log.full = true;
    assert.deepEqual(await pass(1), ['disk-full']);
    log.full = false;
    assert.deepEqual(await pass(1), []);
  }
  assert.deepEqual(lines.slice(1), ['info Resolved: disk-full']);
  assert.equal(events.length, 1);
});

test('damage is reported, and a log that was set aside until its folder is gone', async () => {
  const { log, folders, pass } = volume();
  log.damage = 'a wrong CRC';
  folders.push('quarantine-1');
  assert.deepEqual(await pass(1), ['log-damaged', 'log-set-aside']);
  folders.pop();
  assert.deepEqual(await pass(1), ['log-damaged']);
});

function cluster(changes, isAssembling = () => false) {
  const members = ['a', 'b', 'c'].map((id) => ({ id, end: 0 }));
  const consul = { reachable: true, error: null };
  const status = { id: 'a', role: 'leader', leader: {}, obstacle: null, toleratedLosses: 1, members, consul };
  return watched(clusterChecks({ status: () => ({ ...status, ...changes }), isAssembling }));
}

test('an election raises no warning, but five seconds without a leader do, with the obstacle', async () => {
  const { pass, lines } = cluster({ role: 'follower', leader: null, obstacle: 'the volumes are new' });
  assert.deepEqual(await pass(4), []);
  assert.deepEqual(await pass(2), ['no-leader']);
  assert.match(lines[0], /No leader can be elected: the volumes are new/);
});

test('a new obstacle is logged within seconds, but one that keeps changing floods nothing', async () => {
  const status = { role: 'follower', leader: null, obstacle: 'b is away' };
  const { pass, lines, events } = cluster(status);
  await pass(20);
  status.obstacle = 'the register is missing';
  await pass(1);
  assert.deepEqual(
    lines.map((line) => /elected: (.*)\. See/.exec(line)[1]),
    ['b is away', 'the register is missing'],
  );
  for (let second = 0; second < 30; second += 1) {
    status.obstacle = `reason ${second}`;
    await pass(1);
  }
  assert.deepEqual([lines.length, events.length], [12, 1]);
});

test('a cluster that is assembling may wait for Consul and a leader', async () => {
  let isAssembling = true;
  const consul = { reachable: false, error: 'ENOTFOUND' };
  const { pass, lines } = cluster({ role: 'follower', leader: null, consul }, () => isAssembling);
  assert.deepEqual(await pass(100), []);
  isAssembling = false;
  assert.deepEqual(await pass(61), ['no-leader', 'consul-unreachable']);
  assert.match(lines[0], /Consul: ENOTFOUND/);
});

test('a cluster whose register was lost is not assembling', () => {
  const known = [{ id: 'a' }];
  assert.equal(mayBeNew({ seen: null, membersSeen: known }), true, 'Consul has not answered');
  assert.equal(mayBeNew({ seen: { value: null }, membersSeen: [] }), true);
  assert.equal(mayBeNew({ seen: { value: null }, membersSeen: known }), false);
  assert.equal(mayBeNew({ seen: { value: { members: known } }, membersSeen: known }), false);
});

test('the quorum is at risk once a member has been away for longer than a restart takes', async () => {
  const members = [0, 0, null].map((end, at) => ({ id: 'abc'[at], end }));
  const { pass, health } = cluster({ members, toleratedLosses: 0 });
  assert.deepEqual(await pass(59), []);
  assert.deepEqual(await pass(2), ['quorum-at-risk']);
  assert.match(health.warnings[0].message, /not replicating: c$/);
});

test('a single logger has no quorum to risk', async () => {
  assert.deepEqual(await cluster({ members: [{ id: 'a', end: 0 }], toleratedLosses: 0 }).pass(120), []);
});

test('waiting is information during the grace of a start, and a warning after it', () => {
  let nowMs = 0;
  const levels = [];
  const out = { info: () => levels.push('info'), warn: () => levels.push('warn') };
  const [lasting, ended] = [new StartGrace(out, () => nowMs), new StartGrace(out, () => nowMs)];
  ended.end();
  ended.warn({}, 'away');
  lasting.warn({}, 'away');
  nowMs = START_GRACE_MS;
  lasting.warn({}, 'away');
  assert.deepEqual(levels, ['warn', 'info', 'warn']);
});

test('kept records are reported near their limit, and with the refusal beyond it', () => {
  const find = (keptBytes: number, keptLimitBytes = 1000) =>
    keptCheck({ figures: { keptBytes, keptLimitBytes } }).find();
  assert.deepEqual([find(850), find(5000, Infinity)], [null, null]);
  assert.match(
    String(find(900)),
    /900 bytes, and their limit is 1,000, so appends to them will soon be refused/,
  );
  assert.match(String(find(1001)), /appends to them are refused/);
});
