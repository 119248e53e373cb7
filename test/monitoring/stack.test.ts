// Runs a real Prometheus with the chart's rules, real loggers, a producer and readers through failovers and a
// loss of the majority. The alerts must fire and end, every dashboard query must return data, and every name
// in the rules must exist.
import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { parse } from 'yaml';
import { dashboardFile, renderAlerts } from '../../scripts/render.ts';
import type { ConsulVersion } from '../../scripts/tools/index.ts';
import { LogClient } from '../../src/client/index.ts';
import { Authority, putFile, putPair } from '../support/authority.ts';
import { type ConsulCluster, testConsul } from '../support/consul.ts';
import { eventually } from '../support/eventually.ts';
import { KafkaClient } from '../support/kafka-client.ts';
import type { LoggerProcess } from '../support/logger-process.ts';
import { Loggers } from '../support/loggers.ts';
import { get } from '../support/manifests.ts';
import { startProducer } from '../support/producer-process.ts';
import { type FiringAlert, Prometheus, promtool, type Target } from '../support/prometheus.ts';
import { S3Server } from '../support/s3-server.ts';
import { render } from '../support/tools.ts';

const NAMESPACE = 'monitored';
const RATE = 50;
/** Factor by which the alerts' `for` durations are shortened. */
const HASTE = 30;
/** Long enough to calculate rates with two scrapes per second. */
const CALM_MS = 8000;
/** The value that Grafana would insert for its own variable. */
const RATE_INTERVAL = '4s';
/** That of `queryRange`. */
const STEP_MS = 1000;
/** Metrics that exist only on Kubernetes, and events that need not happen here. */
const MAY_BE_EMPTY = /otelcol_|node_heard_|kubernetes_requests_|producer_failures_|heartbeats_missed_/;
const RANGE = '3m';
const SHOWN_SECONDS = 180;

interface Rule {
  readonly alert: string;
  readonly expr: string;
}
interface Dashboard {
  readonly panels: readonly DashboardPanel[];
  readonly annotations: { readonly list: readonly { readonly expr: string }[] };
}
interface DashboardPanel {
  readonly title: string;
  readonly type: string;
  readonly targets?: readonly {
    readonly refId: string;
    readonly legendFormat: string;
    readonly expr: string;
  }[];
}

/** The chart's rules with every `for` divided by `HASTE`. */
const hastened = (rules: string): string =>
  rules.replaceAll(/^( *)for: (\d+)(s|m)$/gm, (_, indent: string, number: string, unit: string) => {
    const ms = Number(number) * (unit === 'm' ? 60_000 : 1000);
    return `${indent}for: ${ms / HASTE}ms`;
  });

