// A bad file of tokens cuts off its own remote cluster, and nothing else.
import assert from 'node:assert/strict';
import fs, { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { readRemoteTokens, Tokens } from '../../../../src/common/security/index.ts';
import { digestOf } from '../../../../src/common/security/tokens.ts';

const tokenOf = (name: string): string => `token-of-${name}-0123456789`;
const local = new Tokens([{ token: tokenOf('local'), role: 'read', holder: 'grafana' }]);
const ownerIn = (tokens: Tokens, name: string) => tokens.find(digestOf(tokenOf(name)))?.name;

/** Null makes a directory, which cannot be read as a file. */
async function directoryWith(t, files: Record<string, string | null>): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-remote-'));
  t.after(() => rm(directory, { recursive: true, force: true }));
  for (const [name, text] of Object.entries({ '..data': null, prod: tokenOf('prod'), ...files }))
    await (text === null ? mkdir(join(directory, name)) : writeFile(join(directory, name), text));
  return directory;
}

test('a bad file is reported, and leaves the other tokens valid', async (t) => {
  const dev = tokenOf('dev');
  const many = Array.from({ length: 255 }, (_, at) => tokenOf(`n${at}`));
  for (const [files, problem] of [
    [{ dev: '' }, /dev contains no token/],
    [{ dev: null }, /EISDIR/],
    [{ dev: `${dev}\nshort` }, /dev, line 2: a token must have/],
    [{ dev: `${dev} topics=pods` }, /nothing may follow/],
    [{ 'prod.shop': dev }, /the name of a cluster/],
    [{ dev: [dev, ...many].join('\n') }, /dev, there are more than 256 tokens/],
    [{ dev: tokenOf('local') }, /^dev has a token that another file contains too$/],
    [{ dev, test: dev }, /^dev has a token that another .*,test has/],
  ] as const) {
    const tokens = local.withRemote(await readRemoteTokens(await directoryWith(t, files)));
    assert.match(tokens.problems.join(), problem);
    assert.doesNotMatch(tokens.problems.join(), /token-of-/);
    assert.deepEqual(
      ['local', 'prod', 'dev'].map((name) => ownerIn(tokens, name)),
      ['token:grafana', 'token:remote-prod', undefined],
    );
  }
});

test('a file may have several tokens, also repeated ones', async (t) => {
  const directory = await directoryWith(t, { dev: ['old', 'new', 'new'].map(tokenOf).join('\n') });
  const read = await readRemoteTokens(directory);
  const tokens = local.withRemote(read);
  assert.deepEqual(
    [ownerIn(tokens, 'old'), ownerIn(tokens, 'new')],
    ['token:remote-dev', 'token:remote-dev'],
  );
  assert.deepEqual([tokens.clusters, tokens.problems], [['dev', 'prod'], []]);
  assert.equal(await readRemoteTokens(directory, read), read);
});

test('a missing directory prevents a start, and later revokes its tokens', async (t) => {
  const directory = await directoryWith(t, {});
  const last = await readRemoteTokens(directory);
  await rm(directory, { recursive: true });
  await assert.rejects(readRemoteTokens(directory), /ENOENT/);
  const tokens = local.withRemote(await readRemoteTokens(directory, last));
  assert.equal(ownerIn(tokens, 'prod'), undefined);
  assert.match(tokens.problems.join(), /ENOENT/);
});

test('a lack of file descriptors fails the reading, so that the last tokens stay valid', async (t) => {
  const directory = await directoryWith(t, {});
  const last = await readRemoteTokens(directory);
  for (const name of ['readdir', 'readFile'] as const) {
    const shortage = Object.assign(new Error('too many open files'), { code: 'EMFILE' });
    const { mock } = t.mock.method(fs, name, () => Promise.reject(shortage));
    syncBuiltinESMExports();
    try {
      await assert.rejects(readRemoteTokens(directory, last), shortage);
    } finally {
      mock.restore();
      syncBuiltinESMExports();
    }
  }
});
