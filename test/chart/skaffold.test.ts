import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { describe, it } from 'node:test';
import { Ajv } from 'ajv';
import { parse } from 'yaml';
import { skaffoldSchema } from '../../scripts/tools/index.ts';
import { onlyContainer, pods, type Service, spec } from '../support/manifests.ts';
import { kustomize, manifests, render } from '../support/tools.ts';

interface Skaffold {
  readonly apiVersion: string;
  readonly build: {
    readonly artifacts: {
      image: string;
      docker: { target: string };
      sync?: { manual: { src: string; dest: string }[] };
    }[];
  };
  readonly manifests?: { readonly kustomize: { readonly paths: readonly string[] } };
  readonly deploy: {
    readonly kubectl?: { readonly defaultNamespace?: string };
    readonly helm: { readonly releases: Release[]; readonly flags?: Record<string, string[]> };
  };
  readonly portForward: {
    readonly resourceType: string;
    readonly resourceName: string;
    readonly port: number;
    readonly localPort: number;
  }[];
  readonly profiles: { readonly name: string; readonly patches: Patch[] }[];
}
interface Release {
  readonly name: string;
  readonly chartPath: string;
  readonly namespace?: string;
  readonly valuesFiles?: string[];
  readonly setValues: Record<string, unknown>;
  readonly setValueTemplates: Record<string, string>;
}
interface Patch {
  readonly op: 'add' | 'replace' | 'copy';
  readonly path: string;
  readonly from?: string;
  readonly value?: unknown;
}

const load = async (): Promise<Skaffold> => parse(await readFile('skaffold.yaml', 'utf8')) as Skaffold;

/** Applies a profile's JSON patches like Skaffold, as far as this file uses them: members of objects, and the end of lists. */
function activate(config: Skaffold, profile: string): Skaffold {
  const patched = structuredClone(config);
  const patches = config.profiles.find(({ name }) => name === profile)?.patches ?? [];
  assert.ok(patches.length > 0, `there is no profile ${profile}`);
  for (const { op, path, from, value } of patches) {
    const keys = path.split('/').slice(1);
    const last = keys.pop() ?? '';
    const parent = keys.reduce<Record<string, unknown>>(
      (at, key) => {
        assert.ok(key in at, `${path}: there is no ${key}`);
        return at[key] as Record<string, unknown>;
      },
      patched as unknown as Record<string, unknown>,
    );
    assert.equal(last in parent, op === 'replace', `${op} ${path}`);
    if (last === '-') parent.push(value);
    else if (op !== 'copy') parent[last] = value;
    else
      parent[last] = from
        .split('/')
        .slice(1)
        .reduce((at, key) => at[key], patched);
  }
  return patched;
}

/** The release's values file, with its dotted names set as by `--set`. */
async function valuesOf({ valuesFiles: [file] = [], setValues }: Release, more = {}) {
  const root: Record<string, unknown> = file ? parse(await readFile(file, 'utf8')) : {};
  for (const [path, value] of Object.entries({ ...setValues, ...more })) {
    const keys = path.split('.');
    const last = keys.pop() ?? '';
    const parent = keys.reduce<Record<string, unknown>>((at, key) => {
      at[key] ??= {};
      return at[key] as Record<string, unknown>;
    }, root);
    parent[last] = value;
  }
  return root;
}

