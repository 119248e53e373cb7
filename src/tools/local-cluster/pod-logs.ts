// Ten minutes of a small shop's logs, as the chart's collector sent them: for `--demo`, and for tests. The recording has one OTLP request
// in JSON on each line. test/fixtures/pod-logs and test/fixtures/failures have the programs, and the scripts that record them.
import { readFile } from 'node:fs/promises';
import { brotliDecompressSync } from 'node:zlib';
import { clientFor, headersFor } from './tokens.ts';

export const POD_LOGS_TOPIC = 'pods';

/** In the bundle this code may be in another folder, at the same depth. */
const RECORDING = new URL('../local-cluster/pod-logs.ndjson.br', import.meta.url);
/** The collector sent thousands of small requests. Joined, they are stored faster. */
const REQUESTS_JOINED = 100;
/** For each request. All of them together can take longer on a slow machine. */
const SEND_TIMEOUT_MS = 60_000;

/** OTLP's times, up to their seconds. */
const UNIX_TIME = /(?<=imeUnixNano":")\d{10}/g;
/** Times in the programs' lines: ISO 8601 (also with a space), nginx's error log, and its access log. */
const WRITTEN_TIME = /\d{4}[-/]\d\d[-/]\d\d[T ]\d\d:\d\d:\d\d|\d\d\/[A-Z][a-z]{2}\/\d{4}:\d\d:\d\d:\d\d/g;

/** Bodies for `POST /v1/logs`. All times, also those inside the lines, move by whole seconds, so that the last is just before `endMs`. */
export async function podLogRequests(endMs = Date.now()): Promise<string[]> {
  const recorded = brotliDecompressSync(await readFile(RECORDING)).toString();
  const last = (recorded.match(UNIX_TIME) ?? []).reduce((most, time) => Math.max(most, Number(time)), 0);
  const seconds = Math.floor(endMs / 1000) - 1 - last;
  const requests = movedBy(recorded, seconds).trim().split('\n');
  return Array.from({ length: Math.ceil(requests.length / REQUESTS_JOINED) }, (_, at) => {
    const joined = requests.slice(at * REQUESTS_JOINED, (at + 1) * REQUESTS_JOINED);
    const resourceLogs = joined.flatMap(
      (text) => (JSON.parse(text) as { resourceLogs: object[] }).resourceLogs,
    );
    return JSON.stringify({ resourceLogs });
  });
}

/** Moves all times in OTLP's JSON, also those inside the lines. */
export const movedBy = (json: string, seconds: number): string =>
  json
    .replace(UNIX_TIME, (time) => String(Number(time) + seconds))
    .replace(WRITTEN_TIME, (time) => shifted(time, seconds));

/** Moves a time in UTC, and keeps its layout. */
function shifted(time: string, seconds: number): string {
  const isAccessLog = time[2] === '/';
  const parsable = isAccessLog ? time.replace(':', ' ') : time.replace('T', ' ');
  const date = new Date(Date.parse(`${parsable} UTC`) + seconds * 1000);
  const clock = date.toISOString().slice(11, 19);
  if (isAccessLog) return `${date.toUTCString().slice(5, 16).replaceAll(' ', '/')}:${clock}`;
  return `${date.toISOString().slice(0, 10).replaceAll('-', time.charAt(4))}${time.charAt(10)}${clock}`;
}

/** Creates the topic, once there is a leader, and stores these requests in it. */
export async function sendPodLogs(api: string, bodies: string[], topic = POD_LOGS_TOPIC): Promise<void> {
  await using client = await clientFor('operate', api);
  await client.createTopic(topic, { signal: AbortSignal.timeout(SEND_TIMEOUT_MS) });
  for (const body of bodies) await postPodLogs(api, body, topic, AbortSignal.timeout(SEND_TIMEOUT_MS));
}

export async function postPodLogs(
  api: string,
  body: string,
  topic: string,
  signal: AbortSignal,
): Promise<void> {
  const headers = {
    'content-type': 'application/json',
    'dlog-topic': topic,
    ...(await headersFor('produce')),
  };
  const answer = await fetch(`${api}/v1/logs`, { method: 'POST', headers, body, signal });
  const text = await answer.text();
  if (!answer.ok) throw new Error(`the logger answered ${answer.status}: ${text}`);
}
