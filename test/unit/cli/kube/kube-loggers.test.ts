// Tests `--kube` with a fake API server that forwards ports to real APIs: how loggers are found, how
// redirects to addresses inside the cluster are followed, and the error messages.
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { CliError } from '../../../../src/cli/failures.ts';
import { KubeLoggers, type KubeOptions } from '../../../../src/cli/kube/index.ts';
import { LogClient, Producer } from '../../../../src/client/index.ts';
import { startApi } from '../../../support/api.ts';
import { runCli } from '../../../support/cli.ts';
import { runInProcess } from '../../../support/cli-in-process.ts';
import { KubeForwardDouble, NAMESPACE } from '../../../support/kube-forward.ts';
import { until } from '../../../support/until.ts';

const never = new AbortController().signal;

async function open(t: TestContext, double: KubeForwardDouble, options: KubeOptions = {}) {
  const loggers = await KubeLoggers.open(options, never, double.load);
  t.after(() => loggers.close());
  return loggers;
}

/** A leader and a follower that names it by its address. */
async function twoLoggers(t: TestContext) {
  const double = await KubeForwardDouble.start(t);
  const [leader, follower] = [await startApi(t), await startApi(t)];
  double.pods.push({ name: 'demo-0', ip: '10.0.0.10', port: follower.port });
  double.pods.push({ name: 'demo-1', ip: '10.0.0.11', port: leader.port });
  follower.logger.follow({ id: 'demo-1', api: 'http://10.0.0.11:8080' });
  return { double, leader, follower };
}

const refusal = async (opening: Promise<unknown>): Promise<CliError> => {
  const error = await opening.then(
    () => null,
    (reason: unknown) => reason,
  );
  assert.ok(error instanceof CliError, String(error));
  return error;
};

test("loggers are found by the chart's labels, and have stable names", async (t) => {
  const double = await KubeForwardDouble.start(t);
  double.pods.push({ name: 'demo-0', ip: '10.0.0.10', port: 1, ready: false });
  double.pods.push({ name: 'demo-1', ip: '10.0.0.11', port: 1 });
  double.pods.push({ name: 'demo-old', ip: '10.0.0.12', port: 1, phase: 'Failed' });
  double.pods.push({ name: 'demo-2', ip: '10.0.0.13', port: 1, scheme: 'HTTPS' });
  const { targets } = await open(t, double);
  assert.deepEqual(targets, [
    'http://demo-1.loggers.logs.svc:8080',
    'https://demo-2.loggers.logs.svc:8080',
    'http://demo-0.loggers.logs.svc:8080',
  ]);
  await open(t, double, { release: 'demo' });
  await open(t, double, { selector: 'app=mine' });
  const ours = 'app.kubernetes.io/name=distributed-logger,app.kubernetes.io/component=logger';
  assert.deepEqual(double.selectors, [ours, `${ours},app.kubernetes.io/instance=demo`, 'app=mine']);
});

test('a redirect to the address of a pod opens a port-forward to it', async (t) => {
  const { double, leader } = await twoLoggers(t);
  const { targets, dial } = await open(t, double);
  // No attempt may time out on a busy machine, because the test counts them.
  const producer = new Producer({
    target: targets,
    dial,
    connectTimeoutMs: 60_000,
    requestTimeoutMs: 60_000,
  });
  const { offset, attempts } = await producer.send(['one', 'x'.repeat(10_000)]);
  assert.equal(offset, 0);
  assert.equal(attempts, 2);
  assert.equal(leader.logger.partition.offsets.end, 2);
  assert.deepEqual(double.forwards.slice(0, 2), ['demo-0', 'demo-1']);
  const { records } = await producer.client.read({ linearizable: true });
  assert.equal(records[1]?.value?.length, 10_000);
  await producer.close();
  await until('every forward ends with its connection', () => double.openForwards === 0);
});

test('a recreated pod is found at its new address', async (t) => {
  const { double, leader, follower } = await twoLoggers(t);
  const { targets, dial } = await open(t, double);
  const producer = new Producer({ target: targets, dial, retryMaxMs: 50 });
  t.after(() => producer.close());
  await producer.send('one');
  // Another pod now has the leader's former address.
  [double.pods[0]!.ip, double.pods[1]!.ip] = ['10.0.0.11', '10.0.0.99'];
  follower.logger.follow({ id: 'demo-1', api: 'http://10.0.0.99:8080' });
  double.cutAll();
  await producer.send('two');
  assert.deepEqual(await leader.logger.values(), ['one', 'two']);
});

