import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodesCheck, remoteNodesCheck } from '../../../../src/logger/health/nodes.ts';

/** A cluster whose API server lists one node on each page. `after` lets minutes pass, in each of which these nodes are heard. */
function cluster(names: string[], selector = 'kubernetes.io/os=linux', tolerated?: string) {
  const state = { names, taints: [], leads: true, nowMs: 0, lists: 0 };
  async function send(_, path: string) {
    const query = new URLSearchParams(path.split('?')[1]);
    assert.equal(query.get('labelSelector'), selector);
    const at = Number(query.get('continue'));
    if (at === 0) state.lists++;
    const metadata = { continue: at + 1 < state.names.length ? String(at + 1) : '' };
    return { metadata, items: [{ metadata: { name: state.names[at] }, spec: { taints: state.taints } }] };
  }
  const check = nodesCheck(
    { send },
    selector,
    () => state.leads,
    () => state.nowMs,
    tolerated,
  );
  async function after(minutes: number, heard: string[] = []) {
    for (let second = 0; second < 60 * minutes; second += 20, state.nowMs += 20_000) {
      if (second % 60 === 0) heard.forEach(check.hear);
      await check.find();
    }
    return check.find();
  }
  return { state, after, check };
}

test('a node that was never heard, or is heard no more, is named until it is heard or gone', async () => {
  const { state, after } = cluster(['a', 'b', 'c']);
  assert.equal(await after(5, ['a', 'b']), null);
  assert.equal(await after(1, ['a', 'stranger']), 'No lines arrive from 1 of 3 nodes: c');
  assert.equal(await after(5, ['a']), 'No lines arrive from 2 of 3 nodes: b, c');
  state.names = ['a', 'b'];
  assert.equal(await after(1, ['a', 'b']), null);
  assert.equal(state.lists, 13);
});

test('a new node and a new leader get five minutes', async () => {
  const { state, after } = cluster(['a']);
  await after(10, ['a']);
  state.names = ['a', 'new'];
  assert.equal(await after(5, ['a']), null);
  state.leads = false;
  assert.equal(await after(10), null);
  state.leads = true;
  assert.equal(await after(4), null);
  assert.equal(await after(2, ['a']), 'No lines arrive from 1 of 2 nodes: new');
});

test('without a selector no node is listed', async () => {
  const { state, after } = cluster(['a'], '');
  assert.deepEqual([await after(10), state.lists], [null, 0]);
});

test('no lines are expected from a node with a taint that keeps the collector away', async () => {
  const gpu = { key: 'gpu', value: 'large', effect: 'NoSchedule' };
  const controlPlane = { key: 'node-role.kubernetes.io/control-plane', effect: 'NoSchedule' };
  for (const [tolerated, taints, isExpected] of [
    [undefined, [gpu, controlPlane], true],
    ['none', [controlPlane], false],
    ['none', [{ ...gpu, effect: 'PreferNoSchedule' }], true],
    ['none', [{ key: 'node.kubernetes.io/unreachable', effect: 'NoSchedule' }], true],
    ['gpu=small:*', [gpu], false],
    ['gpu=*:NoExecute', [gpu], false],
    ['gpu=*:*', [gpu, controlPlane], false],
    [`gpu=large:NoSchedule,${controlPlane.key}=:*`, [gpu, controlPlane], true],
  ]) {
    const { state, after } = cluster(['a'], undefined, tolerated);
    state.taints = taints;
    assert.equal((await after(6)) !== null, isExpected, `${tolerated} ${JSON.stringify(taints)}`);
  }
});

test('a logger that leads again lists the nodes at once, and has heard none of them', async () => {
  const { state, after, check } = cluster(['a', 'b']);
  await after(2, ['a']);
  assert.deepEqual(Object.fromEntries(check.silences()), { a: 60_000, b: null });
  state.leads = false;
  await check.find();
  assert.deepEqual(check.silences(), []);
  state.leads = true;
  await check.find();
  assert.deepEqual(Object.fromEntries(check.silences()), { a: null, b: null });
});

/** `after` lets minutes pass, in each of which the clusters list their nodes, and the nodes `CLUSTER/NODE` are heard. */
function central() {
  const state = { leads: true, nowMs: 0 };
  const check = remoteNodesCheck(
    () => state.leads,
    () => state.nowMs,
  );
  function after(minutes: number, lists: Record<string, string[]>, heard: string[] = []) {
    for (let minute = 0; minute < minutes; minute++, state.nowMs += 60_000) {
      for (const [name, nodes] of Object.entries(lists)) check.list(name, nodes);
      for (const one of heard) check.hear(...(one.split('/') as [string, string]));
      check.find();
    }
    return check.find();
  }
  return { state, after, check };
}

test('a silent remote node is named until it is heard or gone, whatever other clusters send', () => {
  const { after } = central();
  const lists = { prod: ['a', 'b'], staging: ['b'] };
  assert.equal(after(5, lists, ['prod/a', 'staging/b']), null);
  assert.equal(after(1, lists, ['prod/a', 'staging/b']), 'No lines arrive from 1 of 2 nodes of prod: b');
  assert.equal(after(1, lists, ['prod/b']), null);
  assert.equal(
    after(6, lists, ['prod/b']),
    'No lines arrive from 1 of 2 nodes of prod: a; and from 1 of 1 nodes of staging: b',
  );
  assert.equal(after(1, { prod: ['b'], staging: [] }), null);
});

test('no node is expected of a cluster that does not list them, or no longer does, or by a follower', () => {
  const { state, after, check } = central();
  assert.equal(after(1, {}, ['old/a']), null);
  assert.equal(after(10, {}), null);
  assert.notEqual(after(6, { prod: ['a'] }), null);
  assert.deepEqual([after(2, {}), check.silences()], [null, []]);
  after(1, { prod: ['a'] }, ['prod/a', 'prod/unlisted']);
  assert.deepEqual(check.silences(), [['prod', 'a', 60_000]]);
  state.leads = false;
  assert.deepEqual([check.find(), check.silences()], [null, []]);
});

test('a cluster with many silent nodes leaves room in the warning for the next', () => {
  const many = Array.from({ length: 5000 }, (_, at) => `node-${at}`);
  const message = central().after(6, { prod: many, staging: ['a'] });
  assert.match(message.slice(0, 500), /5000 of 5000 nodes of prod: node-0, .*…; and from .* staging: a$/);
});