describe('skaffold.yaml', () => {
  it('is valid under Skaffold’s own schema, with and without each profile', async () => {
    const config = await load();
    const [product, version] = config.apiVersion.split('/');
    assert.equal(product, 'skaffold');
    const schema = JSON.parse(await readFile(await skaffoldSchema(version ?? ''), 'utf8')) as object;
    // Not strict, because the schema has its own keywords, such as x-intellij-html-description.
    const validate = new Ajv({ strict: false, allErrors: true }).compile(schema);
    for (const each of [config, ...config.profiles.map(({ name }) => activate(config, name))])
      assert.ok(validate(each), JSON.stringify(validate.errors));
    assert.equal(validate({ ...config, deply: {} }), false, 'the schema must notice a misspelt word');
  });

  it('deploys the image that it builds, with existing values of the chart', async () => {
    for (const config of [await load(), activate(await load(), 'dev')]) {
      const [artifact] = config.build.artifacts;
      const [release] = config.deploy.helm.releases;
      assert.ok(artifact && release);
      assert.equal(release.chartPath, 'charts/distributed-logger');
      const name = artifact.image.replaceAll(/\W/g, '_');
      assert.deepEqual(release.setValueTemplates, {
        'image.repository': `{{.IMAGE_REPO_${name}}}`,
        'image.tag': `{{.IMAGE_TAG_${name}}}{{with .IMAGE_DIGEST_${name}}}@{{.}}{{end}}`,
      });
      const tag = `now@sha256:${'0'.repeat(64)}`;
      const values = await valuesOf(release, { 'image.repository': 'built', 'image.tag': tag });
      const objects = await render({ release: release.name, values });
      const images = pods(objects).map(([, template]) => onlyContainer(template).image);
      // Loggers, producer, test and the keeper of Consul's ACLs, and in the profile dev the gateway.
      assert.equal(images.filter((image) => image === `built:${tag}`).length, release.valuesFiles ? 5 : 4);
      for (const { resourceType, resourceName, port } of config.portForward)
        if (resourceType === 'pod') spec(objects, 'StatefulSet', resourceName.replace(/-0$/, ''));
        else {
          const { ports } = spec<Service>(objects, 'Service', resourceName);
          assert.ok(
            ports.some((one) => one.port === port),
            `${resourceName}:${port}`,
          );
        }
    }
  });

  it('builds existing stages of the Dockerfile, and syncs the sources to where the gateway reads them', async () => {
    const dockerfile = await readFile('Dockerfile', 'utf8');
    const stages = [...dockerfile.matchAll(/^FROM \S+ AS (\S+)$/gm)].map(([, stage]) => stage);
    const config = await load();
    const dev = activate(config, 'dev');
    assert.equal(config.build.artifacts[0]?.docker.target, stages.at(-1));
    assert.equal(dev.build.artifacts[0]?.docker.target, 'dev');
    assert.ok(stages.includes('dev'));
    assert.deepEqual(dev.build.artifacts[0]?.sync?.manual, [{ src: 'src/**/*', dest: '/edits' }]);
    const all = pods(await render({ values: await valuesOf(dev.deploy.helm.releases[0]) }));
    const ours = all
      .map(([, each]) => onlyContainer(each))
      .filter(({ image }) => image.startsWith('distributed-logger:'));
    assert.equal(ours.length, 5);
    for (const { name, securityContext } of ours) assert.ok(!securityContext.readOnlyRootFilesystem, name);
    const gateway = ours.find(({ name }) => name === 'gateway');
    assert.deepEqual([gateway.args[0], gateway.volumeMounts[0].mountPath], ['/edits', '/edits']);
  });

  it('dev: the gateway has generated Secrets, and adds no token if the log has the lines of all pods', async () => {
    const [release] = activate(await load(), 'dev').deploy.helm.releases;
    for (const [collects, tokens] of [
      [false, '/secrets'],
      [true, ''],
    ]) {
      const objects = await render({
        release: release.name,
        values: await valuesOf(release, { 'collector.enabled': collects }),
      });
      const { template } = spec(objects, 'Deployment', 'distributed-logger-gateway');
      const [consul, folder] = onlyContainer(template).args.slice(-2);
      assert.match(consul, /^https:\/\/distributed-logger-consul-0\.[^,]+:8501$/);
      assert.equal(folder, tokens);
      const [plan] = onlyContainer(spec(objects, 'Job', 'distributed-logger-secrets').template).args;
      const generated = JSON.parse(plan).secrets.map(({ name }) => name);
      for (const { secret } of template.spec.volumes[0].projected.sources)
        assert.ok(generated.includes(secret.name), secret.name);
    }
  });

  it('dev: keeps the chart, the port-forwards and the monitoring in one namespace, apart from an install', async () => {
    const dev = activate(await load(), 'dev');
    const { namespace } = dev.deploy.helm.releases[0];
    assert.match(namespace, /logs-dev/);
    assert.deepEqual(
      dev.portForward.map((forward) => forward.namespace),
      [namespace, namespace],
    );
    assert.equal(activate(dev, 'monitoring').deploy.kubectl.defaultNamespace, namespace);
  });

  it('monitoring: adds k8s/monitoring, and keeps the other port-forwards', async () => {
    const config = await load();
    const monitoring = activate(config, 'monitoring');
    assert.deepEqual(monitoring.manifests?.kustomize.paths, ['k8s/monitoring']);
    assert.ok(monitoring.deploy.kubectl, 'Skaffold deploys kustomized manifests by kubectl');
    assert.deepEqual(monitoring.portForward.slice(0, config.portForward.length), config.portForward);
    const made = manifests(await kustomize('k8s/monitoring'));
    for (const { resourceName, port } of monitoring.portForward.slice(config.portForward.length))
      assert.equal(spec<Service>(made, 'Service', resourceName).ports[0]?.port, port);
    const local = monitoring.portForward.map(({ localPort }) => localPort);
    assert.deepEqual(local, [...new Set(local)]);
  });
});
