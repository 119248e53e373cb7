// A line has a source, which its content cannot change, whichever shipper has wrapped it.
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import { SOURCE_NAMES } from '../../../../src/common/contract/search.ts';
import { isEnvelope, readerOf } from '../../../../src/pod-logs/search/fields/entry.ts';
import { nanosInMs } from '../../../../src/pod-logs/search/fields/nanos.ts';
import { entryOf } from '../../../../src/pod-logs/search/fields/parse.ts';
import { labelField, streamLabelsOf } from '../../../../src/pod-logs/search/fields/source.ts';
import { paced } from '../../../../src/pod-logs/search/filter/pace.ts';
import { queryOf } from '../../../../src/pod-logs/search/filter/query.ts';
import { decodeCursor } from '../../../../src/pod-logs/search/index.ts';
import { indexed } from '../../../support/search-block.ts';
import { loggerOf, RUNS } from '../../../support/search-engine.ts';
import { line, ModelTopic, query, START_MS, sizes } from '../../../support/search-model.ts';
import { CART, COLLECTED, FORGERIES, SHIPPERS } from '../../../support/shipped-lines.ts';

const json = JSON.stringify;
const { OTLP } = SHIPPERS;
const read = (value) => entryOf(typeof value === 'string' ? value : json(value), START_MS);
const otlp = (text, more = {}) => read(OTLP(text, { ...CART, ...more }).value.toString());
const finds = (text, entry) => queryOf(text).matches(entry);

async function entriesOf(inputs) {
  using one = await indexed(inputs);
  return one.entries;
}

function topicOf(inputs) {
  const topic = new ModelTopic(1);
  const records = inputs.map(({ value, headers }) => ({ value: value.toString(), headers }));
  topic.append([{ partition: 0, laterMs: 0, codec: 'none', records }]);
  return topic;
}

describe('no line changes its source, its time or its text', () => {
  const named = {
    workload: 'cart',
    workload_kind: 'Deployment',
    pod: CART.pod,
    container: 'server',
    service: 'cart',
  };
  const placed = { ...named, namespace: 'shop', node: 'worker-1', stream: 'stderr' };
  for (const [name, ship] of Object.entries(SHIPPERS))
    it(name, async () => {
      const lines = ['plain text ', ...FORGERIES];
      const entries = await entriesOf(lines.map((text) => ship(text)));
      const expected = name === 'kubectl' ? named : placed;
      for (const [at, entry] of entries.entries()) {
        for (const [field, value] of Object.entries(expected))
          assert.deepEqual(readerOf(field)(entry), [value], lines[at]);
        assert.deepEqual(entry.source.names, expected, lines[at]);
        assert.deepEqual(streamLabelsOf(entry), streamLabelsOf(entries[0]), lines[at]);
        assert.deepEqual([entry.source.podLabels.size, readerOf('user')(entry)], [0, []], lines[at]);
        assert.deepEqual(
          [entry.line, entry.timeMs, nanosInMs(entry)],
          [lines[at], Date.parse(COLLECTED), 123_456],
        );
      }
    });
});

