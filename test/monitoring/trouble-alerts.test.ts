// dlog trouble --alertmanager with a real Alertmanager. test/unit/pod-logs/alerts has the rules by which alerts start and end.
import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { findAlertmanager } from '../../scripts/tools/index.ts';
import { LoggerError } from '../../src/common/errors.ts';
import { viewIn } from '../../src/interfaces/web/view.ts';
import { ROUNDS } from '../../src/pod-logs/alerts/ledger.ts';
import { Searches } from '../../src/pod-logs/search/index.ts';
import { freePorts } from '../../src/tools/local-cluster/ports.ts';
import { startSender, startStore } from '../support/alert-sender.ts';
import { SLACK_CONFIG, startAlertmanager, startProgram } from '../support/alertmanager.ts';
import { rowsOf, send } from '../support/api.ts';
import { startCli } from '../support/cli.ts';
import { eventually } from '../support/eventually.ts';
import { PodStory } from '../support/pod-story.ts';

async function setUp(t, route = {}, more = {}) {
  const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-alerts-'));
  const alertmanager = await startAlertmanager(t, directory, {
    route: { ...SLACK_CONFIG.route, group_wait: '0s', group_interval: '1s', ...route },
    more,
  });
  t.after(() => rm(directory, { recursive: true, force: true }));
  const logger = await startStore(t);
  const args = ['--url', logger.url, '--alertmanager', `http://${alertmanager.address}`, '--timeout', '2m'];
  return { ...alertmanager, ...logger, directory, args };
}

function crashing(name: string, cause = "KeyError: 'CHF'", options = {}): PodStory {
  return new PodStory(name, Date.now(), options).starts(410).crashLoops(400, 20, cause);
}

const namesOf = (alerts) => alerts.map(({ labels }) => labels.workload ?? labels.alertname).sort();

test('a crash gives one notification and one resolution, whatever happens in between', async (t) => {
  const { url, store, args, notified, slack, active } = await setUp(t);
  const pricing = crashing('pricing');
  await store([pricing, crashing('over').stops(5)]);
  args.push('--external-url', 'https://logs.test/');
  let sender = await startSender(t, args);
  await sender.rounds();
  const [alert] = await eventually('the notification arrives', () => notified.length > 0 && notified);
  const labels = {
    cluster: 'east',
    namespace: 'shop',
    workload: 'pricing',
    kind: 'crash',
    severity: 'critical',
  };
  assert.deepEqual(alert.labels, { alertname: 'WorkloadCrashing', ...labels, install: alert.labels.install });
  const { summary, cause, link } = alert.annotations;
  assert.match(
    summary,
    /^shop\/pricing exited 6 times with code 1 since the rollout at [\d -]*\d\d:\d\d UTC$/,
  );
  assert.equal(cause, "KeyError: 'CHF'");
  const [{ attachments }] = await eventually('Slack gets it', () => slack.length > 0 && slack);
  assert.deepEqual(
    [attachments[0].title, attachments[0].text.trim(), attachments[0].title_link],
    [`[critical] ${summary}`, cause, link],
  );
  const goesOn = async () => {
    const now = (await active()).filter((one) => one.labels.cluster === 'east');
    assert.deepEqual(
      now.map((one) => [one.labels, one.startsAt]),
      [[alert.labels, new Date(alert.startsAt).toISOString()]],
    );
  };

  await t.test(
    'a second cluster with the same workload has its own alert, and each link shows one cluster',
    async () => {
      const twin = crashing('pricing', 'panic: no rates');
      await store(twin, { cluster: 'west' });
      await sender.rounds(ROUNDS.ending + 1);
      await goesOn();
      const west = await eventually('it is notified', () =>
        notified.find((one) => one.labels.cluster === 'west'),
      );
      assert.match(west.annotations.summary, /^west\/shop\/pricing exited/);
      for (const { annotations } of [alert, west]) {
        assert.ok(annotations.link.startsWith('https://logs.test/?'));
        const { topic, q, since, until } = viewIn(new URL(annotations.link).search);
        const found = await send(`${url}/api/v1/search?${new URLSearchParams({ topic, q, since, until })}`);
        const printed = rowsOf(found).filter(({ source }) => source?.stream === 'stdout');
        assert.deepEqual([...new Set(printed.map(({ message }) => message))], [annotations.cause]);
      }
    },
  );

  await t.test('the row changes its kind while the sender is restarted', async () => {
    await sender.stop();
    await store(pricing.wants(41, 1).stops(40).starts(39).waits(40));
    sender = await startSender(t, args);
    await sender.rounds(ROUNDS.ending + 1);
    await goesOn();
    const [now] = (await active()).filter((one) => one.labels.cluster === 'east');
    assert.match(now.annotations.summary, /cannot start/);
  });

  await t.test('a sender that starts during a search outage keeps the alert alive', async (outage) => {
    await sender.stop();
    outage.mock.method(Searches.prototype, 'open', () => Promise.reject(new LoggerError('query-too-costly')));
    const before = await active();
    sender = await startSender(t, args);
    await sender.rounds(ROUNDS.ending + 1);
    await goesOn();
    for (const [at, { endsAt }] of (await active()).entries()) assert.ok(endsAt > before[at].endsAt);
    assert.match(sender.printed[0], /^Cannot search/);
  });

  await t.test('a sender with another selection leaves the alert alone', async () => {
    const other = await startSender(t, [...args, '-n', 'bank']);
    await other.rounds(ROUNDS.ending + 1);
    await goesOn();
  });

  await t.test('the problem ends while no sender runs', async () => {
    await sender.stop();
    await store(pricing.isDeleted(3));
    sender = await startSender(t, args);
    await sender.rounds(ROUNDS.ending);
    await eventually('Slack gets the resolution', () =>
      slack.some((one) => /^Resolved: /.test(one.attachments[0].title)),
    );
    await eventually('the webhook gets it', () => notified.some(({ status }) => status === 'resolved'));
    assert.deepEqual(
      notified.map((one) => `${one.labels.cluster} ${one.labels.kind} ${one.status}`),
      ['east crash firing', 'west crash firing', 'east crash resolved'],
    );
  });
});

