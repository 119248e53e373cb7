// dlog tail: prints the last records, or those from an offset or a time on, up to the end of the log or continuously. It reads records
// only as fast as it prints them, and holds one answer of a logger for each partition, however few records match.

import { Option } from '@commander-js/extra-typings';
import { ClientError, type ReadRecord } from '../../client/index.ts';
import { notEmpty, wholeNumber } from '../../common/lib/option-values.ts';
import { confirmIfAny, yesOptionTo } from '../confirm.ts';
import { type CommandContext, deadlineOf, type Given } from '../context.ts';
import { examples, type OptionsOf, type Parent, partitionOption, runs, topicOption } from '../definition.ts';
import { exactOffset, format, moment, offset, pattern, utf8 } from '../option-values.ts';
import { FORMAT_FIELDS, namesFields, type PrintedRecord, printerOf } from '../record-text.ts';
import { TailGroup } from './tail-group.ts';
import { byTime, followAll } from './tail-partitions.ts';

const DEFAULT_LAST_RECORDS = 10;
/** Of one request. An answer also ends at about 8 MiB. */
const READ_RECORDS = 10_000;

type Filter = (record: ReadRecord) => boolean;

interface Offsets {
  readonly partition: number;
  readonly first: number;
  readonly commit: number;
}

/** What it takes to read one partition. */
interface Reading extends CommandContext {
  readonly partition: number;
  /** Of one request. */
  readonly pageRecords: number;
}

const tailCommand = (dlog: Parent) =>
  dlog
    .command('tail')
    .summary('print records')
    .description(
      'Prints the last ten records, or all records from a given offset or time. On a terminal, each value is preceded by its offset, time and key.',
    )
    .addOption(
      new Option(
        '-n, --last <n>',
        'start with the last n records, counting only records that match the filters and --since (default: 10)',
      )
        .argParser(wholeNumber(0, 999_999_999))
        .conflicts('from'),
    )
    .addOption(
      new Option('--from <offset>', 'first record to print: an offset, earliest or latest')
        .argParser(offset)
        .conflicts('since'),
    )
    .option(
      '--since <time>',
      'start at this time: a date such as 2026-01-31 or 2026-01-31T12:00Z (local time if it has no zone), a time of day such as 14:02, a Unix timestamp, or an age such as 90s, 10m, 2h or 1d (by the clock of this machine)',
      moment,
    )
    .option('-f, --follow', 'keep printing records as they are committed')
    .option('--to <offset>', 'offset of the last record to print', exactOffset)
    .addOption(
      new Option('--until <time>', 'stop before this time, in any format that --since accepts')
        .argParser(moment)
        .conflicts('follow'),
    )
    .option('--count <n>', 'stop after n records', wholeNumber(1, 999_999_999))
    .option('--key <key>', 'print only records with this key', utf8)
    .option(
      '--grep <pattern>',
      'print only records whose value or key matches this JavaScript regular expression, such as "(?i:error)"; bytes that are not UTF-8 match as U+FFFD',
      pattern,
    )
    .option('--format <template>', 'print each record in this format, using the fields listed below', format)
    .addOption(
      new Option(
        '-g, --group <id>',
        'resume from the committed offset of this consumer group (or from --from or the beginning if it has none), and commit the offsets of the printed records',
      )
        .argParser(notEmpty)
        .conflicts(['last', 'since']),
    )
    .addOption(yesOptionTo('let --key, --grep or --from skip unread records of the group'))
    .addOption(topicOption())
    .addOption(partitionOption('all; offsets and --last then apply to each partition'))
    .addHelpText('after', `\n${formatHelp()}`)
    .addHelpText(
      'after',
      examples(
        'dlog tail -n 100 --follow',
        'dlog tail --topic orders --group billing',
        'dlog tail --since 2h --until 1h --grep "timeout|refused"',
        "dlog tail --from earliest --format '%o %t %k %v'",
      ),
    );

export type TailOptions = OptionsOf<typeof tailCommand>;

function formatHelp(): string {
  const fields = Object.entries(FORMAT_FIELDS).map(([letter, [meaning]]) => `  %${letter}  ${meaning}`);
  return `Fields of --format:
${fields.join('\n')}

The template can contain \\n, \\r, \\t, \\0 and \\\\. A newline is added unless the template ends with
such a control character.`;
}

