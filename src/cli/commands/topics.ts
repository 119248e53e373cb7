// The commands that list, describe, create, change, trim and delete topics.

import { InvalidArgumentError, Option } from '@commander-js/extra-typings';
import type { TopicChange, TopicInfo } from '../../client/index.ts';
import { UNITS_MS } from '../../common/lib/duration.ts';
import { notEmpty, wholeNumber } from '../../common/lib/option-values.ts';
import { withoutUnit } from '../../common/lib/units.ts';
import type { SettingChanges } from '../../storage/log/index.ts';
import { confirmIfAny, yesOptionTo } from '../confirm.ts';
import { type CommandContext, deadlineOf, type Given } from '../context.ts';
import { example, examples, type OptionsOf, type Parent, runs } from '../definition.ts';
import { ageText, quantityText } from '../numbers.ts';
import { all, header, topic } from '../option-values.ts';
import { jsonLine, table } from '../output.ts';
import { addDeleteTopicsCommand } from './delete-topics.ts';
import { addTrimCommand } from './trim.ts';

function nameAndValue(text: string): ReturnType<typeof header> {
  const { key, value } = header(text);
  // 7 is far more often meant as days than as milliseconds.
  if (key.endsWith('retention.ms') && Number(value) > 0 && Number(value) < UNITS_MS.m) {
    const number = Number(value);
    throw new InvalidArgumentError(
      `A retention below a minute needs a unit, such as ${number}d for days or ${number}ms for milliseconds.`,
    );
  }
  return { key, value };
}

// Imported on demand, because it loads the code of the log.
const settingEffects = () => import('./setting-effects.ts');

const setting = () =>
  new Option('--set <name=value>', 'topic setting, such as retention.ms=7d; repeatable').argParser(
    all(nameAndValue),
  );
const partitionCount = wholeNumber(1, 999_999);

const createCommand = (topics: Parent) =>
  topics
    .command('create')
    .summary('create topics that do not exist')
    .description('Creates topics. Topics that already exist are not changed.')
    .argument('<name...>', 'topic names, made of letters, digits, dots, dashes and underscores', all(topic))
    .option('--partitions <n>', 'number of partitions (default: 1)', partitionCount)
    .addOption(setting())
    .addOption(yesOptionTo('delete the records of existing topics beyond a new budget'))
    .addHelpText(
      'after',
      examples(
        'dlog topics create orders payments',
        'dlog topics create audit --partitions 3 --set retention.ms=-1',
      ),
    );

const alterCommand = (topics: Parent) =>
  topics
    .command('alter')
    .summary('add partitions to a topic, or change its settings')
    .description(
      'Changes a topic. The settings have the same names as in Kafka, such as retention.ms, retention.bytes, cleanup.policy, delete.retention.ms, message.timestamp.type and max.message.bytes. In addition, search.pattern and search.timezone control how searches parse the lines of the topic. If the change may delete stored records, dlog says how many and asks for confirmation.',
    )
    .argument('<name>', 'the topic', topic)
    .option('--partitions <n>', 'new number of partitions; it can only increase', partitionCount)
    .addOption(setting())
    .option('--unset <name>', 'setting to reset to its default; repeatable', all(notEmpty))
    .addOption(yesOptionTo('delete stored records'))
    .addHelpText('after', example('dlog topics alter orders --partitions 6 --set retention.ms=1d'));

export function addTopicCommands(dlog: Parent): void {
  const topics = dlog
    .command('topics')
    .summary('list, create, change or delete topics')
    .description(
      'Lists the topics with their offsets, summed over their partitions. The first topic is the default topic, which receives records that are sent without a topic name.',
    )
    .helpCommand(false)
    .addHelpText('after', example('dlog topics'));
  runs(topics, { act: listTopics, roles: ['read'] });
  runs(
    topics
      .command('list')
      .summary('list the topics')
      .description('Lists the topics, as dlog topics does.')
      .addHelpText('after', example('dlog topics list')),
    { act: listTopics, roles: ['read'] },
  );
  runs(
    topics
      .command('describe')
      .summary('show the partitions and settings of a topic')
      .description(
        'Shows the settings that are explicitly set on a topic, and the offsets of each partition.',
      )
      .argument('<name>', 'the topic', topic)
      .addHelpText('after', example('dlog topics describe orders')),
    { act: describeTopic, roles: ['read'] },
  );
  runs(
    topics
      .command('usage')
      .summary('show the size, write rate and oldest record of each topic')
      .description(
        'Lists the topics, largest first, with their size on the volume, their records per second over the last minute, and the age of their oldest record.',
      )
      .addHelpText('after', example('dlog topics usage')),
    { act: showUsage, roles: ['read'] },
  );
  runs(createCommand(topics), { act: createTopics, roles: ['operate'], writes: true });
  runs(alterCommand(topics), { act: alterTopic, roles: ['operate'], writes: true, check: checkAlter });
  addTrimCommand(topics);
  addDeleteTopicsCommand(topics);
}

