// Maps our error codes to Kafka's. Clients only react to the code, so each mapping is chosen by what clients
// do next, not by the closest meaning.
import { type ErrorCode, LoggerError } from '../../common/errors.ts';
import type { CloseReason } from './types.ts';

/** The codes that are sent, by Kafka's names. */
export const KAFKA_ERRORS = {
  UNKNOWN_SERVER_ERROR: -1,
  NONE: 0,
  OFFSET_OUT_OF_RANGE: 1,
  CORRUPT_MESSAGE: 2,
  UNKNOWN_TOPIC_OR_PARTITION: 3,
  LEADER_NOT_AVAILABLE: 5,
  NOT_LEADER_OR_FOLLOWER: 6,
  REQUEST_TIMED_OUT: 7,
  MESSAGE_TOO_LARGE: 10,
  OFFSET_METADATA_TOO_LARGE: 12,
  COORDINATOR_LOAD_IN_PROGRESS: 14,
  COORDINATOR_NOT_AVAILABLE: 15,
  NOT_COORDINATOR: 16,
  INVALID_TOPIC_EXCEPTION: 17,
  NOT_ENOUGH_REPLICAS: 19,
  NOT_ENOUGH_REPLICAS_AFTER_APPEND: 20,
  INVALID_REQUIRED_ACKS: 21,
  ILLEGAL_GENERATION: 22,
  INCONSISTENT_GROUP_PROTOCOL: 23,
  INVALID_GROUP_ID: 24,
  UNKNOWN_MEMBER_ID: 25,
  INVALID_SESSION_TIMEOUT: 26,
  REBALANCE_IN_PROGRESS: 27,
  INVALID_COMMIT_OFFSET_SIZE: 28,
  TOPIC_AUTHORIZATION_FAILED: 29,
  GROUP_AUTHORIZATION_FAILED: 30,
  CLUSTER_AUTHORIZATION_FAILED: 31,
  INVALID_TIMESTAMP: 32,
  UNSUPPORTED_SASL_MECHANISM: 33,
  UNSUPPORTED_VERSION: 35,
  TOPIC_ALREADY_EXISTS: 36,
  INVALID_PARTITIONS: 37,
  INVALID_REPLICATION_FACTOR: 38,
  INVALID_REPLICA_ASSIGNMENT: 39,
  INVALID_CONFIG: 40,
  NOT_CONTROLLER: 41,
  INVALID_REQUEST: 42,
  UNSUPPORTED_FOR_MESSAGE_FORMAT: 43,
  POLICY_VIOLATION: 44,
  OUT_OF_ORDER_SEQUENCE_NUMBER: 45,
  INVALID_PRODUCER_EPOCH: 47,
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED: 53,
  SECURITY_DISABLED: 54,
  KAFKA_STORAGE_ERROR: 56,
  LOG_DIR_NOT_FOUND: 57,
  SASL_AUTHENTICATION_FAILED: 58,
  NON_EMPTY_GROUP: 68,
  GROUP_ID_NOT_FOUND: 69,
  FENCED_LEADER_EPOCH: 74,
  UNKNOWN_LEADER_EPOCH: 75,
  UNSUPPORTED_COMPRESSION_TYPE: 76,
  OFFSET_NOT_AVAILABLE: 78,
  MEMBER_ID_REQUIRED: 79,
  PREFERRED_LEADER_NOT_AVAILABLE: 80,
  GROUP_MAX_SIZE_REACHED: 81,
  FENCED_INSTANCE_ID: 82,
  ELECTION_NOT_NEEDED: 84,
  GROUP_SUBSCRIBED_TO_TOPIC: 86,
  INVALID_RECORD: 87,
  UNKNOWN_TOPIC_ID: 100,
  FENCED_MEMBER_EPOCH: 110,
  UNRELEASED_INSTANCE_ID: 111,
  UNSUPPORTED_ASSIGNOR: 112,
  STALE_MEMBER_EPOCH: 113,
  UNSUPPORTED_ENDPOINT_TYPE: 115,
  INVALID_REGULAR_EXPRESSION: 128,
} as const;

export type KafkaError = keyof typeof KAFKA_ERRORS;

const NAMES = new Map<number, string>(Object.entries(KAFKA_ERRORS).map(([name, code]) => [code, name]));
export const errorNameOf = (code: number): string => NAMES.get(code) ?? 'UNKNOWN_SERVER_ERROR';

interface Failure {
  readonly errorCode: number;
  readonly errorMessage?: string | null;
}

/** The first error in a response, at any depth; null if there is none. */
export function errorIn(response: object): Failure | null {
  if ((response as Partial<Failure>).errorCode) return response as Failure;
  for (const name in response) {
    // Settings have no errors, and those of all topics are half a million.
    if (name === 'configs') continue;
    const elements = (response as Record<string, unknown>)[name];
    if (Array.isArray(elements) && !Buffer.isBuffer(elements[0]) && typeof elements[0] === 'object')
      for (const element of elements) {
        const inner = errorIn(element);
        if (inner !== null) return inner;
      }
  }
  return null;
}

