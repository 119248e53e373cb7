// Chooses what to search for by how often it occurs, so that any text gets questions of the same difficulty.
import type { Format } from './formats.ts';
import { type Pod, type TextOptions, Workload } from './workload.ts';

export interface Terms {
  readonly busyPod: string;
  readonly quietPod: string;
  /** The largest, and the largest with each format. */
  readonly namespace: string;
  readonly jsonNamespace: string;
  readonly logfmtNamespace: string;
  readonly accessNamespace: string;
  readonly word: string;
  readonly phrase: string;
  readonly address: string;
  /** In a tenth of the lines of `namespace`, and in a hundredth. */
  readonly commonText: string;
  readonly text: string;
  readonly traceId: string;
  readonly uuid: string;
  readonly sinceMs: number;
  readonly untilMs: number;
}

const SAMPLE_MEGABYTES = 10;
const WORD = /(?<= )[a-z]{5,}(?= )/g;
const PHRASE = /(?<= )[a-z]{4,} \d{1,2}\b(?![.:])/g;
const ADDRESS = /\b\d{1,3}(?:\.\d{1,3}){3}\b/g;

/** The match of `pattern` that is nearest to this share of the lines. */
function nearest(lines: readonly string[], pattern: RegExp, share: number, labels: string): string {
  const counts = new Map<string, number>();
  for (const line of lines)
    for (const term of new Set(line.match(pattern))) counts.set(term, (counts.get(term) ?? 0) + 1);
  const distance = (count: number): number => Math.abs(Math.log(count / lines.length / share));
  const all = lines.join('\n').toLowerCase();
  // An underscore ends a word for us, but not for VictoriaLogs. We also search the labels.
  const isSameForBoth = (term: string): boolean =>
    !(all.includes(`_${term}`) || all.includes(`${term}_`) || labels.includes(term));
  const best = [...counts]
    .sort(([, one], [, other]) => distance(one) - distance(other))
    .find(([term]) => isSameForBoth(term));
  if (best === undefined) throw new Error(`the text has nothing like ${pattern}`);
  return best[0];
}

/** For all that `workload` has written so far. */
export function termsOf(workload: Workload, options: TextOptions): Terms {
  const { pods } = workload;
  const namespaces = new Set(pods.map(({ namespace }) => namespace)).size;
  const sample = [...new Workload(options, namespaces).polls(SAMPLE_MEGABYTES)].flatMap((poll) => poll.pods);
  const textsOf = (some: typeof sample): string[] =>
    some.flatMap(({ lines }) => lines.map(({ text }) => text));
  const [{ namespace }] = pods;
  const [all, inNamespace] = [
    textsOf(sample),
    textsOf(sample.filter(({ pod }) => pod.namespace === namespace)),
  ];
  const labels = `${JSON.stringify(pods[0].attributes).toLowerCase()} stdout deployment level status duration request user`;
  const lasting = pods.filter(({ slot }) => slot % 2 === 0);
  const busiestWith = (wanted: Format): Pod => lasting.find(({ format }) => format === wanted) as Pod;
  const json = busiestWith('json');
  const hasErrors = new Set(
    sample.filter(({ lines }) => lines.some(({ level }) => level === 'error')).map(({ pod }) => pod.name),
  );
  return {
    busyPod: (lasting.find(({ name }) => hasErrors.has(name)) ?? json).name,
    quietPod: lasting[Math.floor(0.75 * lasting.length)].name,
    namespace,
    jsonNamespace: json.namespace,
    logfmtNamespace: busiestWith('logfmt').namespace,
    accessNamespace: busiestWith(options.isWeek ? 'ingress' : 'access').namespace,
    word: nearest(all, WORD, 0.01, labels),
    phrase: nearest(all, PHRASE, 0.005, labels),
    address: nearest(all, ADDRESS, 0.0004, labels),
    commonText: nearest(inNamespace, WORD, 0.1, labels),
    text: nearest(inNamespace, WORD, 0.01, labels),
    traceId: json.request.traceId,
    uuid: busiestWith('logfmt').request.id,
    sinceMs: workload.startMs - 60_000,
    untilMs: workload.nowMs + 60_000,
  };
}
