// What a file of commands/ needs to define its commands. Commander infers the types of options and arguments from a definition,
// and `runs` checks the action against them.
import {
  type Command,
  type CommandUnknownOpts,
  Option,
  type OptionValues,
} from '@commander-js/extra-typings';
import { wholeNumber } from '../common/lib/option-values.ts';
import type { Behaviour } from './context.ts';
import { topic } from './option-values.ts';

/** dlog itself, or a command that has commands below it. */
export type Parent = CommandUnknownOpts;

/** The options of the command that a function defines. */
export type OptionsOf<Define extends (parent: Parent) => Parent> = ReturnType<ReturnType<Define>['opts']>;

const behaviours = new WeakMap<object, unknown>();

export function runs<Values extends unknown[], Options extends OptionValues>(
  command: Command<Values, Options, OptionValues>,
  behaviour: NoInfer<Behaviour<Options, Values>>,
): void {
  behaviours.set(command, behaviour);
}

/** Undefined for a name that only holds commands, such as `bucket`. */
export const behaviourOf = (command: Parent): Behaviour | undefined =>
  behaviours.get(command) as Behaviour | undefined;

export const example = (line: string): string => `\nExample:\n  ${line}`;
export const examples = (...lines: readonly string[]): string => `\nExamples:\n  ${lines.join('\n  ')}`;

export const topicOption = () =>
  new Option('--topic <name>', 'topic of the records (default: the default topic)').argParser(topic);

export const partitionOption = (fallback: string) =>
  new Option('--partition <n>', `partition of the topic (default: ${fallback})`).argParser(
    wholeNumber(0, 999_999),
  );
