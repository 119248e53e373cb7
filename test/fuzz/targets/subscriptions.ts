// What classic consumers send as subscriptions and assignments. Damaged bytes give null, or no more than they can hold.
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import {
  decodeAssignment,
  decodeSubscription,
  encodeAssignment,
  subscribedTopics,
} from '../../../src/storage/groups/consumer-protocol.ts';
import { byteDamage, damageBytes } from '../mutate.ts';
import { pure, target } from '../target.ts';

const VERSION_1 = Buffer.from([0, 1]);
const INT32_BYTES = 4;
const NO_USER_DATA = Buffer.alloc(INT32_BYTES, 0xff);

type Owned = [string, number[]][];

function subscriptionOf(owned: Owned, assignment: Buffer): Buffer {
  const names = owned.flatMap(([name]) => [Buffer.from([0, Buffer.byteLength(name)]), Buffer.from(name)]);
  const partitions = assignment.subarray(VERSION_1.length, -INT32_BYTES);
  return Buffer.concat([VERSION_1, Buffer.from([0, 0, 0, owned.length]), ...names, NO_USER_DATA, partitions]);
}

function checkDamaged(bytes: Buffer): void {
  const subscription = decodeSubscription(bytes);
  const topicNames = subscribedTopics(bytes);
  if (subscription !== null) assert.deepEqual(topicNames, subscription.topicNames);
  for (const found of [topicNames, subscription?.owned, decodeAssignment(bytes)?.partitions])
    assert.ok(2 * (found?.flat(2).length ?? 0) <= bytes.length);
}

export const subscriptions = target({
  name: 'subscriptions',
  about: 'subscriptions and assignments of classic consumers',
  shortCases: 1000,
  cases: fc.record({
    owned: fc.array(
      fc.tuple(fc.string({ unit: 'binary', maxLength: 8 }), fc.array(fc.nat(), { maxLength: 3 })),
      { maxLength: 3 },
    ),
    damages: fc.array(byteDamage, { minLength: 1, maxLength: 3 }),
  }),
  open: pure(({ owned, damages }) => {
    const assignment = encodeAssignment(owned, VERSION_1);
    const subscription = subscriptionOf(owned, assignment);
    assert.deepEqual(decodeAssignment(assignment), { partitions: owned, hasUserData: false });
    assert.deepEqual(decodeSubscription(subscription), { topicNames: owned.map(([name]) => name), owned });
    for (const bytes of [assignment, subscription]) checkDamaged(damageBytes(bytes, damages));
  }),
});
