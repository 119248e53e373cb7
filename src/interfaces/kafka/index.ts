// Kafka's protocol in front of the log, for unmodified clients. wire/ has the bytes, and
// handlers/ the behaviour of each API. A request passes server.ts, connection.ts and its handler, which serve.ts lists.
export type { PingLeader } from './election-hold.ts';
export { addressFrom, type KafkaPeer, topicIdOf } from './nodes.ts';
export type { KafkaMetrics, KafkaServer } from './server.ts';
export { CLOSE_REASONS } from './types.ts';

/** The protocol's code takes memory, so only a logger with a port for it loads it. */
export const loadKafka = () => import('./serve.ts');
