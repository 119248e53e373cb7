// Runs the faults and harmless events of test/fixtures/scenarios on the README's install, and compares Alertmanager's notifications with
// what their author expects.
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { cp, mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { findBusybox } from '../../scripts/tools/index.ts';
import { readerOf } from '../e2e/pods/install.ts';
import { Lab } from '../faults/lab.ts';
import { uncordon } from '../faults/nemesis/drains.ts';
import { startAlertmanager } from '../support/alertmanager.ts';
import { Namespace } from '../support/cluster.ts';
import { S3_HOST as HOST } from '../support/kube-bucket.ts';
import { loadImage } from '../support/kube-images.ts';
import { installForPods } from '../support/kube-pods-install.ts';
import { NAME, type Stack } from '../support/kube-stack.ts';
import { manifests } from '../support/tools.ts';

const { LAB } = process.env;
const RUN_MS = 13 * 60_000;
/** The records of the former watcher expire within this time. */
const RESTARTED_MS = 16 * 60_000;

/** Only the meaning of their lines shows these faults, and the trouble list does not guess at that. */
const MISSED = ['fault-cert-renewal: quiet', 'fault-stalled-consumer: quiet'];

const scenarios = globSync('test/fixtures/scenarios/*.yaml')
  .sort()
  .map((path) => {
    const text = readFileSync(path, 'utf8');
    const steps = Map.groupBy(manifests(text), ({ metadata }) =>
      Number(metadata.annotations?.['scenario/at'] ?? 0),
    );
    return { name: basename(path, '.yaml'), expected: /^# expect: (\w+)/m.exec(text)[1], steps };
  });

/** The lab reaches no public registry, so it gets Debian's BusyBox. */
async function loadBusyboxImage(): Promise<void> {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'distributed-logger-image-'));
  await cp(await findBusybox(), join(folder.path, 'busybox'), { dereference: true });
  // The wget of Debian's build crashes with the option -T.
  const wget = '#!/bin/sh\nexec timeout 5 busybox wget $(echo "$@" | sed "s/-T [0-9]*//")\n';
  await writeFile(join(folder.path, 'wget'), wget, { mode: 0o755 });
  await writeFile(
    join(folder.path, 'Dockerfile'),
    'FROM node:26-slim\nCOPY busybox /usr/bin/\nCOPY wget /usr/local/bin/\nRUN busybox --install -s /usr/local/bin\nENTRYPOINT []\n',
  );
  await loadImage('busybox:1', folder.path);
}

async function play({ steps }, namespace: Namespace, startMs: number): Promise<void> {
  for (const [second, objects] of [...steps].sort(([one], [other]) => one - other)) {
    await sleep(Math.max(0, startMs + 1000 * second - Date.now()));
    const { false: applied, true: deleted = [] } = Object.groupBy(objects, ({ metadata }) =>
      String(metadata.annotations?.['scenario/delete'] === 'true'),
    );
    if (applied) await namespace.apply(...applied);
    for (const { kind, metadata } of deleted)
      await namespace.kubectl(['delete', kind, metadata.name, '--wait=false']);
  }
}

describe('alerts on faults and harmless events', {
  skip: HOST === '' && 'pods cannot reach this machine',
}, () => {
  const cleanup = new AsyncDisposableStack();
  const namespaces = new Map<string, Namespace>();
  let stack: Stack;
  let alertmanager: Awaited<ReturnType<typeof startAlertmanager>>;

  const notificationsOf = (namespace?: string) =>
    alertmanager.notified.filter(({ labels }) => labels.namespace === namespace);
  const textOf = ({ labels, status, startsAt, endsAt, annotations }) =>
    `${(status === 'firing' ? startsAt : endsAt).slice(11, 19)} ${status} ${labels.severity} ${annotations.summary} | ${annotations.cause}`;
  const outcomeOf = ({ name }) => {
    const severities = notificationsOf(namespaces.get(name).name).map(({ labels }) => labels.severity);
    if (severities.includes('critical')) return 'page';
    return severities.length > 0 ? 'warning' : 'quiet';
  };
  async function print(): Promise<void> {
    for (const scenario of scenarios) {
      console.log(`${scenario.name}: expected ${scenario.expected}, got ${outcomeOf(scenario)}`);
      for (const one of notificationsOf(namespaces.get(scenario.name).name))
        console.log(`    ${textOf(one)}`);
    }
    const names = new Set(namespaces.values().map(({ name }) => name));
    for (const one of alertmanager.notified)
      if (!names.has(one.labels.namespace)) console.log(`other: ${textOf(one)}`);
    console.log((await (await readerOf(stack)).ask('/api/v1/search/trouble?topic=pods*')).text);
  }

  before(async () => {
    if (LAB) await loadBusyboxImage();
    const folder = cleanup.use(await mkdtempDisposable(join(tmpdir(), 'distributed-logger-alerts-')));
    const owner = { after: (end) => cleanup.defer(end) };
    alertmanager = await startAlertmanager(owner, folder.path, {
      host: HOST,
      route: { group_interval: '10s' },
    });
    const alerts = { alertmanagers: [`http://${alertmanager.address}`] };
    stack = await installForPods('values-pods.yaml', { alerts }, cleanup);
    for (const { name } of scenarios) namespaces.set(name, cleanup.use(await Namespace.create(name)));
  });
  after(() => cleanup.disposeAsync());

  test('outages page, lesser faults warn, and no harmless event pages', async () => {
    const startMs = Date.now();
    console.log(`the scenarios start at ${new Date(startMs).toISOString()}`);
    await Promise.all(scenarios.map((one) => play(one, namespaces.get(one.name), startMs)));
    await sleep(startMs + RUN_MS - Date.now());
    await print();
    const wrong = scenarios.filter((one) =>
      one.expected === 'quiet' ? outcomeOf(one) === 'page' : outcomeOf(one) !== one.expected,
    );
    assert.deepEqual(
      wrong.map((one) => `${one.name}: ${outcomeOf(one)}`),
      MISSED,
    );
  });

  test('a restart of the watcher, drains and a reboot raise nothing, and resolve nothing', async () => {
    const startMs = Date.now();
    const { length } = alertmanager.notified;
    await stack.namespace.kubectl(['rollout', 'restart', `deployment/${NAME}-events`]);
    const [first, second] = new Set((await stack.loggers()).map(({ node }) => node));
    cleanup.defer(() => uncordon(first));
    await stack.namespace.kubectl([
      'drain',
      first,
      '--ignore-daemonsets',
      '--delete-emptydir-data',
      '--force',
      '--timeout=5m',
    ]);
    await uncordon(first);
    await stack.rolledOut();
    if (LAB) for (const action of ['kill', 'start']) await Lab.fromEnvironment().node(action, second);
    await sleep(Math.max(0, startMs + RESTARTED_MS - Date.now()));
    await print();
    // The warnings about the lines and the Jobs of harmless events come and go by themselves.
    const isUnrelated = ({ labels, status }) =>
      labels.namespace?.startsWith('harmless-') && (status === 'resolved' || labels.kind === 'errors');
    const news = alertmanager.notified.slice(length).filter((one) => !isUnrelated(one));
    assert.deepEqual(news.map(textOf), []);
  });
});
