// Starts the jobs of every logger's storage, and offers the requests and the checks of runs with retention by topic and compaction.
import { contentCrc, encodeBatch, recordsOf } from '../../../src/common/batch/index.ts';
import { LoggerError } from '../../../src/common/errors.ts';
import { MemberProfiles } from '../../../src/logger/agreements/member-settings.ts';
import type { KeepSettings } from '../../../src/storage/cleaner/index.ts';
import type { PartitionLog } from '../../../src/storage/operations/index.ts';
import { Violation } from '../checker.ts';
import type { Cluster } from '../cluster.ts';
import type { Machine } from '../machine.ts';
import { answerTo, until } from '../stage.ts';
import { type Row, type Sent, Shelf } from './shelf.ts';

const ROUND_MS = 100;
const UNSET: KeepSettings = {
  maxBytes: 0,
  maxAgeMs: 0,
  bucketAgeMs: 0,
  historyMs: 86_400_000,
  bucket: 'none',
};

export class Keeping {
  readonly cluster: Cluster;
  readonly shelf: Shelf;
  /** Whether the cleaners' jobs do their work. */
  isCleaning = true;
  /** Whether the topics of a random run share a budget. */
  hasBudget = false;
  /** Null until `merge` is called. */
  #mergeAfterMs: number | null = null;
  /** The variables of each logger, by its id. */
  readonly #variables = new Map<string, KeepSettings>();

  constructor(cluster: Cluster, shelf = new Shelf(cluster.checker)) {
    this.cluster = cluster;
    this.shelf = shelf;
    this.retain({});
    cluster.onStarted = (machine) => this.started(machine);
    for (const machine of cluster.machines) if (machine.front) this.started(machine);
  }

  /** Changes variables of some loggers. */
  retain(changes: Partial<KeepSettings>, machines: readonly Machine[] = this.cluster.machines): void {
    for (const { id } of machines) {
      const variables = { ...UNSET, ...this.#variables.get(id), ...changes };
      this.#variables.set(id, variables);
      this.shelf.consent.had(id, variables);
    }
  }

  /** From now on, loggers merge each topic whose settings do not forbid it. */
  merge(afterMs: number): void {
    this.#mergeAfterMs = afterMs;
    for (const machine of this.cluster.machines) if (machine.front) this.#startJobs(machine, true);
  }

  #startJobs({ front }: Machine, isMerging: boolean): void {
    front!.storage.getsLines = () => true;
    for (const job of front!.storage.jobs(ROUND_MS))
      if ((job.name === 'Merging') === isMerging)
        front!.storage.runner.start({ ...job, work: async () => this.isCleaning && (await job.work()) });
  }

  protected started(machine: Machine): void {
    const { id, process, driver, front } = machine;
    const ids = (): string[] => driver!.members.map((member) => member.id);
    const profiles = new MemberProfiles(id, ids);
    const variables = this.#variables;
    front!.host = {
      get own() {
        return variables.get(id)!;
      },
      // The simulated network carries no profiles.
      members: () => {
        for (const member of driver!.members)
          if (member.connected || member.id === id)
            profiles.heard(member.id, {
              maxFormat: 0,
              topicSetting: 'logs',
              partitions: 1,
              keeps: variables.get(member.id)!,
            });
        if (ids().length > 0) this.shelf.consent.decides(ids());
        return profiles.keepSettings;
      },
      mergeAfterMs: () => this.#mergeAfterMs,
      report: (level, text) => {
        this.cluster.trace(`${id}: ${text}`);
        if (level === 'error') this.#failed(machine, process!, new Error(text));
      },
    };
    this.#startJobs(machine, false);
    if (this.#mergeAfterMs !== null) this.#startJobs(machine, true);
  }

  #failed(machine: Machine, process: { readonly alive: boolean }, error: Error): void {
    const isExcused = this.cluster.excused.has(machine) || machine.storage.full || !process.alive;
    if (error instanceof Violation || !isExcused)
      this.cluster.violated(
        error instanceof Violation ? error : new Violation(`${machine.id}: ${error.stack}`),
      );
  }

  /** One batch. A key that begins with a minus is deleted. */
  append(partition: PartitionLog, keys: readonly (string | null)[], valueBytes = 40): Promise<unknown> {
    const records: Sent['records'] = keys.map((key) =>
      key?.startsWith('-')
        ? { key: key.slice(1), value: null }
        : { key, value: `${this.shelf.values++}`.padEnd(valueBytes, '.') },
    );
    const bytesOf = (text: string | null) => (text === null ? null : Buffer.from(text));
    const inputs = records.map(({ key, value }) => ({ key: bytesOf(key), value: bytesOf(value) }));
    const bytes = encodeBatch(inputs, { timestampMs: 0, producer: null });
    this.shelf.sent.set(contentCrc(bytes), { records, sizeBytes: bytes.length });
    return (async () => partition.appendBatch({ bytes, count: keys.length, producer: null }))();
  }

