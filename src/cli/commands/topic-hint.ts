// rpk and nats take the topic as the first argument. To dlog that is a text or a word of a query, which is valid, so it can only hint.
import { deadlineSignal } from '../../common/lib/deadline.ts';
import { TOPIC_NAME } from '../../common/lib/text.ts';
import type { CommandContext } from '../context.ts';

const ASK_MS = 500;

/** Only for a person at a terminal. `likely` is a topic to suggest if it exists. Never rejects. */
export async function hintAtTopic(
  { client, invocation, terminal }: CommandContext,
  likely?: string,
): Promise<void> {
  const [word = ''] = invocation.operands;
  if (terminal.progress === null || invocation.client.topic !== undefined) return;
  if (likely === undefined && !TOPIC_NAME.test(word)) return;
  const [, ...named] = await client.topics({ signal: deadlineSignal(ASK_MS) }).catch(() => []);
  const topic = [word, likely].find((one) => named.some(({ name }) => name === one));
  if (topic !== undefined)
    terminal.note(`hint: this used the default topic; for the topic ${topic}, write --topic ${topic}`);
}
