// `node test/compat/write-index.ts`: lets the last release write index blocks, and stores them in data/ with their records. Run it once
// for each release, and add the version that it prints to a list of writers in recorded-index.ts.
import { globSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { brotliCompressSync } from 'node:zlib';
import * as fc from 'fast-check';
import { lastRelease } from '../support/releases.ts';
import { indexed } from '../support/search-block.ts';
import { loggerOf } from '../support/search-engine.ts';
import { correctedLine, embeddingLine, line, ModelTopic, sizes } from '../support/search-model.ts';
import { measuredBatches } from '../support/search-questions.ts';
import { LAST, memberOf, RECUT_SIZES, ROWS, topicOf } from './rebuild/members.ts';
import { inputsOf, REREAD_LINES } from './recorded-index.ts';

const last = await lastRelease();
const former = {};
for (const path of ['indexer/block-writer', 'records/records', 'blocks/block'])
  Object.assign(former, await last.import(`search/${path}.ts`));

async function blockOf(lines: readonly string[], options = {}) {
  using one = await indexed(inputsOf(lines), { writtenBy: former, ...options });
  return { lines, base64: readFileSync(one.block.head.path, 'base64') };
}

async function variedBlocks(seed: number, optionsOf: (sizes: object) => object) {
  const lines = fc.array(fc.oneof(line, embeddingLine, correctedLine), { minLength: 30, maxLength: 30 });
  const samples = await fc.sample(fc.tuple(lines, sizes), { numRuns: 8, seed });
  return await Array.fromAsync(samples, ([texts, given]) =>
    blockOf(texts, { ...optionsOf(given), joinedRows: 12 }),
  );
}

/** Each line also gets a block with only plain lines, because another line could supply a word that the block must have. */
const rereadBlocks = (versions = {}) =>
  Array.fromAsync([REREAD_LINES, ...REREAD_LINES.map((one) => ['plain', one, 'plain'])], (lines) =>
    blockOf(lines, { ...versions, joinedRows: 2 }),
  );

const filesIn = (directory: string) =>
  Object.fromEntries(
    globSync('*/*/*', { cwd: directory }).map((path) => [
      path,
      readFileSync(join(directory, path), 'base64'),
    ]),
  );

/** See `inherit` in rebuild/members.ts. */
async function memberIn({ hasFiles = true, hasObjects = false, ...changedSizes }) {
  const topic = topicOf();
  using member = memberOf(topic);
  Object.assign(member.sizes, changedSizes);
  await member.start(LAST);
  if (!hasFiles) topic.partition(0).bucketBelow = ROWS;
  if (hasObjects) await member.lead();
  const objects = [...member.archive.objects].map(([key, bytes]) => [key, bytes.toString('base64')]);
  return { files: hasFiles ? filesIn(member.directory) : {}, objects: Object.fromEntries(objects) };
}

async function indexedTopic([batches, given]) {
  using folder = mkdtempDisposableSync(`${tmpdir()}/dlog-index-`);
  const topic = new ModelTopic(1);
  topic.append(batches);
  const options = { directory: folder.path, sizes: given };
  using logger = loggerOf([topic], options);
  const read = (...wanted) => topic.read(...wanted);
  logger.engine = new LAST.Engine(read, { ...options, archive: logger.archive, volume: () => logger.volume });
  await logger.index();
  return { batches, sizes: given, files: filesIn(folder.path) };
}

// After a rollback, the release joins the small blocks that today's code has written.
const afterRollback = { writtenBy: undefined, joinedBy: former };
const kubernetes = { namespace_name: 'shop', pod_name: 'web-1' };
const corpus = readFileSync(new URL('queries/lines.txt', import.meta.url), 'utf8').trimEnd();
const topics = await fc.sample(fc.tuple(measuredBatches, sizes), { numRuns: 4, seed: 3 });
const recorded = {
  blocks: {
    varied: await variedBlocks(1, (given) => given),
    // With random sizes, a join can be refused.
    joined: await variedBlocks(2, () => afterRollback),
    small: [await blockOf(REREAD_LINES, { hasRoom: true })],
    reread: [...(await rereadBlocks()), ...(await rereadBlocks(afterRollback))],
    sources: [await blockOf(['INFO paid n=1', 'sent'].map((log) => JSON.stringify({ log, kubernetes })))],
    corpus: [await blockOf(corpus.split('\n'))],
  },
  members: {
    indexed: await memberIn({}),
    recut: await memberIn(RECUT_SIZES),
    uploaded: await memberIn({ hasObjects: true }),
    archived: await memberIn({ hasFiles: false, hasObjects: true }),
  },
  topics: await Array.fromAsync(topics, indexedTopic),
};

const { version } = JSON.parse(readFileSync(join(last.directory, 'package.json'), 'utf8'));
const file = new URL(`data/index-by-${version}.json.br`, import.meta.url);
writeFileSync(file, brotliCompressSync(JSON.stringify(recorded)), { flag: 'wx' });
console.log(version);
