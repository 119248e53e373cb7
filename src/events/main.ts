// The watcher in the chart's pod for Events: `main.js OTLP_URL CONFIGMAP`. It sends each Event, each failed container and the states of
// pods that do not work to the Collector beside it. That makes lines of them, and answers when the loggers have those. The ConfigMap keeps
// the positions, and the pods whose recovery or deletion is still to be recorded.
import type { CoreV1Event, V1Pod } from '@kubernetes/client-node';
import { ApiClient, changesOf, WATCH_DEADLINE_MS } from '../kubernetes/index.ts';
import { pause } from '../lib/backoff.ts';
import { jsonLog } from '../lib/json-log.ts';
import { every } from '../lib/periodic.ts';
import { runProgram } from '../lib/program.ts';
import { knownPods, notePod, reportOf } from './pods.ts';
import { PodStates } from './states.ts';

const SAVE_EVERY_MS = 10_000;
const STATES_EVERY_MS = 2000;
/** For the watch of pods to catch up, and for the last answer before a stop. */
const WAIT_MS = 500;
const REQUEST_LINES_MAX = 500;
const RETRY_MS = 2000;
const RETRYABLE_STATUSES = [429, 502, 503, 504];

const [url = '', name = ''] = process.argv.slice(2);
const out = jsonLog({ id: 'events', logLevel: 'info' }, process.stdout);
const onError = (error: unknown): void => out.warn(String(error));
const options = { namespace: null, callTimeoutMs: WATCH_DEADLINE_MS };
const api = new ApiClient({ ...options, load: (kubeConfig) => kubeConfig.loadFromDefault() });
const { core, namespace } = await api.loaded();
const { signal } = new AbortController();
const positions = (await core.readNamespacedConfigMap({ namespace, name })).data ?? {};
const known = knownPods();
const patch = { namespace, name, body: [{ op: 'add', path: '/data', value: positions }] };
const states = new PodStates();
try {
  states.restore(positions.states ?? '[]');
} catch (error) {
  onError(error);
}
/** False while the watch of pods lists them or waits for the Collector: the known states may be stale then. */
let isCurrent = false;
let isSendingStates = false;

async function save(): Promise<void> {
  if (!isSendingStates) positions.states = states.saved;
  await core.patchNamespacedConfigMap(patch);
}

/** A request has one namespace, and so one topic: otherwise its repeat would store the lines of another topic twice. */
async function send(reports: { readonly namespace: string | undefined }[]): Promise<void> {
  const batches = Map.groupBy(
    reports,
    ({ namespace }, at) => `${namespace} ${Math.floor(at / REQUEST_LINES_MAX)}`,
  );
  for (const same of batches.values()) {
    const records = same.map((report) => ({ body: { stringValue: JSON.stringify(report) } }));
    const body = JSON.stringify({
      resourceLogs: records.map((one) => ({ scopeLogs: [{ logRecords: [one] }] })),
    });
    const post = () => fetch(url, { method: 'POST', headers: { 'content-type': 'application/json' }, body });
    while (RETRYABLE_STATUSES.includes((await post().catch(onError))?.status ?? 503))
      await pause(RETRY_MS, signal);
  }
}

async function sendStates(): Promise<void> {
  if (!isCurrent) return;
  isSendingStates = true;
  await send(states.takeDue(Date.now()));
  isSendingStates = false;
}

async function followEvents(): Promise<void> {
  for await (const [changes, position] of changesOf<CoreV1Event>(api, 'events', positions.events, onError)) {
    const events = changes.flatMap(({ type, object }) =>
      type === 'OLD' || type === 'DELETED' ? [] : object,
    );
    if (events.some((event) => reportOf(known, event).pod === undefined)) await pause(WAIT_MS, signal);
    for (const event of events) states.noteEvent(event);
    await send(events.map((event) => reportOf(known, event)));
    if (position) positions.events = position;
  }
}

await runProgram(async () => ({ stop: () => pause(WAIT_MS, signal).then(save) }));
every(SAVE_EVERY_MS, save, onError, signal);
every(STATES_EVERY_MS, sendStates, onError, signal);
let isListed = false;
for await (const [changes, position, list] of changesOf<V1Pod>(api, 'pods', positions.pods, onError)) {
  isCurrent = false;
  const noted = changes.map((change) => ({ change, failures: notePod(known, change) }));
  await send(noted.flatMap(({ failures }) => failures));
  for (const { change, failures } of noted) states.notePod(change, Date.now(), failures.length > 0, list);
  if (!position) continue;
  if (list !== undefined) states.endList(list, Date.now());
  isCurrent = true;
  positions.pods = position;
  // Events need their pods, so they wait for the end of the list.
  if (!isListed) void followEvents();
  isListed = true;
}
