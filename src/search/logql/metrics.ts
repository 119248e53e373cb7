// Evaluates a metric query: aggregations and operators over the series of its ranges.

import {
  type Comparison,
  type Labels,
  type LogqlRequest,
  type Metric,
  type Operator,
  SERIES_MAX,
  type Steps,
} from '../protocol/logql.ts';
import { grouped, held, isAdditive, rangeSeries, type Series } from './ranges.ts';
import { type Scans, type Sliced, tooLarge } from './scans.ts';
import { COMPARISONS } from './stages.ts';

type Value = number | Series[];
type Aggregation = Extract<Metric, { kind: 'aggregation' }>;
type Binary = Extract<Metric, { kind: 'binary' }>;

const keyOf = (labels: Labels): string => JSON.stringify(labels);
const sumOf = (values: readonly number[]): number => values.reduce((sum, value) => sum + value, 0);
/** NaN counts only if all are. */
const extremeOf = (values: readonly number[], sign: number): number =>
  values.reduce((best, value) => (Number.isNaN(best) || sign * value > sign * best ? value : best));

const REDUCERS = {
  sum: sumOf,
  avg: (values: readonly number[]) => sumOf(values) / values.length,
  min: (values: readonly number[]) => extremeOf(values, -1),
  max: (values: readonly number[]) => extremeOf(values, 1),
  count: (values: readonly number[]) => values.length,
};

const ARITHMETIC: Partial<Record<Operator, (one: number, other: number) => number>> = {
  '+': (one, other) => one + other,
  '-': (one, other) => one - other,
  '*': (one, other) => one * other,
  '/': (one, other) => one / other,
  '%': (one, other) => one % other,
  '^': (one, other) => one ** other,
};

const byLabels = (all: readonly Series[]): Series[] =>
  all
    .map((series) => ({ series, key: keyOf(series.labels) }))
    .sort((one, other) => (one.key < other.key ? -1 : 1))
    .map(({ series }) => series);

/** Changes the series of the operand. */
function aggregate({ name, parameter, grouping }: Aggregation, operand: readonly Series[]): Series[] {
  const groups = Map.groupBy(byLabels(operand), ({ labels }) => keyOf(grouped(labels, grouping)));
  return [...groups.values()].flatMap((members) => {
    const bySteps = new Map<number, Series[]>();
    for (const series of members)
      for (const step of series.points.keys()) bySteps.get(step)?.push(series) ?? bySteps.set(step, [series]);
    const points = new Map<number, number>();
    for (const [step, present] of bySteps) {
      const at = (series: Series): number => series.points.get(step) as number;
      if (name !== 'topk' && name !== 'bottomk') points.set(step, REDUCERS[name](present.map(at)));
      else {
        const sign = name === 'topk' ? -1 : 1;
        const isLast = (series: Series): number => Number(Number.isNaN(at(series)));
        present.sort((one, other) => isLast(one) - isLast(other) || sign * (at(one) - at(other)));
        for (const series of present.slice(parameter)) series.points.delete(step);
      }
    }
    return points.size === 0 ? members : { labels: grouped(members[0]?.labels ?? [], grouping), points };
  });
}

/** Null if a comparison filters the sample out. It keeps the value `own` otherwise. */
function apply({ operator, isBool }: Binary, one: number, other: number, own: number | null): number | null {
  const calculate = ARITHMETIC[operator];
  if (calculate !== undefined) return calculate(one, other);
  const holds = COMPARISONS[operator as Comparison](one, other);
  return isBool || own === null ? Number(holds) : holds ? own : null;
}

/** Changes the points in place. Null removes one. */
function update(
  all: Series[],
  changeOf: (series: Series) => (value: number, step: number) => number | null,
): Series[] {
  for (const series of all) {
    const change = changeOf(series);
    for (const [step, value] of series.points) {
      const result = change(value, step);
      if (result === null) series.points.delete(step);
      else series.points.set(step, result);
    }
  }
  return all;
}

