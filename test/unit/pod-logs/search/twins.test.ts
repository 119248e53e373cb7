import { isDeepStrictEqual } from 'node:util';
import { Archive, keyOf } from '../../../../src/pod-logs/search/blocks/archive.ts';
import { HEAD } from '../../../../src/pod-logs/search/blocks/block.ts';
import { nameOf } from '../../../../src/pod-logs/search/blocks/indexes.ts';
import { originOf } from '../../../../src/pod-logs/search/fields/origin.ts';
import { entryOf } from '../../../../src/pod-logs/search/fields/parse.ts';
import { cachedSource } from '../../../../src/pod-logs/search/fields/source.ts';
import { zonedMs } from '../../../../src/pod-logs/search/fields/zones.ts';
import { stateOf } from '../../../../src/pod-logs/search/index.ts';
import { readingSettingsOf } from '../../../../src/pod-logs/search/protocol/types.ts';
import { searchOf } from '../../../../src/pod-logs/search/records/needle-search.ts';
import { knownFailuresOf } from '../../../../src/pod-logs/search/trouble/line-filter.ts';
import { Masks } from '../../../../src/pod-logs/search/trouble/masks.ts';
import { Workloads } from '../../../../src/pod-logs/search/trouble/workloads.ts';
import { loggerOf } from '../../../support/search-engine.ts';
import { ModelTopic } from '../../../support/search-model.ts';
import { checkShape, originFor, teach } from '../../../support/shapes.ts';
import { testTwins } from '../../../support/twins.ts';

testTwins(
  'the folders of the index',
  { topicId: 'a', index: 0, reading: { pattern: 'a' }, erasedBelow: 1, keysErasedBy: 1 },
  { topicId: 'b', index: 1, reading: { pattern: 'b' }, erasedBelow: 2, keysErasedBy: 2 },
  (first, second) => nameOf(first) === nameOf(second),
  {
    declared: Object.keys(stateOf(new ModelTopic(1).partition(0))),
    ignored: { first: 1, localFirst: 2, commit: 3, gapsBelow: 1, hasLargeBatches: true, lastLogMs: 1 },
  },
);

const READING = { pattern: '(?<message>.*)', zone: 'UTC' };
const OTHER_READING = { pattern: 'at (?<message>.*)', zone: 'Asia/Tokyo' };
const settingsOf = ({ pattern, zone }) => ({ 'search.pattern': pattern, 'search.timezone': zone });

for (const [what, shares] of Object.entries({
  'the folders of the index': async (partition, change) => {
    const before = nameOf(stateOf(partition));
    change();
    return nameOf(stateOf(partition)) === before;
  },
  'the time bounds of a partition': async (partition, change, { times }) => {
    await times.update([partition]);
    change();
    return times.of(partition) !== undefined;
  },
}))
  testTwins(
    `${what}, by the settings for reading lines`,
    READING,
    OTHER_READING,
    async (first, second) => {
      const topic = new ModelTopic(1);
      topic.append([{ partition: 0, laterMs: 0, codec: 'none', records: [{ value: 'a line' }] }]);
      const partition = topic.partition(0);
      partition.settings.given = settingsOf(first);
      using logger = loggerOf(topic);
      return await shares(
        partition,
        () => Object.assign(partition.settings, { given: settingsOf(second) }),
        logger,
      );
    },
    { declared: Object.keys(readingSettingsOf(settingsOf(READING))) },
  );

testTwins(
  'the searches for needles',
  { text: '12:30:00', isStored: false },
  { text: '12:30:01', isStored: true },
  (first, second) => searchOf(first.text, first.isStored) === searchOf(second.text, second.isStored),
);

testTwins(
  'the offsets of time zones',
  { zone: 'Europe/Berlin', wallMs: Date.UTC(2026, 0, 15) },
  { zone: 'Europe/Lisbon', wallMs: Date.UTC(2026, 6, 15) },
  (...twins) => new Set(twins.map(({ zone, wallMs }) => wallMs - zonedMs(wallMs, zone))).size === 1,
);

