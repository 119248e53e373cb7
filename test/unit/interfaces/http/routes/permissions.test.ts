import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Tokens } from '../../../../../src/common/security/index.ts';
import { assertProblem, send, startApi } from '../../../../support/api.ts';
import { RbacDouble } from '../../../../support/rbac.ts';

const NAMES = ['pods.shop', 'pods.bank', 'orders'];

test('a caller learns the topics that it may read, and whether it may operate the whole cluster', async (t) => {
  const rbac = new RbacDouble({
    team: ['get pods/log shop'],
    platform: ['get pods/log shop', 'operate topics logs'],
  });
  for (const namespace of ['shop', 'bank']) rbac.created.set(namespace, 1);
  const tokens = new Tokens([
    { token: 'mixed', role: 'read', topics: ['orders'] },
    { token: 'mixed', role: 'produce' },
    { token: 'mixed', role: 'operate', topics: ['orders'] },
    { token: 'operator', role: 'operate' },
    { token: 'writer', role: 'produce' },
  ]);
  const { url, service } = await startApi(t, {
    access: { tokens: () => tokens, reviews: rbac.reviews(() => NAMES) },
  });
  for (const name of NAMES) await service.topics.create(name);
  const ask = (token) => send(`${url}/api/v1/permissions`, { headers: { authorization: `Bearer ${token}` } });
  for (const [token, read, operate] of [
    ['mixed', ['orders'], false],
    ['operator', [], true],
    ['team', ['pods.shop'], false],
    ['platform', ['pods.shop'], true],
  ])
    assert.deepEqual(JSON.parse((await ask(token)).text), { read, operate }, token);
  assertProblem(await ask('writer'), 'forbidden');
});
