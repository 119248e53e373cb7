// The steady soak's other namespaces. Previews come and go, one of them prints a secret that is erased, and a flood fills the budget.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { LogClient } from '../../../src/client/index.ts';
import { runCli } from '../../support/cli.ts';
import { eventually, Namespace } from '../../support/cluster.ts';
import { IMAGE, RECOVERY_MS } from '../../support/kube-stack.ts';
import { leftMs, pause, range, type Scene } from './scene.ts';

const PREVIEW_LINES = 200;
const PREVIEW_PAUSE_MS = 20_000;
/** Of the run. The erasure deletes backups, so it comes before the two thirds whose sizes are compared. */
const ERASURE_SHARE = 0.2;
/** 60 KB a second that do not compress. The clock paces it, because a busy node skips timers. */
const FLOOD = `
const { randomBytes } = require('node:crypto');
let n = 0;
setInterval(() => {
  for (const due = process.uptime() * 60; n < due; n++) console.log('flood ' + randomBytes(1000).toString('base64'));
}, 100)`;
/**
 * Half of what the flood stores, and over twice what the writers do. A bucket keeps more than its budget: a block of 1 MiB, and what has
 * arrived since the last backup and the last cut. In the shortest run that is two fifths of the retention.
 */
export const BUDGET_BYTES_PER_MS = 30;
/** The age of the flood's oldest line, as shares of the retention. Above this the budget has not cut it, and below it has cut too much. */
const CUT_AGE_SHARE = { min: 0.15, max: 0.9 };
const FLOOD_CHECK_MS = 15_000;

/** It stays after its last line, because the kubelet deletes the file with the pod. */
const podOf = (script: string) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'app' },
  spec: {
    terminationGracePeriodSeconds: 1,
    containers: [
      {
        name: 'app',
        image: IMAGE,
        imagePullPolicy: 'IfNotPresent',
        args: ['-e', `${script}; setInterval(() => {}, 60_000)`],
      },
    ],
  },
});

async function startPod(prefix: string, script: string): Promise<Namespace> {
  const namespace = await Namespace.create(prefix);
  await namespace.kubectl(['wait', '--for=create', 'serviceaccount/default', '--timeout=60s']);
  await namespace.apply(podOf(script));
  return namespace;
}

/** The oldest matches first. */
async function rowsOf({ leader, userToken, signal }: Scene, { name }: Namespace, query: string) {
  await using client = new LogClient({ target: leader, topic: `pods.${name}`, token: userToken });
  const pages = await Array.fromAsync(client.search({ query, order: 'oldest', limit: Infinity, signal }));
  return pages.flatMap(({ records }) => records);
}

const untilFound = (scene: Scene, namespace: Namespace, query: string) =>
  eventually(`${namespace.name} has ${query}`, RECOVERY_MS, async () => {
    const [row] = await rowsOf(scene, namespace, query);
    return row;
  });

export async function comeAndGo(scene: Scene): Promise<string> {
  const script = `for (let n = 0; n < ${PREVIEW_LINES}; n++) console.log('preview n=' + n)`;
  let previews = 0;
  for (; leftMs(scene) > 0; previews += 1) {
    await using namespace = await startPod('preview', script);
    await untilFound(scene, namespace, `"preview n=${PREVIEW_LINES - 1}"`);
    const rows = await rowsOf(scene, namespace, '"preview n"');
    assert.deepEqual(
      rows.map(({ value }) => value),
      range(0, PREVIEW_LINES).map((n) => `preview n=${n}`),
    );
    await pause(scene, PREVIEW_PAUSE_MS);
  }
  return `${previews} namespaces came and went, each with its ${PREVIEW_LINES} lines once and in order`;
}

/** Follows the runbook for a leaked secret. */
export async function eraseSecret(scene: Scene): Promise<string> {
  await pause(scene, ERASURE_SHARE * scene.durationMs);
  const secret = randomUUID();
  await using namespace = await startPod('leak', `console.log('connecting to ${secret}')`);
  const { offset } = await untilFound(scene, namespace, '"connecting to"');
  const startMs = performance.now();
  const target = ['--url', scene.leader, '--token', scene.token];
  const erase = ['erase', `pods.${namespace.name}`, '--through', String(offset), '--yes', ...target];
  const { code, output, errors } = await runCli(erase);
  assert.ok(code === 0 && /\berased\b/.test(output), `dlog erase ended with ${code}: ${output}${errors}`);
  const seconds = Math.round((performance.now() - startMs) / 1000);
  assert.deepEqual(await rowsOf(scene, namespace, '"connecting to"'), []);
  return `a secret was erased in ${seconds} s`;
}

/** The writers' searches show that the flood takes none of their lines. */
export async function floodBudget(scene: Scene): Promise<string> {
  await using namespace = await startPod('flood', FLOOD);
  const { leader, token, signal, retentionMs } = scene;
  await using client = new LogClient({ target: leader, topic: `pods.${namespace.name}`, token });
  const ages: number[] = [];
  await pause(scene, retentionMs);
  while (leftMs(scene) > 0) {
    const [oldest] = (await client.read({ offset: 'earliest', limit: 1, signal })).records;
    assert.ok(oldest, 'the flood has no lines left');
    const ageMs = Date.now() - oldest.timestampMs;
    assert.ok(
      ageMs < CUT_AGE_SHARE.max * retentionMs,
      `the budget has not cut the flood, which has ${ageMs} ms`,
    );
    assert.ok(ageMs > CUT_AGE_SHARE.min * retentionMs, `the budget has left the flood only ${ageMs} ms`);
    ages.push(Math.round(ageMs / 1000));
    await pause(scene, FLOOD_CHECK_MS);
  }
  const kept = `${Math.min(...ages)} to ${Math.max(...ages)} s`;
  return `the full budget kept ${kept} of the flood, with a retention of ${retentionMs / 1000} s`;
}
