// compose.yaml must use the same image and Consul version as the chart, and settings that the programs
// accept.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { describe, it } from 'node:test';
import { Ajv } from 'ajv';
import { parse } from 'yaml';
import { composeSchema } from '../../scripts/tools/index.ts';
import { loggerSettings, producerSettings, readConfig } from '../../src/common/config.ts';
import { checksHostNames, withListenHosts } from '../../src/logger/listeners.ts';
import { dockerfile } from '../support/dockerfile.ts';
import { chartDirectory } from '../support/tools.ts';

interface Service {
  readonly image?: string;
  readonly command?: string;
  readonly ports?: readonly string[];
  readonly network_mode?: string;
  readonly networks?: { readonly default: { readonly aliases: readonly string[] } };
  readonly environment?: Readonly<Record<string, string | number>>;
}

const compose = parse(await readFile('compose.yaml', 'utf8'), { merge: true }) as {
  readonly services: Readonly<Record<string, Service>>;
};
const loggers = Object.entries(compose.services).filter(([name]) => name.startsWith('logger-'));
const environmentOf = ({ environment = {} }: Service): Record<string, string> =>
  Object.fromEntries(Object.entries(environment).map(([name, value]) => [name, String(value)]));

describe('compose.yaml', () => {
  it('is valid under the Compose Specification’s schema', async () => {
    const schema = JSON.parse(await readFile(await composeSchema(), 'utf8')) as { $schema?: string };
    delete schema.$schema; // it is written with https, which Ajv does not recognize as draft 7
    const validate = new Ajv({ strict: false, allErrors: true, validateFormats: false }).compile(schema);
    assert.ok(validate(compose), JSON.stringify(validate.errors));
    assert.equal(validate({ ...compose, servces: {} }), false, 'the schema must notice a misspelt word');
  });

  it('runs the same version of Consul as the chart', async () => {
    const { consul } = parse(await readFile(`${chartDirectory}/values.yaml`, 'utf8')) as {
      consul: { image: { repository: string; tag: string } };
    };
    assert.equal(compose.services.consul?.image, `${consul.image.repository}:${consul.image.tag}`);
  });

  it('runs three loggers that know each other, each with addresses that work inside and outside without DNS', () => {
    assert.equal(loggers.length, 3);
    const configs = loggers.map(([, service]) => readConfig(loggerSettings, environmentOf(service)));
    const published = compose.services.network?.ports?.flatMap((ports) => {
      const [, first, last] = /^127\.0\.0\.1:(\d+)-(\d+):\1-\2$/.exec(ports) ?? assert.fail(ports);
      return Array.from({ length: Number(last) - Number(first) + 1 }, (_, index) => Number(first) + index);
    });
    assert.deepEqual(
      configs.map(({ id }) => id),
      loggers.map(([name]) => name),
    );
    for (const { apiPort, apiUrl, kafkaPort, kafkaAdvertised, peers } of configs) {
      assert.deepEqual(
        peers,
        configs.map(({ id, peerPort }) => ({ id, peer: `127.0.0.1:${peerPort}` })),
      );
      assert.equal(apiUrl, `http://127.0.0.1:${apiPort}`);
      assert.equal(kafkaAdvertised, `127.0.0.1:${kafkaPort}`);
      assert.ok(published?.includes(apiPort) && published.includes(kafkaPort));
    }
  });

  it('lets published ports reach the loggers, under their own names and not under that of a web site', () => {
    const ofImage = Object.fromEntries(
      Array.from(dockerfile.matchAll(/\b(DLOG_\w+)=(\S+)/g), ([, name, value]) => [name, value]),
    );
    const aliases = compose.services.network?.networks?.default.aliases ?? assert.fail();
    for (const [, service] of loggers) {
      const config = withListenHosts(readConfig(loggerSettings, { ...ofImage, ...environmentOf(service) }));
      assert.deepEqual([config.apiHost, config.peerHost, checksHostNames(config)], ['', '', true]);
      for (const alias of aliases)
        assert.ok(config.apiHostNames.includes(alias.replace(/\.localhost$/, '')), alias);
    }
  });

  it('runs all programs in one network, each on ports of its own', () => {
    const { producer = {} } = compose.services;
    const ports = [readConfig(producerSettings, environmentOf(producer)).port];
    for (const [, service] of loggers) {
      const { apiPort, kafkaPort, peerPort } = readConfig(loggerSettings, environmentOf(service));
      ports.push(apiPort, kafkaPort, peerPort);
    }
    assert.deepEqual(ports, [...new Set(ports)]);
    for (const service of [producer, ...loggers.map(([, logger]) => logger)])
      assert.equal(service.network_mode, 'service:network');
  });

  it('gives the producer settings that it accepts', () => {
    const { producer } = compose.services;
    assert.ok(producer);
    assert.equal(producer.command, 'dist/producer/main.js');
    readConfig(producerSettings, environmentOf(producer));
  });
});
