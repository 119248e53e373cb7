// Evaluates the dashboard's queries with promtool, for what happens only on Kubernetes. stack.test.ts runs them against real loggers.
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { stringify } from 'yaml';
import { renderDashboard } from '../../scripts/render.ts';
import { promtool } from '../support/prometheus.ts';

const { panels } = JSON.parse(
  renderDashboard()
    .replaceAll('$namespace', 'n')
    .replaceAll('$cluster', 'c')
    .replaceAll('$__interval_ms', '60000')
    .replaceAll('$__interval', '1m')
    .replaceAll('$__range', '1h'),
);

/** The series of one logger, with a sample for each minute. A key is a metric, and after a space its own labels. */
const logger = (pod: string, metrics: Record<string, string>, instance = pod) =>
  Object.entries(metrics).map(([key, values]) => {
    const [metric, more = ''] = key.split(' ');
    const name = metric === 'up' ? metric : `distributed_logger_${metric}`;
    const target = `job="distributed-logger",namespace="n",logger_cluster="c",pod="${pod}",instance="${instance}"`;
    return { series: `${name}{${target},${more}}`, values };
  });

/** What a query of a panel returns in each minute, as values by labels. */
const shows = (title: string, minutes: Record<string, number>[], query = 0) =>
  minutes.map((samples, minute) => ({
    expr: panels.find((panel) => panel.title === title).targets[query].expr,
    eval_time: `${minute}m`,
    exp_samples: Object.entries(samples).map(([labels, value]) => ({ labels: `{${labels}}`, value })),
  }));

const numbers = (...values: number[]) => values.map((value) => ({ '': value }));

async function check(series: object[][], ...expected: object[][]): Promise<void> {
  const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-dashboard-'));
  try {
    const file = join(directory, 'test.yaml');
    const tests = [{ interval: '1m', input_series: series.flat(), promql_expr_test: expected.flat() }];
    await writeFile(file, stringify({ tests }, { lineWidth: 0 }));
    await promtool(['test', 'rules', file]);
  } finally {
    await rm(directory, { recursive: true });
  }
}

test('a deleted leader keeps its one row, and its last samples count for nothing', () =>
  check(
    [
      logger('a', {
        up: '1',
        epoch: '1',
        is_leader: '1',
        has_leader: '1',
        leader_routed: '1',
        'follower_matched follower="b"': '1',
        'follower_matched follower="c"': '1',
      }),
      logger('a', { up: '_ 0 1', epoch: '_ _ 2', is_leader: '_ _ 0', has_leader: '_ _ 1' }, 'new-address'),
      logger('b', {
        up: '1 1 1',
        epoch: '1 2 2',
        is_leader: '0 1 1',
        has_leader: '1 1 1',
        'leader_routed reason="unlabelled"': '_ 0 0',
        'follower_matched follower="c"': '_ 1 1',
      }),
    ],
    shows('Leader', [{ 'pod="a"': 1 }, { 'pod="b"': 1 }]),
    shows('Who leads', [
      { 'pod="a"': 2, 'pod="b"': 1 },
      { 'pod="a"': -1, 'pod="b"': 2 },
      { 'pod="a"': 1, 'pod="b"': 2 },
    ]),
    shows('Service routes to it', [{ 'answer="yes"': 1 }, { 'answer="no: unlabelled"': 0 }]),
    shows('Members that take part', numbers(3, 2)),
  ));

test('the Service is green only while it is known to route to a leader', () =>
  check(
    [
      logger('a', {
        epoch: '1 1 1 1 stale',
        has_leader: '1 1 1 0 stale',
        leader_routed: '1 stale',
        'leader_routed reason="unready"': '_ 0 stale',
      }),
    ],
    shows('Service routes to it', [
      { 'answer="yes"': 1 },
      { 'answer="no: unready"': 0 },
      { 'answer="unknown"': 2 },
      { 'answer="no leader"': 0 },
      { 'answer="no leader"': 0 },
    ]),
    shows('Who leads', [...numbers(4, 3), {}, ...numbers(3)], 1),
  ));

test('a new leader neither hides a silent node nor invents one, and a removed node is forgotten', () => {
  const heard = (node: string) => `node_heard_timestamp_seconds collected_node="${node}"`;
  return check(
    [
      logger('a', { [heard('good')]: '0 60 120 180 stale', [heard('bad')]: '0 10 10 10 stale' }),
      logger('b', { [heard('good')]: '_ _ _ _ 0 300', [heard('bad')]: '_ _ _ _ 0 stale' }),
    ],
    shows('Silent nodes', numbers(0, 0, 0, 1, 1, 0)),
    shows('Nodes whose lines arrive', numbers(2, 2, 2, 1, 1, 1)),
    shows('Nodes whose lines arrive', [{}, {}, {}, { 'collected_node="bad"': 1 }], 1),
  );
});

test('an event counts once, through the start of Prometheus, failed scrapes and a restart', () => {
  const one = { 'reason="quiet"': 1 };
  return check(
    [
      logger('a', {
        build_info: '1 1 1 stale _ 1 1 1',
        'leadership_lost_total reason="quiet"': '5 6 6 stale _ 6 1 1',
      }),
    ],
    shows('Leaderships lost', [{}, one, {}, {}, {}, {}, one, {}]),
  );
});

test('a change is explained by the fault of the earlier leader, where there was one', () => {
  const start = (epoch: number, reason: string) =>
    `leadership_start_timestamp_seconds epoch="${epoch}",leader="a",reason="${reason}"`;
  return check(
    [
      logger('a', {
        [start(1, 'unfit')]: '1 1 1',
        [start(2, 'unfit')]: '_ 2 2',
        'leadership_fault_info epoch="2",fault="kubelet-hung"': '_ 1 1',
        [start(3, 'shutdown')]: '_ _ 3',
      }),
    ],
    shows('Why it changed', [
      { 'reason="unfit"': 1 },
      { 'reason="kubelet-hung"': 2 },
      { 'reason="shutdown"': 3 },
    ]),
  );
});

test('a node with a majority is named, and is red only if a pod can move', () =>
  check(
    [
      logger('a', {
        epoch: '1 1 1 1',
        leader_routed: '1 1 1 stale',
        'critical_node_pods critical_node="n",pod_to_delete="b"': '_ 2 stale',
        'critical_node_pods critical_node="n"': '_ _ 3 stale',
      }),
    ],
    shows('Majority on one node', [
      { 'answer="no"': 1 },
      { 'answer="n: delete b"': 0 },
      { 'answer="n"': 3 },
      { 'answer="unknown"': 2 },
    ]),
  ));
