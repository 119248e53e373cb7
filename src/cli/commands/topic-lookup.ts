// What a command needs to know about a topic before it deletes records there.
import type { TopicInfo } from '../../client/index.ts';
import { unlessForbidden } from '../confirm.ts';
import { type CommandContext, deadlineOf } from '../context.ts';

/** A token that may only operate cannot describe a topic, but an empty change answers with the same. */
export async function lookUp(context: CommandContext, name: string): Promise<TopicInfo> {
  const { client } = context;
  const signal = deadlineOf(context);
  const described = await unlessForbidden(client.topic(name, { signal }));
  return described ?? (await client.alterTopic(name, { settings: {}, signal }));
}

/** Includes the gaps that compaction has left. */
export const recordsIn = ({ partitions }: Pick<TopicInfo, 'partitions'>): number =>
  partitions.reduce((sum, { first, commit }) => sum + commit - first, 0);

/** Precedes a number of offsets that is given as a number of records. */
export const boundOf = ({ settings }: TopicInfo): string =>
  settings['cleanup.policy']?.includes('compact') ? 'up to ' : '';
