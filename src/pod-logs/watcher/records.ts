// Makes the record of an Event, a failed container, the problem of a workload, or a loss.
import type { CoreV1Event } from '@kubernetes/client-node';
import { POD_STATE_LABEL } from '../../common/contract/pod-states.ts';
import { type Entry, encodeAttribute, encodeResource, piecesOf } from '../shipping/otlp.ts';
import { sourceOf, workloadOf } from '../shipping/pod-source.ts';
import { noticeOf } from '../shipping/rejections.ts';
import { type Settings, type TopicSettings, topicOf } from '../shipping/settings.ts';
import type { notePod, reportOf } from './pods.ts';
import type { ProblemReport } from './workloads/reporter.ts';

type EventReport = ReturnType<typeof reportOf>;
type FailureReport = ReturnType<typeof notePod>[number];
type ObjectReport = EventReport | FailureReport | ProblemReport;
/** A loss concerns all namespaces, so it names none. */
export type Report = ObjectReport | { readonly loss: string };

type Attributes = Record<string, string | undefined>;
type Time = Pick<Entry, 'seconds' | 'nanos'>;

interface Content {
  /** Null if the report has no valid time. */
  readonly time: Time | null;
  readonly attributes: Attributes;
  /** Its keys are in alphabetical order. */
  readonly line: object;
}

const STREAM = [encodeAttribute('log.iostream', 'event')];
const STDERR = [encodeAttribute('log.iostream', 'stderr')];
const UTC_TIME = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.(\d{1,9}))?Z$/;
const MESSAGE_CHARS_MAX = 1000;
/** Stands for a missing part of a text. */
const MISSING = '<nil>';

/** A watch gives times as text, whatever the package's types say. */
function timeOf(text: unknown): Time | null {
  const [, whole, fraction = ''] = UTC_TIME.exec(String(text)) ?? [];
  const seconds = Date.parse(`${whole}Z`) / 1000;
  return Number.isNaN(seconds) ? null : { seconds, nanos: Number(fraction.padEnd(9, '0')) };
}

