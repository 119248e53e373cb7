// Pods that print prepared text at a rate that the benchmark sets. They read both from a folder of this machine, which the lab's nodes share.
import { chmodSync, mkdtempDisposableSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TextOptions, Workload } from '../../bench/pods/workload.ts';
import { Namespace } from '../../support/cluster.ts';
import { IMAGE } from '../../support/kube-stack.ts';

export const NAMESPACES = 10;
export const PODS = 30;
const TICK_MS = 200;

/** The file `rate` has the share of its text that each pod prints in a second. */
const PROGRAM = `
const { readFileSync } = require('node:fs');
const text = readFileSync(process.argv[1]);
let printed = 0;
let due = 0;
let lastMs = performance.now();
process.on('SIGTERM', () => process.exit());
setInterval(() => {
  const nowMs = performance.now();
  due += (text.length * Number(readFileSync('/text/rate', 'utf8')) * (nowMs - lastMs)) / 1000;
  lastMs = nowMs;
  const end = text.lastIndexOf(10, Math.floor(due)) + 1;
  if (end > printed) process.stdout.write(text.subarray(printed, end));
  printed = Math.max(printed, end);
}, ${TICK_MS});
`;

/** Writes a file for each pod, and returns their size in all. */
function writeText(directory: string, options: TextOptions): number {
  const texts = Array.from({ length: PODS }, () => []);
  for (const { pods } of new Workload(options, NAMESPACES, PODS).polls(options.megabytes))
    for (const { pod, lines } of pods) texts[pod.slot].push(...lines.map(({ text }) => `${text}\n`));
  let textBytes = 0;
  for (const [slot, lines] of texts.entries()) {
    const path = join(directory, `${slot}.log`);
    writeFileSync(path, lines.join(''));
    textBytes += statSync(path).size;
  }
  return textBytes;
}

const podOf = (slot: number, nodeName: string, path: string) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: `writer-${slot}`, labels: { 'app.kubernetes.io/name': `app${slot}` } },
  spec: {
    nodeName,
    restartPolicy: 'Never',
    automountServiceAccountToken: false,
    volumes: [{ name: 'text', hostPath: { path } }],
    containers: [
      {
        name: 'app',
        image: IMAGE,
        imagePullPolicy: 'IfNotPresent',
        args: ['-e', PROGRAM, `/text/${slot}.log`],
        volumeMounts: [{ name: 'text', mountPath: '/text', readOnly: true }],
      },
    ],
  },
});

export class Writers {
  readonly namespaces: readonly string[];
  readonly #directory: string;
  readonly #textBytes: number;
  #bytesPerSecond = 0;
  #changedMs = performance.now();
  #bytesBeforeChange = 0;

  private constructor(directory: string, textBytes: number, namespaces: readonly string[]) {
    this.#directory = directory;
    this.#textBytes = textBytes;
    this.namespaces = namespaces;
    this.setRate(0);
  }

  /** The pods are silent at first. */
  static async start(text: TextOptions, nodes: readonly string[], cleanup: AsyncDisposableStack) {
    const { path } = cleanup.use(mkdtempDisposableSync(join(tmpdir(), 'dlog-sizing-')));
    chmodSync(path, 0o755);
    const namespaces: Namespace[] = [];
    while (namespaces.length < NAMESPACES) namespaces.push(cleanup.use(await Namespace.create('team')));
    const names = namespaces.map(({ name }) => name);
    const writers = new Writers(path, writeText(path, text), names);
    for (const [at, namespace] of namespaces.entries()) {
      const slots = [...Array(PODS).keys()].filter((slot) => slot % NAMESPACES === at);
      await namespace.kubectl(['wait', '--for=create', 'serviceaccount/default', '--timeout=1m']);
      await namespace.apply(...slots.map((slot) => podOf(slot, nodes[slot % nodes.length], path)));
    }
    for (const namespace of namespaces)
      await namespace.kubectl(['wait', '--for=condition=Ready', 'pod', '--all', '--timeout=3m']);
    return writers;
  }

  get printedBytes(): number {
    const seconds = (performance.now() - this.#changedMs) / 1000;
    return Math.min(this.#textBytes, this.#bytesBeforeChange + seconds * this.#bytesPerSecond);
  }

  setRate(bytesPerSecond: number): void {
    this.#bytesBeforeChange = this.printedBytes;
    this.#bytesPerSecond = bytesPerSecond;
    this.#changedMs = performance.now();
    // A pod must never read half a number.
    const next = join(this.#directory, 'next-rate');
    writeFileSync(next, String(bytesPerSecond / this.#textBytes));
    renameSync(next, join(this.#directory, 'rate'));
  }
}
