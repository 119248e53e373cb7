// Checks which connections the chart's rendered NetworkPolicies allow. This needs no network plugin that
// enforces them; the end-to-end tests have none.
import assert from 'node:assert/strict';
import { before, describe, it } from 'node:test';
import { onlyContainer, pods } from '../support/manifests.ts';
import { allows, type Endpoint } from '../support/network-policy.ts';
import { type Manifest, type RenderOptions, render } from '../support/tools.ts';
import { OPEN } from '../support/values.ts';

const NAMESPACE = 'logs';
const NAME = 'distributed-logger';
const CONSUL_TLS = { tls: { secretName: 'consul-tls' } };
const ACL = { tokenSecret: { name: 'token' }, acl: { managementSecret: { name: 'management' } } };

const pod = (labels: Record<string, string>, namespace = NAMESPACE, namespaceLabels = {}): Endpoint => ({
  pod: labels,
  namespace,
  namespaceLabels: { 'kubernetes.io/metadata.name': namespace, ...namespaceLabels },
});
const stranger = pod({ app: 'shop' });
const client = pod({ app: 'shop', 'distributed-logger/client': NAME });
const otherClient = pod({ 'distributed-logger/client': 'another' });
const blueClient = pod({ 'distributed-logger/client': NAME }, 'shop', { team: 'blue' });
const blueStranger = pod({ app: 'shop' }, 'shop', { team: 'blue' });
const prometheus = pod({ app: 'prometheus' }, 'monitoring');
const dns = pod({ 'k8s-app': 'kube-dns' }, 'kube-system');
const outside = (address: string): Endpoint => ({ pod: null, namespace: '', address });

async function rendered(networkPolicy: object, rest: RenderOptions['values'] = {}) {
  const values = { ...rest, networkPolicy: { enabled: true, ...networkPolicy } };
  const objects = await render({ namespace: NAMESPACE, values });
  const own = new Map(
    pods(objects).map(([, { metadata }]) => [
      metadata.labels?.['app.kubernetes.io/component'] ?? '',
      pod(metadata.labels ?? {}),
    ]),
  );
  const of = (component: string): Endpoint => {
    const found = own.get(component);
    assert.ok(found, component);
    return found;
  };
  const may = (from: Endpoint, to: Endpoint, port: number, protocol: 'TCP' | 'UDP' = 'TCP'): boolean =>
    allows(objects, NAMESPACE, { from, to, port, protocol });
  return { objects, of, may };
}

