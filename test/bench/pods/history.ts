// A month of pods' lines in a real S3 server that answers 30 ms late, searched by a logger with a new volume.
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { rm } from 'node:fs/promises';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { basename } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ListObjectsV2Command } from '@aws-sdk/client-s3';
import { eventually } from '../../support/eventually.ts';
import { BUCKET, S3Server, s3Environment } from '../../support/s3-server.ts';
import type { Report } from '../reports.ts';
import { untilMerged } from '../search/arrival.ts';
import { gaugeOf } from '../search/loggers.ts';
import { linesOf, textAt } from '../search/work.ts';
import { shown } from '../table.ts';
import { peakMiB, untilQuiet } from '../usage.ts';
import { requestsOf, send } from './requests.ts';
import { ALL_TOPICS, BY_NAMESPACE, startLoggers, untilUnindexedBelow } from './store.ts';
import { type Poll, type TextOptions, textName, Workload } from './workload.ts';

const [HOUR_MS, DAYS, DELAY_MS] = [3_600_000, 30, 30];
const PATIENCE_MS = 1_200_000;
/** The requests for twice so much text are in memory at a time. */
const ROUND_MEGABYTES = 20;
/** A logger that gets a month in a month is never behind. One that is would merge days into one batch. */
const BEHIND_MAX = { records: 200_000, unmergedBytes: 8 * 1024 * 1024 };
/** The old hour begins after this share of the month. */
const OLD_SHARE = 1 / 7;
/** A segment leaves the volume once later ones hold the retention. So many random records of another topic follow the month. */
const FILLER = { records: 8, recordBytes: 300_000 };
const OLD_HOUR = 'the lines of an old hour';

type Query = Record<string, string | number>;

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

/** Those whose keys have this text. */
async function objectsIn(s3: S3Server, text: string): Promise<{ keys: string[]; bytes: number }> {
  const found = { keys: [] as string[], bytes: 0 };
  let token: string | undefined;
  do {
    const page = await s3.client.send(new ListObjectsV2Command({ Bucket: BUCKET, ContinuationToken: token }));
    for (const { Key, Size = 0 } of page.Contents ?? []) {
      if (!Key?.includes(text)) continue;
      found.keys.push(Key);
      found.bytes += Size;
    }
    token = page.NextContinuationToken;
  } while (token !== undefined);
  return found;
}

/** Resolves when these lines have left the volume, and the bucket has their index. */
async function evict(api: string, s3: S3Server, lines: number): Promise<void> {
  const headers = { 'content-type': 'application/octet-stream' };
  for (let record = 0; record < FILLER.records; record += 1)
    await textAt(`${api}/api/v1/log`, { method: 'POST', headers, body: randomBytes(FILLER.recordBytes) });
  const isDone = async (): Promise<boolean> => {
    await sleep(1000);
    const sizeBytes = gaugeOf(await textAt(`${api}/metrics`), 'log_size_bytes');
    const spans = (await objectsIn(s3, '/index/')).keys.map((key) => basename(key).split('_').map(Number));
    const indexed = spans.reduce((sum, [from, to]) => sum + to - from, 0);
    return sizeBytes < FILLER.records * FILLER.recordBytes && indexed >= lines;
  };
  await eventually('the lines and their index are in the bucket alone', isDone, PATIENCE_MS);
}

/** Sends the month. Resolves with a trace id of its first round, and with what the pods wrote in `hour`. */
async function fill(
  api: string,
  workload: Workload,
  megabytes: number,
  hour: { since: number; until: number },
) {
  const json = workload.pods.find(({ format, slot }) => format === 'json' && slot % 2 === 0);
  const written = { traceId: '', hourLines: 0, hourBytes: 0 };
  function* counted(polls: Iterable<Poll>): Generator<Poll> {
    for (const poll of polls) {
      const isInHour = poll.atMs > hour.since && poll.atMs <= hour.until;
      for (const { text } of isInHour ? poll.pods.flatMap(({ lines }) => lines) : []) {
        written.hourLines += 1;
        written.hourBytes += Buffer.byteLength(text) + 1;
      }
      yield poll;
    }
  }
  const hasCaughtUp = async (): Promise<boolean> => {
    const metrics = await textAt(`${api}/metrics`);
    return (
      gaugeOf(metrics, 'search_unindexed_records') < BEHIND_MAX.records &&
      gaugeOf(metrics, 'unmerged_bytes') < BEHIND_MAX.unmergedBytes
    );
  };
  const store = async (requests: readonly Buffer[]): Promise<void> => {
    await send(`${api}/v1/logs`, BY_NAMESPACE, requests);
    for (const endMs = performance.now() + PATIENCE_MS; !(await hasCaughtUp()); await sleep(250))
      if (performance.now() > endMs) throw new Error('the lines were not indexed and merged');
  };
  let requests: Buffer[] = [];
  do {
    // The logger stores one round while the next is generated.
    const polls = workload.polls(Math.min(megabytes, workload.textBytes / 1e6 + ROUND_MEGABYTES));
    [requests] = await Promise.all([requestsOf(counted(polls)), store(requests)]);
    process.stderr.write(`\r${Math.round(workload.textBytes / 1e6)} of ${megabytes} MB`);
    written.traceId ||= json?.request.traceId as string;
  } while (requests.length > 0);
  process.stderr.write('\n');
  await untilUnindexedBelow(api);
  await untilMerged(api);
  return written;
}