  deleteBelow(partition: PartitionLog, offset: number): Promise<number> {
    this.shelf.asked.add(`${partition.topicId}/${partition.index}/${offset}`);
    return partition.deleteBelow(offset);
  }

  /** Reads a partition of one logger from `from` to its commit. Rejects with a Violation, or with the LoggerError of a read. */
  async scan(machine: Machine, partition: PartitionLog, from?: number): Promise<Map<number, string | null>> {
    const { random } = this.cluster.world;
    const { first, commit } = partition.offsets;
    const row = (): Row => this.shelf.find(partition.topicId, partition.index)!;
    const where = `${machine.id}, ${partition.name}/${partition.index}`;
    if (first > row().mayStart) throw new Violation(`${where}: starts at ${first}, not by ${row().mayStart}`);
    const found = new Map<number, string | null>();
    for (let offset = from ?? first; offset < commit;) {
      const limits = { maxRecords: random.whole(1, 50), maxBytes: random.whole(1, 3000) };
      const { batches, next } = await partition.read(offset, limits).catch((error: LoggerError) => {
        if (error.code === 'offset-gone' && offset >= row().mayStart)
          throw new Violation(`${where}: offset ${offset} is said to be gone`);
        throw error;
      });
      const records = [...recordsOf(batches, offset, next)];
      if (records.length === 0 || records.length > limits.maxRecords)
        throw new Violation(`${where}: ${records.length} records from ${offset} to ${next}`);
      const expected = row().records;
      for (const { offset: at, key, value, epoch, timestampMs } of records) {
        const known = expected[at];
        const read = [key && String(key), value && String(value), epoch, timestampMs];
        if (String(read) !== String([known?.key, known?.value, known?.epoch, known?.timeMs]))
          throw new Violation(`${where}: read ${read} at ${at}`);
        found.set(at, known!.key);
      }
      for (; offset < next; offset += 1)
        if (!found.has(offset) && !expected[offset]!.mayBeGone)
          throw new Violation(`${where}: record ${offset} of key ${expected[offset]!.key} is missing`);
    }
    return found;
  }

  /** A scan that may fail as a logger may that is behind, or whose topic is deleted. */
  probe(machine: Machine, name: string, index = 0, from?: number): void {
    const { process, front } = machine;
    const partition = front?.service.topics.find({ name })?.partitions[index];
    if (!process || process.paused || !partition) return;
    this.scan(machine, partition, from).catch((error: Error) => {
      const code = error instanceof LoggerError ? error.code : '';
      if (!['not-ready', 'offset-gone', 'unknown-topic', 'bucket-unavailable'].includes(code))
        this.#failed(machine, process, error);
    });
  }

  /** A lookup by the time of a record finds the first record of that time. */
  async #checkTime(machine: Machine, partition: PartitionLog, row: Row, offsets: number[]): Promise<void> {
    if (this.#mergeAfterMs === null) return;
    const { timeMs } = row.records[this.cluster.world.random.pick(offsets)]!;
    const found = await answerTo(this.cluster, partition.offsetAt(timeMs), 60_000);
    const next = offsets.find((offset) => offset >= found);
    if (next !== offsets.find((offset) => row.records[offset]!.timeMs >= timeMs))
      throw new Violation(`${machine.id}: ${row.name} has the time ${timeMs} at ${found}`);
  }

  /** Ends the faults that the nemesis does not know. */
  heal(): void {}

  /** Stops the cleaners. Every logger must then catch up and serve all that is kept, and no deleted key may be back. */
  async examine(): Promise<void> {
    const { cluster } = this;
    this.isCleaning = false;
    const isIdle = ({ front, driver }: Machine): boolean =>
      front?.storage.runner.isIdle === true && driver?.commit === cluster.checker.end;
    await until(cluster, 'all loggers to catch up', () => cluster.machines.every(isIdle), 60_000);
    for (const machine of cluster.machines)
      for (const row of this.shelf.rows) {
        const partition = machine.service.topics.named(row.name).partition(row.index);
        const found = await answerTo(cluster, this.scan(machine, partition), 60_000).catch((error) => {
          if (error instanceof Violation || !cluster.excused.has(machine)) throw error;
          return new Map<number, string | null>();
        });
        if (found.size > 0) await this.#checkTime(machine, partition, row, [...found.keys()]);
        const lastRead = new Map(Array.from(found, ([offset, key]) => [key, offset]));
        for (const [key, offset] of lastRead)
          if (key !== null && row.records.findLastIndex((record) => record.key === key) !== offset)
            throw new Violation(
              `${machine.id}: key ${key} of ${row.name} is back with its value of ${offset}`,
            );
      }
    this.isCleaning = true;
  }
}
