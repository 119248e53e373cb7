import assert from 'node:assert/strict';
import { test } from 'node:test';
import { realClock } from '../../../../src/common/lib/clock.ts';
import { LogRunner } from '../../../../src/logger/driver/log-runner.ts';
import { INTERNAL_TOPIC, type Log } from '../../../../src/storage/log/index.ts';
import { withAttributes } from '../../../support/kafka-batches.ts';
import { freshLog, nextBatch } from '../../../support/log-fixture.ts';

const TRANSACTIONAL = 0x18;

const LATER: Record<string, (log: Log) => Buffer> = {
  attributes: (log) => withAttributes(nextBatch(log), TRANSACTIONAL),
  commands: (log) => nextBatch(log, { topic: INTERNAL_TOPIC, values: ['{"mergeTopics":{}}'] }),
};

// What the runner throws ends the process. What it reports as a failed append is sent again, without end.
for (const [what, batchFor] of Object.entries(LATER))
  test(`a follower stops at unknown ${what}, and stores nothing`, async () => {
    const { log, state } = await freshLog();
    const runner = new LogRunner(log, state, realClock, { event() {}, failed: assert.ifError });
    const append = { type: 'append', batches: [batchFor(log)], end: 1 } as const;
    assert.throws(() => runner.append(append), { name: 'UnknownFormatError' });
    assert.equal(log.end, 0);
  });
