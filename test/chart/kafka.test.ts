// Tests how the chart exposes the loggers to Kafka's clients, which first connect to any logger, and then to
// the address that each logger advertises.
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { loggerSettings, readConfig } from '../../src/common/config.ts';
import { parseHostPort } from '../../src/common/lib/addresses.ts';
import { environment, get, onlyContainer, type Service, spec, type Workload } from '../support/manifests.ts';
import { type Manifest, type RenderOptions, render } from '../support/tools.ts';

const NAME = 'distributed-logger';

const renderKafka = (kafka: object, values: RenderOptions['values'] = {}): Promise<Manifest[]> =>
  render({ namespace: 'logs', values: { ...values, kafka: { enabled: true, ...kafka } } });

function configOf(objects: Manifest[], podIp = '10.244.1.7') {
  const container = onlyContainer(spec<Workload>(objects, 'StatefulSet', NAME).template);
  const fields = {
    'metadata.name': `${NAME}-1`,
    'metadata.namespace': 'logs',
    'status.podIP': podIp,
  };
  const config = readConfig(loggerSettings, environment(objects, container, fields));
  return { config, ports: new Map(container.ports?.map((port) => [port.name, port.containerPort])) };
}

/** The external port or node port of each logger, by the name of its pod. */
const outsidePorts = (objects: Manifest[], port: 'port' | 'nodePort'): Record<string, number> =>
  Object.fromEntries(
    objects
      .filter(({ metadata }) => metadata.labels?.['distributed-logger/service'] === 'kafka')
      .map(({ spec: made }) => {
        const { selector, ports } = made as unknown as Service & { ports: Record<string, number>[] };
        return [selector['statefulset.kubernetes.io/pod-name'] ?? '', ports[0]?.[port] ?? 0];
      }),
  );

describe('Kafka’s clients in the chart', () => {
  it('are not served by default', async () => {
    const objects = await render();
    assert.doesNotMatch(JSON.stringify(objects), /kafka/i);
  });

  it('find a ready logger by the Service of all, and each logger by its own address', async () => {
    const objects = await renderKafka({ topic: 'audit.log' });
    const { config, ports } = configOf(objects);
    assert.equal(config.kafkaTopic, 'audit.log');
    assert.equal(config.kafkaPort, ports.get('kafka'));
    assert.equal(config.kafkaOutsidePort, 0);
    assert.equal(spec<Service>(objects, 'Service', NAME).publishNotReadyAddresses, undefined);
    for (const name of [NAME, `${NAME}-headless`]) {
      const port = spec<Service>(objects, 'Service', name).ports.find(({ name }) => name === 'kafka');
      assert.deepEqual([port?.port, port?.targetPort], [config.kafkaPort, 'kafka']);
    }
    for (const podIp of ['10.244.1.7', 'fd00:10:244::7']) {
      const { kafkaAdvertised } = configOf(objects, podIp).config;
      assert.deepEqual(parseHostPort(kafkaAdvertised), { host: podIp, port: config.kafkaPort });
    }
  });

  it('get names that the certificate has with TLS', async () => {
    const { config } = configOf(await renderKafka({}, { api: { tls: { secretName: 'tls' } } }));
    assert.equal(config.kafkaAdvertised, `${NAME}-1.${NAME}-headless.logs.svc:9092`);
    assert.equal(new URL(config.apiUrl ?? '').hostname, parseHostPort(config.kafkaAdvertised)?.host);
  });

  it('reach each logger from outside by a node port of its own', async () => {
    const outside = { type: 'NodePort', address: 'node.test:3109{ordinal}' };
    const objects = await renderKafka({ outside });
    const { config, ports } = configOf(objects);
    assert.equal(config.kafkaOutsidePort, ports.get('kafka-outside'));
    assert.equal(config.kafkaOutsideAdvertised, outside.address);
    assert.deepEqual(outsidePorts(objects, 'nodePort'), {
      [`${NAME}-0`]: 31090,
      [`${NAME}-1`]: 31091,
      [`${NAME}-2`]: 31092,
    });
  });

  it('reach each logger from outside by a load balancer of its own, also those that may still come', async () => {
    const outside = {
      type: 'LoadBalancer',
      address: 'logs-{ordinal}.test:9000',
      annotations: { 'external-dns.alpha.kubernetes.io/hostname': 'logs-{ordinal}.test' },
    };
    const objects = await renderKafka({ outside }, { logger: { replicas: null, maxReplicas: 4 } });
    const pods = [0, 1, 2, 3].map((index) => `${NAME}-${index}`);
    assert.deepEqual(outsidePorts(objects, 'port'), Object.fromEntries(pods.map((pod) => [pod, 9000])));
    const last = get(objects, 'Service', `${NAME}-kafka-3`);
    assert.deepEqual(last.metadata.annotations, {
      'external-dns.alpha.kubernetes.io/hostname': 'logs-3.test',
    });
    assert.equal((last.spec as unknown as Service).publishNotReadyAddresses, true);
  });

  for (const [what, outside, complaint] of [
    ['no address', { type: 'LoadBalancer' }, /must be host:port for every logger/],
    ['one address for all', { type: 'LoadBalancer', address: 'logs.test:9094' }, /must contain \{ordinal\}:/],
    ['one node port for all', { type: 'NodePort', address: 'n-{ordinal}.test:31090' }, /in its port/],
    ['a port that does not exist', { type: 'NodePort', address: 'n.test:9909{ordinal}' }, /for logger 0/],
  ] as const)
    it(`are refused ${what} outside`, async () => {
      await assert.rejects(renderKafka({ outside }), complaint);
    });

  it('are not served outside alone', async () => {
    const outside = { type: 'NodePort', address: 'node.test:3109{ordinal}' };
    await assert.rejects(renderKafka({ enabled: false, outside }), /kafka\.outside needs kafka\.enabled/);
  });
});
