// Loggers that can change their version, for the tests of the index rebuild. Each is the search engine of the last release or of today's
// code, and can begin with the recorded index of an earlier release.
import assert from 'node:assert/strict';
import { globSync, mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { stateOf } from '../../../src/pod-logs/search/index.ts';
import { lastRelease } from '../../support/releases.ts';
import { loggerOf } from '../../support/search-engine.ts';
import { ModelTopic, START_MS } from '../../support/search-model.ts';
import { RECORDED, writeFiles } from '../recorded-index.ts';

// The recorded indexes belong to the topic and the sizes that follow, so these must not change.
export const ROWS = 120;
const SIZES = { blockBytes: 1000, tailBytes: 1, partBytes: 200 };
export const RECUT_SIZES = { blockBytes: 700 };
const LINES = [
  'info: served {"status":503}',
  'INFO paid Order(id=7, city=oslo)',
  'KeyError: 3',
  'MeanSquaredError: 12',
  'INFO paid Order { id=7, city=oslo }',
  'NOTICE: PHP message: PHP Fatal error: no',
];
/** These read records while a block is outdated. */
export const AFFECTED = ['status:>=500', 'city:=oslo', 'level:>=error', 'error'];
const UNAFFECTED = ['', 'paid', 'service:cart'];
export const COUNT = { kind: 'counts', by: { field: 'level', limit: 9 }, buckets: 1, span: [] };
/** Without levels, which the records of an outdated block decide. */
export const TOTAL = { ...COUNT, by: { field: 'pod', limit: 9 } };
export const MINUTE_MS = 60_000;

/** For `start`. */
export const LAST = {};
for (const path of ['thread/engine', 'filter/query', 'fields/parse'])
  Object.assign(LAST, await (await lastRelease()).import(`search/${path}.ts`));

export function topicOf() {
  const topic = new ModelTopic(1);
  for (let row = 0; row < ROWS; row += 10) {
    const records = Array.from({ length: 10 }, (_, at) => ({
      key: `k${(row + at) % 50}`,
      value: LINES[(row + at) % LINES.length],
    }));
    topic.append([{ partition: 0, laterMs: 1000, codec: 'none', records }]);
  }
  return topic;
}

/** A logger that can change its version. `shared` is another one's bucket. */
export function memberOf(topic, shared = undefined, copyBlock = undefined) {
  const folder = mkdtempDisposableSync(`${tmpdir()}/dlog-rebuild-`);
  const options = {
    directory: folder.path,
    sizes: { ...SIZES },
    copyBlock,
    ...(shared && { archive: shared }),
  };
  const logger = loggerOf(topic, options);
  const archive = shared ?? logger.archive;
  const updateOf = (more) => ({ partitions: topic.partitions.map(stateOf), wanted: [], ...more });
  let version = null;
  return Object.assign(Object.create(logger), {
    archive,
    directory: folder.path,
    /** A change applies at the next start. */
    sizes: options.sizes,
    files: () => globSync(`${folder.path}/*/*/*`).sort(),
    /**
     * Takes over what a release has left. Its blocks are on the volume (`indexed`), in the bucket (`archived`), or in both (`uploaded`).
     * `scattered` is like `uploaded`, with a block for each record. `recut` is like `indexed`, with RECUT_SIZES.
     */
    inherit(writer: string, state = 'indexed') {
      const { files, objects } = RECORDED[writer].members[state];
      writeFiles(files, folder.path);
      for (const [key, base64] of Object.entries(objects))
        archive.objects.set(key, Buffer.from(base64, 'base64'));
    },
    async start(next = undefined) {
      version = next;
      logger.restart();
      const read = (...wanted) => topic.read(...wanted);
      if (version)
        logger.engine = new version.Engine(read, { ...options, archive, volume: () => logger.volume });
      await logger.index();
    },
    updateOf,
    rebuild: (more = {}) => logger.engine.rebuilder.update(updateOf(more)),
    lead: (more = {}) => logger.upload({ archive: archive.place, ...more }),
    follow: () => logger.upload({ archive: { ...archive.place, isWriter: false } }),
    outdated: async () => (await logger.engine.updateIndex(updateOf({ isPartial: true }))).outdatedBlocks,
    /** Compares the counts with those of this version's parser. Returns the queries that have read records. */
    async check() {
      const reading = [];
      for (const query of [...AFFECTED, ...UNAFFECTED]) {
        const found = await logger.search({ query, output: TOTAL });
        const { records } = topic.partition(0);
        const expected = version
          ? records.filter(({ value }) => version.queryOf(query).matches(version.entryOf(value, START_MS)))
          : topic.scan({ query, sinceMs: 0, untilMs: Number.POSITIVE_INFINITY });
        assert.equal(found.matches, expected.length, query);
        if (found.readBytes > 0) reading.push(query);
      }
      return reading;
    },
    [Symbol.dispose]() {
      logger[Symbol.dispose]();
      folder[Symbol.dispose]();
    },
  });
}

/** Stops the thread's clock, and returns a function that moves it forward. */
export function clockOf(t) {
  let nowMs = performance.now();
  t.mock.method(performance, 'now', () => nowMs);
  return (ms) => {
    nowMs += ms;
  };
}

/** The leader of a release has moved all records to the bucket, and has lost its volume. */
export function archived(topic, writer = '0.8.0') {
  const leader = memberOf(topic);
  topic.partition(0).bucketBelow = topic.partition(0).offsets.commit;
  leader.inherit(writer, 'archived');
  assert.ok(leader.archive.objects.size > 2);
  return leader;
}

export const filesOf = (member) => member.files().map((path) => readFileSync(path));
export const blockFilesOf = (member) => member.files().filter((path) => path.endsWith('.block'));