describe('monitoring', () => {
  const ends: (() => Promise<void>)[] = [];
  const owner = {
    after: (end: () => Promise<void>) => void ends.push(end),
    diagnostic: (message: string) => console.log(message),
  };
  let consul: ConsulCluster;
  let consulVersion: ConsulVersion;
  let loggers: Loggers;
  let certificates: string;
  let producer: string;
  let prometheus: Prometheus;
  let rules: Rule[];
  let panels: Dashboard['panels'];
  let annotations: Dashboard['annotations'];
  const reading = new AbortController();

  before(async () => {
    const telemetry = await consulTelemetry();
    consul = await testConsul(owner, {
      servers: 3,
      extraFor: (version) => {
        consulVersion = version;
        return telemetry;
      },
    });
    certificates = await mkdtemp(join(tmpdir(), 'distributed-logger-certificates-'));
    owner.after(() => rm(certificates, { recursive: true, force: true }));
    const s3 = await S3Server.startCold();
    owner.after(() => s3.close());
    const storage = { DLOG_BUCKET_URL: s3.newUrl(), DLOG_RETENTION_BYTES: '1000000000', ...s3.environment };
    loggers = await Loggers.start(owner, {
      consulUrls: consul.urls,
      kafka: true,
      environment: { ...(await peerTls(certificates)), ...storage },
    });
    producer = await startProducer(owner, loggers.apis, RATE);
    await using client = new LogClient({ target: loggers.apis });
    await client.createTopic('audit', { settings: { 'retention.ms': '-1' } });
    await client.createTopic('pods', { settings: { 'budget.bytes': '1000000' } });
    await fetch(`${loggers.apis[0]}/api/v1/topics/pods/lines`, { method: 'POST', body: 'a line' });
    await client.setGroupOffset('stalled', loggers.cluster, 0);
    void readOn(loggers, reading.signal);
    const text = await renderAlerts([
      ...['--namespace', NAMESPACE],
      ...['--set', `logger.cluster=${loggers.cluster}`],
      // This test must not depend on the speed of this machine's disk.
      ...['--set', 'monitoring.rules.thresholds.slowFsyncSeconds=9'],
      ...['--set', 'monitoring.rules.thresholds.commitStalledSeconds=9'],
      // The test's certificates are only valid for a day.
      ...['--set-json', 'monitoring.rules.thresholds.certificateExpiringDays=0.5'],
      ...['--set-json', 'monitoring.rules.thresholds.certificateAlmostExpiredDays=0.1'],
    ]);
    rules = (parse(text) as { groups: { rules: Rule[] }[] }).groups.flatMap((group) => group.rules);
    const dashboard = (await readFile(dashboardFile, 'utf8'))
      .replaceAll('$namespace', NAMESPACE)
      .replaceAll('$cluster', loggers.cluster)
      .replaceAll('$__rate_interval', RATE_INTERVAL)
      .replaceAll('$__interval_ms', String(STEP_MS))
      .replaceAll('$__interval', `${STEP_MS}ms`)
      .replaceAll('$__range', RANGE);
    ({ panels, annotations } = JSON.parse(dashboard) as Dashboard);
    prometheus = await Prometheus.start(owner, targetsOf(loggers, producer, consul), hastened(text));
  });
  after(async () => {
    reading.abort();
    for (const end of ends.reverse()) await end();
  });

  const active = async (): Promise<FiringAlert[]> =>
    (await prometheus.alerts()).filter(({ state }) => state === 'firing');
  const firing = (name: string): Promise<FiringAlert> =>
    eventually(`${name} fires`, async () =>
      (await active()).find(({ labels }) => labels.alertname === `DistributedLogger${name}`),
    );
  const over = (name: string): Promise<boolean> =>
    eventually(`${name} is over`, async () =>
      (await active()).every(({ labels }) => labels.alertname !== `DistributedLogger${name}`),
    );

  it('no alert fires while everything works', async () => {
    await eventually('every logger is scraped', async () => {
      const up = await prometheus.query(
        `up{job="distributed-logger",logger_cluster="${loggers.cluster}"} == 1`,
      );
      return up.length === loggers.all.length;
    });
    await sleep(CALM_MS);
    assert.deepEqual(await active(), []);
  });

  it('a failover: QuorumAtRisk fires while the old leader is missing, and ends when it is back', async () => {
    const leader = await loggers.inSync();
    await leader.kill();
    // A scrape that takes over half a second fails, and the alert then counts one member too few.
    const alert = await eventually('the alert counts two members', async () => {
      const fired = await firing('QuorumAtRisk');
      return /^Only 2 members are active/.test(fired.annotations.description ?? '') && fired;
    });
    assert.equal(alert.labels.severity, 'critical');
    assert.deepEqual([alert.labels.namespace, alert.labels.logger_cluster], [NAMESPACE, loggers.cluster]);
    assertReadable(alert);
    await firing('ScrapeMissing');
    leader.start();
    await loggers.inSync();
    await over('QuorumAtRisk');
    await over('ScrapeMissing');
  });

  it('the majority is lost: NoLeader fires, and ends when there is a leader again', async () => {
    const leader = await loggers.inSync();
    const others = loggers.others(leader);
    await Promise.all(others.map((logger) => logger.kill()));
    const alert = await firing('NoLeader');
    assert.equal(alert.labels.severity, 'critical');
    assert.match(alert.annotations.summary ?? '', new RegExp(`${loggers.cluster} has no leader`));
    assertReadable(alert);
    for (const logger of others) logger.start();
    await loggers.inSync();
    await over('NoLeader');
  });

  it('all loggers are gone: NoLeader fires without any targets', async () => {
    await Promise.all(loggers.all.map((logger) => logger.kill()));
    await firing('NoLeader');
    for (const logger of loggers.all) logger.start();
    await loggers.inSync();
    await over('NoLeader');
  });

  it('a planned handover is counted once', async () => {
    const leader = await loggers.inSync();
    const response = await fetch(`${leader.api}/api/v1/leader/transfer`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: '{}',
    });
    assert.equal(response.status, 202);
    await eventually('the handover shows', async () => {
      const lost = await prometheus.query(
        'sum(distributed_logger_leadership_lost_total{reason="transferred"})',
      );
      return (lost[0]?.values[0] ?? 0) >= 1;
    });
    await loggers.inSync();
    await sleep(CALM_MS);
  });

  it('every query of every panel returns data, with only the labels that its legend names', async () => {
    const empty: string[] = [];
    let queries = 0;
    for (const { title, targets = [] } of panels)
      for (const { refId, expr, legendFormat } of targets) {
        queries += 1;
        const series = await prometheus.queryRange(expr, SHOWN_SECONDS);
        // With `instance`, a recreated pod would appear twice.
        for (const label of series.flatMap(({ metric }) => Object.keys(metric)))
          assert.ok(legendFormat.includes(`{{${label}}}`), `${title} ${refId} keeps the label ${label}`);
        if (!MAY_BE_EMPTY.test(expr) && !series.some(({ values }) => values.some(Number.isFinite)))
          empty.push(`${title} ${refId}: ${expr}`);
      }
    assert.deepEqual(empty, []);
    assert.ok(queries > 60, `${queries} queries`);
  });

  it('the panels show what happened', async () => {
    const shown = async (title: string): Promise<number[]> => {
      const expr = panels.find((panel) => panel.title === title)?.targets?.[0]?.expr;
      assert.ok(expr, title);
      return (await prometheus.queryRange(expr, SHOWN_SECONDS)).flatMap(({ values }) => values);
    };
    assert.deepEqual(
      [...new Set(await shown('Who leads'))].sort(),
      [-1, 0, 1, 2],
      'down, leaderless, following, leading',
    );
    assert.ok(
      (await shown('Retries')).some((count) => count > 0),
      'the producer had to repeat something',
    );
    const rates = await shown('Messages acknowledged');
    assert.ok(Math.max(...rates) > RATE / 2, `the most a second was ${Math.max(...rates)}`);
  });

  it('the first screen agrees with the history, and draws the handover as one bar', async () => {
    await using client = new LogClient({ target: (await loggers.inSync()).api });
    const history = await client.history();
    const exprOf = (title: string) => panels.find((panel) => panel.title === title).targets[0].expr;
    const stat = async (title: string) => (await prometheus.query(exprOf(title)))[0];
    assert.equal((await stat('Leader')).metric.pod, history[0].leader);
    assert.equal((await stat('Why it changed')).metric.reason, history[0].reason);
    assert.deepEqual((await stat('Writes paused for')).values, [history[0].withoutWritesMs / 1000]);
    const bars = async (title: string, reason: string) =>
      (await prometheus.queryRange(exprOf(title), SHOWN_SECONDS)).find(
        ({ metric }) => metric.reason === reason,
      )?.values;
    const handover = history.find(({ reason }) => reason === 'transfer');
    assert.deepEqual(await bars('Writes interrupted', 'transfer'), [handover.withoutWritesMs / 1000]);
    assert.deepEqual(await bars('Leaderships lost', 'transferred'), [1]);
  });

  it('the graphs mark each change of the leader with its reason', async () => {
    const marks = await prometheus.queryRange(annotations.list[0]?.expr ?? '', SHOWN_SECONDS);
    const reasons = marks.map(({ metric }) => metric.reason ?? '');
    assert.ok(reasons.includes('transfer'), `the reasons were ${reasons.join()}`);
  });

  it('the expression of every alert is valid and uses existing metrics', async () => {
    for (const { alert, expr } of rules) {
      await prometheus.query(expr);
      const selected = [...expr.matchAll(/\b((?:distributed_logger_\w+|consul_\w+|up)\{[^}]*\})/g)]
        .map(([, text]) => text ?? '')
        .filter(
          (text) =>
            !/^distributed_logger_(label_(wanted|observed)_leader|leader_routed|critical_node_pods)/.test(
              text,
            ) && // only in pods
            !text.includes('job="distributed-logger-collector"') && // in test/shippers
            !text.includes('job="distributed-logger-alerts"') && // in references.test.ts
            !text.startsWith('distributed_logger_remote_cluster_') && // in test/shippers
            !text.startsWith('distributed_logger_remote_node_') && // needs a remote cluster; in metrics.test.ts
            (hasLeaderMetric(consulVersion) || !text.startsWith('consul_server_isLeader')),
        );
      for (const selector of selected) {
        const found = await prometheus.query(`count(last_over_time(${selector}[${RANGE}]))`);
        assert.ok((found[0]?.values[0] ?? 0) > 0, `${alert}: there is no ${selector}`);
      }
    }
  });

  it('promtool accepts the metrics of leader, follower and producer', async () => {
    const leader = await loggers.inSync();
    const [follower] = loggers.others(leader);
    assert.ok(follower);
    for (const url of [leader.api, follower.api, `http://${producer}`]) {
      const text = await (await fetch(`${url}/metrics`)).text();
      assert.match(text, /^distributed_logger_build_info/m);
      assert.equal(await promtool(['check', 'metrics'], text), '', url);
    }
    await assert.rejects(promtool(['check', 'metrics'], '# TYPE a_total gauge\na_total 1\n'), /a_total/);
  });

  it('Consul loses a server, and then its majority: its alerts fire, and end when the servers are back', async () => {
    const leader = await consul.waitForLeader();
    const lost = consul.servers.find((server) => server !== leader);
    assert.ok(lost);
    await lost.stop();
    assertReadable(await firing('ConsulQuorumAtRisk'));
    await leader.stop();
    assertReadable(await firing('ConsulUnreachable'));
    if (hasLeaderMetric(consulVersion)) assertReadable(await firing('ConsulNoLeader'));
    await Promise.all([lost.start(), leader.start()]);
    for (const name of ['ConsulQuorumAtRisk', 'ConsulUnreachable', 'ConsulNoLeader']) await over(name);
  });
});

