// Creates the metrics of a program: a registry with the common metrics, and functions that add more to it.
import { Counter, collectDefaultMetrics, Gauge, Histogram, Registry } from 'prom-client';

const PREFIX = 'distributed_logger_';

type Rows = Iterable<readonly [...labels: string[], value: number]>;

/** Gauges of prom-client whose names end like a counter's. Other gauges show the same by type of resource. */
const MISNAMED = [
  'nodejs_active_resources_total',
  'nodejs_active_handles_total',
  'nodejs_active_requests_total',
];

/**
 * Period of the timer that measures the event loop's delay. The `nodejs_eventloop_lag_*` metrics include it: they show this value if the
 * timer is never late. prom-client's default of 10 ms would wake an idle process 100 times a second.
 */
export const LOOP_PROBE_MS = 50;

/** Bucket bounds for an fsync or a round trip, which take 0.1 to 10 ms. */
export const FAST_SECONDS = [
  0.0002, 0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10,
];

export interface Build {
  readonly version: string;
  /** Node's version. */
  readonly node: string;
}

/** A count for one set of labels. Its user adds to it. */
export interface Cell {
  sum: number;
}

export interface Tally {
  /** The cell of these labels. */
  cell(...labels: string[]): Cell;
}

export type Instruments = ReturnType<typeof createInstruments>;

export function createInstruments(build: Build) {
  const registry = new Registry();
  const registers = [registry];
  const gauge = <L extends string>(name: string, help: string, labelNames: readonly L[] = []) =>
    new Gauge<L>({ name: PREFIX + name, help, labelNames, registers });
  gauge('build_info', 'Always 1; the labels show the build', ['version', 'node'])
    .labels(build.version, build.node)
    .set(1);
  collectDefaultMetrics({ register: registry, eventLoopMonitoringPrecision: LOOP_PROBE_MS });
  for (const name of MISNAMED) registry.removeSingleMetric(name);
  return {
    registry,
    gauge,
    /** A gauge that is read at each scrape. It is left out if the value is null or NaN. */
    read: (name: string, help: string, read: () => number | null | Promise<number | null>) =>
      new Gauge({
        name: PREFIX + name,
        help,
        registers,
        async collect() {
          const value = await read();
          if (value === null || Number.isNaN(value)) this.remove();
          else this.set(value);
        },
      }),
    /** A counter that is read at each scrape. */
    readCount: (name: string, help: string, read: () => number) =>
      new Counter({
        name: PREFIX + name,
        help,
        registers,
        collect() {
          this.reset();
          this.inc(read());
        },
      }),
    /** A gauge with labels, read at each scrape as lists of their values and the gauge's. */
    readEach: (name: string, help: string, labelNames: readonly string[], read: () => Rows | Promise<Rows>) =>
      new Gauge({
        name: PREFIX + name,
        help,
        labelNames: [...labelNames],
        registers,
        async collect() {
          const rows = await read();
          this.reset();
          for (const row of rows) this.labels(...(row.slice(0, -1) as string[])).set(row.at(-1) as number);
        },
      }),
    /**
     * A counter for events that happen thousands of times a second. An increment of prom-client's costs microseconds, so these counts are
     * kept here and passed on at a scrape.
     */
    tally: (name: string, help: string, labelNames: readonly string[]): Tally => {
      const cells = new Map<string, Cell & { readonly labels: readonly string[] }>();
      new Counter({
        name: PREFIX + name,
        help,
        labelNames: [...labelNames],
        registers,
        collect() {
          this.reset();
          for (const { labels, sum } of cells.values()) this.labels(...labels).inc(sum);
        },
      });
      return {
        cell(...labels) {
          const key = labels.join();
          return cells.getOrInsert(key, { labels, sum: 0 });
        },
      };
    },
    counter: <L extends string>(name: string, help: string, labelNames: readonly L[] = []) =>
      new Counter<L>({ name: PREFIX + name, help, labelNames, registers }),
    histogram: (name: string, help: string, labelNames: readonly string[], bounds: readonly number[]) =>
      new Histogram({ name: PREFIX + name, help, labelNames, buckets: [...bounds], registers }),
  };
}

/** Shows the known values of a counter's only label from the start, at 0, so that Prometheus sees the first increase. */
export function beginAtZero<L extends string>(counter: Counter<L>, values: readonly string[]): Counter<L> {
  for (const value of values) counter.labels(value).inc(0);
  return counter;
}

/** Like `beginAtZero`, for a tally. */
export function tallyFromZero(tally: Tally, values: readonly string[]): Tally {
  for (const value of values) tally.cell(value);
  return tally;
}

/** The value of a gauge that says yes or no. */
export const bit = (value: boolean): number => (value ? 1 : 0);