/** Series match if all their labels are equal. */
function combine(binary: Binary, left: Value, right: Value): Value {
  if (typeof left === 'number')
    return typeof right === 'number'
      ? (apply(binary, left, right, null) as number)
      : update(right, () => (value) => apply(binary, left, value, value));
  if (typeof right === 'number') return update(left, () => (value) => apply(binary, value, right, value));
  const { operator } = binary;
  const others = new Map(right.map((series) => [keyOf(series.labels), series]));
  if (operator === 'or') {
    for (const series of left) {
      const other = others.get(keyOf(series.labels));
      if (other === undefined) others.set(keyOf(series.labels), series);
      else for (const [step, value] of series.points) other.points.set(step, value);
    }
    return [...others.values()];
  }
  return update(left, ({ labels }) => {
    const points = others.get(keyOf(labels))?.points;
    return (value, step) => {
      const other = points?.get(step);
      if (operator === 'and' || operator === 'unless')
        return (other === undefined) === (operator === 'unless') ? value : null;
      return other === undefined ? null : apply(binary, value, other, value);
    };
  });
}

const constant = (value: number, { count }: Steps): Series => ({
  labels: [],
  points: new Map(Array.from({ length: count }, (_, step) => [step, value])),
});

async function* evaluate(scans: Scans, metric: Metric, steps: Steps): Sliced<Value> {
  if (scans.isOver()) yield;
  switch (metric.kind) {
    case 'range':
      return yield* rangeSeries(scans, metric, steps, null);
    case 'aggregation': {
      const { name, operand, grouping } = metric;
      if (name === 'sum' && operand.kind === 'range' && isAdditive(operand) && !groupsByUnwrapped(metric))
        return yield* rangeSeries(scans, operand, steps, grouping);
      const series = (yield* evaluate(scans, operand, steps)) as Series[];
      if (scans.isOver()) yield;
      return aggregate(metric, series);
    }
    case 'binary': {
      const [left, right] = [
        yield* evaluate(scans, metric.left, steps),
        yield* evaluate(scans, metric.right, steps),
      ];
      if (scans.isOver()) yield;
      return combine(metric, left, right);
    }
    default:
      return metric.kind === 'scalar' ? metric.value : [held(scans, constant(metric.value, steps))];
  }
}

/** The series of a range lack the label that it unwraps. */
const groupsByUnwrapped = ({ operand, grouping }: Aggregation): boolean =>
  operand.kind === 'range' &&
  operand.log.stages.some((one) => one.kind === 'unwrap' && grouping.names.includes(one.name));

/** As Prometheus writes numbers. */
const textOf = (value: number): string =>
  Math.abs(value) === Number.POSITIVE_INFINITY ? `${value < 0 ? '-' : '+'}Inf` : String(value);

/** The members `resultType` and `result`. Rejects with LoggerError: invalid-query, query-too-large. */
export async function* samplesOf(
  scans: Scans,
  { metric, steps, isInstant }: Extract<LogqlRequest, { kind: 'samples' }>,
): Sliced<{ resultType: string; json: string }> {
  const value = yield* evaluate(scans, metric, steps);
  const sampleOf = ([step, number]: readonly [number, number]) => [
    (steps.startMs + step * steps.stepMs) / 1000,
    textOf(number),
  ];
  if (typeof value === 'number' && isInstant)
    return { resultType: 'scalar', json: JSON.stringify(sampleOf([0, value])) };
  const all =
    typeof value === 'number' ? [constant(value, steps)] : value.filter(({ points }) => points.size > 0);
  if (all.length > SERIES_MAX)
    throw tooLarge(`the query gives ${all.length} series, more than ${SERIES_MAX}`);
  const texts = byLabels(all).map(({ labels, points }) => {
    const values = [...points].sort(([one], [other]) => one - other).map(sampleOf);
    points.clear();
    return JSON.stringify({
      metric: Object.fromEntries(labels),
      ...(isInstant ? { value: values[0] } : { values }),
    });
  });
  return { resultType: isInstant ? 'vector' : 'matrix', json: `[${texts.join()}]` };
}
