// dlog erase. The loggers do the work. This command requests it, waits for it, and cleans a table, which they do not know.
import { setTimeout as sleep } from 'node:timers/promises';
import { type CommandContext, deadlineOf } from '../context.ts';
import { example, type OptionsOf, type Parent, runs } from '../definition.ts';
import { CliError } from '../failures.ts';
import { topic } from '../option-values.ts';
import { jsonLine, line } from '../output.ts';
import { exportTable, place } from './bucket.ts';

const POLL_MS = 500;
const OUT_OF_REACH =
  "Not reached: nodes' log files, loggers' output, removed members' volumes, snapshots, and other tables until their next export.";

const eraseCommand = (dlog: Parent) =>
  dlog
    .command('erase')
    .summary('remove the bytes of deleted records from every copy')
    .description(
      'Erases the records that a topic has lost, and all earlier backups and logs in quarantine. Waits, and fails if a copy remains. On a terminal, dlog asks first.',
    )
    .argument('[topic]', 'a trimmed or deleted topic (default: only wait for the last erasure)', topic)
    .option('--table <place>', 'also export the topic to this table, which erases it there', place)
    .option('--yes', 'do not ask for confirmation')
    .addHelpText('after', example('dlog topics delete orders && dlog erase orders'));

export const addEraseCommand = (dlog: Parent): void =>
  runs(eraseCommand(dlog), { act: erase, roles: ['operate'], writes: true });

async function erase(context: CommandContext<OptionsOf<typeof eraseCommand>>, topic?: string): Promise<void> {
  const { client, invocation, terminal } = context;
  const { table: to, yes } = invocation.options;
  const question = `Erase the deleted records of ${topic}, all earlier backups, and all logs in quarantine?`;
  if (topic && !yes && terminal.confirm !== null && !(await terminal.confirm(question)))
    throw new CliError('not-confirmed', 'nothing was erased');
  let state = await client.erasure({ begin: topic, signal: deadlineOf(context) });
  for (let shown = ''; state.pending.length > 0; ) {
    const text = `waiting for ${state.pending.join(', ')}`;
    if (text !== shown && !invocation.json) terminal.note(text);
    shown = text;
    await sleep(POLL_MS, undefined, { signal: terminal.signal });
    // A later erasure includes this one, but names its own topic.
    const { pending, remaining } = await client.erasure({ signal: deadlineOf(context) });
    state = { ...state, pending, remaining };
  }
  if (state.topic === null) throw new CliError('usage', 'nothing was erased yet: name a topic');
  if (to !== undefined) {
    const { bucket } = await client.status({ signal: deadlineOf(context) });
    if (!bucket?.backup) throw new CliError('usage', '--table needs a log with a bucket');
    const options = { to, topic: [state.topic] };
    await exportTable({ ...context, invocation: { ...invocation, options } }, bucket.backup);
  }
  if (invocation.json) terminal.out(jsonLine(state));
  if (state.remaining.length > 0) throw new CliError('copies-remain', state.remaining.join('; '));
  const what = state.below.length > 0 ? `below offset ${state.below.join(', ')}` : '(no such topic now)';
  if (!invocation.json) terminal.out(line(`erased ${state.topic} ${what}. ${OUT_OF_REACH}`));
}
