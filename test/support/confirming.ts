// A logger in memory, and dlog without a terminal, for the commands that ask only if they affect records.
import { Tokens } from '../../src/common/security/index.ts';
import { startApi } from './api.ts';
import { runInProcess } from './cli-in-process.ts';
import { appendTo } from './service.ts';

export const [ADMIN, OPERATOR, READER] = ['a', 'o', 'r'].map((letter) => letter.repeat(32));

export async function confirming(t) {
  const tokens = new Tokens([
    ...[ADMIN, OPERATOR].map((token) => ({ role: 'operate', token })),
    ...[ADMIN, READER].map((token) => ({ role: 'read', token })),
  ]);
  const api = await startApi(t, { access: { tokens: () => tokens, metricsNeedToken: false } });
  return {
    api,
    /** Appends records of 100 bytes. Append the oldest first. */
    async fill(topic, count, { ageMs = 0, partition = 0 } = {}) {
      api.logger.nowMs = Date.now() - ageMs;
      const records = Array.from({ length: count }, () => ({
        key: Buffer.from('k'),
        value: Buffer.alloc(100, 'v'),
      }));
      await appendTo(api.service.topics.named(topic).partition(partition), records);
    },
    /** `code` is null after a success. */
    async dlog(words, { token = ADMIN, confirm = null } = {}) {
      const args = typeof words === 'string' ? words.split(' ') : words;
      const ran = runInProcess(['--url', api.url, '--token', token, ...args], { confirm });
      const error = await ran.done;
      const effects = ran.notes.filter((note) => note.startsWith('- ')).join('\n');
      return { code: error && (error.code ?? error), output: ran.output, notes: ran.notes, effects };
    },
  };
}
