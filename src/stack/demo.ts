// `--demo`: stores the recording, and then its continuation second by second, whichever logger leads.
import { setTimeout as sleep } from 'node:timers/promises';
import { LogClient } from '../client/index.ts';
import { messageOf } from '../errors.ts';
import { DemoLines, demoRequests } from './demo-lines.ts';
import { POD_LOGS_TOPIC, postPodLogs } from './pod-logs.ts';

/** Several hours of the demo's lines. */
const RETENTION_BYTES = 128 * 2 ** 20;
const ROUND_MS = 1000;
/** A frozen logger never answers, so the next one is tried. */
const ATTEMPT_MS = 20_000;
/** After a longer pause, as when a laptop has slept, older lines are skipped. */
const BACKLOG_MS_MAX = 10 * 60_000;
const REQUEST_SPAN_MS = 60_000;
/** A failover takes less time, and needs no note. */
const PATIENCE_MS = 60_000;

/** Runs until `signal` aborts, and then rejects. */
export async function runDemo(
  apis: readonly string[],
  note: (message: string) => void,
  signal: AbortSignal,
): Promise<never> {
  let turn = 0;
  async function persistently(attempt: (api: string, inTime: AbortSignal) => Promise<void>): Promise<void> {
    for (let noteMs = Date.now() + PATIENCE_MS; ; turn++) {
      try {
        const inTime = AbortSignal.any([signal, AbortSignal.timeout(ATTEMPT_MS)]);
        return await attempt(apis[turn % apis.length] ?? '', inTime);
      } catch (error) {
        await sleep(ROUND_MS, undefined, { signal });
        if (Date.now() < noteMs) continue;
        noteMs = Number.POSITIVE_INFINITY;
        note(`the demo logs cannot be stored at the moment: ${messageOf(error)}`);
      }
    }
  }
  const store = (body: string) =>
    persistently((api, inTime) => postPodLogs(api, body, POD_LOGS_TOPIC, inTime));

  async function storeRecording(endMs: number): Promise<DemoLines> {
    const requests = await demoRequests(endMs);
    for (const body of requests) await store(body);
    return new DemoLines(requests, endMs);
  }

  await persistently(async (target, inTime) => {
    await using client = new LogClient({ target });
    const settings = { 'retention.bytes': String(RETENTION_BYTES) };
    await client.createTopic(POD_LOGS_TOPIC, { settings, signal: inTime });
  });
  let sentMs = Date.now();
  const lines = await storeRecording(sentMs);
  note(`the demo logs are stored: ${apis[0]}/?topic=${POD_LOGS_TOPIC}#logs`);
  for (;;) {
    await sleep(ROUND_MS, undefined, { signal });
    const sinceMs = Math.max(sentMs, Date.now() - BACKLOG_MS_MAX);
    sentMs = Math.max(sinceMs, Math.min(Date.now(), sinceMs + REQUEST_SPAN_MS));
    await store(lines.requestOf(sinceMs, sentMs));
  }
}
