// The labels and annotations of the alerts.
import { blindnessText, type Unwatched } from '../../common/contract/collectors.ts';
import type { AlertingKind, TroubleRow } from '../../common/contract/trouble.ts';
import { grouped, oneLine, printableLines } from '../../common/lib/text.ts';
import { type Names, selectorOf, termOf } from './selection.ts';

export const CUT_ALERT = 'TroubleListCut';
export const BLIND_ALERT = 'TroubleListBlind';
const FAILING_SEARCH_ALERT = 'AlertSearchFailing';
/** The label `kind` of the alerts of searches, whose names the user chooses. */
export const SEARCH_KIND = 'search';

/** No name has two severities, so a critical alert cannot inhibit the warnings of other workloads. */
const CRITICAL_NAMES = {
  crash: 'WorkloadCrashing',
  requests: 'WorkloadFailingMostRequests',
  other: 'WorkloadStuck',
} as const;
const WARNING_NAMES: Readonly<Record<AlertingKind, string>> = {
  crash: 'WorkloadFailed',
  kubernetes: 'WorkloadFailed',
  requests: 'WorkloadFailingRequests',
  errors: 'WorkloadLoggingErrors',
  silence: 'WorkloadStoppedLogging',
};

/** Those of all alerts about the trouble list. */
export const TROUBLE_ALERTS = [
  CUT_ALERT,
  BLIND_ALERT,
  ...Object.values(CRITICAL_NAMES),
  ...new Set(Object.values(WARNING_NAMES)),
];

/** Whether the watcher decides this kind of problem. The others are found in lines. */
export const isVerdict = (kind?: string): boolean => kind === 'crash' || kind === 'kubernetes';

export type Texts = Readonly<Record<string, string>>;

/** An alert in the fields of Alertmanager's v2 API, without its times. */
export interface Content {
  readonly labels: Texts;
  readonly annotations: Texts;
  readonly generatorURL?: string;
}

export interface Alert extends Content {
  readonly startsAt: string;
  readonly endsAt: string;
}

export interface Wording {
  /** See --sender. */
  readonly sender: string;
  readonly topics: readonly string[];
  readonly externalUrl: string | undefined;
  readonly omitsCause: boolean;
  /** The remote clusters whose log text may be sent. */
  readonly remoteCauses?: readonly string[] | undefined;
}

export type { Names };

export interface Row extends TroubleRow {
  /** The list shows only one cluster, so the summary leaves out its name. */
  readonly isOnlyCluster?: true;
  /** The remote cluster from which its log text comes. */
  readonly remote?: string;
}

/** See --search. */
export interface Search {
  readonly name: string;
  readonly query: string;
  readonly atLeast: number;
  readonly severity: string;
}

/** A workload that has reached the threshold of a search. */
export interface Match {
  readonly names: Names;
  /** The most lines in one window. */
  readonly count: number;
  /** The start of the first step with a line, and the end of the last. */
  readonly firstMs: number;
  readonly lastMs: number;
  /** Selects its lines. */
  readonly query: string;
  readonly newest?: { readonly text: string; readonly remote: string | undefined; readonly lastMs: number };
}

export const TEXT_CHARS_MAX = 1000;
/** A link begins this long before the problem, to show what led to it. */
const LEAD_MS = 5 * 60_000;
/** `dlog page` opens such a link, and ignores its host. */
const NO_ADDRESS = 'http://localhost';

/** Alertmanager drops empty labels, and replaces a lone surrogate. A label must be read back as it was sent. */
export const namesOf = ({ cluster, namespace, workload }: Names): Texts => ({
  ...(cluster && { cluster: cluster.toWellFormed() }),
  ...(namespace && { namespace: namespace.toWellFormed() }),
  ...(workload && { workload: workload.toWellFormed() }),
});

const clipped = (text: string): string =>
  (text.length > TEXT_CHARS_MAX ? `${text.slice(0, TEXT_CHARS_MAX - 1)}…` : text).toWellFormed();

