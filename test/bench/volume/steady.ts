// Four collectors that send 10 GB a day, as through the Service: to the loggers that are ready.
import { setTimeout as sleep } from 'node:timers/promises';
import { deliver } from '../../support/full-volume.ts';
import { requestOf } from '../pods/requests.ts';
import { POLL_MS, Workload } from '../pods/workload.ts';

export class SteadyLines implements AsyncDisposable {
  /** The reasons of the attempts that had to be repeated. */
  readonly failures: string[] = [];
  readonly startMs: number;
  acknowledged = 0;
  /** The caller takes a logger out before it stops it. */
  apis: readonly string[];
  readonly #sending: Promise<void>;
  #isOver = false;

  /** `rate` is a multiple of 10 GB a day. */
  constructor(apis: readonly string[], logs?: string, rate = 1) {
    const workload = new Workload({ megabytes: 10_000 * rate, days: 1, pollMs: POLL_MS, logs });
    workload.nowMs = 1000 * Math.floor(Date.now() / 1000);
    this.startMs = workload.nowMs;
    this.apis = apis;
    this.#sending = this.#send(workload);
  }

  async #send(workload: Workload): Promise<void> {
    const lastOf = new Map<number, Promise<void>>();
    for (const poll of workload.polls(Number.POSITIVE_INFINITY)) {
      const { node } = poll.pods[0].pod;
      await Promise.all([lastOf.get(node), sleep(Math.max(0, poll.atMs - Date.now()))]);
      if (this.#isOver) break;
      const delivered = deliver(this.apis, requestOf(poll), `node-${node}`).then((failures) => {
        this.failures.push(...failures);
        for (const { lines } of poll.pods) this.acknowledged += lines.length;
      });
      lastOf.set(node, delivered);
    }
    await Promise.all(lastOf.values());
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isOver = true;
    await this.#sending;
  }
}
