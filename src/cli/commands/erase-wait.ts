// Waits until the loggers have finished an erasure.
import { setTimeout as sleep } from 'node:timers/promises';
import type { ErasureState } from '../../client/index.ts';
import { type CommandContext, deadlineOf } from '../context.ts';

const POLL_MS = 500;
/** For members that stop answering during the erasure, such as a pod that is deleted. */
const RETURN_MS = 60_000;

export async function finished(context: CommandContext, begun: ErasureState): Promise<ErasureState> {
  const { client, invocation, terminal } = context;
  let state = begun;
  const seen = new Set<string>();
  for (let shown = '', leftMs = RETURN_MS; ;) {
    const { pending, remaining } = state;
    for (const name of pending) seen.add(name);
    const gone = [...seen].filter((name) => remaining.some((copy) => copy.startsWith(`${name} is down`)));
    if (pending.length === 0 && (gone.length === 0 || leftMs <= 0)) return state;
    if (pending.length === 0) leftMs -= POLL_MS;
    const text = `waiting for ${[...pending, ...gone].join(', ')}`;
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
}
