// Evaluates a metric query. Each part hands its series one by one to the part around it, so that the many series inside an aggregation
// are never held together.
import { compareTexts } from '../aggregate/aggregator.ts';
import {
  type Answers,
  type Comparison,
  type LogqlRequest,
  type Metric,
  type Operator,
  SERIES_MAX,
  type Steps,
} from '../protocol/logql.ts';
import { type Aggregation, Aggregator, bytesOf, keyOf } from './aggregations.ts';
import { type Emit, type Outer, rangeSeries, type Series } from './ranges.ts';
import { type Scans, type Sliced, tooLarge } from './scans.ts';
import { COMPARISONS } from './stages.ts';

type Binary = Extract<Metric, { kind: 'binary' }>;

const ARITHMETIC: Partial<Record<Operator, (one: number, other: number) => number>> = {
  '+': (one, other) => one + other,
  '-': (one, other) => one - other,
  '*': (one, other) => one * other,
  // As in Loki. Prometheus gives an infinity, which would fire an alert on a ratio.
  '/': (one, other) => (other === 0 ? Number.NaN : one / other),
  '%': (one, other) => one % other,
  '^': (one, other) => one ** other,
};

/** Null if a comparison filters the sample out. It keeps the value `own` otherwise. */
function apply({ operator, isBool }: Binary, one: number, other: number, own: number | null): number | null {
  const calculate = ARITHMETIC[operator];
  if (calculate !== undefined) return calculate(one, other);
  const holds = COMPARISONS[operator as Comparison](one, other);
  return isBool || own === null ? Number(holds) : holds ? own : null;
}

/** Null for a vector. */
function scalarOf(metric: Metric): number | null {
  if (metric.kind !== 'binary') return metric.kind === 'scalar' ? metric.value : null;
  const right = scalarOf(metric.right);
  const left = right === null ? null : scalarOf(metric.left);
  return left === null || right === null ? null : apply(metric, left, right, null);
}

/** Changes the points in place. Null removes one. */
function updated(series: Series, change: (value: number, step: number) => number | null): Series {
  for (const [step, value] of series.points) {
    const result = change(value, step);
    if (result === null) series.points.delete(step);
    else series.points.set(step, result);
  }
  return series;
}

/** Whether an aggregation of a range's series equals the range's function of their lines together. */
function merges({ name, operand, grouping }: Aggregation): boolean {
  if (operand.kind !== 'range' || operand.grouping !== null) return false;
  // The series of a range lack the label that it unwraps.
  if (operand.log.stages.some((one) => one.kind === 'unwrap' && grouping.names.includes(one.name)))
    return false;
  if (name === 'sum') return /^(?:rate|bytes_|count_|sum_)/.test(operand.name);
  return (name === 'min' || name === 'max') && operand.name === `${name}_over_time`;
}

class Evaluation {
  readonly #scans: Scans;
  readonly #steps: Steps;

  constructor(scans: Scans, steps: Steps) {
    this.#scans = scans;
    this.#steps = steps;
  }

