// What clients reach of one logger process: the product's service and Kafka's handlers. Only sockets and the wire format are left out.

import { LoggerError } from '../../../src/common/errors.ts';
import type { Clock } from '../../../src/common/lib/clock.ts';
import { loopShare } from '../../../src/common/lib/loop-share.ts';
import { WorkQueue } from '../../../src/common/lib/turns.ts';
import { Permissions } from '../../../src/common/security/index.ts';
import { failed } from '../../../src/interfaces/kafka/outcome.ts';
import { ProduceOrder } from '../../../src/interfaces/kafka/produce-order.ts';
import { ReadAhead } from '../../../src/interfaces/kafka/read-ahead.ts';
import { kafkaHandlers } from '../../../src/interfaces/kafka/serve.ts';
import type { Handlers, KafkaContext, KafkaNode } from '../../../src/interfaces/kafka/types.ts';
import {
  APIS,
  type ApiName,
  type RequestOf,
  type ResponseOf,
} from '../../../src/interfaces/kafka/wire/schema.ts';
import type { ReplicationDriver } from '../../../src/logger/driver/index.ts';
import { Storage, type StorageParts } from '../../../src/logger/storage.ts';
import type { GroupTable } from '../../../src/storage/groups/table.ts';
import type { DurableLog } from '../../../src/storage/log/index.ts';
import type { Service } from '../../../src/storage/operations/index.ts';
import { ADMIN_SOURCE } from '../../support/kafka-server.ts';
import type { Random } from '../../support/random.ts';
import { serviceOn } from '../../support/service.ts';
import { Violation } from '../checker.ts';
import type { Ledger } from '../ledger.ts';
import { DEFAULT } from '../model.ts';
import type { WatchedLog } from '../watched-log.ts';
import { View } from './view.ts';

// It goes by real time, so a seed would not determine the run.
loopShare.spent = () => false;

const HANDLERS = kafkaHandlers(ADMIN_SOURCE);
const LIMIT_BYTES = 1 << 20;
/** A Fetch that makes room this often does not wait, but spins. */
const HOLDS_MAX = 1000;

interface Parts {
  readonly id: string;
  readonly log: WatchedLog;
  readonly driver: ReplicationDriver;
  readonly clock: Clock;
  readonly random: Random;
  readonly ledger: Ledger;
}

export class Front {
  readonly id: string;
  readonly service: Service;
  readonly storage: Storage;
  /** Its variables and those of the members. Only runs with packs start the storage's jobs, and they set this first. */
  host!: Pick<StorageParts, 'own' | 'members' | 'mergeAfterMs' | 'report'>;
  readonly #parts: Parts;
  readonly #readAhead: ReadAhead;
  readonly #searches = new WorkQueue(4);
  readonly #closing = new AbortController();
  #seen: readonly number[] = [];

  constructor(parts: Parts) {
    const { id, log, driver, clock, random } = parts;
    this.id = id;
    this.#parts = parts;
    this.#readAhead = new ReadAhead(clock.after);
    const wiring = { log: log.inner as DurableLog, replicated: driver, clock };
    const host = () => this.host;
    this.storage = new Storage(
      {
        ...wiring,
        limits: { appendTimeoutMs: 5000 },
        get own() {
          return host()?.own;
        },
        members: () => host().members(),
        mergeAfterMs: () => host().mergeAfterMs(),
        formatObstacle: () => null,
        onAppended() {},
        report: (level, text) => host().report(level, text),
        sizes: {
          packBytes: 1500,
          reclaimMinBytes: 2000,
          keysMax: 16,
          compactionLagMs: 200,
          gentleTurnMs: Infinity,
          restFactor: 0,
          mergedBytes: 1500,
          mergeMinBytes: 600,
        },
      },
      new AbortController().signal,
    );
    this.service = serviceOn({
      id,
      ...wiring,
      appends: this.storage.appends,
      budgetProblem: this.storage.budgetProblem,
      defaultTopic: {
        id: DEFAULT.id,
        get name() {
          return log.tables.committed.defaultName ?? DEFAULT.name;
        },
      },
      newTopicId: () => random.uuid(),
    });
  }

  get clock(): Clock {
    return this.#parts.clock;
  }
  get isLeader(): boolean {
    return this.#parts.driver.role.kind === 'leader';
  }
  get timeMs(): number {
    return this.#parts.driver.time.now();
  }
  get upheavals(): number {
    return this.#parts.log.upheavals;
  }
  /** Followers have it too, but no request reaches it there. */
  get groupTable(): GroupTable {
    return this.#parts.log.tables.committed.groups;
  }

  view(): View {
    const { ledger, log, driver } = this.#parts;
    return new View(ledger, log, driver.commit);
  }

  /** Whether the log has changed since the last call. False during a truncation or a reset. */
  hasChanged(): boolean {
    const { log, driver } = this.#parts;
    const now = [log.upheavals, log.first, driver.commit, log.end];
    if (log.upheavals % 2 === 1 || now.every((value, at) => value === this.#seen[at])) return false;
    this.#seen = now;
    return true;
  }

  after(ms: number, run: () => void): void {
    this.#parts.clock.after(ms, run);
  }

  /** Their ids are their places among the members. */
  get nodes(): readonly KafkaNode[] {
    return this.#parts.driver.members.map(({ id: host, connected, end }, id) => ({
      id,
      host,
      port: 9092,
      isUp: connected,
      end,
    }));
  }

  /** Calls a handler in its latest version. The request needs only the fields that matter. */
  async kafka<Name extends ApiName>(
    name: Name,
    request: Sparse<RequestOf<Name>>,
    signal?: AbortSignal,
  ): Promise<ResponseOf<Name>> {
    let holds = 0;
    const context: KafkaContext = {
      readAhead: this.#readAhead,
      searches: this.#searches,
      order: new ProduceOrder(),
      cluster: 'simulated',
      service: this.service,
      limits: {
        recordBytes: LIMIT_BYTES,
        batchBytes: LIMIT_BYTES,
        messageBytes: LIMIT_BYTES,
        plainBytes: LIMIT_BYTES,
        maxRecords: 100,
      },
      version: APIS[name].versions[1],
      clientId: null,
      clientHost: 'client',
      clientSoftware: '',
      warn() {},
      forward: async () => failed(new LoggerError('not-leader')),
      nodes: () => this.nodes,
      replicas: () => this.nodes,
      nodeId: this.nodes.findIndex(({ host }) => host === this.id),
      leader: () => null,
      onAppend() {},
      permissions: Permissions.ALL,
      async hold() {
        holds += 1;
        if (holds > HOLDS_MAX) throw new Violation(`${name} is woken again and again, and finds nothing`);
        return true;
      },
      signal: AbortSignal.any([this.#closing.signal, signal ?? new AbortController().signal]),
    };
    const handler = (HANDLERS as Handlers)[name];
    try {
      return (await handler(request as RequestOf<Name>, context))!;
    } catch (error) {
      if (!(error instanceof LoggerError)) throw error;
      throw new Error(`${name} closes the connection instead of answering ${error.code}`, { cause: error });
    }
  }

  /** Closes the connections. A Fetch that waits has a real timer. */
  close(): void {
    this.#closing.abort();
  }
}

type Sparse<Value> = Value extends Buffer
  ? Value
  : Value extends object
    ? { readonly [Field in keyof Value]?: Sparse<Value[Field]> }
    : Value;
