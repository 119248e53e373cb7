// dlog erase. The loggers do the work. This command shows their plan, requests it, waits for it, and cleans a table, which they do not know.
import { Option } from '@commander-js/extra-typings';
import { ClientError, type ErasurePlan, type ErasureScope, type ErasureState } from '../../client/index.ts';
import { notEmpty, wholeNumber } from '../../common/lib/option-values.ts';
import { clusterOf, confirm, yesOption } from '../confirm.ts';
import { type CommandContext, deadlineOf, type Given } from '../context.ts';
import { examples, type OptionsOf, type Parent, runs } from '../definition.ts';
import { CliError } from '../failures.ts';
import { all, listOf, moment, topic, utf8 } from '../option-values.ts';
import { jsonLine, line } from '../output.ts';
import { place } from './bucket.ts';
import { awaitLines, eraseMatching, isEmptyQuery } from './erase-lines.ts';
import { checkTable, eraseInTable } from './erase-table.ts';
import { effectsOf, resultOf, tableEffectsOf } from './erase-text.ts';
import { finished } from './erase-wait.ts';
import { checkTimes, topicPattern } from './matching.ts';

const UNKNOWN_HINT = 'check the name and the cluster; add --deleted for a topic that was deleted long ago';

const offset = wholeNumber(0, Number.MAX_SAFE_INTEGER - 1);

const eraseCommand = (dlog: Parent) =>
  dlog
    .command('erase')
    .summary('remove single lines or deleted records from every copy')
    .description(
      'With --matching, permanently overwrites the collected lines that match a query with [erased]. With a topic, permanently erases the bytes of that deleted topic, or of its records that were deleted by trims and tombstones. Also deletes all earlier backups and all quarantined logs. Prints its plan, waits for the erasure to finish, and fails if any copy remains. On a terminal, dlog asks for confirmation.',
    )
    .argument('[topic]', 'the topic (default: only wait for the last erasure)', topic)
    .addOption(
      new Option('--matching <query>', 'erase the lines that match this query, as in dlog search')
        .argParser(utf8)
        .conflicts(['through', 'partition', 'from', 'deleted']),
    )
    .option(
      '--containing-file <file>',
      'with --matching, only lines that contain the secret in this file, or on stdin for -: a token or password without its name and quotes, several on separate lines, or a PEM key; repeatable. dlog does not send or print that text',
      all(notEmpty),
    )
    .option(
      '--verbatim',
      'with --containing-file, take every line for a secret, even if it looks like a setting or a word',
    )
    .option(
      '--since <time>',
      'with --matching, only lines since this age, time or date (default: all)',
      moment,
    )
    .option('--until <time>', 'with --matching, only lines before this age, time or date', moment)
    .option(
      '--topic <name>',
      "with --matching, a topic to search, or a prefix such as 'pods*'; repeatable (default: all topics)",
      listOf(topicPattern),
    )
    .option('--through <offset>', 'first delete the record at this offset and all earlier records', offset)
    .option(
      '--partition <n>',
      'the partition that --through refers to, if the topic has several',
      wholeNumber(0, 999_999),
    )
    .option(
      '--from <offset>',
      'with --through, also erase expired records from Parquet tables, starting at this offset',
      offset,
    )
    .option(
      '--table <place>',
      'also erase the records from this Parquet table, by exporting the topic to it',
      place,
    )
    .option('--deleted', 'erase a deleted topic that the loggers no longer know about')
    .option(
      '--lost <folder>',
      'also erase from this bucket folder, which belongs to a lost log that the current log was restored from; repeatable',
      all(notEmpty),
    )
    .addOption(yesOption())
    .addHelpText(
      'after',
      examples(
        "dlog erase --matching 'namespace:=shop user:=4711'",
        "dlog erase --matching 'workload:=checkout' --since 2d --containing-file secret.txt",
        'dlog erase pods.shop --through 48211',
        'dlog topics delete orders && dlog erase orders',
      ),
    );

type Options = OptionsOf<typeof eraseCommand>;

export const addEraseCommand = (dlog: Parent): void =>
  runs(eraseCommand(dlog), { act: erase, roles: ['operate'], writes: true, check });

function check(given: Given<Options>): string | null {
  const { through, partition, from, matching, containingFile, since, until, topic: topics } = given.options;
  if (through === undefined && (partition ?? from) !== undefined)
    return '--partition and --from need --through';
  if (given.options.verbatim && containingFile === undefined) return '--verbatim needs --containing-file';
  if (matching === undefined)
    return (containingFile ?? since ?? until ?? topics) === undefined
      ? null
      : '--containing-file, --since, --until and --topic need --matching';
  if (given.operands.length > 0)
    return '--matching takes one argument: put the query in quotes, and name topics with --topic';
  return isEmptyQuery(matching)
    ? 'the query of --matching is empty, or has an empty phrase'
    : checkTimes(given);
}

