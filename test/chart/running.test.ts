// Tests which changes the chart refuses for a running release, and which values it keeps from it. Helm reads
// these from the cluster (`lookup`). Here, a fake API server returns the objects as the chart created them;
// test/e2e/scale.test.ts uses a real cluster.
import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { closingProblem } from '../../src/tools/secrets/closing.ts';
import { storedProblem } from '../../src/tools/secrets/stored.ts';
import { FakeApiServer } from '../support/api-server.ts';
import { find, get, pods, spec, type Workload } from '../support/manifests.ts';
import { lastRelease } from '../support/releases.ts';
import { chartDirectory, type Manifest, manifests, render, runHelm } from '../support/tools.ts';
import { merged, OPEN, type Values } from '../support/values.ts';
import { jobOf } from './secrets-job.ts';

const RELEASE = 'demo';
const NAME = 'demo-distributed-logger';
const EXTERNAL = { apiVersion: 'operator.test/v1', kind: 'ExternalSecret', metadata: { name: 'registry' } };

/**
 * The part of the Kubernetes API that Helm reads: the resource types of `known`, and objects by type and
 * name.
 */
function answer(path: string, known: readonly Manifest[], objects: readonly Manifest[]): object | undefined {
  const versions = [...new Set(known.map(({ apiVersion }) => apiVersion))];
  const plural = ({ kind }: Manifest): string =>
    `${kind.toLowerCase().replace(/y$/, 'ie').replace(/s$/, 'se')}s`;
  if (path === '/version') return { major: '1', minor: '34', gitVersion: 'v1.34.0' };
  if (path === '/api') return { kind: 'APIVersions', versions: ['v1'] };
  if (path === '/apis') {
    const groups = versions
      .filter((groupVersion) => groupVersion.includes('/'))
      .map((groupVersion) => {
        const [name, version] = groupVersion.split('/');
        return { name, versions: [{ groupVersion, version }], preferredVersion: { groupVersion, version } };
      });
    return { kind: 'APIGroupList', groups };
  }
  const groupVersion = versions.find((each) => path === `/${each === 'v1' ? 'api' : 'apis'}/${each}`);
  if (groupVersion !== undefined) {
    const resources = known
      .filter(({ apiVersion }) => apiVersion === groupVersion)
      .map((object) => ({
        name: plural(object),
        kind: object.kind,
        namespaced: true,
        verbs: ['get', 'list'],
      }));
    return { kind: 'APIResourceList', groupVersion, resources };
  }
  const [, kind, name] = /\/namespaces\/default\/([a-z]+)(?:\/(.+))?$/.exec(path) ?? [];
  const items = objects.filter((object) => plural(object) === kind);
  return name === undefined
    ? { kind: 'List', apiVersion: 'v1', metadata: {}, items }
    : items.find(({ metadata }) => metadata.name === name);
}

/** Values as arguments of --set. */
const flattened = (values: Values, prefix = ''): string[] =>
  Object.entries(values).flatMap(([name, value]) => {
    if (Array.isArray(value)) return `${prefix}${name}={${value}}`;
    return typeof value === 'object'
      ? flattened(value as Values, `${prefix}${name}.`)
      : `${prefix}${name}=${value}`;
  });

