// The commands that get a cluster a leader at the cost of records: give-up and rebuild.
import { ClientError, LogClient } from '../../client/index.ts';
import type { Status } from '../../common/contract/index.ts';
import { clusterOf, confirm, yesOption } from '../confirm.ts';
import { type CommandContext, deadlineOf } from '../context.ts';
import { example, type OptionsOf, type Parent, runs } from '../definition.ts';
import { CliError } from '../failures.ts';
import { id, offsetRange } from '../option-values.ts';
import { jsonLine, line } from '../output.ts';
import { showLeader } from './show-leader.ts';

const giveUpCommand = (dlog: Parent) =>
  dlog
    .command('give-up')
    .summary('discard records that only a missing member may have, to allow an election')
    .description(
      'Without an argument, prints the offsets that block an election because only a missing member may still have their records. If you pass exactly those offsets, discards their records and waits for a leader. On a terminal, dlog asks for confirmation.',
    )
    .argument('[offsets]', 'the offsets to give up (default: only print them)', offsetRange)
    .addOption(yesOption())
    .addHelpText('after', example('dlog give-up 1200-1215'));

const rebuildCommand = (dlog: Parent) =>
  dlog
    .command('rebuild')
    .summary('continue without members that are permanently lost')
    .description(
      'Makes a logger recreate a lost register (the Consul key that names the leader and the members) with only the members that are connected to it, and waits for a leader. Records that exist only on the other members are lost. On a terminal, dlog asks for confirmation.',
    )
    .argument('<id>', 'a logger that still has its data', id)
    .option('--empty', 'start with an empty log; rejected while any connected logger has records')
    .option('--ignore-backup', 'continue even if the bucket has newer records')
    .addOption(yesOption())
    .addHelpText('after', example('dlog rebuild logger-0'));

type RebuildOptions = OptionsOf<typeof rebuildCommand>;

export function addRecoverCommands(dlog: Parent): void {
  runs(giveUpCommand(dlog), { act: giveUp, roles: ['operate'], writes: true });
  runs(rebuildCommand(dlog), { act: rebuild, roles: ['operate'], writes: true });
}

async function giveUp(
  context: CommandContext<OptionsOf<typeof giveUpCommand>>,
  offsets?: string,
): Promise<void> {
  const { client, invocation, terminal } = context;
  const status = await client.status({ signal: deadlineOf(context) });
  const named = /dlog give-up ([\w-]+)/.exec(status.obstacle ?? '')?.[1] ?? null;
  if (offsets === undefined) {
    const text =
      named === null ? 'No offsets are in doubt' : `Offsets ${named} are in doubt: ${status.obstacle}`;
    terminal.out(invocation.json ? jsonLine({ offsets: named }) : line(text));
    if (named === null && status.obstacle && !invocation.json)
      terminal.note(`dlog: but there is no leader: ${status.obstacle}`);
    return;
  }
  const where = await clusterOf(context);
  requireNoLeader(status, where);
  if (named !== offsets) {
    const found =
      named === null
        ? `${status.id} knows of no offsets in doubt`
        : `the offsets in doubt are ${named}, not ${offsets}`;
    throw new ClientError('not-in-doubt', `in ${where}, ${found}`, { outcome: 'refused' });
  }
  const effects = [
    `give up the records at the log's offsets ${offsets}, even acknowledged ones`,
    `elect a leader without ${missingIn(status).join(', ')}`,
  ];
  await confirm(context, { where, effects });
  const signal = deadlineOf(context);
  await client.giveUp(offsets, { signal });
  await showLeader(context, signal, 0, `a logger was asked to lead without the offsets ${offsets}`);
}

async function rebuild(context: CommandContext<RebuildOptions>, loggerId: string): Promise<void> {
  const { empty, ignoreBackup } = context.invocation.options;
  const where = await clusterOf(context);
  const { target, status } = await findLogger(context, loggerId, where);
  requireNoLeader(status, where);
  await confirm(context, { where, effects: effectsOfRebuild(status, context.invocation.options) });
  await using client = clientOf(context, target);
  const signal = deadlineOf(context);
  await client.rebuildRegister({ empty, ignoreBackup, signal });
  await showLeader({ ...context, client }, signal, 0, `${loggerId} has recreated the register in Consul`);
}

function effectsOfRebuild(status: Status, { empty, ignoreBackup }: RebuildOptions): string[] {
  if (empty) return [`let ${status.id} begin an empty log`, 'give up all records of the former log'];
  const missing = missingIn(status).join(', ');
  return [
    `let ${status.id} continue with the members that are connected to it`,
    `give up the records that only the missing members have${missing && `: ${missing}`}`,
    ...(ignoreBackup ? ['give up the newer records in the bucket'] : []),
  ];
}

/** Asks every address at once, because some loggers are down and the others may not know each other's address. */
async function findLogger(
  context: CommandContext,
  loggerId: string,
  where: string,
): Promise<{ target: string; status: Status }> {
  const { members } = await context.client.status({ signal: deadlineOf(context) });
  const known = members.flatMap((member) => (member.id === loggerId && member.api) || []);
  const targets = new Set([context.options.target ?? [], known].flat());
  const ending = new AbortController();
  const signal = AbortSignal.any([ending.signal, deadlineOf(context)]);
  const ask = async (target: string) => {
    await using client = clientOf(context, target);
    const status = await client.status({ signal });
    if (status.id !== loggerId) throw new Error(`${target} is ${status.id}`);
    return { target, status };
  };
  try {
    return await Promise.any([...targets].map(ask));
  } catch (cause) {
    context.terminal.signal.throwIfAborted();
    throw new CliError('no-such-member', `no logger ${loggerId} answers in ${where}`, {
      hint: 'dlog status lists the members; without --kube, give the URL of that logger',
      cause,
    });
  } finally {
    ending.abort();
  }
}

function clientOf({ options }: CommandContext, target: string): LogClient {
  const { consul: _, onRetry: __, ...access } = options;
  return new LogClient({ ...access, target });
}

function requireNoLeader({ leader }: Status, where: string): void {
  if (leader !== null)
    throw new ClientError('leader-present', `${leader.id} leads ${where}, so nothing was changed`, {
      outcome: 'refused',
    });
}

const missingIn = ({ members }: Status): string[] =>
  members
    .filter(({ connected }) => !connected)
    .map((member) => member.id)
    .sort();