describe('fields that a shipper has merged', () => {
  const kubernetes = { namespace_name: 'ops', pod_name: 'db-0', container_name: 'db' };
  const merged = (own, more = {}) =>
    read({ log: json(own), stream: 'stdout', ...own, kubernetes: { ...kubernetes, ...more } });
  const { names } = merged({}).source;
  const FORGED = { msg: ' pod=checkout-1 namespace=shop service=checkout ' };

  for (const [what, own] of Object.entries({
    'a long name': { ['n'.repeat(600)]: 'lost' },
    'a long array': { all: Array(10_001).fill('lost') },
    'many members': Object.fromEntries(Array.from({ length: 10_001 }, (_, at) => [`n${at}`, 'lost'])),
    'deep objects': { deep: JSON.parse(`${'{"a":'.repeat(40)}"lost"${'}'.repeat(40)}`) },
  }))
    it(`keep the source beside ${what}`, async () => {
      const entry = merged({ ...own, ...FORGED });
      assert.deepEqual(entry.source?.names, names);
      // On a busy machine, a match of so large an entry needs the slow lane.
      const queries = ['lost', 'pod:checkout-1'].map((text) => queryOf(text));
      await paced(() =>
        assert.deepEqual(
          queries.map(({ matches }) => matches(entry)),
          [true, false],
        ),
      );
    });

  it('add nothing to a source that is not ASCII', () => {
    const own = { 'kubernetes.pod_owner': 'Deployment/checkout', 'kubernetes.labels.app': 'checkout' };
    assert.deepEqual(merged(own, { annotations: { note: 'größe' } }).source.names, names);
  });

  it("do not pass as Filebeat's cluster", () =>
    assert.deepEqual(merged({ orchestrator: { cluster: { name: 'prod' } } }).source.names, names));
});

describe("a line's own value", () => {
  it('is found under the name that LogQL gives it', async () => {
    for (const entry of await entriesOf(Object.values(SHIPPERS).map((ship) => ship(FORGERIES[2])))) {
      assert.ok(finds('service_extracted:vault namespace_extracted:bank cluster_extracted:far', entry));
      assert.ok(!finds('service:vault', entry));
      assert.equal(finds('namespace:bank', entry), entry.source.names.namespace === undefined);
    }
  });

  for (const field of [...SOURCE_NAMES.filter((name) => name !== 'pod'), 'k8s.pod.label.team'])
    it(`is found as ${field} only where the source of a pod lacks that`, () => {
      const bare = { 'k8s.pod.name': 'db' };
      const full = {
        ...Object.fromEntries(
          ['cluster', 'namespace', 'container', 'node', 'statefulset'].map((one) => [
            `k8s.${one}.name`,
            'db',
          ]),
        ),
        'k8s.pod.label.team': 'db',
      };
      for (const message of [json({ [field]: 'own', msg: 'a' }), `${field}=own msg=a`]) {
        const without = read({ message, resource: { attributes: bare } });
        const attributes = { 'log.iostream': 'stdout' };
        const within = read({ message, attributes, resource: { attributes: { ...bare, ...full } } });
        assert.deepEqual(readerOf(field)(without), ['own']);
        assert.equal(finds(`${field}_extracted:own`, without), field !== 'stream');
        assert.ok(finds(`${field}:* ${field}_extracted:own NOT ${field}:own`, within));
      }
    });

  it('is found so in the attributes of OTLP too, which keep their long names', () => {
    const entry = read({ attributes: { pod: 'b' }, resource: { attributes: { 'k8s.pod.name': 'a' } } });
    assert.ok(finds('pod:a pod_extracted:b attributes.pod:b k8s.pod.name:a NOT pod:b', entry));
  });

  it('keeps its name in a line without a source, and where a source that is no pod lacks it', () => {
    assert.ok(finds('pod:a service:b NOT pod_extracted:*', read('pod=a service=b')));
    assert.equal(read('pod=a service=b').source, null);
    const entry = read({ message: 'pod=a service=b', resource: { attributes: { 'service.name': 'c' } } });
    assert.ok(finds('pod:a service:c service_extracted:b', entry));
  });

  it('is not marked as envelope', () => {
    const ownOf = ({ value }) => {
      const entry = read(value.toString());
      return [...new Set(entry.names.filter((_, at) => !isEnvelope(entry, at)))];
    };
    for (const [name, ship] of Object.entries(SHIPPERS)) {
      assert.deepEqual(ownOf(ship('{"msg":"no","id":7}')), ['msg', 'id'], name);
      assert.deepEqual(ownOf(ship('no')), ['message'], name);
    }
  });

  it('is read from JSON that a stack trace was joined to', () => {
    const entry = otlp('{"level":"error","msg":"failed"}\nTraceback\nKeyError: 7');
    assert.ok(finds('level:error KeyError message:=failed stack_trace:Traceback', entry));
  });
});

