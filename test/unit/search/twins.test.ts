import { isDeepStrictEqual } from 'node:util';
import { nameOf } from '../../../src/search/blocks/indexes.ts';
import { originOf } from '../../../src/search/fields/origin.ts';
import { entryOf } from '../../../src/search/fields/parse.ts';
import { cachedSource } from '../../../src/search/fields/source.ts';
import { Workloads } from '../../../src/search/trouble/workloads.ts';
import { checkShape, originFor, teach } from '../../support/shapes.ts';
import { testTwins } from '../../support/twins.ts';

testTwins(
  'the folders of the index',
  { topicId: 'a', index: 0, reading: { pattern: 'a' }, erasedBelow: 1, keysErasedBy: 1 },
  { topicId: 'b', index: 1, reading: { pattern: 'b' }, erasedBelow: 2, keysErasedBy: 2 },
  (first, second) => nameOf(first) === nameOf(second),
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
