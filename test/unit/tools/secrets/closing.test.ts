import assert from 'node:assert/strict';
import { test } from 'node:test';
import { closingProblem } from '../../../../src/tools/secrets/closing.ts';

const closing = {
  marks: [
    { selector: 'loggers', mark: '/peer-tls' },
    { selector: 'consul', mark: '-encrypt=' },
  ],
  advice: 'it is open',
};
const pod = (name: string, ...args: string[]) => ({
  metadata: { name },
  spec: { containers: [{ name, args }] },
});
const problemWith = (pods) => closingProblem(closing, async (selector) => pods[selector] ?? []);

test('a first install, and one whose pods all have their marks, may go on', async () => {
  assert.equal(await problemWith({}), null);
  assert.equal(
    await problemWith({ loggers: [pod('a', '/peer-tls')], consul: [pod('c', '-encrypt=x')] }),
    null,
  );
});

test('one pod without its own mark stops the upgrade', async () => {
  const loggers = [pod('a', '/peer-tls'), pod('b')];
  assert.equal(await problemWith({ loggers }), 'The pod b shows that it is open');
  assert.equal(await problemWith({ consul: [pod('c', '/peer-tls')] }), 'The pod c shows that it is open');
});

test('pods that cannot be listed do not count as closed', () =>
  assert.rejects(
    closingProblem(closing, () => Promise.reject(new Error('forbidden'))),
    /forbidden/,
  ));
