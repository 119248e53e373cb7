import { ProducerTable } from '../../../../../src/storage/log/tables/producers.ts';
import { testTwins } from '../../../../support/twins.ts';

testTwins(
  "producers' last batches",
  { id: 2n, number: 1, epoch: 0, sequence: 0, count: 1, crc: 7 },
  { id: 3n, number: 2, epoch: 1, sequence: 1, count: 2, crc: 8 },
  (first, second) => {
    const table = new ProducerTable();
    const header = { producer: first, baseOffset: 5, count: first.count, epoch: 1, maxTimestampMs: 0 };
    table.apply(header, first.crc, 0, { number: first.number, createdAt: 0 });
    return (
      table.judge(second, second.count, second.crc, { number: second.number, createdAt: 0 }).kind === 'repeat'
    );
  },
);
