// Some ranges of offsets. Those that touch are joined.

/** The offsets [from, to). */
export interface Span {
  readonly from: number;
  readonly to: number;
}

/** With more, the one that was added first is forgotten. */
const SPANS_MAX = 64;

export class Spans {
  #spans: Span[] = [];

  get isEmpty(): boolean {
    return this.#spans.length === 0;
  }

  /** Removes the one that grew last. */
  take(): Span | null {
    return this.#spans.pop() ?? null;
  }

  add(from: number, to: number): void {
    if (from >= to) return;
    const touched = this.#spans.filter((span) => span.from <= to && span.to >= from);
    const joined = {
      from: Math.min(from, ...touched.map((span) => span.from)),
      to: Math.max(to, ...touched.map((span) => span.to)),
    };
    this.#spans = [...this.#spans.filter((span) => !touched.includes(span)), joined].slice(-SPANS_MAX);
  }
}
