// A single logger in this process: the real API, service, driver and log, on a real disk. It records every
// append that the API makes and its outcome, to compare them with the log.
import { randomUUID } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pino } from 'pino';
import { recordsOf } from '../../../../src/common/batch/index.ts';
import type { AppendResult } from '../../../../src/common/contract/index.ts';
import { realClock } from '../../../../src/common/lib/clock.ts';
import { type Api, type AppendCode, createApi } from '../../../../src/interfaces/http/index.ts';
import { LeadershipHistory } from '../../../../src/leadership/history.ts';
import { ReplicationDriver } from '../../../../src/logger/driver/index.ts';
import { type DurableLog, NodeDisk, openLog } from '../../../../src/storage/log/index.ts';
import type { PartitionLog } from '../../../../src/storage/operations/index.ts';
import { Operator } from '../../../../src/storage/operations/operator.ts';
import { neverRoom } from '../../../support/log-fixture.ts';
import { searchesOn } from '../../../support/search.ts';
import { serviceOn } from '../../../support/service.ts';
import { until } from '../../../support/until.ts';
import { SELF, Wire } from '../peers/wire.ts';
import { lastingSessions, StandingRegister } from '../peers/world.ts';

export const LIMITS = {
  bodyBytes: 64 * 1024,
  recordBytes: 16 * 1024,
  readers: 8,
};
const BOUNDS = {
  lingerMs: 50,
  headersTimeoutMs: 200,
  requestTimeoutMs: 200,
  timeoutCheckMs: 20,
  maxWaitMs: 50,
  stallTimeoutMs: 2000,
  heartbeatMs: 50,
};

export interface Appended {
  readonly offset: number;
  readonly count: number;
  readonly values: readonly (Buffer | null)[];
}

/** Records the appends to one topic. */
class WatchedTopic {
  readonly appended: Appended[] = [];
  /** Appends in progress. They continue after their client disconnects. */
  pending = 0;

  constructor(topic: PartitionLog) {
    const appendBatch = topic.appendBatch.bind(topic);
    topic.appendBatch = (batch) => {
      const values = [...recordsOf([offsetZero(batch.bytes)])].map(
        ({ value }) => value && Buffer.from(value),
      );
      return this.#noted(appendBatch(batch), values);
    };
  }

  async #noted(append: Promise<AppendResult>, values: readonly (Buffer | null)[]): Promise<AppendResult> {
    this.pending += 1;
    try {
      const result = await append;
      this.appended.push({ offset: result.offset, count: result.count, values });
      return result;
    } finally {
      this.pending -= 1;
    }
  }
}

/** Clears offset, epoch and time, and marks the time as the log's. The log sets all of them, whatever the client sent. */
function offsetZero(bytes: Buffer): Buffer {
  const copy = Buffer.from(bytes).fill(0, 0, 8).fill(0, 12, 16).fill(0, 27, 43);
  copy.writeUInt16BE(copy.readUInt16BE(21) | 0x08, 21);
  return copy;
}

export class SoloLogger {
  readonly api: Api;
  readonly log: DurableLog;
  readonly topic: WatchedTopic;
  /** Lines that the API has logged as errors. */
  readonly errors: string[] = [];
  /** Outcomes of appends, as labelled in the metrics. */
  readonly codes: AppendCode[] = [];
  /** Current number of live readers. */
  readers = 0;
  readonly #end: () => Promise<void>;

  static async open(): Promise<SoloLogger> {
    const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-fuzz-'));
    const opened = await openLog({
      disk: new NodeDisk(),
      directory,
      randomUuid: () => SELF.uid,
      onFatal: fatal,
      waitForRoom: neverRoom,
    });
    const wire = await Wire.open();
    const self = { ...SELF, peer: '127.0.0.1:2' };
    const replicated = new ReplicationDriver({
      self,
      api: 'http://127.0.0.1:2',
      bootstrap: [self],
      log: opened.log,
      state: opened.state,
      register: new StandingRegister({ value: null, index: 0, session: null }),
      sessions: lastingSessions,
      transport: wire.asTransport,
      clock: realClock,
      newUuid: randomUUID,
      onFatal: fatal,
    });
    const logger = new SoloLogger(opened.log, replicated, async () => {
      await logger.api.close(0);
      await replicated.stop();
      await wire.transport.close();
      await opened.log.close();
      await rm(directory, { recursive: true, force: true });
    });
    await logger.api.listen({ host: '127.0.0.1', port: 0 });
    replicated.start();
    await until('it leads', () => replicated.role.kind === 'leader');
    return logger;
  }

  private constructor(log: DurableLog, replicated: ReplicationDriver, end: () => Promise<void>) {
    this.log = log;
    this.#end = end;
    const service = serviceOn({
      id: SELF.id,
      cluster: 'fuzz',
      log,
      replicated,
      operator: new Operator(replicated, false, () => null),
      history: new LeadershipHistory(log, tmpdir()),
      defaultTopic: { name: 'fuzz', id: 'fuzz' },
    });
    this.topic = new WatchedTopic(service.topics.default.partition(0));
    const ignore = (): void => {};
    this.api = createApi({
      service,
      searches: searchesOn(service).searches,
      limits: LIMITS,
      bounds: BOUNDS,
      log: pino({ level: 'error' }, { write: (line: string) => void this.errors.push(line) }),
      metrics: {
        onRequest: ignore,
        onAppend: ({ code }) => void this.codes.push(code),
        onReaders: (count) => {
          this.readers = count;
        },
        onTlsFailure: ignore,
        onSlowReader: ignore,
      },
      metricsText: async () => ({ contentType: 'text/plain; version=0.0.4', body: 'up 1\n' }),
      version: '0.0.0',
    });
  }

  close(): Promise<void> {
    return this.#end();
  }
}

const fatal = (error: Error): never => {
  throw error;
};
