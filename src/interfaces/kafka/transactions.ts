// There are no transactions. Clients must learn that at once, and their users must learn why.
import { KAFKA_ERRORS } from './errors.ts';
import type { KafkaContext } from './types.ts';

const MESSAGE =
  'distributed-logger has no transactions, and no ACL or role enables them. Remove transactional.id, or turn exactly-once processing off';

/** As librdkafka and the clients that are built on it name themselves in ApiVersions. */
const LIBRDKAFKA = /rdkafka|confluent/i;

/**
 * librdkafka tries again until its time-out after any error but one of authorization, and prints the message with it. Java's client
 * prints the message with any error but that one.
 */
export function refuseTransaction({ clientId, clientSoftware, warn }: KafkaContext): {
  readonly errorCode: number;
  readonly errorMessage: string;
} {
  warn('transactions', { event: 'kafka-transaction-refused', clientId }, MESSAGE);
  const errorCode = LIBRDKAFKA.test(clientSoftware)
    ? KAFKA_ERRORS.TRANSACTIONAL_ID_AUTHORIZATION_FAILED
    : KAFKA_ERRORS.UNSUPPORTED_VERSION;
  return { errorCode, errorMessage: MESSAGE };
}
