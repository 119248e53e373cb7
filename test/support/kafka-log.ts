// A test logger behind a Kafka protocol server, for tests of the handlers.
import type { TestContext } from 'node:test';
import { fetchHandlers } from '../../src/interfaces/kafka/handlers/fetch.ts';
import { offsetHandlers } from '../../src/interfaces/kafka/handlers/offsets.ts';
import { produceHandlers } from '../../src/interfaces/kafka/handlers/produce.ts';
import { KafkaClient } from './kafka-client.ts';
import { kafkaServer, type TestServer, type TestServerOptions, TOPIC } from './kafka-server.ts';
import { TestLogger } from './test-logger.ts';

export interface TestLog extends TestServer {
  readonly kafka: TestLogger;
  connect(): Promise<KafkaClient>;
}

export async function servedLog(
  t: Pick<TestContext, 'after'>,
  {
    appendTimeoutMs = 30_000,
    autoCreateTopics = false,
    ...options
  }: TestServerOptions & { readonly appendTimeoutMs?: number; readonly autoCreateTopics?: boolean } = {},
): Promise<TestLog> {
  const kafka = await TestLogger.open({ appendTimeoutMs, autoCreateTopics });
  const server = await kafkaServer(t, {
    service: kafka.service,
    leader: () => ({ id: 'logger-0', epoch: kafka.role.epoch }),
    handlers: {
      ...produceHandlers,
      ...fetchHandlers,
      ...offsetHandlers,
    },
    ...options,
  });
  return { ...server, kafka, connect: () => KafkaClient.connect(server.port) };
}

export const producing = (
  records: Buffer | null,
  others: { acks?: number; transactionalId?: string } = {},
) => ({
  acks: -1,
  timeoutMs: 1_000,
  ...others,
  topicData: [
    { name: TOPIC.name, topicId: TOPIC.id, partitionData: [{ index: 0, records: records ? [records] : [] }] },
  ],
});
