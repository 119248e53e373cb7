// The aggregations of a metric query, such as sum and topk. They take one series at a time, and hold only their result.
import { compareTexts } from '../aggregate/aggregator.ts';
import type { Labels, Metric } from '../protocol/logql.ts';
import { greatest, grouped, least } from './gather.ts';
import type { Series } from './ranges.ts';
import { type Holding, labelBytesOf } from './scans.ts';

export type Aggregation = Extract<Metric, { kind: 'aggregation' }>;

/** What a point takes of V8's heap, roughly. */
const POINT_BYTES = 48;

export const keyOf = (labels: Labels): string => JSON.stringify(labels);
export const bytesOf = ({ labels, points }: Series): number =>
  labelBytesOf(labels) + POINT_BYTES * points.size;

interface Group {
  add(series: Series): void;
  result(): Iterable<Series>;
}

const sum = (total: number, value: number): number => total + value;
const REDUCERS = { sum, avg: sum, count: sum, min: least, max: greatest };

function reduction(name: keyof typeof REDUCERS, labels: Labels, held: Holding): Group {
  const [points, counts] = [new Map<number, number>(), new Map<number, number>()];
  return {
    add(series) {
      const before = points.size + counts.size;
      for (const [step, own] of series.points) {
        const [known, value] = [points.get(step), name === 'count' ? 1 : own];
        points.set(step, known === undefined ? value : REDUCERS[name](known, value));
        if (name === 'avg') counts.set(step, (counts.get(step) ?? 0) + 1);
      }
      held.add(POINT_BYTES * (points.size + counts.size - before));
    },
    result() {
      for (const [step, count] of counts) points.set(step, (points.get(step) as number) / count);
      return [{ labels, points }];
    },
  };
}

interface Ranked extends Series {
  readonly key: string;
}

/** Keeps the `most` best series of each step. NaN comes last, and labels decide between equal values. */
function ranking(sign: number, most: number, held: Holding): Group {
  const bySteps = new Map<number, Ranked[]>();
  const members = new Set<Ranked>();
  const isBefore = (one: Ranked, value: number, other: Ranked, step: number): boolean => {
    const theirs = other.points.get(step) as number;
    const byNaN = Number(Number.isNaN(value)) - Number(Number.isNaN(theirs));
    return (byNaN || sign * (value - theirs) || compareTexts(one.key, other.key)) < 0;
  };
  const evict = (series: Ranked, step: number): void => {
    series.points.delete(step);
    held.add(-POINT_BYTES);
    if (series.points.size === 0 && members.delete(series)) held.add(-labelBytesOf(series.labels));
  };
  return {
    add({ labels, points }) {
      const series = { labels, key: keyOf(labels), points: new Map() };
      for (const [step, value] of points) {
        const best = bySteps.get(step) ?? [];
        let place = 0;
        for (let end = best.length; place < end;) {
          const middle = (place + end) >> 1;
          if (isBefore(series, value, best[middle] as Ranked, step)) end = middle;
          else place = middle + 1;
        }
        if (place >= most) continue;
        series.points.set(step, value);
        best.splice(place, 0, series);
        bySteps.set(step, best);
        if (best.length > most) evict(best.pop() as Ranked, step);
      }
      if (series.points.size === 0) return;
      members.add(series);
      held.add(bytesOf(series));
    },
    result: () => members,
  };
}

export class Aggregator {
  readonly #aggregation: Aggregation;
  readonly #held: Holding;
  readonly #groups = new Map<string, Group>();

  constructor(aggregation: Aggregation, held: Holding) {
    this.#aggregation = aggregation;
    this.#held = held;
  }

  /** Throws LoggerError: query-too-large. */
  readonly add = (series: Series): void => {
    const { name, parameter, grouping } = this.#aggregation;
    const labels = grouped(series.labels, grouping);
    const key = keyOf(labels);
    let group = this.#groups.get(key);
    if (group === undefined) {
      this.#held.add(2 * labelBytesOf(labels));
      group =
        name === 'topk' || name === 'bottomk'
          ? ranking(name === 'topk' ? -1 : 1, parameter, this.#held)
          : reduction(name, labels, this.#held);
      this.#groups.set(key, group);
    }
    group.add(series);
  };

  *result(): Generator<Series> {
    for (const [key, group] of this.#groups) {
      this.#groups.delete(key);
      yield* group.result();
    }
  }
}
