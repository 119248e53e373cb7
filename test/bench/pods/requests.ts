// Polls as an OpenTelemetry Collector sends them: OTLP in protobuf, with gzip. They are made in advance, so the sender needs little processor time.
import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import protobuf from 'protobufjs/minimal.js';
import { Pool } from 'undici';
import type { Pod, Poll } from './workload.ts';

/** One for each node. */
const SENDERS = 4;

const delimited = (field: number): number => (field << 3) | 2;
const fixed = (field: number): number => (field << 3) | 1;
const longOf = (value: bigint) => ({
  low: Number(value & 0xffffffffn),
  high: Number(value >> 32n),
  unsigned: true,
});

function keyValue(key: string, value: string): Uint8Array {
  const writer = protobuf.Writer.create().uint32(delimited(1)).string(key);
  return writer.uint32(delimited(2)).fork().uint32(delimited(1)).string(value).ldelim().finish();
}

const STDOUT = keyValue('log.iostream', 'stdout');
const resources = new WeakMap<Pod, Uint8Array>();

function resourceOf(pod: Pod): Uint8Array {
  if (!resources.has(pod)) {
    const writer = protobuf.Writer.create();
    for (const [key, value] of Object.entries(pod.attributes))
      writer.uint32(delimited(1)).bytes(keyValue(key, value));
    resources.set(pod, writer.finish());
  }
  return resources.get(pod) as Uint8Array;
}

/** VictoriaLogs reads no level from a line, so it gets its requests `withSeverity`. */
export function protobufOf({ atMs, pods }: Poll, withSeverity = false): Uint8Array {
  const writer = protobuf.Writer.create();
  let observed = BigInt(atMs) * 1_000_000n;
  for (const { pod, lines } of pods) {
    writer.uint32(delimited(1)).fork().uint32(delimited(1)).bytes(resourceOf(pod));
    writer.uint32(delimited(2)).fork().uint32(delimited(1)).string('');
    for (const { nanos, text, level } of lines) {
      observed += 5000n + (nanos % 4001n);
      writer.uint32(delimited(2)).fork().uint32(fixed(1)).fixed64(longOf(nanos));
      if (withSeverity && level !== null) writer.uint32(delimited(3)).string(level);
      writer.uint32(delimited(5)).fork().uint32(delimited(1)).string(text).ldelim();
      writer.uint32(delimited(6)).bytes(STDOUT).uint32(fixed(11)).fixed64(longOf(observed)).ldelim();
    }
    writer.ldelim().ldelim();
  }
  return writer.finish();
}

export function requestOf(poll: Poll, withSeverity = false): Buffer {
  // A copy with its own memory: a view would keep zlib's whole chunk, or 64 KiB of Node's pool.
  return Buffer.from(new Uint8Array(gzipSync(protobufOf(poll, withSeverity), { level: 1 })).buffer);
}

export async function requestsOf(polls: Iterable<Poll>): Promise<Buffer[]> {
  const requests: Buffer[] = [];
  for (const poll of polls) {
    requests.push(requestOf(poll));
    // Node keeps each call's stream and chunk until the next tick, which would add up to gigabytes.
    await setImmediate();
  }
  return requests;
}

/** The same polls for a logger and for VictoriaLogs. */
export async function requestsForBoth(polls: Iterable<Poll>): Promise<{ ours: Buffer[]; theirs: Buffer[] }> {
  const [ours, theirs]: Buffer[][] = [[], []];
  for (const poll of polls) {
    ours.push(requestOf(poll));
    theirs.push(requestOf(poll, true));
    await setImmediate(); // as in requestsOf
  }
  return { ours, theirs };
}

/** As fast as they are answered, or at a fixed rate. */
export async function send(
  url: string,
  topic: string,
  requests: readonly Buffer[],
  { perSecond = 0, isNamed = true } = {},
): Promise<void> {
  const { origin, pathname: path } = new URL(url);
  const pool = new Pool(origin);
  const shared = {
    'content-type': 'application/x-protobuf',
    'content-encoding': 'gzip',
    'dlog-topic': topic,
  };
  const [waiting, fromMs] = [requests.entries(), performance.now()];
  const sender = async (_: unknown, node: number): Promise<void> => {
    const headers = isNamed ? { ...shared, 'dlog-sender': `node-${node}` } : shared;
    for (const [at, body] of waiting) {
      if (perSecond) await sleep(fromMs + (1000 * at) / perSecond - performance.now());
      const answer = await pool.request({ path, method: 'POST', headers, body });
      const text = await answer.body.text();
      if (answer.statusCode >= 300) throw new Error(`${url}: ${text}`);
    }
  };
  await Promise.all(Array.from({ length: SENDERS }, sender)).finally(() => pool.close());
}