/** The sender does not know the time zone of its readers. */
function clockOf(timeMs: number, nowMs: number): string {
  const time = new Date(timeMs).toISOString();
  const isToday = time.slice(0, 10) === new Date(nowMs).toISOString().slice(0, 10);
  return `${time.slice(isToday ? 11 : 0, 16).replace('T', ' ')} UTC`;
}

const nameOf = ({ cluster, namespace, workload }: Names): string =>
  [cluster, namespace, workload || '(no workload)'].filter(Boolean).join('/');

function summaryOf(row: Row, nowMs: number): string {
  const name = nameOf(row.isOnlyCluster ? { ...row, cluster: undefined } : row);
  const began =
    row.rollout === undefined
      ? `since ${clockOf(row.since, nowMs)}${row.orEarlier || row.partial ? ' or earlier' : ''}`
      : `since the rollout at ${clockOf(row.rollout, nowMs)}${row.partial ? ' or earlier' : ''}`;
  const when =
    row.silentSince === undefined
      ? began
      : `${began}; its collector has been silent since ${clockOf(row.silentSince, nowMs)}`;
  const counted = isVerdict(row.kind) && /^(at least )?([\d,]+)× (.+?)( with code -?\d+)?$/.exec(row.problem);
  if (!counted) return `${name}: ${row.problem}, ${when}`;
  const [, bound = '', count, verb, code = ''] = counted;
  const event = row.kind === 'crash' ? `${name} ${verb}` : `${name}: Kubernetes has warned`;
  return `${event} ${bound}${count === '1' ? 'once' : `${count} times`}${code} ${when}`;
}

function linkTo(view: Texts, { topics, externalUrl }: Wording): string {
  return `${externalUrl ?? NO_ADDRESS}/?${new URLSearchParams({ topic: topics.join(), ...view })}`;
}

/** Alertmanager's own web UI and many templates show `generatorURL`, so it is set only if a browser can open it. */
function contentOf(labels: Texts, texts: Texts, link: string, { sender, externalUrl }: Wording): Content {
  return {
    labels,
    annotations: { ...texts, link, sender },
    ...(externalUrl !== undefined && { generatorURL: link }),
  };
}

/** Routes often match only the namespace, and would give a remote cluster's text to the local team that has the same namespace. */
const mayQuote = (remote: string | undefined, { remoteCauses = [] }: Wording): boolean =>
  remote === undefined || remoteCauses.includes(remote) || remoteCauses.includes('*');

function causeOf(cause: string | undefined, remote: string | undefined, wording: Wording): Texts {
  const isOmitted = cause === undefined || wording.omitsCause || !mayQuote(remote, wording);
  return isOmitted ? {} : { cause: clipped(printableLines(cause)) };
}

/** The names of upstreams in a summary. They have no spaces. See pod-logs/search/trouble/upstreams.ts. */
const UPSTREAMS = /(?<= of requests to ).*?(?=, since |$)/;

/** Leaves only the names in the labels. The query of a row can quote its lines too, so the link selects the whole workload. */
function withoutLogText({ labels, annotations, generatorURL }: Content): Content {
  const { cause: _, ...texts } = annotations;
  if (labels.kind === SEARCH_KIND)
    return { labels, annotations: texts, ...(generatorURL && { generatorURL }) };
  const { cluster } = labels;
  const query = [...(cluster ? [termOf('cluster', cluster)] : []), selectorOf(labels)].join(' AND ');
  const widened = (link: string): string =>
    link.replace(/(?<=[?&])q=[^&]*/, () => `${new URLSearchParams({ q: query })}`);
  const { summary = '', link = '' } = texts;
  return {
    labels,
    annotations: { ...texts, summary: summary.replace(UPSTREAMS, 'certain upstreams'), link: widened(link) },
    ...(generatorURL && { generatorURL: widened(generatorURL) }),
  };
}

