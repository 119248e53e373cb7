// Installs the chart as OpenShift runs it: under the restricted standard, with a user and group that no image
// knows. The loggers' pods also get an init container, a shared volume and the chart's example of a sidecar. Kafka's clients share the installation.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { after, before, describe } from 'node:test';
import { parse } from 'yaml';
import { eventually } from '../support/cluster.ts';
import { assertExactlyOnce, numbersOf } from '../support/kube-numbers.ts';
import { RESTRICTED } from '../support/kube-secure-stack.ts';
import { CHART, defaults, IMAGE, RECOVERY_MS, Stack } from '../support/kube-stack.ts';
import { storySteps } from '../support/kube-story.ts';
import { merged, type Values } from '../support/values.ts';
import { APP_SECRET, kafkaSteps, kafkaValues } from './openshift/kafka.ts';

/** An id from a namespace's range. OpenShift's admission fills it in where the chart leaves the field out. */
const ID = 1_000_650_000;
const MARK = '/shared/mark';
const SIDECAR = 'tail';

const containerSecurityContext = { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } };
const added = { image: IMAGE, securityContext: containerSecurityContext };
const shared = [{ name: 'shared', mountPath: '/shared' }];

async function values(): Promise<Values> {
  const openshift = await readFile(`${CHART}/ci/openshift-values.yaml`, 'utf8');
  const admitted = openshift.replace(/^( +runAsGroup:) null$/gm, '$1 0').replaceAll('null', String(ID));
  const { logger: example } = parse(await readFile(`${CHART}/ci/sidecar-values.yaml`, 'utf8'));
  const token = { ...example.volumes[0], secret: { secretName: APP_SECRET } };
  return merged(merged(parse(admitted) as Values, defaults), {
    ...(await kafkaValues()),
    logger: {
      podLabels: { team: 'blue' },
      volumes: [{ name: 'shared', emptyDir: {} }, token],
      volumeMounts: shared,
      extraInitContainers: [
        {
          ...added,
          name: 'mark',
          args: ['-e', `require('node:fs').writeFileSync('${MARK}', 'made first')`],
          volumeMounts: shared,
        },
      ],
      extraContainers: [{ ...example.extraContainers[0], name: SIDECAR, image: IMAGE }],
    },
    consul: { extraConfig: { log_level: 'DEBUG' } },
    extraObjects: [
      { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'extra-{{ .Release.Name }}' }, data: {} },
    ],
  });
}

describe('the chart as OpenShift runs it', () => {
  let stack: Stack;
  const step = storySteps(() => stack.namespace.diagnose());

  before(async () => {
    stack = await Stack.install(await values(), {
      prepare: async (namespace) => {
        await namespace.kubectl(['label', 'namespace', namespace.name, RESTRICTED]);
      },
    });
  });
  after(async () => {
    await stack?.[Symbol.asyncDispose]();
  });

  kafkaSteps(step, () => stack);

  step('loggers under an arbitrary user store each number once', async () => {
    await stack.upgrade(['--set', 'producer.enabled=true']);
    const { name } = await stack.agreedLeader();
    await eventually('numbers are in the log', RECOVERY_MS, async () =>
      numbersOf(await stack.log(name)).length > 0 ? true : undefined,
    );
    assertExactlyOnce(await stack.logs());
    const seen = `console.log(process.getuid(), require('node:fs').readFileSync('${MARK}', 'utf8'))`;
    const run = ['exec', name, '--container=logger', '--', '/nodejs/bin/node', '-e', seen];
    assert.equal((await stack.namespace.kubectl(run)).trim(), `${ID} made first`);
  });

  step('the sidecar prints the records of a follower, and Consul uses the extra configuration', async () => {
    const leader = await stack.agreedLeader();
    const follower = (await stack.loggers()).find(({ name }) => name !== leader.name);
    assert.ok(follower);
    await eventually('the sidecar prints a number', RECOVERY_MS, async () => {
      const printed = await stack.namespace.kubectl(['logs', follower.name, `--container=${SIDECAR}`]);
      return /"value":"Message: \d+"/.test(printed) ? true : undefined;
    });
    assert.match(await stack.namespace.kubectl(['logs', stack.consulSet]), /\[DEBUG\]/);
    await stack.namespace.kubectl(['get', 'configmap', 'extra-dlog']);
  });
});
