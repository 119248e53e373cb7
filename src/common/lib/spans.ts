// Sets of offsets, as lists of ranges.

/** The offsets from `from` to below `to`. */
interface Span {
  readonly from: number;
  readonly to: number;
}

export const overlaps = (one: Span, other: Span): boolean =>
  Math.max(one.from, other.from) < Math.min(one.to, other.to);

/** The same offsets in as few spans as possible, in order. */
export function unionOf(spans: readonly Span[]): Span[] {
  const union: Span[] = [];
  for (const { from, to } of spans.toSorted((one, other) => one.from - other.from)) {
    const last = union.at(-1);
    if (last && from <= last.to) union[union.length - 1] = { from: last.from, to: Math.max(last.to, to) };
    else if (from < to) union.push({ from, to });
  }
  return union;
}

/** The parts of `span` that are in none of `removed`, in order. */
export function without(span: Span, removed: readonly Span[]): Span[] {
  const parts: Span[] = [];
  let { from } = span;
  for (const hole of unionOf(removed)) {
    parts.push({ from, to: Math.min(hole.from, span.to) });
    from = Math.max(from, hole.to);
  }
  parts.push({ from, to: span.to });
  return parts.filter((part) => part.from < part.to);
}

/** For people, with the last offset included: `offset 7`, or `offsets 0-4, 7`. */
export function offsetsText(spans: readonly Span[]): string {
  const text = spans.map(({ from, to }) => (to - from === 1 ? from : `${from}-${to - 1}`)).join(', ');
  return /^\d+$/.test(text) ? `offset ${text}` : `offsets ${text}`;
}
