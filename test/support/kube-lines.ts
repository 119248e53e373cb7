// A pod on each node prints numbered lines, and the real collector ships them. The check reads their topic from where it last stopped.
import assert from 'node:assert/strict';
import { eventually, Namespace } from './cluster.ts';
import { IMAGE, RECOVERY_MS, type Stack } from './kube-stack.ts';

const LINES_PER_SECOND = 20;
const PAGE_RECORDS = 5000;
const LABELS = { app: 'writer' };
const NUMBERED = /"run":"(\w+)","n":(\d+)/;

/** Each start of the container is a run with its own numbers. */
const WRITER = `
const run = crypto.randomUUID().slice(0, 8);
let n = 0;
process.on('SIGTERM', () => process.exit());
setInterval(() => console.log(JSON.stringify({ level: 'info', msg: 'paid', run, n: n++ })), ${1000 / LINES_PER_SECOND});
`;

/** A DaemonSet, because its pods neither hold up a drain nor leave a lost node. */
const WRITERS = {
  apiVersion: 'apps/v1',
  kind: 'DaemonSet',
  metadata: { name: 'writer' },
  spec: {
    selector: { matchLabels: LABELS },
    template: {
      metadata: { labels: LABELS },
      spec: {
        containers: [{ name: 'writer', image: IMAGE, imagePullPolicy: 'IfNotPresent', args: ['-e', WRITER] }],
      },
    },
  },
};

/** The numbers that have arrived. The collector may repeat lines, and reorder them when a file is rotated. */
export class Arrivals {
  /** The lowest number that is missing. */
  next = 0;
  #highest = -1;
  #printed = -1;
  readonly #early = new Set<number>();

  add(number: number): 'inOrder' | 'misordered' | 'repeated' {
    if (number < this.next || this.#early.has(number)) return 'repeated';
    const isLate = number < this.#highest;
    this.#highest = Math.max(this.#highest, number);
    this.#early.add(number);
    while (this.#early.delete(this.next)) this.next += 1;
    return isLate ? 'misordered' : 'inOrder';
  }

  /** Notes that the pod has printed all numbers up to this one. */
  expect(number: number): void {
    this.#printed = number;
  }

  /** How many numbers are missing up to the highest that has arrived or is expected. */
  get missing(): number {
    return Math.max(this.#highest, this.#printed) + 1 - this.next - this.#early.size;
  }

  /** Whether a later number has arrived before `next`. */
  get hasGap(): boolean {
    return this.#early.size > 0;
  }
}

export interface LineCounts {
  inOrder: number;
  misordered: number;
  repeated: number;
  lost: number;
}

export class Lines {
  readonly #stack: Stack;
  readonly #namespace: Namespace;
  readonly #runs = new Map<string, Arrivals>();
  #offset = 0;

  private constructor(stack: Stack, namespace: Namespace) {
    this.#stack = stack;
    this.#namespace = namespace;
  }

  static async start(stack: Stack, cleanup: AsyncDisposableStack): Promise<Lines> {
    const namespace = cleanup.use(await Namespace.create('lines'));
    await namespace.apply(WRITERS);
    await namespace.kubectl(['rollout', 'status', 'daemonset/writer', '--timeout=3m']);
    return new Lines(stack, namespace);
  }

  /** The same lines, for a check from the first one on. */
  fromStart(): Lines {
    return new Lines(this.#stack, this.#namespace);
  }

  /**
   * Waits for every line that is printed by now, and counts the arrivals since the last check. A line that stays away is lost. Reads at
   * this logger, or else at the leader.
   */
  async check(logger?: string): Promise<LineCounts> {
    await eventually('the writers have printed', RECOVERY_MS, () => this.#expectPrinted());
    const counts = { inOrder: 0, misordered: 0, repeated: 0, lost: 0 };
    const missing = () => this.#runs.values().reduce((sum, run) => sum + run.missing, 0);
    await eventually('every line is stored', RECOVERY_MS, async () => {
      await this.#read(logger ?? (await this.#leader()), counts);
      return missing() === 0 || undefined;
    }).catch(console.log);
    return { ...counts, lost: missing() };
  }

  async #expectPrinted(): Promise<true> {
    const printed = await this.#namespace.kubectl(['logs', '--selector=app=writer', '--tail=1']);
    for (const line of printed.trim().split('\n')) {
      const [, run, number] = NUMBERED.exec(line) ?? assert.fail(`a writer printed "${line}"`);
      this.#runOf(run).expect(Number(number));
    }
    return true;
  }

  async #leader(): Promise<string> {
    const leader = (await this.#stack.loggers()).find(({ role }) => role === 'leader');
    assert.ok(leader, 'no pod carries the leader label');
    return leader.name;
  }

  async #read(logger: string, counts: LineCounts): Promise<void> {
    for (let isFull = true; isFull; ) {
      const path = `/api/v1/topics/pods.${this.#namespace.name}/log?offset=${this.#offset}&limit=${PAGE_RECORDS}`;
      const rows = (await this.#stack.ask(logger, path)).split('\n').filter(Boolean);
      for (const row of rows) {
        const { offset, value } = JSON.parse(row);
        this.#offset = offset + 1;
        // The topic also has the pods' Events.
        const [, run, number] = NUMBERED.exec(value) ?? [];
        if (run) counts[this.#runOf(run).add(Number(number))] += 1;
      }
      isFull = rows.length === PAGE_RECORDS;
    }
  }

  #runOf(run: string): Arrivals {
    if (!this.#runs.has(run)) this.#runs.set(run, new Arrivals());
    return this.#runs.get(run) as Arrivals;
  }
}
