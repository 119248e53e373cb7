// dlog backup, and the commands that read a bucket and need no logger: dlog bucket list, dlog bucket export and dlog restore --from.

import { existsSync } from 'node:fs';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { InvalidArgumentError, Option } from '@commander-js/extra-typings';
import { LoggerError } from '../../common/errors.ts';
import { parseDurationMs, UNITS_MS } from '../../common/lib/duration.ts';
import { notEmpty, wholeNumber } from '../../common/lib/option-values.ts';
import { grouped, printableJson } from '../../common/lib/text.ts';
import type { Exported, ExportOptions as RunOptions } from '../../pod-logs/export/index.ts';
import type { Found, SavedPartition, Stores } from '../../storage/bucket/index.ts';
import { confirm } from '../confirm.ts';
import { type CommandContext, deadlineOf, type Given, type Terminal } from '../context.ts';
import { example, examples, type OptionsOf, type Parent, runs } from '../definition.ts';
import { CliError } from '../failures.ts';
import { counted } from '../numbers.ts';
import { all, bucketUrl, moment } from '../option-values.ts';
import { jsonLine, line, table } from '../output.ts';
import { ERASE_LINE, Progress } from '../progress.ts';
import { topicPattern } from './matching.ts';
import { takeOver } from './take-over.ts';

const READ_BYTES = 1024 * 1024;

type Code = typeof import('../../storage/bucket/index.ts');

export async function withBucket<T>(
  terminal: Terminal,
  work: (code: Code, stores: Stores) => Promise<T>,
): Promise<T> {
  // Imported here because no other command needs the S3 client.
  const code = await import('../../storage/bucket/index.ts');
  const ending = new AbortController();
  try {
    return await work(code, code.s3Stores(AbortSignal.any([ending.signal, terminal.signal])));
  } catch (error) {
    terminal.signal.throwIfAborted();
    if (!(error instanceof LoggerError)) throw error;
    if (error instanceof code.NewerBackup)
      throw new CliError('version-too-old', error.message, { hint: 'use a newer dlog' });
    throw new CliError('bucket-failed', error.message);
  } finally {
    ending.abort();
  }
}

const timeOf = ({ backup }: Found): string => new Date(backup.timeMs).toISOString();
const urlOf = ({ url, backup }: Found): string => `${url}/${backup.key}`;
const offsetsIn = ({ backup }: Found): number =>
  backup.partitions.reduce((sum, { start, end }) => sum + end - start, 0);

const exportCommand = (bucket: Parent) =>
  bucket
    .command('export')
    .summary('print a topic as JSON lines, or write topics as a Parquet table')
    .description(
      'Prints the records of a topic from the newest backup as JSON lines in the format of the HTTP API, one partition after another. With --format parquet, adds new records to a table for Spark, Trino or DuckDB, and removes the files of deleted topics. If the URL contains several releases, use --cluster to choose which one to export to the table.',
    )
    .argument('<url>', 'the URL of a bucket, of a log in it, or of one backup', bucketUrl)
    .option(
      '--topic <name>',
      "topic to export (default: the default topic). For a table, it is repeatable and can be a prefix such as 'pods*' (default: all topics)",
      all(topicPattern),
    )
    .option('--partition <n>', 'export only this partition', wholeNumber(0, 999_999))
    .addOption(
      new Option('--format <format>', 'write a table in this format')
        .choices(['parquet'])
        .conflicts('partition'),
    )
    .option('--to <place>', 'folder or S3 prefix of the table', place)
    .option(
      '--retention <time>',
      'delete days of data older than this from the table, such as 365d (default: keep all)',
      retention,
    )
    .option(
      '--worker <i/n>',
      'split the export between n workers and run only one share, such as 0/2 or 1/2',
      worker,
    )
    .option('--take-over', 'instead of exporting, let a restored log take over the table of its original log')
    .option('--yes', 'take over a table, or let --retention delete records, without asking for confirmation')
    .addHelpText(
      'after',
      examples(
        'dlog bucket export s3://my-bucket/logs --topic orders > orders.jsonl',
        'dlog bucket export s3://my-bucket/logs --format parquet --to s3://my-bucket/table',
      ),
    );

type ExportOptions = OptionsOf<typeof exportCommand>;