const scopeOf = ({ through, partition, from, deleted, lost }: Options): ErasureScope => ({
  through,
  partition,
  from,
  deleted,
  lost,
});

const isNamed = (scope: ErasureScope): boolean => Object.values(scope).some((value) => value !== undefined);

async function erase(context: CommandContext<Options>, name?: string): Promise<void> {
  const { invocation, terminal } = context;
  const { table, matching } = invocation.options;
  if (matching !== undefined) return await eraseMatching(context, matching);
  const last = name === undefined ? await lastErasure(context) : null;
  if (last?.erasesLines) return await awaitLines(context, last);
  const { topic, plan, begun } = await (last ? resume(context, last) : begin(context, name as string));
  const state = await finished(context, begun);
  const remaining = [...state.remaining];
  if (table !== undefined) remaining.push(...(await eraseInTable(context, table, topic)));
  const keptInTables = (plan?.partitions ?? []).flatMap(({ partition, expired }) =>
    expired.map((span) => ({ partition, ...span })),
  );
  if (invocation.json)
    terminal.out(jsonLine({ ...state, remaining, ...(keptInTables.length > 0 && { keptInTables }) }));
  if (remaining.length > 0) throw new CliError('copies-remain', remaining.join('; '));
  if (!invocation.json) terminal.out(line(resultOf(state, plan)));
}

interface Begun {
  readonly topic: string;
  /** Null if the command only waits for the last erasure. */
  readonly plan: ErasurePlan | null;
  readonly begun: ErasureState;
}

/** Every check comes before the question, and every change after it. */
async function begin(context: CommandContext<Options>, topic: string): Promise<Begun> {
  const { client, invocation, terminal } = context;
  const { table, through, partition = 0 } = invocation.options;
  const scope = scopeOf(invocation.options);
  const plan = await planOf(context, topic, scope);
  const effects = effectsOf(plan);
  if (table !== undefined) effects.push(...tableEffectsOf(table, await checkTable(context, table, plan)));
  if (plan.isRepeat && !invocation.json)
    terminal.note(`nothing was deleted in ${topic} since its last erasure, so no new erasure is started`);
  if (effects.length > 0) await confirm(context, { where: await clusterOf(context), effects });
  if (through !== undefined && through >= (plan.partitions[partition]?.first ?? 0))
    await client.deleteRecords(topic, through + 1, { partition, signal: deadlineOf(context) });
  // Planned records may have expired while the user read the plan, and then the trim has not covered them.
  const from =
    through === undefined
      ? undefined
      : plan.partitions[partition]?.erased.find(({ to }) => to > through)?.from;
  return {
    topic,
    plan,
    begun: await client.erasure({ begin: topic, ...scope, from, signal: deadlineOf(context) }),
  };
}

async function planOf(context: CommandContext, topic: string, scope: ErasureScope): Promise<ErasurePlan> {
  try {
    return await context.client.erasurePlan(topic, { ...scope, signal: deadlineOf(context) });
  } catch (error) {
    if (!(error instanceof ClientError)) throw error;
    if (error.code === 'unknown-topic' && scope.through === undefined)
      throw new CliError('unknown-topic', error.message, { hint: UNKNOWN_HINT });
    if (error.code === 'invalid-request')
      throw new CliError('usage', error.message, { hint: 'see dlog erase --help' });
    throw error;
  }
}

async function lastErasure(context: CommandContext<Options>): Promise<ErasureState> {
  if (isNamed(scopeOf(context.invocation.options)))
    throw new CliError('usage', '--through, --deleted and --lost need a topic');
  return await context.client.erasure({ signal: deadlineOf(context) });
}

async function resume(context: CommandContext<Options>, begun: ErasureState): Promise<Begun> {
  const { options } = context.invocation;
  if (begun.topic === null) throw new CliError('usage', 'nothing was erased yet: name a topic');
  if (options.table !== undefined) {
    // The erasure was confirmed when it began, but perhaps not for this table.
    const effects = tableEffectsOf(options.table, await checkTable(context, options.table, begun.topic));
    if (effects.length > 0) await confirm(context, { where: await clusterOf(context), effects });
  }
  return { topic: begun.topic, plan: null, begun };
}
