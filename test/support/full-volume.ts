// Loggers with the settings of values-pods.yaml, on volumes of any size.
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { eventually } from './eventually.ts';

const MiB = 2 ** 20;
const FILLER_BYTES = 250_000;

/** Options for `Loggers` and `Rig`. The segments are those that the chart chooses. */
export const onVolumesOf = (volumeBytes: number, environment = {}) => ({
  nodeArguments: ['--require', fileURLToPath(new URL('small-volume.cjs', import.meta.url))],
  environment: {
    VOLUME_BYTES: String(volumeBytes),
    DLOG_SEGMENT_SIZE_BYTES: String(Math.min(128 * MiB, Math.max(MiB, volumeBytes / 64))),
    DLOG_PRINT_RECORDS: 'false',
    ...environment,
  },
});

/** The chart gives the budget half of a volume, or -1 with a bucket. */
export async function createPodsTopic(api: string, budgetBytes: number): Promise<void> {
  const answer = await fetch(`${api}/api/v1/topics/pods`, {
    method: 'PUT',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ settings: { 'otlp.format': 'line', 'budget.bytes': String(budgetBytes) } }),
  });
  if (!answer.ok) throw new Error(await answer.text());
}

/** The metrics without labels, by their names without the prefix. */
export async function metricsAt(api: string): Promise<Record<string, number>> {
  const text = await (await fetch(`${api}/metrics`)).text();
  const samples = text.matchAll(/^distributed_logger_(\w+) (\S+)$/gm);
  return Object.fromEntries(Array.from(samples, ([, name, value]) => [name, Number(value)]));
}

const RETRY_MS = 100;
const DELIVERY_MS = 120_000;

/** Sends a request of OTLP until a logger takes it, as a collector does. Resolves with the reasons of the attempts that failed. */
export async function deliver(apis: readonly string[], body: Buffer, sender = 'node'): Promise<string[]> {
  const headers = {
    'content-type': 'application/x-protobuf',
    'content-encoding': 'gzip',
    'dlog-topic': 'pods.{namespace}',
    'dlog-sender': sender,
  };
  const failures: string[] = [];
  for (const endMs = performance.now() + DELIVERY_MS; performance.now() < endMs; await sleep(RETRY_MS)) {
    const api = apis[failures.length % apis.length];
    const answer = await fetch(`${api}/v1/logs`, { method: 'POST', headers, body }).catch(() => null);
    await answer?.arrayBuffer();
    if (answer?.ok) return failures;
    failures.push(answer?.headers.get('dlog-error') ?? 'unreachable');
  }
  throw new Error(`no logger has taken the lines: ${[...new Set(failures)]}`);
}

/** Appends random records. They stand for days of lines, which would take minutes to send. */
export async function appendFiller(api: string, sizeBytes: number): Promise<void> {
  const headers = { 'content-type': 'application/octet-stream' };
  for (let sentBytes = 0; sentBytes < sizeBytes; sentBytes += FILLER_BYTES) {
    const body = randomBytes(FILLER_BYTES);
    const append = async (): Promise<boolean> => {
      const answer = await fetch(`${api}/api/v1/log`, { method: 'POST', headers, body });
      await answer.arrayBuffer();
      return answer.ok;
    };
    await eventually('the log takes a record', append, DELIVERY_MS);
  }
}

/** The answer of an aggregation over all pods' lines. */
export async function aggregate(api: string, route: string, query: Record<string, string> = {}) {
  const answer = await fetch(
    `${api}/api/v1/search/${route}?${new URLSearchParams({ topic: 'pods*', ...query })}`,
  );
  if (!answer.ok) throw new Error(await answer.text());
  return await answer.json();
}

/** As the page asks for them. */
export async function newestRows(api: string, query: Record<string, string> = {}) {
  const parameters = new URLSearchParams({
    topic: 'pods*',
    sort: 'time',
    limit: '100',
    fields: 'true',
    ...query,
  });
  const text = await (await fetch(`${api}/api/v1/search?${parameters}`)).text();
  const rows = text
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));
  const { end } = rows.pop();
  return { rows, end };
}
