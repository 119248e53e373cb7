import { loopShare } from '../../../../src/common/lib/loop-share.ts';
import { Subscriptions } from '../../../../src/storage/groups/subscriptions.ts';
import { GroupTable } from '../../../../src/storage/groups/table.ts';
import { testTwins } from '../../../support/twins.ts';

// A group's only offset, and a topic's only one, are stored without a map.
for (const earlier of [[], [{ topic: 'other' }], [{ topic: 'shop', partition: 9 }]])
  testTwins(
    `committed offsets beside ${JSON.stringify(earlier)}`,
    { group: 'billing', topic: 'shop', partition: 1 },
    { group: 'mailing', topic: 'bank', partition: 2 },
    ({ group, ...place }, second) => {
      const table = new GroupTable();
      const offsets = [...earlier, place].map((one) => ({ ...one, offset: 7, leaderEpoch: 1, metadata: '' }));
      table.apply({ commitOffsets: { group, offsets } }, 0);
      return table.offset(second.group, second.topic, second.partition) !== null;
    },
  );

const TOPICS = ['orders', 'refunds', 'pods.shop', 'pods.bank'].map((name) => ({
  name,
  id: name,
  partitions: 1,
}));

testTwins(
  "the topics of a group's members",
  { topicNames: ['orders'], topicRegex: '.*shop' },
  { topicNames: ['refunds'], topicRegex: '.*bank' },
  async (...twins) => {
    const subscriptions = new Subscriptions({ share: loopShare, topics: () => TOPICS });
    const members = twins.map((twin, at) => ({ ...twin, id: `member-${at}`, target: [] }));
    return (await subscriptions.topicsOf(members)).size === 2;
  },
);