/**
 * Writes a CA and certificates that expire within a day to `directory` and returns the loggers' settings for
 * them.
 */
async function peerTls(directory: string): Promise<Record<string, string>> {
  const authority = await Authority.make('monitored');
  const pair = await putPair(directory, 'peer', await authority.certificate('peer'));
  const ca = join(directory, 'ca.crt');
  await putFile(ca, authority.ca);
  return {
    DLOG_PEER_TLS_CERT_FILE: pair.certFile,
    DLOG_PEER_TLS_KEY_FILE: pair.keyFile,
    DLOG_PEER_TLS_CA_FILE: ca,
  };
}

/** Debian's Consul is too old for this metric; the chart's has it. */
const hasLeaderMetric = ({ major, minor }: ConsulVersion): boolean => major > 1 || minor >= 10;

/** The telemetry settings of the chart's Consul. */
async function consulTelemetry(): Promise<Readonly<Record<string, unknown>>> {
  const { data } = get(await render(), 'ConfigMap', 'distributed-logger-consul') as unknown as {
    data: Record<string, string>;
  };
  return JSON.parse(data['telemetry.json'] ?? '') as Record<string, unknown>;
}

/** The labels that Kubernetes or the chart's monitors would add to each target. */
function targetsOf({ all, cluster }: Loggers, producer: string, consul: ConsulCluster): Target[] {
  const target = (job: string, pod: string, url: string): Target => ({
    address: url.replace('http://', ''),
    labels: { job, namespace: NAMESPACE, pod, logger_cluster: cluster },
  });
  return [
    ...all.map(({ id, api }) => target('distributed-logger', id, api)),
    target('distributed-logger-producer', 'producer-0', producer),
    ...consul.urls.map((url, at) => {
      const { address, labels } = target('distributed-logger-consul', `consul-${at}`, url);
      const path = { __metrics_path__: '/v1/agent/metrics', __param_format: 'prometheus' };
      return { address, labels: { ...labels, ...path } };
    }),
  ];
}