test('a following reader continues after its port-forwards break', async (t) => {
  const { double, leader } = await twoLoggers(t);
  double.pods.splice(0, 1);
  const { targets, dial } = await open(t, double);
  const client = new LogClient({ target: targets, dial, retryMaxMs: 50 });
  t.after(() => client.close());
  const seen: unknown[] = [];
  const ending = new AbortController();
  const following = (async () => {
    for await (const { value } of client.follow({ signal: ending.signal })) seen.push(value);
  })();
  leader.logger.fill('one');
  await until('the first is read', () => seen.length === 1);
  double.cutAll();
  leader.logger.fill('two');
  await until('the second is read', () => seen.length === 2);
  ending.abort();
  await following;
  assert.deepEqual(seen, ['one', 'two']);
});

test('after a port-forward times out, another logger is used', async (t) => {
  const { double, leader } = await twoLoggers(t);
  const { targets, dial } = await open(t, double);
  double.forwardFault = 'hang';
  const client = new LogClient({ target: targets, dial, connectTimeoutMs: 100 });
  t.after(() => client.close());
  const asked = client.status();
  await until('both were tried', () => double.forwards.includes('demo-1'));
  double.forwardFault = null;
  assert.equal((await asked).cluster, leader.service.cluster.status().cluster);
});

test("the kubelet's message about a closed port is reported", async (t) => {
  const double = await KubeForwardDouble.start(t);
  double.pods.push({ name: 'demo-0', ip: '10.0.0.10', port: null });
  const { targets, dial } = await open(t, double);
  const details: string[] = [];
  const client = new LogClient({ target: targets, dial, onRetry: ({ detail }) => void details.push(detail) });
  t.after(() => client.close());
  const caller = new AbortController();
  const asked = assert.rejects(client.status({ signal: caller.signal }), { code: 'aborted' });
  await until('it fails', () => details.length > 0);
  caller.abort();
  await asked;
  assert.match(details.join('\n'), /port-forward to pod demo-0: connection refused/);
});

test('an unknown address gets no port-forward', async (t) => {
  const { double } = await twoLoggers(t);
  const { dial } = await open(t, double);
  await assert.rejects(
    dial('10.9.9.9', 8080, never),
    /no logger pod in namespace logs has the address 10.9.9.9/,
  );
  await assert.rejects(dial('example.com', 8080, never), /has the address example.com/);
  assert.deepEqual(double.forwards, []);
});

test('an unusable cluster, context or release fails at once', async (t) => {
  const double = await KubeForwardDouble.start(t);
  const nobody = await refusal(open(t, double, { release: 'demo' }));
  assert.equal(nobody.code, 'kube-no-loggers');
  assert.match(nobody.message, /^no pod in namespace logs of context test has the labels .*instance=demo$/);
  double.pods.push({ name: 'a-0', ip: '10.0.0.1', port: 1, release: 'a' });
  double.pods.push({ name: 'b-0', ip: '10.0.0.2', port: 1, release: 'b' });
  const several = await refusal(open(t, double));
  assert.equal(several.code, 'kube-several-releases');
  assert.match(several.message, /releases a, b$/);
  const context = await refusal(open(t, double, { context: 'prod' }));
  assert.equal(context.code, 'kube-config');
  assert.match(context.message, /no context "prod" with a cluster: it has test$/);
  double.listFault = 403;
  const forbidden = await refusal(open(t, double));
  assert.equal(forbidden.code, 'kube-refused');
  assert.match(forbidden.message, /list pods in namespace logs: HTTP 403, made to fail/);
  double.listFault = 'hang';
  const stopping = AbortSignal.timeout(100);
  await assert.rejects(KubeLoggers.open({}, stopping, double.load), { name: 'TimeoutError' });
  const unreachable = await refusal(
    KubeLoggers.open({}, never, (kubeConfig) => {
      double.load(kubeConfig);
      Object.assign(kubeConfig.getCurrentCluster() ?? {}, { server: 'http://127.0.0.1:1' });
    }),
  );
  assert.equal(unreachable.code, 'kube-unreachable');
});

test('dlog --kube reads records with a kubeconfig', async (t) => {
  const { double, leader } = await twoLoggers(t);
  const environment = { KUBECONFIG: await double.writeConfig(t) };
  const produced = await runCli(['produce', 'one', 'two', '--kube', '-n', NAMESPACE], { environment });
  assert.equal(produced.code, 0, produced.errors);
  assert.deepEqual(await leader.logger.values(), ['one', 'two']);
  const status = await runCli(['status', '--kube', '--json'], { environment });
  assert.equal(JSON.parse(status.output).id, 'logger-0', status.errors);
});

