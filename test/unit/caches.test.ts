// Lists the caches of the source, so that a new one cannot be added without a test of its key.
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { test } from 'node:test';
import { OWNER_MUTANTS } from '../mutants/owners.ts';

const ROOT = resolve(import.meta.dirname, '../..');
const CACHE = /\bnew (LRUCache|BoundedCache|BlockCache|Recent)\b/;

/** The files that need no mutant in owners.ts, with the reason. */
const EXEMPT = {
  'src/interfaces/http/ingest/repeats/senders.ts': 'its mutants are in repeats.ts',
  'src/storage/log/partitions/partition-reader.ts': 'the key is the object of a pack',
  'src/storage/log/partitions/unpacked-reader.ts': 'the key is the object of a segment',
  'src/storage/log/segments/reader.ts': 'the key is the object of a segment',
  'src/logger/agreements/default-topic.ts': 'the key is the id of a logger',
  'src/consensus/peers/releases.ts': 'the keys are the id of a logger, and the random id of its process',
  'src/pod-logs/search/blocks/block.ts': 'the key is the head of a block',
  'src/pod-logs/search/blocks/fetched-files.ts': 'the key is the path of a file',
  'src/pod-logs/search/fields/mask.ts': 'the key is the text from which the value is computed',
  'src/pod-logs/search/scan/verdicts.ts': 'its mutants are in scans.ts',
  'src/pod-logs/search/summaries/summary.ts': 'the keys are the head of a block, and the cached text itself',
  'src/pod-logs/search/trouble/scans.ts': 'the key is the text from which the value is computed',
};

test('each file that creates a cache has a mutant that removes a part of a key, unless it is exempt', () => {
  const mutated = new Set(Object.values(OWNER_MUTANTS).map(({ file }) => file));
  const others = globSync('src/**/*.{ts,js}', { cwd: ROOT }).filter(
    (file) => !mutated.has(file) && CACHE.test(readFileSync(resolve(ROOT, file), 'utf8')),
  );
  assert.deepEqual(others.sort(), Object.keys(EXEMPT).sort());
});
