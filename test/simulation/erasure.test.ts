// Erasure of single lines, on a real log with its cleaner and bucket. STORIES=1000 runs more stories, and SEED=N others.
// test/integration/bucket/erase-lines-faults.test.ts adds the followers and the search index.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SEED } from '../support/random.ts';
import { Story } from './erasure/story.ts';

const STORIES = Number(process.env.STORIES ?? 20);
const REACHED = [
  'a compressed batch',
  'a deleted line',
  'a failover',
  'a merged batch',
  'a plain batch',
  'a second erasure',
  'columns',
];

const named = (what: string) => (cause: Error) => {
  throw new Error(`${what}: ${cause.message}`, { cause });
};

for (const hasBucket of [false, true]) {
  const where = hasBucket ? 'with a bucket' : 'without a bucket';

  test(`${where}, erased lines leave every copy among random faults, and all others stay`, async () => {
    const seen = new Set<string>();
    const tell = async (seed: number): Promise<void> => {
      const story = await Story.begin(seed, hasBucket, seen);
      for (let erasures = 0; erasures < 2; erasures += 1) {
        await story.choose();
        await story.request();
        for (let faults = seed % 4; faults > 0; faults -= 1) await story.disturb();
        await story.finish();
        await story.check();
      }
      await story.checkAftermath();
    };
    for (let seed = SEED; seed < SEED + STORIES; seed += 1) await tell(seed).catch(named(`SEED=${seed}`));
    const wanted = [...REACHED, ...(hasBucket ? ['a line in the bucket', 'a restore'] : [])];
    if (STORIES >= 20) assert.deepEqual([...seen].sort(), wanted.sort());
  });

  test(`${where}, an erasure of lines outlasts a failover at each of its writes`, async () => {
    const isDeposedAt = async (write: number): Promise<boolean> => {
      const story = await Story.begin(SEED, hasBucket, new Set(), 2);
      await story.choose();
      story.writesLeft = write;
      await story.request();
      await story.finish();
      await story.check();
      return story.writesLeft < 0;
    };
    let write = 0;
    while (await isDeposedAt(write).catch(named(`write ${write}`))) write += 1;
    assert.ok(write > 5, `only ${write} writes`);
  });
}