const check = ({ options }: Given<TailOptions>): string | null =>
  namesFields(options.format) ? 'tail does not parse records: for %{NAME}, use dlog search --follow' : null;

export function addTailCommand(dlog: Parent): void {
  runs(tailCommand(dlog), { act: tail, roles: ['read'], check });
}

async function tail(given: CommandContext<TailOptions>): Promise<void> {
  const { invocation } = given;
  const options = invocation.options;
  const ending = new AbortController();
  const terminal = { ...given.terminal, signal: AbortSignal.any([given.terminal.signal, ending.signal]) };
  const context = { ...given, terminal };
  const print = printerOf({
    json: invocation.json,
    template: options.format ?? null,
    isScreen: terminal.isScreen,
  });
  let { wanted, total } = await partitionsToRead(context);
  let missing = options.count ?? Number.POSITIVE_INFINITY;
  await using group = options.group === undefined ? null : await TailGroup.open(options.group, context);
  await confirmIfAny(context, group?.skipsIn(wanted, options.from, filterOf(options) !== null) ?? []);

  const printAll = async (records: AsyncIterable<PrintedRecord>): Promise<void> => {
    for await (const record of records) {
      if (missing === 0) return;
      missing -= 1;
      if (!terminal.out(print(record))) await terminal.drained();
      group?.printed(record.partition ?? wanted[0]?.partition ?? 0, record.offset);
      if (missing === 0) return ending.abort();
    }
  };
  const open = async function* (offsets: Offsets, asked = options): AsyncGenerator<PrintedRecord> {
    const { partition } = offsets;
    const reading = { ...context, partition, pageRecords: Math.ceil(READ_RECORDS / wanted.length) };
    const from = group?.startOf(offsets, asked.from);
    for await (const record of recordsIn(
      offsets,
      from === undefined ? asked : { ...asked, from },
      reading,
      wanted.length > 1,
    ))
      yield total > 1 ? { ...record, partition } : record;
  };
  if (!options.follow) return await printAll(byTime(wanted.map((offsets) => open(offsets))));
  const added = async (): Promise<Promise<void>[]> => {
    if (invocation.client.topic === undefined || invocation.client.partition !== undefined) return [];
    const known = wanted.length;
    const now = await partitionsToRead(context, terminal.signal);
    if (now.total > total) ({ wanted, total } = now);
    return wanted.slice(known).map((offsets) => printAll(open(offsets, { ...options, from: 'earliest' })));
  };
  try {
    await followAll(
      wanted.map((offsets) => printAll(open(offsets))),
      added,
      ending,
    );
  } catch (error) {
    if (!given.terminal.signal.aborted) throw error;
  }
}

/** The records of one partition that the options ask for. Among several, one may end before the offset that they name. */
async function* recordsIn(
  offsets: Offsets,
  options: TailOptions,
  context: Reading,
  isOneOfSeveral: boolean,
): AsyncGenerator<ReadRecord> {
  const { client, terminal, partition } = context;
  const matches = filterOf(options);
  const below = await limitOf(options, context);
  const from = await startOf(options, context, { ...offsets, below, matches });
  let end = offsets.commit;
  if (typeof from === 'number' && from > end && !isOneOfSeveral) {
    // This logger may lag behind. Only the leader can tell whether the offset exists.
    const wanted = { offset: from, limit: 1, linearizable: true, partition, signal: deadlineOf(context) };
    end = (await client.read(wanted)).commit;
  }
  if (typeof from === 'number' && from >= below) return;
  const records = options.follow
    ? client.follow({ offset: from, partition, signal: terminal.signal })
    : recordsBetween(from, Math.min(end, below), context);
  for await (const record of records) {
    if (record.offset >= below) return;
    if (matches === null || matches(record)) yield record;
    if (record.offset + 1 === below) return;
  }
}

/** `total` counts all partitions of the topic. */
async function partitionsToRead(
  context: CommandContext,
  signal = deadlineOf(context),
): Promise<{ wanted: readonly Offsets[]; total: number }> {
  const { client, invocation } = context;
  const { topic, partition } = invocation.client;
  const all = topic === undefined ? [] : (await client.topic(topic, { signal })).partitions;
  const wanted = all.filter((one) => (partition ?? one.partition) === one.partition);
  if (wanted.length > 0) return { wanted, total: all.length };
  // A logger that has not caught up refuses this read, but its status shows the little that it has. The leader refuses it for a
  // partition that does not exist.
  const { commit } = await client.read({ offset: 'latest', limit: 1, signal });
  const first = topic === undefined ? (await client.status({ signal })).offsets.first : 0;
  return { wanted: [{ partition: partition ?? 0, first, commit }], total: all.length + 1 };
}

