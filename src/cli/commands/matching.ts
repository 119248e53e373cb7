// What dlog search, stats and fields share: the query, its period and its topics.
import { type Command, Option } from '@commander-js/extra-typings';
import { ClientError } from '../../client/index.ts';
import { TOPIC_NAME } from '../../lib/text.ts';
import type { CommandContext, Given } from '../context.ts';
import { all, moment, topic, utf8 } from '../option-values.ts';

/** For an option that may be repeated, and may have commas. */
export const listOf =
  <Value>(parse: (text: string) => Value) =>
  (text: string, previous: readonly Value[] = []): readonly Value[] => [
    ...previous,
    ...text.split(',').map(parse),
  ];

const topicPattern = (text: string): string => (/^[\w.-]{0,249}\*$/.test(text) ? text : topic(text));

export const withMatchOptions = (command: Command) =>
  command
    .argument('[query...]', 'what to find (default: everything)', all(utf8))
    .option('--since <time>', 'only events since this age or date, as for dlog tail --since', moment)
    .option('--until <time>', 'only events before this age or date', moment)
    .option(
      '--topic <name>',
      "topic, or a prefix such as 'app-*'; repeatable (default: the default topic)",
      listOf(topicPattern),
    )
    .addOption(new Option('--all-topics', 'all topics that the token may read').conflicts('topic'));

export type MatchOptions = ReturnType<ReturnType<typeof withMatchOptions>['opts']>;

export const checkTimes = ({
  options: { since = 0, until = Number.POSITIVE_INFINITY },
}: Given<MatchOptions>): string | null =>
  until < since ? '--until is before --since: of two ages, --since takes the greater' : null;

/** The client's options. One topic is the client's own, so loggers of every version understand the request. */
export function matchesOf({ invocation: { operands, options } }: CommandContext<MatchOptions>) {
  const { since, until, allTopics, topic: named = [] } = options;
  const isOne = named.length <= 1 && named.every((name) => TOPIC_NAME.test(name));
  return { query: operands.join(' '), since, until, topics: allTopics ? ['*'] : isOne ? undefined : named };
}

/** Shows where a wrong query is wrong. */
export const pointingAtErrors =
  <Options>(act: (context: CommandContext<Options>) => Promise<void>) =>
  async (context: CommandContext<Options>): Promise<void> => {
    const { invocation, terminal } = context;
    try {
      await act(context);
    } catch (error) {
      const position = error instanceof ClientError && error.code === 'invalid-query' && error.extra.position;
      if (typeof position === 'number' && !invocation.json) {
        const query = invocation.operands.join(' ');
        terminal.note(`  ${query}`);
        terminal.note(`  ${' '.repeat([...query.slice(0, position)].length)}^`);
      }
      throw error;
    }
  };
