// dlog topics trim.
import { ClientError } from '../../client/index.ts';
import { wholeNumber } from '../../common/lib/option-values.ts';
import { offsetsText } from '../../common/lib/spans.ts';
import { confirmIfAny, unlessForbidden, yesOption } from '../confirm.ts';
import { type CommandContext, deadlineOf } from '../context.ts';
import { example, type OptionsOf, type Parent, runs } from '../definition.ts';
import { counted } from '../numbers.ts';
import { topic } from '../option-values.ts';
import { jsonLine, line } from '../output.ts';
import { boundOf, lookUp } from './topic-lookup.ts';

const REFUSALS = ['unknown-topic', 'unknown-partition', 'offset-out-of-range'];

const trimCommand = (topics: Parent) =>
  topics
    .command('trim')
    .summary('delete the oldest records of a topic')
    .description(
      'Deletes all records below an offset in one partition. The records cannot be read again. On a terminal, dlog asks for confirmation.',
    )
    .argument('<name>', 'the topic', topic)
    .requiredOption('--below <offset>', 'the first offset to keep', wholeNumber(0, Number.MAX_SAFE_INTEGER))
    .option('--partition <n>', 'the partition; required if the topic has several', wholeNumber(0, 999_999))
    .addOption(yesOption())
    .addHelpText('after', example('dlog topics trim orders --below 1000'));

type Context = CommandContext<OptionsOf<typeof trimCommand>>;

export const addTrimCommand = (topics: Parent): void =>
  runs(trimCommand(topics), { act: trimTopic, roles: ['operate'], writes: true });

async function trimTopic(context: Context, topic: string): Promise<void> {
  const { client, invocation, terminal } = context;
  const { below, partition: named, yes } = invocation.options;
  // Without a name, the leader trims only a topic with one partition.
  const partition = named ?? 0;
  const checked = await unlessForbidden(effectsOf(context, topic)).catch((error: unknown) => {
    // A follower may not have what a script has just written, so a script gets the leader's verdict.
    const isRefusal = error instanceof ClientError && REFUSALS.includes(error.code);
    if (isRefusal && yes) return null;
    throw error;
  });
  const effects = checked ?? [
    `delete the records of ${topic}, partition ${partition}, below offset ${below}`,
  ];
  await confirmIfAny(context, effects);
  const first = await client.deleteRecords(topic, below, { partition: named, signal: deadlineOf(context) });
  terminal.out(
    invocation.json
      ? jsonLine({ topic, partition, first })
      : line(`${topic}, partition ${partition}, begins at offset ${first}`),
  );
}

/** Rejects with partition-required, or with one of `REFUSALS` if there is no such offset. */
async function effectsOf(context: Context, topic: string): Promise<string[]> {
  const { below, partition: named } = context.invocation.options;
  const found = await lookUp(context, topic);
  const { partitions } = found;
  if (named === undefined && partitions.length > 1)
    throw new ClientError('partition-required', `${topic} has ${partitions.length} partitions`, {
      outcome: 'refused',
    });
  const partition = named ?? 0;
  const offsets = partitions[partition];
  if (offsets === undefined)
    throw new ClientError('unknown-partition', `${topic} has no partition ${partition}`, {
      outcome: 'refused',
    });
  const { first, commit: end } = offsets;
  const name = `${topic}, partition ${partition}`;
  if (below > end)
    throw new ClientError('offset-out-of-range', `${name}, ends before offset ${end}`, {
      outcome: 'refused',
    });
  if (below <= first) return [];
  return [
    `delete ${boundOf(found)}${counted(below - first, 'record')}: ${offsetsText([{ from: first, to: below }])} of ${name}`,
    below < end ? `keep ${offsetsText([{ from: below, to: end }])}` : 'leave the partition empty',
    ...(partitions.length > 1 ? ["keep the topic's other partitions as they are"] : []),
  ];
}