testTwins(
  'the masks of one list of trouble',
  { name: 'errors', head: { rows: 1 } },
  { name: 'warnings', head: { rows: 1 } },
  (first, second) => {
    const masks = new Masks();
    // An empty conjunction matches every row, and an empty disjunction none.
    const maskOf = ({ name, head }, kind) =>
      masks.filterOf(name, { kind, operands: [] })({ block: { head } });
    return maskOf(first, 'and') === maskOf(second, 'or');
  },
);

testTwins(
  'the failures that lists of trouble keep',
  { head: { rows: 1 } },
  { head: { rows: 1 } },
  (first, second) => knownFailuresOf(first) === knownFailuresOf(second),
);

testTwins(
  'the blocks of the archive',
  { name: 'a.0', from: 0, to: 5 },
  { name: 'b.0', from: 1, to: 6 },
  (...twins) => {
    const archive = new Archive({}, { directoryOf: (name) => name });
    const zeros = Object.fromEntries(HEAD.map((field) => [field, 0]));
    const blocks = twins.map(({ name, ...span }) =>
      archive.blockOf({ key: keyOf(name, { ...zeros, ...span }) }),
    );
    return blocks[0] === blocks[1];
  },
);

testTwins(
  'the workloads of the list of trouble',
  { cluster: 'eu', namespace: 'shop', field: 'workload', name: 'web' },
  { cluster: 'us', namespace: 'bank', field: 'service', name: 'job' },
  (first, second) => {
    const workloads = new Workloads({ length: 1 }, () => 2 ** 20);
    return workloads.add(first, true) === workloads.find(second);
  },
);

const SOURCE = { namespace: 'shop', pod: 'web-0', container: 'app', stream: 'stdout' };
const OTHERS = { namespace: 'bank', pod: 'web-1', container: 'job', stream: 'stderr' };

/** The twins have the same key and the same end of their fields, by which the cache guesses. */
function compactSourceOf({ stream, ...names }) {
  const attributes = Object.fromEntries(
    Object.entries(names).map(([name, value]) => [`k8s.${name}.name`, value]),
  );
  return originOf({
    key: null,
    fields: Buffer.from(JSON.stringify({ attributes: { 'log.iostream': stream, more: 'x'.repeat(64) } })),
    resource: Buffer.from(JSON.stringify({ resource: { attributes } })),
  }).source;
}

function shippedSourceOf({ namespace, pod, container, stream }) {
  const kubernetes = { namespace_name: namespace, pod_name: pod, container_name: container };
  return entryOf(JSON.stringify({ log: 'line', stream, kubernetes }), 0).source;
}

for (const [form, sourceOf] of Object.entries({ compact: compactSourceOf, wrapped: shippedSourceOf }))
  testTwins(`the sources of ${form} lines`, SOURCE, OTHERS, (first, second) =>
    isDeepStrictEqual(sourceOf(first).names, sourceOf(second).names),
  );

testTwins(
  'the sources of other labels',
  { names: ['one', 'two'], values: ['a\nb', 'c'] },
  { names: ['two', 'one'], values: ['a', 'b\nc'] },
  (first, second) => cachedSource(first, () => ({})) === cachedSource(second, () => ({})),
);

/** The shapes live as long as the process, so each comparison has its own services. */
let comparisons = 0;

function originWith({ service, level, stream }) {
  const origin = originFor(`twin-${service}-${comparisons}`);
  return { ...origin, level, source: { ...origin.source, names: { ...origin.source.names, stream } } };
}

testTwins(
  'the shapes of lines',
  { service: 'web', level: 'info', stream: 'stdout' },
  { service: 'job', level: 'warn', stream: undefined },
  (first, second) => {
    comparisons += 1;
    const line = '{"msg":"paid","user":"ann"}';
    teach(line, originWith(first));
    return checkShape(originWith(second), Buffer.from(line));
  },
);
