// Pods that print numbered records. A record follows from its run and its number, so a check knows every byte that was printed.
import { randomBytes } from 'node:crypto';
import { IMAGE } from './kube-stack.ts';

type Kind = 'json' | 'text' | 'flood' | 'job';

/** A run is one start of a container. Its name begins with its kind. This function also runs in the pods. */
export function recordOf(run: string, n: number): string {
  if (run.startsWith('json')) return JSON.stringify({ level: 'info', msg: 'paid', run, n });
  const line = `INFO paid run=${run} n=${n}`;
  if (run.startsWith('flood')) return line;
  // Each burst of TEXT fills more than the 10 MiB at which the kubelet rotates a file.
  if (run.startsWith('text') && n % 3000 >= 1500 && n % 3000 < 2200) return `${line} ${'.'.repeat(15_000)}`;
  if (n % 7 !== 0) return line;
  return [
    `ERROR failed run=${run} n=${n}`,
    'java.lang.IllegalStateException: declined',
    '\tat shop.Checkout.pay(Checkout.java:41)',
    'Caused by: java.io.IOException: reset',
    '\tat shop.Bank.call(Bank.java:7)',
  ].join('\n');
}

/** Null for a line that begins no record. */
export function numberOf(line: string): { run: string; n: number } | null {
  const [, run, n] = /run(?:":"|=)([\w-]+)(?:","n":| n=)(\d+)/.exec(line) ?? [];
  return run ? { run, n: Number(n) } : null;
}

const LATER_TRACE_LINES = recordOf('job', 0).split('\n').slice(1);

/** Whether a later line of a trace follows another line than it did in the pod. Other pods' records may lie between a divided trace's parts. */
export function beginsRestOfTrace(line: string, previous = ''): boolean {
  const at = LATER_TRACE_LINES.indexOf(line);
  if (at < 0) return false;
  return at === 0 ? !previous.startsWith('ERROR') : previous !== LATER_TRACE_LINES[at - 1];
}

/** So many records, with this pause after each. */
type Phase = readonly [count: number, pauseMs: number];

const SLOW_MS = 50;
const TEXT: readonly Phase[] = [
  [2200, 0],
  [800, SLOW_MS],
];
const PHASES: Record<Kind, readonly Phase[]> = {
  json: [[Number.MAX_SAFE_INTEGER, SLOW_MS]],
  text: [...TEXT, ...TEXT],
  flood: [
    [100, SLOW_MS],
    [50_000, 0],
  ],
  job: [[30, 0]],
};

function containerOf(name: string, kind: Kind, runExpression: string) {
  const program = `
${recordOf}
const run = ${runExpression};
let n = 0;
let dueMs = performance.now();
process.on('SIGTERM', () => process.exit());
(async () => {
  for (const [count, pauseMs] of ${JSON.stringify(PHASES[kind])})
    for (let left = count; left > 0; left -= 1) {
      console.log(recordOf(run, n++));
      dueMs += pauseMs;
      const waitMs = dueMs - performance.now();
      if (waitMs > 0) await new Promise((resolve) => setTimeout(resolve, waitMs));
    }
})();
`;
  return { name, image: IMAGE, imagePullPolicy: 'IfNotPresent', args: ['-e', program] };
}

const LABELS = { app: 'writer' };

/** They print JSON without end. A DaemonSet, because its pods neither hold up a drain nor leave a lost node. */
export const WRITERS = {
  apiVersion: 'apps/v1',
  kind: 'DaemonSet',
  metadata: { name: 'writer' },
  spec: {
    selector: { matchLabels: LABELS },
    template: {
      metadata: { labels: LABELS },
      spec: { containers: [containerOf('writer', 'json', `'json-' + crypto.randomUUID().slice(0, 8)`)] },
    },
  },
};

/** A pod that ends after `count` records. It has the name of its run. */
export function printerOf(kind: Exclude<Kind, 'json'>, nodeName: string) {
  const run = `${kind}-${randomBytes(4).toString('hex')}`;
  const spec = { nodeName, restartPolicy: 'Never', containers: [containerOf(kind, kind, `'${run}'`)] };
  return {
    run,
    count: PHASES[kind].reduce((sum, [count]) => sum + count, 0),
    pod: { apiVersion: 'v1', kind: 'Pod', metadata: { name: run }, spec },
  };
}
