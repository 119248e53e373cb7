// The commands that show consumer groups and set where they continue.

import { Option } from '@commander-js/extra-typings';
import { ClientError } from '../../client/index.ts';
import type { GroupInfo } from '../../common/contract/index.ts';
import { notEmpty, wholeNumber } from '../../common/lib/option-values.ts';
import { clusterOf, confirm, yesOption, yesOptionTo } from '../confirm.ts';
import { type CommandContext, deadlineOf } from '../context.ts';
import { example, examples, type OptionsOf, type Parent, runs } from '../definition.ts';
import { CliError } from '../failures.ts';
import { position, topic } from '../option-values.ts';
import { jsonLine, line, table } from '../output.ts';
import { partitionsIn, resetOffsets } from './reset-group.ts';

const resetCommand = (groups: Parent) =>
  groups
    .command('reset')
    .summary('reset the offsets of a group')
    .description(
      'Sets the offset at which a consumer group resumes reading, and prints the commands that undo the reset. Stop the consumers of the group first. If the group would skip unread records, dlog says how many and asks for confirmation.',
    )
    .argument('<group>', 'id of the group', notEmpty)
    .addOption(
      new Option(
        '--to <position>',
        'earliest, latest, an offset, or a time in any format that dlog tail --since accepts',
      )
        .argParser(position)
        .makeOptionMandatory(),
    )
    .addOption(
      new Option(
        '--topic <name>',
        'reset only this topic (default: all topics that the group has read)',
      ).argParser(topic),
    )
    .option('--partition <n>', 'reset only this partition (default: all)', wholeNumber(0, 999_999))
    .addOption(yesOptionTo('skip unread records'))
    .addHelpText(
      'after',
      examples('dlog groups reset billing --to 2h', 'dlog groups reset billing --to latest --topic orders'),
    );

type ResetOptions = OptionsOf<typeof resetCommand>;

const deleteCommand = (groups: Parent) =>
  groups
    .command('delete')
    .summary('delete a group')
    .description(
      'Deletes the offsets of a consumer group in all topics. Stop the consumers of the group first. On a terminal, dlog asks for confirmation.',
    )
    .argument('<group>', 'id of the group', notEmpty)
    .addOption(yesOption())
    .addHelpText('after', example('dlog groups delete billing'));

export function addGroupCommands(dlog: Parent): void {
  const groups = dlog
    .command('groups')
    .summary('list, describe, reset or delete consumer groups')
    .description(
      'Lists the consumer groups and their lag: the number of records that each group has not read yet.',
    )
    .helpCommand(false)
    .addHelpText('after', example('dlog groups'));
  runs(groups, { act: listGroups, roles: ['read'] });
  runs(
    groups
      .command('list')
      .summary('list the groups, as dlog groups does')
      .description(
        'Lists the consumer groups and their lag: the number of records that each group has not read yet.',
      )
      .addHelpText('after', example('dlog groups list')),
    { act: listGroups, roles: ['read'] },
  );
  runs(
    groups
      .command('describe')
      .summary('show the offsets and members of a group')
      .description('Shows the position of a consumer group in each partition, and the members of the group.')
      .argument('<group>', 'id of the group', notEmpty)
      .addHelpText('after', example('dlog groups describe billing')),
    { act: describeGroup, roles: ['read'] },
  );
  runs(resetCommand(groups), { act: resetGroup, roles: ['read'], writes: true });
  runs(deleteCommand(groups), { act: deleteGroup, roles: ['operate'], writes: true });
}

async function listGroups(context: CommandContext): Promise<void> {
  const { client, invocation, terminal } = context;
  const groups = await client.groups({ signal: deadlineOf(context) });
  const rows = groups.map(({ id, state, members, topics }) => [
    id,
    state,
    String(members.length),
    topics.length === 0 ? '-' : String(topics.reduce((sum, { lag }) => sum + lag, 0)),
  ]);
  terminal.out(
    invocation.json ? jsonLine({ groups }) : table([['GROUP', 'STATE', 'MEMBERS', 'LAG'], ...rows]),
  );
}

async function describeGroup(context: CommandContext): Promise<void> {
  const { invocation, terminal } = context;
  const group = await groupOf(context, deadlineOf(context));
  if (group === undefined) throw noSuchGroup(context);
  terminal.out(invocation.json ? jsonLine(group) : describe(group));
}

async function resetGroup(context: CommandContext<ResetOptions>): Promise<void> {
  const { invocation, terminal } = context;
  const { topic: asked } = invocation.options;
  const before = await groupOf(context, deadlineOf(context));
  const topics = asked ? [asked] : before?.topics.map(({ topic }) => topic);
  if (topics === undefined) throw noSuchGroup(context);
  const undo = await resetOffsets(context, before, topics);
  const group = await groupOf(context, deadlineOf(context));
  if (group === undefined) throw noSuchGroup(context);
  terminal.out(invocation.json ? jsonLine({ ...group, undo }) : describe(group));
}

async function deleteGroup(context: CommandContext<OptionsOf<typeof deleteCommand>>): Promise<void> {
  const { client, invocation, terminal } = context;
  const [id = ''] = invocation.operands;
  const where = await clusterOf(context);
  const group = await groupOf(context, deadlineOf(context));
  if (group === undefined)
    throw new CliError('no-such-group', `there is no group ${id} in ${where}, or you may not see it`);
  if (group.members.length > 0)
    throw new ClientError('group-in-use', `${id} has members in ${where}`, { outcome: 'refused' });
  const offsets = group.topics.map(
    ({ topic, lag }) => `delete its offsets in ${topic}, where its lag is ${lag}`,
  );
  await confirm(context, { where, effects: [`delete the group ${id}`, ...offsets] });
  await client.deleteGroup(id, { signal: deadlineOf(context) }).catch((error: unknown) => {
    throw error instanceof ClientError && error.code === 'unknown-group' ? noSuchGroup(context) : error;
  });
  terminal.out(invocation.json ? jsonLine({ deleted: id }) : line(`deleted ${id}`));
}

async function groupOf(
  { client, invocation }: CommandContext,
  signal: AbortSignal,
): Promise<GroupInfo | undefined> {
  return (await client.groups({ signal })).find(({ id }) => id === invocation.operands[0]);
}

const noSuchGroup = ({ invocation }: CommandContext): CliError =>
  new CliError('no-such-group', `there is no group ${invocation.operands[0]}`);

function describe({ id, state, members, topics }: GroupInfo): string {
  const hasPartitions = topics.some(({ partitions }) => partitions !== undefined);
  const where = (topic: string, partition: string): string[] =>
    hasPartitions ? [topic, partition] : [topic];
  const offsets = topics.flatMap((progress) =>
    partitionsIn(progress).map(({ partition, offset, end, lag, committed }) => [
      ...where(progress.topic, String(partition)),
      committed === false ? '-' : String(offset),
      String(end),
      String(lag),
    ]),
  );
  const clients = members.map((member) => [member.id, member.client, member.host]);
  return [
    line(`${id}: ${state}`),
    ...(topics.length > 0
      ? [table([[...where('TOPIC', 'PARTITION'), 'OFFSET', 'END', 'LAG'], ...offsets])]
      : []),
    ...(members.length > 0 ? [table([['MEMBER', 'CLIENT', 'HOST'], ...clients])] : []),
  ].join('\n');
}
