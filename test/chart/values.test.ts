import assert from 'node:assert/strict';
import { mkdir, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { describe, it } from 'node:test';
import { parse } from 'yaml';
import { CONSUL_VERSION } from '../../scripts/tools/index.ts';
import { find, onlyContainer, pods } from '../support/manifests.ts';
import { chartDirectory, manifests, type RenderOptions, render, runHelm } from '../support/tools.ts';

interface Schema {
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: unknown;
  readonly $ref?: string;
}

const refused: [what: string, values: Record<string, unknown>, complaint: RegExp][] = [
  ['an unknown group', { loggers: {} }, /loggers/],
  ['an unknown value', { logger: { replica: 5 } }, /replica/],
  ['an unknown value two levels down', { consul: { persistence: { class: 'fast' } } }, /class/],
  ['half a logger', { logger: { replicas: 2.5 } }, /replicas/],
  ['a negative number', { logger: { retentionBytes: -1 } }, /retentionBytes/],
  ['a level that does not exist', { logger: { logLevel: 'verbose' } }, /logLevel/],
  ['a cluster that Consul cannot name', { logger: { cluster: 'My Cluster' } }, /cluster/],
  ['no time to stop', { logger: { terminationGracePeriodSeconds: 5 } }, /terminationGracePeriodSeconds/],
  ['a Service name with capitals', { leaderService: { name: 'Leader' } }, /name/],
  ['a producer id of 0', { producer: { producerId: '0' } }, /producerId/],
  ['a producer id that YAML made a number', { producer: { producerId: 7 } }, /producerId/],
  ['a message without a place for its number', { producer: { message: 'Message' } }, /message/],
  ['an environment variable without a name', { producer: { extraEnv: [{ value: 'x' }] } }, /name/],
  ['two Consul servers, which tolerate no more than one does', { consul: { replicas: 2 } }, /replicas/],
  ['no Consul at all', { consul: { enabled: false } }, /externalUrls/],
  ['two kinds of Consul', { consul: { externalUrls: ['http://consul:8500'] } }, /externalUrls/],
  [
    'an address without http://',
    { consul: { enabled: false, externalUrls: ['consul:8500'] } },
    /externalUrls/,
  ],
  ['a threshold that nothing uses', { monitoring: { rules: { thresholds: { slowFsync: 1 } } } }, /slowFsync/],
  [
    'more of a disk than there is',
    { monitoring: { rules: { thresholds: { diskFreeRatio: 15 } } } },
    /diskFreeRatio/,
  ],
  ['a Secret whose name has capitals', { api: { tls: { secretName: 'TLS' } } }, /secretName/],
  ['a key that no Secret can have', { consul: { gossip: { keySecret: { key: 'a b' } } } }, /key/],
  ['a topic that Kafka cannot name', { kafka: { topic: 'my log' } }, /topic/],
  ['an address without a port', { kafka: { outside: { address: 'logs.test' } } }, /address/],
  ['an address that is no CIDR', { networkPolicy: { kubernetesApi: { cidrs: ['10.0.0.1'] } } }, /cidrs/],
  ['no port of the Kubernetes API', { networkPolicy: { kubernetesApi: { ports: [] } } }, /ports/],
  ['more printed records than the program takes', { logger: { printRate: 1_000_001 } }, /printRate/],
  ['a tag that no image can have', { image: { tag: '1.2.3 ' } }, /tag/],
  ['a digest that is cut off', { image: { tag: 'sha256:abc' } }, /tag/],
  [
    'one Secret of a registry twice',
    { imagePullSecrets: [{ name: 'a' }, { name: 'a' }] },
    /imagePullSecrets/,
  ],
  [
    'a label by which Services find the pods',
    { logger: { podLabels: { 'app.kubernetes.io/name': 'x' } } },
    /podLabels/,
  ],
  ['an Ingress without a host', { ingress: { enabled: true } }, /hosts/],
  ['an HTTPRoute without a Gateway', { httpRoute: { enabled: true } }, /parentRefs/],
  ['a size that is none', { logger: { persistence: { size: 'large' } } }, /size/],
];

type Contradiction = [what: string, options: RenderOptions, complaint: RegExp];

const contradictory: Contradiction[] = [
  ...['', '-headless', '-consul'].map(
    (suffix): Contradiction => [
      `a leader Service that is called as another one, ${suffix || 'that of all loggers'}`,
      { release: 'demo', values: { leaderService: { name: `demo-distributed-logger${suffix}` } } },
      /leaderService\.name must not be/,
    ],
  ),
  [
    'a node port without a Service that has one',
    { values: { leaderService: { nodePort: 31080 } } },
    /nodePort needs leaderService\.type/,
  ],
  [
    'ranges for a load balancer that does not exist',
    { values: { leaderService: { type: 'NodePort', loadBalancerSourceRanges: ['192.0.2.0/24'] } } },
    /loadBalancerSourceRanges needs leaderService\.type/,
  ],
  ...['500m', 8, '0'].map(
    (size): Contradiction => [
      `a volume of ${size}`,
      { values: { logger: { persistence: { size } } } },
      /logger\.persistence\.size is .* bytes\. Write the unit/,
    ],
  ),
  [
    'such a volume for Consul',
    { values: { consul: { persistence: { size: '500m' } } } },
    /is 500m, which is 0\.5 bytes/,
  ],
  [
    'such a memory limit',
    { values: { producer: { resources: { limits: { memory: '512m' } } } } },
    /producer\.resources\.limits\.memory is 512m/,
  ],
  [
    'such a memory limit for the pod that maintains ACLs',
    { values: { consul: { acl: { resources: { limits: { memory: '128m' } } } } } },
    /consul\.acl\.resources\.limits\.memory is 128m/,
  ],
  [
    'a memory limit with which a logger cannot start',
    { values: { logger: { resources: { requests: { memory: '32Mi' }, limits: { memory: '32Mi' } } } } },
    /logger\.resources\.limits\.memory is 32Mi, but the container needs at least/,
  ],
  [
    'a time with a unit beyond its range',
    { values: { bucket: { url: 's3://logs/a', backupMs: '2d' } } },
    /bucket\.backupMs is 2d: expected 100 to 86400000 milliseconds/,
  ],
  [
    'a retention that would become none',
    { values: { logger: { retentionMs: '0.5ms' } } },
    /is 0\.5ms: expected/,
  ],
  [
    'a topic that the logger rejects',
    { values: { logger: { topics: ['a', '..'] } } },
    /not a valid topic name/,
  ],
  [
    'redirects to all addresses',
    { values: { logger: { apiUrl: 'http://0.0.0.0:8080' } } },
    /must name a host/,
  ],
  ...['0.0.0.0:3109{ordinal}', '[::]:3109{ordinal}', 'a,b:3109{ordinal}', 'a:{ordinal}'].map(
    (address): Contradiction => [
      `to advertise ${address}`,
      { values: { kafka: { enabled: true, outside: { type: 'NodePort', address } } } },
      /kafka\.outside\.address .*must (name a host|be host:port)/,
    ],
  ),
  ['a release whose name begins with a digit', { release: '9lives' }, /fullnameOverride must be set/],
  ['such a full name', { values: { fullnameOverride: '1st' } }, /must begin with a letter/],
  ['to be turned off by itself', { values: { enabled: false } }, /only if this chart is a dependency/],
  [
    'the CA of an external Consul for its own',
    { values: { consul: { tls: { caSecret: { name: 'ca' } } } } },
    /consul\.tls\.caSecret is for an external Consul/,
  ],
];

describe('the values of the chart', () => {
  it('pass helm lint --strict', async () => {
    assert.match(await runHelm(['lint', '--strict', chartDirectory]), /0 chart\(s\) failed/);
  });

  for (const [what, values, complaint] of refused) {
    it(`refuse ${what}`, async () => {
      await assert.rejects(render({ values }), (error: Error) => {
        assert.match(error.message, /meet the specifications of the schema/);
        assert.match(error.message, complaint);
        return true;
      });
    });
  }

  for (const [what, options, complaint] of contradictory)
    it(`refuse ${what}, before anything is installed`, async () => {
      await assert.rejects(render(options), complaint);
    });

  it('unset security contexts, whole or in part', async () => {
    const ids = { runAsUser: null, runAsGroup: null, fsGroup: null };
    const contexts = async (pod: object | null, container: object | null): Promise<object[][]> => {
      const own = { podSecurityContext: pod, containerSecurityContext: container };
      return pods(await render({ values: { ...own, consul: own } })).map(([, { spec: made }]) => [
        made.securityContext ?? {},
        made.containers[0]?.securityContext ?? {},
      ]);
    };
    for (const made of await contexts(null, null)) assert.deepEqual(made, [{}, {}]);
    const rest = {
      runAsNonRoot: true,
      fsGroupChangePolicy: 'OnRootMismatch',
      seccompProfile: { type: 'RuntimeDefault' },
    };
    for (const made of await contexts(ids, { readOnlyRootFilesystem: null }))
      assert.deepEqual(made, [rest, { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } }]);
  });

  it('accept a digest instead of a tag', async () => {
    const digest = `sha256:${'0123456789abcdef'.repeat(4)}`;
    const images = async (tag: string): Promise<string[]> => {
      const objects = await render({ values: { image: { tag }, consul: { image: { tag } } } });
      return [...new Set(pods(objects).map(([, template]) => onlyContainer(template).image))].sort();
    };
    assert.deepEqual(await images(digest), [`distributed-logger@${digest}`, `hashicorp/consul@${digest}`]);
    assert.deepEqual(await images(`1.2.3@${digest}`), [
      `distributed-logger:1.2.3@${digest}`,
      `hashicorp/consul:1.2.3@${digest}`,
    ]);
  });

  it('take all images from global.imageRegistry, except those whose repository names a registry', async () => {
    const images = async (repository: string): Promise<string[]> => {
      const values = { global: { imageRegistry: 'mirror.test/hub/' }, image: { repository, tag: '1' } };
      return [
        ...new Set(pods(await render({ values })).map(([, template]) => onlyContainer(template).image)),
      ];
    };
    const consul = `mirror.test/hub/hashicorp/consul:${CONSUL_VERSION}`;
    for (const [repository, image] of [
      ['team/logger', 'mirror.test/hub/team/logger:1'],
      ['own.test/logger', 'own.test/logger:1'],
      ['registry:5000/logger', 'registry:5000/logger:1'],
      ['localhost/logger', 'localhost/logger:1'],
    ] as const)
      assert.deepEqual((await images(repository)).sort(), [consul, image].sort());
  });

  it('work in a dependency, with the condition that turns it on and off', async (t) => {
    const umbrella = await mkdtemp(join(tmpdir(), 'distributed-logger-umbrella-'));
    t.after(() => rm(umbrella, { recursive: true }));
    await mkdir(join(umbrella, 'charts'));
    await symlink(resolve(chartDirectory), join(umbrella, 'charts/distributed-logger'));
    const { version } = parse(await readFile(`${chartDirectory}/Chart.yaml`, 'utf8')) as { version: string };
    const dependency = { name: 'distributed-logger', version, condition: 'distributed-logger.enabled' };
    const chart = { apiVersion: 'v2', name: 'umbrella', version: '1.0.0', dependencies: [dependency] };
    await writeFile(join(umbrella, 'Chart.yaml'), JSON.stringify(chart));
    for (const enabled of [true, false]) {
      const set = `distributed-logger.enabled=${enabled}`;
      const objects = manifests(await runHelm(['template', 'demo', umbrella, '--set', set]));
      assert.equal(find(objects, 'StatefulSet', 'demo-distributed-logger') !== undefined, enabled);
    }
  });

  it('are all in the schema, which allows no others', async () => {
    const values = parse(await readFile(`${chartDirectory}/values.yaml`, 'utf8')) as object;
    const schema = JSON.parse(await readFile(`${chartDirectory}/values.schema.json`, 'utf8')) as Schema;
    const definitions = (schema as { definitions: Record<string, Schema> }).definitions;
    // `enabled` is for a chart that has this one among its dependencies. Upgraded installs still have the others.
    const withoutDefault = [
      'enabled',
      'valuesRevision',
      'alerts.distinctNames',
      'collector.builtin',
      'collector.image',
      'collector.extraConfig',
    ].map((path) => `values.${path}`);
    const compare = (given: object, named: Schema, path: string): void => {
      const referred = definitions[named.$ref?.replace('#/definitions/', '') ?? ''];
      const { properties, additionalProperties } = referred ?? named;
      if (!properties) return; // one value, though a map
      // `global` has values of other charts too.
      assert.equal(additionalProperties, path === 'values.global' ? undefined : false, path);
      const names = Object.keys(properties).filter((name) => !withoutDefault.includes(`${path}.${name}`));
      assert.deepEqual(Object.keys(given).sort(), names.sort(), path);
      for (const [name, inner] of Object.entries(given))
        if (inner !== null && typeof inner === 'object' && !Array.isArray(inner))
          compare(inner, properties[name] ?? {}, `${path}.${name}`);
    };
    compare(values, schema, 'values');
  });
});
