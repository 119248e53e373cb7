// `npm run bench:service`: for how long appends on new connections to the leader Service fail when the leader changes. Two nodes are
// measured at once: one with kube-proxy's default, and one with a short minSyncPeriod. Needs IMAGE and LAB, as the faults do.
//   -- --only TEXT     faults whose name has this in it; may be repeated
//   -- --changing      while another Service keeps changing
//   -- --runs N        each so many times
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { eventually, type Namespace } from '../../support/cluster.ts';
import { apiCall } from '../../support/kube-proxy.ts';
import { RECOVERY_MS } from '../../support/kube-stack.ts';
import { Arena } from '../arena.ts';
import type { Fault } from '../fault.ts';
import type { Span } from '../measure.ts';
import { PODS } from '../nemesis/pods.ts';
import { renderConnections } from '../page.ts';
import { failingMs, Prober } from './prober.ts';

const NAMES = ['container SIGKILL, the leader', 'pod deleted, the leader', 'leadership transferred'];
const SHORT_SYNC_PERIOD = '50ms';
/** Those of the two nodes, in the order of their probers. */
const SETTINGS = ['default', `\`minSyncPeriod: ${SHORT_SYNC_PERIOD}\``];
/** Longer than kube-proxy's default minSyncPeriod: it has applied the last change, and will apply the next at once. */
const QUIET_MS = 2200;
/** Calls that are on their way fail too. */
const BEFORE_MS = 100;
const CHANGE_EVERY_MS = 400;

const { values: asked } = parseArgs({
  options: {
    only: { type: 'string', multiple: true, default: [''] },
    changing: { type: 'boolean', default: false },
    runs: { type: 'string', default: '20' },
  },
});

/** Changes the port of a Service that has nothing to do with the loggers, until `signal` aborts. */
async function keepChanging(namespace: Namespace, signal: AbortSignal): Promise<void> {
  await namespace.kubectl(['create', 'service', 'clusterip', 'other', '--tcp=1000']);
  for (let change = 1; !signal.aborted; change += 1) {
    const spec = { ports: [{ port: 1000 + (change % 1000) }] };
    await apiCall('PATCH', `/api/v1/namespaces/${namespace.name}/services/other`, { spec });
    await sleep(CHANGE_EVERY_MS);
  }
}

async function strike(arena: Arena, fault: Fault): Promise<Span> {
  const plan = await fault.prepare(arena);
  // At a random moment, so that the strikes do not keep step with kube-proxy or the kubelet.
  await sleep(QUIET_MS + Math.random() * 1000);
  const sinceMs = (await plan.make()) - BEFORE_MS;
  await eventually('the Service routes to another logger', RECOVERY_MS, async () =>
    [null, plan.target].includes(arena.routes.agreed) ? undefined : true,
  );
  await sleep(QUIET_MS);
  const untilMs = Date.now();
  // The kubelet would delay the next restart of this container.
  if (fault.name.includes('SIGKILL'))
    await arena.namespace.kubectl(['delete', 'pod', plan.target, '--grace-period=1']);
  await arena.recovered();
  return { sinceMs, untilMs };
}

const faults = PODS.filter(
  ({ name }) => NAMES.includes(name) && asked.only.some((text) => name.includes(text)),
);
assert.ok(faults.length > 0, `--only takes a part of: ${NAMES.join('; ')}`);
await using arena = await Arena.openPlain();
const [usual = '', tuned = ''] = arena.nodes;
const ended = new AbortController();
const changing = asked.changing ? keepChanging(arena.namespace, ended.signal) : null;
try {
  await arena.machine.restartKubeProxy(tuned, SHORT_SYNC_PERIOD);
  arena.machine.weighPods();
  await arena.whole();
  const probers = await Promise.all([usual, tuned].map((node) => Prober.start(arena.namespace, node)));
  for (const fault of faults) {
    const spans: Span[] = [];
    while (spans.length < Number(asked.runs)) spans.push(await strike(arena, fault));
    const timesMs: Record<string, number[]> = {};
    for (const [index, setting] of SETTINGS.entries()) {
      const probes = await probers[index].probes(0);
      timesMs[setting] = spans.map((span) => failingMs(probes, span));
      console.error(`${fault.name}: ${timesMs[setting].join(' ')} ms`);
    }
    const table = renderConnections(timesMs, asked.changing);
    console.log(`${fault.name}\n\n${table}\n`);
  }
} finally {
  ended.abort();
  await changing;
  await arena.machine.restartKubeProxy(tuned);
}
