// Records from API server watches which pod has the leader label and where the leader Service routes to, with
// the time of each change. This shows how long the cluster's own view of the leader is wrong after a fault.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { EPOCH_ANNOTATION, ROLE_LABEL } from '../../src/common/kubernetes/index.ts';
import { historyNow } from '../../src/tools/verify/index.ts';
import type { Namespace } from '../support/cluster.ts';
import { LOGGERS, NAME } from '../support/kube-stack.ts';

const AGAIN_MS = 500;

interface Labelled {
  readonly role: string;
  readonly epoch: number;
}

/** The only labelled pod if the Service routes to it alone; else null. */
interface Agreed {
  readonly atMs: number;
  readonly state: string;
  readonly leader: { readonly pod: string; readonly epoch: number } | null;
}

export class Routes implements AsyncDisposable {
  readonly #pods = new Map<string, Labelled>();
  #slice: readonly string[] = [];
  readonly #changes: Agreed[] = [];
  readonly #emptiedMs: number[] = [];
  readonly #labels: { readonly atMs: number; readonly epoch: number }[] = [];
  readonly #watches: Watch[];

  constructor(namespace: Namespace) {
    const role = `{{index .metadata.labels "${ROLE_LABEL}"}}`;
    const epoch = `{{with .metadata.annotations}}{{index . "${EPOCH_ANNOTATION}"}}{{end}}`;
    this.#watches = [
      new Watch(
        namespace,
        ['pods', `--selector=${LOGGERS}`, '--output-watch-events'],
        `{{.type}} {{with .object}}{{.metadata.name}} ${role} ${epoch}{{end}}{{"\\n"}}`,
        (line) => this.#onPod(line.split(' ')),
      ),
      new Watch(
        namespace,
        ['endpointslices', `--selector=kubernetes.io/service-name=${NAME}-leader`],
        '{{range .endpoints}}{{if .conditions.ready}}{{.targetRef.name}} {{end}}{{end}}{{"\\n"}}',
        (line) => {
          this.#slice = line.split(' ').filter((name) => name !== '');
          if (this.#slice.length === 0) this.#emptiedMs.push(historyNow());
          this.#changed();
        },
      ),
    ];
  }

  /**
   * The pod that currently is the only one with the label and the only one routed to; null if there is none.
   */
  get agreed(): string | null {
    return this.#changes.at(-1)?.leader?.pod ?? null;
  }

  /**
   * The time from `sinceMs` until the latest state began, if in that state one pod with an epoch above
   * `epoch` has the label and the Service routes to it alone. Otherwise null.
   */
  settledMs(sinceMs: number, epoch: number): number | null {
    const last = this.#changes.at(-1)?.leader;
    if (!last || last.epoch <= epoch) return null;
    let since: number | null = null;
    for (const { atMs, leader } of this.#changes.toReversed()) {
      if (leader?.pod !== last.pod || leader.epoch !== last.epoch) break;
      since = atMs;
    }
    return since === null ? null : Math.max(0, since - sinceMs);
  }

  statesSince(sinceMs: number): string[] {
    return this.#changes
      .filter(({ atMs, state }, at) => atMs >= sinceMs && state !== this.#changes[at - 1]?.state)
      .map(({ atMs, state }) => `${Math.round(atMs - sinceMs)} ms: ${state}`);
  }

  /** How often the Service has lost its last ready endpoint since then. */
  emptiedSince(sinceMs: number): number {
    return this.#emptiedMs.filter((atMs) => atMs >= sinceMs).length;
  }

  /** When a pod first had the label for an epoch above `epoch`; null if none did. */
  labelledMs(sinceMs: number, epoch: number): number | null {
    const first = this.#labels.find((label) => label.epoch > epoch && label.atMs >= sinceMs);
    return first ? first.atMs - sinceMs : null;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#watches.map((watch) => watch.stop()));
  }

  #onPod([type, name, role, epoch]: readonly string[]): void {
    if (name === undefined) return;
    if (type === 'DELETED') this.#pods.delete(name);
    else this.#pods.set(name, { role: role ?? '', epoch: Number(epoch) || 0 });
    if (role === 'leader') this.#labels.push({ atMs: historyNow(), epoch: Number(epoch) || 0 });
    this.#changed();
  }

  #changed(): void {
    const labelled = [...this.#pods].filter(([, { role }]) => role === 'leader');
    const [only] = labelled;
    const agreed = labelled.length === 1 && only && this.#slice.length === 1 && this.#slice[0] === only[0];
    const leader = agreed ? { pod: only[0], epoch: only[1].epoch } : null;
    const state = `labelled [${labelled.map(([name]) => name)}], routed [${this.#slice}]`;
    this.#changes.push({ atMs: historyNow(), state: state.replaceAll(`${NAME}-`, ''), leader });
  }
}

/** A watch that restarts whenever it ends, because the API server may be away. */
class Watch {
  readonly #args: readonly string[];
  readonly #onLine: (line: string) => void;
  #child: ChildProcess | null = null;
  #timer: NodeJS.Timeout | null = null;
  #stopped = false;

  constructor(
    namespace: Namespace,
    what: readonly string[],
    template: string,
    onLine: (line: string) => void,
  ) {
    this.#args = [
      '--namespace',
      namespace.name,
      'get',
      ...what,
      '--watch',
      '--output',
      `go-template=${template}`,
    ];
    this.#onLine = onLine;
    this.#begin();
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    if (this.#timer) clearTimeout(this.#timer);
    const child = this.#child;
    if (child === null) return;
    const closed = once(child, 'close');
    child.kill();
    await closed;
  }

  #begin(): void {
    const child = spawn('kubectl', this.#args, { stdio: ['ignore', 'pipe', 'ignore'] });
    this.#child = child;
    createInterface(child.stdout).on('line', (line) => this.#onLine(line));
    child.once('close', () => {
      this.#child = null;
      if (!this.#stopped) this.#timer = setTimeout(() => this.#begin(), AGAIN_MS);
    });
  }
}
