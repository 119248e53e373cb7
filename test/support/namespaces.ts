// Sends pods' lines as the chart's collector does when each namespace has a topic.
import { podOf } from './collected-lines.ts';
import { collectedRequest } from './ingest.ts';

export const PODS_SETTINGS = { 'budget.bytes': String(2 ** 21), 'otlp.format': 'line' };

/** Rejects unless all lines are stored. */
export async function sendLines(
  api: string,
  namespace: string,
  lines: readonly string[],
  more = {},
): Promise<void> {
  const nanos = BigInt(Date.now()) * 1_000_000n;
  const resource = podOf(namespace, 'web-0');
  const answer = await fetch(`${api}/v1/logs`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', 'dlog-topic': 'pods.{namespace}', ...more },
    body: collectedRequest(lines.map((line) => ({ resource, nanos, line }))),
  });
  const text = await answer.text();
  if (!answer.ok || text.includes('rejected'))
    throw new Error(`the logger answered ${answer.status}: ${text}`);
}
