// Pods that print prepared text at a rate that the benchmark sets. They read both from a folder of this machine, which the lab's nodes share.
import { chmodSync, mkdtempDisposableSync, renameSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TextOptions, Workload } from '../../bench/pods/workload.ts';
import { Namespace } from '../../support/cluster.ts';
import { IMAGE, type Stack } from '../../support/kube-stack.ts';

export const NAMESPACES = 10;
export const PODS = 30;
const TICK_MS = 200;

/** The file `rate` has the share of its text that each pod prints in a second. At the end of its text, a pod starts again. */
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
  for (; due >= text.length; due -= text.length) {
    process.stdout.write(text.subarray(printed));
    printed = 0;
  }
  const end = text.lastIndexOf(10, Math.floor(due)) + 1;
  if (end > printed) process.stdout.write(text.subarray(printed, end));
  printed = Math.max(printed, end);
}, ${TICK_MS});
`;

/** Divides the text of `PODS` programs between the files of `pods` pods, and returns its size. */
function writeText(directory: string, options: TextOptions, pods: number) {
  const texts = Array.from({ length: pods }, () => []);
  const workload = new Workload(options, NAMESPACES, PODS);
  for (const poll of workload.polls(options.megabytes))
    for (const { pod, lines } of poll.pods)
      texts[pod.slot % pods].push(...lines.map(({ text }) => `${text}\n`));
  const size = { bytes: 0, lines: 0 };
  for (const [slot, lines] of texts.entries()) {
    const text = lines.join('');
    writeFileSync(join(directory, `${slot}.log`), text);
    size.bytes += Buffer.byteLength(text);
    size.lines += text.split('\n').length - 1;
  }
  return size;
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
  readonly bytesPerLine: number;
  readonly #directory: string;
  readonly #textBytes: number;
  #bytesPerSecond = 0;
  #changedMs = performance.now();
  #bytesBeforeChange = 0;

  private constructor(directory: string, size: ReturnType<typeof writeText>, namespaces: readonly string[]) {
    this.#directory = directory;
    this.#textBytes = size.bytes;
    this.bytesPerLine = size.bytes / size.lines;
    this.namespaces = namespaces;
    this.setRate(0);
  }

  /** The pods are silent at first. */
  static async start(
    text: TextOptions,
    nodes: readonly string[],
    cleanup: AsyncDisposableStack,
    pods = PODS,
  ) {
    const { path } = cleanup.use(mkdtempDisposableSync(join(tmpdir(), 'dlog-sizing-')));
    chmodSync(path, 0o755);
    const namespaces: Namespace[] = [];
    while (namespaces.length < Math.min(pods, NAMESPACES))
      namespaces.push(cleanup.use(await Namespace.create('team')));
    const names = namespaces.map(({ name }) => name);
    const writers = new Writers(path, writeText(path, text, pods), names);
    for (const [at, namespace] of namespaces.entries()) {
      const slots = [...Array(pods).keys()].filter((slot) => slot % NAMESPACES === at);
      await namespace.kubectl(['wait', '--for=create', 'serviceaccount/default', '--timeout=1m']);
      await namespace.apply(...slots.map((slot) => podOf(slot, nodes[slot % nodes.length], path)));
    }
    for (const namespace of namespaces)
      await namespace.kubectl(['wait', '--for=condition=Ready', 'pod', '--all', '--timeout=3m']);
    return writers;
  }

  get printedBytes(): number {
    const seconds = (performance.now() - this.#changedMs) / 1000;
    return this.#bytesBeforeChange + seconds * this.#bytesPerSecond;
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

/** The writers' topics, as the leader reports them. */
export async function topicsOf(stack: Stack, leader: string, { namespaces }: Writers) {
  const names = namespaces.map((namespace) => `pods.${namespace}`);
  const { topics } = JSON.parse(await stack.ask(leader, '/api/v1/topics?usage=true'));
  return topics.filter((topic) => names.includes(topic.name));
}
