// Earlier releases know that a logger can be uncertain, but not its upper bound. They must read past it, on disk and on the wire.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeMessage } from '../../../src/peers/messages.ts';
import { appendMany, DIRECTORY, freshLog, neverRoom, openOn } from '../../support/log-fixture.ts';
import { release } from '../../support/releases.ts';

const SEGMENT = `${DIRECTORY}/log/00000000000000000000.log`;

for (const name of ['052873f1', 'd274a71d'] as const) {
  test(`a logger stays uncertain through a rollback to ${name} and the next upgrade`, async () => {
    const { log, disk } = await freshLog();
    appendMany(log, 3);
    await log.sync();
    disk.kill();
    disk.flipBit(SEGMENT, disk.content(SEGMENT).length - 3);
    const today = await openOn(disk);
    assert.deepEqual(today.state.value.upperBound, { epoch: 1, end: 3 });
    await today.log.close();

    const { openLog } = await (await release(name)).import('log/index.ts');
    const options = { disk, directory: DIRECTORY, onFatal: assert.ifError, waitForRoom: neverRoom };
    const earlier = await openLog({ ...options, randomUuid: () => 'another' });
    assert.deepEqual([earlier.log.uid, earlier.log.end, earlier.state.value.uncertain], [log.uid, 2, true]);
    const saved = { ...earlier.state.value, promisedEpoch: 1001 };
    await earlier.state.save(saved);
    await earlier.log.close();

    assert.deepEqual((await openOn(disk)).state.value, saved);
  });

  test(`${name} takes a promise with an upper bound for an uncertain one`, async () => {
    const { decodeMessage } = await (await release(name)).import('peers/messages.ts');
    const { header } = encodeMessage({
      type: 'promised',
      claim: { epoch: 2, incarnation: 'i' },
      position: { epoch: 1, end: 2 },
      uncertain: true,
      upperBound: { epoch: 1, end: 3 },
    });
    assert.equal(decodeMessage(header, Buffer.alloc(0)).uncertain, true);
  });
}
