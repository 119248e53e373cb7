import assert from 'node:assert/strict';
import { eventually } from './cluster.ts';
import { KubeSecrets } from './kube-secrets.ts';
import { SecureStack, secureValues } from './kube-secure-stack.ts';
import { CHART, NAME, RECOVERY_MS, RELEASE, type Stack } from './kube-stack.ts';

const LOGGERS = 3;

/** Turns on values-secure.yaml for a running release by the steps of the manual, and checks that its log continues. */
export async function assertSecuring(stack: Stack): Promise<void> {
  try {
    const old = await stack.agreedLeader();
    const rows = await eventually('the log has records', RECOVERY_MS, async () => {
      const log = await stack.log(old.name);
      return log.length > 0 ? log : undefined;
    });
    // The register has the members' short names until a leader with the new settings updates them.
    const short = Array.from({ length: LOGGERS }, (_, index) => `${NAME}-${index}.${NAME}-headless`);
    const secrets = await KubeSecrets.make(stack.namespace, NAME, short);
    // Wait until the pods are deleted too. If a pod's name is still taken when the new StatefulSet first
    // creates it, Kubernetes may not try again soon.
    const all = ['delete', '--cascade=foreground', stack.loggerSet, stack.consulSet];
    await stack.namespace.kubectl(all);
    const upgrade = [
      'upgrade',
      RELEASE,
      CHART,
      '--reset-then-reuse-values',
      '--values',
      '-',
      `--set=logger.replicas=${LOGGERS}`,
    ];
    const input = JSON.stringify(await secureValues());
    await stack.namespace.helm([...upgrade, '--wait', '--timeout', '4m'], { input });
    const secure = await SecureStack.of(stack, secrets);
    const leader = await secure.agreedLeader(old.epoch + 1);
    const kept = await secure.client.log(secure.loggerUrl(leader.name), secrets.client);
    assert.deepEqual(kept.slice(0, rows.length), rows);
    await secure.producerGoesOn();
    await secure.everyNumberOnce();
    // A leader updates the addresses of the others in the register; its own is updated by the next leader.
    await secure.loseLeader();
    await eventually('the register has every member by its long name', RECOVERY_MS, async () => {
      const register = await secure.consul(secrets.consulToken, `kv/distributed-logger/${NAME}/leader?raw`);
      const { members } = JSON.parse(register.body) as { members: { peer: string }[] };
      assert.equal(members.length, LOGGERS);
      for (const { peer } of members) assert.match(peer, /\.svc:9090$/);
      return true;
    });
  } catch (error) {
    await stack.namespace.diagnose();
    throw error;
  }
}