describe('the chart’s NetworkPolicies', () => {
  let may: Awaited<ReturnType<typeof rendered>>['may'];
  let of: Awaited<ReturnType<typeof rendered>>['of'];
  let objects: Manifest[];
  before(async () => {
    ({ may, of, objects } = await rendered({}, { consul: { ...CONSUL_TLS, ...ACL } }));
  });

  it('are none by default', async () => {
    const kinds = (await render()).map(({ kind }) => kind);
    assert.ok(!kinds.includes('NetworkPolicy'));
  });

  it('select every pod of the chart, in both directions', () => {
    for (const [owner, { metadata }] of pods(objects)) {
      const own = pod(metadata.labels ?? {});
      assert.equal(may(stranger, own, 1234), false, owner);
      assert.equal(may(own, stranger, 1234), false, owner);
    }
  });

  it('admit the collector to the API, in the namespace of the release or in its own', async () => {
    for (const namespace of [NAMESPACE, 'agents']) {
      const monitoringNamespace = { 'kubernetes.io/metadata.name': 'monitoring' };
      const made = await rendered({ monitoringNamespace }, { collector: { enabled: true, namespace } });
      const labels = made.of('collector').pod ?? {};
      const collector = pod({ ...labels }, namespace);
      assert.ok(made.may(collector, made.of('logger'), 8080));
      assert.ok(made.may(collector, dns, 53, 'UDP'));
      assert.ok(made.may(collector, outside('10.0.0.1'), 6443));
      assert.ok(made.may(prometheus, collector, 8888));
      assert.equal(made.may(stranger, collector, 8888), false);
      assert.equal(made.may(collector, stranger, 8080), false);
      assert.equal(made.may(collector, made.of('logger'), 9090), false);
      assert.equal(made.may(pod({ ...labels }, 'shop'), made.of('logger'), 8080), false);
    }
  });

  it('allow replication between loggers only', () => {
    for (const port of [9090, 9091]) {
      assert.ok(may(of('logger'), of('logger'), port));
      for (const from of [stranger, client, of('producer'), of('consul'), of('acl'), of('test'), prometheus])
        assert.equal(may(from, of('logger'), port), false);
    }
  });

  it('allow only the producer, the test, loggers and labelled pods of the namespace to reach the API', () => {
    for (const from of [of('producer'), of('test'), of('logger'), client])
      assert.ok(may(from, of('logger'), 8080));
    for (const from of [stranger, otherClient, blueClient, prometheus, of('consul'), outside('203.0.113.9')])
      assert.equal(may(from, of('logger'), 8080), false);
  });

  it('allow loggers and the program for ACLs to reach Consul’s API, and Consul its own servers', () => {
    for (const from of [of('logger'), of('acl')]) {
      assert.ok(may(from, of('consul'), 8501));
      assert.equal(may(from, of('consul'), 8300), false);
      assert.equal(may(from, of('consul'), 8500), false);
    }
    for (const from of [stranger, client, of('producer'), of('test'), prometheus])
      assert.equal(may(from, of('consul'), 8501), false);
    // To check a server's release before joining it again.
    assert.ok(may(of('consul'), of('consul'), 8501));
    assert.ok(may(of('consul'), of('consul'), 8300));
    assert.ok(may(of('consul'), of('consul'), 8301));
    assert.ok(may(of('consul'), of('consul'), 8301, 'UDP'));
    assert.equal(may(of('consul'), of('logger'), 8080), false);
  });

  it('allow every pod to use DNS, and only loggers the Kubernetes API', () => {
    for (const [, { metadata }] of pods(objects))
      for (const protocol of ['TCP', 'UDP'] as const)
        assert.ok(may(pod(metadata.labels ?? {}), dns, 53, protocol));
    for (const port of [443, 6443]) {
      assert.ok(may(of('logger'), outside('10.0.0.1'), port));
      for (const from of ['producer', 'consul', 'acl', 'test'])
        assert.equal(may(of(from), outside('10.0.0.1'), port), false, from);
    }
  });

  it('allow every pod to use OpenShift’s DNS, and no other pod at its port', () => {
    const openShift = { ...dns, namespaceLabels: { 'kubernetes.io/metadata.name': 'openshift-dns' } };
    for (const [, { metadata }] of pods(objects))
      for (const protocol of ['TCP', 'UDP'] as const) {
        assert.ok(may(pod(metadata.labels ?? {}), openShift, 5353, protocol));
        assert.equal(may(pod(metadata.labels ?? {}), dns, 5353, protocol), false);
      }
  });

  it('mention every port on which a container listens', () => {
    for (const [owner, template] of pods(objects)) {
      const { ports = [] } = onlyContainer(template);
      const own = pod(template.metadata.labels ?? {});
      const others = ['logger', 'producer', 'consul', 'acl', 'test'].map(of);
      // Probes come from the node, which policies do not restrict; metrics need monitoringNamespace.
      for (const { containerPort, name } of ports)
        if (!['producer', 'acl'].some((each) => owner.endsWith(each)))
          assert.ok(
            others.some((from) => may(from, own, containerPort)),
            `${owner} ${name}`,
          );
    }
  });

  it('open only the API to everybody, if requested', async () => {
    const open = await rendered({ apiForAll: true });
    for (const from of [stranger, blueStranger, outside('203.0.113.9')]) {
      assert.ok(open.may(from, open.of('logger'), 8080));
      assert.equal(open.may(from, open.of('logger'), 9090), false);
      assert.equal(open.may(from, open.of('consul'), 8501), false);
    }
    assert.ok(open.may(open.of('logger'), open.of('consul'), 8501));
  });

  it('let the clients of the API speak Kafka’s protocol too, and those outside at a port of their own', async () => {
    const nodePort = { type: 'NodePort', address: 'node.test:3109{ordinal}' };
    const inside = await rendered({}, { kafka: { enabled: true } });
    const both = await rendered({}, { kafka: { enabled: true, outside: nodePort } });
    for (const each of [inside, both]) {
      for (const from of [client, each.of('logger')]) assert.ok(each.may(from, each.of('logger'), 9092));
      for (const from of [stranger, otherClient, outside('203.0.113.9')])
        assert.equal(each.may(from, each.of('logger'), 9092), false);
    }
    assert.equal(inside.may(outside('203.0.113.9'), inside.of('logger'), 9094), false);
    assert.ok(both.may(outside('203.0.113.9'), both.of('logger'), 9094));
  });

  it('admit labelled pods of other namespaces, if these are named', async () => {
    const wide = await rendered({ clientNamespaces: { team: 'blue' } });
    assert.ok(wide.may(blueClient, wide.of('logger'), 8080));
    assert.ok(wide.may(client, wide.of('logger'), 8080));
    assert.equal(wide.may(blueStranger, wide.of('logger'), 8080), false);
  });

  it('allow Prometheus to scrape from its namespace only', async () => {
    const watched = await rendered(
      { monitoringNamespace: { 'kubernetes.io/metadata.name': 'monitoring' } },
      OPEN,
    );
    assert.ok(watched.may(prometheus, watched.of('logger'), 8080));
    assert.ok(watched.may(prometheus, watched.of('producer'), 8081));
    assert.equal(watched.may(prometheus, watched.of('logger'), 9090), false);
    assert.equal(watched.may(prometheus, watched.of('consul'), 8500), false);
    assert.equal(watched.may(stranger, watched.of('producer'), 8081), false);
    const scraped = await rendered(
      { monitoringNamespace: { 'kubernetes.io/metadata.name': 'monitoring' } },
      { monitoring: { enabled: true } },
    );
    assert.ok(scraped.may(prometheus, scraped.of('consul'), 8501));
    assert.equal(scraped.may(prometheus, scraped.of('consul'), 8300), false);
  });

  it('allow Consul’s plain port instead, if it has no TLS', async () => {
    const plain = await rendered(
      { monitoringNamespace: { 'kubernetes.io/metadata.name': 'monitoring' } },
      { ...OPEN, monitoring: { enabled: true } },
    );
    for (const from of [plain.of('logger'), prometheus]) assert.ok(plain.may(from, plain.of('consul'), 8500));
    assert.equal(plain.may(stranger, plain.of('consul'), 8500), false);
  });

  it('allow loggers to reach an external Consul at its ports, and the Kubernetes API at its addresses', async () => {
    const externalUrls = ['https://consul-a:8501', 'https://consul-b', 'http://consul-c'];
    const narrow = await rendered(
      { kubernetesApi: { cidrs: ['10.0.0.1/32'], ports: [6443] } },
      { consul: { enabled: false, externalUrls } },
    );
    for (const port of [8501, 443, 80])
      assert.ok(narrow.may(narrow.of('logger'), outside('198.51.100.7'), port));
    assert.equal(narrow.may(narrow.of('logger'), outside('198.51.100.7'), 8300), false);
    assert.ok(narrow.may(narrow.of('logger'), outside('10.0.0.1'), 6443));
    assert.equal(narrow.may(narrow.of('logger'), outside('198.51.100.7'), 6443), false);
  });

  it('allow loggers to reach the bucket at the port of its endpoint, and the agent of EKS Pod Identity', async () => {
    const url = 's3://logs/a';
    const minio = await rendered({}, { bucket: { url, endpoint: 'http://minio:9000/', secretName: 'keys' } });
    assert.ok(minio.may(minio.of('logger'), pod({ app: 'minio' }), 9000));
    assert.equal(minio.may(minio.of('logger'), outside('169.254.170.23'), 80), false);
    const ceph = await rendered({}, { bucket: { url, endpoint: 'http://rgw', secretName: 'keys' } });
    assert.ok(ceph.may(ceph.of('logger'), pod({ app: 'rgw' }), 80));
    const eks = await rendered({}, { bucket: { url } });
    for (const agent of ['169.254.170.23', 'fd00:ec2::23'])
      assert.ok(eks.may(eks.of('logger'), outside(agent), 80));
    assert.equal(eks.may(eks.of('logger'), outside('198.51.100.7'), 80), false);
  });
});
