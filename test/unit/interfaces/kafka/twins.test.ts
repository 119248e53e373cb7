import { ProduceOrder } from '../../../../src/interfaces/kafka/produce-order.ts';
import { ReadAhead } from '../../../../src/interfaces/kafka/read-ahead.ts';
import { testTwins } from '../../../support/twins.ts';

const partitionOf = (reader, text: string) => ({
  ...reader,
  offsets: { first: 0, commit: 9 },
  readBatches: async () => [text],
});

testTwins(
  'batches that were read ahead',
  { topicId: 'shop', index: 0, sinceMs: 1, offset: 3, maxBytes: 100 },
  { topicId: 'bank', index: 1, sinceMs: 2, offset: 4, maxBytes: 200 },
  async (first, second) => {
    const ahead = new ReadAhead();
    ahead.begin(partitionOf(first, 'secret'), first.offset, first.maxBytes);
    return (await ahead.read(partitionOf(second, 'own'), second.offset, second.maxBytes)).includes('secret');
  },
);

testTwins(
  "a connection's unacknowledged batches",
  { id: 1n, epoch: 0, topic: 'shop', partition: 0 },
  { id: 2n, epoch: 1, topic: 'bank', partition: 1 },
  (first, second) => {
    const order = new ProduceOrder();
    order.note(first.topic, first.partition, { ...first, sequence: 0 });
    return !order.note(second.topic, second.partition, { ...second, sequence: 1 }).mayBeFirst;
  },
);
