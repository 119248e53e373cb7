// The tree of dlog's commands. Each file of commands/ adds a family, with options, roles and actions. Commander parses the tree and
// generates the help; the completion and scripts/cli-page.ts read it too.
import { Command, Help } from '@commander-js/extra-typings';
import { VERSION } from '../common/version.ts';
import { addBenchCommand } from './commands/bench.ts';
import { addBucketCommands } from './commands/bucket.ts';
import { addClusterCommands } from './commands/cluster.ts';
import { addCompletionCommand } from './commands/completion.ts';
import { addEraseCommand } from './commands/erase.ts';
import { addGroupCommands } from './commands/groups.ts';
import { addHealthCommands } from './commands/health.ts';
import { addKafkaCommands } from './commands/kafka.ts';
import { addLogsCommand } from './commands/logs.ts';
import { addPageCommand } from './commands/page.ts';
import { addPatternsCommand } from './commands/patterns.ts';
import { addProduceCommand } from './commands/produce.ts';
import { addRestoreCommands } from './commands/restore.ts';
import { addSearchCommands } from './commands/search.ts';
import { addMcpCommand, addServerCommands } from './commands/servers.ts';
import { addStatsCommands } from './commands/stats.ts';
import { addStatusCommands } from './commands/status.ts';
import { addTailCommand } from './commands/tail.ts';
import { addTopicCommands } from './commands/topics.ts';
import { addTroubleCommand } from './commands/trouble.ts';
import { addVerifyCommands } from './commands/verify.ts';
import { examples, type Parent } from './definition.ts';
import { withGlobalOptions } from './global-options.ts';

/** By task, in the order of the help. */
const FAMILIES = {
  'Find logs:': [
    addTroubleCommand,
    addLogsCommand,
    addSearchCommands,
    addPatternsCommand,
    addStatsCommands,
    addPageCommand,
  ],
  'Write and read topics:': [
    addProduceCommand,
    addTailCommand,
    addTopicCommands,
    addGroupCommands,
    addKafkaCommands,
  ],
  'Operate the loggers:': [addStatusCommands, addHealthCommands, addClusterCommands, addServerCommands],
  'Back up, restore and erase:': [addBucketCommands, addRestoreCommands, addEraseCommand],
  'Test a cluster:': [addBenchCommand, addVerifyCommands],
  'Other commands:': [addMcpCommand, addCompletionCommand],
};

const HELP_COLUMNS = 100;

/** Commander lists options before commands, but a reader looks for the command first. */
function formatHelp(command: Parent, helper: Help): string {
  const sections = Help.prototype.formatHelp.call(helper, command, helper).trimEnd().split('\n\n');
  const isOptions = (section: string): boolean => section.startsWith('Options:\n');
  const options = sections
    .filter(isOptions)
    .map((section) => (command.parent === null ? section.replace('Options', 'Global options') : section));
  return `${[...sections.filter((section) => !isOptions(section)), ...options].join('\n\n')}\n`;
}

/** A new one for each parse: commander stores the parsed values in it. */
export function defineCommands() {
  const dlog = withGlobalOptions(
    new Command('dlog')
      .description(
        'Searches, reads and writes logs in a distributed-logger cluster, and operates the cluster.',
      )
      .configureHelp({ helpWidth: HELP_COLUMNS, formatHelp })
      .helpOption('-h, --help', 'show this help')
      .version(`dlog ${VERSION}`, '--version', 'show the version of dlog'),
  );
  for (const [task, families] of Object.entries(FAMILIES)) {
    dlog.commandsGroup(task);
    for (const addFamily of families) addFamily(dlog);
  }
  dlog.helpCommand('help [command]', 'show the help of a command');
  return dlog.addHelpText(
    'after',
    examples('dlog logs -n shop deploy/checkout -f', 'dlog status --url http://127.0.0.1:8080'),
  );
}

/** Every command below `parent`, parents first. */
export const commandsOf = (parent: Parent): Parent[] =>
  parent.commands.flatMap((command) => [command, ...commandsOf(command)]);

/** Such as `members add`; null for dlog itself. */
export function nameOf(command: Parent): string | null {
  const names: string[] = [];
  for (let at = command; at.parent !== null; at = at.parent) names.unshift(at.name());
  return names.length === 0 ? null : names.join(' ');
}
