// Runs the chart's program that maintains Consul's policy and tokens, unchanged, against a real Consul with
// access control.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomBytes, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { describe, it, type TestContext } from 'node:test';
import { freePorts } from '../../../src/tools/local-cluster/ports.ts';
import { findConsul } from '../../../src/tools/local-cluster/tools/consul.ts';
import { testConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { environment, get, onlyContainer, spec, type Workload } from '../../support/manifests.ts';
import { render } from '../../support/tools.ts';
import { OPEN } from '../../support/values.ts';

const RETIRE_MS = 3_000;
const NAME = 'distributed-logger';

interface Answer {
  readonly status: number;
  readonly body: string;
}

async function call(
  url: string,
  token: string,
  method: string,
  path: string,
  body?: object,
): Promise<Answer> {
  const headers = token === '' ? {} : { 'x-consul-token': token };
  const sent = body === undefined ? {} : { body: JSON.stringify(body) };
  const answer = await fetch(`${url}/v1/${path}`, { method, headers, ...sent });
  return { status: answer.status, body: await answer.text() };
}

const chart = () =>
  render({
    values: {
      ...OPEN,
      consul: { acl: { managementSecret: { name: 'management' } }, tokenSecret: { name: 'loggers' } },
      monitoring: { enabled: true, consulTokenSecret: { name: 'prometheus' } },
    },
  });

/** The program's setting from the chart, changed to use files in `directory`. */
async function grantsIn(directory: string): Promise<string> {
  const { template } = spec<Workload>(await chart(), 'Deployment', `${NAME}-acl`);
  const { GRANTS = '' } = environment([], onlyContainer(template), { 'metadata.namespace': 'logs' });
  return GRANTS.replaceAll(/\/(acl|secrets)\//g, `${directory}/`);
}

/** Writes the files of the chart's ConfigMap to a directory. */
async function unpack(directory: string): Promise<string> {
  const objects = await chart();
  const { data } = get(objects, 'ConfigMap', `${NAME}-acl`) as unknown as { data: Record<string, string> };
  for (const [name, content] of Object.entries(data)) await writeFile(join(directory, name), content);
  return data['policy.hcl'] ?? '';
}

/** Starts the program. Returns its output, and whether it reports that it is ready. */
function start(test: TestContext, directory: string, environment: Record<string, string>, port: number) {
  const child = spawn(process.execPath, [join(directory, 'consul-acl.mjs')], {
    env: {
      ...process.env,
      ...environment,
      PORT: String(port),
      EVERY_MS: '100',
      COMPARE_MS: '300',
      RETIRE_MS: String(RETIRE_MS),
    },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const said: string[] = [];
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk: Buffer) => void said.push(chunk.toString()));
  const ended = once(child, 'exit');
  test.after(async () => {
    child.kill();
    await ended;
  });
  const ready = async (): Promise<boolean> => {
    const answer = await fetch(`http://127.0.0.1:${port}/`).catch(() => null); // it may not listen yet
    return answer?.status === 200;
  };
  return { said: () => said.join(''), ready };
}

describe('the chart’s program for Consul’s access control', () => {
  it('creates the loggers’ token with only their policy, replaces it, and corrects changes by others', async (test) => {
    const management = randomUUID();
    const acl = { enabled: true, default_policy: 'deny', tokens: { initial_management: management } };
    const older = { ...acl, tokens: { master: management } };
    const consul = await testConsul(test, {
      extraFor: ({ major, minor }) => ({
        acl: major > 1 || minor >= 11 ? acl : older,
        node_name: `${NAME}-consul-0`,
        telemetry: { prometheus_retention_time: '1m' },
      }),
    });
    const [url] = consul.urls as [string];
    const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-acl-'));
    test.after(() => rm(directory, { recursive: true, force: true }));
    const policy = await unpack(directory);
    const tokens = join(directory, 'tokens');
    await mkdir(tokens);
    await writeFile(join(directory, 'management'), `${management}\n`);
    const [first, second] = [randomUUID(), randomUUID()];
    await writeFile(join(tokens, 'token'), `${first}\n`);
    await mkdir(join(directory, 'metrics'));
    const prometheus = randomUUID();
    await writeFile(join(directory, 'metrics', 'token'), prometheus);

    const key = `kv/distributed-logger/${NAME}/leader`;
    const writes = async (token: string): Promise<number> => (await call(url, token, 'PUT', key)).status;
    assert.equal(await writes(first), 403);
    assert.equal(await writes(''), 403);

    const [port] = (await freePorts(1)) as [number];
    const environment = {
      CONSUL_URLS: `http://127.0.0.1:1,${url}`,
      MANAGEMENT_TOKEN_FILE: join(directory, 'management'),
      GRANTS: await grantsIn(directory),
    };
    const keeper = start(test, directory, environment, port);
    await eventually('all is as it should be', keeper.ready);
    assert.equal(await writes(first), 200);
    assert.equal((await call(url, first, 'PUT', 'kv/other')).status, 403);
    assert.equal((await call(url, first, 'GET', 'acl/tokens')).status, 403);
    const self = JSON.parse((await call(url, first, 'GET', 'acl/token/self')).body) as {
      AccessorID: string;
      Policies: { ID: string; Name: string }[];
    };
    assert.deepEqual(
      self.Policies.map(({ Name }) => Name),
      [NAME],
    );

    const metrics = 'agent/metrics?format=prometheus';
    assert.match((await call(url, prometheus, 'GET', metrics)).body, /^consul_/m);
    assert.equal((await call(url, prometheus, 'GET', key)).status, 403);
    for (const token of [first, '']) assert.equal((await call(url, token, 'GET', metrics)).status, 403);

    // The steps of replacing a token: add the new one, start to use it, and later remove the old one.
    await writeFile(join(tokens, 'token.next'), second);
    await eventually('the next token is known', async () => (await writes(second)) === 200);
    await rm(join(tokens, 'token.next'));
    await writeFile(join(tokens, 'token'), second);
    assert.equal(await writes(first), 200, 'the old token lives on while loggers may present it');
    await eventually('the old token is gone', async () => (await writes(first)) === 403);
    assert.equal(await writes(second), 200);

    const policyId = self.Policies[0]?.ID ?? '';
    const wider = { ID: policyId, Name: NAME, Rules: 'key_prefix "" { policy = "write" }' };
    assert.equal((await call(url, management, 'PUT', `acl/policy/${policyId}`, wider)).status, 200);
    await eventually('the policy is the chart’s again', async () => {
      const { body } = await call(url, management, 'GET', `acl/policy/${policyId}`);
      return (JSON.parse(body) as { Rules: string }).Rules === policy;
    });

    const known = JSON.parse((await call(url, management, 'GET', `acl/tokens?policy=${policyId}`)).body) as {
      AccessorID: string;
    }[];
    assert.equal(known.length, 1);
    await call(url, management, 'DELETE', `acl/token/${known[0]?.AccessorID}`);
    await eventually('a deleted token is made again', async () => (await writes(second)) === 200);

    await writeFile(join(tokens, 'token'), 'not-a-uuid');
    await eventually('the trouble shows', async () => !(await keeper.ready()));
    assert.match(keeper.said(), /token is not a UUID/);
    for (const secret of [first, second, management, 'not-a-uuid'])
      assert.ok(!keeper.said().includes(secret), 'no secret is printed');
  });

  it('uses the policy of the security page', async (test) => {
    const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-acl-'));
    test.after(() => rm(directory, { recursive: true, force: true }));
    const page = await readFile('docs/how-to/secure.md', 'utf8');
    const documented = /```hcl\n([\s\S]*?)```/.exec(page)?.[1]?.replaceAll('CLUSTER', NAME);
    assert.equal(await unpack(directory), documented);
  });
});

const GOSSIP = `${NAME}-generated-consul-gossip`;
const MANAGEMENT = `${NAME}-generated-consul-management`;
const TOKEN_WARNING = /warning: Consul accepts a management token that is not in the Secret/;
const KEY_WARNING = /warning: Consul's keyring has a gossip key that is not in the Secret/;
const newKey = (): string => randomBytes(32).toString('base64');

/** The runbook's kubectl: each Secret is a file, `exec` runs here, and the test carries out a rollout. */
const KUBECTL = `
uuidgen() { node --print 'crypto.randomUUID()'; }
consul() { "$CONSUL_BIN" "$@"; }
kubectl() {
  shift 2
  case "$1 $2" in
    exec*) shift 3; CONSUL_HTTP_TOKEN=$(cat token-of-pod) "\${@/#\\/consul\\/data/$DATA}" ;;
    'get secret') base64 < "$3" ;;
    'patch secret') jq -j '.stringData[]' <<< "$5" > "$3" ;;
    'create secret') printf %s "\${6#*=}" > "$4" ;;
    'label secret') test -e "$3" ;;
    'rollout restart') echo rollout ;;
    'rollout status') read -r ;;
    *) return 1
  esac
}
`;

/** Three servers that take their token and key from the Secrets at each start, as the chart's do, and the program beside them. */
async function closedConsul(test: TestContext) {
  const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-acl-'));
  test.after(() => rm(directory, { recursive: true, force: true }));
  const put = (name: string, value: string) => writeFile(join(directory, name), value);
  const secret = (name: string) => readFile(join(directory, name), 'utf8');
  await unpack(directory);
  for (const grant of ['tokens', 'metrics']) {
    await mkdir(join(directory, grant));
    await put(`${grant}/token`, randomUUID());
  }
  await put(MANAGEMENT, randomUUID());
  await put(GOSSIP, newKey());

  const { path, version } = await findConsul();
  const settings = {};
  async function readSecrets(): Promise<void> {
    const token = await secret(MANAGEMENT);
    await put('token-of-pod', token);
    const name = version.major > 1 || version.minor >= 11 ? 'initial_management' : 'master';
    const acl = { enabled: true, default_policy: 'deny', tokens: { [name]: token, agent: token } };
    Object.assign(settings, { acl, encrypt: await secret(GOSSIP) });
  }
  await readSecrets();
  const consul = await testConsul(test, { servers: 3, extraFor: () => settings });
  const [first] = consul.servers;
  const [port] = await freePorts(1);
  const files = {
    MANAGEMENT_TOKEN_FILE: join(directory, MANAGEMENT),
    GOSSIP_KEY_FILE: join(directory, GOSSIP),
  };
  const environment = { ...files, CONSUL_URLS: consul.urls.join(), GRANTS: await grantsIn(directory) };
  const keeper = start(test, directory, environment, port);
  await eventually('the policies exist', keeper.ready);

  async function restart(servers = consul.servers, { empty = false } = {}): Promise<void> {
    await Promise.all(servers.map((server) => server.kill()));
    if (empty) for (const { dataDirectory } of servers) await rm(dataDirectory, { recursive: true });
    await readSecrets();
    await Promise.all(servers.map((server) => server.start()));
    await consul.waitForLeader();
  }

  /** Runs the commands under a heading of the runbook. */
  async function follow(heading: string): Promise<void> {
    const page = await readFile('docs/how-to/runbooks/consul-secrets.md', 'utf8');
    const section = page.split(/^## /m).find((text) => text.startsWith(heading));
    for (const [, commands] of section.matchAll(/```sh\n([^`]*)```/g)) {
      const env = {
        ...process.env,
        CONSUL_BIN: path,
        CONSUL_HTTP_ADDR: first.url,
        DATA: first.dataDirectory,
      };
      const shell = spawn('bash', ['-c', KUBECTL + commands], {
        cwd: directory,
        env,
        stdio: ['pipe', 'pipe', 'inherit'],
      });
      test.after(() => shell.kill());
      const ended = once(shell, 'close');
      for await (const line of createInterface(shell.stdout)) {
        if (line !== 'rollout') continue;
        await restart();
        // The program may still be ready from before, while Consul 1.8 starts in its legacy mode of access control.
        await eventually('the new token works', async () => isAccepted(await secret(MANAGEMENT)));
        await eventually('the program is ready', keeper.ready);
        shell.stdin.end('\n');
      }
      assert.deepEqual(await ended, [0, null]);
    }
  }

  const isAccepted = async (token: string) =>
    (await call(first.url, token, 'GET', 'acl/tokens')).status === 200;

  /** Consul has only the values of the Secrets, and a server with an empty volume joins. */
  async function assertWhole(oldToken: string): Promise<void> {
    const token = await secret(MANAGEMENT);
    await eventually('the new token works', () => isAccepted(token));
    await eventually('the old token is refused', async () => !(await isAccepted(oldToken)));
    const keyring = JSON.parse((await call(first.url, token, 'GET', 'operator/keyring')).body);
    assert.deepEqual(
      keyring.map(({ Keys }) => Keys),
      [{ [await secret(GOSSIP)]: 3 }],
    );
    await eventually('the program is ready', keeper.ready);
    const before = keeper.said().length;
    await restart(consul.servers.slice(2), { empty: true });
    assert.doesNotMatch(keeper.said().slice(before), /warning/);
  }

  return { directory, put, secret, keeper, restart, follow, isAccepted, assertWhole };
}

describe('the runbook for Consul’s management token and gossip key', () => {
  it('replaces both in a running Consul, and restores their deleted Secrets', async (test) => {
    const { directory, secret, keeper, follow, assertWhole } = await closedConsul(test);
    const values = () => Promise.all([MANAGEMENT, GOSSIP].map(secret));
    const [oldToken, oldKey] = await values();
    assert.doesNotMatch(keeper.said(), /warning/);
    await follow('Replace the gossip key');
    await follow('Replace the management token');
    const replaced = await values();
    assert.notEqual(replaced[1], oldKey);

    for (const name of [MANAGEMENT, GOSSIP]) await rm(join(directory, name));
    await follow('Restore a deleted Secret');
    assert.deepEqual(await values(), replaced);
    await assertWhole(oldToken);
  });

  it('ends the warnings about volumes that were restored without their Secrets', async (test) => {
    const { put, secret, keeper, restart, isAccepted, assertWhole } = await closedConsul(test);
    const [oldToken, oldKey, token, key] = [
      await secret(MANAGEMENT),
      await secret(GOSSIP),
      randomUUID(),
      newKey(),
    ];
    await put(MANAGEMENT, token);
    await put(GOSSIP, key);
    await restart();
    for (const warning of [TOKEN_WARNING, KEY_WARNING])
      await eventually(`the program logs ${warning}`, async () => warning.test(keeper.said()));
    assert.ok(await isAccepted(oldToken));
    assert.ok(await keeper.ready(), 'a warning does not block an install');
    for (const value of [oldToken, oldKey, token, key])
      assert.ok(!keeper.said().includes(value), 'no secret is printed');

    await restart(undefined, { empty: true });
    await assertWhole(oldToken);
  });

  it('can rely on the program having the gossip key, in its own pod and in Consul’s', async () => {
    const oneOfEach = { logger: { replicas: 1 }, consul: { replicas: 1 } };
    for (const [values, kind, name] of [
      [{}, 'Deployment', `${NAME}-acl`],
      [oneOfEach, 'StatefulSet', `${NAME}-consul`],
    ] as const) {
      const { containers, volumes } = get(await render({ values }), kind, name).spec.template.spec;
      const { env, volumeMounts } = containers.find((container) => container.name === 'acl');
      const volume = volumes.find(({ secret }) => secret?.secretName === GOSSIP);
      const { mountPath } = volumeMounts.find((mount) => mount.name === volume.name);
      assert.equal(env.find((variable) => variable.name === 'GOSSIP_KEY_FILE').value, `${mountPath}/key`);
    }
  });
});