export const errorCodeIn = (response: object): number => errorIn(response)?.errorCode ?? KAFKA_ERRORS.NONE;

/** A limit or a rule has refused the request. Clients may show only the code, or nothing, so these are logged too. */
export const REFUSALS: ReadonlySet<string> = new Set<KafkaError>([
  'MESSAGE_TOO_LARGE',
  'OFFSET_METADATA_TOO_LARGE',
  'INVALID_COMMIT_OFFSET_SIZE',
  'GROUP_MAX_SIZE_REACHED',
  'INVALID_GROUP_ID',
  'INVALID_SESSION_TIMEOUT',
  'INVALID_RECORD',
  'INVALID_TIMESTAMP',
  'INVALID_CONFIG',
  'INVALID_PARTITIONS',
  'POLICY_VIOLATION',
]);

const STANDS_FOR: Partial<Record<ErrorCode, KafkaError>> = {
  // Clients look up the leader and send again. They conclude that nothing was stored, so an unknown outcome needs another code.
  'not-leader': 'NOT_LEADER_OR_FOLLOWER',
  'no-leader': 'NOT_LEADER_OR_FOLLOWER',
  'shutting-down': 'NOT_LEADER_OR_FOLLOWER',
  'outcome-unknown': 'NOT_ENOUGH_REPLICAS_AFTER_APPEND',
  'invalid-request': 'INVALID_REQUEST',
  internal: 'UNKNOWN_SERVER_ERROR',
  overloaded: 'NOT_ENOUGH_REPLICAS',
  'too-many-requests': 'NOT_ENOUGH_REPLICAS',
  'disk-full': 'KAFKA_STORAGE_ERROR',
  'log-damaged': 'KAFKA_STORAGE_ERROR',
  'bucket-unavailable': 'KAFKA_STORAGE_ERROR',
  'bucket-damaged': 'KAFKA_STORAGE_ERROR',
  'sequence-gap': 'OUT_OF_ORDER_SEQUENCE_NUMBER',
  // DUPLICATE_SEQUENCE_NUMBER sounds right, but Java's client and librdkafka take it for success.
  'sequence-conflict': 'OUT_OF_ORDER_SEQUENCE_NUMBER',
  'producer-fenced': 'INVALID_PRODUCER_EPOCH',
  'invalid-batch': 'CORRUPT_MESSAGE',
  'invalid-record': 'INVALID_RECORD',
  'key-required': 'INVALID_RECORD',
  'invalid-timestamp': 'INVALID_TIMESTAMP',
  'body-too-large': 'MESSAGE_TOO_LARGE',
  'record-too-large': 'MESSAGE_TOO_LARGE',
  'unknown-topic': 'UNKNOWN_TOPIC_OR_PARTITION',
  'unknown-partition': 'UNKNOWN_TOPIC_OR_PARTITION',
  'invalid-partitions': 'INVALID_PARTITIONS',
  'invalid-setting': 'INVALID_CONFIG',
  forbidden: 'TOPIC_AUTHORIZATION_FAILED',
  'default-topic': 'POLICY_VIOLATION',
  'too-many-topics': 'POLICY_VIOLATION',
  // Clients repeat the request, and the upgrade of the loggers ends.
  'topics-unsupported': 'NOT_CONTROLLER',
  'offset-out-of-range': 'OFFSET_OUT_OF_RANGE',
  'offset-gone': 'OFFSET_OUT_OF_RANGE',
  'not-ready': 'OFFSET_NOT_AVAILABLE',
};

/**
 * The code for an error that the log raised. A producer that the log does not know has a gap only behind a batch that was refused
 * (produce-order.ts). It must send both again, and OUT_OF_ORDER_SEQUENCE_NUMBER could end librdkafka's producer for good.
 */
export function errorCodeOf(error: unknown, { isProducerKnown = true } = {}): number {
  if (!(error instanceof LoggerError)) return KAFKA_ERRORS.UNKNOWN_SERVER_ERROR;
  if (error.code === 'sequence-gap' && !isProducerKnown) return KAFKA_ERRORS.NOT_ENOUGH_REPLICAS;
  // The append's deadline, not the end of a leadership.
  if (error.code === 'outcome-unknown' && (error.cause as Error | undefined)?.name === 'TimeoutError')
    return KAFKA_ERRORS.REQUEST_TIMED_OUT;
  return KAFKA_ERRORS[STANDS_FOR[error.code] ?? 'UNKNOWN_SERVER_ERROR'];
}

/** Closes the connection. */
export class Refusal extends Error {
  readonly reason: CloseReason;
  /** Sent first; null if no response can express what is wrong. */
  readonly response: readonly Buffer[] | null;

  constructor(reason: CloseReason, detail: string, response: readonly Buffer[] | null = null) {
    super(detail);
    this.reason = reason;
    this.response = response;
  }
}
