// The watcher in the chart's pod for Events: `main.js --config=FILE CONFIGMAP`. It reports each Event, each failed container and the
// problem of each workload. The pod has no disk, so the ConfigMap keeps what the next watcher needs.
import type { CoreV1Event, V1Pod } from '@kubernetes/client-node';
import { messageOf } from '../../common/errors.ts';
import { ApiClient, changesOf, WATCH_DEADLINE_MS } from '../../common/kubernetes/index.ts';
import { pause } from '../../common/lib/backoff.ts';
import { jsonLog } from '../../common/lib/json-log.ts';
import { every } from '../../common/lib/periodic.ts';
import { startProbes } from '../../common/lib/probes.ts';
import { type Running, runProgram } from '../../common/lib/program.ts';
import { RateLimitedLog } from '../../common/lib/rate-limited-log.ts';
import { insist } from '../shipping/insist.ts';
import { createMask } from '../shipping/mask.ts';
import { createMetrics, type ShippingMetrics } from '../shipping/metrics.ts';
import { Sender } from '../shipping/sender.ts';
import { readSettings } from '../shipping/settings.ts';
import { CollectedNodes, LIST_EVERY_MS } from './nodes.ts';
import { Outbox } from './outbox.ts';
import { type Saved, saverOf } from './saved.ts';
import { type Watch, Watcher } from './watcher.ts';
import type { Owner } from './workloads/facts.ts';
import { OWNER_RESOURCES } from './workloads/problems.ts';

const SAVE_EVERY_MS = 10_000;
const STATES_EVERY_MS = 2000;
/** To connect to the API server, and for a call about the ConfigMap. */
const CALL_TIMEOUT_MS = 5000;
/** The pod has 30 s to stop. */
const STOP_MAX_MS = 25_000;
const { signal: NEVER } = new AbortController();

const [configArgument = '', name = ''] = process.argv.slice(2);
const warnings = new RateLimitedLog(jsonLog({ id: 'events', logLevel: 'info' }, process.stdout));
const warn = (text: string, cause: unknown): void => warnings.warn('', { cause: messageOf(cause) }, text);
const warnOf = (text: string) => (cause: unknown) => warn(text, cause);
const onSaveError = warnOf(
  `cannot save the position in the ConfigMap ${name}, so a restart would repeat Events`,
);
const api = new ApiClient({
  namespace: null,
  callTimeoutMs: WATCH_DEADLINE_MS,
  connectTimeoutMs: CALL_TIMEOUT_MS,
  load: (kubeConfig) => kubeConfig.loadFromDefault(),
});
let watcher: Watcher | undefined;
let nodes: CollectedNodes | undefined;
const save = saverOf(() => watcher?.saved(), writeSaved);

async function readSaved(): Promise<Saved> {
  const { core, namespace } = await api.loaded();
  const read = (options: object) => core.readNamespacedConfigMap({ namespace, name }, options);
  return (
    (await api.call('list', `get configmap ${name}`, NEVER, read, undefined, CALL_TIMEOUT_MS)).data ?? {}
  );
}

async function writeSaved(value: Saved): Promise<void> {
  const { core, namespace } = await api.loaded();
  const body = [{ op: 'add', path: '/data', value }];
  const patch = (options: object) => core.patchNamespacedConfigMap({ namespace, name, body }, options);
  await api.call('list', `patch configmap ${name}`, NEVER, patch, undefined, CALL_TIMEOUT_MS);
}

async function sendNodes(): Promise<void> {
  if (watcher?.isCurrent) await nodes?.send(watcher.isWatching);
}

async function* watchPods(position: string | undefined): Watch<V1Pod> {
  const onError = (error: unknown): void => {
    watcher?.interruptPods();
    warn('the watch of pods failed, and starts again', error);
  };
  const onSendError = warnOf('cannot send a heartbeat to the loggers');
  const onSteady = (): void => watcher?.resumePods();
  let isFirstList = true;
  for await (const news of changesOf<V1Pod>(api, 'pods', position, onError, '', { onSteady })) {
    nodes?.note(news);
    yield news;
    if (!isFirstList || !watcher?.isListed) continue;
    isFirstList = false;
    sendNodes().catch(onSendError);
    every(LIST_EVERY_MS, sendNodes, onSendError, NEVER);
  }
}

async function watch(outbox: Outbox, metrics: ShippingMetrics): Promise<void> {
  const saved = await insist(
    readSaved,
    warnOf(`Events are not collected yet, because the ConfigMap ${name} cannot be read`),
  );
  const started = new Watcher(saved, outbox, {
    onDamage: warnOf(`a damaged part of the ConfigMap ${name} is ignored`),
    onLoss(message) {
      metrics.countLosses('expired');
      warn('Events were lost: their watch could not continue', message);
    },
  });
  watcher = started;
  every(SAVE_EVERY_MS, save, onSaveError, NEVER);
  every(STATES_EVERY_MS, () => started.sendStates(), warnOf('cannot send the problems of workloads'), NEVER);
  for (const [kind, resource] of Object.entries(OWNER_RESOURCES)) {
    const onError = (error: unknown): void => {
      started.unwatched.add(kind);
      warn(`the watch of ${resource} failed, and starts again`, error);
    };
    const onSteady = (): boolean => started.unwatched.delete(kind);
    const position = kind === 'Job' ? saved.jobs : undefined;
    void started.followOwners(kind, changesOf<Owner>(api, resource, position, onError, '', { onSteady }));
  }
  await started.follow(
    watchPods(saved.pods),
    changesOf<CoreV1Event>(api, 'events', saved.events, (error) => {
      started.interruptEvents();
      warn('the watch of Events failed, and starts again', error);
    }),
  );
}

async function stop(): Promise<void> {
  const late = pause(STOP_MAX_MS, NEVER);
  // A node that shuts down may kill the pod while it waits for the loggers.
  save().catch(onSaveError);
  await watcher?.stop();
  await Promise.race([insist(save, onSaveError), late]);
}

async function start(): Promise<Running> {
  const settings = readSettings(configArgument);
  const metrics = createMetrics(settings);
  const mask = createMask(settings.mask, { metrics, warnings });
  const sender = new Sender({ settings, headers: {}, warnings, metrics });
  nodes = new CollectedNodes(settings, sender);
  const notReady = () => (watcher?.isListed ? null : 'the Kubernetes API has not listed the pods yet');
  await startProbes({ host: '', port: settings.metricsPort, notReady, metrics: metrics.scrape });
  await api.loaded();
  void watch(new Outbox({ settings, mask, sender, metrics, warn }), metrics);
  return { stop };
}

await runProgram(start);
