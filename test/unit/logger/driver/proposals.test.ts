// The leader's response to a batch whose sequence is not the next one.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeBatch, type ProducerStamp } from '../../../../src/common/batch/index.ts';
import { LoggerError } from '../../../../src/common/errors.ts';
import { Proposals } from '../../../../src/logger/driver/proposals.ts';
import type { Log, ProducerState } from '../../../../src/storage/log/index.ts';

const KNOWN: ProducerState = { id: 7n, epoch: 1, lastSequence: 41, lastOffset: 100 };

async function refusalOf(producer: ProducerStamp): Promise<LoggerError> {
  const log = {
    tables: { atEnd: { isOpen: () => true }, placeOf() {} },
    judge: () => ({ kind: 'refused', code: 'sequence-gap' }),
    partition: () => ({ producer: (id: bigint) => (id === KNOWN.id ? KNOWN : null) }),
  } as unknown as Log;
  const proposals = new Proposals(log, () => assert.fail('it was appended'));
  proposals.leading(1, 0);
  const batch = encodeBatch([{ value: Buffer.from('a') }], { timestampMs: 0, producer });
  const error = await proposals.propose(batch, 1, producer).catch((failure: unknown) => failure);
  assert.ok(error instanceof LoggerError);
  assert.equal(error.code, 'sequence-gap');
  return error;
}

test('a sequence gap is reported with the expected sequence', async () => {
  const gap = await refusalOf({ id: 7n, epoch: 1, sequence: 50 });
  assert.equal(gap.extra.expectedSequence, 42);
  assert.match(gap.message, /sequence 42 of epoch 1 was expected, not 50/);
  // New epochs and unknown producers start at sequence 0.
  assert.equal((await refusalOf({ id: 7n, epoch: 2, sequence: 50 })).extra.expectedSequence, 0);
  assert.equal((await refusalOf({ id: 8n, epoch: 1, sequence: 50 })).extra.expectedSequence, 0);
});
