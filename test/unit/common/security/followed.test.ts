import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { follow } from '../../../../src/common/security/followed.ts';
import { until } from '../../../support/until.ts';

test('follow uses new content, reports a problem once, and keeps the last valid content', async (t) => {
  let [content, reads] = ['first', 0];
  const errors: unknown[] = [];
  const changes: string[] = [];
  const followed = await follow(
    async () => {
      reads += 1;
      if (content === 'invalid') throw new Error('invalid content');
      return content;
    },
    { everyMs: 1, onError: (error) => void errors.push(error), onChange: (now) => void changes.push(now) },
  );
  t.after(async () => followed.stop());
  const readAgain = async (): Promise<void> => {
    const before = reads;
    await until('the content was read several times', () => reads > before + 3);
  };
  assert.equal(followed.current, 'first');
  content = 'second';
  await readAgain();
  assert.equal(followed.current, 'second');
  content = 'invalid';
  await readAgain();
  assert.equal(errors.length, 1);
  assert.equal(followed.current, 'second');
  content = 'third';
  await readAgain();
  assert.deepEqual(changes, ['second', 'third']);
  followed.stop();
  const atStop = reads;
  await sleep(20);
  assert.ok(reads <= atStop + 1);
});

test('follow rejects if the first read fails', async () => {
  const read = () => Promise.reject(new Error('no such file'));
  await assert.rejects(follow(read, { onError: () => {} }), /no such file/);
});
