// Faults that leave the leader running, but keep the leader Service from it.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { EPOCH_ANNOTATION, ROLE_LABEL } from '../../../src/common/kubernetes/index.ts';
import { historyNow } from '../../../src/tools/verify/index.ts';
import { eventually } from '../../support/cluster.ts';
import { apiCall } from '../../support/kube-proxy.ts';
import { API_PORT, LOGGERS, NAME, RECOVERY_MS, RELEASE } from '../../support/kube-stack.ts';
import type { Arena } from '../arena.ts';
import { type Fault, type Strike, strike } from '../fault.ts';
import { apiServerAddresses, cutLinks } from './links.ts';
import { freeze } from './pods.ts';
import { APPLY_MS, slowWebhook, webhookOf } from './webhooks.ts';

const WEBHOOK_SECONDS = 10;
/** Longer than a leader needs to warn of a missing route. */
const WARNED_MS = 12_000;
/** A retry that Kubernetes had planned before these attempts must fail too. */
const STALL = { attempts: 8, apartMs: 100, pendingRetryMs: 20_000 };

/** Waits while the fault lasts, and fails if leadership has changed more often than needed. */
async function routedIn(arena: Arena, epoch: number): Promise<void> {
  await eventually(
    `the Service routes to a leader of epoch ${epoch}`,
    RECOVERY_MS,
    async () => arena.routes.settledMs(0, epoch - 1) ?? undefined,
  );
  await sleep(APPLY_MS);
  assert.equal(arena.routes.labelledMs(0, epoch), null, 'a needless handover');
}

/** `change` is a kubectl command for the leader's pod, which a working kubelet would undo or complete. */
async function hangLeadersKubelet(arena: Arena, change?: readonly string[]): Promise<Strike> {
  const { name, node, epoch } = await arena.leader();
  return strike({
    target: `${node} with ${name}`,
    newLeader: true,
    make: async () => {
      await arena.machine.node('hang', node);
      const began = historyNow();
      if (change) await arena.namespace.kubectl([...change, `pod/${name}`]);
      return began;
    },
    during: async () => {
      if (!change)
        await arena.namespace.kubectl([
          'wait',
          `pod/${name}`,
          '--for=condition=Ready=false',
          '--timeout=100s',
        ]);
      await routedIn(arena, epoch + 1);
    },
    heal: () => arena.machine.node('wake', node),
  });
}

async function hangAllKubelets(arena: Arena): Promise<Strike> {
  const { epoch } = await arena.leader();
  const each = async (what: 'hang' | 'wake'): Promise<void> => {
    await Promise.all(arena.nodes.map((node) => arena.machine.node(what, node)));
  };
  return strike({
    target: arena.nodes.join(', '),
    make: () => each('hang').then(historyNow),
    during: async () => {
      await arena.namespace.kubectl([
        'wait',
        'pods',
        `--selector=${LOGGERS}`,
        '--for=condition=Ready=false',
        '--timeout=100s',
      ]);
      await routedIn(arena, epoch);
    },
    heal: () => each('wake'),
  });
}

async function freezeBehindWebhook(arena: Arena): Promise<Strike> {
  const { name, epoch } = await arena.leader();
  const frozen = await freeze(arena, name, true);
  return slowWebhook(arena, WEBHOOK_SECONDS, {
    ...frozen,
    holdMs: 0,
    during: () => routedIn(arena, epoch + 1),
  });
}

async function transfer(arena: Arena, address: string, to: string): Promise<void> {
  const answer = await fetch(`http://${address}:${API_PORT}/api/v1/leader/transfer`, {
    method: 'POST',
    headers: { authorization: `Bearer ${arena.stack.token}`, 'content-type': 'application/json' },
    body: JSON.stringify({ to }),
  });
  assert.equal(answer.status, 202, await answer.text());
}

async function cutNewLeader(arena: Arena): Promise<Strike> {
  const { name, epoch } = await arena.leader();
  const [next] = await arena.followers();
  const cut = await cutLinks(arena, next.name, 'the API server', await apiServerAddresses(), 0);
  const { address } = await arena.pod(name);
  return {
    ...cut,
    newLeader: true,
    make: async () => {
      await cut.make();
      const began = historyNow();
      await transfer(arena, address, next.name);
      return began;
    },
    during: () => routedIn(arena, epoch + 2),
  };
}

async function raiseAnnotations(arena: Arena): Promise<Strike> {
  const { epoch } = await arena.leader();
  const followers = `--selector=${LOGGERS},${ROLE_LABEL}=follower`;
  const annotation = `${EPOCH_ANNOTATION}=${epoch + 1000}`;
  return strike({
    target: "the followers' pods",
    make: () =>
      arena.namespace.kubectl(['annotate', 'pods', followers, annotation, '--overwrite']).then(historyNow),
    during: async () => {
      await eventually('the leader has written its epoch again', RECOVERY_MS, async () =>
        (await arena.stack.loggers()).every((pod) => pod.epoch === epoch) ? true : undefined,
      );
      await routedIn(arena, epoch);
    },
  });
}

