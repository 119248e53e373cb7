// The log files that both products read, in the layout of /var/log/pods.
import { appendFileSync, cpSync, globSync, mkdirSync, readFileSync, truncateSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type Names, namesOf } from '../../../../src/pod-logs/collector/source.ts';
import { sum } from '../../search/work.ts';
import { type Line, type TextOptions, Workload } from '../workload.ts';

export interface LogFile extends Names {
  readonly path: string;
}

const WARMUP_SHARE = 0.2;
/** The last part of a line with text. vlagent drops empty lines. */
const LINE_END = /^\S+ std(?:out|err) F [^\n]/;

function printed({ nanos, text }: Line): string {
  const second = new Date(Number(nanos / 1_000_000n)).toISOString().slice(0, 19);
  const head = `${second}.${String(nanos).slice(-9)}Z stdout F `;
  return `${head}${text.replaceAll('\n', `\n${head}`)}\n`;
}

function generate(directory: string, megabytes: number): void {
  for (const { pods } of new Workload({ megabytes, pollMs: 10_000 }).polls(megabytes))
    for (const { pod, lines } of pods) {
      const { 'k8s.pod.uid': uid, 'k8s.container.name': container } = pod.attributes;
      const path = join(directory, `${pod.namespace}_${pod.name}_${uid}`, container, '0.log');
      mkdirSync(dirname(path), { recursive: true });
      appendFileSync(path, lines.map(printed).join(''));
    }
}

function sizeOf(bytes: Buffer) {
  const lines = bytes.toString('latin1').split('\n');
  return { lines: lines.filter((line) => LINE_END.test(line)).length, megabytes: bytes.length / 1e6 };
}

const totalOf = (sizes: readonly ReturnType<typeof sizeOf>[]) => ({
  lines: sum(sizes.map(({ lines }) => lines)),
  megabytes: sum(sizes.map(({ megabytes }) => megabytes)),
});

/** Fills `directory` with generated logs, or with a copy of `logs`. At first, each file has only its part for the warm-up. */
export function writeLogs(directory: string, { megabytes, logs }: TextOptions) {
  if (logs === undefined) generate(directory, megabytes);
  else cpSync(logs, directory, { recursive: true });
  const files = globSync('*/*/*.log', { cwd: directory }).flatMap((key): LogFile[] => {
    const names = namesOf(key);
    return names === null ? [] : [{ ...names, path: join(directory, key) }];
  });
  if (files.length === 0) throw new Error(`${logs} has no file NAMESPACE_POD_UID/CONTAINER/0.log`);
  const rests = files.map(({ path }) => {
    const bytes = readFileSync(path);
    const end = bytes.lastIndexOf('\n', WARMUP_SHARE * bytes.length) + 1;
    truncateSync(path, end);
    return { path, first: sizeOf(bytes.subarray(0, end)), rest: bytes.subarray(end) };
  });
  return {
    files,
    first: totalOf(rests.map(({ first }) => first)),
    rest: totalOf(rests.map(({ rest }) => sizeOf(rest))),
    appendRest(): void {
      for (const { path, rest } of rests) appendFileSync(path, rest);
    },
  };
}
