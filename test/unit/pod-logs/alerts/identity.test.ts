// The topic from which a sender takes its label `install`. If that changes, every alert notifies again.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Identity } from '../../../../src/pod-logs/alerts/identity.ts';

async function installOf(topics: string[], names: string[]): Promise<string> {
  const readable = names.map((name) => ({ name, id: name.replace('remote-pods.', '') }));
  const identity = new Identity({ sender: 'me', topics, omitsCause: false }, async () => readable);
  await identity.learn();
  return identity.labeled({ labels: {} }).labels.install;
}

test('a new remote cluster or namespace does not change the install', async () => {
  const chart = ['team*', 'audits*', 'remote-pods.*'];
  assert.equal(await installOf(chart, ['team.shop', 'team']), 'team');
  assert.equal(await installOf(chart, ['remote-pods.eu', 'audits', 'team.shop', 'team']), 'team');
  assert.equal(await installOf(['remote-pods.*'], ['pods', 'remote-pods.eu']), 'pods');
  assert.equal(await installOf(['remote-pods.*'], ['pods', 'remote-pods.eu', 'remote-pods.asia']), 'pods');
});

test('a token for some topics gives an install, unless it covers none that is searched', async () => {
  assert.equal(await installOf(['pods*', 'remote-pods.*'], ['remote-pods.us', 'remote-pods.eu']), 'eu');
  await assert.rejects(installOf(['team*'], ['pods']), /no topic that the token can read matches team\*/);
});