export const place = (text: string): string =>
  /^\w{2,}:\//.test(text) ? bucketUrl(text).replace(/\/$/, '') : resolve(notEmpty(text));

function retention(text: string): number {
  const retentionMs = parseDurationMs(text) ?? 0;
  // 12m could be meant as months, and would empty the table.
  if (retentionMs >= UNITS_MS.d) return retentionMs;
  throw new InvalidArgumentError('Expected at least a day, such as 30d.');
}

function worker(text: string): { index: number; count: number } {
  const [, index = 0, count = 0] = /^(\d{1,4})\/(\d{1,4})$/.exec(text)?.map(Number) ?? [];
  if (index < count) return { index, count };
  throw new InvalidArgumentError('Expected an index from 0 and the number of workers, such as 0/2.');
}

function exportProblem({ options, global }: Given<ExportOptions>): string | null {
  if (options.format) return options.to ? null : '--format parquet needs --to';
  if (global.cluster && !global.consul) return '--cluster needs --format parquet';
  if (options.takeOver) return '--take-over needs --format parquet';
  const forTable = (['to', 'retention', 'worker'] as const).find((name) => options[name] !== undefined);
  return forTable ? `--${forTable} needs --format parquet` : null;
}

const listCommand = (bucket: Parent) =>
  bucket
    .command('list')
    .summary('list the backups in a bucket')
    .description(
      'Lists the newest backup of each log in a bucket, and shows which other logs still depend on its folder. If the URL is the folder of one log, also lists its earlier backups.',
    )
    .argument('<url>', 'the URL of a bucket, or of a log in it', bucketUrl)
    .option(
      '--before <time>',
      'list the last backup of each log before this time, such as 2026-01-31T18:00Z or 2h',
      moment,
    )
    .addHelpText('after', example('dlog bucket list s3://my-bucket/logs'));

type ListOptions = OptionsOf<typeof listCommand>;

export function addBucketCommands(dlog: Parent): void {
  runs(
    dlog
      .command('backup')
      .summary('back up the log to the bucket now')
      .description(
        'Waits until all records that are committed so far are saved in the bucket, and prints the URL of that backup.',
      )
      .addHelpText('after', example('dlog backup && dlog topics delete orders')),
    { act: backUp, roles: ['operate'] },
  );
  const bucket = dlog
    .command('bucket')
    .summary('list the backups in a bucket, or export a topic')
    .description(
      'Reads a bucket directly, using the endpoint and credentials in the AWS_* environment variables. No logger needs to be running.',
    )
    .addHelpText('after', example('dlog bucket list s3://my-bucket/logs'))
    .helpCommand(false);
  runs(listCommand(bucket), { act: listBucket, roles: [] });
  runs(exportCommand(bucket), {
    act: (context, source) =>
      (context.invocation.options.format ? exportTable : exportTopic)(context, source),
    roles: [],
    choosesCluster: true,
    check: exportProblem,
  });
}

async function backUp(context: CommandContext): Promise<void> {
  const { client, invocation, terminal } = context;
  const made = await client.backup({ signal: deadlineOf(context) });
  terminal.out(invocation.json ? jsonLine(made) : line(made.url));
}

function listBucket({ invocation, terminal }: CommandContext<ListOptions>, source: string): Promise<void> {
  const { before } = invocation.options;
  return withBucket(terminal, async (code, stores) => {
    const { all, damage } = await code.listBackups(stores, source, before);
    // A log that is not listed, because it is damaged, may need any folder.
    const isOverview = code.sourceOf(source).folder === null && before === undefined && damage === null;
    const dependents = isOverview ? await code.dependentsOf(stores, all) : null;
    const backups = all.map(({ backup }) => backup);
    const rows = all.map((found) => {
      const topics = [...new Set(found.backup.partitions.map(({ topic }) => topic))];
      const { cluster, origin, key } = found.backup;
      const use = dependents && {
        replaced: code.isReplaced(found.backup, backups),
        neededBy: [...(dependents.get(code.folderOf(key)) ?? [])],
      };
      const row = {
        time: timeOf(found),
        cluster,
        records: offsetsIn(found),
        topics,
        origin,
        url: urlOf(found),
      };
      const cells = [row.time, cluster, String(topics.length), grouped(row.records), row.url];
      return { json: { ...row, ...use }, cells: use ? [...cells, stateOf(use)] : cells };
    });
    const head = ['TIME', 'CLUSTER', 'TOPICS', 'RECORDS', 'BACKUP', ...(isOverview ? ['STATE'] : [])];
    if (invocation.json) terminal.out(rows.map(({ json }) => jsonLine(json)).join(''));
    else terminal.out(table([head, ...rows.map(({ cells }) => cells)]));
    if (damage !== null) throw damage;
  });
}

