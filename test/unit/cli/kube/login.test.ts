// Which token `dlog --kube` presents to the loggers.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KubeLoggers } from '../../../../src/cli/kube/index.ts';
import { Tokens } from '../../../../src/common/security/index.ts';
import { startApi } from '../../../support/api.ts';
import { runInProcess } from '../../../support/cli-in-process.ts';
import { KubeForwardDouble } from '../../../support/kube-forward.ts';

const never = new AbortController().signal;
const name = 'distributed-logger:logs:demo-admin';
const ROLE = {
  [`/apis/rbac.authorization.k8s.io/v1/clusterroles/${encodeURIComponent(name)}`]: { metadata: { name } },
};
const TOKEN = {
  '/api/v1/namespaces/logs/serviceaccounts/demo-admin/token': { status: { token: 'requested' } },
};

async function tokenWith(
  t,
  objects,
  { hasToken = true, loginAccount = 'demo-admin', impersonateUser = undefined, basic = {} } = {},
) {
  const double = await KubeForwardDouble.start(t);
  Object.assign(double.objects, objects);
  double.pods.push({ name: 'demo-0', ip: '10.0.0.10', port: 1, loginAccount });
  const loggers = await KubeLoggers.open({}, never, (kubeConfig) => {
    double.load(kubeConfig);
    kubeConfig.users = [{ ...kubeConfig.users[0], impersonateUser }];
    if (!hasToken) kubeConfig.users = [{ name: 'test', ...basic }];
  });
  t.after(() => loggers.close());
  await loggers.logIn(never);
  return loggers.token?.();
}

test("the kubeconfig's own token goes only to a release with its ClusterRole", async (t) => {
  assert.equal(await tokenWith(t, { ...ROLE, ...TOKEN }), 'secret');
  assert.equal(await tokenWith(t, TOKEN), 'requested');
  assert.equal(await tokenWith(t, { ...ROLE, ...TOKEN }, { loginAccount: '' }), undefined);
});

test('a kubeconfig without a token requests one, or says how to get one', async (t) => {
  assert.equal(await tokenWith(t, { ...ROLE, ...TOKEN }, { hasToken: false }), 'requested');
  await assert.rejects(tokenWith(t, ROLE, { hasToken: false }), {
    code: 'kube-refused',
    hint: /kubectl create token/,
  });
});

test("the kubeconfig's password never goes to a logger", async (t) => {
  const basic = { username: 'ada', password: 'open sesame' };
  assert.equal(await tokenWith(t, { ...ROLE, ...TOKEN }, { hasToken: false, basic }), 'requested');
});

test("an impersonation never gets the rights of the token's own user", async (t) => {
  assert.equal(await tokenWith(t, { ...ROLE, ...TOKEN }, { impersonateUser: 'ada' }), 'requested');
  await assert.rejects(tokenWith(t, ROLE, { impersonateUser: 'ada' }), {
    code: 'kube-refused',
    hint: /create serviceaccounts\/token for demo-admin/,
  });
});

test("a token that only the API server's proxy knows is replaced by a requested one", async (t) => {
  const tokens = new Tokens([{ token: 'requested', role: 'read' }]);
  const api = await startApi(t, { access: { tokens: () => tokens, metricsNeedToken: false } });
  api.logger.fill('one');
  const double = await KubeForwardDouble.start(t);
  Object.assign(double.objects, ROLE, TOKEN);
  double.pods.push({ name: 'demo-0', ip: '10.0.0.10', port: api.port, loginAccount: 'demo-admin' });
  const ran = runInProcess(['tail', '--kube', '--kubeconfig', await double.writeConfig(t)]);
  assert.deepEqual([await ran.done, ran.output], [null, 'one\n']);
});

test("a requested token names the kubeconfig's user, if the cluster tells it", async (t) => {
  const self = {
    '/apis/authentication.k8s.io/v1/selfsubjectreviews': { status: { userInfo: { username: 'ada' } } },
  };
  const double = await KubeForwardDouble.start(t);
  double.pods.push({ name: 'demo-0', ip: '10.0.0.10', port: 1, loginAccount: 'demo-admin' });
  for (const objects of [TOKEN, self]) {
    Object.assign(double.objects, objects);
    const loggers = await KubeLoggers.open({}, never, (kubeConfig) => double.load(kubeConfig));
    t.after(() => loggers.close());
    await loggers.logIn(never);
  }
  assert.deepEqual(
    double.tokenRequests.map(({ spec }) => spec.audiences),
    [['distributed-logger'], ['distributed-logger', 'distributed-logger/user:ada']],
  );
});

/** Loggers in the namespace logs, which anybody may have created there. `context` is the user's namespace. */
async function withOwnToken(t, context = 'logs') {
  const tokens = new Tokens([{ token: 'own', role: 'read' }]);
  const api = await startApi(t, { access: { tokens: () => tokens, metricsNeedToken: false } });
  api.logger.fill('one');
  const double = await KubeForwardDouble.start(t);
  double.pods.push({ name: 'demo-0', ip: '10.0.0.10', port: api.port });
  const kubeconfig = await double.writeConfig(t, context);
  function dlog(line, environment: object = { DLOG_TOKEN: 'own' }) {
    const args = [...line.split(' '), '--kube', '--kubeconfig', kubeconfig];
    return runInProcess(args, { environment }).done;
  }
  return { double, dlog };
}

const UNNAMED = ['tail', 'tail --release demo', 'tail -l app=logger', 'search', 'search -n logs', 'logs -A'];

test("a user's token does not go to pods that merely have a logger's labels", async (t) => {
  const { double, dlog } = await withOwnToken(t);
  double.planted.push('logs');
  for (const line of [...UNNAMED, 'page']) assert.equal((await dlog(line))?.code, 'kube-untrusted', line);
  assert.equal((await dlog('tail --token own', {})).code, 'kube-untrusted');
  // Its clients send their tokens.
  assert.equal((await dlog('kafka forward --port 0', {})).code, 'kube-untrusted');
  // The command must not turn to other loggers than it would use without a token.
  double.published.push('central');
  const { message, hint } = await dlog('tail');
  assert.match(message, /pods in namespace logs/);
  assert.match(hint, /--release logs\/demo.*installed loggers in central/);
  assert.deepEqual(double.forwards, []);
});

test("a user's token does not go to the namespace whose lines are searched", async (t) => {
  const { double, dlog } = await withOwnToken(t, 'shop');
  double.published.push('central');
  assert.equal((await dlog('search -n logs'))?.code, 'kube-untrusted');
  assert.deepEqual(double.forwards, []);
});

test("a user's token goes to loggers that the user names, or that an administrator installed", async (t) => {
  const { double, dlog } = await withOwnToken(t);
  const named = ['tail -n logs', 'search --release logs/demo', 'logs -A --release logs/demo'];
  for (const line of [...named, 'search --release logs/demo -l app=logger'])
    assert.equal(await dlog(line), null, line);
  double.published.push('logs');
  for (const line of UNNAMED) assert.equal(await dlog(line), null, line);
});
