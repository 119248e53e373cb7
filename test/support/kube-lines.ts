// A pod on each node prints numbered lines, and the real collector ships them. The check reads their topic from where it last stopped.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually, Namespace } from './cluster.ts';
import { RECOVERY_MS, type Stack } from './kube-stack.ts';
import { numberOf, printerOf, recordOf, WRITERS } from './printers.ts';

const PAGE_RECORDS = 5000;
const JOBS = 5;
/** From the end of a Job to the deletion of its pod. */
const JOB_STAYS_MS = 3000;

/** The numbers that have arrived. */
export class Arrivals {
  /** The lowest number that is missing, and not written off. */
  next = 0;
  #highest = -1;
  #printed = -1;
  readonly #early = new Set<number>();
  readonly #writtenOff = new Set<number>();

  add(number: number): 'inOrder' | 'misordered' | 'repeated' | 'writtenOff' {
    if (this.#writtenOff.delete(number)) return 'writtenOff';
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

  /** Stops waiting for the missing numbers. */
  writeOff(): void {
    this.#highest = Math.max(this.#highest, this.#printed);
    for (; this.next <= this.#highest; this.next += 1)
      if (!this.#early.delete(this.next)) this.#writtenOff.add(this.next);
  }
}

export interface LineCounts {
  inOrder: number;
  misordered: number;
  repeated: number;
  lost: number;
  /** Records that differ from what was printed. */
  changed: number;
}

/** The number of the last record of each run. */
export type Printed = ReadonlyMap<string, number>;

const NO_LINES: LineCounts = { inOrder: 0, misordered: 0, repeated: 0, lost: 0, changed: 0 };

const startsWithLines = (text: string, lines: string): boolean => `${text}\n`.startsWith(`${lines}\n`);

/** Whether `record` is the first lines of `printed`. The others are then added to `rests`. */
function begins(printed: string, record: string, rests: string[]): boolean {
  if (!startsWithLines(printed, record)) return false;
  if (printed !== record) rests.push(printed.slice(record.length + 1));
  return true;
}

/** Whether `record` begins one of `rests`, which then gets shorter. */
function continues(rests: string[], record: string): boolean {
  const at = rests.findIndex((rest) => startsWithLines(rest, record));
  return at >= 0 && begins(rests.splice(at, 1)[0], record, rests);
}

/** Compares the records of a topic or a view, in their order there, with what was printed. */
export class Tally {
  readonly #runs = new Map<string, Arrivals>();
  /** What is missing of divided traces. A collector that is behind stops waiting for a trace's end, and stores that apart. */
  readonly #rests: string[] = [];
  readonly #writtenOffRests: string[] = [];
  /** Not awaited, since they may have overtaken their first lines. */
  #misorderedRests: string[] = [];
  #counts = { ...NO_LINES };

  /** Ignores a record that no pod has printed, such as an Event. */
  add(record: string): void {
    const { run, n } = numberOf(record) ?? {};
    if (run === undefined) {
      this.#addRest(record);
      return;
    }
    const arrival = this.#runOf(run).add(n);
    if (arrival === 'writtenOff') {
      console.log(`record ${n} of ${run} has arrived after it counted as lost`);
      if (!begins(recordOf(run, n), record, this.#writtenOffRests)) this.#counts.changed += 1;
      return;
    }
    const rests = arrival === 'inOrder' ? this.#rests : this.#misorderedRests;
    const isChanged = arrival !== 'repeated' && !begins(recordOf(run, n), record, rests);
    const verdict = isChanged ? 'changed' : arrival;
    this.#counts[verdict] += 1;
    if (verdict !== 'inOrder' && this.#counts[verdict] === 1)
      console.log(`record ${n} of ${run} is ${verdict}`);
  }

  #addRest(record: string): void {
    const known = [this.#rests, this.#misorderedRests, this.#writtenOffRests];
    if (known.some((rests) => continues(rests, record))) return;
    if (`${recordOf('job', 0)}\n`.includes(`\n${record}\n`)) this.#counts.repeated += 1;
  }

  expect(printed: Printed): void {
    for (const [run, last] of printed) this.#runOf(run).expect(last);
  }

  get missing(): number {
    return this.#runs.values().reduce((sum, run) => sum + run.missing, this.#rests.length);
  }

  /** The arrivals since the last call. What is missing now counts as lost, in this call only. */
  take(): LineCounts {
    const counts = { ...this.#counts, lost: this.missing };
    this.#counts = { ...NO_LINES };
    for (const run of this.#runs.values()) run.writeOff();
    this.#writtenOffRests.push(...this.#rests.splice(0));
    this.#misorderedRests = [];
    return counts;
  }

  #runOf(run: string): Arrivals {
    if (!this.#runs.has(run)) this.#runs.set(run, new Arrivals());
    return this.#runs.get(run) as Arrivals;
  }
}

export function assertAsPrinted(counts: LineCounts, where = 'the log'): void {
  const allowed = { ...NO_LINES, inOrder: counts.inOrder };
  assert.deepEqual(counts, allowed, `pods' lines in ${where}: ${JSON.stringify(counts)}`);
}

export class Lines {
  readonly #stack: Stack;
  readonly #namespace: Namespace;
  /** The topic whose name those of the namespaces begin with. */
  readonly #parent: string;
  readonly #tally = new Tally();
  readonly #printed = new Map<string, number>();
  #offset = 0;

  private constructor(stack: Stack, namespace: Namespace, parent: string) {
    this.#parent = parent;
    this.#stack = stack;
    this.#namespace = namespace;
  }

  static async start(stack: Stack, cleanup: AsyncDisposableStack, parent = 'pods'): Promise<Lines> {
    const namespace = cleanup.use(await Namespace.create('lines'));
    await namespace.apply(WRITERS);
    await namespace.kubectl(['rollout', 'status', 'daemonset/writer', '--timeout=3m']);
    return new Lines(stack, namespace, parent);
  }

  /** The same lines, for a check from the first one on. */
  fromStart(): Lines {
    return new Lines(this.#stack, this.#namespace, this.#parent);
  }

  /**
   * Waits for every line that is printed by now, and counts the arrivals since the last check. A line that stays away is lost. Reads at
   * this logger, or else at the leader.
   */
  async check(logger?: string): Promise<LineCounts> {
    this.#tally.expect(await this.printed());
    await eventually('every line is stored', RECOVERY_MS, async () => {
      await this.#read(logger ?? (await this.#leader()));
      return this.#tally.missing === 0 || undefined;
    }).catch(console.log);
    return this.#tally.take();
  }

  /** That of all printing pods. */
  get namespace(): Namespace {
    return this.#namespace;
  }

  /** What the pods have printed by now. */
  printed(): Promise<Printed> {
    return eventually('the writers have printed', RECOVERY_MS, async () => {
      const lines = await this.#namespace.kubectl(['logs', '--selector=app=writer', '--tail=1']);
      for (const line of lines.trim().split('\n')) {
        const { run, n } = numberOf(line) ?? assert.fail(`a writer printed "${line}"`);
        this.#printed.set(run, n);
      }
      return new Map(this.#printed);
    });
  }

  /** On one node, a pod prints lines and traces through two rotations, beside a flood and short Jobs. Resolves when all have ended. */
  async printHeavily(node: string, jobs = JOBS): Promise<void> {
    const runJobs = async () => {
      for (let job = 0; job < jobs; job += 1) await this.runJob(node);
    };
    await Promise.all([
      this.#print(printerOf('text', node)),
      this.#print(printerOf('flood', node)),
      runJobs(),
    ]);
  }

  /** A pod prints a few lines, and is deleted soon after its end. */
  async runJob(node: string): Promise<void> {
    const pod = await this.#print(printerOf('job', node));
    await sleep(JOB_STAYS_MS);
    await this.#namespace.kubectl(['delete', 'pod', pod, '--wait=false']);
  }

  async #print({ run, count, pod }: ReturnType<typeof printerOf>): Promise<string> {
    await this.#namespace.apply(pod);
    const wait = ['wait', `pod/${run}`, '--for=jsonpath={.status.phase}=Succeeded', '--timeout=5m'];
    await this.#namespace.kubectl(wait);
    this.#printed.set(run, count - 1);
    return run;
  }

  async #leader(): Promise<string> {
    const leader = (await this.#stack.loggers()).find(({ role }) => role === 'leader');
    assert.ok(leader, 'no pod carries the leader label');
    return leader.name;
  }

  async #read(logger: string): Promise<void> {
    for (let isFull = true; isFull;) {
      const path = `/api/v1/topics/${this.#parent}.${this.#namespace.name}/log?offset=${this.#offset}&limit=${PAGE_RECORDS}`;
      const rows = (await this.#stack.ask(logger, path)).split('\n').filter(Boolean);
      for (const row of rows) {
        const { offset, value } = JSON.parse(row);
        this.#offset = offset + 1;
        this.#tally.add(value);
      }
      isFull = rows.length === PAGE_RECORDS;
    }
  }
}
