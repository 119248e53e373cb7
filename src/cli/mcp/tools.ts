// The tools of dlog mcp. Each runs dlog's own commands, so agents and people get the same answer.
import * as z from 'zod';
import type { FoundRecord, SearchPage } from '../../client/index.ts';
import { PATTERN_SORTS } from '../../common/contract/search.ts';
import { noteDeletion, noteHints, noteNoMatch, quoted, type SearchContext } from '../commands/matching.ts';
import { searchOf } from '../commands/page.ts';
import { patterns } from '../commands/patterns.ts';
import { contextByTime } from '../commands/search-context.ts';
import { printTop } from '../commands/search-top.ts';
import { type PlaceOf, trouble } from '../commands/trouble.ts';
import { deadlineOf } from '../context.ts';
import { CliError } from '../failures.ts';
import { foundPrinterOf } from '../found-text.ts';
import { ROWS_MAX } from './answer.ts';

export interface Tool {
  readonly description: string;
  readonly input: z.ZodObject;
  /** The arguments become their flags. With `print`, only those that select lines do. */
  readonly commands: readonly string[];
  /** Without a topic it reads the pods' lines, as the page does, and not all topics. */
  readonly isOfPods?: true;
  /** Replaces the command's action, where an agent needs places and a cursor. */
  print?(context: SearchContext, input: object): Promise<void>;
}

const text = (description: string) => z.string().max(4096).describe(description).optional();
const count = (min: number, max: number, fallback: number) => z.int().min(min).max(max).default(fallback);

const QUERY =
  'Lucene query: whole words, *parts*, "phrases", field:value, ms:>100, /regex/, OR, NOT. Example: workload:cart level:>=warn. Lines have the fields namespace, workload, pod and container. stream:event finds Kubernetes Events, and exit_code:* finds crashes';
const SCOPE = z.strictObject({
  query: text(QUERY),
  namespace: text('Only pods in this namespace'),
  since: text('Start of the time range: an age such as 15m or 2d, or a time as in the results').default('1h'),
  until: text('End of the time range, in the same format as since'),
  topic: text('A topic, or a prefix such as app-*; by default all'),
  limit: count(1, ROWS_MAX, 30),
});
const SEARCH = SCOPE.extend({
  order: z.enum(['newest', 'oldest']).optional(),
  highest: text('Instead of order: a numeric field, such as duration, whose highest values come first'),
  lowest: text('Like highest, but the lowest values come first'),
  cursor: text('The cursor from the previous result; keep the other arguments'),
});
/** llama.cpp compiles a schema's pattern into a grammar, and knows no shorthand for a class of characters. */
const PLACE = z.string().regex(/^[a-zA-Z0-9_.-]{0,249}:[0-9]{1,6}:[0-9]{1,15}$/);
const CONTEXT = z.strictObject({ place: PLACE, before: count(0, 34, 10), after: count(0, 15, 5) });

export const TOOLS: Readonly<Record<string, Tool>> = {
  trouble: {
    description:
      'Start here, without arguments. Lists each workload that is broken, the most urgent first: its urgency, what is wrong, since when, its cause, a query for the tool search, and a place for the tool context.',
    input: SCOPE.extend({
      query: text('Only terms that select workloads, such as workload:cart'),
      since: text('Also lists the trouble that has ended since this age or time; by default 1h'),
      topic: text('A topic, or a prefix such as app-*; by default the topics with pod logs'),
      limit: count(1, ROWS_MAX, ROWS_MAX),
    }),
    commands: ['trouble'],
    isOfPods: true,
    print: (context, { limit }: z.infer<typeof SCOPE>) => trouble(context, limit, placesOf(context)),
  },
  changes: {
    description:
      'Lists the rows of the tool trouble, and then crashes, rollouts, and messages that are new, rising or stopped compared with the preceding period of the same length, the most severe first. It is slow on many lines, so name a namespace, and set since to just before the trouble began.',
    input: SCOPE,
    commands: ['patterns --changed'],
    print: printChanges,
  },
  sources: {
    description: 'Lists the namespaces and workloads that you may read, and the fields of their lines.',
    input: SCOPE.extend({ limit: count(1, 200, 40) }),
    commands: ['stats --by=namespace,workload,service', 'fields'],
  },
  search: {
    description: 'Finds lines, the newest first. Each row begins with its place, for the tool context.',
    input: SEARCH,
    commands: ['search'],
    print: printMatches,
  },
  context: {
    description:
      'Shows the line at a place and the surrounding lines of its container, such as the last lines before a crash.',
    input: CONTEXT,
    commands: ['search'],
    print: printContext,
  },
  statistics: {
    description: 'Counts lines in groups, optionally over time, and measures a number, duration or size.',
    input: SCOPE.extend({
      by: text('Fields to group by, such as workload,level'),
      field: text('The field to measure'),
      distinct: text('Counts the different values of this field'),
      share: text('A second query, such as status:>=500. Gives the share of lines that match it too'),
      sort: text(
        'count, bytes (of the lines as written, before compression), sum, avg, min, max, distinct, share, or a percentile such as p95',
      ),
      buckets: z
        .int()
        .min(1)
        .max(60)
        .describe('Divides the time range into at most this many intervals, with a row for each')
        .optional(),
    }),
    commands: ['stats'],
  },
  patterns: {
    description: 'Groups lines by their message, to find the messages with the most lines or bytes.',
    input: SCOPE.extend({
      sort: text(`${PATTERN_SORTS.join(' or ')} (of the lines as written, before compression)`),
    }),
    commands: ['patterns'],
  },
};

