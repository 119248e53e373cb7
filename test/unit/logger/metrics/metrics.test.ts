// The metrics as Prometheus scrapes them.
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { createInstruments } from '../../../../src/common/lib/metrics.ts';
import { createGauges, type GaugedParts } from '../../../../src/logger/metrics/gauges.ts';
import { apiMetrics, createMetrics, wireMetrics } from '../../../../src/logger/metrics/metrics.ts';
import { loneLogger } from '../../../support/test-logger.ts';

const member = (id: string) => ({ id, uid: `${id}-uid`, peer: `${id}:9090` });
const [a, b, c] = [member('a'), member('b'), member('c')] as const;
const NOW_MS = 10_000;

/** Logger a leads. Follower b is connected and one record behind, and c has never answered. */
async function leaderParts(t: TestContext) {
  const leading = {
    phase: 'serving',
    members: [a, b, c],
    followers: new Map([[b.uid, { matched: true, position: { epoch: 3, end: 9 } }]]),
    heardMs: new Map([[b.uid, NOW_MS - 100]]),
    movedMs: NOW_MS - 500,
  };
  const label = { enabled: true, inSync: true, wanted: 'leader', observed: 'leader', error: null } as const;
  const space = { freeBytes: 5, sizeBytes: 10 };
  const logger = await loneLogger(t);
  logger.fill(...Array.from({ length: 200 }, () => 'record'));
  // Those that lag most come last.
  for (let lag = 0; lag < 200; lag += 1) {
    const offsets = [{ topic: 'test', offset: 200 - lag, leaderEpoch: -1, metadata: '' }];
    await logger.command({ commitOffsets: { group: `group-${lag}`, offsets } });
  }
  const parts = {
    log: {
      uid: a.uid,
      first: 0,
      end: 10,
      syncedEnd: 10,
      sizeBytes: 1000,
      segmentCount: 1,
      full: false,
      damage: null,
      bytesFrom: () => 100,
      tables: {
        committed: { list: () => [{ name: 'orders', partitions: [{ number: 1 }] }], partitionCount: 1 },
        commitOf: () => 7,
      },
    },
    replicated: {
      role: { kind: 'leader', epoch: 3 } as GaugedParts['replicated']['role'],
      commit: 9,
      members: [],
      session: 'session',
      time: { clockAheadMs: -2000 as number | null, logAheadMs: 0 },
      state: {
        leading,
        config: { self: a },
        byUid: new Map([[b.uid, 1]]),
        log: { end: 10 },
        commit: 9,
        durable: { promisedEpoch: 3 },
      },
    },
    admission: { pending: { requests: 1, bytes: 100 } },
    kubernetes: {
      reachable: true as boolean | null,
    },
    label: { state: (): ReturnType<GaugedParts['label']['state']> => label },
    routing: { isJudged: true, obstacle: 'unready' },
    election: { reachable: () => ({ reachable: true, error: null }), registerReadable: true },
    history: {
      known: [
        { epoch: 3, leader: 'a', reason: 'unfit', fault: 'disk-full', time: 9000, withoutWritesMs: 250 },
        { epoch: 2, leader: 'b', reason: 'start', time: 1000, withoutWritesMs: null },
      ],
    },
    criticalNodes: () => [{ node: 'n', component: 'logger', pods: ['a', 'b'], podToDelete: 'b' }],
    remoteClusters: () => [
      ['prod', 70_000],
      ['new', 0],
    ],
    remoteNodes: { silences: () => [['prod', 'far', 30_000]] },
    nodes: {
      silences: () => [
        ['heard', 60_000],
        ['unheard', null],
      ],
    },
    api: { connections: 4 },
    groups: logger.service.groups,
    disk: async () => space,
    nowMs: () => NOW_MS,
  };
  return { parts, space, logger };
}

async function scraped(t: TestContext) {
  const { parts, space, logger } = await leaderParts(t);
  const instruments = createInstruments({ version: '1', node: 'v24' });
  createGauges(instruments, parts as unknown as GaugedParts);
  const metrics = createMetrics(instruments);
  const scrape = async (): Promise<Map<string, number>> => {
    const lines = (await metrics.registry.metrics()).split('\n').filter((line) => /^[a-z]/.test(line));
    return new Map(
      lines.map((line): [string, number] => {
        const at = line.lastIndexOf(' ');
        return [line.slice(0, at).replace('distributed_logger_', ''), Number(line.slice(at + 1))];
      }),
    );
  };
  return { parts, space, logger, metrics, scrape };
}

