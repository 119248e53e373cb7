import assert from 'node:assert/strict';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import { generateSecrets, type Plan, type SecretData } from '../../../../src/tools/secrets/generate.ts';

const planOf = (limits: string): Plan => ({
  directory: { namespace: 'logs', name: 'tokens' },
  secrets: [
    { namespace: 'agents', name: 'sender', kind: 'token', grants: { 'produce.sender': limits } },
    { namespace: 'logs', name: 'gossip', kind: 'gossip-key' },
    { namespace: 'logs', name: 'tls', kind: 'certificate', hosts: ['*.peers.logs.svc'] },
  ],
});

/** Resolves with the Secrets after a run, by namespace and name. */
async function afterRun(before: Record<string, SecretData>, limits = 'topics=a') {
  const secrets = { ...before };
  const write =
    (exists: boolean) =>
    async ({ namespace, name }, data) => {
      assert.equal(`${namespace}/${name}` in secrets, exists);
      secrets[`${namespace}/${name}`] = data;
    };
  await generateSecrets(planOf(limits), {
    read: async ({ namespace, name }) => secrets[`${namespace}/${name}`] ?? null,
    create: write(false),
    replace: write(true),
  });
  return secrets;
}

test('a later run changes only the limits of a token', async () => {
  const first = await afterRun({});
  assert.deepEqual(await afterRun(first), first);
  assert.deepEqual(await afterRun(first, 'topics=b'), {
    ...first,
    'logs/tokens': { 'produce.sender': `${first['agents/sender'].token} topics=b` },
  });
});

test('a deleted token is replaced, also for the loggers', async () => {
  const { 'agents/sender': old, ...rest } = await afterRun({});
  const { 'agents/sender': now, 'logs/tokens': directory } = await afterRun(rest);
  assert.notEqual(now.token, old.token);
  assert.deepEqual(directory, { 'produce.sender': `${now.token} topics=a` });
});

test('a Secret without its token is refused', () =>
  assert.rejects(afterRun({ 'agents/sender': {} }), /sender has no token/));

test('a certificate fits its key, hosts and authority, and no other release’s', async () => {
  const [own, other] = [(await afterRun({}))['logs/tls'], (await afterRun({}))['logs/tls']];
  const certificate = new X509Certificate(own['tls.crt']);
  assert.ok(certificate.checkPrivateKey(createPrivateKey(own['tls.key'])));
  assert.ok(certificate.checkHost('logger-0.peers.logs.svc'));
  assert.deepEqual(
    [own, other].map((data) => certificate.verify(new X509Certificate(data['ca.crt']).publicKey)),
    [true, false],
  );
});

test('each line of limits gets the token', async () => {
  const { 'agents/sender': sender, 'logs/tokens': directory } = await afterRun({}, 'topics=a\ntopics=b');
  assert.deepEqual(directory, { 'produce.sender': `${sender.token} topics=a\n${sender.token} topics=b` });
});