/** Small models write a number as text, and null for an argument that they do not need. */
export function argumentsOf({ input }: Tool, given: unknown): unknown {
  if (typeof given !== 'object' || given === null) return given ?? {};
  const { properties = {} } = z.toJSONSchema(input);
  const entries = Object.entries(given).filter(([, value]) => value !== null);
  const converted = entries.map(([name, value]) => {
    const schema = properties[name];
    const type = typeof schema === 'object' && schema.type;
    if (type === 'integer' && typeof value === 'string' && /^\d+$/.test(value)) return [name, Number(value)];
    return [name, type === 'string' && typeof value === 'number' ? String(value) : value];
  });
  return Object.fromEntries(converted);
}

const placesOf =
  ({ invocation }: SearchContext): PlaceOf =>
  ({ topic = invocation.client.topic ?? '', partition, offset }) =>
    `  (place ${topic}:${partition}:${offset})`;

function printChanges(context: SearchContext, { limit }: z.infer<typeof SCOPE>): Promise<void> {
  const invocation = { ...context.invocation, options: { ...context.invocation.options, limit } };
  return patterns({ ...context, invocation }, placesOf(context));
}

async function printMatches(context: SearchContext, input: z.infer<typeof SEARCH>) {
  const { limit, order, cursor } = input;
  // Small models send an empty text for an argument that they do not need.
  const [highest, lowest] = [input.highest || undefined, input.lowest || undefined];
  if (highest === undefined && lowest === undefined) return await printPage(context, input);
  if ((highest && lowest) || order || cursor)
    throw new CliError(
      'usage',
      'highest and lowest cannot be combined with each other, or with order or cursor',
      {
        hint: "see the tool's schema",
      },
    );
  await printTop(context, { highest, lowest, limit, fields: true }, ({ records, unit }) =>
    printRows(context, records, unit),
  );
}

async function printPage(context: SearchContext, { limit, order, cursor }: z.infer<typeof SEARCH>) {
  const { client, invocation, terminal, matches } = context;
  const [signal, lastPageMs] = [deadlineOf(context), performance.now() + invocation.timeoutMs / 2];
  const pages: SearchPage[] = [];
  const wanted = { ...matches, limit, order, cursor, sort: 'time', fields: true, signal } as const;
  for await (const page of client.search(wanted)) {
    pages.push(page);
    noteDeletion(context, page.hints);
    if (page.partial) terminal.note('incomplete: matches may be missing; see the hints, or narrow --since');
    // The page after an early one may outlast the deadline, which would lose these rows.
    const isEarly = page.records.length > 0 && page.hints?.some(({ code }) => code === 'index-behind');
    if (isEarly || performance.now() > lastPageMs) break;
  }
  const [records, last] = [pages.flatMap((page) => page.records), pages.at(-1) as SearchPage];
  printRows(context, records);
  // A cursor grows with the number of topics, and a long one would be cut.
  const next = `${last.cursor}`.length < 800 ? `--cursor ${last.cursor}` : '--namespace or a shorter period';
  if (!last.complete) terminal.note(`incomplete: more lines may match; go on with ${next}`);
  if (records.length > 0) noteHints(context, last.hints);
  else await noteNoMatch(context, { complete: last.complete && !last.partial, hints: last.hints });
  terminal.note(`the user can open this search with dlog page ${quoted(searchOf(context))}`);
}

async function printContext(context: SearchContext, { place, ...lines }: z.infer<typeof CONTEXT>) {
  const [topic, partition, offset] = place.split(':');
  const line = { ...(topic && { topic }), partition: Number(partition), offset: Number(offset) };
  const wanted = { ...lines, fields: true, signal: deadlineOf(context) };
  const found = await contextByTime(context, line, wanted);
  printRows(context, found.records);
  if (!found.complete) context.terminal.note('incomplete: time ran out, so lines may be missing');
}

function printRows(
  { invocation, terminal }: SearchContext,
  records: readonly FoundRecord[],
  unit: string | null = null,
) {
  const form = { json: false, template: null, isScreen: false, showsFields: true, namesNamespace: true };
  const texts = foundPrinterOf({ ...form, unit })(records);
  for (const [at, { topic = invocation.client.topic ?? '', partition, offset }] of records.entries())
    terminal.out(`${topic}:${partition}:${offset}  ${texts[at]}`);
}
