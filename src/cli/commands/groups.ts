// The commands that show consumer groups and set where they continue.

import { Option } from '@commander-js/extra-typings';
import { ClientError, LogClient } from '../../client/index.ts';
import type { GroupInfo } from '../../contract/index.ts';
import { notEmpty } from '../../lib/option-values.ts';
import { clusterOf, confirm, yesOption } from '../confirm.ts';
import { type CommandContext, deadlineOf } from '../context.ts';
import { example, examples, type OptionsOf, type Parent, runs } from '../definition.ts';
import { CliError } from '../failures.ts';
import { position, topic } from '../option-values.ts';
import { jsonLine, line, table } from '../output.ts';

const resetCommand = (groups: Parent) =>
  groups
    .command('reset')
    .summary('reset the offsets of a group')
    .description(
      'Sets the offset at which a consumer group resumes reading, in all partitions. Stop the consumers of the group first.',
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
  const { client, options, invocation } = context;
  const [id = ''] = invocation.operands;
  const { topic: asked, to } = invocation.options;
  const signal = deadlineOf(context);
  const known = (await groupOf(context, signal))?.topics;
  const topics = asked ? [asked] : known?.map(({ topic }) => topic);
  if (topics === undefined) throw noSuchGroup(context);
  // Find all offsets first, so that a wrong one changes nothing.
  const places: Place[] = [];
  for (const topic of topics) {
    await using reader = new LogClient({ ...options, topic });
    places.push(...(await placesIn(topic, to, reader, signal)));
  }
  for (const { topic, partition, offset } of places)
    await client.setGroupOffset(id, topic, offset, { partition, signal });
  await describeGroup(context);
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

interface Place {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
}

/** One for each partition. `client` reads this topic. */
async function placesIn(
  topic: string,
  to: ResetOptions['to'],
  client: LogClient,
  signal: AbortSignal,
): Promise<Place[]> {
  const { partitions } = await client.topic(topic, { signal });
  const places: Place[] = [];
  for (const { partition, first, commit } of partitions) {
    if (typeof to === 'number' && to > commit) {
      const where = partitions.length > 1 ? `partition ${partition} of ${topic}` : topic;
      throw new ClientError('offset-out-of-range', `${where} is committed up to offset ${commit}`, {
        outcome: 'refused',
      });
    }
    const offset =
      typeof to === 'object'
        ? await client.offsetAt(to.timeMs, { partition, signal })
        : typeof to === 'number'
          ? to
          : { earliest: first, latest: commit }[to];
    places.push({ topic, partition, offset });
  }
  return places;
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
  const offsets = topics.flatMap(({ topic, partitions, ...only }) =>
    (partitions ?? [{ partition: 0, ...only }]).map(({ partition, offset, end, lag, committed }) => [
      ...where(topic, String(partition)),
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