type AlterOptions = OptionsOf<typeof alterCommand>;

const checkAlter = ({ options }: Given<AlterOptions>): string | null =>
  Object.keys(changeOf(options)).length === 0 ? 'topics alter needs --partitions, --set or --unset' : null;

/** Says so if some may be missing. */
function topicsOf(context: CommandContext, usage: boolean): Promise<readonly TopicInfo[]> {
  const onPartial = (): void =>
    context.terminal.note(
      'dlog: this list is incomplete: Kubernetes has not yet decided whether you may read some topics',
    );
  return context.client.topics({ usage, onPartial, signal: deadlineOf(context) });
}

async function listTopics(context: CommandContext): Promise<void> {
  const topics = await topicsOf(context, false);
  context.terminal.out(context.invocation.json ? jsonLine({ topics }) : tableOf(topics));
}

async function showUsage(context: CommandContext): Promise<void> {
  const { invocation, terminal } = context;
  const sizeOf = ({ usage }: TopicInfo): number => usage?.storedBytes ?? 0;
  const topics = (await topicsOf(context, true)).toSorted((one, other) => sizeOf(other) - sizeOf(one));
  const rows = topics.map(({ name, usage }) => [
    name,
    usage ? quantityText(usage.storedBytes, 'bytes') : '-',
    usage ? quantityText(usage.recordsPerSecond, null) : '-',
    usage?.oldestTime ? ageText(Date.now() - usage.oldestTime) : '-',
  ]);
  terminal.out(
    invocation.json ? jsonLine({ topics }) : table([['TOPIC', 'SIZE', 'RECORDS/S', 'HISTORY'], ...rows]),
  );
}

async function describeTopic(context: CommandContext, name: string): Promise<void> {
  show(await context.client.topic(name, { signal: deadlineOf(context) }), context);
}

async function createTopics(
  context: CommandContext<OptionsOf<typeof createCommand>>,
  names: readonly string[],
): Promise<void> {
  const { client, invocation, terminal } = context;
  const change = changeOf(invocation.options);
  if (change.settings) {
    const { effectsOfCreate } = await settingEffects();
    await confirmIfAny(context, await effectsOfCreate(context, names, change.settings));
  }
  const signal = deadlineOf(context);
  const topics: TopicInfo[] = [];
  for (const name of names) {
    const topic = await client.createTopic(name, { ...change, signal });
    topics.push(topic);
    const lacksPartitions = change.partitions !== undefined && change.partitions !== topic.partitions.length;
    const lacksSetting = Object.entries(change.settings ?? {}).some(
      ([key, value]) => topic.settings[key] !== value,
    );
    if (lacksPartitions || lacksSetting)
      terminal.note(
        `${name} has different partitions or settings than you requested: see dlog topics describe and dlog topics alter`,
      );
  }
  terminal.out(invocation.json ? jsonLine({ topics }) : tableOf(topics));
}

async function alterTopic(context: CommandContext<AlterOptions>, name: string): Promise<void> {
  const { client, invocation } = context;
  const change = changeOf(invocation.options);
  if (change.settings) {
    const { effectsOfAlter } = await settingEffects();
    await confirmIfAny(context, await effectsOfAlter(context, name, change.settings));
  }
  show(await client.alterTopic(name, { ...change, signal: deadlineOf(context) }), context);
}

function changeOf({
  partitions,
  set = [],
  unset = [],
}: AlterOptions): TopicChange & { readonly settings?: SettingChanges } {
  const settings = [
    ...unset.map((name) => [name, null]),
    ...set.map(({ key, value }) => [key, withoutUnit(key, value)]),
  ];
  return {
    ...(partitions !== undefined && { partitions }),
    ...(settings.length > 0 && { settings: Object.fromEntries(settings) }),
  };
}

/** The offsets of several partitions are added up. Their number is a last column, once a topic has several. */
function tableOf(topics: readonly TopicInfo[]): string {
  const rows = topics.map((topic) => {
    const { partitions } = topic;
    const total = (field: 'first' | 'commit'): number => partitions.reduce((sum, one) => sum + one[field], 0);
    return [topic.name, total('first'), total('commit'), partitions.length].map(String);
  });
  const columns = topics.some((topic) => topic.partitions.length > 1) ? 4 : 3;
  return table([['TOPIC', 'FIRST', 'END', 'PARTITIONS'], ...rows].map((row) => row.slice(0, columns)));
}

function show(topic: TopicInfo, { invocation, terminal }: CommandContext): void {
  const { name, id, timestampType, settings } = topic;
  const offsets = topic.partitions.map(({ partition, first, commit }) =>
    [partition, first, commit].map(String),
  );
  const tables = [
    table([['topic', name], ['id', id], ['timestamps', timestampType], ...Object.entries(settings)]),
    table([['PARTITION', 'FIRST', 'END'], ...offsets]),
  ];
  terminal.out(invocation.json ? jsonLine(topic) : tables.join('\n'));
}