/** Asserts that all templates in the annotations were expanded. */
function assertReadable({ annotations }: FiringAlert): void {
  for (const [name, text] of Object.entries(annotations)) assert.doesNotMatch(text, /[{}<>]|no value/, name);
  assert.match(annotations.runbook ?? '', /\.md$/);
}

/** Reads continuously from all loggers that respond, over HTTP and as Kafka's clients do. */
async function readOn({ all }: Loggers, signal: AbortSignal): Promise<void> {
  const read = (logger: LoggerProcess, path: string): Promise<unknown> =>
    fetch(`${logger.api}/api/v1/${path}`, { signal }).then((response) => response.arrayBuffer());
  const readAsKafka = async ({ kafka }: LoggerProcess): Promise<void> => {
    const client = await KafkaClient.connect(Number(kafka.split(':')[1]));
    await client
      .ask('ApiVersions', 0, { clientSoftwareName: 'test', clientSoftwareVersion: '1' })
      .finally(() => client.socket.destroy());
  };
  while (!signal.aborted) {
    // A killed logger refuses the connection; the next round tries it again.
    for (const logger of all)
      await Promise.allSettled([
        read(logger, 'log?offset=0&limit=10'),
        read(logger, 'topics/pods/search?q=line'),
        readAsKafka(logger),
      ]);
    await sleep(200);
  }
}
