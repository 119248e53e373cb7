// dlog completion: what may follow in a command line, found in the same definitions that the command line is parsed by. The
// scripts for the shells only ask dlog, and complete names of files if it offers nothing.
import { Argument } from '@commander-js/extra-typings';
import { type Parent, runs } from '../definition.ts';

export const SHELLS = ['bash', 'zsh', 'fish'] as const;

export const SCRIPTS: Readonly<Record<(typeof SHELLS)[number], string>> = {
  bash: `_dlog() {
  mapfile -t COMPREPLY < <(dlog completion bash -- "\${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)
}
complete -o default -F _dlog dlog
`,
  zsh: `_dlog() {
  local -a offers=("\${(@f)$(dlog completion zsh -- "\${(@)words[2,CURRENT]}" 2>/dev/null)}")
  if [[ -n $offers ]]; then compadd -a offers; else _files; fi
}
compdef _dlog dlog
`,
  fish: `function _dlog
  set -l offers (dlog completion fish -- (commandline -opc)[2..] "$(commandline -ct)" 2>/dev/null)
  if set -q offers[1]; printf '%s\\n' $offers; else; __fish_complete_path "$(commandline -ct)"; end
end
complete -c dlog -f -a '(_dlog)'
`,
};

export function addCompletionCommand(dlog: Parent): void {
  runs(
    dlog
      .command('completion')
      .summary('print a completion script for a shell')
      .description('Prints a completion script. Load it in the startup file of your shell.')
      .addArgument(new Argument('<shell>', 'shell to print the script for').choices(SHELLS))
      .argument('[word...]', 'print the possible completions after these words; the script uses this')
      .addHelpText(
        'after',
        `
Examples:
  source <(dlog completion bash)   # in ~/.bashrc
  source <(dlog completion zsh)    # in ~/.zshrc, after compinit
  dlog completion fish | source    # in ~/.config/fish/config.fish`,
      ),
    {
      act: async ({ terminal }, shell, words) => {
        terminal.out(words.length === 0 ? SCRIPTS[shell] : offers(dlog, words).join('\n'));
      },
      roles: [],
    },
  );
}

/** The words that the last one may become. None for the value of an option. */
export function offers(dlog: Parent, words: readonly string[]): string[] {
  const [before = '', current = ''] = ['', ...words].slice(-2);
  let command = dlog;
  for (const word of words.slice(0, -1))
    command = command.commands.find((each) => each.name() === word) ?? command;
  const help = Object.assign(command.createHelp(), { showGlobalOptions: true });
  const options = [...help.visibleOptions(command), ...help.visibleGlobalOptions(command)];
  if (options.some(({ required, short, long }) => required && [short, long].includes(before))) return [];
  const possible = current.startsWith('-')
    ? options.flatMap(({ long }) => long ?? [])
    : [
        ...help.visibleCommands(command).map((each) => each.name()),
        ...command.registeredArguments.flatMap(({ argChoices }) => argChoices ?? []),
      ];
  return possible.filter((word) => word.startsWith(current));
}
