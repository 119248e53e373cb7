// The name of the default topic, once a command has changed it. Groups store their offsets by the name of a topic, so they
// move with it.

import type { GroupTable } from '../../groups/index.ts';
import type { Command } from '../format/commands.ts';

export interface Renamed {
  /** Null once another topic has taken this name. */
  readonly from: string | null;
  readonly to: string;
}

/** Offsets that a group still has under the new name are from an earlier time of that name. The later one counts. */
export function moveOffsets(groups: GroupTable, from: string, to: string, timeMs: number): void {
  for (const group of [...groups.ids()]) {
    const moved = groups.offset(group, from);
    if (moved === null) continue;
    if (moved.offset >= (groups.offset(group, to)?.offset ?? moved.offset))
      groups.apply({ commitOffsets: { group, offsets: [{ ...moved, topic: to }] } }, timeMs);
    groups.apply({ deleteOffsets: { group, topics: [from] } }, timeMs);
  }
}

/** A commit that the leader accepted before the rename was committed follows it in the log, with the former name. */
export function underNewName(command: Command, renamed: Renamed | null): Command {
  const { commitOffsets } = command;
  if (renamed === null || !Array.isArray(commitOffsets?.offsets)) return command;
  const offsets = commitOffsets.offsets.map((one) =>
    one?.topic === renamed.from ? { ...one, topic: renamed.to } : one,
  );
  return { ...command, commitOffsets: { ...commitOffsets, offsets } };
}
