// Loggers that can change their version, for the tests of the index rebuild. Each is the search engine of a release or of today's code.
import assert from 'node:assert/strict';
import { globSync, mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { stateOf } from '../../../src/search/index.ts';
import { release } from '../../support/releases.ts';
import { loggerOf } from '../../support/search-engine.ts';
import { ModelTopic, START_MS } from '../../support/search-model.ts';

export const ROWS = 120;
const SIZES = { blockBytes: 1000, tailBytes: 1, partBytes: 200 };
const LINES = [
  'info: served {"status":503}',
  'INFO paid Order(id=7, city=oslo)',
  'KeyError: 3',
  'MeanSquaredError: 12',
  'INFO paid Order { id=7, city=oslo }',
  'NOTICE: PHP message: PHP Fatal error: no',
];
/** These read records while a block is outdated. */
export const AFFECTED = ['status:>=500', 'city:=oslo'];
const UNAFFECTED = ['', 'paid', 'service:cart', 'level:>=error', 'error'];
export const COUNT = { kind: 'counts', by: { field: 'level', limit: 9 }, buckets: 1, span: [] };
export const MINUTE_MS = 60_000;

export const versions = {};
for (const [name, commit] of Object.entries({
  '0.6.0': '5fe409c4',
  '0.8.0': '42ef1807',
  '0.9.0': 'ad96d2f7',
  '0.10.0': 'ba114533',
})) {
  const released = await release(commit);
  versions[name] = {};
  for (const path of ['thread/engine', 'filter/query', 'fields/parse'])
    Object.assign(versions[name], await released.import(`search/${path}.ts`));
}

export function topicOf(rows = ROWS) {
  const topic = new ModelTopic(1);
  for (let row = 0; row < rows; row += 10) {
    const records = Array.from({ length: 10 }, (_, at) => ({
      key: `k${(row + at) % 50}`,
      value: LINES[(row + at) % LINES.length],
    }));
    topic.append([{ partition: 0, laterMs: 1000, codec: 'none', records }]);
  }
  return topic;
}

/** A logger that can change its version. `shared` is another one's bucket. */
export function memberOf(topic, shared = undefined) {
  const folder = mkdtempDisposableSync(`${tmpdir()}/dlog-rebuild-`);
  const options = { directory: folder.path, sizes: { ...SIZES }, ...(shared && { archive: shared }) };
  const logger = loggerOf(topic, options);
  const archive = shared ?? logger.archive;
  const updateOf = (more) => ({ partitions: topic.partitions.map(stateOf), wanted: [], ...more });
  let version = null;
  return Object.assign(Object.create(logger), {
    archive,
    /** A change applies at the next start. */
    sizes: options.sizes,
    files: () => globSync(`${folder.path}/*/*/*`).sort(),
    async start(name = undefined) {
      version = versions[name];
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
        const found = await logger.search({ query, output: COUNT });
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
export async function archived(topic, name = '0.8.0') {
  const leader = memberOf(topic);
  topic.partition(0).bucketBelow = topic.partition(0).offsets.commit;
  await leader.start(name);
  await leader.lead();
  assert.ok(leader.archive.objects.size > 2);
  return leader;
}

export const filesOf = (member) => member.files().map((path) => readFileSync(path));
export const blockFilesOf = (member) => member.files().filter((path) => path.endsWith('.block'));
