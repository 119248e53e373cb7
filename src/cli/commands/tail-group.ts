// dlog tail --group: where a consumer group continues, and the commits of what was printed. A record is committed only after it was
// printed, so after a crash some are printed again, and none is skipped.
import { ClientError } from '../../client/index.ts';
import type { GroupInfo } from '../../contract/index.ts';
import { type CommandContext, deadlineOf } from '../context.ts';
import type { Start } from '../option-values.ts';

const COMMIT_EVERY_MS = 1000;

type Progress = GroupInfo['topics'][number];

export class TailGroup implements AsyncDisposable {
  readonly #id: string;
  readonly #topic: string;
  readonly #progress: Progress | undefined;
  readonly #context: CommandContext;
  /** By partition, the next offset, if it is not committed yet. */
  readonly #due = new Map<number, number>();
  readonly #timer: NodeJS.Timeout;
  #committing: Promise<void> | null = null;

  private constructor(id: string, topic: string, progress: Progress | undefined, context: CommandContext) {
    this.#id = id;
    this.#topic = topic;
    this.#progress = progress;
    this.#context = context;
    // What fails here stays due, and the last commit reports it.
    this.#timer = setInterval(() => {
      this.#committing ??= this.#commit()
        .catch(() => undefined)
        .then(() => {
          this.#committing = null;
        });
    }, COMMIT_EVERY_MS);
  }

  /** Rejects with group-in-use if Kafka's clients are its members. */
  static async open(id: string, context: CommandContext): Promise<TailGroup> {
    const { client, invocation } = context;
    const signal = deadlineOf(context);
    const topic = invocation.client.topic ?? (await client.topics({ signal }))[0]?.name ?? '';
    const group = (await client.groups({ signal })).find((one) => one.id === id);
    if (group !== undefined && group.members.length > 0)
      throw new ClientError('group-in-use', `group ${JSON.stringify(id)} has members`, { outcome: 'none' });
    const progress = group?.topics.find((one) => one.topic === topic);
    return new TailGroup(id, topic, progress, context);
  }

  /** `from` applies to a partition in which the group has no offset. */
  startOf(
    { partition, first }: { readonly partition: number; readonly first: number },
    from: Start = 'earliest',
  ): Start {
    const progress = this.#progress;
    const partitions = progress === undefined ? [] : (progress.partitions ?? [{ ...progress, partition: 0 }]);
    const known = partitions.find((one) => one.partition === partition);
    if (known === undefined || known.committed === false) return from;
    const committed = known.offset;
    if (committed >= first) return committed;
    const { invocation, terminal } = this.#context;
    if (!invocation.json)
      terminal.note(
        `dlog: offsets ${committed} to ${first - 1} of partition ${partition} were deleted before the group read them`,
      );
    return 'earliest';
  }

  printed(partition: number, offset: number): void {
    this.#due.set(partition, offset + 1);
  }

  /** Commits the rest, also after Ctrl-C. */
  async [Symbol.asyncDispose](): Promise<void> {
    clearInterval(this.#timer);
    await this.#committing;
    await this.#commit();
  }

  async #commit(): Promise<void> {
    const { client, invocation } = this.#context;
    const signal = AbortSignal.timeout(invocation.timeoutMs);
    for (const [partition, offset] of [...this.#due]) {
      await client.setGroupOffset(this.#id, this.#topic, offset, { partition, signal });
      if (this.#due.get(partition) === offset) this.#due.delete(partition);
    }
  }
}