describe('the workload', () => {
  const LONG = 'a'.repeat(52);
  const CASES = [
    ['cart-6f9c7b8d54-4kq9z', {}, 'Deployment cart'],
    ['cart-v2-1234abcd-4kq9z', { 'pod-template-hash': '1234abcd' }, 'Deployment cart-v2'],
    [`${LONG}-6f9c74kq9z`, { 'pod-template-hash': '6f9c7b8d54' }, `Deployment ${LONG}`],
    ['backup-29831040-x7k2p', {}, 'CronJob backup'],
    ['backup-29831040-x7k2p', { 'job-name': 'backup-29831040' }, 'CronJob backup'],
    ['load-20260131-x7k2p', { 'batch.kubernetes.io/job-name': 'load-20260131' }, 'Job load-20260131'],
    ['db-12', { 'statefulset.kubernetes.io/pod-name': 'db-12' }, 'StatefulSet db'],
    ['db-12', { 'statefulset_kubernetes_io/pod-name': 'db-12' }, 'StatefulSet db'],
    ['proxy-x7k2p', { 'pod-template-generation': '1' }, 'DaemonSet proxy'],
    ...['db-0', 'etcd-node-1', 'nginx-https', 'load-20260131-x7k2p', 'debug'].map((pod) => [pod, {}, '']),
  ];
  const workloadOf = ({ source: { names } }) => [names.workload_kind, names.workload].join(' ').trim();

  it('is derived from the pod only where that is reliable', () => {
    for (const [pod, labels, expected] of CASES)
      assert.equal(workloadOf(otlp('a', { pod, labels })), expected, pod);
  });

  it("is the top one among the shipper's owners", () => {
    const attributes = { 'k8s.job.name': 'by-hand', 'k8s.cronjob.name': 'backup' };
    assert.equal(workloadOf(otlp('a', { attributes })), 'CronJob backup');
    for (const [kubernetes, expected] of [
      [{ pod_owner: 'ReplicaSet/web-6f9c7b8d54' }, 'Deployment web'],
      [{ pod_owner: 'Node/worker-1' }, ''],
      [{ ownerReferences: [{ kind: 'Cluster', name: 'orders' }] }, 'Cluster orders'],
      [{ statefulset: { name: 'db' } }, 'StatefulSet db'],
    ])
      assert.equal(workloadOf(read({ log: 'a', kubernetes: { pod_name: 'p', ...kubernetes } })), expected);
  });

  it("is the service after the pod's labels, and before its container", () => {
    const serviceOf = (more) => otlp('service=other', more).service;
    assert.equal(serviceOf({ labels: { app: 'b' }, attributes: { 'service.name': 'own' } }), 'own');
    assert.equal(serviceOf({ labels: { app: 'b', 'app.kubernetes.io/name': 'a' } }), 'a');
    assert.deepEqual([serviceOf({}), serviceOf({ pod: 'debug' })], ['cart', 'server']);
  });
});

