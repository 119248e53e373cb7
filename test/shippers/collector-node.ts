// A node for the collector's tests: the real Collector with the chart's configuration, its log files, and one logger.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFile, mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { buildCollector } from '../../scripts/tools/index.ts';
import { guardChild } from '../../src/stack/child.ts';
import { freePorts } from '../../src/stack/ports.ts';
import { withoutKubernetes } from '../support/collector-config.ts';
import { eventually } from '../support/eventually.ts';
import { Loggers } from '../support/loggers.ts';
import { get, onlyContainer, spec, type Workload } from '../support/manifests.ts';
import { render } from '../support/tools.ts';
import { directoryOf } from './shipping.ts';

const NAME = 'distributed-logger-collector';
export const TIME = '2026-01-31T12:00:00.000000001Z';
export const PART_BYTES = 16_384;
const WAIT_MS = 240_000;
const program = await buildCollector();

/** The lines that the runtime writes for one line of a container. It counts bytes, and so may split a character. */
export function written(line: string | Buffer, stream = 'stdout', time = TIME): Buffer[] {
  const bytes = Buffer.from(line);
  const count = Math.max(1, Math.ceil(bytes.length / PART_BYTES));
  return Array.from({ length: count }, (_, at) =>
    Buffer.concat([
      Buffer.from(`${time} ${stream} ${at < count - 1 ? 'P' : 'F'} `),
      bytes.subarray(at * PART_BYTES, (at + 1) * PART_BYTES),
      Buffer.from('\n'),
    ]),
  );
}

export const allWritten = (lines: string[]) => lines.flatMap((line) => written(line));
export const numbered = (name: string, count: number, from = 0) =>
  Array.from({ length: count }, (_, at) => `${name} ${from + at}`);
export const timeAt = (ms: number): string => new Date(Date.parse(TIME) + ms).toISOString();
export const linesOf = (records: string[]): string[] => records.flatMap((record) => record.split('\n'));
export const textOf = ({ value }): string => JSON.parse(value).message ?? '';

/** A busy machine would split traces. */
export const withLongTimers = (config: string): string =>
  config.replaceAll(/(?<=force_flush_period: )\d+(?=m?s)/g, (period) => String(4 * Number(period)));

/** One logger, and the chart's Collector for it, without the processor that needs Kubernetes. */
export async function setUp(
  t,
  consulUrls: readonly string[],
  values = {},
  more = {},
  setTimers = withLongTimers,
) {
  const environment = { DLOG_TOPICS: 'pods', DLOG_PRINT_RECORDS: 'true', DLOG_PRINT_RATE: '5', ...more };
  const loggers = await Loggers.start(t, { consulUrls, count: 1, environment });
  const logger = await loggers.inSync();
  await eventually('the topic exists', async () => (await fetch(`${logger.api}/api/v1/topics/pods`)).ok);
  const [port] = await freePorts(1);
  const objects = await render({ values: { collector: { enabled: true, ...values } } });
  const { args } = onlyContainer(spec<Workload>(objects, 'DaemonSet', NAME).template);
  let child = null;
  const stop = async (signal) => {
    if (child?.kill(signal)) await once(child, 'close');
  };
  t.after(() => stop('SIGKILL'));
  const directory = await directoryOf(t);
  const config = setTimers(get(objects, 'ConfigMap', NAME).data['config.yaml'])
    .replaceAll('/var/log/pods', directory)
    .replaceAll('http://distributed-logger-leader.default.svc:8080', logger.api);
  await writeFile(join(directory, 'config.yaml'), withoutKubernetes(config, directory, port));

  const fileOf = (pod: string, container = 'app') => join(directory, `${pod}_0a-1b`, container, '0.log');
  /** On a busy machine, a search may run out of time before its last row. */
  const search = async (topic: string, q = '', start: object = { order: 'oldest' }) => {
    const query = new URLSearchParams({ q, ...start, limit: '100000' });
    const text = await (await fetch(`${logger.api}/api/v1/topics/${topic}/search?${query}`)).text();
    const lines = text.trim().split('\n');
    const rows = lines.map((line) => JSON.parse(line));
    const { end } = rows.at(-1);
    const rest = end?.reason === 'timeout' ? await search(topic, q, { cursor: end.cursor }) : [];
    return [...rows.filter((row) => 'value' in row), ...rest];
  };
  return {
    logger,
    stop,
    fileOf,
    search,
    pid: (): number => child.pid,
    start() {
      const flags = args.map((arg) => arg.replace('/config/', `${directory}/`));
      const env = { NODE_NAME: 'node-1', POD_NAME: 'collector-x' };
      child = spawn(program, flags, { env, stdio: ['ignore', 'ignore', 'inherit'] });
      guardChild(child);
    },
    async write(pod: string, lines: Buffer[], container = 'app') {
      await mkdir(dirname(fileOf(pod, container)), { recursive: true });
      await appendFile(fileOf(pod, container), Buffer.concat(lines));
    },
    /** Resolves with the stored lines, once there are so many different ones. */
    stored: (topic: string, count: number) =>
      eventually(
        `${count} lines are in ${topic}`,
        async () => {
          const lines = (await search(topic)).map(({ value }) => JSON.parse(value).message);
          return new Set(lines).size >= count && lines;
        },
        WAIT_MS,
      ),
    /** Resolves with a pod's rows, once they have as many lines as these records. */
    rowsOf: (pod: string, records: string[]) =>
      eventually(
        `the lines of ${pod} are stored`,
        async () => {
          const rows = await search('pods', `pod:=${pod}`);
          return linesOf(rows.map(textOf)).length >= linesOf(records).length && rows;
        },
        WAIT_MS,
      ),
    /** Resolves once a metric of the Collector has reached a value. */
    reaches: (metric: string, least: number) =>
      eventually(
        `${metric} reaches ${least}`,
        async () => {
          const text = await fetch(`http://127.0.0.1:${port}/metrics`).then(
            (answer) => answer.text(),
            String,
          );
          const samples = [...text.matchAll(new RegExp(`^otelcol_${metric}(?:{.*})? (\\S+)$`, 'gm'))];
          return samples.some(([, value]) => Number(value) >= least);
        },
        WAIT_MS,
      ),
  };
}
