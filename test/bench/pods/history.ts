// A month of pods' lines in a real S3 server that answers 30 ms late, searched by a logger with a new volume.
import { once } from 'node:events';
import { rm } from 'node:fs/promises';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { ListObjectsV2Command } from '@aws-sdk/client-s3';
import { eventually } from '../../support/eventually.ts';
import { BUCKET, S3Server, s3Environment } from '../../support/s3-server.ts';
import type { Report } from '../reports.ts';
import { untilMerged } from '../search/arrival.ts';
import { linesOf, textAt } from '../search/work.ts';
import { shown } from '../table.ts';
import { peakMiB, untilQuiet } from '../usage.ts';
import { requestsOf, send } from './requests.ts';
import { ALL_TOPICS, BY_NAMESPACE, startLoggers, untilUnindexedBelow } from './store.ts';
import { type TextOptions, textName, Workload } from './workload.ts';

const [HOUR_MS, DAYS, DELAY_MS] = [3_600_000, 30, 30];
const PATIENCE_MS = 1_200_000;
/** The requests for so much text are in memory at a time. */
const ROUND_MEGABYTES = 100;

/** Counts the downloads, and delays each request while `isSlow`. */
async function proxyTo(endpoint: string) {
  const state = { isSlow: false, requests: 0, bytes: 0 };
  const server = createServer(async (asked, answer) => {
    if (state.isSlow) await sleep(DELAY_MS);
    const { method, headers } = asked;
    const sent = request(endpoint + asked.url, { method, headers }, (got) => {
      state.requests += 1;
      got.on('data', ({ length }) => (state.bytes += length));
      got.pipe(answer.writeHead(got.statusCode as number, got.headers));
    });
    asked.pipe(sent.on('error', () => answer.destroy()));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { state, url, [Symbol.dispose]: () => server.close().closeAllConnections() };
}

async function bytesIn(s3: S3Server, folder: string): Promise<number> {
  let [bytes, token] = [0, undefined as string | undefined];
  do {
    const page = await s3.client.send(new ListObjectsV2Command({ Bucket: BUCKET, ContinuationToken: token }));
    for (const { Key, Size = 0 } of page.Contents ?? []) if (Key?.includes(folder)) bytes += Size;
    token = page.NextContinuationToken;
  } while (token !== undefined);
  return bytes;
}

export async function history(options: TextOptions) {
  const workload = new Workload({ ...options, days: DAYS });
  const s3 = await S3Server.start();
  await using _ = { [Symbol.asyncDispose]: () => s3.close() };
  using proxy = await proxyTo(s3.endpoint);
  await using rig = await startLoggers(1, {
    ...s3Environment(proxy.url),
    DLOG_BUCKET_URL: s3.newUrl(),
    DLOG_BUCKET_BACKUP_MS: '20s',
    DLOG_BUCKET_HISTORY_MS: '1m',
    DLOG_RETENTION_BYTES: '256Mi',
  });
  const logger = await rig.leader();
  const json = workload.pods.find(({ format, slot }) => format === 'json' && slot % 2 === 0);
  let traceId = '';
  for (let megabytes = 0; megabytes < options.megabytes; ) {
    megabytes = Math.min(options.megabytes, megabytes + Math.min(ROUND_MEGABYTES, options.megabytes / 10));
    await send(`${logger.api}/v1/logs`, BY_NAMESPACE, await requestsOf(workload.polls(megabytes)));
    traceId ||= json?.request.traceId as string;
    await untilUnindexedBelow(logger.api);
  }
  await untilMerged(logger.api);
  await eventually(
    'all is saved',
    async () => (await logger.status())?.bucket?.backupAgeMs === 0,
    PATIENCE_MS,
  );
  // With the least retention, all lines leave the volume, as old ones have.
  const volume = { DLOG_RETENTION_BYTES: '1Mi', DLOG_SEGMENT_SIZE_BYTES: '1Mi' };
  const restart = async (isWiped: boolean): Promise<void> => {
    await logger.terminate();
    if (isWiped) await rm(`${logger.dataDir}/search`, { recursive: true });
    logger.start(undefined, volume);
    await rig.leader();
    await sleep(5000);
    await untilQuiet([logger.pid as number]);
  };
  await restart(false);
  const ask = (route: string, query: Record<string, string | number>): Promise<string> =>
    textAt(`${logger.api}/api/v1/search${route}?${new URLSearchParams({ topic: ALL_TOPICS, ...query })}`);
  const rows = async (query: Record<string, string | number>): Promise<number> => {
    const lines = linesOf(await ask('', { sort: 'time', limit: 10_000, ...query }));
    return JSON.parse(lines.pop() as string).end.complete ? lines.length : Number.NaN;
  };
  const counted = async (query: Record<string, string | number>): Promise<number> => {
    const { matches, complete } = JSON.parse(await ask('/counts', { buckets: 100, ...query }));
    return complete ? matches : Number.NaN;
  };
  const month = { since: workload.startMs, until: workload.nowMs };
  const hour = { since: workload.startMs + 100 * HOUR_MS, until: workload.startMs + 101 * HOUR_MS };
  const questions = {
    'a trace id in the month': () => rows({ q: traceId, ...month }),
    "that id's histogram": () => counted({ q: traceId, ...month }),
    "the month's histogram": () => counted(month),
    'the lines of an old hour': () => rows(hour),
    'those of the largest namespace': () => rows({ ...hour, topic: 'pods.team-0' }),
  };
  const answers = [];
  for (const [name, question] of Object.entries(questions)) {
    await restart(true);
    Object.assign(proxy.state, { isSlow: true, requests: 0, bytes: 0 });
    const fromMs = performance.now();
    const found = await question();
    answers.push({
      name,
      found,
      ms: performance.now() - fromMs,
      ...proxy.state,
      peakMiB: peakMiB(logger.pid as number),
    });
    proxy.state.isSlow = false;
  }
  const [logBytes, indexBytes] = [await bytesIn(s3, '.log'), await bytesIn(s3, '/index/')];
  const differing =
    Number(answers[2].found !== workload.lines) +
    Number(!(answers[0].found > 0 && answers[0].found === answers[1].found));
  return { text: textName(options), textBytes: workload.textBytes, logBytes, indexBytes, answers, differing };
}

export const historyReport = ({
  text,
  textBytes,
  logBytes,
  indexBytes,
  answers,
}: Awaited<ReturnType<typeof history>>): Report => ({
  title: 'A month in the bucket, on a new volume',
  rows: answers.map(({ name, found, ms, requests, bytes }) => ({
    question: name,
    lines: found,
    s: ms / 1000,
    requests,
    MB: bytes / 1e6,
    '% of the bucket': (100 * bytes) / (logBytes + indexBytes),
  })),
  method: `${shown(textBytes / 1e6)} MB of ${text}. The bucket has ${shown(logBytes / 1e6)} MB of records and ${shown(indexBytes / 1e6)} MB of index, and answers ${DELAY_MS} ms late.`,
});
