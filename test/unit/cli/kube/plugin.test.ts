// Credential plugins and several kubeconfig files, as kubectl treats them.
import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { test } from 'node:test';
import { KubeLoggers } from '../../../../src/cli/kube/index.ts';
import { KubeForwardDouble } from '../../../support/kube-forward.ts';

const never = new AbortController().signal;
const TOKEN = `echo '{"status":{"token":"secret"}}'`;

async function setUp(t) {
  const double = await KubeForwardDouble.start(t);
  double.pods.push({ name: 'demo-0', ip: '10.0.0.10', port: 1 });
  const directory = await mkdtemp(join(tmpdir(), 'dlog-plugin-test-'));
  t.after(() => rm(directory, { recursive: true }));
  const configOf = async (name, user, namespace = 'logs') => {
    const cluster = { server: `http://127.0.0.1:${double.port}`, 'insecure-skip-tls-verify': true };
    const config = {
      clusters: [{ name: 'one', cluster }],
      users: [{ name: 'me', user }],
      contexts: [{ name, context: { cluster: 'one', user: 'me', namespace } }],
      'current-context': name,
    };
    await writeFile(join(directory, name), JSON.stringify(config));
    return join(directory, name);
  };
  const open = async (script, { signal = never, ...more } = {}) => {
    const exec = {
      apiVersion: 'client.authentication.k8s.io/v1',
      command: 'sh',
      args: ['-c', script],
      ...more,
    };
    const loggers = await KubeLoggers.open({ kubeconfig: await configOf('a', { exec }) }, signal);
    await loggers.close();
  };
  return { directory, configOf, open };
}

test("a plugin's prompt is shown, and it gets KUBERNETES_EXEC_INFO", async (t) => {
  const { directory, open } = await setUp(t);
  const write = t.mock.method(process.stderr, 'write', () => true);
  await open(`echo 'Enter the code' >&2; echo "$KUBERNETES_EXEC_INFO" >> ${directory}/info; ${TOKEN}`, {
    interactiveMode: 'Never',
  });
  assert.match(write.mock.calls.map(({ arguments: [text] }) => text).join(), /Enter the code/);
  assert.deepEqual(JSON.parse(await readFile(`${directory}/info`, 'utf8')), {
    apiVersion: 'client.authentication.k8s.io/v1',
    kind: 'ExecCredential',
    spec: { interactive: false },
  });
});

test('a plugin that waits, fails or needs a terminal ends the command with the cause', async (t) => {
  const { open } = await setUp(t);
  const refusal = (message) => ({ code: 'kube-config', message });
  // The inner shell holds the pipes for longer than the outer one lives.
  const waiting = open('(while echo; do sleep 0.1; done); true', { signal: AbortSignal.timeout(300) });
  await assert.rejects(waiting, refusal(/did not finish within --timeout/));
  await assert.rejects(open('', { command: 'no-such-plugin' }), refusal(/no-such-plugin ENOENT/));
  if (!process.stdin.isTTY)
    await assert.rejects(open(TOKEN, { interactiveMode: 'Always' }), refusal(/needs a terminal/));
});

test('of several files the first wins, and a missing one is skipped', async (t) => {
  const { configOf } = await setUp(t);
  const files = ['/nowhere', await configOf('a', { token: 'secret' }), await configOf('b', {}, 'other')];
  const loggers = await KubeLoggers.open({ kubeconfig: files.join(delimiter) }, never);
  await loggers.close();
  assert.deepEqual(loggers.namespaces, { loggers: 'logs', context: 'logs' });
});
