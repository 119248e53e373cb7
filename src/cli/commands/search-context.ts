// dlog search -A, -B and -C: prints matches among the lines of their source, as grep does. No line is printed twice, and -- stands
// between lines that do not follow each other.
import {
  ClientError,
  type ContextOptions,
  type FoundRecord,
  type SearchContext,
} from '../../client/index.ts';
import { SEARCH_PARAMETERS } from '../../common/contract/search.ts';
import { type Find, isEvent, linesAround } from '../../common/display/pod-lines.ts';
import { type CommandContext, deadlineOf } from '../context.ts';
import type { LineRole } from '../found-text.ts';

export type Place = Pick<FoundRecord, 'topic' | 'partition' | 'offset'>;

export interface Around {
  readonly before: number;
  readonly after: number;
  readonly same: readonly string[] | undefined;
  readonly fields: boolean | undefined;
}

const idOf = ({ topic, partition, offset }: Place): string => `${topic} ${partition} ${offset}`;

type Sides = ContextOptions & Pick<Around, 'before' | 'after'>;

/** The context of a record. That of a pod is in the order of time, and counts only the program's lines. */
export async function contextByTime(
  context: CommandContext<unknown>,
  place: Place,
  wanted: Sides,
): Promise<SearchContext> {
  const { client, terminal, invocation } = context;
  const { before, after, fields, signal } = wanted;
  const alone = await client.searchContext(place, { ...wanted, before: 0, after: 0 });
  const [middle] = alone.records;
  if (middle?.source?.pod === undefined) return await client.searchContext(place, wanted);
  const topics = place.topic === undefined ? undefined : [place.topic];
  let complete = true;
  const find: Find<FoundRecord> = async function* (search) {
    // Only the whole log shows that a container has no earlier line, so each side ends with what it has found in its time.
    const endMs = performance.now() + invocation.timeoutMs / 4;
    for await (const page of client.search({ ...search, topics, sort: 'time', fields, signal })) {
      const isLate = !page.complete && performance.now() > endMs;
      if (page.partial || isLate) complete = false;
      yield isLate ? { ...page, cursor: null } : page;
      if (isLate) return;
    }
  };
  const { rows, lacksEvents } = await linesAround(find, middle, { timeMs: middle.timeMs, before, after });
  if (lacksEvents && !invocation.json) terminal.note('dlog: only the nearest Events are shown');
  return { records: rows, source: alone.source, complete };
}

/** The context in stored order, unless Events displace its lines. `first` is the place of the first record to print. */
async function contextOf(context: CommandContext<unknown>, match: Place, around: Around) {
  const { before, after, same, fields } = around;
  // One more line shows whether these follow the last printed one.
  const wanted = {
    before: Math.min(before + 1, SEARCH_PARAMETERS.context.max),
    after,
    same,
    fields,
    signal: deadlineOf(context),
  };
  const stored = await context.client.searchContext(match, wanted);
  const isByTime = same === undefined && stored.records.some((one) => isEvent(one) && one.source?.pod);
  const { records, complete } = isByTime ? await contextByTime(context, match, wanted) : stored;
  const middle = records.findIndex((record) => idOf(record) === idOf(match));
  const counted = records.flatMap((record, at) => (at < middle && !(isByTime && isEvent(record)) ? at : []));
  return { records, complete, first: [...counted, middle].at(-1 - before) ?? 0 };
}

/** `matches` are in the order to print. */
export async function printInContext(
  matches: readonly Place[],
  around: Around,
  print: (records: readonly FoundRecord[], role: LineRole) => Promise<void>,
  context: CommandContext<{ readonly format?: unknown; readonly plain?: true }>,
): Promise<void> {
  const { invocation, terminal } = context;
  // Rows of JSON get no separators.
  const { format, plain } = invocation.options;
  const isText = format !== undefined || plain || (terminal.isScreen && !invocation.json);
  const matching = new Set(matches.map(idOf));
  const printed = new Set<string>();
  let last: string | null = null;
  for (const match of matches) {
    const found = await contextOf(context, match, around).catch((error) => {
      // Retention has deleted it since the search.
      if (error instanceof ClientError && error.code === 'offset-gone') return null;
      throw error;
    });
    if (found === null) continue;
    const ids = found.records.map(idOf);
    for (const [at, record] of found.records.entries()) {
      const id = idOf(record);
      if (at < found.first || printed.has(id)) continue;
      const isApart = last !== null && ids[at - 1] !== last;
      if (isApart && isText) terminal.out('--\n');
      await print([record], matching.has(id) ? 'match' : 'context');
      printed.add(id);
      last = id;
    }
    if (!found.complete)
      terminal.note(`dlog: time ran out, so lines around offset ${match.offset} may be missing`);
  }
}
