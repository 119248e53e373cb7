import { encodeBatch } from '../../../../../src/common/batch/index.ts';
import { BOUNDS } from '../../../../../src/interfaces/http/bounds.ts';
import { Chunks } from '../../../../../src/interfaces/http/reading/chunks.ts';
import { settingsOf } from '../../../../../src/storage/log/index.ts';
import { testTwins } from '../../../../support/twins.ts';

const READER = { topicId: 'shop', index: 0, sinceMs: 1 };
const OTHERS = { topicId: 'bank', index: 1, sinceMs: 2 };
const START = { offset: 0, inRow: null };
const SMALL = { ...BOUNDS, rowChunkBytes: 1024 };

/** Its one batch needs several chunks, and each record has this text. */
function partitionOf(reader, text: string) {
  const records = Array(50).fill({ key: null, value: Buffer.from(text.repeat(20)) });
  const batch = encodeBatch(records, { timestampMs: 5, producer: null, topic: 0 });
  return {
    ...reader,
    offsets: { first: 0, commit: records.length },
    gapsBelow: 0,
    settings: settingsOf({}, 'LogAppendTime'),
    sourceOf: () => 'memory',
    read: async () => ({ batches: [batch], next: records.length }),
  };
}

testTwins('the chunks of live readers', READER, OTHERS, async (first, second) => {
  const chunks = new Chunks(SMALL);
  await chunks.events(partitionOf(first, 'secret'), START);
  return (await chunks.events(partitionOf(second, 'own'), START)).bytes.includes('secret');
});

testTwins(
  'the rest of a batch',
  { log: partitionOf(READER, 'secret') },
  { log: partitionOf({ ...READER, sinceMs: 2 }, 'public') },
  async (first, second) => {
    const chunks = new Chunks(SMALL);
    const begun = await chunks.lines(first.log, START, 50);
    const rest = await chunks.lines(second.log, begun.next, 50);
    return rest.bytes.includes('secret') === begun.bytes.includes('secret');
  },
);
