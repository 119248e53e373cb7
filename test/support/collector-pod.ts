// Runs the containers of a rendered collector pod as processes of this machine. COLLECTOR=opentelemetry makes the tests choose that collector.
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { parseDocument } from 'yaml';
import { buildCollector } from '../../scripts/tools/index.ts';
import { guardChild } from '../../src/stack/child.ts';
import { freePorts } from '../../src/stack/ports.ts';
import { programFile } from './programs.ts';
import type { Manifest } from './tools.ts';

const { COLLECTOR = 'builtin' } = process.env;
assert.match(COLLECTOR, /^(builtin|opentelemetry)$/);
export const IS_BUILTIN = COLLECTOR === 'builtin';
/** Options for a test of a mechanism or a value that only one of the collectors has. */
export const ONLY_BUILTIN = { skip: !IS_BUILTIN && 'only for the built-in collector' };
export const ONLY_OPENTELEMETRY = { skip: IS_BUILTIN && 'only for the OpenTelemetry Collector' };

export const LEADER = 'http://distributed-logger-leader.default.svc:8080';
/** As in the image. */
const NODE_OPTIONS = '--max-semi-space-size=8';
/** The ports on which the containers of a pod reach each other. */
const POD_PORT = /(?<=^|127\.0\.0\.1:)431[89]\b/g;

export interface Place {
  /** For the configuration, the state, and the files of the Secrets. */
  readonly directory: string;
  readonly logsDirectory?: string;
  /** Replaces the address of the leader Service. */
  readonly api?: string;
  readonly environment?: Readonly<Record<string, string>>;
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
  const [metricsPort, podPort] = await freePorts(2);
  const stateDirectory = join(directory, 'state');
  for (const path of [stateDirectory, logsDirectory]) await mkdir(path, { recursive: true });
  const local = (text: string): string =>
    text
      .replaceAll(POD_PORT, String(podPort))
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

  const commands = new Map<string, { words: string[]; env: Record<string, string> }>();
  for (const { name, command, args, env = [] } of containers) {
    // Our image has a command, such as `node dist/events/main.js`.
    const program = command
      ? [process.execPath, ...command.slice(1, -1), programFile(command.at(-1).split('/')[1])]
      : [place.program ?? (await buildCollector())];
    const variables = Object.fromEntries(env.map((one) => [one.name, one.value]));
    commands.set(name, {
      words: [...program, ...args.map(local)],
      env: { ...variables, NODE_OPTIONS, NODE_NAME: 'node-1', POD_NAME: 'collector-x', ...place.environment },
    });
  }

  const children = new Map<string, ChildProcess>();
  const all = [...commands.keys()];
  return {
    configFile: join(directory, file),
    commands,
    pid: (): number => children.get('collector').pid,
    start(names = all): void {
      for (const name of names) {
        const { words, env } = commands.get(name);
        const output = onOutput ? 'pipe' : 2;
        const child = spawn(words[0], words.slice(1), { env, stdio: ['ignore', output, output] });
        for (const stream of [child.stdout, child.stderr]) stream?.setEncoding('utf8').on('data', onOutput);
        guardChild(child);
        children.set(name, child);
      }
    },
    async stop(signal: NodeJS.Signals, names = all): Promise<void> {
      const running = names.map((name) => children.get(name));
      await Promise.all(running.map((child) => child?.kill(signal) && once(child, 'close')));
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
