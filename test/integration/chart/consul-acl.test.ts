// Runs the chart's program that maintains Consul's policy and tokens, unchanged, against a real Consul with
// access control.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { freePorts } from '../../../src/stack/ports.ts';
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