const unicodeEscapeOf = (char: string): string => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`;
const GO_ESCAPES: Readonly<Record<string, string>> = { '\\b': '\\u0008', '\\f': '\\u000c', '\\\\': '\\\\' };

/** With the escapes of Go's encoder. Users' searches and masks see them, so they must not change. */
const jsonOf = (line: object): string =>
  JSON.stringify(line).replace(
    /\\[\\bf]|[<>&\u2028\u2029]/g,
    (found) => GO_ESCAPES[found] ?? unicodeEscapeOf(found),
  );

/** Takes a path such as `spec.initContainers{app}`. */
function containerIn(fieldPath = ''): string | undefined {
  const name = fieldPath.slice(fieldPath.indexOf('{') + 1, Math.max(0, fieldPath.lastIndexOf('}')));
  return name !== '' && fieldPath.includes('ontainers{') ? name : undefined;
}

function lastTimeOf({ series, lastTimestamp, eventTime, metadata }: CoreV1Event): Time | null {
  const times = [series?.lastObservedTime, lastTimestamp, eventTime, metadata.creationTimestamp];
  return times.map(timeOf).find((time) => time !== null) ?? null;
}

/** When the Event last occurred. Null if it has no valid time. */
export function lastMsOf(event: CoreV1Event): number | null {
  const time = lastTimeOf(event);
  return time && 1000 * time.seconds;
}

/** The API events.k8s.io counts the repeats in `series`. */
export const countOf = ({ count = 1, series }: CoreV1Event): number => Math.max(count, series?.count ?? 1);

function contentOfEvent({ event }: EventReport): Content {
  const { involvedObject: about, reason = null, message } = event;
  const count = countOf(event);
  return {
    time: lastTimeOf(event),
    attributes: {
      ...(about.kind === 'Pod' && { 'k8s.pod.name': about.name }),
      'k8s.container.name': containerIn(about.fieldPath),
    },
    line: {
      count: count > 1 ? count : undefined,
      level: event.type === 'Warning' ? 'warn' : 'info',
      msg: message === undefined ? reason : `${reason ?? MISSING}: ${message}`,
      object: `${about.kind ?? MISSING}/${about.name ?? MISSING}`,
      reason,
    },
  };
}

function contentOfFailure({ pod, failure }: FailureReport): Content {
  const { name, restarts, exitCode, message, reason = 'Error' } = failure;
  const finished = timeOf(failure.finishedAt);
  const outcome = reason === 'OOMKilled' ? 'ran out of memory' : `exited with code ${exitCode}`;
  return {
    // The end of that second, so that it follows the container's last lines.
    time: finished && { ...finished, nanos: finished.nanos + 999e6 },
    attributes: { 'k8s.container.name': name, 'k8s.container.restart_count': String(restarts) },
    line: {
      error: message,
      exit_code: exitCode,
      level: 'error',
      msg: `${reason}: Container ${name} ${outcome}`,
      object: `Pod/${pod.name}`,
      reason,
      restart_count: restarts,
    },
  };
}

function contentOfState({ problem, state, nowMs }: ProblemReport): Content {
  const { container, run, count, message, kind, sinceMs, timeMs, urgency } = problem;
  const textOf = (ms: number): string => new Date(ms).toISOString();
  return {
    time: timeOf(textOf(nowMs)),
    attributes: {
      'k8s.container.name': container,
      'k8s.container.restart_count': run?.toString(),
      [`k8s.pod.label.${POD_STATE_LABEL}`]: 'true',
    },
    line: {
      count,
      level: 'debug',
      msg: message.slice(0, MESSAGE_CHARS_MAX).toWellFormed(),
      pod_state: state,
      problem: problem.problem,
      problem_kind: kind,
      run_end: timeMs && textOf(timeMs),
      since: textOf(sinceMs),
      urgency,
    },
  };
}

function contentOf(report: ObjectReport): Content {
  if ('event' in report) return contentOfEvent(report);
  return 'failure' in report ? contentOfFailure(report) : contentOfState(report);
}

/** The attributes that the pod's own lines have. */
function resourceOf(report: ObjectReport, clusterName: string): Attributes {
  const { namespace, pod } = report;
  return {
    'k8s.node.name': pod?.node,
    'k8s.cluster.name': clusterName || undefined,
    'k8s.namespace.name': namespace,
    'k8s.pod.name': pod?.name,
    'k8s.pod.uid': pod?.uid,
    ...(pod ? sourceOf(pod) : 'event' in report && workloadOf(report.event.involvedObject)),
  };
}

/** Undefined if the report is not collected. Nodes and volumes have no namespace, so only the pattern `*` includes their Events. */
export function topicFor(settings: Settings, report: Report): TopicSettings | undefined {
  if ('loss' in report) return settings.topics[0];
  const { namespace, pod } = report;
  if (pod?.collect === 'false') return undefined;
  if (namespace) return topicOf(settings, namespace);
  return settings.topics.find(({ included }) => included.includes('*'));
}

/** The record of a report, before it is masked and encoded. */
export function recordOf(
  report: ObjectReport,
  clusterName: string,
): { time: Time | null; resource: Attributes; text: string } {
  const { time, attributes, line } = contentOf(report);
  return { time, resource: { ...resourceOf(report, clusterName), ...attributes }, text: jsonOf(line) };
}

/** There are several only if the text is too large for one record. */
export function entriesFor(
  report: Report,
  clusterName: string,
  mask: (text: string) => string,
  nowMs: number,
): Entry[] {
  const now = { seconds: Math.floor(nowMs / 1000), nanos: (nowMs % 1000) * 1e6 };
  if ('loss' in report) {
    const resource = encodeResource({ 'k8s.cluster.name': clusterName || undefined });
    return [{ resource, attributes: STDERR, ...now, text: noticeOf(report.loss, null) }];
  }
  const record = recordOf(report, clusterName);
  const resource = encodeResource(record.resource);
  return piecesOf(mask(record.text)).map((text) => ({
    resource,
    attributes: STREAM,
    ...(record.time ?? now),
    text,
  }));
}