/** An earlier sender may have had other settings. Until a search shows where the text is from, any cluster may be a remote one. */
export function adoptedOf({ startsAt: _, endsAt: __, ...content }: Alert, wording: Wording): Content {
  if (!mayQuote(content.labels.cluster, wording)) return withoutLogText(content);
  const { cause, ...others } = content.annotations;
  return { ...content, annotations: { ...others, ...causeOf(cause, undefined, wording) } };
}

export function workloadAlertOf(row: Row, wording: Wording, nowMs: number): Content {
  const { kind, cause, query, since, example } = row;
  const severity = row.urgency;
  const alertname =
    severity === 'critical'
      ? CRITICAL_NAMES[kind === 'crash' || kind === 'requests' ? kind : 'other']
      : WARNING_NAMES[kind as AlertingKind];
  const labels = { alertname, ...namesOf(row), kind, severity };
  const texts = {
    summary: clipped(oneLine(summaryOf(row, nowMs))),
    ...causeOf(cause, row.remote, wording),
  };
  // The period has an end, so that the link still shows the failure after a rollback.
  const view = {
    q: query,
    since: new Date(Math.min(since, example?.time ?? since) - LEAD_MS).toISOString(),
    until: new Date(Math.max(nowMs, example?.time ?? 0) + 1).toISOString(),
  };
  const content = contentOf(labels, texts, linkTo(view, wording), wording);
  return mayQuote(row.remote, wording) ? content : withoutLogText(content);
}

/** It has the sender as a label, because it has no workload that would keep the alerts of two senders apart. */
export function cutAlertOf(description: string, wording: Wording): Content {
  const labels = { alertname: CUT_ALERT, severity: 'warning', sender: wording.sender };
  const texts = {
    summary: 'The trouble list is truncated or unavailable, so some broken workloads may have no alert',
    description: clipped(oneLine(description)),
  };
  return contentOf(labels, texts, linkTo({}, wording), wording);
}

/** The loggers do not know the name of the local cluster, so only a remote one gets a label. */
export function blindAlertOf(unwatched: Unwatched, wording: Wording): Content {
  const { cluster } = unwatched;
  const labels = {
    alertname: BLIND_ALERT,
    ...namesOf({ cluster }),
    severity: 'warning',
    sender: wording.sender,
  };
  const texts = {
    summary: `The watcher of ${cluster ?? 'the local cluster'} does not work, so broken pods may have no alert`,
    description: `${blindnessText([unwatched])}.`,
  };
  return contentOf(labels, texts, linkTo({}, wording), wording);
}

export function searchAlertOf(
  { name, severity }: Search,
  match: Match,
  wording: Wording,
  nowMs: number,
): Content {
  const { names, count, firstMs, lastMs, query, newest } = match;
  const labels = { alertname: name, ...namesOf(names), kind: SEARCH_KIND, severity };
  const lines =
    count === 1 ? 'a line that matches' : `${grouped(count)} lines within five minutes that match`;
  const texts = {
    summary: clipped(
      oneLine(`${nameOf(names)} logged ${lines} ${name}, most recently at ${clockOf(lastMs - 1, nowMs)}`),
    ),
    ...causeOf(newest?.text, newest?.remote, wording),
  };
  const view = { q: query, since: new Date(firstMs).toISOString(), until: new Date(lastMs).toISOString() };
  return contentOf(labels, texts, linkTo(view, wording), wording);
}

export function failingSearchAlertOf({ name, query }: Search, reason: string, wording: Wording): Content {
  const { sender } = wording;
  const labels = {
    alertname: FAILING_SEARCH_ALERT,
    kind: SEARCH_KIND,
    search: name,
    severity: 'warning',
    sender,
  };
  const texts = {
    summary: `The search ${name} fails, so its alerts may be missing`,
    description: clipped(oneLine(reason)),
  };
  return contentOf(labels, texts, linkTo({ q: query.toWellFormed(), since: '15m' }, wording), wording);
}