test('a leader shows its own state and that of each follower', async (t) => {
  const { scrape } = await scraped(t);
  const shown = await scrape();
  for (const [name, value] of Object.entries({
    is_leader: 1,
    epoch: 3,
    log_commit_stalled_seconds: 0.5,
    clock_offset_seconds: -2,
    log_time_ahead_seconds: 0,
    log_disk_free_bytes: 5,
    log_disk_size_bytes: 10,
    http_connections: 4,
    kubernetes_reachable: 1,
    label_wanted_leader: 1,
    'leader_routed{reason="unready"}': 0,
    'topic_commit_offset{topic="orders"}': 7,
    'group_lag_records{group="group-199",topic="test"}': 199,
    'follower_connected{follower="b"}': 1,
    'follower_lag_records{follower="b"}': 1,
    'follower_lag_bytes{follower="b"}': 100,
    'follower_silent_seconds{follower="b"}': 0.1,
    'follower_connected{follower="c"}': 0,
    'follower_matched{follower="c"}': 0,
  }))
    assert.equal(shown.get(name), value, name);
  assert.ok(!shown.has('follower_lag_records{follower="c"}'), 'unknown values are left out');
  const lags = [...shown.keys()].filter((name) => name.startsWith('group_lag_records'));
  assert.deepEqual(
    lags.map((name) => shown.get(name)),
    Array.from({ length: 100 }, (_, at) => 199 - at),
    'the highest lags',
  );
});

test('a leader shows the last changes of the leader, and when it heard each node and remote cluster', async (t) => {
  const { scrape } = await scraped(t);
  t.mock.method(Date, 'now', () => 100_000);
  const shown = [...(await scrape())].filter(([name]) =>
    /^(critical_node|leadership_(fault|start|write)|node_heard|remote_(cluster|node))_/.test(name),
  );
  assert.deepEqual(Object.fromEntries(shown), {
    'leadership_start_timestamp_seconds{epoch="2",leader="b",reason="start"}': 1,
    'leadership_start_timestamp_seconds{epoch="3",leader="a",reason="unfit"}': 9,
    'leadership_write_pause_seconds{epoch="3",leader="a",reason="unfit"}': 0.25,
    'leadership_fault_info{epoch="3",fault="disk-full"}': 1,
    'critical_node_pods{critical_node="n",majority_of="logger",pod_to_delete="b"}': 2,
    'node_heard_timestamp_seconds{collected_node="heard"}': 40,
    'node_heard_timestamp_seconds{collected_node="unheard"}': 0,
    'remote_cluster_heard_timestamp_seconds{remote_cluster="prod"}': 70,
    'remote_cluster_heard_timestamp_seconds{remote_cluster="new"}': 0,
    'remote_node_heard_timestamp_seconds{remote_cluster="prod",collected_node="far"}': 70,
  });
});

test('values that are unknown or no longer apply are left out of the next scrape', async (t) => {
  const { parts, space, logger, scrape } = await scraped(t);
  await scrape();
  logger.follow(null);
  parts.replicated.role = { kind: 'follower', epoch: 3, leader: null };
  parts.replicated.time.clockAheadMs = null;
  parts.kubernetes.reachable = null;
  parts.label.state = () => ({
    enabled: false,
    inSync: false,
    wanted: 'follower',
    observed: null,
    error: null,
  });
  parts.routing.isJudged = false;
  space.freeBytes = Number.NaN;
  const shown = await scrape();
  assert.equal(shown.get('is_leader'), 0);
  assert.equal(shown.get('label_in_sync'), 1, 'disabled labels count as in sync');
  const gone = [
    'kubernetes_reachable',
    'label_wanted_leader',
    'leader_routed{reason="unready"}',
    'label_observed_leader',
    'log_disk_free_bytes',
    'clock_offset_seconds',
  ];
  assert.deepEqual(
    [...shown.keys()].filter((name) => name.startsWith('follower_') || gone.includes(name)),
    [],
  );
});

test('counters with known labels start at zero, so that Prometheus sees the first increase', async (t) => {
  const { scrape, metrics } = await scraped(t);
  const before = await scrape();
  for (const name of ['leadership_lost_total{reason="stuck"}', 'append_requests_total{code="ok"}'])
    assert.equal(before.get(name), 0, name);
  metrics.leadershipLost.labels('stuck').inc();
  assert.equal((await scrape()).get('leadership_lost_total{reason="stuck"}'), 1);
});

test('tallies of requests and frames appear at each scrape by label', async (t) => {
  const { scrape, metrics } = await scraped(t);
  const api = apiMetrics(metrics);
  const wire = wireMetrics(metrics);
  const route = '/api/v1/producers/:id';
  for (let time = 0; time < 3; time += 1) api.onRequest({ route, method: 'GET', status: 200, seconds: 0.01 });
  api.onRequest({ route, method: 'GET', status: 404, seconds: 0.01 });
  wire.traffic('b', 'in', 2, 300);
  wire.traffic('b', 'in', 1, 50);
  wire.traffic('b', 'out', 1, 7);
  const expected = {
    [`http_requests_total{route="${route}",method="GET",status="200"}`]: 3,
    [`http_requests_total{route="${route}",method="GET",status="404"}`]: 1,
    [`http_request_duration_seconds_count{route="${route}",method="GET"}`]: 4,
    'peer_frames_total{peer="b",direction="in"}': 3,
    'peer_bytes_total{peer="b",direction="in"}': 350,
    'peer_bytes_total{peer="b",direction="out"}': 7,
  };
  await scrape();
  const shown = await scrape();
  for (const [name, value] of Object.entries(expected)) assert.equal(shown.get(name), value, name);
});