/** The questions, each of which resolves with its number of lines. That is NaN for an incomplete answer. */
function questionsTo(api: string, traceId: string, month: Query, hour: Query) {
  const ask = (route: string, query: Query): Promise<string> =>
    textAt(`${api}/api/v1/search${route}?${new URLSearchParams({ topic: ALL_TOPICS, ...query })}`);
  const rows = async (query: Query): Promise<number> => {
    const lines = linesOf(await ask('', { sort: 'time', limit: 10_000, ...query }));
    const { complete, reason, cursor } = JSON.parse(lines.pop() as string).end;
    if (complete) return lines.length;
    return reason === 'error' ? Number.NaN : lines.length + (await rows({ ...query, cursor }));
  };
  const counted = async (query: Query): Promise<number> => {
    const { matches, complete } = JSON.parse(await ask('/counts', { buckets: 100, ...query }));
    return complete ? matches : Number.NaN;
  };
  return {
    'a trace id in the month': () => rows({ q: traceId, ...month }),
    "that id's histogram": () => counted({ q: traceId, ...month }),
    "the month's histogram": () => counted(month),
    [OLD_HOUR]: () => rows(hour),
    'those of the largest namespace': () => rows({ ...hour, topic: 'pods.team-0' }),
  };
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
    DLOG_MERGE_AFTER_MS: '1s',
    DLOG_RETENTION_BYTES: '4Gi',
  });
  const logger = await rig.leader();
  const since = workload.startMs + HOUR_MS * Math.floor(OLD_SHARE * 24 * DAYS);
  const hour = { since, until: since + HOUR_MS };
  const { traceId, hourLines, hourBytes } = await fill(logger.api, workload, options.megabytes, hour);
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
    if (!isWiped) await evict(logger.api, s3, workload.lines);
    await sleep(5000);
    await untilQuiet([logger.pid as number]);
  };
  await restart(false);
  const month = { since: workload.startMs, until: workload.nowMs };
  const questions = questionsTo(logger.api, traceId, month, hour);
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
  const { bytes: logBytes } = await objectsIn(s3, '.log');
  const { bytes: indexBytes, keys } = await objectsIn(s3, '/index/');
  const differing =
    Number(answers[2].found !== workload.lines) +
    Number(answers[3].found !== hourLines) +
    Number(!(answers[0].found > 0 && answers[0].found === answers[1].found));
  const { textBytes } = workload;
  return {
    text: textName(options),
    textBytes,
    hourBytes,
    logBytes,
    indexBytes,
    blocks: keys.length,
    answers,
    differing,
  };
}

export const historyReport = ({
  text,
  textBytes,
  hourBytes,
  logBytes,
  indexBytes,
  blocks,
  answers,
}: Awaited<ReturnType<typeof history>>): Report => ({
  title: 'A month in the bucket, on a new volume',
  rows: answers.map(({ name, found, ms, requests, bytes }) => ({
    query: name,
    lines: found,
    s: ms / 1000,
    requests,
    MB: bytes / 1e6,
    '% of the bucket': (100 * bytes) / (logBytes + indexBytes),
    "× that hour's bytes": name === OLD_HOUR ? bytes / hourBytes : undefined,
  })),
  method: `${shown(textBytes / 1e6)} MB of ${text}, ${shown(hourBytes / 1e6)} MB in that hour. The bucket has ${shown(logBytes / 1e6)} MB of records and ${shown(indexBytes / 1e6)} MB of index in ${shown(blocks)} blocks, and answers ${DELAY_MS} ms late.`,
});
