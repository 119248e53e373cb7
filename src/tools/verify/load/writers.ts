// The writers of a workload: exactly-once producers, and appenders without producer id.
//
// An exactly-once producer under load. Each send has a deadline, and its outcome is recorded as the producer reports
// it: refused if it expired in the queue, unknown if it was in flight. In the latter case the producer fences the
// batches in flight before it continues, so they are stored in their place or never.

import { ClientError, endsProducerEpoch, Producer } from '../../../client/index.ts';
import { deadlineSignal } from '../../../common/lib/deadline.ts';
import { Pace } from '../../load/index.ts';
import { historyNow } from '../history.ts';
import { appendOnce, Targets } from './calls.ts';
import { type Recorder, SentValues } from './recorder.ts';
import type { Workload } from './types.ts';

/** Limit of sends in flight: enough for batches to form, few enough that they do not pile up in an outage. */
const MAX_UNSETTLED = 64;
/** One in this many sends has several records, which must stay together. */
const BATCH_EVERY = 8;
const BATCH_RECORDS = 3;
const CLOSE_MS = 1000;

export async function produce(workload: Workload, process: string, ending: AbortSignal): Promise<void> {
  const { options, recorder } = workload;
  const producing = new Producing(workload, process);
  recorder.begins(process, historyNow());
  try {
    for await (const _ of dueCalls(options.rate, ending)) await producing.send(ending);
    recorder.ends(process, historyNow());
  } finally {
    await producing.end();
  }
}

/** Yields for each call that is due, until `ending` aborts. */
async function* dueCalls(rate: number, ending: AbortSignal): AsyncGenerator<void> {
  const pace = new Pace(rate);
  while (!ending.aborted) {
    const due = await pace.due(ending).catch(() => 0); // it only rejects when `ending` aborts
    for (let left = due; left > 0 && !ending.aborted; left -= 1) yield;
  }
}

class Producing {
  readonly #process: string;
  readonly #timeoutMs: number;
  readonly #recorder: Recorder;
  readonly #producer: Producer;
  readonly #values: SentValues;
  readonly #unsettled = new Set<Promise<void>>();
  #calls = 0;
  #disagrees = false;
  #failure: unknown = null;

  constructor({ options, access, recorder }: Workload, process: string) {
    this.#process = process;
    this.#timeoutMs = options.callTimeoutMs;
    this.#recorder = recorder;
    const { targets: target, topic, partition = 0 } = options;
    this.#producer = new Producer({ target, partition, ...(topic !== undefined && { topic }), ...access });
    this.#values = new SentValues(process, recorder);
  }

  /** Resolves when the next send may start. Rejects if a send failed in a way that a history cannot express. */
  async send(ending: AbortSignal): Promise<void> {
    while (this.#unsettled.size >= MAX_UNSETTLED) await Promise.race(this.#unsettled);
    if (this.#failure !== null) throw this.#failure;
    if (this.#disagrees && !(await this.#resumed(ending))) return;
    const call = this.#calls++;
    const values = this.#values.take(call % BATCH_EVERY === BATCH_EVERY - 1 ? BATCH_RECORDS : 1);
    const settled = this.#send(call, values)
      .catch((error: unknown) => {
        this.#failure ??= error;
      })
      .finally(() => this.#unsettled.delete(settled));
    this.#unsettled.add(settled);
  }

  /** Waits for the sends in flight, which have deadlines, and closes the producer. */
  async end(): Promise<void> {
    await Promise.all(this.#unsettled);
    await this.#producer.close({ signal: deadlineSignal(CLOSE_MS) });
    if (this.#failure !== null) throw this.#failure;
  }

  async #send(call: number, values: readonly string[]): Promise<void> {
    const producer = String(this.#producer.id);
    const start = historyNow();
    const about = { process: this.#process, call, start, values, producer };
    try {
      const { offset, count, epoch, attempts } = await this.#producer.send(values, {
        signal: deadlineSignal(this.#timeoutMs),
      });
      this.#recorder.append({ ...about, end: historyNow(), outcome: 'ok', offset, count, epoch, attempts });
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      const { outcome, code } = error;
      if (endsProducerEpoch(code)) this.#disagrees = true;
      this.#recorder.append({
        ...about,
        end: historyNow(),
        outcome: outcome === 'refused' ? 'refused' : 'unknown',
        code,
      });
    }
  }

  async #resumed(ending: AbortSignal): Promise<boolean> {
    try {
      await this.#producer.resume({
        signal: AbortSignal.any([ending, deadlineSignal(this.#timeoutMs)]),
      });
      this.#disagrees = false;
      return true;
    } catch (error) {
      if (error instanceof ClientError) return false; // tried again before the next send
      throw error;
    }
  }
}

// An appender without producer id: one call at a time, each value sent once, with any result. It never resolves unknown
// outcomes, so histories contain records that appear later or never.

export async function append(
  { options, http, path, recorder }: Workload,
  process: string,
  ending: AbortSignal,
): Promise<void> {
  const values = new SentValues(process, recorder);
  const targets = new Targets(options.targets);
  let call = 0;
  recorder.begins(process, historyNow());
  for await (const _ of dueCalls(options.rate, ending)) {
    const [value] = values.take(1) as [string];
    const start = historyNow();
    const { append, url } = await appendOnce(http, targets.current, {
      path,
      value,
      timeoutMs: options.callTimeoutMs,
    });
    recorder.append({ process, call, start, end: historyNow(), values: [value], ...append });
    if (url === null) targets.failed();
    call += 1;
  }
  recorder.ends(process, historyNow());
}
