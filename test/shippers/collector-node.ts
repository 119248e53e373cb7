// A node for the collector's tests: a real collector with the chart's configuration, its log files, and one logger.
import { appendFile, mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { localPod } from '../support/collector-pod.ts';
import { eventually } from '../support/eventually.ts';
import { Loggers } from '../support/loggers.ts';
import { render } from '../support/tools.ts';
import { withBareCollector } from '../support/values.ts';
import { directoryOf } from './shipping.ts';

export const TIME = '2026-01-31T12:00:00.000000001Z';
export const PART_BYTES = 16_384;
const WAIT_MS = 240_000;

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

/** One logger, and the chart's collector for it, without Kubernetes. */
export async function setUp(t, consulUrls: readonly string[], values = {}, more = {}) {
  const environment = { DLOG_TOPICS: 'pods', DLOG_PRINT_RECORDS: 'true', DLOG_PRINT_RATE: '5', ...more };
  const loggers = await Loggers.start(t, { consulUrls, count: 1, environment });
  const logger = await loggers.inSync();
  await eventually('the topic exists', async () => (await fetch(`${logger.api}/api/v1/topics/pods`)).ok);
  const objects = await render({ values: withBareCollector(values) });
  // The hooks run in order, and the collector must end before its folder is removed.
  t.after(() => collector.stop('SIGKILL'));
  const directory = await directoryOf(t);
  let output = '';
  const onOutput = (text: string) => {
    output += text;
    process.stderr.write(text);
  };
  const place = { directory, api: logger.api, onOutput };
  const collector = await localPod(objects, 'collector', place);

  const fileOf = (pod: string, container = 'app') =>
    join(directory, 'pods', `${pod}_0a-1b`, container, '0.log');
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
    fileOf,
    search,
    pid: collector.pid,
    start: collector.start,
    stop: collector.stop,
    logs: (text: string) =>
      eventually(`the collector logs ${text}`, async () => output.includes(text), WAIT_MS),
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
    /** Resolves once a metric of the collector has reached a value. */
    reaches: (metric: string, least: number) =>
      eventually(
        `${metric} reaches ${least}`,
        async () => (await collector.samples(`otelcol_${metric}`)).some((value) => value >= least),
        WAIT_MS,
      ),
  };
}
