// dlog search -A, -B and -C: prints matches among the lines of their source, as grep does. No line is printed twice, and -- stands
// between lines that do not follow each other.
import { ClientError, type FoundRecord } from '../../client/index.ts';
import { SEARCH_PARAMETERS } from '../../contract/search.ts';
import { type CommandContext, deadlineOf } from '../context.ts';
import type { LineRole } from '../found-text.ts';

export type Place = Pick<FoundRecord, 'topic' | 'partition' | 'offset'>;

export interface Around {
  readonly before: number;
  readonly after: number;
  readonly same: readonly string[] | undefined;
}

const idOf = ({ topic, partition, offset }: Place): string => `${topic} ${partition} ${offset}`;

/** `matches` are in the order to print. */
export async function printInContext(
  matches: readonly Place[],
  { before, after, same }: Around,
  print: (records: readonly FoundRecord[], role: LineRole) => Promise<void>,
  context: CommandContext<{ readonly format?: unknown; readonly plain?: true }>,
): Promise<void> {
  const { client, invocation, terminal } = context;
  // Rows of JSON get no separators.
  const { format, plain } = invocation.options;
  const isText = format !== undefined || plain || (terminal.isScreen && !invocation.json);
  const matching = new Set(matches.map(idOf));
  const printed = new Set<string>();
  let last: string | null = null;
  for (const match of matches) {
    // One more line shows whether these follow the last printed one.
    const wanted = { before: Math.min(before + 1, SEARCH_PARAMETERS.context.max), after, same };
    const found = await client
      .searchContext(match, { ...wanted, signal: deadlineOf(context) })
      .catch((error) => {
        // Retention has deleted it since the search.
        if (error instanceof ClientError && error.code === 'offset-gone') return null;
        throw error;
      });
    if (found === null) continue;
    const ids = found.records.map(idOf);
    const first = ids.indexOf(idOf(match)) - before;
    for (const [at, record] of found.records.entries()) {
      const id = idOf(record);
      if (at < first || printed.has(id)) continue;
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