function stateOf({ replaced, neededBy }: { replaced: boolean; neededBy: readonly string[] }): string {
  const state = replaced ? 'replaced' : 'current';
  if (neededBy.length > 0) return `${state}, needed by ${neededBy.join(', ')}`;
  return replaced ? `${state}, not needed` : state;
}

function exportTopic({ invocation, terminal }: CommandContext<ExportOptions>, source: string): Promise<void> {
  const { topic, partition } = invocation.options;
  return withBucket(terminal, async (code, stores) => {
    const { url, backup } = await code.findBackup(stores, source);
    const { chunkOf, LINES } = await import('../../interfaces/http/index.ts');
    const { endOffsetOf, plainBatches, unmerged, wholeBatches } = await import('../../common/batch/index.ts');
    const reader = new code.Reader(stores);
    reader.remember(url, backup);
    for (const { id, start, end, partition: index } of chosen(backup.partitions, topic?.at(-1), partition)) {
      const format = { ...LINES, end: `,"partition":${index}${LINES.end}` };
      for (let offset = start; offset < end;) {
        const stored = await reader.read(
          { url, backup: backup.key },
          id,
          { from: offset, to: end },
          READ_BYTES,
        );
        if (stored.length === 0) break;
        const plain = await plainBatches([await unmerged(stored, offset, READ_BYTES)], READ_BYTES);
        const batches = await wholeBatches(plain, offset, READ_BYTES);
        const below = endOffsetOf(batches.at(-1) as Buffer);
        const rows = chunkOf(batches, { offset, inRow: null }, below, format, Infinity).bytes;
        if (!terminal.out(printableJson(rows.toString()))) await terminal.drained();
        offset = below;
      }
    }
  });
}

export function exportTable(
  context: CommandContext<ExportOptions>,
  source: string,
  { looksAgain = false } = {},
): Promise<void> {
  const { invocation, terminal } = context;
  const {
    to = '',
    topic = ['*'],
    retention = Infinity,
    worker = { index: 0, count: 1 },
  } = invocation.options;
  return withBucket(terminal, async (code, stores) => {
    const isInBucket = to.startsWith('s3://');
    if (isInBucket && to.split('/').some(code.isFolder))
      throw new CliError('usage', `${to} is inside the backup folder of a log`, {
        hint: 'choose a location outside that folder for --to',
      });
    const tables = await import('../../pod-logs/export/index.ts');
    // By default V8 lets garbage grow to three times the live heap, and the young generation to 128 MiB.
    setFlagsFromString('--heap-growing-percent=50');
    setFlagsFromString('--semi-space-growth-factor=1');
    let done = 0;
    const progress = terminal.progress && new Progress(terminal.progress, { part: () => done });
    const problems: string[] = [];
    let unconfirmed: string | null = null;
    try {
      if (invocation.options.takeOver) return await takeOver(context, stores, source, to);
      const place = isInBucket ? stores(to) : await tables.folderAt(to);
      const target = { stores, source, cluster: invocation.cluster, place };
      const run: RunOptions = {
        ...target,
        topics: topic,
        retentionMs: retention,
        worker,
        looksAgain,
        now: Date.now,
        note(text) {
          terminal.progress?.write(ERASE_LINE);
          terminal.note(text);
        },
        onProgress(records, part) {
          terminal.signal.throwIfAborted();
          progress?.advance({ records, bytes: 0 });
          done = part;
        },
      };
      const mustAsk = retention < Infinity && !invocation.options.yes;
      const effect = mustAsk ? expiryOf(await tables.expiredFiles(run)) : null;
      // A scheduled export without --yes must still save the new records, which may soon leave the backups.
      if (terminal.confirm === null) unconfirmed = effect;
      else if (effect !== null) await confirm(context, { where: `the table ${to}`, effects: [effect] });
      for await (const result of tables.exportTable(unconfirmed ? { ...run, retentionMs: Infinity } : run)) {
        terminal.progress?.write(ERASE_LINE);
        terminal.out(invocation.json ? jsonLine(result) : line(summaryOf(result)));
        problems.push(...result.problems);
      }
    } catch (error) {
      if (!(error instanceof Error && 'syscall' in error)) throw error;
      throw new CliError('file-error', `cannot write ${to}: ${error.message}`, {
        hint: 'the next run continues where this one stopped',
      });
    } finally {
      progress?.end();
    }
    if (problems.length > 0)
      throw new CliError('bucket-failed', `the table lacks records: ${problems.join('; ')}`, {
        hint: 'see docs/reference/export.md#errors',
      });
    if (unconfirmed)
      throw new CliError(
        'not-confirmed',
        `the new records were exported, but --retention was not applied: it would ${unconfirmed}`,
      );
  });
}

