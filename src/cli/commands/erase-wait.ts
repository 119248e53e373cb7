// Waits until the loggers have finished an erasure.
import { setTimeout as sleep } from 'node:timers/promises';
import type { ErasureState } from '../../client/index.ts';
import { type CommandContext, deadlineOf } from '../context.ts';

const POLL_MS = 500;

/** `erasesLines` is that of the last answer, which may be from another leader. */
export async function finished(context: CommandContext, begun: ErasureState): Promise<ErasureState> {
  const { client, invocation, terminal } = context;
  let state = begun;
  for (let shown = ''; state.pending.length > 0; ) {
    const text = `waiting for ${state.pending.join(', ')}`;
    if (text !== shown && !invocation.json) terminal.note(text);
    shown = text;
    await sleep(POLL_MS, undefined, { signal: terminal.signal });
    // A later erasure includes this one, but names its own topic.
    state = {
      ...(await client.erasure({ signal: deadlineOf(context) })),
      topic: begun.topic,
      below: begun.below,
    };
  }
  return state;
}
