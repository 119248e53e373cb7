import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemberProfiles } from '../../../../src/logger/agreements/member-settings.ts';

test('new topics get the partitions that a majority is set to, or else those of this logger', () => {
  const profiles = new MemberProfiles('a', () => ['a', 'b', 'c']);
  profiles.heard('a', { maxFormat: 6, partitions: 9 });
  profiles.heard('b', { maxFormat: 6, partitions: 4 });
  profiles.heard('c', { maxFormat: 6 });
  assert.equal(profiles.defaultPartitions(9), 9);
  profiles.heard('c', { maxFormat: 6, partitions: 4 });
  assert.equal(profiles.defaultPartitions(9), 4);
});
