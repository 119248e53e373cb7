// Continues the demo's recording without end: each running pod repeats a part of what it wrote. So the broken workloads stay broken,
// and the healthy ones do not fall silent.
import { movedBy, podLogRequests } from './pod-logs.ts';

/** OTLP's JSON, as far as it is read here. */
interface Attribute {
  readonly key: string;
  readonly value: { readonly stringValue?: string };
}
interface LogRecord {
  readonly timeUnixNano: string;
  readonly body: Attribute['value'];
  readonly attributes?: readonly Attribute[];
}
export interface ResourceLogs {
  readonly resource: { readonly attributes: readonly Attribute[] };
  readonly scopeLogs: readonly { readonly logRecords: readonly LogRecord[] }[];
}

interface Line {
  /** Since the end of the recording, so it is negative. */
  readonly second: number;
  readonly namespace: string | undefined;
  readonly pod: string | undefined;
  readonly text: string;
  /** A ResourceLogs with only this line. */
  readonly json: string;
}

/** Lines that are written again every `period` seconds. The first round moves them by `shift` seconds. */
interface Loop {
  readonly lines: readonly Line[];
  readonly period: number;
  readonly shift: number;
  /** Changes what else differs in a round. The first is 1. */
  readonly renew?: (json: string, round: number) => string;
}

/** The shop after the rollout of cart, and before the slow minute. */
const SHOP = { since: -235, until: -185 };
/** In this period, only the new pods of the depot ran. */
const DEPOT = { since: -50, until: 0 };
const DECLINED_KEPT = 4;
const RESTART_SECONDS = 120;
/** The trouble list forgets a failed Job after a day, so somebody keeps trying it. */
const JOB = { pod: 'migrate-vdrv7', object: '"object":"Job/migrate"', seconds: 3600 };
/** The counters of an Event, and the number of a container's run. */
const COUNTER = /(?<=\\"(?:restart_)?count\\":|restart_count","value":\{"stringValue":")\d+/g;

function linesOf(request: string, endSecond: number): Line[] {
  const { resourceLogs } = JSON.parse(request) as { resourceLogs: ResourceLogs[] };
  return resourceLogs.flatMap(({ resource, scopeLogs }) => {
    const [namespace, pod] = ['k8s.namespace.name', 'k8s.pod.name'].map(
      (name) => resource.attributes.find(({ key }) => key === name)?.value.stringValue,
    );
    if (namespace === undefined) return [];
    return scopeLogs
      .flatMap(({ logRecords }) => logRecords)
      .map((record) => ({
        second: Number(record.timeUnixNano.slice(0, -9)) - endSecond,
        namespace,
        pod,
        text: record.body.stringValue ?? '',
        json: JSON.stringify({ resource, scopeLogs: [{ logRecords: [record] }] }),
      }));
  });
}

const steadyLoopOf = (lines: readonly Line[], { since, until }: typeof SHOP): Loop => ({
  lines: lines.filter(({ second }) => second >= since && second < until),
  period: until - since,
  shift: -since,
});

/** Repeats the last run of a container. `lines` are those of its pod. */
function crashLoopOf(lines: readonly Line[]): Loop {
  const since = lines.findLast(({ text }) => text.includes('"reason":"Pulled"'))?.second ?? 0;
  return {
    lines: lines.filter(({ second }) => second >= since),
    period: RESTART_SECONDS,
    shift: RESTART_SECONDS,
    renew: (json, round) => json.replace(COUNTER, (count) => String(Number(count) + round)),
  };
}

/** Each attempt has a pod of its own. */
function jobLoopOf(lines: readonly Line[]): Loop {
  const since = lines.find(({ pod, text }) => pod === JOB.pod || text.includes(JOB.pod))?.second ?? 0;
  return {
    lines: lines.filter(
      ({ pod, text, second }) => pod === JOB.pod || (second >= since && text.includes(JOB.object)),
    ),
    period: JOB.seconds,
    shift: JOB.seconds,
    renew(json, round) {
      const suffix = String(round).padStart(5, '0');
      return json
        .replaceAll(JOB.pod, `migrate-${suffix}`)
        .replace(/(?<=k8s\.pod\.uid","value":\{"stringValue":")\w{5}/, suffix);
    },
  };
}

function loopsOf(lines: readonly Line[]): Loop[] {
  const depot = lines.filter(({ namespace }) => namespace === 'depot');
  const crashing = new Set(
    depot.filter(({ text }) => text.includes('"reason":"BackOff"')).map(({ pod }) => pod),
  );
  const shop = lines.filter(({ namespace, pod }) => namespace !== 'depot' && !pod?.startsWith('invoices-'));
  const running = depot.filter(({ pod }) => !crashing.has(pod));
  return [
    steadyLoopOf(shop, SHOP),
    steadyLoopOf(running, DEPOT),
    ...[...crashing].map((name) => crashLoopOf(depot.filter(({ pod }) => pod === name))),
    jobLoopOf(depot),
  ];
}

/**
 * Bodies for `POST /v1/logs`, with which the demo begins. The recorded checkout prints an exception for each declined card. That is
 * just above the share that the trouble list takes for noise, so only the first few are kept.
 */
export async function demoRequests(endMs: number): Promise<string[]> {
  let declined = 0;
  const isKept = ({ body }: LogRecord): boolean =>
    !body.stringValue?.includes('Could not place order') || ++declined <= DECLINED_KEPT;
  return (await podLogRequests(endMs)).map((request) =>
    JSON.stringify(JSON.parse(request), (key, value) =>
      key === 'logRecords' ? value.filter(isKept) : value,
    ),
  );
}

export class DemoLines {
  readonly #endSecond: number;
  readonly #loops: readonly Loop[];

  /** Takes the result of `demoRequests(endMs)`. */
  constructor(requests: readonly string[], endMs: number) {
    this.#endSecond = Math.floor(endMs / 1000);
    const lines = requests.flatMap((request) => linesOf(request, this.#endSecond));
    this.#loops = loopsOf(lines.sort((one, other) => one.second - other.second));
  }

  /** A body for `POST /v1/logs`, with the lines from the second of `sinceMs` until before the second of `untilMs`. */
  requestOf(sinceMs: number, untilMs: number): string {
    const [since = 0, until = 0] = [sinceMs, untilMs].map((ms) => Math.floor(ms / 1000) - this.#endSecond);
    const due = [];
    for (const { lines, period, shift, renew } of this.#loops)
      for (const { second, json } of lines) {
        const past = Math.max(0, Math.ceil((since - second - shift) / period));
        for (let round = past + 1, by = shift + past * period; second + by < until; round++, by += period)
          due.push({ second: second + by, json: movedBy(renew?.(json, round) ?? json, by) });
      }
    due.sort((one, other) => one.second - other.second);
    return `{"resourceLogs":[${due.map(({ json }) => json).join()}]}`;
  }
}
