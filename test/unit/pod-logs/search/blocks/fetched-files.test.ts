import assert from 'node:assert/strict';
import { mkdtempDisposableSync, readdirSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { FetchedFiles } from '../../../../../src/pod-logs/search/blocks/fetched-files.ts';
import { skippingTime } from '../../../../support/expiry.ts';

const MINUTE_MS = 60_000;

function filesIn({ path }) {
  const files = new FetchedFiles();
  const write = (name, text, at = 0) =>
    files.write({ path: `${path}/${name}`, sizeBytes: 8 }, Buffer.from(text), at);
  return { files, write, state: () => [readdirSync(path).sort(), files.sizeBytes] };
}

test('a fetched file leaves the volume an hour after its last write, without any further call', (t) => {
  using directory = mkdtempDisposableSync(`${tmpdir()}/fetched-`);
  const skip = skippingTime(t);
  const { write, state } = filesIn(directory);
  write('a', 'word');
  write('b', 'word');
  skip(40 * MINUTE_MS);
  write('b', 'more', 4);
  skip(21 * MINUTE_MS);
  assert.deepEqual(state(), [['b'], 8]);
  assert.equal(readFileSync(`${directory.path}/b`, 'utf8'), 'wordmore');
  skip(40 * MINUTE_MS);
  assert.deepEqual(state(), [[], 0]);
});

test('a limit deletes the files that were written longest ago, and no file counts for more than its size', () => {
  using directory = mkdtempDisposableSync(`${tmpdir()}/fetched-`);
  const { files, write, state } = filesIn(directory);
  for (const name of 'abcaa') write(name, 'word');
  files.limitTo(12);
  assert.deepEqual(state(), [['a', 'c'], 12]);
  files.limitTo(0);
  assert.deepEqual(state(), [[], 0]);
});
