// `npm run bench:kafka`: how long each client's producer goes without an acknowledgement when the leader ends, and how many records
// one without idempotence repeats.
// BENCH_LOGGER=…/dist/logger/main.js measures the loggers of another build.
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { median } from '../bench/numbers.ts';
import { built } from '../bench/rig.ts';
import { published, tableOf } from '../bench/table.ts';
import { testConsul } from '../support/consul.ts';
import type { Owner } from '../support/loggers.ts';
import { CLIENTS, type KafkaClient, type Producing, produce } from './client.ts';
import { KafkaStack } from './stack.ts';

const SIGNALS = ['SIGTERM', 'SIGKILL'] as const;
type Signal = (typeof SIGNALS)[number];
const PAUSE_MS = 5;
/** More than a run takes: the producers are stopped after the last signal. */
const RECORDS = 1_000_000;
const WARMUP_MS = 500;
/** After so many more acknowledgements a client has recovered. */
const RECORDS_AFTER = 20;
/** Before each signal. The logger that was restarted last is still busy with its start. */
const CALM_MS = 500;
/**
 * franz-go asks for Metadata once in 5 s at most. It does so at its start, and 5 s later if it got a second record while it waited for
 * the first answer.
 */
const FRANZ_GO_WARMUP_MS = 10_000;

/** The clients that a fixed wait holds up, and what SHORT_BACKOFF sets in their programs. */
const SHORT_BACKOFF: Readonly<Record<string, string>> = {
  'franz-go': '`RetryBackoffFn` 20 ms, `MetadataMinAge` 50 ms',
  sarama: '`Producer.Retry.Backoff` 20 ms',
  kafkajs: '`initialRetryTime` 20 ms',
  '@platformatic/kafka': '`retryDelay` 20 ms',
};

const { values: asked } = parseArgs({
  options: {
    runs: { type: 'string', default: '5' },
    client: { type: 'string', default: '' },
  },
});

/** The gaps of an idempotent producer, one for each run, in milliseconds. */
interface Row {
  readonly client: KafkaClient;
  readonly gaps: Record<Signal, number[]>;
}

/** Resolves with a row for the client's defaults, and perhaps one for a shorter back-off. */
async function measure(client: KafkaClient, stack: KafkaStack, runs: number): Promise<Row[]> {
  const rows = variantsOf(client).map((one): Row => ({ client: one, gaps: { SIGTERM: [], SIGKILL: [] } }));
  // franz-go notices that an idle connection is closed only when it uses it again, and backs off then. With the same producers for all
  // runs, its figure would show how closely the failovers follow each other.
  const isFranzGo = client.name === 'franz-go';
  for (const signal of SIGNALS) {
    const warmupMs = isFranzGo && signal === 'SIGKILL' ? FRANZ_GO_WARMUP_MS : WARMUP_MS;
    for (const count of isFranzGo ? Array<number>(runs).fill(1) : [runs])
      await failovers(client, rows, stack, { signal, count, warmupMs });
  }
  return rows;
}

/** Ends the leader `count` times while a producer for each row runs, and one without idempotence. Adds the gaps to the rows. */
async function failovers(
  client: KafkaClient,
  rows: readonly Row[],
  stack: KafkaStack,
  { signal, count, warmupMs }: { signal: Signal; count: number; warmupMs: number },
): Promise<void> {
  const start = (which: KafkaClient, name: string, idempotent: boolean): Promise<Producing> =>
    produce(which, stack.target, { name, count: RECORDS, pauseMs: PAUSE_MS, codec: 'none', idempotent });
  const producers = await Promise.all([
    ...rows.map((row) => start(row.client, 'idempotent', true)),
    start(client, `${client.name} ${signal} ${Date.now()}`, false),
  ]);
  const recovered = () =>
    Promise.all(producers.map((producer) => producer.acknowledged(producer.acks.length + RECORDS_AFTER)));
  try {
    await recovered();
    await sleep(warmupMs);
    for (let run = 0; run < count; run += 1) {
      await sleep(CALM_MS);
      const struckMs = Date.now();
      // The restart waits for the clients: it would take their processor, and answer them at the old address.
      await stack.restartLeader(signal, recovered);
      for (const [at, { gaps }] of rows.entries()) gaps[signal].push(longestGap(producers[at]!, struckMs));
    }
  } finally {
    await Promise.all(producers.map((producer) => producer.stop()));
  }
}

function variantsOf(client: KafkaClient): KafkaClient[] {
  const settings = SHORT_BACKOFF[client.name];
  if (settings === undefined) return [client];
  const program: KafkaClient['program'] = async () => {
    const { command, environment } = await client.program();
    return { command, environment: { ...environment, SHORT_BACKOFF: 'true' } };
  };
  return [client, { ...client, name: `${client.name} with ${settings}`, program }];
}

/** The longest time between two acknowledgements that ended after the signal. */
function longestGap({ acks }: Producing, struckMs: number): number {
  const times = acks.map(({ endMs }) => endMs);
  return Math.max(...times.map((endMs, at) => (endMs > struckMs ? endMs - (times[at - 1] ?? endMs) : 0)));
}

/** How many records the producers without idempotence stored again. `values` are all in the log. */
function repeatsOf({ name }: KafkaClient, signal: Signal, values: readonly string[]): number {
  const stored = values.filter((value) => value.startsWith(`${name} ${signal} `));
  return stored.length - new Set(stored).size;
}

function tableFrom(all: readonly Row[], values: readonly string[]): string {
  const head = [
    'client',
    ...SIGNALS.map((signal) => `${signal}: median / longest`),
    `repeated without idempotence: ${SIGNALS.join(' / ')}`,
  ];
  const rows = all.map(({ client, gaps }) => [
    client.name,
    ...SIGNALS.map(
      (signal) => `${published(median(gaps[signal]))} / ${published(Math.max(...gaps[signal]))} ms`,
    ),
    CLIENTS.includes(client) ? SIGNALS.map((signal) => repeatsOf(client, signal, values)).join(' / ') : '',
  ]);
  return `${tableOf(head, rows)}\n\nCommand: \`npm run bench:kafka -- --runs ${asked.runs}\`.`;
}

const ends: (() => Promise<void>)[] = [];
const owner: Owner = {
  after: (end) => void ends.unshift(end),
  diagnostic: (message) => console.error(message),
};
try {
  const main = process.env.BENCH_LOGGER ?? built();
  const stack = await KafkaStack.start(owner, { consul: await testConsul(owner), main });
  const all: Row[] = [];
  for (const client of CLIENTS.filter(
    ({ acknowledges, name }) => acknowledges && name.includes(asked.client),
  )) {
    const rows = await measure(client, stack, Number(asked.runs));
    for (const {
      client: { name },
      gaps,
    } of rows)
      console.error(
        `${name}: ${SIGNALS.map((signal) => `${signal} ${gaps[signal].join(', ')} ms`).join('; ')}`,
      );
    all.push(...rows);
  }
  console.log(tableFrom(all, await stack.values()));
} finally {
  for (const end of ends) await end();
}
