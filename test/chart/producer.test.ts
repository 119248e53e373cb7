import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { producerSettings, readConfig } from '../../src/common/config.ts';
import { environment, onlyContainer, type Service, spec, type Workload } from '../support/manifests.ts';
import { type Manifest, render } from '../support/tools.ts';

const name = 'distributed-logger-producer';

const config = (objects: Manifest[]) => {
  const seen = environment(objects, onlyContainer(spec<Workload>(objects, 'Deployment', name).template), {});
  return { seen, read: readConfig(producerSettings, seen) };
};

describe('the producer in the chart', () => {
  it('gets a configuration that the program accepts, with known variables only', async () => {
    const { seen, read } = config(await render());
    const known: string[] = Object.values(producerSettings).map(({ variable }) => variable);
    assert.deepEqual(
      Object.keys(seen).filter((variable) => !known.includes(variable)),
      [],
    );
    assert.equal(read.rate, 0.2);
    assert.equal(read.message, 'Message: %d');
    assert.equal(read.producerId, '1');
  });

  it('sends to the leader Service, whatever its name', async () => {
    for (const leader of ['distributed-logger-leader', 'front']) {
      const objects = await render({ values: { leaderService: { name: leader } } });
      const service = spec<Service>(objects, 'Service', leader);
      assert.deepEqual([config(objects).read.target].flat(), [`http://${leader}:${service.ports[0]?.port}`]);
    }
  });

  it('gets every rate unchanged', async () => {
    for (const rate of [0, 0.000_01, 0.2, 100, 2.5, 1_000_000, 10_000_000]) {
      assert.equal(config(await render({ values: { producer: { rate } } })).read.rate, rate);
    }
  });

  it('lets extra variables replace the chart’s', async () => {
    const extraEnv = [
      { name: 'DLOG_RATE', value: '5' },
      { name: 'DLOG_RETRY_MAX_MS', value: '50' },
    ];
    const objects = await render({ values: { producer: { extraEnv } } });
    const { env = [] } = onlyContainer(spec<Workload>(objects, 'Deployment', name).template);
    assert.equal(env.filter((variable) => variable.name === 'DLOG_RATE').length, 1);
    assert.deepEqual([config(objects).read.rate, config(objects).read.retryMaxMs], [5, 50]);
  });

  it('has a random id unless one is set', async () => {
    assert.equal(config(await render({ values: { producer: { producerId: '' } } })).read.producerId, null);
  });

  it('listens where its probes connect', async () => {
    const objects = await render();
    const container = onlyContainer(spec<Workload>(objects, 'Deployment', name).template);
    assert.deepEqual(container.ports, [{ name: 'http', containerPort: config(objects).read.port }]);
    assert.deepEqual(container.args, ['dist/producer/main.js']);
  });

  it('runs at most once, because a second one would fence the first', async () => {
    const { replicas, strategy } = spec<Workload>(await render(), 'Deployment', name);
    assert.equal(replicas, 1);
    assert.deepEqual(strategy, { type: 'Recreate' });
  });

  it('can be left out completely', async () => {
    const objects = await render({ values: { producer: { enabled: false }, monitoring: { enabled: true } } });
    const left = objects.filter(
      (object) => object.metadata.labels?.['app.kubernetes.io/component'] === 'producer',
    );
    assert.deepEqual(left, []);
  });
});
