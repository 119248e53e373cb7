// The commands that operate a cluster: members and transfer.
import { setTimeout as sleep } from 'node:timers/promises';
import { ClientError } from '../../client/index.ts';
import type { Membership } from '../../common/contract/index.ts';
import { clusterOf, confirm, yesOption } from '../confirm.ts';
import { type CommandContext, deadlineOf } from '../context.ts';
import { example, type Parent, runs } from '../definition.ts';
import { afterAccepted, CliError } from '../failures.ts';
import { all, id } from '../option-values.ts';
import { byId, jsonLine, line, memberTable } from '../output.ts';
import { addRecoverCommands } from './recover.ts';
import { showLeader } from './show-leader.ts';

const MEMBERS_POLL_MS = 200;

export function addClusterCommands(dlog: Parent): void {
  const members = dlog
    .command('members')
    .summary('list, add or remove members')
    .description(
      'Lists the members (the loggers that count towards the majority) and how far each is behind the leader.',
    )
    .helpCommand(false)
    .addHelpText('after', example('dlog members'));
  runs(members, { act: listMembers, roles: ['read'] });
  runs(
    members
      .command('add')
      .summary('add loggers as members, and wait until they have joined')
      .description(
        'Adds running loggers as members. Each logger joins once it has caught up with the leader, and dlog waits until all have joined. On Kubernetes, scale the StatefulSet instead.',
      )
      .argument('<id...>', 'loggers to add', all(id))
      .addHelpText('after', example('dlog members add logger-3 logger-4')),
    { act: addMembers, roles: ['operate'], writes: true },
  );
  runs(
    members
      .command('remove')
      .summary('remove members, and wait until they are removed')
      .description(
        'Removes members and waits until the change is complete. You can then stop those loggers. If you remove the leader, it first transfers leadership. On a terminal, dlog asks for confirmation.',
      )
      .argument('<id...>', 'loggers to remove', all(id))
      .addOption(yesOption())
      .addHelpText('after', example('dlog members remove logger-4')),
    { act: removeMembers, roles: ['operate'], writes: true },
  );
  runs(
    dlog
      .command('transfer')
      .summary('transfer leadership to another logger')
      .description('Transfers leadership to another logger, and waits until that logger is the leader.')
      .argument('[id]', 'the next leader (default: the most caught-up follower)', id)
      .addHelpText('after', example('dlog transfer logger-1')),
    { act: transfer, roles: ['operate'], writes: true },
  );
  addRecoverCommands(dlog);
}

async function listMembers(context: CommandContext): Promise<void> {
  const { client, invocation, terminal } = context;
  const membership = await client.membership({ signal: deadlineOf(context) });
  terminal.out(invocation.json ? jsonLine(membership) : memberTable(membership.members));
}

const addMembers = (context: CommandContext, added: readonly string[]): Promise<void> =>
  change(context, (ids) => [...ids, ...added.filter((id) => !ids.includes(id))]);

async function removeMembers(
  context: CommandContext<{ readonly yes?: true }>,
  named: readonly string[],
): Promise<void> {
  const { client, invocation, terminal } = context;
  const where = await clusterOf(context);
  const before = await client.membership({ signal: deadlineOf(context) });
  const known = new Set([...idsOf(before), ...(before.wanted ?? [])]);
  const removed = [...known].filter((id) => named.includes(id));
  // This is no error, because scripts repeat the command after a timeout.
  if (!invocation.json)
    for (const id of named.filter((one) => !known.has(one)))
      terminal.note(`dlog: ${id} is not a member of ${where}, so it was not removed`);
  if (removed.length === 0) {
    terminal.out(invocation.json ? jsonLine(before) : memberTable(before.members));
    return;
  }
  const left = before.members.toSorted(byId).filter(({ id }) => !removed.includes(id));
  if (left.length === 0)
    throw new ClientError('invalid-request', `this would leave no member in ${where}`, {
      outcome: 'refused',
    });
  const names = left.map(({ id, connected }) => (connected ? id : `${id} (not connected)`));
  const effects = [`remove ${removed.join(', ')} from the members`, `keep as members: ${names.join(', ')}`];
  await confirm(context, { where, effects });
  await change(context, (ids) => ids.filter((id) => !removed.includes(id)));
}

async function change(
  context: CommandContext,
  wish: (ids: readonly string[]) => readonly string[],
): Promise<void> {
  const { client, invocation, terminal } = context;
  const signal = deadlineOf(context);
  const first = await client.membership({ signal });
  // Build on a change that is still in progress.
  const wanted = wish(first.wanted ?? idsOf(first));
  let now = await client.setMembers(wanted, { signal });
  try {
    while (!sameIds(idsOf(now), wanted)) {
      await sleep(MEMBERS_POLL_MS, undefined, { signal });
      now = await client.membership({ signal });
      // A new leader does not know the request.
      if (now.wanted === null || !sameIds(now.wanted, wanted))
        now = await client.setMembers(wanted, { signal });
    }
  } catch (error) {
    if (terminal.signal.aborted) throw error;
    if (!signal.aborted) throw afterAccepted(error, `the leader accepted ${wanted.join(', ')} as members`);
    throw new CliError('not-in-time', unfinished(now, wanted, invocation.timeoutMs));
  }
  terminal.out(invocation.json ? jsonLine(now) : memberTable(now.members));
}

const idsOf = ({ members }: Membership): string[] => members.map(({ id }) => id);

const sameIds = (a: readonly string[], b: readonly string[]): boolean =>
  a.length === b.length && a.every((id) => b.includes(id));

/** The leader continues after dlog has given up, so the message says what is missing. */
function unfinished(now: Membership, wanted: readonly string[], timeoutMs: number): string {
  const present = idsOf(now);
  const missing = wanted.filter((id) => !present.includes(id));
  const leaving = present.filter((id) => !wanted.includes(id));
  return [
    `not done within ${timeoutMs} ms; the leader continues the change in the background.`,
    ...(missing.length > 0
      ? [`Not members yet: ${missing.join(', ')} (check that each is running, connected and catching up).`]
      : []),
    ...(leaving.length > 0 ? [`Still members: ${leaving.join(', ')}.`] : []),
  ].join(' ');
}

async function transfer(context: CommandContext, target?: string): Promise<void> {
  const { client, invocation, terminal } = context;
  const signal = deadlineOf(context);
  if (target !== undefined && (await leadsAlready(target, context))) {
    const { epoch } = await client.status({ signal });
    terminal.out(
      invocation.json
        ? jsonLine({ epoch, leader: target })
        : line(`${target} is already the leader, in epoch ${epoch}`),
    );
    return;
  }
  const { epoch, to } = await client.transfer({ signal, ...(target !== undefined && { to: target }) });
  await showLeader(context, signal, epoch, `${to} was asked to lead in epoch ${epoch}`);
}

/** Rejects with CliError if `id` is not a member. */
async function leadsAlready(id: string, context: CommandContext): Promise<boolean> {
  const { members } = await context.client.membership({ signal: deadlineOf(context) });
  const member = members.find((each) => each.id === id);
  if (member !== undefined) return member.role === 'leader';
  const known = members.toSorted(byId).map((each) => each.id);
  throw new CliError('no-such-member', `${id} is not a member: the members are ${known.join(', ')}`);
}
