// dlog raise-format: a person's step to a format level that the loggers do not take by themselves, because it ends a rollback.
import { ClientError } from '../../client/index.ts';
import { wholeNumber } from '../../lib/option-values.ts';
import { clusterOf, confirm, yesOption } from '../confirm.ts';
import { type CommandContext, deadlineOf } from '../context.ts';
import { example, type OptionsOf, type Parent, runs } from '../definition.ts';
import { CliError } from '../failures.ts';
import { jsonLine, line } from '../output.ts';

const raiseCommand = (dlog: Parent) =>
  dlog
    .command('raise-format')
    .summary('raise the format level of the stored data when a warning requests it')
    .description(
      'Raises the format level of the log. The level cannot be lowered again, so you can no longer roll back to a release that does not support it. On a terminal, dlog asks for confirmation.',
    )
    .argument('<level>', 'the level given in the warning', wholeNumber(1, 999))
    .addOption(yesOption())
    .addHelpText('after', example('dlog raise-format 9'));

export function addRaiseFormatCommand(dlog: Parent): void {
  runs(raiseCommand(dlog), { act: raiseFormat, roles: ['operate'], writes: true });
}

async function raiseFormat(
  context: CommandContext<OptionsOf<typeof raiseCommand>>,
  wanted: number,
): Promise<void> {
  const { client, invocation, terminal } = context;
  const { id, format } = await client.status({ signal: deadlineOf(context) });
  // Version 0.1.0 shows no format.
  if (!format || wanted > format.max)
    throw new CliError('version-too-old', `${id} does not know the format level ${wanted}`, {
      hint: 'dlog status shows the highest level that it reads',
    });
  const isNeeded = wanted > format.level;
  if (isNeeded) {
    const effects = [
      `raise the format level from ${format.level} to ${wanted}`,
      'rule out a rollback to any release that does not open it: docs/how-to/upgrade.md#releases',
    ];
    await confirm(context, { where: await clusterOf(context), effects });
  }
  // Also if it is not needed, since the status may show a level that is not committed.
  const level = await client.raiseFormat(wanted, { signal: deadlineOf(context) }).catch(explainOlderLeader);
  const text = isNeeded
    ? `the log now has format level ${level}`
    : `the log has format level ${level} already`;
  terminal.out(invocation.json ? jsonLine({ level }) : line(text));
}

function explainOlderLeader(error: unknown): never {
  if (!(error instanceof ClientError) || error.code !== 'not-found') throw error;
  throw new CliError('version-too-old', 'dlog raise-format needs loggers of 0.7.0 or later');
}