test("in a search, -n names the loggers' namespace if it has loggers, and otherwise that of the lines", async (t) => {
  const { double, leader } = await twoLoggers(t);
  double.pods.shift();
  const environment = { KUBECONFIG: await double.writeConfig(t) };
  const lineOf = (name) =>
    JSON.stringify({ log: `of ${name}`, kubernetes: { namespace_name: name, pod_name: 'a' } });
  leader.logger.fill(lineOf('shop'), lineOf('other'));
  const search = (namespace) => runCli(['search', '--kube', '-n', namespace, '--plain'], { environment });
  assert.equal((await search(NAMESPACE)).output, 'of other\nof shop\n');
  assert.equal((await search('shop')).output, 'of shop\n');
  const notesOf = async (namespace) => {
    const args = ['search', '--kube', '--kubeconfig', environment.KUBECONFIG, '-n', namespace];
    const ran = runInProcess(args, { isScreen: true });
    assert.equal(await ran.done, null);
    return ran.notes;
  };
  assert.deepEqual(await notesOf(NAMESPACE), [
    `dlog: -n names the namespace of the loggers here, so it does not filter; to search only its pods, add namespace:=${NAMESPACE} to the query`,
  ]);
  assert.deepEqual(await notesOf('shop'), []);
  double.pods.shift();
  assert.match(
    (await search('shop')).errors,
    /no pod in namespace shop.*\nhint: .*--release NAMESPACE\/NAME/,
  );
});

test('dlog --kube fails at once if port-forwards are forbidden', async (t) => {
  const { double } = await twoLoggers(t);
  const environment = { KUBECONFIG: await double.writeConfig(t) };
  double.forwardFault = 403;
  const { code, output, errors } = await runCli(['members', '--kube', '--json'], { environment });
  const { error } = JSON.parse(errors);
  assert.deepEqual([code, output, error.code, error.exitCode], [1, '', 'kube-refused', 1]);
  assert.match(error.message, /answers 403 to a port-forward to pod demo-\d/);
  assert.match(error.hint, /pods\/portforward/);
  const none = await runCli(['members', '--kube'], { environment: { KUBECONFIG: '/nowhere/config' } });
  assert.equal(none.code, 1);
  assert.match(
    none.errors,
    /^dlog: the kubeconfig cannot be read: .*\/nowhere\/config.*\nhint: select a kubeconfig with/,
  );
});

test("from any context, commands find an administrator's loggers, and never a tenant's", async (t) => {
  const { double, leader } = await twoLoggers(t);
  double.pods.shift();
  const lineOf = (name) =>
    JSON.stringify({ log: `of ${name}`, kubernetes: { namespace_name: name, pod_name: 'a' } });
  leader.logger.fill(lineOf('shop'), lineOf('bank'));
  const kubeconfig = await double.writeConfig(t, 'shop');
  const dlog = async (line) => {
    const ran = runInProcess([...line.split(' '), '--plain', '--kube', '--kubeconfig', kubeconfig]);
    return (await ran.done)?.code ?? ran.output;
  };
  double.planted.push('bank');
  assert.equal(await dlog('search'), 'kube-no-loggers');
  assert.equal(await dlog('logs --release logs/demo'), 'of shop\n');
  double.published.push(NAMESPACE);
  double.forbidden.add('bank');
  assert.equal(await dlog('search'), 'of bank\nof shop\n');
  assert.equal(await dlog('search -n bank'), 'of bank\n');
  assert.equal(await dlog('logs -n logs'), '');
  assert.equal(await dlog('logs -A'), 'of shop\nof bank\n');
  // For a command that does not search, -n is the loggers' namespace.
  await assert.rejects(open(t, double, { namespace: 'bank' }), { code: 'kube-refused' });

  double.objects['/api/v1/namespaces/shop/pods'] = { items: [{ metadata: { name: 'false-0' } }] };
  assert.equal(await dlog('logs'), 'of shop\n');
  double.forbidden.add(NAMESPACE);
  assert.equal(await dlog('logs'), 'kube-refused');
  double.published.push('staging');
  assert.equal(await dlog('logs'), 'kube-several-releases');
  assert.deepEqual([...new Set(double.forwards)], ['demo-1']);
});
