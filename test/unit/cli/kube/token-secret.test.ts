// `dlog --kube` with loggers whose tokens the chart generated.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Tokens } from '../../../../src/common/security/index.ts';
import { startApi } from '../../../support/api.ts';
import { failure } from '../../../support/api-server.ts';
import { runInProcess } from '../../../support/cli-in-process.ts';
import { KubeForwardDouble } from '../../../support/kube-forward.ts';

const NAME = 'demo-generated-admin-token';
const LABEL = 'distributed-logger/generated-for';

async function install(t, { name = NAME, labels = { [LABEL]: 'demo' } as object, token = 'generated' } = {}) {
  const tokens = new Tokens(['generated', 'own'].map((each) => ({ token: each, role: 'read' })));
  const api = await startApi(t, { access: { tokens: () => tokens, metricsNeedToken: false } });
  api.logger.fill('one');
  const double = await KubeForwardDouble.start(t);
  double.pods.push({ name: 'demo-0', ip: '10.0.0.10', port: api.port, tokenSecret: name });
  const secret = { reads: 0, status: 200 };
  double.route('GET', `/api/v1/namespaces/logs/secrets/${name}`, () => {
    secret.reads++;
    if (secret.status !== 200) return failure(secret.status, 'made to fail');
    return [200, { metadata: { name, labels }, data: { token: btoa(token) } }];
  });
  const kubeconfig = await double.writeConfig(t);
  async function dlog(line, environment = {}) {
    const ran = runInProcess([...line.split(' '), '--kube', '--kubeconfig', kubeconfig], { environment });
    return (await ran.done) ?? ran.output;
  }
  return { double, secret, dlog };
}

test("without a token of the user's, dlog reads the generated one", async (t) => {
  const { dlog } = await install(t);
  assert.equal(await dlog('tail'), 'one\n');
  assert.equal(await dlog('search --plain'), 'one\n');
  assert.match(await dlog('search --count'), /^1\b/);
});

test("the user's own token is used, and no Secret is read", async (t) => {
  const { dlog, secret } = await install(t);
  assert.equal(await dlog('tail -n logs', { DLOG_TOKEN: 'own' }), 'one\n');
  assert.equal((await dlog('tail -n logs', { DLOG_TOKEN: 'wrong' })).code, 'unauthorized');
  assert.equal(secret.reads, 0);
});

test('a user who cannot get the Secret learns its name, and the other way', async (t) => {
  const { dlog, secret } = await install(t);
  for (secret.status of [403, 404]) {
    const { code, message, hint } = await dlog('tail');
    assert.equal(code, 'kube-refused');
    assert.match(message, new RegExp(`Secret logs/${NAME}: HTTP ${secret.status}`));
    assert.match(hint, /set DLOG_TOKEN and add --release logs\/NAME/);
  }
});

test("a pod gets no Secret other than a generated administrator's token", async (t) => {
  const others = [
    { name: 'database' },
    { name: 'demo-generated-consul-management' },
    { labels: {} },
    { labels: { [LABEL]: 'other' } },
    { token: '' },
    { token: 'two\nlines' },
  ];
  for (const other of others) {
    const { dlog, double, secret } = await install(t, other);
    assert.equal((await dlog('tail')).code, 'kube-refused', JSON.stringify(other));
    assert.deepEqual(double.forwards, []);
    assert.equal(secret.reads, other.name ? 0 : 1);
  }
});
