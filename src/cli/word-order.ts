// Commander takes the options of a command only after its name. dlog takes them anywhere.

import { commandsOf } from './command-line.ts';
import type { Parent } from './definition.ts';

/** Moves the name of the command, such as `members add`, in front of all options. `help members add` becomes `members add --help`. */
export function commandFirst(args: readonly string[], dlog: Parent): readonly string[] {
  const commands = [dlog, ...commandsOf(dlog)];
  const has = ({ options }: Parent, flag: string, withValue: boolean): boolean =>
    options.some(({ required, short, long }) => required === withValue && (flag === short || flag === long));
  // -c and -A take a value in one command, and none in another.
  const takesValue = (flag: string, next = ''): boolean =>
    commands.some((each) => has(each, flag, true)) &&
    !commands.some((each) => has(each, flag, false) && (next.startsWith('-') || next === each.name()));
  const places: number[] = [];
  let helpAt = -1;
  let command: Parent | undefined = dlog;
  for (let at = 0; command !== undefined && at < args.length && args[at] !== '--'; at++) {
    const word = args[at] as string;
    if (takesValue(word, args[at + 1])) at++;
    else if (word === 'help' && command === dlog && helpAt === -1) helpAt = at;
    else if (!word.startsWith('-')) {
      command = command.commands.find((each) => each.name() === word);
      if (command !== undefined) places.push(at);
    }
  }
  const name = args.filter((_, at) => places.includes(at));
  // Commander's own help command looks at the first word only.
  if (helpAt !== -1 && name.length > 0) return [...name, '--help'];
  return [...name, ...args.filter((_, at) => !places.includes(at))];
}
