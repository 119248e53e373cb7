// The demo's watcher. The recording has no objects of Kubernetes, so this rebuilds the depot's pods and Jobs from their Events, and gives
// them to the watcher's own state machine.
import type { CoreV1Event, V1ContainerState, V1Pod } from '@kubernetes/client-node';
import { recordOf } from '../../pod-logs/watcher/records.ts';
import type { Owner } from '../../pod-logs/watcher/workloads/facts.ts';
import { OWNER_RESOURCES, Problems } from '../../pod-logs/watcher/workloads/problems.ts';
import type { ProblemReport } from '../../pod-logs/watcher/workloads/reporter.ts';
import type { ResourceLogs } from './demo-lines.ts';

/** As in the watcher. */
const ROUND_MS = 2000;
/** Earlier rounds are skipped, as when a laptop has slept. */
const PERIOD_MS_MAX = 10 * 60_000;
const CLUSTER = 'demo';
const LABEL = 'k8s.pod.label.';

/** The line of an Event, or of a failed container. */
interface RecordedEvent {
  readonly time: Date;
  readonly resource: Readonly<Record<string, string>>;
  readonly level: string;
  readonly reason: string;
  readonly msg: string;
  readonly object: string;
  readonly count?: number;
  readonly exit_code?: number;
}

function eventsOf(request: string): RecordedEvent[] {
  const { resourceLogs } = JSON.parse(request) as { resourceLogs: ResourceLogs[] };
  return resourceLogs.flatMap(({ resource: { attributes }, scopeLogs }) => {
    const resource = Object.fromEntries(attributes.map(({ key, value }) => [key, value.stringValue]));
    return scopeLogs
      .flatMap(({ logRecords }) => logRecords)
      .filter((record) => record.attributes?.some(({ value }) => value.stringValue === 'event'))
      .map(({ timeUnixNano, body }) => ({
        ...JSON.parse(body.stringValue ?? ''),
        time: new Date(Number(timeUnixNano.slice(0, -6))),
        resource,
      }));
  });
}

/** The depot's pods have one container and no readiness probe, so they are ready while it runs. */
function podOf({ resource, time, count = 1 }: RecordedEvent, state: V1ContainerState): V1Pod {
  const ownerReferences = Object.keys(OWNER_RESOURCES).flatMap((kind) => {
    const name = resource[`k8s.${kind.toLowerCase()}.name`];
    return name ? { kind, name, apiVersion: '', uid: '' } : [];
  });
  const labels = Object.entries(resource).filter(([key]) => key.startsWith(LABEL));
  const ready = state.running !== undefined;
  // A start and a kill are counted from 1, and runs from 0.
  const restartCount = Number(resource['k8s.container.restart_count'] ?? count - 1);
  return {
    metadata: {
      namespace: resource['k8s.namespace.name'] ?? '',
      name: resource['k8s.pod.name'] ?? '',
      uid: resource['k8s.pod.uid'] ?? '',
      labels: Object.fromEntries(labels.map(([key, value]) => [key.slice(LABEL.length), value])),
      ownerReferences,
    },
    spec: { nodeName: resource['k8s.node.name'] ?? '', containers: [] },
    status: {
      phase: !ready && resource['k8s.job.name'] ? 'Failed' : 'Running',
      conditions: [{ type: 'Ready', status: ready ? 'True' : 'False', lastTransitionTime: time }],
      containerStatuses: [{ name: 'app', image: '', imageID: '', ready, restartCount, state }],
    },
  };
}

function resourceLogsOf(report: ProblemReport): ResourceLogs {
  const { resource, text } = recordOf(report, CLUSTER);
  const attributesOf = (all: typeof resource) =>
    Object.entries(all).flatMap(([key, stringValue]) => (stringValue ? { key, value: { stringValue } } : []));
  const record = {
    timeUnixNano: `${report.nowMs}000000`,
    body: { stringValue: text },
    attributes: attributesOf({ 'log.iostream': 'event' }),
  };
  return { resource: { attributes: attributesOf(resource) }, scopeLogs: [{ logRecords: [record] }] };
}

export class DemoWatcher {
  readonly #problems = new Problems();
  #roundMs = 0;

  /** A body for `POST /v1/logs`, with the records since the previous call. `requests` have the lines of that period. */
  requestOf(requests: readonly string[], untilMs: number): string {
    const events = requests.flatMap(eventsOf).sort((one, other) => +one.time - +other.time);
    const reports: ProblemReport[] = [];
    this.#roundMs = Math.max(this.#roundMs, untilMs - PERIOD_MS_MAX);
    const runUntil = (endMs: number): void => {
      for (; this.#roundMs < endMs; this.#roundMs += ROUND_MS)
        reports.push(...this.#problems.takeDue(this.#roundMs));
    };
    for (const event of events) {
      runUntil(event.time.getTime());
      this.#note(event);
    }
    runUntil(untilMs);
    return JSON.stringify({ resourceLogs: reports.map(resourceLogsOf) });
  }

  #note(event: RecordedEvent): void {
    const { time, resource, level, reason, msg, object, exit_code: exitCode } = event;
    const [kind = '', name = ''] = object.split('/');
    const metadata = { namespace: resource['k8s.namespace.name'] ?? '', name };
    const message = msg.slice(`${reason}: `.length);
    const notePod = (state: V1ContainerState, type: 'MODIFIED' | 'DELETED' = 'MODIFIED'): void =>
      this.#problems.notePod({ type, object: podOf(event, state) });

    if (exitCode !== undefined) {
      notePod({ terminated: { exitCode, reason, finishedAt: time } });
    } else if (kind === 'Job' && reason !== 'SuccessfulCreate') {
      const type = reason === 'Completed' ? 'Complete' : 'Failed';
      const conditions = [{ type, status: 'True', reason, message, lastTransitionTime: time }];
      this.#problems.noteOwner(kind, {
        type: 'MODIFIED',
        object: { metadata, status: { conditions } } as Owner,
      });
    } else {
      if (reason === 'Started') notePod({ running: {} });
      if (reason === 'Killing') notePod({}, message.startsWith('Stopping') ? 'DELETED' : 'MODIFIED');
      const involvedObject = { ...metadata, kind, uid: resource['k8s.pod.uid'] ?? '' };
      const type = level === 'warn' ? 'Warning' : 'Normal';
      const rebuilt: CoreV1Event = { metadata, involvedObject, type, reason, message };
      this.#problems.noteEvent(rebuilt, time.getTime());
    }
  }
}
