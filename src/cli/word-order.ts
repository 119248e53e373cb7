// Commander takes the options of a command only after its name. dlog takes them anywhere.

import { commandsOf } from './command-line.ts';
import type { Parent } from './definition.ts';

/** Moves the name of the command, such as `members add`, in front of all options. `help members add` becomes `members add --help`. */
export function commandFirst(args: readonly string[], dlog: Parent): readonly string[] {
  const takeValue = new Set(
    [dlog, ...commandsOf(dlog)]
      .flatMap(({ options }) => options)
      .flatMap(({ required, short, long }) => (required ? [short, long] : [])),
  );
  const places: number[] = [];
  let helpAt = -1;
  let command: Parent | undefined = dlog;
  for (let at = 0; command !== undefined && at < args.length && args[at] !== '--'; at++) {
    const word = args[at] as string;
    if (takeValue.has(word)) at++;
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