  /** Emits no series without points. A scalar gives one series without labels. */
  async *run(metric: Metric, sink: Emit, outer: Outer | null = null): Sliced<void> {
    if (this.#scans.isOver()) yield;
    const emit: Emit = (series) => series.points.size > 0 && sink(series);
    const value = metric.kind === 'vector' ? metric.value : scalarOf(metric);
    if (value !== null)
      emit({
        labels: [],
        points: new Map(Array.from({ length: this.#steps.count }, (_, step) => [step, value])),
      });
    else if (metric.kind === 'range') yield* rangeSeries(this.#scans, metric, this.#steps, outer, emit);
    else if (metric.kind === 'aggregation') yield* this.#aggregate(metric, emit);
    else if (metric.kind === 'binary') yield* this.#combine(metric, emit);
  }

  async *#emitAll(all: Iterable<Series>, emit: Emit): Sliced<void> {
    for (const series of all) {
      emit(series);
      if (this.#scans.isOver()) yield;
    }
  }

  async *#aggregate(aggregation: Aggregation, emit: Emit): Sliced<void> {
    const { name, operand, grouping } = aggregation;
    if (merges(aggregation)) return yield* this.run(operand, emit, { grouping, merges: true });
    const held = this.#scans.holding();
    const aggregator = new Aggregator(aggregation, held);
    const isRanking = name === 'topk' || name === 'bottomk';
    yield* this.run(operand, aggregator.add, isRanking ? null : { grouping, merges: false });
    // The receiver counts the series that it keeps.
    held[Symbol.dispose]();
    yield* this.#emitAll(aggregator.result(), emit);
  }

  /** Series match if all their labels are equal. */
  async *#combine(binary: Binary, emit: Emit): Sliced<void> {
    const { operator, left, right } = binary;
    const [one, other] = [scalarOf(left), scalarOf(right)];
    if (one !== null)
      return yield* this.run(right, (series) => emit(updated(series, (own) => apply(binary, one, own, own))));
    if (other !== null)
      return yield* this.run(left, (series) =>
        emit(updated(series, (own) => apply(binary, own, other, own))),
      );
    using held = this.#scans.holding();
    const rights = new Map<string, Series>();
    yield* this.run(right, (series) => {
      held.add(bytesOf(series));
      rights.set(keyOf(series.labels), series);
    });
    yield* this.run(left, (series) => {
      const key = keyOf(series.labels);
      const match = rights.get(key);
      if (match !== undefined && rights.delete(key)) held.add(-bytesOf(match));
      if (operator === 'or')
        return emit({ ...series, points: new Map([...(match?.points ?? []), ...series.points]) });
      const change = (own: number, step: number): number | null => {
        const theirs = match?.points.get(step);
        if (operator === 'and' || operator === 'unless')
          return (theirs === undefined) === (operator === 'unless') ? own : null;
        return theirs === undefined ? null : apply(binary, own, theirs, own);
      };
      emit(updated(series, change));
    });
    held[Symbol.dispose]();
    // If the left side has ended early, one of its series may be missing.
    if (operator === 'or' && !this.#scans.isEnough) yield* this.#emitAll(rights.values(), emit);
  }
}

/** As Prometheus writes numbers. */
const textOf = (value: number): string =>
  Math.abs(value) === Number.POSITIVE_INFINITY ? `${value < 0 ? '-' : '+'}Inf` : String(value);

/** Rejects with LoggerError: invalid-query, query-too-large, query-too-costly. */
export async function* samplesOf(
  scans: Scans,
  { metric, steps, isInstant, mayBePartial }: Extract<LogqlRequest, { kind: 'samples' }>,
): Sliced<Answers['samples']> {
  const sampleOf = ([step, number]: readonly [number, number]) => [
    (steps.startMs + step * steps.stepMs) / 1000,
    textOf(number),
  ];
  const scalar = isInstant ? scalarOf(metric) : null;
  if (scalar !== null)
    return { resultType: 'scalar', json: JSON.stringify(sampleOf([0, scalar])), isPartial: false };
  const all: (Series & { readonly key: string; readonly total: number })[] = [];
  using held = scans.holding();
  yield* new Evaluation(scans, steps).run(metric, (series) => {
    const total = [...series.points.values()].reduce((sum, value) => sum + (value || 0), 0);
    held.add(bytesOf(series));
    if (all.push({ ...series, key: keyOf(series.labels), total }) <= SERIES_MAX) return;
    if (!mayBePartial) throw tooLarge(`the query gives more than ${SERIES_MAX} series`);
    scans.isEnough = true;
    all.sort((one, other) => other.total - one.total);
    held.add(-bytesOf(all.pop() as Series));
  });
  const texts = all
    .sort((one, other) => compareTexts(one.key, other.key))
    .map(({ labels, points }) => {
      const values = [...points].sort(([one], [other]) => one - other).map(sampleOf);
      points.clear();
      return JSON.stringify({
        metric: Object.fromEntries(labels),
        ...(isInstant ? { value: values[0] } : { values }),
      });
    });
  return {
    resultType: isInstant ? 'vector' : 'matrix',
    json: `[${texts.join()}]`,
    isPartial: scans.isEnough,
  };
}
