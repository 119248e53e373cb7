// `--demo`: stores the recording, and then its continuation second by second, whichever logger leads.
import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '../../common/errors.ts';
import { DemoLines, demoRequests } from './demo-lines.ts';
import { DemoWatcher } from './demo-watcher.ts';
import { POD_LOGS_TOPIC, postPodLogs } from './pod-logs.ts';
import { clientFor } from './tokens.ts';

/** Several hours of the demo's lines. */
const RETENTION_BYTES = 128 * 2 ** 20;
/** The recording ends so long before the demo starts, because a crash loop is critical only after five minutes without a ready pod. */
const HEAD_START_MS = 6 * 60_000;
const ROUND_MS = 1000;
/** A frozen logger never answers, so the next one is tried. */
const ATTEMPT_MS = 20_000;
/** After a longer pause, as when a laptop has slept, older lines are skipped. */
const BACKLOG_MS_MAX = 10 * 60_000;
const REQUEST_SPAN_MS = 60_000;
/** A failover takes less time, and needs no note. */
const PATIENCE_MS = 60_000;

/** Returns a function that yields the bodies for `POST /v1/logs` that it has not yielded yet, the recording first. */
export async function demoLogsOf(startMs: number): Promise<(untilMs: number) => Generator<string>> {
  let sentMs = startMs - HEAD_START_MS;
  const recorded = await demoRequests(sentMs);
  const lines = new DemoLines(recorded, sentMs);
  const watcher = new DemoWatcher();
  recorded.push(watcher.requestOf(recorded, sentMs));
  return function* (untilMs) {
    yield* recorded.splice(0);
    while (sentMs < untilMs) {
      const sinceMs = Math.max(sentMs, untilMs - BACKLOG_MS_MAX);
      sentMs = Math.min(untilMs, sinceMs + REQUEST_SPAN_MS);
      const request = lines.requestOf(sinceMs, sentMs);
      yield request;
      yield watcher.requestOf([request], sentMs);
    }
  };
}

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

  await persistently(async (target, inTime) => {
    await using client = await clientFor('operate', target);
    const settings = { 'retention.bytes': String(RETENTION_BYTES) };
    await client.createTopic(POD_LOGS_TOPIC, { settings, signal: inTime });
  });
  const startMs = Date.now();
  const requestsUntil = await demoLogsOf(startMs);
  for (const body of requestsUntil(startMs)) await store(body);
  note(`the demo logs are stored: ${apis[0]}/?topic=${POD_LOGS_TOPIC}#logs`);
  for (;;) {
    await sleep(ROUND_MS, undefined, { signal });
    for (const body of requestsUntil(Date.now())) await store(body);
  }
}
