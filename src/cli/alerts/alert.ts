// The labels and annotations of the alert for a row of the trouble list.
import type { TroubleRow } from '../../contract/trouble.ts';
import { oneLine, printableLines } from '../../lib/text.ts';

export const WORKLOAD_ALERT = 'WorkloadInTrouble';
export const CUT_ALERT = 'TroubleListCut';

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
}

export type Names = { readonly [Name in 'cluster' | 'namespace' | 'workload']?: string | undefined };

/** A row that names its cluster even if the list has only one. */
export interface Row extends TroubleRow {
  /** The list has only one cluster, so the summary leaves out its name. */
  readonly isOnlyCluster?: true;
}

const TEXT_CHARS_MAX = 1000;
/** A link begins this long before the problem, to show what led to it. */
const LEAD_MS = 5 * 60_000;
/** `dlog page` opens such a link, and ignores its host. */
const NO_ADDRESS = 'http://localhost';

export const severityOf = ({ kind }: TroubleRow): string =>
  kind === 'crash' || kind === 'kubernetes' ? 'critical' : 'warning';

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

function summaryOf(row: Row, nowMs: number): string {
  const names = [!row.isOnlyCluster && row.cluster, row.namespace, row.workload || '(no workload)'];
  const name = names.filter(Boolean).join('/');
  const when =
    row.rollout === undefined
      ? `since ${clockOf(row.since, nowMs)}${row.orEarlier ? ' or earlier' : ''}`
      : `since the rollout at ${clockOf(row.rollout, nowMs)}`;
  const crash = row.kind === 'crash' && /^([\d,]+)× (.+?)( with code -?\d+)?$/.exec(row.problem);
  if (!crash) return `${name}: ${row.problem}, ${when}`;
  const [, count, verb, code = ''] = crash;
  return `${name} ${verb} ${count === '1' ? 'once' : `${count} times`}${code} ${when}`;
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

export function workloadAlertOf(row: Row, wording: Wording, nowMs: number): Content {
  const { kind, cause, query, since, example } = row;
  const labels = { alertname: WORKLOAD_ALERT, ...namesOf(row), kind, severity: severityOf(row) };
  const texts = {
    summary: clipped(oneLine(summaryOf(row, nowMs))),
    ...(cause !== undefined && !wording.omitsCause && { cause: clipped(printableLines(cause)) }),
  };
  // The period has an end, so that the link still shows the failure after a rollback.
  const view = {
    q: query,
    since: new Date(Math.min(since, example?.time ?? since) - LEAD_MS).toISOString(),
    until: new Date(Math.max(nowMs, example?.time ?? 0) + 1).toISOString(),
  };
  return contentOf(labels, texts, linkTo(view, wording), wording);
}

/** It has the sender as a label, because it has no workload that would keep the alerts of two senders apart. */
export function cutAlertOf(description: string, wording: Wording): Content {
  const labels = { alertname: CUT_ALERT, severity: 'warning', sender: wording.sender };
  const texts = {
    summary: 'The trouble list was cut, so some broken workloads may have no alert',
    description: clipped(oneLine(description)),
  };
  return contentOf(labels, texts, linkTo({}, wording), wording);
}
