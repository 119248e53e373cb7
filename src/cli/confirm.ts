// The step between a destructive command's checks and its action: it says where it will do what, and asks.
import { Option } from '@commander-js/extra-typings';
import { ClientError } from '../client/index.ts';
import { type CommandContext, deadlineOf } from './context.ts';
import { CliError } from './failures.ts';
import { locationOf } from './location.ts';

export interface Plan {
  /** Follows "In", such as the result of `clusterOf`. */
  readonly where: string;
  /** Each follows "this will", such as `delete the topic orders`. */
  readonly effects: readonly string[];
}

export const yesOption = () =>
  new Option('--yes', 'do not ask for confirmation; required without a terminal');

/** For a command that asks only in some cases. `effect` is what it may then do, such as `skip unread records`. */
export const yesOptionTo = (effect: string) =>
  new Option('--yes', `${effect} without asking for confirmation`);

/**
 * Rejects with not-confirmed unless the user agrees, on a terminal or by --yes. The logs of scripts get the plan too. A person
 * may take long to answer, so start the action's deadline afterwards.
 */
export async function confirm(
  { invocation, terminal }: CommandContext<{ readonly yes?: true | undefined }>,
  { where, effects }: Plan,
): Promise<void> {
  const { yes } = invocation.options;
  const ask = yes ? null : terminal.confirm;
  // With --json, programs expect nothing but an error on stderr.
  if (ask === null && invocation.json) {
    if (yes) return;
    throw new CliError('not-confirmed', `nothing was changed. In ${where}, this would ${effects.join('; ')}`);
  }
  terminal.note(`In ${where}, this will:`);
  for (const effect of effects) terminal.note(`- ${effect}`);
  if (yes) return;
  if (ask === null)
    throw new CliError('not-confirmed', 'nothing was changed: there is no terminal to ask on');
  if (!(await ask('Continue?'))) throw new CliError('not-confirmed', 'nothing was changed');
}

/** A change that deletes or skips nothing needs no confirmation. */
export async function confirmIfAny(
  context: CommandContext<{ readonly yes?: true | undefined }>,
  effects: readonly string[],
): Promise<void> {
  if (effects.length > 0) await confirm(context, { where: await clusterOf(context), effects });
}

/** Names the loggers' cluster and how dlog reached it, because staging and production often have the same name. */
export async function clusterOf(context: CommandContext): Promise<string> {
  const status = await unlessForbidden(context.client.status({ signal: deadlineOf(context) }));
  const location = locationOf(context.invocation, context.release);
  return status === null ? `the cluster at ${location}` : `the cluster ${status.cluster} at ${location}`;
}

/** Null if the token may not make the call. The role operate can delete what it cannot read. */
export async function unlessForbidden<T>(call: Promise<T>): Promise<T | null> {
  try {
    return await call;
  } catch (error) {
    if (error instanceof ClientError && error.code === 'forbidden') return null;
    throw error;
  }
}
