// Two sets of log lines. Both have a random trace id in each request, one error in 500 requests, and the rare word in one line of
// 250,000.
import { appendFileSync } from 'node:fs';
import { Random } from '../../support/random.ts';

export const RARE_WORD = 'reconciliation';
const SERVICES = ['checkout', 'search', 'cart', 'gateway', 'billing', 'mailer', 'catalog', 'accounts'];
const PATHS = ['/cart', '/orders', '/products', '/session', '/invoices', '/health'];
const STACK =
  'Error: upstream timed out\n    at send (app/client.js:41:11)\n    at handle (app/route.js:17:5)';
const FIRST_MS = 1_790_000_000_000;
const CHUNK_CHARS = 250_000;
const MESSAGES_OF_A_SERVICE = 250;

type Line = Readonly<Record<string, unknown>>;

export interface LineSet {
  /** Returns what makes the nth line. */
  readonly lines: (random: Random) => (n: number) => Line;
}

const isRare = (n: number): boolean => n % 250_000 === 123_456;

/** A line of pino, with `common` after its level. */
function request(random: Random, n: number, common: Line): Line {
  if (isRare(n)) return { level: 40, ...common, msg: `${RARE_WORD} skipped` };
  if (random.below(500) === 0) {
    const err = { type: 'Error', message: 'upstream timed out', stack: STACK };
    return { level: 50, ...common, err, msg: 'request failed' };
  }
  const method = random.pick(['GET', 'GET', 'GET', 'POST']);
  const req = { method, url: `${random.pick(PATHS)}/${random.below(100_000)}` };
  const res = { statusCode: random.pick([200, 200, 200, 201, 404]) };
  return { level: 30, ...common, req, res, errors: 0, ms: random.below(400), msg: 'request completed' };
}

/** Eight services with three messages. */
const pino: LineSet = {
  lines: (random) => (n) => {
    const name = random.pick(SERVICES);
    const hostname = `${name}-6d9f7b-${random.below(4)}`;
    const common = { time: FIRST_MS + n, pid: 1, hostname, name, trace_id: random.hex() + random.hex() };
    return request(random, n, common);
  },
};

/** Sentences of invented words, each with places for numbers, ids and addresses. */
function messages(random: Random, words: readonly string[]): (() => string)[] {
  const values = [
    () => String(random.below(100_000)),
    () => `${random.below(2000)}ms`,
    () => random.hex(),
    () => `10.42.${random.below(4)}.${random.below(250)}:${random.pick([80, 443, 5432])}`,
    () => `/${random.zipf(words)}/${random.below(1000)}`,
  ];
  return Array.from({ length: MESSAGES_OF_A_SERVICE }, () => {
    const parts = Array.from({ length: 4 + random.below(10) }, () =>
      random.below(6) === 0 ? random.pick(values) : random.zipf(words),
    );
    return () => parts.map((part) => (typeof part === 'string' ? part : part())).join(' ');
  });
}

/**
 * Sixteen services with 4,000 messages, as Fluent Bit ships them from Kubernetes. Half write JSON, whose fields the shipper has lifted
 * to the top. The others write plain text.
 */
const pods: LineSet = {
  lines(random) {
    const syllable = (): string => random.pick([...'bdfgklmnprstvz']) + random.pick([...'aeiou']);
    const word = (): string => Array.from({ length: 2 + random.below(3) }, syllable).join('');
    const words = Array.from({ length: 5000 }, word);
    const services = [...SERVICES, ...SERVICES.map((name) => `${name}-worker`)].map((name, at) => ({
      isJson: at < SERVICES.length,
      messages: messages(random, words),
      pods: Array.from({ length: 4 }, (_, replica) => ({
        pod_name: `${name}-${random.hex()}-${random.hex().slice(3)}`,
        namespace_name: ['shop', 'payments', 'platform'][at % 3],
        host: `node-${(at + replica) % 3}`,
        container_name: name,
        labels: { app: name },
      })),
    }));
    return (n) => {
      const service = random.pick(services);
      const time = new Date(FIRST_MS + n).toISOString();
      const wrapping = { time, stream: 'stdout', kubernetes: random.pick(service.pods) };
      const message = isRare(n) ? `${RARE_WORD} skipped` : random.zipf(service.messages)();
      if (!service.isJson) {
        const level = random.pick(['INFO', 'INFO', 'INFO', 'DEBUG', 'WARN']);
        return { ...wrapping, log: `${time} ${level} [pool-${random.below(8)}] ${message}` };
      }
      if (random.below(2) === 0) return { level: 30, ...wrapping, msg: message };
      return request(random, n, { ...wrapping, trace_id: random.hex() + random.hex() });
    };
  },
};

export const LINE_SETS: Readonly<Record<string, LineSet>> = { pino, pods };

/** Returns the size of the file in bytes. */
export function writeLines(path: string, set: LineSet, megabytes: number): number {
  const lineAt = set.lines(new Random(1));
  let sizeBytes = 0;
  let lines = 0;
  while (sizeBytes < megabytes * 1e6) {
    let chunk = '';
    for (; chunk.length < CHUNK_CHARS; lines += 1) chunk += `${JSON.stringify(lineAt(lines))}\n`;
    sizeBytes += chunk.length;
    appendFileSync(path, chunk);
  }
  return sizeBytes;
}