/** Kubernetes fails to follow a transfer so often that it pauses for 1,000 s, as it can after an outage of the API server. */
async function stallEndpoints(arena: Arena): Promise<Strike> {
  const { namespace } = arena;
  const { name, epoch } = await arena.leader();
  const [next] = await arena.followers();
  const { address } = await arena.pod(name);
  const service = `${NAME}-leader`;
  const server = createServer((socket) => socket.destroy());
  const heal = async (): Promise<void> => {
    server.close();
    await namespace.kubectl(['delete', 'mutatingwebhookconfiguration', namespace.name, '--ignore-not-found']);
  };
  return strike({
    target: service,
    newLeader: true,
    make: async () => {
      await once(server.listen(0, '127.0.0.1'), 'listening');
      const refusing = webhookOf(namespace.name, (server.address() as AddressInfo).port, {
        rules: [
          {
            apiGroups: ['discovery.k8s.io'],
            apiVersions: ['v1'],
            operations: ['*'],
            resources: ['endpointslices'],
          },
        ],
        failurePolicy: 'Fail',
      });
      await namespace.apply(refusing);
      await sleep(APPLY_MS);
      const began = historyNow();
      await transfer(arena, address, next.name);
      return began;
    },
    during: async () => {
      await sleep(APPLY_MS);
      // Each change of the Service causes an attempt, and each failure doubles the pause.
      for (let attempt = 0; attempt < STALL.attempts; attempt += 1) {
        const metadata = { annotations: { attempt: String(Date.now()) } };
        await apiCall('PATCH', `/api/v1/namespaces/${namespace.name}/services/${service}`, { metadata });
        await sleep(STALL.apartMs);
      }
      await sleep(STALL.pendingRetryMs);
      await heal();
      await routedIn(arena, epoch + 2);
    },
    heal,
    // A logger tries this handover only once, until it restarts or has led for two minutes. The next run may choose it again.
    restore: async () => {
      await namespace.kubectl(['delete', 'pod', next.name]);
    },
  });
}

/** No leader can mend this. The warning comes long before the leader tries a handover. */
async function breakSelector(arena: Arena): Promise<Strike> {
  const { name, epoch } = await arena.leader();
  const select = async (typo: string | null): Promise<void> => {
    const patch = JSON.stringify({ spec: { selector: { typo } } });
    await arena.namespace.kubectl(['patch', 'service', `${NAME}-leader`, '--patch', patch]);
  };
  return strike({
    target: `${NAME}-leader`,
    make: () => select('yes').then(historyNow),
    during: async () => {
      const { message } = await eventually('the leader warns', RECOVERY_MS, async () =>
        (await arena.stack.status(name)).warnings.find(({ code }) => code === 'leader-not-routed'),
      );
      assert.match(message, /EndpointSlices do not list it/);
      assert.equal((await arena.stack.status(name)).epoch, epoch);
    },
    heal: () => select(null),
  });
}

/** As Argo CD does when it tracks objects by label. Kubernetes copies a Service's labels to its EndpointSlices. */
async function relabelService(arena: Arena): Promise<Strike> {
  const { name } = await arena.leader();
  const label = async (instance: string): Promise<void> => {
    await arena.namespace.kubectl([
      'label',
      'service',
      `${NAME}-leader`,
      `app.kubernetes.io/instance=${instance}`,
      '--overwrite',
    ]);
  };
  return strike({
    target: `${NAME}-leader`,
    make: () => label('application').then(historyNow),
    during: async () => {
      await sleep(WARNED_MS);
      const { warnings } = await arena.stack.status(name);
      assert.deepEqual(
        warnings.filter(({ code }) => code === 'leader-not-routed'),
        [],
      );
    },
    heal: () => label(RELEASE),
  });
}

const UNREADY = JSON.stringify({ status: { conditions: [{ type: 'Ready', status: 'False' }] } });
const UNNOTICED = { gapMs: 500, noFailure: true, alwaysRouted: true };
const within = (ms: number) => ({ gapMs: ms, routedMs: ms, plain: { longestMs: ms } });

export const ROUTES: readonly Fault[] = [
  { name: "kubelet hangs, the leader's", goal: UNNOTICED, prepare: (arena) => hangLeadersKubelet(arena) },
  {
    name: 'kubelets hang until their pods are unready, all at once',
    goal: UNNOTICED,
    prepare: hangAllKubelets,
  },
  {
    name: 'pod unready, the leader',
    goal: UNNOTICED,
    prepare: (arena) => hangLeadersKubelet(arena, ['patch', '--subresource=status', '--patch', UNREADY]),
  },
  {
    name: 'pod stays Terminating, the leader',
    goal: UNNOTICED,
    prepare: (arena) => hangLeadersKubelet(arena, ['delete', '--wait=false']),
  },
  {
    name: 'webhook delays patches 10 s + SIGSTOP of the leader',
    goal: within(25_000),
    prepare: freezeBehindWebhook,
  },
  { name: 'new leader cut from the API server', goal: within(10_000), prepare: cutNewLeader },
  { name: "epoch annotation above the log's", goal: UNNOTICED, prepare: raiseAnnotations },
  { name: 'EndpointSlice controller backs off', prepare: stallEndpoints },
  { name: 'Service relabelled', goal: UNNOTICED, prepare: relabelService },
  { name: 'selector of the Service broken', prepare: breakSelector },
].map((fault) => ({ ...fault, needs: 'lab', alone: true }));
