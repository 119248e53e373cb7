// During an upgrade and after a rollback, the watcher and the loggers have different versions. An outage must still be critical, and end.
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { LogClient } from '../../src/client/index.ts';
import { sharedConsul } from '../support/consul.ts';
import { eventsPod } from '../support/events-pod.ts';
import { eventually } from '../support/eventually.ts';
import { containerStatus, event, KubeObjects } from '../support/kube-objects.ts';
import { Loggers } from '../support/loggers.ts';
import { lastRelease } from '../support/releases.ts';
import { OUTAGES, outagePod } from './contents.ts';

const WAIT_MS = 90_000;
/** Longer than either watcher waits before it reports an outage, or its end. */
const LASTED_MS = 10 * 60_000;
const TOPIC = `pods.${OUTAGES.namespace}`;
const consul = sharedConsul();
const released = await lastRelease();

const PAIRS = {
  "today's watcher and the last release's logger": { watcher: undefined, logger: released.logger },
  "the last release's watcher and today's logger": { watcher: released, logger: undefined },
};

function readyPod(workload: string) {
  const pod = outagePod(workload, Date.now() - LASTED_MS, true);
  return { ...pod, status: { ...pod.status, containerStatuses: [containerStatus(0, { running: {} })] } };
}

for (const [name, { watcher, logger }] of Object.entries(PAIRS))
  test(`an outage is critical, ends, and stays out of searches, with ${name}`, async (t) => {
    const loggers = await Loggers.start(t, { consulUrls: consul().urls, count: 1, main: logger });
    const { api } = await loggers.inSync();
    await using client = new LogClient({ target: api });
    await client.createTopic('pods', { settings: { 'otlp.format': 'line', 'budget.bytes': '-1' } });
    const kube = await KubeObjects.start();
    const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-watcher-'));
    const place = { directory, kubeConfig: kube.kubeConfig(), api };
    const events = await eventsPod({ ...place, values: { topicPerNamespace: true }, release: watcher });
    t.after(async () => {
      await events.stop('SIGKILL');
      kube[Symbol.dispose]();
      await rm(directory, { recursive: true });
    });
    const get = async (path: string) => (await fetch(`${api}/api/v1/${path}`)).text();
    async function ongoing(): Promise<string[] | undefined> {
      const { trouble, complete } = JSON.parse(await get('search/trouble?topic=pods*&maxAge=0'));
      if (!complete) return undefined;
      return trouble.flatMap(({ workload, urgency, ended }) => (ended ? [] : `${workload} ${urgency}`));
    }

    kube.put('pods', outagePod('ledger', Date.now() - LASTED_MS, false));
    kube.put('pods', readyPod('cart'));
    kube.put('events', event(`${OUTAGES.namespace}/Pod/cart-0`, 'Started', { lastTimestamp: new Date() }));
    events.start();
    await eventually(
      'the outage is critical',
      async () => `${await ongoing()}` === 'ledger critical',
      WAIT_MS,
    );

    kube.put('pods', readyPod('ledger'));
    await eventually('the outage ends', async () => (await ongoing())?.length === 0, WAIT_MS);

    const stored = await get(`topics/${TOPIC}/log?offset=earliest`);
    for (const state of ['down', 'up']) assert.match(stored, new RegExp(`pod_state\\W+${state}\\W`));
    for (const path of ['search?topic=pods*', `topics/${TOPIC}/search`]) {
      const found = await get(path);
      assert.match(found, /Started/);
      assert.doesNotMatch(found, /pod_state/);
    }
  });
