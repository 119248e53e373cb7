// dlog search --highest and --lowest. The loggers must look at every match first, so this runs to its end as statistics do.

import type { SearchTop, TopOptions } from '../../client/index.ts';
import { grouped } from '../../common/lib/text.ts';
import { CliError } from '../failures.ts';
import { counted } from '../numbers.ts';
import { countToEnd, requireComplete } from './counting.ts';
import { noteHints, noteNoMatch, type SearchContext } from './matching.ts';

interface Wanted extends Pick<TopOptions, 'limit' | 'fields'> {
  readonly highest?: string | undefined;
  readonly lowest?: string | undefined;
}

/** `wanted` has `highest` or `lowest`. Throws CliError after printing if the result is incomplete. */
export async function printTop(
  context: SearchContext,
  { highest, lowest, ...wanted }: Wanted,
  print: (top: SearchTop) => Promise<void> | void,
): Promise<void> {
  const { client, invocation, terminal } = context;
  const field = highest ?? lowest ?? '';
  const top = await countToEnd(context, (request) =>
    client.searchTop(field, { ...request, ...wanted, lowest: highest === undefined }),
  );
  await print(top);
  const { matches, measured } = top;
  if (matches === 0) await noteNoMatch(context, top);
  else if (!invocation.json) {
    if (measured < matches)
      terminal.note(
        `dlog: ${grouped(matches - measured)} of ${counted(matches, 'match', 'matches')} ${matches - measured === 1 ? 'has' : 'have'} no ${field} that could be measured`,
      );
    noteHints(context, top.hints);
  }
  if (!top.complete && top.searched === top.total && top.hints?.some(({ code }) => code === 'time-limit')) {
    const message = `time ran out: only the first ${grouped(top.records.length)} lines were read`;
    throw new CliError('not-in-time', message, { hint: 'ask for fewer lines with -n' });
  }
  requireComplete(top);
}
