// The two programs of the chart's pod for Events, on this machine: the watcher, and the real Collector with the chart's configuration.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { parse } from 'yaml';
import { buildCollector } from '../../scripts/tools/index.ts';
import { guardChild } from '../../src/stack/child.ts';
import { freePorts } from '../../src/stack/ports.ts';
import { get } from './manifests.ts';
import { programFile } from './programs.ts';
import { render } from './tools.ts';

/** As in the image. */
const NODE_OPTIONS = '--max-semi-space-size=8';
const LEADER = 'http://distributed-logger-leader.default.svc:8080';

/** `api` is where the Collector sends, and `values` are those of the chart's `collector`. */
export async function eventsPod({ directory, kubeConfig, api, values = {} }) {
  const objects = await render({ values: { collector: { enabled: true, events: true, ...values } } });
  const [port, metricsPort] = await freePorts(2);
  const text = get(objects, 'ConfigMap', 'distributed-logger-events').data['config.yaml'];
  const config = parse(text.replaceAll(LEADER, api).replace(':4318', `:${port}`));
  config.service.telemetry.metrics.readers[0].pull.exporter.prometheus = {
    host: '127.0.0.1',
    port: metricsPort,
  };
  const [configFile, KUBECONFIG] = [join(directory, 'config.yaml'), join(directory, 'kubeconfig')];
  await writeFile(configFile, JSON.stringify(config));
  await writeFile(KUBECONFIG, kubeConfig);
  const { containers } = get(objects, 'Deployment', 'distributed-logger-events').spec.template.spec;
  const { command } = containers.find(({ name }) => name === 'watcher');
  const watcher = programFile('events');
  const commands = [
    [await buildCollector(), `--config=${configFile}`],
    [process.execPath, ...command.slice(1, -1), watcher, `http://127.0.0.1:${port}/v1/logs`, 'position'],
  ];
  let children: ChildProcess[] = [];
  return {
    metrics: async () => (await fetch(`http://127.0.0.1:${metricsPort}/metrics`)).text(),
    start(): void {
      children = commands.map(([program, ...args]) =>
        spawn(program, args, { env: { KUBECONFIG, NODE_OPTIONS }, stdio: ['ignore', 2, 2] }),
      );
      for (const child of children) guardChild(child);
    },
    stop: (signal: NodeJS.Signals) =>
      Promise.all(children.map((child) => child.kill(signal) && once(child, 'close'))),
  };
}
