// The texts that the tables and the sidebar share: a line with its highlights, the name of a pod, and a value with its count.
import type { ComponentChild } from 'preact';
import { inOrder, type Marked, shortPod } from '../../../common/display/line.ts';
import { count } from '../format.ts';
import type { Row } from '../search/requests.ts';
import { type Cut, cutsOfMessage } from '../text/shortening.ts';
import { Bar } from './tables.tsx';

/** The classes `pod-0` and up. */
const POD_COLOURS = 8;

export function marked(text: string, highlights: Marked['highlights'], max: number): ComponentChild[] {
  const shown = text.slice(0, max);
  const pieces: ComponentChild[] = [];
  let at = 0;
  for (const [from = 0, to = 0] of highlights) {
    if (from >= shown.length || from === to) continue;
    pieces.push(inOrder(shown.slice(at, from)), <mark>{inOrder(shown.slice(from, to))}</mark>);
    at = to;
  }
  return [...pieces, inOrder(shown.slice(at)) + (text.length > max ? '…' : '')];
}

/** As `marked`, with each cut in an element that the style sheet draws as an ellipsis. Cuts never overlap highlights. */
export function shortened({ text, highlights }: Marked, cuts: readonly Cut[], max: number): ComponentChild[] {
  const markedPart = (from: number, to: number): ComponentChild[] => {
    const inside = highlights.filter(([start = 0]) => start >= from && start < to);
    const moved = inside.map((range) => range.map((end) => end - from));
    return marked(text.slice(from, to), moved, max - from);
  };
  const pieces: ComponentChild[] = [];
  let at = 0;
  for (const { from, to, whole } of cuts.filter((cut) => cut.to <= max)) {
    pieces.push(
      ...markedPart(at, from),
      <span class="cut" title={inOrder(whole)}>
        {inOrder(text.slice(from, to))}
      </span>,
    );
    at = to;
  }
  return [...pieces, ...markedPart(at, text.length)];
}

/** A line without highlights, such as a cause or an example. */
export function ShortLine({ text }: { text: string }) {
  const line = { text, highlights: [] };
  return <bdi>{shortened(line, cutsOfMessage(line), text.length)}</bdi>;
}

/** Splits off the end that tells pods apart, such as `x7k2p` or `master-2`, so that it is never cut. */
function splitEnd(name: string): [string, string] {
  const [, start = name, end = ''] = /^(.+?-)(\w{1,8}-\d{1,3}|\w{1,5})$/s.exec(name) ?? [];
  return [start, end];
}

/** A pod keeps its colour in every search. */
function colourOf(pod: string): string {
  let hash = 0;
  for (const character of pod) hash = (31 * hash + character.charCodeAt(0)) % 65_521;
  return `pod-${hash % POD_COLOURS}`;
}

interface PodProps {
  readonly source: NonNullable<Row['source']>;
  readonly hasCluster: boolean;
  readonly hasNamespace?: boolean;
  readonly hasContainer?: boolean;
}

/** The pod that wrote a line. Its title has the whole name. */
export function Pod({ source, hasCluster, hasNamespace, hasContainer }: PodProps) {
  const { namespace, workload, pod = '', container } = source;
  const cluster = hasCluster ? source.cluster : undefined;
  const short = shortPod({ pod, workload });
  const [start, end] = short[1] === '' ? splitEnd(pod) : short;
  return (
    <bdi
      class={`pod ${colourOf(`${cluster ?? ''}${namespace}/${pod}`)}`}
      title={inOrder([cluster, namespace, pod, container].filter(Boolean).join(' / '))}
      style={cluster ? { '--cluster': `${cluster.length + 1}ch` } : undefined}
    >
      {cluster && <span class="quiet pod-cluster">{inOrder(`${cluster}/`)}</span>}
      {hasNamespace && namespace && <span class="quiet">{inOrder(`${namespace}/`)}</span>}
      <span>{inOrder(start)}</span>
      {inOrder(end)}
      {hasContainer && container && <span class="quiet">{inOrder(` ${container}`)}</span>}
    </bdi>
  );
}

export interface Amount {
  readonly matches: number;
  readonly highest: number;
  readonly isExact: boolean;
}

/** A value in the sidebar, over a bar. A long one is cut in the middle. */
export function CountedValue({ value, matches, highest, isExact }: Amount & { value: string }) {
  const text = inOrder(value || '(empty)');
  const [start, end] = splitEnd(text);
  return (
    <>
      <Bar percent={(100 * matches) / highest} />
      <bdi title={text}>
        <span>{start}</span>
        {end}
      </bdi>{' '}
      <span class="count">{`${isExact ? '' : '≥ '}${count(matches)}`}</span>
    </>
  );
}