describe('an upgrade of a running release', () => {
  let directory: string;
  const server = new FakeApiServer();
  let running: readonly Manifest[] = [];

  before(async () => {
    const collected = await render({ values: { collector: { enabled: true } } });
    const others = ['Pod', 'Secret'].map((kind) => ({ apiVersion: 'v1', kind, metadata: { name: 'any' } }));
    const known = [...collected, ...others, EXTERNAL];
    server.route('GET', '*', ({ url }) => {
      const found = answer(url.pathname, known, running);
      return found && [200, found];
    });
    await server.listen();
    directory = await mkdtemp(join(tmpdir(), 'distributed-logger-running-'));
    await writeFile(join(directory, 'config'), server.kubeConfig());
  });
  after(async () => {
    server[Symbol.dispose]();
    await rm(directory, { recursive: true });
  });

  async function upgraded(...values: string[]): Promise<Manifest[]> {
    const args = [
      'template',
      RELEASE,
      chartDirectory,
      '--no-hooks',
      '--dry-run=server',
      '--is-upgrade',
      '--disable-openapi-validation',
    ];
    const environment = { KUBECONFIG: join(directory, 'config') };
    const set = values.flatMap((value) => ['--set', value]);
    return manifests(await runHelm([...args, ...set], environment));
  }
  /** Adds the Secrets that the Job creates. */
  function withSecrets(objects: readonly Manifest[]): Manifest[] {
    const hasJob = objects.some(({ kind }) => kind === 'Job');
    const secrets = hasJob ? jobOf(objects, 'default').plan.secrets : [];
    return [
      ...objects,
      ...secrets.map(({ name }) => ({ apiVersion: 'v1', kind: 'Secret', metadata: { name } })),
    ];
  }
  const install = async (values: Readonly<Record<string, unknown>> = {}): Promise<void> => {
    running = withSecrets(await render({ release: RELEASE, values }));
  };
  const loggers = (objects: readonly Manifest[], name = NAME): Workload =>
    spec<Workload>(objects, 'StatefulSet', name);

  for (const [value, complaint, installed = {}] of [
    [
      'fullnameOverride=audit',
      /StatefulSet from demo-distributed-logger to audit, and the loggers would start with an empty log/,
    ],
    ['logger.cluster=audit', /Set logger\.cluster=demo-distributed-logger/],
    [
      'consul.enabled=false,consul.externalUrls={http://consul:8500}',
      /Set logger\.cluster=demo-distributed-logger/,
    ],
    ['logger.persistence.size=9Gi', /logger\.persistence\.size is 8Gi and cannot change in place/],
    ['logger.persistence.storageClass=fast', /logger\.persistence\.storageClass is "" and cannot/],
    ['consul.persistence.size=2Gi', /consul\.persistence\.size is 1Gi and cannot change in place/],
    ['consul.replicas=1', /consul\.replicas cannot go down from 3 to 1/],
    ['peers.tls.secretName=own', /peers\.tls must change in all pods at once/],
    ['consul.tls.secretName=own', /consul\.tls must change in all pods at once/],
    [
      'peers.tls.secretName=',
      /peers\.tls must change in all pods at once/,
      { peers: { tls: { secretName: 'own' } } },
    ],
    ['secrets.generate=false', /peers\.tls must change in all pods at once/],
    ['secrets.generate=false,peers.tls.secretName=x', /peers\.tls must change in all pods at once/, OPEN],
    ['secrets.generate=false,consul.tls.secretName=x', /consul\.tls must change in all pods at once/, OPEN],
    [
      'secrets.generate=false,consul.gossip.keySecret.name=x',
      /consul\.gossip must change in all pods at once/,
      OPEN,
    ],
  ] as const)
    it(`refuses ${value}, unless the StatefulSets were deleted`, async () => {
      await install(installed);
      await assert.rejects(upgraded(value), complaint);
      running = running.filter(({ kind }) => kind !== 'StatefulSet');
      await upgraded(value);
    });

  it('accepts the same values, and others that can change', async () => {
    await install();
    await upgraded();
    const set = 'logger.replicas=5,consul.replicas=5,logger.persistence.size=8192Mi,leaderService.name=front';
    assert.equal(loggers(await upgraded(set)).replicas, 5);
    await upgraded('logger.persistence.storageClass=null', 'consul.persistence.storageClass=null');
    await install({ peers: { tls: { secretName: 'a' } }, fullnameOverride: 'audit' });
    await upgraded('peers.tls.secretName=b', 'fullnameOverride=audit');
  });

  it('accepts the size of a volume that its provisioner has rounded up', async () => {
    await install();
    running = JSON.parse(JSON.stringify(running).replace('"8Gi"', '"500m"'));
    await upgraded('logger.persistence.size=500m');
  });

  /** Adds what Kubernetes makes of a StatefulSet: `+` for each ready pod, `-` for one that is not, and a space for one that is missing. */
  function runPods(name: string, states: string, revision = 'new'): void {
    const readyReplicas = states.split('+').length - 1;
    const { template } = spec<Workload>(running, 'StatefulSet', name);
    const made = [...states].map((state, index) => ({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: {
        name: `${name}-${index}`,
        labels: { ...template.metadata.labels, 'controller-revision-hash': revision },
      },
      spec: structuredClone(template.spec),
      status: { conditions: [{ type: 'Ready', status: state === '+' ? 'True' : 'False' }] },
    }));
    Object.assign(get(running, 'StatefulSet', name), { status: { readyReplicas, updateRevision: 'new' } });
    running = [
      ...running.filter(({ kind }) => kind !== 'Pod'),
      ...made.filter((_, index) => states[index] !== ' '),
    ];
  }
  const RESTART = 'logger.logLevel=debug';
  const NO_MAJORITY = /would restart .* first, which would leave no majority/;

  for (const states of ['-++', '+ +', '-+++-'])
    it(`refuses to restart a logger that the majority needs: "${states}"`, async () => {
      await install({ logger: { replicas: states.length } });
      runPods(NAME, states);
      await assert.rejects(upgraded(RESTART, `logger.replicas=${states.length}`), NO_MAJORITY);
    });

  for (const [states, why] of [
    ['++-', 'the one that is down is replaced first'],
    ['-++++', 'the majority can spare one'],
    ['--+', 'there is no majority to lose'],
  ] as const)
    it(`restarts loggers if ${why}`, async () => {
      await install({ logger: { replicas: states.length } });
      runPods(NAME, states);
      await upgraded(RESTART, `logger.replicas=${states.length}`);
    });

  it('with a logger down, accepts what restarts none, and both ways out', async () => {
    await install();
    runPods(NAME, '-++');
    await upgraded('producer.rate=5', 'logger.replicas=5');
    await upgraded(RESTART, 'rollout.strategy=OnDelete');
    await upgraded(RESTART, 'rollout.allowDowntime=true');
  });

  it('with a logger down, resumes a rollout only if no ready logger awaits it', async () => {
    await install({ rollout: { strategy: 'OnDelete' } });
    runPods(NAME, '-++', 'old');
    await assert.rejects(upgraded(), NO_MAJORITY);
    runPods(NAME, '-++', 'new');
    await upgraded();
  });

  const installLast = async (values = {}, release = RELEASE): Promise<void> => {
    const closed = { secrets: { generate: true }, ...values };
    running = withSecrets(await render({ release, values: closed, chart: (await lastRelease()).chart }));
  };

  /** What the Job says about the running pods, where Helm cannot look at them. */
  async function problemOfJob(values: Values): Promise<string | null> {
    const { closing } = jobOf(await render({ release: RELEASE, values }), 'default');
    const made = pods(running).map(([name, { metadata, spec }]) => ({
      metadata: { ...metadata, name },
      spec,
    }));
    return closingProblem(closing, async (selector) =>
      made.filter(({ metadata }) =>
        selector.split(',').every((term) => metadata.labels[term.split('=')[0]] === term.split('=')[1]),
      ),
    );
  }
  /** The template and the Job must agree. */
  async function assertUpgrade(values: Values, refusal: RegExp | null): Promise<void> {
    const upgrading = () => upgraded(...flattened(values));
    if (refusal === null) {
      await upgrading();
      assert.equal(await problemOfJob(values), null);
    } else {
      await assert.rejects(upgrading(), refusal);
      assert.match(await problemOfJob(values), refusal);
    }
  }
  const bothWays = (sets: string): RegExp =>
    new RegExp(
      `\`kubectl --namespace default delete statefulset --cascade=foreground ${sets}\`.* set secrets\\.generate=false`,
    );
  const BOTH_WAYS = bothWays(`${NAME} ${NAME}-consul`);
  const OWN_TLS = {
    peers: { tls: { secretName: 'peers' } },
    consul: { tls: { secretName: 'consul' }, gossip: { keySecret: { name: 'gossip' } } },
  };
  const OWN_ACL = { consul: { acl: { managementSecret: { name: 'root' } }, tokenSecret: { name: 'acl' } } };
  const OWN_TOKENS = { api: { tokens: { secretName: 'tokens', clientSecret: { name: 'client' } } } };
  const OPEN_API = { api: { open: true } };

  for (const [what, values, refusal = BOTH_WAYS] of [
    ['no protection', {}],
    ['a collector', { collector: { enabled: true } }],
    ['one logger', { logger: { replicas: 1 }, consul: { replicas: 1 } }],
    [
      'an external Consul',
      { consul: { enabled: false, externalUrls: ['http://consul:8500'] } },
      bothWays(NAME),
    ],
    ['only tokens', OWN_TOKENS],
    ['an open Consul', { ...OWN_TOKENS, peers: OWN_TLS.peers }],
    ['a Consul without ACLs', { ...OWN_TOKENS, ...OWN_TLS }],
    ['an open API', merged(OWN_TLS, OWN_ACL)],
  ] as const)
    it(`stops before it closes the last release with ${what}, and accepts both ways that it names`, async () => {
      await installLast({ ...OPEN, ...values });
      await assertUpgrade(values, refusal);
      await upgraded(...flattened({ ...OPEN, ...values }));
      assert.equal(
        find(await render({ release: RELEASE, values: { ...OPEN, ...values } }), 'Job', `${NAME}-secrets`),
        undefined,
      );
      running = running.filter(({ kind }) => kind !== 'StatefulSet');
      await assertUpgrade(values, null);
    });

  it('with api.open, still stops before it closes replication and Consul, and only then', async () => {
    await installLast(OPEN);
    await assertUpgrade(OPEN_API, BOTH_WAYS);
    await installLast({ ...OPEN, ...merged(OWN_TLS, OWN_ACL) });
    await assertUpgrade({ ...OPEN_API, ...merged(OWN_TLS, OWN_ACL) }, null);
  });

  it('accepts a closed install of the last release, with generated Secrets or its own', async () => {
    await installLast();
    await assertUpgrade({}, null);
    const own = { ...OWN_TOKENS, ...merged(OWN_TLS, OWN_ACL) };
    await installLast({ ...OPEN, ...own });
    await assertUpgrade(own, null);
  });

  it('opens and closes only the API in a rolling update', async () => {
    await install();
    await assertUpgrade(OPEN_API, null);
    await install(OPEN_API);
    await assertUpgrade({}, null);
  });

  it("creates an operator's object before the Job only while it and the pull Secret are missing", async () => {
    const values = JSON.stringify({ imagePullSecrets: [{ name: 'pull' }], extraObjects: [EXTERNAL] });
    await writeFile(join(directory, 'values.json'), values);
    const hooksWith = async (existing, ...flags) => {
      running = existing;
      const args = [
        'template',
        RELEASE,
        chartDirectory,
        '--values',
        join(directory, 'values.json'),
        ...flags,
      ];
      const objects = manifests(await runHelm(args, { KUBECONFIG: join(directory, 'config') }));
      return objects
        .filter(({ kind }) => kind === EXTERNAL.kind)
        .map(({ metadata }) => metadata.annotations?.['helm.sh/hook']);
    };
    const live = ['--dry-run=server', '--is-upgrade', '--disable-openapi-validation'];
    const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'pull' } };
    assert.deepEqual(await hooksWith([], ...live), [undefined, 'pre-install,pre-upgrade']);
    for (const existing of [EXTERNAL, secret])
      assert.deepEqual(await hooksWith([existing], ...live), [undefined]);
    assert.deepEqual(await hooksWith([]), [undefined]);
  });

  describe('without a generated Secret', () => {
    const CONSUL = `${NAME}-consul`;
    const STORED = ['consul-gossip', 'consul-management'].map((purpose) => `${NAME}-generated-${purpose}`);
    const EVERYTHING = {
      collector: { enabled: true, clusterName: 'central' },
      alerts: { alertmanagers: ['http://alertmanager:9093'] },
      remoteClusters: { prod: { budgetBytes: '100Mi' } },
    };
    const all = (kind: string) => running.filter((object) => object.kind === kind);
    const remove = (kind: string, names = all(kind).map(({ metadata }) => metadata.name)): void => {
      running = running.filter((object) => object.kind !== kind || !names.includes(object.metadata.name));
    };

    /** Helm and the Job must both refuse because of that Secret, with the same words, or both continue. */
    async function assertRefusal(secret: string | null, values: Values = {}): Promise<void> {
      const { stored } = jobOf(await render({ release: RELEASE, values }), 'default');
      const problem = await storedProblem(
        stored,
        { read: async ({ name }) => (find(running, 'Secret', name) ? {} : null) },
        async (selector) =>
          all('Pod').filter(({ metadata }) =>
            selector.split(',').every((term) => metadata.labels[term.split('=')[0]] === term.split('=')[1]),
          ),
      );
      if (secret === null) {
        assert.equal(problem, null);
        await upgraded(...flattened(values));
        return;
      }
      assert.match(
        problem,
        new RegExp(`^The Secret ${secret} is missing.* delete statefulset \\S+ ${CONSUL}\``),
      );
      assert.match(
        problem,
        /--namespace default delete pvc --selector \S*component=consul,\S*instance=demo,/,
      );
      await assert.rejects(upgraded(...flattened(values)), ({ message }) => message.includes(problem));
    }

    for (const secret of STORED)
      for (const states of ['+++', ' ++', '--+', '+'])
        it(`refuses a new ${secret} until the servers "${states}" are deleted`, async () => {
          const values = { consul: { replicas: states.length }, logger: { replicas: states.length } };
          await install(values);
          runPods(CONSUL, states);
          await assertRefusal(null, values);
          remove('Secret', [secret]);
          await assertRefusal(secret, values);
          remove('StatefulSet', [CONSUL]);
          remove('Pod');
          await assertRefusal(null, values);
        });

    it('refuses in an install of the last release too', async () => {
      await installLast();
      runPods(CONSUL, '+++');
      await assertRefusal(null);
      remove('Secret', STORED);
      await assertRefusal(STORED[0]);
    });

    it('replaces all other Secrets', async () => {
      await install(EVERYTHING);
      runPods(CONSUL, '+++');
      const names = all('Secret').map(({ metadata }) => metadata.name);
      remove('Secret', [...new Set(names).difference(new Set(STORED))]);
      assert.equal(all('Secret').length, 2);
      await assertRefusal(null, EVERYTHING);
    });

    for (const [what, change] of [
      ['wait for their first Secrets', (pod) => Object.assign(pod.status, { phase: 'Pending' })],
      [
        'are being deleted',
        (pod) => Object.assign(pod.metadata, { deletionTimestamp: '2027-01-01T00:00:00Z' }),
      ],
    ] as const)
      it(`continues if the servers ${what}`, async () => {
        await install();
        runPods(CONSUL, '---');
        remove('Secret');
        await assertRefusal(STORED[0]);
        all('Pod').forEach(change);
        await assertRefusal(null);
      });

    it('continues if the servers run with the Secrets of the user', async () => {
      const own = { ...OWN_TOKENS, ...merged(OWN_TLS, OWN_ACL) };
      await installLast({ ...OPEN, ...own });
      runPods(CONSUL, '+++');
      await assertRefusal(null, own);
      await assertRefusal(null, { ...OWN_TOKENS, ...OWN_TLS });
    });

    it('checks no Secret with an external Consul', async () => {
      const consul = { enabled: false, externalUrls: ['http://consul:8500'] };
      assert.deepEqual(jobOf(await render({ values: { consul } }), 'default').stored.secrets, []);
    });
  });

  it('protects the majority of Consul too, and that of the last release', async () => {
    for (const name of [NAME, `${NAME}-consul`]) {
      await installLast();
      runPods(name, '-++');
      // Consul's pods restart only if something in them changes.
      await assert.rejects(upgraded('consul.image.tag=1.22.99'), new RegExp(`not ready: ${name}-0\\.`));
    }
  });

  /** Runs three loggers, as the chart of that version would with this image.tag. */
  async function runVersion(chartVersion: string, tag: string, release = RELEASE): Promise<void> {
    const name = `${release}-distributed-logger`;
    await installLast({}, release);
    const { metadata, spec } = get(running, 'StatefulSet', name);
    metadata.labels['app.kubernetes.io/version'] = chartVersion;
    // The chart of the last release refuses the tag of another version.
    spec.template.spec.containers[0].image = `registry.test:5000/logger${tag.startsWith('sha256:') ? '@' : ':'}${tag}`;
    runPods(name, '+++');
  }
  const TOO_OLD =
    /runs distributed-logger 0\.\d+\.0, .* Upgrade to 0\.12\.0 first.* scale statefulset\/demo-distributed-logger --replicas=0/;
  const DIGEST = `sha256:${'a'.repeat(64)}`;

  for (const [chartVersion, tag] of [
    ['0.11.0', '0.11.0'],
    ['0.9.0', DIGEST],
    ['0.12.0', `v0.11.0@${DIGEST}`],
  ])
    it(`refuses loggers of chart ${chartVersion} with the tag ${tag.slice(0, 12)}, until all have stopped`, async () => {
      await runVersion(chartVersion, tag);
      await assert.rejects(upgraded('rollout.allowDowntime=true'), TOO_OLD);
      runPods(NAME, '   ');
      await assert.rejects(upgraded(), TOO_OLD);
      Object.assign(loggers(running), { replicas: 0 });
      runPods(NAME, '  -');
      await assert.rejects(upgraded(), /the pod demo-distributed-logger-2 runs/);
      runPods(NAME, '');
      assert.equal(loggers(await upgraded()).replicas, 3);
      assert.equal(loggers(await upgraded('logger.replicas=null')).replicas, 0);
    });

  it('refuses an unfinished rollout to 0.12.0', async () => {
    await runVersion('0.12.0', '0.12.0');
    get(running, 'Pod', `${NAME}-0`).spec.containers[0].image = 'distributed-logger:0.11.0';
    await assert.rejects(upgraded(), TOO_OLD);
  });

  for (const [chartVersion, tag] of [
    ['0.12.0', '0.12.0'],
    ['0.12.0', '0.1.57'],
    ['0.11.0', '0.12.0'],
    ['main', 'main'],
  ])
    it(`accepts loggers of chart ${chartVersion} with the tag ${tag}`, async () => {
      await runVersion(chartVersion, tag);
      await upgraded();
    });

  it('accepts a repeated upgrade, a sidecar of any version, and old loggers of another release', async () => {
    await runVersion('0.11.0', '0.11.0', 'other');
    const others = running;
    await install({ logger: { extraContainers: [{ name: 'proxy', image: 'proxy:0.3.0' }] } });
    runPods(NAME, '+++');
    running = [...running, ...others];
    await upgraded();
  });

  it('keeps the present number of loggers if logger.replicas is null', async () => {
    await install({ logger: { replicas: 5 } });
    const objects = await upgraded('logger.replicas=null');
    assert.equal(loggers(objects).replicas, 5);
    const { data } = get(objects, 'ConfigMap', NAME) as unknown as { data: Record<string, string> };
    assert.equal(data.DLOG_PEERS?.split(',').length, 5);
    await assert.rejects(
      upgraded('logger.replicas=null', 'logger.maxReplicas=4'),
      /more than logger\.maxReplicas/,
    );
    running = [];
    assert.equal(loggers(await upgraded('logger.replicas=null')).replicas, undefined);
    assert.ok(find(objects, 'StatefulSet', `${NAME}-consul`));
  });
});
