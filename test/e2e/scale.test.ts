// Tests changing the number of loggers by Helm and by `kubectl scale`. Helm 3 overwrites what kubectl has
// set. Helm 4 uses server-side apply, which refuses an upgrade to a different number. The suite uses
// whichever Helm is on PATH.
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { eventually, run } from '../support/cluster.ts';
import { assertExactlyOnce } from '../support/kube-numbers.ts';
import { assertSecuring } from '../support/kube-securing.ts';
import { CHART, defaults, NAME, RECOVERY_MS, RELEASE, Stack } from '../support/kube-stack.ts';

const CONFLICT = /conflict with "kubectl" with subresource "scale".*\.spec\.replicas/;
const UNDONE = /conflict with "kubectl" using apps\/v1: \.spec\.template/;

describe('the number of loggers, by Helm and by kubectl scale', () => {
  let stack: Stack;
  let appliesOnServer = false;
  before(async () => {
    const version = await run('helm', ['version', '--template', '{{.Version}}']);
    console.log(`helm ${version}`);
    appliesOnServer = !version.startsWith('v3.');
    stack = await Stack.install({ producer: { ...defaults.producer, rate: 2 } });
  });
  after(async () => {
    await stack?.[Symbol.asyncDispose]();
  });

  const scaled = (replicas: number): Promise<string> =>
    stack.namespace.kubectl(['scale', stack.loggerSet, `--replicas=${replicas}`]);
  const wanted = async (): Promise<number> =>
    Number(await stack.namespace.kubectl(['get', stack.loggerSet, '--output=jsonpath={.spec.replicas}']));
  const membersAre = (count: number): Promise<boolean> =>
    eventually(`there are ${count} members`, RECOVERY_MS, async () => {
      const leader = await stack.agreedLeader();
      assert.equal((await stack.status(leader.name)).members.length, count);
      return true;
    });

  test('Helm changes the number repeatedly', async () => {
    for (const replicas of [5, 3]) {
      await stack.upgrade(['--set', `logger.replicas=${replicas}`]);
      await membersAre(replicas);
    }
  });

  test('an upgrade with the number that kubectl has set succeeds', async () => {
    await scaled(5);
    await stack.upgrade(['--set', 'logger.replicas=5']);
    await membersAre(5);
  });

  test('an upgrade with another number needs --force-conflicts once with Helm 4', async () => {
    const upgrade = ['--set', 'logger.replicas=3'];
    if (appliesOnServer) {
      await assert.rejects(stack.upgrade(upgrade), CONFLICT);
      assert.equal(await wanted(), 5);
      await stack.upgrade([...upgrade, '--force-conflicts']);
    } else await stack.upgrade(upgrade);
    await membersAre(3);
    // Helm now owns the number again.
    await stack.upgrade(['--set', 'logger.replicas=4']);
    await stack.upgrade(upgrade);
    await membersAre(3);
  });

  test('changes that are impossible in place are refused before anything is applied', async () => {
    const before = await stack.namespace.kubectl(['get', 'configmap', NAME, '--output=yaml']);
    await assert.rejects(stack.upgrade(['--set', 'fullnameOverride=audit']), /would start with an empty log/);
    await assert.rejects(stack.upgrade(['--set', 'consul.replicas=1']), /consul\.replicas cannot go down/);
    await assert.rejects(stack.upgrade(['--set', 'logger.persistence.size=1Gi']), /cannot change in place/);
    assert.equal(await stack.namespace.kubectl(['get', 'configmap', NAME, '--output=yaml']), before);
  });

  test('with logger.replicas null an upgrade keeps the number that kubectl has set', async () => {
    await scaled(4);
    // Use a values file, because with --reuse-values Helm replaces null by the default.
    const input = JSON.stringify({ ...defaults, logger: { ...defaults.logger, replicas: null } });
    await stack.namespace.helm(['upgrade', RELEASE, CHART, '--values', '-'], { input });
    assert.equal(await wanted(), 4);
    await scaled(3);
    await stack.upgrade([]);
    assert.equal(await wanted(), 3);
  });

  test('an upgrade after kubectl rollout undo needs --force-conflicts once with Helm 4', async () => {
    // Change the producer, because it restarts within seconds.
    await stack.upgrade(['--set', 'producer.rate=21']);
    const undone = `deployment/${NAME}-producer`;
    await eventually('there is a revision to go back to', RECOVERY_MS, async () =>
      (await stack.namespace.kubectl(['rollout', 'history', undone])).includes('\n2 ') ? true : undefined,
    );
    await stack.namespace.kubectl(['rollout', 'undo', undone]);
    const upgrade = ['--set', 'producer.rate=20'];
    if (appliesOnServer) await assert.rejects(stack.upgrade(['--set', 'producer.rate=22']), UNDONE);
    await stack.upgrade(appliesOnServer ? [...upgrade, '--force-conflicts'] : upgrade);
  });

  test('after kubectl has stopped and started all loggers, Helm has no conflict, and the log continues', async () => {
    await scaled(0);
    await eventually('no logger is left', RECOVERY_MS, async () =>
      (await stack.loggers()).length === 0 ? true : undefined,
    );
    await scaled(1);
    await scaled(3);
    await stack.upgrade(['--set', 'logger.printRate=50']);
    assert.equal(await wanted(), 3);
    await membersAre(3);
    assert.ok(assertExactlyOnce(await stack.logs()) > 20);
  });

  test('security is turned on for the running cluster, and the log continues', () => assertSecuring(stack));
});