test('log text stays text in Slack, and --omit-cause keeps it out of Alertmanager', async (t) => {
  const { store, args, slack, active } = await setUp(t);
  const cause = 'ERROR <!channel> @here <https://a.test|b> *bold* ``` {{ .Status }} &lt; \u0007 BYTES';
  // The request is JSON, so the invalid bytes go into it after it is encoded.
  const edit = (body) => Buffer.from(body.replaceAll('BYTES', '\xff\xc3( \\ud800'), 'latin1');
  await store(crashing('<!here>', cause), { cluster: '', edit });
  const sender = await startSender(t, args);
  await sender.rounds();
  const [request] = await eventually('Slack gets it', () => slack.length > 0 && slack);
  const [{ title, fallback, text, mrkdwn_in, pretext, title_link }] = request.attachments;
  assert.match(title, /^\[critical\] shop\/&lt;!here&gt; exited 6 times/);
  assert.deepEqual(
    [fallback, mrkdwn_in, pretext, title_link, request.link_names],
    [title, ['pretext'], undefined, undefined, undefined],
  );
  const [quoted, command] = text.split('\n');
  const escaped =
    'ERROR &lt;!channel&gt; @\u200bhere &lt;https://a.test|b&gt; *bold* ``` {{ .Status }} &amp;lt; ';
  assert.equal(quoted.slice(0, escaped.length), escaped);
  assert.match(quoted, /\ufffd\(/);
  assert.match(command, /^dlog page --kube 'http:\/\/localhost\/\?topic=[^']+'$/);
  assert.doesNotMatch(JSON.stringify(request), /[<>]|@\w/);

  await sender.stop();
  await (await startSender(t, [...args, '--omit-cause'])).rounds();
  const [{ labels, annotations }] = await active();
  assert.deepEqual(Object.keys(annotations), ['link', 'sender', 'summary']);
  assert.equal(labels.cluster, undefined);
});

test('an outage of many workloads gives one Slack message for each severity, and mutes no warning', async (t) => {
  // The inhibition of kube-prometheus-stack.
  const inhibit_rules = [
    {
      source_matchers: ['severity = critical'],
      target_matchers: ['severity =~ warning|info'],
      equal: ['namespace', 'alertname'],
    },
  ];
  const { store, args, slack, active } = await setUp(
    t,
    { group_wait: '3s', group_interval: '1h' },
    { inhibit_rules },
  );
  const names = ['a', 'b', '<!here>'];
  const failing = (name: string) =>
    new PodStory(name, Date.now()).every(10, 600, 0, 'ERROR panic: db refused');
  const cron = new PodStory('sync', Date.now(), { kind: 'CronJob' }).starts(40).exits(30, 1).fails(29);
  await store([...names.map((name) => crashing(name)), failing('web'), cron]);
  await (await startSender(t, args)).rounds();
  await eventually('Slack gets them', () => slack.length >= 2);
  const [critical, warning] = slack
    .map(({ attachments }) => attachments[0])
    .sort((one, other) => one.title.localeCompare(other.title));
  assert.match(critical.title, /^\[critical\] shop\/.* \(3 alerts\)$/);
  assert.match(warning.title, /^\[warning\] shop\/.* \(2 alerts\)$/);
  assert.deepEqual([critical.color, warning.color], ['danger', 'warning']);
  assert.equal(`${critical.title}\n${critical.text}`.match(/ exited 6 times .*\nKeyError/g).length, 3);
  assert.doesNotMatch(JSON.stringify(slack), /[<>]/);
  assert.deepEqual([...new Set((await active()).map(({ status }) => status.state))], ['active']);
});

test('a matching line gives one notification through a restart, and removing the search resolves it', async (t) => {
  const { store, args, notified, active } = await setUp(t);
  await store(new PodStory('pay', Date.now()).writes(600, 'card declined'));
  args.push('--sender=one');
  for (const _ of ['first', 'second']) {
    const sender = await startSender(t, [...args, '--search=name=Declined,query="card declined"']);
    await sender.rounds(ROUNDS.ending + 1);
    await sender.stop();
    assert.deepEqual(namesOf(await active()), ['pay']);
  }
  await eventually('the notification arrives', () => notified.length > 0);
  await (await startSender(t, args)).rounds();
  await eventually('the resolution arrives', () => notified.length > 1);
  assert.deepEqual(
    notified.map(({ labels, status }) => `${labels.alertname} ${status}`),
    ['Declined firing', 'Declined resolved'],
  );
  assert.equal(notified[0].annotations.cause, 'card declined');
});

test('5,000 broken workloads give a bounded and stable set of alerts, which can still end', async (t) => {
  const { store, args, active, requests } = await setUp(t, { group_by: ['alertname'], group_interval: '1h' });
  const stories = Array.from({ length: 5000 }, (_, at) =>
    new PodStory(`app-${at}`, Date.now(), { namespace: `team-${at % 7}` }).waits(400),
  );
  await store(stories);
  const start = () => startSender(t, [...args, '--limit', '2']);
  const first = await start();
  await first.rounds();
  const names = namesOf(await active());
  assert.deepEqual([names.length, names[0]], [3, 'TroubleListCut']);

  // Other workloads become the worst, and one with an alert recovers.
  await first.stop();
  const others = stories.filter(({ name }) => !names.includes(name)).slice(0, 20);
  const recovered = stories.find(({ name }) => name === names[1]);
  await store([...others.map((story) => story.exits(40, 1)), recovered.stops(10)]);
  const second = await start();
  // On a slow machine, a search may run out of time, and then ends no alert.
  let later = names;
  for (let round = 0; round < 10 && later.includes(recovered.name); round += 1) {
    requests.length = 0;
    await second.rounds();
    const searches = requests.filter(({ route }) => route.includes('/search'));
    assert.ok(searches.length <= 10, `${searches.length} searches`);
    later = namesOf(await active());
    assert.ok(later.length <= names.length, `${later}`);
  }
  // Another workload may have taken the free place.
  assert.deepEqual(
    later.filter((name) => names.includes(name)),
    names.toSpliced(1, 1),
  );
});

test('the command sends to every replica, serves its metrics, and leaves its alerts when it ends', async (t) => {
  const { store, args, directory, active, address } = await setUp(t);
  const second = await startAlertmanager(t, directory);
  const [port, closed] = await freePorts(2);
  await store(crashing('pricing'));
  const more = [second.address, `127.0.0.1:${closed}`].flatMap((one) => ['--alertmanager', `http://${one}`]);
  const dlog = startCli(['trouble', '-A', ...args, ...more, '--metrics-address', `127.0.0.1:${port}`]);
  t.after(() => dlog.interrupt());
  await eventually('all deliveries have ended', () => {
    assert.equal(dlog.code(), null, dlog.errors());
    return dlog.lines.length >= 4;
  });
  const metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  for (const line of [
    'searching 1',
    'firing 1',
    `delivering{alertmanager="http://${address}"} 1`,
    `delivering{alertmanager="http://127.0.0.1:${closed}"} 0`,
  ])
    assert.ok(metrics.includes(`\ndistributed_logger_alerts_${line}\n`), line);
  assert.equal(await dlog.interrupt(), 0);
  for (const alerts of [await active(), await second.active()])
    assert.deepEqual(namesOf(alerts), ['pricing']);
});

test('Alertmanager starts with the example for Slack, and with the configuration of k8s/monitoring', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-alerts-'));
  for (const file of ['docs/how-to/alerts/slack.yaml', 'k8s/monitoring/files/alertmanager.yaml']) {
    const [port] = await freePorts(1);
    const flags = [`--config.file=${file}`, `--storage.path=${directory}`, '--cluster.listen-address='];
    const status = `http://127.0.0.1:${port}/api/v2/status`;
    await startProgram(
      t,
      await findAlertmanager(),
      [...flags, `--web.listen-address=127.0.0.1:${port}`],
      status,
    );
    const { config } = await (await fetch(status)).json();
    assert.equal(parse(config.original).route.receiver, parse(await readFile(file, 'utf8')).route.receiver);
  }
  t.after(() => rm(directory, { recursive: true, force: true }));
});
