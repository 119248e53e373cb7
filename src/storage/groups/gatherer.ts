// Gathers the commands of one turn of the event loop in one batch of the log. Some clients commit their offset after each record, and
// each batch has a header and a share of an fsync. A batch is encoded and applied in one step, so large ones are split over turns.
import { type GroupCommand, sizeOf } from './table.ts';

const BATCH_BYTES = 128 * 1024;

interface Batch {
  readonly commands: Set<GroupCommand>;
  sizeBytes: number;
  /** By group: the command among them that sets its members. */
  readonly members: Map<string, GroupCommand>;
  readonly committed: PromiseWithResolvers<void>;
}

export class Gatherer {
  readonly #append: (commands: readonly GroupCommand[]) => Promise<void>;
  readonly #soon: (run: () => void) => void;
  /** Not appended yet, oldest first. */
  readonly #batches: Batch[] = [];
  /** The batch that is being gathered, or else the last one; null when that is committed. */
  #last: Promise<void> | null = null;

  /** `append` adds a batch to the log and resolves when it is committed. `soon` calls a function after the present turn. */
  constructor(
    append: (commands: readonly GroupCommand[]) => Promise<void>,
    soon: (run: () => void) => void = setImmediate,
  ) {
    this.#append = append;
    this.#soon = soon;
  }

  /** As `GroupParts.store`. The commands of one call stay in one batch. */
  async store(commands: readonly GroupCommand[]): Promise<void> {
    if (commands.length > 0) {
      const batch = this.#batchFor(commands);
      for (const command of commands) add(batch, command);
    }
    await this.#last;
  }

  #batchFor([first]: readonly GroupCommand[]): Batch {
    const open = this.#batches.at(-1);
    const replaces = first?.setMembers !== undefined && open?.members.has(first.setMembers.group);
    if (open !== undefined && (open.sizeBytes < BATCH_BYTES || replaces)) return open;
    const committed = Promise.withResolvers<void>();
    const batch: Batch = { commands: new Set(), sizeBytes: 0, members: new Map(), committed };
    if (this.#batches.push(batch) === 1) this.#soon(() => this.#appendNext());
    this.#last = committed.promise;
    const forget = (): void => {
      if (this.#last === committed.promise) this.#last = null;
    };
    committed.promise.then(forget, forget);
    return batch;
  }

  #appendNext(): void {
    const { commands, committed } = this.#batches.shift() as Batch;
    if (this.#batches.length > 0) this.#soon(() => this.#appendNext());
    committed.resolve(this.#append([...commands]));
  }
}

/** Each member that joins stores all members. Only the last of these commands matters. */
function add(batch: Batch, command: GroupCommand): void {
  const group = command.setMembers?.group;
  const former = group === undefined ? undefined : batch.members.get(group);
  if (former !== undefined) batch.commands.delete(former);
  if (group !== undefined) batch.members.set(group, command);
  batch.commands.add(command);
  batch.sizeBytes += sizeOf(command) - sizeOf(former);
}
