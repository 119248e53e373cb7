// What dlog erase --matching says if it has found no line: what it has searched, and what no search can reach.
import { unlessForbidden } from '../confirm.ts';
import { deadlineOf } from '../context.ts';
import { counted } from '../numbers.ts';
import type { Found } from './erase-search.ts';
import { type SearchContext, topicsText } from './matching.ts';

const COMMANDS_SHOWN = 5;

export function searchedText({ matches }: SearchContext, { read, erased, byLine }: Found): string {
  const { topics = [], since, until } = matches;
  const where = `${topicsText(topics)}${(since ?? until) === undefined ? '' : ' in that period'}`;
  if (byLine === undefined) return `nothing matches in ${where}`;
  if (read === 0) return `the query finds no line in ${where}, so the file was compared with nothing`;
  const done = erased > 0 ? `, ${counted(erased, 'of which is', 'of which are')} already erased` : '';
  return `the query finds ${counted(read, 'line')} in ${where}${done}, and none contains a line of the file`;
}

/** An erasure through an offset that has expired deletes no line that can be read. */
export async function unsearchedNotes(
  context: SearchContext,
  { topics, readTopics }: Found,
): Promise<string[]> {
  const expired = topics
    .filter(({ settings }) => settings['otlp.format'] === 'line')
    .toSorted((one, other) => Number(readTopics.has(other.name)) - Number(readTopics.has(one.name)))
    .flatMap(({ name, partitions }) =>
      partitions
        .filter(({ first }) => first > 0)
        .map(({ partition, first }) => {
          const which = partitions.length > 1 ? ` --partition ${partition}` : '';
          return `  dlog erase ${name}${which} --through ${first - 1}`;
        }),
    );
  const deleted = 'Deleted topics were not searched. To erase one, run: dlog erase TOPIC --deleted';
  if (expired.length === 0) return [`No line of the searched topics has expired. ${deleted}`];
  const status = await unlessForbidden(context.client.status({ signal: deadlineOf(context) }));
  const place =
    status === null || status.bucket
      ? 'in backups and on the volumes'
      : 'on the volumes (there is no backup)';
  const more = expired.length - COMMANDS_SHOWN;
  return [
    `Expired lines were not searched, and may remain ${place}. To remove those of a topic, and keep its other lines, run:`,
    ...expired.slice(0, COMMANDS_SHOWN),
    ...(more > 0 ? [`  and so on for ${counted(more, 'more partition')}; select yours with --topic`] : []),
    deleted,
  ];
}
