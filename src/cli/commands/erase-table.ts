// The part of dlog erase that concerns --table.
import { existsSync } from 'node:fs';
import { ClientError, type ErasurePlan, type TopicInfo } from '../../client/index.ts';
import type { PartitionLines } from '../../common/contract/erasure.ts';
import type { LineSearch, LivingPartition, TableSurvey } from '../../pod-logs/export/index.ts';
import type { ErasedTopic } from '../../storage/log/index.ts';
import { type CommandContext, deadlineOf } from '../context.ts';
import { CliError } from '../failures.ts';
import { Progress } from '../progress.ts';
import { exportTable, withBucket } from './bucket.ts';

/** Rejects unless the table can be erased. `erased` is a plan, or a topic whose erasure has begun. */
export async function checkTable(
  context: CommandContext,
  table: string,
  erased: ErasurePlan | string,
): Promise<TableSurvey> {
  const source = await sourceOf(context);
  checkExists(table);
  return unobstructed(
    await look(context, source, table, typeof erased === 'string' ? erased : erasedBy(erased)),
  );
}

function checkExists(table: string): void {
  if (!table.startsWith('s3://') && !existsSync(table))
    throw new CliError('usage', `there is no table in ${table}`);
}

function unobstructed(survey: TableSurvey): TableSurvey {
  if (survey.obstacle !== null)
    throw new CliError('usage', survey.obstacle, { hint: 'nothing was changed; check --table' });
  return survey;
}

/** Call it once the bucket is done. Resolves with the copies that a new listing of the table shows afterwards. */
export async function eraseInTable(context: CommandContext, table: string, topic: string): Promise<string[]> {
  const source = await sourceOf(context);
  const { topics } = await look(context, source, table, topic);
  const options = { to: table, topic: [...new Set([topic, ...topics])] };
  await exportTable({ ...context, invocation: { ...context.invocation, options } }, source, {
    looksAgain: true,
  });
  const { whole, partly, remaining } = await look(context, source, table, topic);
  const [left] = [...whole, ...partly];
  return [...remaining, ...(left === undefined ? [] : [`${table}/${left} still has erased records`])];
}

/** Finds the matching lines that only the table still has. Call it after the search of the log. Rejects as `checkTable` does. */
export async function linesInTable(
  context: CommandContext,
  table: string,
  search: LineSearch,
): Promise<{ lines: PartitionLines[]; survey: TableSurvey }> {
  const source = await sourceOf(context);
  checkExists(table);
  const topics = await context.client.topics({ signal: deadlineOf(context) });
  const living = new Map(topics.flatMap((topic) => partitionsOf(topic, topic === topics[0])));
  const { lines, survey } = await withTable(context, source, table, (code, target) =>
    code.findLines(target, search, async (id, saved) => {
      if (living.has(id) || saved === undefined) return living.get(id);
      // The list also lacks the topics that the token may not read. Their lines must not pass for expired ones.
      try {
        const topic = await context.client.topic(saved.topic, { signal: deadlineOf(context) });
        return new Map(partitionsOf(topic, topic.isDefault === true)).get(id);
      } catch (error) {
        if (error instanceof ClientError && error.code === 'unknown-topic') return undefined;
        throw error;
      }
    }),
  );
  return { lines, survey: unobstructed(survey) };
}

/** As in the names of table files. */
const idOf = (topicId: string, partition: number, isDefault: boolean): string =>
  `${isDefault ? 'default' : topicId}-${partition}`;

const partitionsOf = ({ name, id, partitions }: TopicInfo, isDefault: boolean): [string, LivingPartition][] =>
  partitions.map(({ partition, first }) => [
    idOf(id, partition, isDefault),
    { topic: name, topicId: id, first },
  ]);

/**
 * Call it once the bucket is done, also without lines: it removes the rows of all lines that the log lists as erased. Resolves with the
 * copies that remain when the table is read back.
 */
export async function eraseLinesInTable(
  context: CommandContext,
  table: string,
  lines: readonly PartitionLines[],
): Promise<string[]> {
  const source = await sourceOf(context);
  checkExists(table);
  const [first] = await context.client.topics({ signal: deadlineOf(context) });
  const given = new Map<string, readonly number[]>();
  for (const { topicId, partition, offsets } of lines) {
    const id = idOf(topicId, partition, topicId === first?.id);
    given.set(id, [...(given.get(id) ?? []), ...offsets]);
  }
  return await withTable(context, source, table, async (code, target) => {
    const results = code.exportTable({
      ...target,
      cluster: undefined,
      topics: await code.foldersOfLines(target, given),
      retentionMs: Infinity,
      worker: { index: 0, count: 1 },
      onlyErases: true,
      looksAgain: true,
      now: Date.now,
      note: (text) => context.terminal.note(text),
    });
    const problems: string[] = [];
    for await (const result of results) problems.push(...result.problems);
    return [...problems, ...(await code.copiesOfLines(target, given))];
  });
}

/** The URL of the log's folder. The backup that a follower names may have been erased already. */
async function sourceOf(context: CommandContext): Promise<string> {
  const { bucket } = await context.client.status({ signal: deadlineOf(context) });
  if (!bucket?.backup) throw new CliError('usage', '--table needs a log with a bucket');
  return bucket.backup.slice(0, bucket.backup.lastIndexOf('/backups/'));
}

type Code = typeof import('../../pod-logs/export/index.ts');

function withTable<T>(
  { terminal }: CommandContext,
  source: string,
  table: string,
  work: (code: Code, target: Parameters<Code['findLines']>[0]) => Promise<T>,
): Promise<T> {
  return withBucket(terminal, async (_, stores) => {
    const code = await import('../../pod-logs/export/index.ts');
    let done = 0;
    let progress: Progress | undefined;
    const onProgress = (records: number, part: number): void => {
      terminal.signal.throwIfAborted();
      if (terminal.progress) progress ??= new Progress(terminal.progress, { part: () => done });
      progress?.advance({ records, bytes: 0 });
      done = part;
    };
    try {
      const place = table.startsWith('s3://') ? stores(table) : await code.folderAt(table);
      return await work(code, { stores, source, place, onProgress });
    } catch (error) {
      if (!(error instanceof Error && 'syscall' in error)) throw error;
      throw new CliError('file-error', `cannot use ${table}: ${error.message}`);
    } finally {
      progress?.end();
    }
  });
}

const look = (
  context: CommandContext,
  source: string,
  table: string,
  erased: ErasedTopic | string,
): Promise<TableSurvey> =>
  withTable(context, source, table, (code, target) => code.surveyTable(target, erased));

const erasedBy = ({ topic, partitions, deletedIds, deletedBelow }: ErasurePlan): ErasedTopic => ({
  name: topic,
  at: deletedBelow,
  starts: Object.fromEntries(partitions.map(({ id, erased }) => [id, erased.at(-1)?.to ?? 0])),
  spans: Object.fromEntries(partitions.map(({ id, erased }) => [id, erased])),
  tombstones: Object.fromEntries(partitions.map(({ id, tombstonesBelow }) => [id, tombstonesBelow])),
  deleted: deletedIds.map((id) => ({ id, createdAt: 0 })),
});
