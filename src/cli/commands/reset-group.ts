// dlog groups reset: finds the new offsets, asks if they skip unread records, and prints the commands that undo the reset.
import { ClientError, LogClient, type TopicInfo } from '../../client/index.ts';
import type { GroupInfo } from '../../common/contract/index.ts';
import { confirmIfAny } from '../confirm.ts';
import { type CommandContext, deadlineOf } from '../context.ts';
import { connectionOptionsOf, shellWord } from '../location.ts';
import { counted } from '../numbers.ts';
import type { Position } from '../option-values.ts';
import { boundOf } from './topic-lookup.ts';

type Progress = GroupInfo['topics'][number];
type Context = CommandContext<{ readonly to: Position; readonly partition?: number; readonly yes?: true }>;

interface Move {
  readonly topic: string;
  readonly partition: number;
  /** Where the group would continue without the reset. */
  readonly from: number;
  readonly to: number;
  /** Of the stored records. */
  readonly skipped: number;
}

/** The API omits `partitions` for a topic that has only one. */
export const partitionsIn = (progress: Progress): NonNullable<Progress['partitions']> =>
  progress.partitions ?? [{ ...progress, partition: 0 }];

/** Resolves with the commands that undo the reset. `group` is undefined for a new group. */
export async function resetOffsets(
  context: Context,
  group: GroupInfo | undefined,
  topics: readonly string[],
): Promise<string[]> {
  const { client, invocation, terminal } = context;
  const [id = ''] = invocation.operands;
  // Find all offsets first, so that a wrong one changes nothing.
  const moves: Move[] = [];
  const effects: string[] = [];
  for (const name of topics) {
    const topic = await client.topic(name, { signal: deadlineOf(context) });
    const progress = group?.topics.find((one) => one.topic === name);
    const inTopic = await movesIn(context, topic, progress);
    moves.push(...inTopic);
    const skipped = inTopic.reduce((sum, move) => sum + move.skipped, 0);
    if (skipped > 0)
      effects.push(`make ${id} skip ${boundOf(topic)}${counted(skipped, 'unread record')} of ${name}`);
  }
  if (group !== undefined && group.members.length > 0)
    throw new ClientError('group-in-use', `group ${JSON.stringify(id)} has members`, { outcome: 'refused' });
  await confirmIfAny(context, effects);

  const undo = moves.filter(({ from, to }) => from !== to).map((move) => undoOf(context, id, move));
  // They come first, because a reset can fail after some partitions.
  if (undo.length > 0 && !invocation.json)
    for (const text of ['To undo this reset, run:', ...undo.map((command) => `  ${command}`)])
      terminal.note(text);
  const signal = deadlineOf(context);
  for (const { topic, partition, to } of moves)
    await client.setGroupOffset(id, topic, to, { partition, signal });
  return undo;
}

/** Without `progress`, the group only chooses where it starts in this topic, which skips nothing. */
async function movesIn(context: Context, info: TopicInfo, progress: Progress | undefined): Promise<Move[]> {
  const { to: position, partition: named } = context.invocation.options;
  const { name: topic, partitions } = info;
  const chosen = partitions.filter(({ partition }) => (named ?? partition) === partition);
  if (chosen.length === 0)
    throw new ClientError('unknown-partition', `${topic} has no partition ${named}`, { outcome: 'refused' });
  const former = progress === undefined ? [] : partitionsIn(progress);
  await using reader = new LogClient({ ...context.options, topic });
  const signal = deadlineOf(context);
  const moves: Move[] = [];
  for (const { partition, first, commit } of chosen) {
    if (typeof position === 'number' && position > commit) {
      const where = partitions.length > 1 ? `partition ${partition} of ${topic}` : topic;
      throw new ClientError('offset-out-of-range', `${where} is committed up to offset ${commit}`, {
        outcome: 'refused',
      });
    }
    const to =
      typeof position === 'object'
        ? await reader.offsetAt(position.timeMs, { partition, signal })
        : typeof position === 'number'
          ? position
          : { earliest: first, latest: commit }[position];
    const from = former.find((one) => one.partition === partition)?.offset ?? first;
    const skipped = progress === undefined ? 0 : Math.max(0, to - Math.max(from, first));
    moves.push({ topic, partition, from, to, skipped });
  }
  return moves;
}

function undoOf({ invocation }: Context, id: string, { topic, partition, from, to }: Move): string {
  const options = [
    ...['--topic', topic, '--partition', String(partition), '--to', String(from)],
    // Undoing a rewind skips records again.
    ...(from > to ? ['--yes'] : []),
    ...connectionOptionsOf(invocation),
  ];
  const words = id.startsWith('-') ? [...options, '--', id] : [id, ...options];
  return `dlog groups reset ${words.map(shellWord).join(' ')}`;
}