function expiryOf(
  files: readonly { readonly from: number; readonly to: number; readonly date: string }[],
): string | null {
  if (files.length === 0) return null;
  const records = files.reduce((sum, { from, to }) => sum + to - from, 0);
  const dates = files.map(({ date }) => date).sort();
  return `delete up to ${counted(records, 'record')} of the days from ${dates[0]} to ${dates.at(-1)}`;
}

const summaryOf = ({ release, records, files, removed, backupTime, backupAgeMs }: Exported): string =>
  `${release}: wrote ${counted(records, 'record')} in ${counted(files, 'file')}, removed ${counted(removed, 'file')}; the backup is from ${backupTime}, ${grouped(Math.round(backupAgeMs / 1000))} s ago`;

function chosen(all: readonly SavedPartition[], topic?: string, partition?: number): SavedPartition[] {
  const ofTopic = all.filter((saved) => (topic === undefined ? saved.isDefault : saved.topic === topic));
  if (ofTopic.length === 0) {
    const hint = `it has: ${[...new Set(all.map((saved) => saved.topic))].join(', ')}`;
    throw new CliError('bucket-failed', `the backup has no topic ${topic}`, { hint });
  }
  const wanted = ofTopic.filter((saved) => partition === undefined || saved.partition === partition);
  if (wanted.length > 0) return wanted;
  throw new CliError('bucket-failed', `the topic has only the partitions 0 to ${ofTopic.length - 1}`);
}

/** Checks the backup, and leaves its URL in a new data directory. The logger does the rest: see src/logger/restore.ts. */
export function restoreFromBucket(
  context: CommandContext<{ readonly yes?: true }>,
  directory: string,
  from: string,
): Promise<void> {
  const { invocation, terminal } = context;
  return withBucket(terminal, async (code, stores) => {
    const { RESTORE_FILE, STATE_FILE } = await import('../../storage/log/index.ts');
    if (existsSync(join(directory, STATE_FILE)))
      throw new CliError('usage', `${directory} already contains a log`, {
        hint: 'restore into a new directory',
      });
    const found = await code.findBackup(stores, from);
    await code.seedOf(stores, found);
    // The folder and not the backup, which a log that still runs would sweep.
    const isOne = code.sourceOf(from).backup !== null;
    const order = isOne ? urlOf(found) : `${found.url}/${code.folderOf(found.backup.key)}`;
    const file = join(directory, RESTORE_FILE);
    const former = existsSync(file) ? (await readFile(file, 'utf8')).trim() : order;
    if (former !== order)
      await confirm(context, {
        where: resolve(directory),
        effects: [`restore ${order} instead of ${former}`],
      });
    await mkdir(directory, { recursive: true });
    await writeFile(file, `${order}\n`, { flush: true });
    if (invocation.json) terminal.out(jsonLine({ directory, backup: urlOf(found), time: timeOf(found) }));
    else
      terminal.out(
        line(
          `${directory} will be restored from the backup of ${timeOf(found)} (cluster ${found.backup.cluster}, ${counted(offsetsIn(found), 'record')})${isOne ? '' : ', or from a later one if the original cluster is still running'}. Do the same for the other loggers, then start them with the same AWS_* variables.`,
        ),
      );
  });
}
