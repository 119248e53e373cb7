import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { ERRORS, type ErrorCode, LoggerError } from '../../../../src/common/errors.ts';
import {
  errorCodeOf,
  errorNameOf,
  KAFKA_ERRORS,
  type KafkaError,
} from '../../../../src/interfaces/kafka/errors.ts';

const named = (error: unknown, options?: { isProducerKnown: boolean }): string =>
  errorNameOf(errorCodeOf(error, options));

describe('errorCodeOf', () => {
  const rows: [code: ErrorCode, kafka: KafkaError][] = [
    ['not-leader', 'NOT_LEADER_OR_FOLLOWER'],
    ['no-leader', 'NOT_LEADER_OR_FOLLOWER'],
    ['shutting-down', 'NOT_LEADER_OR_FOLLOWER'],
    ['outcome-unknown', 'NOT_ENOUGH_REPLICAS_AFTER_APPEND'],
    ['sequence-gap', 'OUT_OF_ORDER_SEQUENCE_NUMBER'],
    ['sequence-conflict', 'OUT_OF_ORDER_SEQUENCE_NUMBER'],
    ['producer-fenced', 'INVALID_PRODUCER_EPOCH'],
    ['invalid-batch', 'CORRUPT_MESSAGE'],
    ['invalid-record', 'INVALID_RECORD'],
    ['body-too-large', 'MESSAGE_TOO_LARGE'],
    ['record-too-large', 'MESSAGE_TOO_LARGE'],
    ['disk-full', 'KAFKA_STORAGE_ERROR'],
    ['overloaded', 'NOT_ENOUGH_REPLICAS'],
    ['too-many-requests', 'NOT_ENOUGH_REPLICAS'],
    ['offset-gone', 'OFFSET_OUT_OF_RANGE'],
    ['not-ready', 'OFFSET_NOT_AVAILABLE'],
  ];
  for (const [code, kafka] of rows)
    test(`${code} becomes ${kafka}`, () => assert.equal(named(new LoggerError(code)), kafka));

  test('a sequence gap of a forgotten producer makes clients send again', () => {
    assert.equal(named(new LoggerError('sequence-gap'), { isProducerKnown: false }), 'NOT_ENOUGH_REPLICAS');
  });

  test('an append that missed its deadline becomes REQUEST_TIMED_OUT', () => {
    const cause = new DOMException('too late', 'TimeoutError');
    assert.equal(named(new LoggerError('outcome-unknown', 'too late', { cause })), 'REQUEST_TIMED_OUT');
  });

  test('an unexpected error becomes UNKNOWN_SERVER_ERROR', () => {
    assert.equal(named(new TypeError('a bug')), 'UNKNOWN_SERVER_ERROR');
  });

  // Clients take these for "not stored", and would store the records twice.
  const meansNotStored = ['NOT_LEADER_OR_FOLLOWER', 'NOT_ENOUGH_REPLICAS', 'MESSAGE_TOO_LARGE'] as const;
  test('no error with an unknown outcome becomes one that means "not stored"', () => {
    const unknown = (Object.keys(ERRORS) as ErrorCode[]).filter((code) => ERRORS[code].outcome === 'unknown');
    const refusals = meansNotStored.map((name) => KAFKA_ERRORS[name] as number);
    for (const code of unknown) assert.ok(!refusals.includes(errorCodeOf(new LoggerError(code))), code);
  });
});
