// A Kafka protocol server that knows one leader and one follower, to test everything in front of the log. A
// test fails if it calls a handler that it did not provide.
import { LoggerError } from '../../src/common/errors.ts';
import { MemoryBudget } from '../../src/common/memory/memory-budget.ts';
import { KAFKA_ERRORS } from '../../src/interfaces/kafka/errors.ts';
import { type KafkaPeer, topicIdOf } from '../../src/interfaces/kafka/nodes.ts';
import { outcome } from '../../src/interfaces/kafka/outcome.ts';
import { kafkaHandlers } from '../../src/interfaces/kafka/serve.ts';
import { BOUNDS, type KafkaOptions, KafkaServer } from '../../src/interfaces/kafka/server.ts';
import type { AdminSource } from '../../src/interfaces/kafka/settings.ts';
import type { CloseReason, Handlers } from '../../src/interfaces/kafka/types.ts';
import { NO_SETTINGS } from '../../src/storage/log/index.ts';
import { Admission } from '../../src/storage/operations/admission.ts';
import type { LoggerService } from '../../src/storage/operations/index.ts';

export const TOPIC = { name: 'logs', id: topicIdOf('test', 'logs') };

export const PEERS: readonly KafkaPeer[] = [
  {
    id: 'logger-0',
    addresses: { inside: 'logger-0.logs:9092', outside: '[::1]:9094' },
    isUp: true,
    end: 0,
  },
  {
    id: 'logger-1',
    addresses: { inside: 'logger-1.logs:9092', outside: null },
    isUp: false,
    end: null,
  },
];

export const ADMIN_SOURCE: AdminSource = {
  retentionMs: 0,
  retentionBytes: 0,
  segmentBytes: 4096,
  securityProtocol: 'PLAINTEXT',
  commit: () => 7,
  dataDirectory: '/data',
  sizes: async () => ({ volumeBytes: 100, freeBytes: 50 }),
};

export interface TestServer {
  readonly port: number;
  readonly server: KafkaServer;
  readonly service: LoggerService;
  readonly closed: CloseReason[];
  readonly requests: { api: string; error: string }[];
  readonly lines: string[];
  readonly counts: number[];
  /** The outcomes of appends. */
  readonly appends: string[];
}

export interface TestServerOptions extends Partial<Omit<KafkaOptions, 'handlers' | 'limits'>> {
  readonly limits?: Partial<KafkaOptions['limits']>;
  readonly handlers?: Partial<Handlers>;
  /** Replaces that of the service. */
  readonly coordinator?: LoggerService['groups']['coordinator'];
  /** Replaces the budget of memory. Responses get half. */
  readonly budgetBytes?: number;
  readonly side?: 'inside' | 'outside';
}

const unexpected = (): never => {
  throw new Error('this test expects no such request');
};

/** A service that has the default topic, without its records. */
function oneTopic(maxPendingBytes: number): LoggerService {
  const memory = new MemoryBudget();
  const named = { name: TOPIC.name, topicId: TOPIC.id, settings: NO_SETTINGS };
  const log = {
    ...named,
    index: 0,
    producers: () => [{ id: 9n, epoch: 1, lastSequence: 5, timestampMs: 1000 }],
  };
  const topic = { ...named, partitions: [log], partition: () => log, since: () => topic };
  return {
    topics: {
      default: topic,
      all: [topic],
      find: ({ name, id }: Partial<typeof TOPIC>) =>
        name === TOPIC.name || id === TOPIC.id ? topic : undefined,
      defaultPartitions: 1,
      mayMiss: () => false,
      autoCreate: () => Promise.reject(new LoggerError('unknown-topic')),
    },
    cluster: { caughtUp: async () => {} },
    groups: { coordinator: unexpected },
    memory,
    admission: new Admission({ maxPendingBytes, maxPendingRequests: 1000 }, undefined, memory),
  } as unknown as LoggerService;
}

export async function kafkaServer(
  t: { after(end: () => unknown): void },
  options: TestServerOptions = {},
): Promise<TestServer> {
  const {
    handlers,
    side = 'inside',
    bounds,
    maxPendingBytes = 1_000_000,
    service = oneTopic(maxPendingBytes),
    coordinator,
    limits,
    budgetBytes,
    ...others
  } = options;
  if (budgetBytes) Object.assign(service, { memory: new MemoryBudget(budgetBytes) });
  if (coordinator) Object.assign(service.groups, { coordinator });
  const seen = {
    closed: [] as CloseReason[],
    requests: [] as { api: string; error: string }[],
    lines: [] as string[],
    counts: [] as number[],
    appends: [] as string[],
  };
  const server = new KafkaServer({
    id: 'logger-0',
    cluster: 'test',
    service,
    limits: {
      recordBytes: 1_000,
      batchBytes: 100_000,
      messageBytes: 300_000,
      plainBytes: 2 ** 22,
      maxRecords: 100,
      ...limits,
    },
    maxPendingBytes,
    members: () => PEERS,
    leader: () => ({ id: 'logger-0', epoch: 3 }),
    election: { ended: null, confirmed: () => null },
    forward: async () => outcome(KAFKA_ERRORS.NOT_CONTROLLER),
    tokens: null,
    tls: null,
    log: { warn: (fields) => seen.lines.push(JSON.stringify(fields)) },
    metrics: {
      onRequest: (sample) => seen.requests.push(sample),
      onBytes() {},
      onConnections: (count) => seen.counts.push(count),
      onClosed: (reason) => seen.closed.push(reason),
      onTlsFailure() {},
      onAppend: ({ code }) => seen.appends.push(code),
    },
    ...others,
    bounds: { timeoutCheckMs: 10, ...bounds },
    handlers: {
      ...kafkaHandlers(ADMIN_SOURCE),
      Produce: unexpected,
      Fetch: unexpected,
      ListOffsets: unexpected,
      OffsetForLeaderEpoch: unexpected,
      InitProducerId: unexpected,
      ...handlers,
    },
  });
  const port = await server.listen(side, { host: '127.0.0.1', port: 0 });
  t.after(() => server.close(0));
  return { port, server, service, ...seen };
}

/** The default time-outs with some of them replaced. */
export const timeouts = (some: Partial<typeof BOUNDS.timeouts>): Pick<typeof BOUNDS, 'timeouts'> => ({
  timeouts: { ...BOUNDS.timeouts, ...some },
});