/** Null if every record matches. */
function filterOf({ key, grep }: TailOptions): Filter | null {
  if (key === undefined && grep === undefined) return null;
  return (record) => {
    const itsKey = textOf(record.key);
    if (key !== undefined && itsKey !== key) return false;
    return (
      grep === undefined || grep.test(textOf(record.value) ?? '') || (itsKey !== null && grep.test(itsKey))
    );
  };
}

/** Bytes that are not UTF-8 become U+FFFD, so the text around them can still be found. */
const textOf = (field: ReadRecord['value']): string | null =>
  field instanceof Uint8Array ? Buffer.from(field).toString('utf8') : field;

/** The offset that --to and --until end before; infinite without them. */
async function limitOf({ to, until }: TailOptions, context: Reading): Promise<number> {
  const afterLast = to === undefined ? Number.POSITIVE_INFINITY : to + 1;
  if (until === undefined) return afterLast;
  return Math.min(afterLast, await offsetAt(until, context));
}

const offsetAt = (timeMs: number, context: Reading): Promise<number> =>
  context.client.offsetAt(timeMs, { partition: context.partition, signal: deadlineOf(context) });

interface Range {
  readonly first: number;
  readonly commit: number;
  readonly below: number;
  readonly matches: Filter | null;
}

async function startOf(
  { since, from, count, last: asked }: TailOptions,
  context: Reading,
  { commit, below, matches, ...range }: Range,
): Promise<number | 'earliest'> {
  const first = since === undefined ? range.first : await offsetAt(since, context);
  if (since !== undefined && asked === undefined) return first;
  const last = asked ?? count ?? DEFAULT_LAST_RECORDS;
  if (from !== undefined) return from === 'latest' ? commit : from;
  const end = Math.min(commit, below);
  const start = Math.max(first, end - last);
  if (last === 0 || (matches === null && (start === first || !(await hasGaps(start, context))))) return start;
  return Math.max(first, await startOfMatches(last, matches ?? (() => true), { first, end }, context));
}

/** Whether compaction may have removed records from this offset on, so that offsets do not count them. */
async function hasGaps(offset: number, context: Reading): Promise<boolean> {
  const { client, partition } = context;
  return (
    (await client.read({ offset, limit: 1, partition, signal: deadlineOf(context) })).mayHaveGaps === true
  );
}

/** The offset of the `count`-th last record that matches, or of the first one if there are fewer. Searches backwards. */
async function startOfMatches(
  count: number,
  matches: Filter,
  { first, end }: { readonly first: number; readonly end: number },
  context: Reading,
): Promise<number> {
  let start = end;
  let missing = count;
  let span = READ_RECORDS;
  for (let below = end; below > first;) {
    const from = Math.max(first, below - span);
    const found: number[] = [];
    // Compaction can leave gaps of millions.
    span *= 2;
    try {
      for await (const record of recordsBetween(from, below, context)) {
        span = READ_RECORDS;
        if (matches(record)) found.push(record.offset);
      }
    } catch (error) {
      // Retention has reached this part of the log during the search.
      if (error instanceof ClientError && error.code === 'offset-gone') return start;
      throw error;
    }
    if (found.length >= missing) return found.at(-missing) as number;
    missing -= found.length;
    start = found[0] ?? start;
    below = from;
  }
  return start;
}

async function* recordsBetween(
  from: number | 'earliest',
  end: number,
  context: Reading,
): AsyncGenerator<ReadRecord> {
  const { client, partition, pageRecords } = context;
  let next = from;
  while (next === 'earliest' || next < end) {
    const limit = next === 'earliest' ? pageRecords : Math.min(pageRecords, end - next);
    const answer = await client.read({ offset: next, limit, partition, signal: deadlineOf(context) });
    for (const record of answer.records) if (record.offset < end) yield record;
    if (answer.records.length === 0 && !(answer.mayHaveGaps && answer.next !== next)) return;
    next = answer.next;
  }
}
