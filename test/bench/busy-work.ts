// Keeps a cluster with a bucket busy, through any change of its leader: one search after another, on each logger in turn, and a topic
// that is compacted again and again. The packs of that are what the leader uploads.
import { setTimeout as sleep } from 'node:timers/promises';
import { LogClient, Producer } from '../../src/client/index.ts';
import { eventually } from '../support/eventually.ts';
import { keyedRecords, logLines, metricAt, write } from './cleaning.ts';
import { round } from './numbers.ts';
import { sum, unasked } from './search/work.ts';

const MiB = 1024 * 1024;
/** 32 MB. The updates of a few seconds change most of its batches. */
const STATE_BATCHES = 320;
const KEYS = STATE_BATCHES * 100;
const UPDATE_PAUSE_MS = 500;
const LINE_BATCHES = 50;
const LINES_PER_SEND = 1000;
/** The index cannot decide it, so each search reads all lines, if it is worded anew. */
const QUERY = { q: '/\\d{7}[x-z]{3}/' };
const RETRY_MS = 100;
const BUSY_MS = 60_000;

export interface Beside {
  readonly searches: number;
  /** Both as of shortly before each failure. */
  readonly rewrittenMiB: number;
  readonly uploadedMiB: number;
}

export class BusyWork implements AsyncDisposable {
  readonly #loops: Promise<unknown>;
  #isOver = false;
  /** Those that have read lines, by logger. */
  readonly #searches = new Map<string, number>();
  #rewrittenBytes = 0;
  #uploadedBytes = 0;

  static async start(target: string[]): Promise<BusyWork> {
    await using client = new LogClient({ target });
    const settings = { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0' };
    await client.createTopic('state', { settings });
    await client.createTopic('lines');
    await write({ target }, STATE_BATCHES, () => 'state', keyedRecords(KEYS));
    await write({ target }, LINE_BATCHES, () => 'lines', logLines(LINES_PER_SEND));
    return new BusyWork(target);
  }

  private constructor(apis: string[]) {
    this.#loops = Promise.all([this.#search(apis), this.#update(apis)]);
  }

  get done(): Beside {
    return {
      searches: sum([...this.#searches.values()]),
      rewrittenMiB: round(this.#rewrittenBytes / MiB),
      uploadedMiB: round(this.#uploadedBytes / MiB),
    };
  }

  /** Resolves once this leader has searched, written packs and uploaded. */
  async untilBusy(api: string): Promise<void> {
    const figures = async () => ({
      searches: this.#searches.get(api) ?? 0,
      rewritten: await metricAt(api, 'packed_bytes_total'),
      uploaded: await metricAt(api, 'bucket_bytes_total{direction="upload"}'),
    });
    const before = await figures();
    let now = before;
    const isBusy = async (): Promise<boolean> => {
      await sleep(RETRY_MS);
      now = await figures();
      return (
        now.searches > before.searches && now.rewritten > before.rewritten && now.uploaded > before.uploaded
      );
    };
    await eventually('the leader searches, compacts and uploads', isBusy, BUSY_MS);
    this.#rewrittenBytes += now.rewritten;
    this.#uploadedBytes += now.uploaded;
  }

  async #search(apis: readonly string[]): Promise<void> {
    for (let turn = 0; !this.#isOver; turn += 1) {
      const api = apis[turn % apis.length];
      const url = `${api}/api/v1/topics/lines/search?${new URLSearchParams(unasked(QUERY))}`;
      const isDone = await fetch(url)
        .then(async (response) => /"readBytes":[1-9]/.test(await response.text()))
        .catch(() => false);
      if (isDone) this.#searches.set(api, (this.#searches.get(api) ?? 0) + 1);
      else await sleep(RETRY_MS);
    }
  }

  async #update(target: string[]): Promise<void> {
    await using producer = new Producer({ target, topic: 'state' });
    for (let batch = STATE_BATCHES; !this.#isOver; batch += 1) {
      await producer.send(keyedRecords(KEYS)(batch));
      await sleep(UPDATE_PAUSE_MS);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isOver = true;
    await this.#loops;
  }
}
