// For the tests of the switch from the OpenTelemetry Collector to the built-in collector.
import {
  appendFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { brotliDecompressSync, gzipSync } from 'node:zlib';

export const numbered = (name: string, from: number, to: number): string[] =>
  Array.from({ length: to - from }, (_, at) => `${name} ${from + at}`);

/** The log files below `directory`/pods, as containerd and the kubelet write them. A pod is NAMESPACE_NAME. */
export class PodFiles {
  readonly #directory: string;
  #written = 0;

  constructor(directory: string) {
    this.#directory = directory;
  }

  pathOf(pod: string): string {
    return join(this.#directory, 'pods', `${pod}_0a-1b`, 'app', '0.log');
  }

  write(pod: string, lines: readonly string[]): void {
    const time = new Date().toISOString().slice(0, -1);
    const nanos = () => String(this.#written++ % 1e6).padStart(6, '0');
    mkdirSync(dirname(this.pathOf(pod)), { recursive: true });
    appendFileSync(this.pathOf(pod), lines.map((line) => `${time}${nanos()}Z stdout F ${line}\n`).join(''));
  }

  /** Returns the new path of the file. */
  rotate(pod: string): string {
    const count = readdirSync(dirname(this.pathOf(pod))).length;
    const path = `${this.pathOf(pod)}.20260131-${120000 + count}`;
    renameSync(this.pathOf(pod), path);
    writeFileSync(this.pathOf(pod), '');
    return path;
  }

  compress(path: string): void {
    writeFileSync(`${path}.tmp`, gzipSync(readFileSync(path)));
    renameSync(`${path}.tmp`, `${path}.gz`);
    rmSync(path);
  }

  delete(pod: string): void {
    rmSync(dirname(dirname(this.pathOf(pod))), { recursive: true });
  }
}

/** Changes the OpenTelemetry Collector's configuration so that only its reader `first` reads. */
export const withoutReaderAll = (yaml: string): string =>
  yaml.replace('poll_interval: 500ms', 'poll_interval: 1h');

/** The DaemonSet and the ConfigMap that the chart of 0.11.0 rendered with `collector.enabled=true` and `collector.builtin=false`. */
export function formerCollectorObjects() {
  const packed = readFileSync(new URL('../fixtures/switch/collector.json.br', import.meta.url));
  return JSON.parse(brotliDecompressSync(packed).toString());
}

/** What test/fixtures/switch/record.ts has recorded, by path. */
export function recordedNode(): Map<string, Buffer> {
  const packed = readFileSync(new URL('../fixtures/switch/node.json.br', import.meta.url));
  const contents = Object.entries<string>(JSON.parse(brotliDecompressSync(packed).toString()));
  return new Map(contents.map(([path, text]) => [path, Buffer.from(text, 'latin1')]));
}
