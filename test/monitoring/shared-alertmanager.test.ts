// Two installs with the same settings and the same workloads, and one real Alertmanager.
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { ROUNDS } from '../../src/pod-logs/alerts/ledger.ts';
import { TAKEOVER_LISTS } from '../../src/pod-logs/alerts/leftovers.ts';
import { startSender, startStore } from '../support/alert-sender.ts';
import { startAlertmanager } from '../support/alertmanager.ts';
import { eventually } from '../support/eventually.ts';
import { PodStory } from '../support/pod-story.ts';

const SENDER = 'kubernetes/logs/distributed-logger';

async function setUp(t) {
  const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-alerts-'));
  const alertmanager = await startAlertmanager(t, directory, { route: { group_interval: '1s' } });
  t.after(() => rm(directory, { recursive: true, force: true }));
  const address = `http://${alertmanager.address}`;
  async function install(...more: string[]) {
    const { url, store } = await startStore(t);
    const args = ['--url', url, '--alertmanager', address, `--sender=${SENDER}`, '--timeout=2m', ...more];
    return { store, start: () => startSender(t, args) };
  }
  const firing = async () =>
    (await alertmanager.active()).map(({ labels }) => `${labels.alertname} ${labels.workload}`).sort();
  return { ...alertmanager, install, firing };
}

const crashing = (name: string) => new PodStory(name, Date.now()).crashLoops(400, 20);

test("two installs neither share nor resolve each other's alerts", async (t) => {
  const { install, firing, notified } = await setUp(t);
  const search = '--search=name=Declined,query=declined';
  const [one, other] = [await install(search), await install(search)];
  const cart = crashing('cart');
  await one.store(cart);
  await other.store([crashing('cart'), crashing('web').writes(20, 'card declined')]);
  const first = await one.start();
  await first.rounds();
  await (await other.start()).rounds();
  assert.deepEqual(await firing(), [
    'Declined web',
    'WorkloadCrashing cart',
    'WorkloadCrashing cart',
    'WorkloadCrashing web',
  ]);
  await eventually('each is notified', () => notified.length >= 4);

  await first.stop();
  await one.store(cart.stops(5));
  await (await one.start()).rounds(TAKEOVER_LISTS + ROUNDS.ending);
  assert.deepEqual(await firing(), ['Declined web', 'WorkloadCrashing cart', 'WorkloadCrashing web']);
  await eventually('the resolution arrives', () => notified.length > 4);
  assert.deepEqual(
    notified.slice(4).map(({ labels, status }) => `${labels.workload} ${status}`),
    ['cart resolved'],
  );
});
