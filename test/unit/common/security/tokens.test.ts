import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { readTokens, tokenWith } from '../../../../src/common/security/index.ts';
import { ROLES } from '../../../../src/common/security/permissions.ts';

const A = 'a'.repeat(32);
const B = 'b'.repeat(32);

async function directoryWith(t: TestContext, files: Readonly<Record<string, string>>): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-tokens-'));
  t.after(() => rm(directory, { recursive: true, force: true }));
  for (const [name, text] of Object.entries(files)) await writeFile(join(directory, name), text);
  return directory;
}

test('a token has the roles of the files that contain it', async (t) => {
  const files = { produce: `${A}\n`, read: `# both\n${A}\n\n`, 'read.grafana': B, '..data': 'not looked at' };
  const tokens = await readTokens(await directoryWith(t, files));
  assert.equal(tokens.size, 2);
  const rolesOf = (token) => ROLES.filter((role) => tokens.permissionsOf(token).everywhere([role]));
  assert.deepEqual(rolesOf(A), ['produce', 'read']);
  assert.deepEqual(rolesOf(B), ['read']);
  for (const other of ['', 'a', `${A}a`, A.toUpperCase()]) assert.equal(tokens.permissionsOf(other), null);
});

test('a token is found by the roles that it must have', async (t) => {
  const directory = await directoryWith(t, { 'produce.a': A, 'produce.b': B, read: B });
  assert.equal(await tokenWith(['produce'], directory), A);
  assert.equal(await tokenWith(['produce', 'read'], directory), B);
  assert.equal(await tokenWith(['operate'], directory), null);
});

test('limits hold for the role of their file, and add up', async (t) => {
  const files = {
    read: `${A} topics=orders,billing.*\r\n${A}\ttopics=audit groups=audit-*`,
    produce: `${A} topics=orders`,
  };
  const directory = await directoryWith(t, files);
  const permissions = (await readTokens(directory)).permissionsOf(A);
  const names = ['orders', 'orders2', 'billing.eu', 'billing', 'audit'];
  assert.deepEqual(
    names.filter((name) => permissions.onTopic(['read'], name)),
    ['orders', 'billing.eu', 'audit'],
  );
  assert.deepEqual(
    names.filter((name) => permissions.onTopic(['produce'], name)),
    ['orders'],
  );
  assert.equal(permissions.onGroup(['read'], 'any', ['orders', 'billing.eu']), true);
  assert.equal(permissions.onGroup(['read'], 'any', ['orders', 'audit']), false);
  assert.equal(permissions.onGroup(['read'], 'audit-1', ['orders', 'audit']), true);
  assert.equal(permissions.everywhere(ROLES), false);
  assert.equal(await tokenWith(['read'], directory), null);
});

test('a change of only the limits is noticed', async (t) => {
  const before = await readTokens(await directoryWith(t, { read: A }));
  const after = await readTokens(await directoryWith(t, { read: `${A} topics=a` }), before);
  assert.equal(after.permissionsOf(A).onTopic(['read'], 'b'), false);
});

const wrong: [string, Readonly<Record<string, string>>, RegExp][] = [
  ['an unknown role', { admin: A }, /admin: the name does not begin with a role/],
  ['a short token', { read: `${A}\nshort` }, /read, line 2: a token must have 16 to 1024 letters/],
  ['a token with a space', { read: `${A} ${B}` }, /read, line 1: only topics=… and groups=… may follow/],
  ['a misspelt limit', { read: `${A} topic=a` }, /line 1: only topics=/],
  ['an empty limit', { read: `${A} topics=` }, /topics= takes 1 to 100 names/],
  ['a star inside a name', { read: `${A} topics=a*b` }, /topics= takes/],
  ['a limit given twice', { read: `${A} groups=a groups=b` }, /groups= is given twice/],
  ['a proxy without a header field', { proxy: `${A} prefix=a:` }, /followed by user-header=/],
  ['a proxy with a limit', { proxy: `${A} user-header=X-User topics=a` }, /followed by user-header=/],
  [
    'a proxy whose user is its token',
    { proxy: `${A} user-header=Authorization` },
    /followed by user-header=/,
  ],
  ['UTF-16', { read: Buffer.from(`\ufeff${A}`, 'utf16le') }, /as UTF-16 does: save it as UTF-8/],
  ['a file without a token', { read: A, operate: '\n' }, /operate contains no token/],
  ['no file at all', {}, /contains no token files/],
  ['more than fits', { read: `${A}\n`.repeat(3000) }, /read is larger/],
];
for (const [what, files, expected] of wrong)
  test(`${what} is rejected, and the error contains no token`, async (t) => {
    const directory = await directoryWith(t, files);
    await assert.rejects(readTokens(directory), (error: Error) => {
      assert.match(error.message, expected);
      assert.ok(!error.message.includes(A));
      return true;
    });
  });
