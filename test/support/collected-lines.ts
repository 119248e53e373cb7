// Random lines of a few sources, in every recognized format, and their batches as a log holds them.
import assert from 'node:assert/strict';
import { ColumnsWriter, endOffsetOf, stampBatch, stampTime } from '../../src/common/batch/index.ts';
import { atOnce } from '../../src/common/lib/turns.ts';
import { FORMAT_LINES, NOON_MS } from './format-lines.ts';
import { type CollectedLine, collectedBatches } from './ingest.ts';
import type { Random } from './random.ts';

export const podOf = (namespace: string, pod: string): Record<string, string> => ({
  'k8s.namespace.name': namespace,
  'k8s.pod.name': pod,
  'k8s.container.name': 'main',
  'k8s.node.name': `node-of-${pod}`,
});

const RESOURCES = [
  podOf('shop', 'cart-0'),
  { ...podOf('shop', 'cart-0'), 'k8s.pod.label.team': 'blue' },
  podOf('shop', 'cart-1'),
  { ...podOf('data', 'db-0'), 'k8s.pod.label.app': 'bäse "one"' },
  { 'service.name': 'mailer' },
  { 'host.name': 'lonely' },
];
const LINES = [
  ...Object.values(FORMAT_LINES).map(([line]) => line.toWellFormed()),
  '',
  'ends with a break\n',
  '\u001b[31mERROR\u001b[0m in col\u001b[1mours',
  '{"msg":"failed","pod":"forged","resource":{"attributes":{"k8s.pod.name":"forged"}}}\n  at main',
];
const MORE = [
  { attributes: [{ key: 'log.iostream', value: { stringValue: 'stderr' } }] },
  { attributes: [{ key: 'user', value: { intValue: '42' } }] },
  { severityNumber: 17, severityText: 'Error', traceId: 'ab'.repeat(16), eventName: 'paid' },
  { body: { kvlistValue: { values: [{ key: 'msg', value: { stringValue: 'a map' } }] } } },
  { timeUnixNano: '0' },
  { timeUnixNano: '9000000000123456789' },
];

export function randomLines(random: Random, count: number): CollectedLine[] {
  let resource = random.pick(RESOURCES);
  return Array.from({ length: count }, () => {
    if (random.chance(0.25)) resource = random.pick(RESOURCES);
    const nanos = BigInt(NOON_MS - random.below(5000)) * 1_000_000n + BigInt(random.below(1e6));
    return { resource, nanos, line: random.pick(LINES), more: random.chance(0.2) ? random.pick(MORE) : {} };
  });
}

/** In requests of 30 lines, from offset 0. */
export function storedLines(lines: readonly CollectedLine[], takesLines = true): Buffer[] {
  const batches: Buffer[] = [];
  for (let offset = 0; offset < lines.length;)
    for (const batch of collectedBatches(lines.slice(offset, offset + 30), takesLines)) {
      stampTime(batch, NOON_MS + 10 * offset, 3);
      stampBatch(batch, offset, 1 + Math.floor(offset / 100));
      batches.push(batch);
      offset = endOffsetOf(batch);
    }
  return batches;
}

export function columnsOf(batches: readonly Buffer[]): Promise<Buffer> {
  const writer = new ColumnsWriter();
  for (const batch of batches) assert.ok(atOnce(writer.add(batch)));
  return writer.finish();
}