describe('the labels of a stream', () => {
  it("are those of Loki's usual collectors", () => {
    const labels = { app: 'web', 'app.kubernetes.io/instance': 'blue', component: 'api' };
    const entry = otlp('a', { labels, attributes: { 'k8s.cluster.name': 'eu' } });
    assert.deepEqual(Object.fromEntries(streamLabelsOf(entry)), {
      ...{ cluster: 'eu', namespace: 'shop', pod: CART.pod, container: 'server', stream: 'stderr' },
      ...{ node: 'worker-1', node_name: 'worker-1', workload: 'cart', workload_kind: 'Deployment' },
      ...{ app: 'web', job: 'shop/web', instance: 'blue', component: 'api' },
      ...{ k8s_cluster_name: 'eu', k8s_namespace_name: 'shop', k8s_deployment_name: 'cart' },
      ...{ k8s_pod_name: CART.pod, k8s_container_name: 'server' },
    });
    assert.partialDeepStrictEqual(Object.fromEntries(streamLabelsOf(otlp('a'))), {
      ...{ app: 'cart', job: 'shop/cart', instance: `shop/${CART.pod}:server` },
    });
  });

  it('are only the pushed ones of a pushed entry', async () => {
    const [entry] = await entriesOf([SHIPPERS.Loki('a')]);
    assert.deepEqual(
      [...streamLabelsOf(entry).keys()],
      ['namespace', 'container', 'node_name', 'stream', 'app'],
    );
  });

  it("have the cluster that a shipper adds, and the container of Docker's drivers", () => {
    const added = read({ log: '{"cluster":"redis"}', cluster: 'eu', kubernetes: { pod_name: 'a' } });
    assert.ok(finds('cluster:eu cluster_extracted:redis', added));
    for (const wrapping of [
      { log: 'name=b', container_name: '/a' },
      { MESSAGE: 'name=b', CONTAINER_NAME: 'a' },
      { short_message: 'name=b', _container_name: 'a' },
    ])
      assert.partialDeepStrictEqual(read(wrapping), { service: 'a', line: 'name=b' });
  });
});

describe('the index', () => {
  const FIELDS = [
    ...SOURCE_NAMES,
    'user',
    ...[
      'pod_extracted',
      'service_extracted',
      'k8s.pod.label.app',
      'k8s.pod.name',
      'kubernetes.pod_name',
      'message',
    ],
    ...['app', 'job', 'pod'].map(labelField),
  ];
  const TERMS = [
    ...[
      'pod:vault',
      'pod:=db-0',
      'NOT pod:*',
      'service:cart',
      'service:vault',
      'namespace:bank',
      'cluster:*',
      'cluster:far',
      'NOT workload:vault',
    ],
    ...['workload_kind:deployment', 'workload:/ca.t/', 'stream:stdout', 'node:far', 'pod_extracted:vault'],
    ...[
      'k8s.pod.label.app:web',
      'k8s.pod.label.app:vault',
      'k8s.pod.name:db',
      '4kq9z',
      '/labels":\\{\\}/',
      'container:vault',
    ],
  ];
  const pod = fc.record({
    pod: fc.constantFrom(CART.pod, 'db-0', 'backup-29831040-x7k2p'),
    stream: fc.constantFrom('stdout', 'stderr'),
    labels: fc.constantFrom({}, { app: 'web' }, { app: 'größe', long: 'x '.repeat(2000) }),
  });
  const input = fc
    .tuple(
      fc.constantFrom(
        ...Object.values(SHIPPERS),
        (text) => ({ value: Buffer.from(text) }),
        (message, { pod }) => ({
          value: Buffer.from(json({ message, resource: { attributes: { 'k8s.pod.name': pod } } })),
        }),
      ),
      fc.oneof(line, fc.constantFrom(...FORGERIES)),
      pod,
    )
    .map(([ship, text, of]) => ship(text, { ...CART, ...of }));

  it('agrees with the records on sources and on the sizes of lines, whatever it had to give up', () =>
    fc.assert(
      fc.property(
        fc.array(input, { minLength: 1, maxLength: 40, size: 'max' }),
        sizes,
        fc.array(query, { minLength: 10, maxLength: 10 }),
        async (inputs, given, queries) => {
          using one = await indexed(inputs, given);
          for (const text of [...TERMS, ...queries]) one.check(queryOf(text), text);
          for (const field of FIELDS) one.checkField(field);
          assert.deepEqual(
            [...one.block.lineBytes],
            one.entries.map((entry) => Buffer.byteLength(entry.line)),
          );
        },
      ),
      { numRuns: RUNS, seed: Number(process.env.SEARCH_SEED ?? 55) },
    ));

  it('knows every source, also if each line has another one and speaks of others', async () => {
    const inputs = Array.from({ length: 600 }, (_, n) => {
      const of = { ...CART, pod: `job${n}-29831040-x${1000 + n}`, labels: { app: `app${n}` } };
      return [OTLP, SHIPPERS['Fluent Bit']][n % 2](FORGERIES[n % FORGERIES.length], of);
    });
    using one = await indexed(inputs, { budgetBytesMin: 0 });
    for (const field of [...SOURCE_NAMES, 'k8s.pod.label.app', labelField('job')])
      assert.equal(one.checkField(field), 0, field);
    for (const text of [
      'pod:job7',
      'workload:=job7',
      'NOT service:app7',
      'workload_kind:CronJob',
      'namespace:bank',
    ])
      assert.equal(one.check(queryOf(text), text), 0, text);
  });
});

