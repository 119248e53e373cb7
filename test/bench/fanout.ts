// Live readers (event streams, spread over all loggers) while one producer sends at a fixed rate. Measures
// how long after its acknowledgement each record reaches each reader. A reader at a follower can receive a
// record before the producer gets the response; this counts as 0.
import { connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { Producer } from '../../src/client/index.ts';
import { LOAD_RECORD_BYTES_MIN, LoadGenerator, numberAt } from '../../src/tools/load/index.ts';
import { type Quantiles, quantiles } from './numbers.ts';
import { Rig } from './rig.ts';
import { measured, type Usage } from './usage.ts';

export interface FanoutOptions {
  readonly sizeBytes: number;
  readonly seconds: number;
  readonly readers: number;
  readonly ratePerSecond: number;
}

export interface FanoutResult extends Quantiles {
  readonly work: 'fanout';
  readonly sizeBytes: number;
  readonly readers: number;
  readonly ratePerSecond: number;
  readonly received: number;
  /** Records that a reader missed or received out of order. */
  readonly missed: number;
  readonly usage: Usage;
}

const DRAIN_MS = 3000;
const SAMPLE_EVERY = 7;

export async function fanout(options: FanoutOptions): Promise<FanoutResult> {
  const { sizeBytes, seconds, readers, ratePerSecond } = options;
  await using rig = await Rig.start({});
  const producer = new Producer(await rig.clientOptions());
  /** Indexed by the record's number. */
  const ackedMs: number[] = [];
  const generator = new LoadGenerator({
    producers: [producer],
    sizeBytes,
    onAcknowledged: () => ackedMs.push(performance.now()),
  });
  // The readers start at offset 1, which must already be committed.
  await generator.send({ records: 1, seconds });
  const tookMs: number[] = [];
  const audience = Array.from({ length: readers }, (_, index) => {
    const { api } = rig.loggers.all[index % rig.loggers.all.length]!;
    return new Reader(api, index % SAMPLE_EVERY, (number) => {
      // A record that arrives before its acknowledgement counts as 0.
      tookMs.push(Math.max(0, performance.now() - (ackedMs[number] ?? performance.now())));
    });
  });
  await Promise.all(audience.map((reader) => reader.opened));
  const { usage } = await measured(rig.pids, () => generator.send({ seconds, ratePerSecond }));
  const { sent } = generator;
  for (const endMs = performance.now() + DRAIN_MS; performance.now() < endMs; await sleep(20))
    if (audience.every(({ last }) => last === sent - 1)) break;
  for (const reader of audience) reader.end();
  await producer.close();
  let received = 0;
  let missed = 0;
  for (const reader of audience) {
    received += reader.received;
    missed += reader.outOfOrder + sent - 1 - reader.last;
  }
  return {
    work: 'fanout',
    sizeBytes,
    readers,
    ratePerSecond: Math.round(ratePerSecond * Math.min(1, (sent - 1) / (seconds * ratePerSecond))),
    received,
    missed,
    ...quantiles(tookMs),
    usage,
  };
}

/** An event stream on a plain socket that only parses the number of each record. */
class Reader {
  readonly opened: Promise<void>;
  readonly #socket: Socket;
  readonly #sampleAt: number;
  readonly #onSample: (number: number) => void;
  #rest = '';
  received = 0;
  outOfOrder = 0;
  /** Number of the last record; the first one is not read. */
  last = 0;

  constructor(api: string, sampleAt: number, onSample: (number: number) => void) {
    const { host, hostname, port } = new URL(api);
    this.#sampleAt = sampleAt;
    this.#onSample = onSample;
    this.#socket = connect(Number(port), hostname);
    this.#socket.write(
      `GET /api/v1/log?offset=1 HTTP/1.1\r\nHost: ${host}\r\nAccept: text/event-stream\r\n\r\n`,
    );
    this.opened = new Promise((resolve, reject) => {
      this.#socket.once('data', () => resolve());
      this.#socket.once('error', reject);
    });
    this.#socket.on('data', (chunk: Buffer) => this.#read(chunk.toString('latin1')));
  }

  #read(text: string): void {
    const all = this.#rest + text;
    let from = 0;
    for (let at = all.indexOf(VALUE, from); at !== -1; at = all.indexOf(VALUE, from)) {
      const number = numberAt(all, at + VALUE.length);
      if (number === null) break;
      from = at + VALUE.length;
      this.#take(number);
    }
    this.#rest = all.slice(Math.max(from, all.length - VALUE.length - LOAD_RECORD_BYTES_MIN));
  }

  #take(number: number): void {
    this.received += 1;
    if (number !== this.last + 1) this.outOfOrder += 1;
    this.last = number;
    if (number % SAMPLE_EVERY === this.#sampleAt) this.#onSample(number);
  }

  end(): void {
    this.#socket.destroy();
  }
}

const VALUE = '"value":"';
