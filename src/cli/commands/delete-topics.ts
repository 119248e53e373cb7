// dlog topics delete. It looks at every topic first, so that one wrong name deletes none.
import { ClientError, type TopicInfo } from '../../client/index.ts';
import { clusterOf, confirm, yesOption } from '../confirm.ts';
import { type CommandContext, deadlineOf } from '../context.ts';
import { example, type OptionsOf, type Parent, runs } from '../definition.ts';
import { counted } from '../numbers.ts';
import { all, topic } from '../option-values.ts';
import { jsonLine, line } from '../output.ts';
import { boundOf, lookUp, recordsIn } from './topic-lookup.ts';

const COMES_BACK =
  'it will come back empty, because logger.topics, DLOG_TOPICS or DLOG_TOPICS_FILE declares it';

const deleteCommand = (topics: Parent) =>
  topics
    .command('delete')
    .summary('delete topics with their records')
    .description(
      'Deletes topics. Their records cannot be read again. If any of the topics does not exist, none is deleted. On a terminal, dlog asks for confirmation.',
    )
    .addOption(yesOption())
    .argument('<name...>', 'topics to delete', all(topic))
    .addHelpText('after', example('dlog topics delete orders'));

export function addDeleteTopicsCommand(topics: Parent): void {
  runs(deleteCommand(topics), { act: deleteTopics, roles: ['operate'], writes: true });
}

async function deleteTopics(
  context: CommandContext<OptionsOf<typeof deleteCommand>>,
  names: readonly string[],
): Promise<void> {
  const { client, invocation, terminal } = context;
  const where = await clusterOf(context);
  const topics: TopicInfo[] = [];
  for (const name of new Set(names)) topics.push(await deletable(context, name, where));
  await confirm(context, { where, effects: topics.map(effectOn) });
  const signal = deadlineOf(context);
  for (const { name } of topics) {
    const { declared } = await client.deleteTopic(name, { signal });
    const text = declared ? `deleted ${name}; ${COMES_BACK}` : `deleted ${name}`;
    terminal.out(invocation.json ? jsonLine({ deleted: name, ...(declared && { declared }) }) : line(text));
  }
}

/** Rejects with the code that the deletion would get. */
async function deletable(context: CommandContext, name: string, where: string): Promise<TopicInfo> {
  const refusal = (code: ClientError['code'], reason: string): ClientError =>
    new ClientError(code, `${reason}, so nothing was deleted`, { outcome: 'refused' });
  const found = await lookUp(context, name).catch((error: unknown) => {
    const isMissing = error instanceof ClientError && error.code === 'unknown-topic';
    throw isMissing ? refusal('unknown-topic', `there is no topic ${name} in ${where}`) : error;
  });
  if (found.isDefault) throw refusal('default-topic', `${name} is the default topic`);
  if (found.settings['managed.by'] === 'logger')
    throw refusal('forbidden', `${name} is the audit topic, which the loggers manage`);
  return found;
}

const effectOn = (found: TopicInfo): string =>
  `delete the topic ${found.name} with ${boundOf(found)}${counted(recordsIn(found), 'record')}`;