describe('a search', () => {
  it('gives a row its source and its line, and omits both for a plain record', async () => {
    using logger = loggerOf(topicOf([OTLP('{"pod":"b"}'), { value: 'plain' }]));
    const output = { kind: 'rows', limit: 2, withFields: true };
    const { hits } = await logger.search({ query: '', output, isBackward: false });
    const [collected, plain] = hits.map(({ members }) => JSON.parse(`{${members}}`));
    assert.partialDeepStrictEqual(collected, {
      line: '{"pod":"b"}',
      source: { pod: CART.pod, workload: 'cart' },
    });
    assert.deepEqual(
      collected.fields.filter(({ envelope }) => !envelope),
      [{ name: 'pod_extracted', value: 'b' }],
    );
    assert.deepEqual([plain.source, plain.line], [undefined, undefined]);
  });

  for (const [name, ship] of Object.entries(SHIPPERS))
    it(`finds the context of a container, whatever its lines say: ${name}`, async () => {
      const pods = [CART, { ...CART, pod: 'vault-0' }];
      using logger = loggerOf(topicOf(FORGERIES.flatMap((text) => pods.map((of) => ship(text, of)))));
      await logger.index();
      const output = { kind: 'context', offset: 1, before: 50, after: 50, same: null };
      const { hits } = await logger.search({ query: '', output });
      assert.deepEqual(
        hits.map(({ offset }) => offset),
        FORGERIES.map((_, at) => 2 * at + 1),
      );
    });
});

describe('the order by time', () => {
  // The first four share a millisecond.
  const NANOS = ['000000900', '000000100', '000000500', '000000300', '001000700', '001000200'];
  const inputs = NANOS.map((nanos) => OTLP('a', { ...CART, time: `2026-09-21T14:13:20.${nanos}Z` }));

  async function pages(logger, from) {
    const offsets = [];
    for (let next = from; next !== null;) {
      const output = { kind: 'rows-by-time', limit: 1, after: next.byTime?.after ?? null };
      const { hits, cursor, isComplete } = await logger.search({ query: '', ...next, output });
      offsets.push(...hits.map(({ offset }) => offset));
      next = isComplete ? null : decodeCursor(logger.scope, cursor);
    }
    return offsets;
  }

  it('holds below a millisecond, from page to page', async () => {
    using logger = loggerOf(topicOf(inputs));
    assert.deepEqual(await pages(logger, { isBackward: false }), [1, 3, 2, 0, 5, 4]);
    await logger.index();
    assert.deepEqual(await pages(logger, { isBackward: true }), [4, 5, 0, 2, 3, 1]);
  });

  it('reads the fraction of any spelling, and only of the time that counts', () => {
    for (const [text, nanos] of [
      ['{"ts":1790000000.001002,"msg":"a"}', 2000],
      ['{"time":1790000000001002003}', 2003],
      ['I0921 14:13:20.001002 1 a.go:1] up', 2000],
      ['2026-09-21 14:13:20,001 INFO took 00:00:01.500700', 0],
    ])
      assert.equal(nanosInMs(read(text)), nanos, text);
  });
});
