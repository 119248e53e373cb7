// Runs the container of a rendered collector pod as a process of this machine. It also runs an OpenTelemetry Collector, as 0.11.0's chart renders it.
import { type ChildProcess, type StdioOptions, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { parseDocument } from 'yaml';
import { buildCollector } from '../../scripts/tools/index.ts';
import { guardChild } from '../../src/tools/local-cluster/child.ts';
import { freePorts } from '../../src/tools/local-cluster/ports.ts';
import { programFile } from './programs.ts';
import type { Release } from './releases.ts';
import type { Manifest } from './tools.ts';

export const LEADER = 'http://distributed-logger-leader.default.svc:8080';
/** As in the image. */
const NODE_OPTIONS = '--max-semi-space-size=8';

export interface Place {
  /** For the configuration, the state, and the files of the Secrets. */
  readonly directory: string;
  readonly logsDirectory?: string;
  /** Replaces the address of the leader Service. */
  readonly api?: string;
  readonly environment?: Readonly<Record<string, string>>;
  /** Its programs run in place of today's. */
  readonly release?: Release;
  /** Changes the configuration of the OpenTelemetry Collector. */
  readonly editYaml?: (yaml: string) => string;
  /** Another build of the OpenTelemetry Collector. */
  readonly program?: string;
  /** Otherwise the output goes to stderr. */
  readonly onOutput?: (text: string) => void;
}

/** Drops the processor that needs Kubernetes. It edits the YAML in place, so that the Collector reads the chart's aliases. */
function withoutKubernetes(yaml: string, stateDirectory: string, port: number): string {
  const config = parseDocument(yaml.replaceAll(/^ *- k8s_attributes\n/gm, ''));
  if (config.hasIn(['processors', 'k8s_attributes'])) config.deleteIn(['processors', 'k8s_attributes']);
  if (config.hasIn(['extensions', 'file_storage']))
    config.setIn(['extensions', 'file_storage', 'directory'], stateDirectory);
  const prometheus = ['service', 'telemetry', 'metrics', 'readers', 0, 'pull', 'exporter', 'prometheus'];
  config.setIn(prometheus, { host: '127.0.0.1', port });
  return config.toString();
}

/** The pod of the DaemonSet (`collector`) or of the Deployment (`events`) among these objects. */
export async function localPod(objects: readonly Manifest[], part: 'collector' | 'events', place: Place) {
  const { directory, logsDirectory = join(directory, 'pods'), api = LEADER, onOutput } = place;
  const [metricsPort] = await freePorts(1);
  const stateDirectory = join(directory, 'state');
  for (const path of [stateDirectory, logsDirectory]) await mkdir(path, { recursive: true });
  const local = (text: string): string =>
    text
      .replaceAll(/(?<![\w/])\/(config|secrets\/[\w-]+)\//g, `${directory}/`)
      .replaceAll('/var/log/pods', logsDirectory)
      .replaceAll(LEADER, api);

  const own = objects.filter(({ metadata }) => metadata.name === `distributed-logger-${part}`);
  const { containers } = own.find(({ spec }) => spec?.template).spec.template.spec;
  const [[file, text]] = Object.entries<string>(own.find(({ kind }) => kind === 'ConfigMap').data);
  const config = file.endsWith('.json')
    ? JSON.stringify({ ...JSON.parse(local(text)), stateDirectory, metricsPort })
    : withoutKubernetes(local(place.editYaml?.(text) ?? text), join(stateDirectory, 'node-1'), metricsPort);
  await writeFile(join(directory, file), config);

  const [{ command, args, env = [] }] = containers;
  const mainOf = (path: string): string =>
    place.release ? join(place.release.directory, path) : programFile(part);
  // Our image has a command, such as `node dist/events/main.js`.
  const [program, ...options] = command
    ? [process.execPath, ...command.slice(1, -1), mainOf(command.at(-1))]
    : [place.program ?? (await buildCollector())];
  const variables = {
    ...Object.fromEntries(env.map((one) => [one.name, one.value])),
    NODE_OPTIONS,
    NODE_NAME: 'node-1',
    POD_NAME: 'collector-x',
    ...place.environment,
  };

  let child: ChildProcess | undefined;
  return {
    configFile: join(directory, file),
    pid: (): number => child.pid,
    start(): void {
      const output = onOutput ? 'pipe' : 2;
      const stdio: StdioOptions = ['ignore', output, output];
      child = spawn(program, [...options, ...args.map(local)], { env: variables, stdio });
      for (const stream of [child.stdout, child.stderr]) stream?.setEncoding('utf8').on('data', onOutput);
      guardChild(child);
    },
    async stop(signal: NodeJS.Signals): Promise<void> {
      if (child?.kill(signal)) await once(child, 'close');
    },
    /** The samples of a metric. There are none while the collector does not respond. */
    async samples(metric: string): Promise<number[]> {
      const asking = fetch(`http://127.0.0.1:${metricsPort}/metrics`);
      const page = await asking.then((response) => response.text()).catch(() => '');
      return Array.from(page.matchAll(new RegExp(`^${metric}(?:{.*})? (\\S+)$`, 'gm')), ([, value]) =>
        Number(value),
      );
    },
  };
}

export type LocalPod = Awaited<ReturnType<typeof localPod>>;
