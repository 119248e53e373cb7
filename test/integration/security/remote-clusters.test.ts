// A real logger with remote clusters: what it prints and reports about them, and what a bad token file affects.
import assert from 'node:assert/strict';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { send } from '../../support/api.ts';
import { testConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { collectedRequest } from '../../support/ingest.ts';
import { Loggers } from '../../support/loggers.ts';
import { RbacDouble } from '../../support/rbac.ts';

const tokenOf = (name: string): string => `token-of-${name}-0123456789`;
const as = (token: string) => ({ authorization: `Bearer ${token}` });

test('a logger with remote clusters', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-remote-'));
  t.after(() => rm(directory, { recursive: true, force: true }));
  const [local, remote, KUBECONFIG] = ['local', 'remote', 'kubeconfig'].map((name) => join(directory, name));
  for (const folder of [local, remote]) await mkdir(folder);
  for (const name of ['grafana', 'backup']) await writeFile(join(local, `read.${name}`), tokenOf(name));
  for (const name of ['prod', 'staging', 'quiet']) await writeFile(join(remote, name), tokenOf(name));
  const rbac = new RbacDouble({
    admin: ['get pods/log', 'read topics logs', 'produce topics logs', 'operate topics logs'],
    team: ['get pods/log shop'],
  });
  using _ = await rbac.serve(KUBECONFIG);
  const loggers = await Loggers.start(t, {
    consulUrls: (await testConsul(t)).urls,
    count: 1,
    access: { token: 'admin' },
    environment: {
      KUBECONFIG,
      DLOG_KUBERNETES_ACCESS: 'true',
      DLOG_API_TOKENS_DIR: local,
      DLOG_REMOTE_TOKENS_DIR: remote,
      DLOG_SAME_NAMESPACES: 'staging',
      DLOG_PRINT_RECORDS: 'true',
    },
  });
  const [logger] = loggers.all;
  const get = (path: string, token = 'admin') => send(`${logger.api}${path}`, { headers: as(token) });
  for (const name of ['remote-pods.prod', 'remote-pods.staging', 'remote-pods.quiet']) {
    const body = JSON.stringify({ settings: { 'budget.bytes': -1, 'otlp.format': 'line' } });
    const headers = { ...as('admin'), 'content-type': 'application/json' };
    await send(`${logger.api}/api/v1/topics/${name}`, { method: 'PUT', headers, body });
  }

  async function statusOfLines(cluster: string, body?: string): Promise<number> {
    const lines = [{ 'k8s.namespace.name': 'shop' }, {}].map((resource) => ({
      resource,
      nanos: BigInt(Date.now()) * 1_000_000n,
      line: `a line of ${cluster}`,
    }));
    const headers = {
      ...as(tokenOf(cluster)),
      'content-type': 'application/json',
      'dlog-topic': `remote-pods.${cluster}.{namespace}`,
    };
    return (await send(`${logger.api}/v1/logs`, { headers, body: body ?? collectedRequest(lines) })).status;
  }
  const isRefused = async (name: string) => (await get('/api/v1/topics', tokenOf(name))).status === 401;
  const warning = async () =>
    (await logger.status())?.warnings.find(({ code }) => code === 'remote-token-invalid');

  async function heardClusters(): Promise<string[]> {
    const series = (await get('/metrics')).text.matchAll(/remote_cluster="(\w+)".*} (\S+)/g);
    return Array.from(series, ([, name, seconds]) => `${name} ${Number(seconds) > 0 ? 'heard' : 'silent'}`);
  }

  await t.test('prints no line of a remote cluster', async () => {
    assert.deepEqual([await statusOfLines('prod'), await statusOfLines('staging')], [200, 200]);
    await send(`${logger.api}/api/v1/lines`, { headers: as('admin'), body: 'a line of last' });
    const printed = () => logger.lines.flatMap((line) => /a line of (\w+)/.exec(line)?.[1] ?? []);
    await eventually('the last line is printed', () => printed().includes('last'));
    assert.deepEqual(printed(), ['last']);
  });

  await t.test('hears a cluster only when it stores its lines', async () => {
    assert.equal(await statusOfLines('quiet', '{'), 400);
    assert.deepEqual(await heardClusters(), ['prod heard', 'quiet silent', 'staging heard']);
  });

  await t.test('opens only the clusters with sameness to a local team', async () => {
    const { text } = await get('/api/v1/search?topic=remote-pods.*', 'team');
    assert.deepEqual(text.match(/(?<="topic":")[^"]+/g), ['remote-pods.staging.shop']);
  });

  await t.test('an empty file cuts off its cluster, and nothing else', async () => {
    await writeFile(join(remote, 'prod'), '');
    await eventually('prod is cut off', async () => (await statusOfLines('prod')) === 401);
    assert.match((await eventually('it warns', warning)).message, /remote\/prod contains no token/);
    await rm(join(local, 'read.grafana'));
    await eventually('the local token is revoked', () => isRefused('grafana'));
    await logger.terminate();
    logger.start();
    await loggers.inSync();
    assert.deepEqual([await statusOfLines('prod'), await statusOfLines('staging')], [401, 200]);
    assert.deepEqual(await heardClusters(), ['prod silent', 'quiet silent', 'staging heard']);
  });

  await t.test('a bad local file does not hold up a change of the remote tokens', async () => {
    await eventually('it warns', warning);
    await writeFile(join(local, 'read.backup'), '');
    await rm(join(remote, 'staging'));
    await writeFile(join(remote, 'prod'), tokenOf('prod'));
    await eventually('prod is back', async () => (await statusOfLines('prod')) === 200);
    assert.deepEqual([await statusOfLines('staging'), await isRefused('backup')], [401, false]);
    await eventually('the warning ends', async () => (await warning()) === undefined);
  });
});
