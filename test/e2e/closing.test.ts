// An open install of the last release stays open in an upgrade, is closed as the refusal describes, and keeps its records.
// The steps run in order.
import assert from 'node:assert/strict';
import { after, before, describe } from 'node:test';
import { eventually } from '../support/cluster.ts';
import { loadReleaseImage } from '../support/kube-images.ts';
import { assertExactlyOnce, numbersOf } from '../support/kube-numbers.ts';
import {
  API_PORT,
  CHART,
  defaults,
  NAME,
  RECOVERY_MS,
  RELEASE,
  type Row,
  Stack,
  UPGRADE,
} from '../support/kube-stack.ts';
import { storySteps } from '../support/kube-story.ts';
import { lastRelease } from '../support/releases.ts';
import { manifests } from '../support/tools.ts';
import { OPEN } from '../support/values.ts';

const WAIT = ['--wait', '--timeout=5m'];
const CLOSE = [...UPGRADE, '--set=secrets.generate=true'];
const BOTH_WAYS = /`kubectl (--namespace \S+ delete statefulset [^`]+)`.* secrets\.generate=false/;

describe('an open install of the last release', () => {
  let stack: Stack;
  let rows: readonly Row[] = [];
  /** The arguments of the refusal's kubectl command. */
  let stop: string[];
  const step = storySteps(() => stack.namespace.diagnose());
  const kubectl = (...args: string[]) => stack.namespace.kubectl(args);
  const readWithoutToken = () =>
    stack.namespace.httpGet(`${NAME}-0`, API_PORT, '/api/v1/log?offset=0&limit=1');
  const state = () =>
    kubectl(
      'get',
      'statefulsets,deployments,configmaps,secrets',
      '--output=jsonpath={range .items[*]}{.metadata.name} {.metadata.generation} {.data}{end}',
    );

  /** The earlier records are unchanged, and the producer adds its next numbers. */
  async function assertGoesOn(): Promise<void> {
    await stack.rolledOut();
    const { name } = await stack.agreedLeader();
    const { length } = await stack.log(name);
    const now = await eventually('the producer goes on', RECOVERY_MS, async () => {
      const log = await stack.log(name);
      return numbersOf(log).length > length ? log : undefined;
    });
    assert.deepEqual(now.slice(0, rows.length), rows);
    assertExactlyOnce(await stack.logs());
    rows = now;
  }

  before(async () => {
    const released = await lastRelease();
    const values = { ...OPEN, image: await loadReleaseImage(released), producer: { rate: 5 } };
    stack = await Stack.install(values, { chart: released.chart });
    await assertGoesOn();
  });
  after(() => stack?.[Symbol.asyncDispose]());

  step('is not changed by an upgrade with generated Secrets, which names both ways', async () => {
    const before = await state();
    const { message } = await stack.namespace.helm(CLOSE).then(assert.fail, (error) => error);
    assert.match(message, BOTH_WAYS);
    stop = BOTH_WAYS.exec(message)[1].split(' ');
    assert.equal(await state(), before);
  });

  step('is not changed by the hooks that Argo CD runs before a sync', async () => {
    const before = await state();
    const template = ['template', RELEASE, CHART, '--values', '-'];
    const objects = manifests(await stack.namespace.helm(template, { input: JSON.stringify(defaults) }));
    const hooks = objects.filter(({ metadata }) =>
      metadata.annotations?.['helm.sh/hook']?.includes('pre-upgrade'),
    );
    await stack.namespace.apply(...hooks.filter(({ kind }) => kind !== 'Job'));
    await stack.namespace.apply(...hooks.filter(({ kind }) => kind === 'Job'));
    await kubectl('wait', '--for=condition=Failed', `job/${NAME}-secrets`, '--timeout=1m');
    assert.deepEqual(BOTH_WAYS.exec(await kubectl('logs', `job/${NAME}-secrets`))?.[1].split(' '), stop);
    assert.equal(await state(), before);
  });

  step('stays open in an upgrade that keeps its values', async () => {
    await stack.namespace.helm([...UPGRADE, ...WAIT]);
    await assertGoesOn();
    assert.match(await readWithoutToken(), /Message: 1/);
  });

  step('is rolled back', async () => {
    await stack.consulWhole();
    await stack.namespace.helm(['rollback', RELEASE, '1', ...WAIT]);
    await assertGoesOn();
  });

  step('is closed by the command that the refusal names', async () => {
    await kubectl(...stop);
    await stack.namespace.helm([...CLOSE, ...WAIT]);
    await stack.readTokens();
    await assertGoesOn();
    await assert.rejects(readWithoutToken(), /: 401: /);
    await assert.rejects(stack.namespace.httpGet(`${NAME}-consul-0`, 8500, '/v1/status/leader'));
    await stack.consulWhole();
  });

  step('is rolled back from there after the same command', async () => {
    await kubectl(...stop);
    await stack.namespace.helm(['rollback', RELEASE, '1', ...WAIT]);
    await assertGoesOn();
    assert.match(await readWithoutToken(), /Message: 1/);
  });
});
