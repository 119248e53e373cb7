// dlog where each namespace has a topic, for a team that may read two of them.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Tokens } from '../../../src/common/security/index.ts';
import { startApi, until } from '../../support/api.ts';
import { runInProcess } from '../../support/cli-in-process.ts';
import { PODS_SETTINGS, sendLines } from '../../support/namespaces.ts';

test('searches and follows all that the team may read, without naming topics', async (t) => {
  const tokens = new Tokens([
    { token: 'collector', role: 'produce' },
    { token: 'team', role: 'read', topics: ['pods.shop', 'pods.shop-next'] },
  ]);
  const { url, service } = await startApi(t, { access: { tokens: () => tokens, metricsNeedToken: false } });
  const write = (namespace) =>
    sendLines(url, namespace, [`from ${namespace}`], { authorization: 'Bearer collector' });
  const start = (...args) => {
    const ran = runInProcess([...args, '--url', url], { environment: { DLOG_TOKEN: 'team' } });
    t.after(() => ran.ending.abort());
    return ran;
  };
  const dlog = async (...args) => {
    const ran = start(...args);
    return (await ran.done)?.message ?? ran.output;
  };
  await service.topics.create('pods', { settings: PODS_SETTINGS });
  assert.equal(await dlog('search', '-n', 'shop'), '');
  for (const namespace of ['shop', 'bank']) await write(namespace);
  assert.equal(await dlog('search', '--plain'), 'from shop\n');
  assert.match(await dlog('search', '-n', 'bank'), /pods\.bank/);
  for (const [args, hints] of [
    ['logs -n shpo', ['hint: No line of the namespace shpo was found. Did you mean shop?']],
    ['logs -n shop -c mian', ['hint: No line of the container mian was found. Did you mean main?']],
    ['search -n bnak', []],
  ]) {
    const ran = start(...args.split(' '));
    await ran.done;
    assert.deepEqual(
      ran.notes.filter((note) => !note.startsWith('dlog:')),
      hints,
      args,
    );
  }
  assert.match(
    await dlog('topics', 'usage'),
    /^TOPIC +SIZE +RECORDS\/S +HISTORY\npods.shop +\d+B +0.02 +\S+\n$/,
  );

  const all = start('search', '--plain', '--follow');
  const one = start('search', '--plain', '--follow', '-n', 'shop-next');
  await until('it follows', () => all.output !== '');
  for (const namespace of ['vault', 'shop-next']) await write(namespace);
  await until('the new namespace shows', () => [all, one].every(({ output }) => output.includes('next')));
  assert.deepEqual([all.output, one.output], ['from shop\nfrom shop-next\n', 'from shop-next\n']);
  assert.equal(await dlog('search', '--plain', '-n', 'shop'), 'from shop\n');
});

test('-C marks the matches and prints the wanted lines, though the topics have the same offsets', async (t) => {
  const { url, service } = await startApi(t);
  await service.topics.create('pods', { settings: PODS_SETTINGS });
  for (const namespace of ['bank', 'shop'])
    await sendLines(
      url,
      namespace,
      ['a', 'b', 'hit', 'c', 'd'].map((word) => `${word} ${namespace}`),
    );
  const around = async (...args) => {
    const ran = runInProcess(['search', 'hit', '-C', '1', ...args, '--url', url]);
    assert.equal(await ran.done, null);
    const rows = JSON.parse(`[${ran.output.trim().split('\n')}]`);
    return rows.map(({ topic, message, context }) => `${topic} ${context ? '' : '> '}${message}`);
  };
  const of = (namespace) => ['b', '> hit', 'c'].map((word) => `pods.${namespace} ${word} ${namespace}`);
  assert.deepEqual(await around('-n', 'shop'), of('shop'));
  assert.deepEqual((await around()).toSorted(), [...of('bank'), ...of('shop')].toSorted());
});
