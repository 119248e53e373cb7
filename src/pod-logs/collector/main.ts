// The built-in collector of one node: `main.js --config=FILE`. docs/internals/pod-lines.md explains the design.
import { mkdirSync, statSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { messageOf } from '../../common/errors.ts';
import { type DirectoryLock, DirectoryLockedError, lockDirectory } from '../../common/lib/directory-lock.ts';
import { jsonLog } from '../../common/lib/json-log.ts';
import { startProbes } from '../../common/lib/probes.ts';
import { EXIT_SOFTWARE, type Running, runProgram } from '../../common/lib/program.ts';
import { RateLimitedLog } from '../../common/lib/rate-limited-log.ts';
import { insist } from '../shipping/insist.ts';
import { createMask } from '../shipping/mask.ts';
import { createMetrics } from '../shipping/metrics.ts';
import { Sender } from '../shipping/sender.ts';
import { readSettings } from '../shipping/settings.ts';
import { Collector } from './collector.ts';
import { Driver } from './driver.ts';
import { matcherOf } from './excluded-lines.ts';
import { NodeFiles } from './node-files.ts';
import { problemOfOwnLog } from './own-log.ts';
import { PodWatch } from './pod-watch.ts';
import { Queue } from './queue.ts';
import { reserveAt } from './reserve.ts';
import type { Policy } from './source.ts';
import { storeIn } from './store.ts';
import { importState } from './switch/import.ts';

const HEARTBEAT_MS = 60_000;
/** Kubernetes kills the pod 30 s after SIGTERM. The collector collects and reads for so long, and then needs 2 s for sending. */
const STOP = { collectingMs: 25_000, readingMs: 20_000, lastReadingMs: 1000 };
const OWN_LOG_RETRY_MS = 2000;

const out = jsonLog({ id: 'collector', logLevel: 'info' }, process.stdout);
/** The collector's own lines are collected too, so a repeated warning must not cause more of itself. */
const warnings = new RateLimitedLog(out);
const warn = (text: string, cause: unknown): void => warnings.warn('', { cause: messageOf(cause) }, text);
/** The lock ends if it is collected as garbage. */
const locks: DirectoryLock[] = [];

async function start(environment: NodeJS.ProcessEnv): Promise<Running> {
  const settings = readSettings(process.argv[2]);
  const { NODE_NAME: nodeName = hostname(), POD_NAME: podName = '' } = environment;
  let driver: Driver | undefined;
  const metrics = createMetrics(settings, {
    containers: () => driver?.collector.backlog ?? 1,
    queuedBytes: (topic) => driver?.queue.bytesOf(topic) ?? 0,
  });
  const headers = { 'dlog-node': nodeName, 'dlog-watcher': String(settings.hasWatcher) };
  const sender = new Sender({ settings, headers, warnings, metrics });
  const watch = isInKubernetes(environment) ? new PodWatch(nodeName, warn) : null;
  const pods = watch?.pods ?? null;
  const isInPod = watch !== null && podName !== '';
  const policy: Policy = {
    settings,
    nodeName,
    podName,
    excludedIn: await matcherOf(settings.excludeLines, metrics),
    mask: createMask(settings.mask, { metrics, warnings }),
    onLoss({ namespace, pod, container }, { reason, message, bytes, isUncertain }) {
      // A rollout that has lost nothing must not fire the alert.
      if (!isUncertain) metrics.countLosses(reason);
      const text = `log lines ${isUncertain ? 'may have been' : 'were'} lost: ${message}`;
      warnings.warn('', { namespace, pod, container, bytes }, text);
    },
    onDropped: ({ pods }, dropped) => metrics.countLimited(pods, dropped),
  };
  const onDamage = (problem: string): void => {
    metrics.countLosses('damaged');
    warn('the queue in collector.hostPath is damaged', problem);
  };
  const files = new NodeFiles();
  const prepare = (queue: Queue): Promise<void> => importState({ ...policy, files, queue, log: out });
  const directory = join(settings.stateDirectory, nodeName, 'builtin');
  void openQueue(directory, onDamage, prepare).then((queue) => {
    const isDown = (topic: string): boolean => sender.isDown(topic);
    const reserve = reserveAt(join(directory, 'reserve'));
    const mayHaveLostState = Number(environment.POD_GENERATION) > 1;
    const parts = {
      ...policy,
      files,
      queue,
      reserve,
      pods,
      mayHaveLostState,
      isDown,
      dateMs: Date.now,
      warn,
    };
    driver = new Driver({
      settings,
      collector: new Collector(parts, performance.now()),
      queue,
      sender,
      metrics,
      warn,
    });
  });
  const blindness = isInPod ? lookForOwnLog(policy) : () => null;
  const notReady = (): string | null => {
    if (driver === undefined) return 'the state directory is not usable yet';
    return pods?.isListed === false ? "the Kubernetes API has not listed the node's pods yet" : blindness();
  };
  await startProbes({ host: '', port: settings.metricsPort, notReady, metrics: metrics.scrape });
  const beat = (): void => out.info({ event: 'heartbeat' }, 'the collector is running');
  beat();
  setInterval(beat, HEARTBEAT_MS);
  return {
    async stop(reason) {
      const endMs = performance.now() + STOP.collectingMs;
      // A node that shuts down signals all its pods together, and deletes none. Their last lines are yet to come.
      if (reason === 'SIGTERM' && isInPod && driver !== undefined) {
        out.info(`stopping as soon as this pod is being deleted, or in ${STOP.collectingMs / 1000} s`);
        driver.collector.hurry();
        await watch.untilDeleted(settings.namespace, podName, STOP.collectingMs);
      }
      await driver?.stop(Math.max(STOP.lastReadingMs, Math.min(STOP.readingMs, endMs - performance.now())));
    },
  };
}

/** Looks until it has found the log. The returned function gives the current problem, or null. */
function lookForOwnLog(policy: Policy): () => string | null {
  let problem = problemOfOwnLog(policy);
  const timer = setInterval(() => {
    problem &&= problemOfOwnLog(policy);
    if (problem === null) clearInterval(timer);
    else warn('the collector cannot read its own log, so it probably collects nothing on this node', problem);
  }, OWN_LOG_RETRY_MS);
  return () => problem;
}

function isInKubernetes({ KUBERNETES_SERVICE_HOST, KUBECONFIG }: NodeJS.ProcessEnv): boolean {
  if (KUBERNETES_SERVICE_HOST || (KUBECONFIG && statSync(KUBECONFIG, { throwIfNoEntry: false })?.size))
    return true;
  out.warn('there is no Kubernetes API, so lines have no labels or workloads, and no pod can opt out');
  return false;
}

/** What is in memory no longer matches the disk. The next start reads the log files again from what is left. */
function exitForDeletion(): never {
  process.stderr.write('the queue in collector.hostPath was deleted, so the collector starts again\n');
  process.exit(EXIT_SOFTWARE);
}

/** Waits for as long as another collector uses the directory, as during a rollout, or the disk is full or read-only. */
function openQueue(
  directory: string,
  onDamage: (problem: string) => void,
  prepare: (queue: Queue) => Promise<void>,
): Promise<Queue> {
  async function open(): Promise<Queue> {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    if (locks.length === 0) locks.push(await lockDirectory(directory));
    const queue = new Queue(storeIn(directory, exitForDeletion), onDamage);
    await prepare(queue);
    return queue;
  }
  return insist(open, (error) => {
    if (error instanceof DirectoryLockedError)
      warn('waiting for another collector on this node to stop', directory);
    else warn('the lines wait in their files, because collector.hostPath cannot be used', error);
  });
}

await runProgram(start);
