// dlog tail --group: where a consumer group continues, and the commits of what was printed. A record is committed only after it was
// printed, so after a crash some are printed again. Only a filter or --from skips records.
import { ClientError } from '../../client/index.ts';
import type { GroupInfo } from '../../common/contract/index.ts';
import { type CommandContext, deadlineOf } from '../context.ts';
import { counted } from '../numbers.ts';
import type { Start } from '../option-values.ts';
import { partitionsIn } from './reset-group.ts';

const COMMIT_EVERY_MS = 1000;

type Progress = GroupInfo['topics'][number];

export class TailGroup implements AsyncDisposable {
  readonly #id: string;
  readonly #topic: string;
  /** Empty if the group has no offset in the topic. */
  readonly #partitions: ReturnType<typeof partitionsIn>;
  readonly #context: CommandContext;
  /** By partition, the next offset, if it is not committed yet. */
  readonly #due = new Map<number, number>();
  readonly #timer: NodeJS.Timeout;
  #committing: Promise<void> | null = null;

  private constructor(id: string, topic: string, progress: Progress | undefined, context: CommandContext) {
    this.#id = id;
    this.#topic = topic;
    this.#partitions = progress === undefined ? [] : partitionsIn(progress);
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

  /** The unread records in these partitions that the commits would pass without printing them, as effects to confirm. */
  skipsIn(
    wanted: readonly { readonly partition: number; readonly first: number; readonly commit: number }[],
    from: Start | undefined,
    hasFilter: boolean,
  ): string[] {
    let skipped = 0;
    if (hasFilter && this.#partitions.length === 0 && from !== 'latest')
      for (const { first, commit } of wanted)
        skipped += Math.max(0, commit - Math.max(first, typeof from === 'number' ? from : 0));
    for (const { partition, offset, end, lag, committed } of this.#partitions) {
      if (!wanted.some((one) => one.partition === partition)) continue;
      if (hasFilter) skipped += lag;
      else if (committed === false && from !== undefined && from !== 'earliest')
        skipped += Math.max(0, (from === 'latest' ? end : Math.min(from, end)) - offset);
    }
    if (skipped === 0) return [];
    const which = hasFilter ? 'those that do not match the filter' : 'those before --from';
    return [`make ${this.#id} skip up to ${counted(skipped, 'unread record')} of ${this.#topic}: ${which}`];
  }

  /** `from` applies to a partition in which the group has no offset. */
  startOf(
    { partition, first }: { readonly partition: number; readonly first: number },
    from: Start = 'earliest',
  ): Start {
    const known = this.#partitions.find((one) => one.partition === partition);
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
