// Which answers of the API server are decisions.
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { connectReviewer } from '../../../../src/common/kubernetes/index.ts';
import { RbacDouble } from '../../../support/rbac.ts';

const TEAM = { user: 'team', groups: [] };
const logsOf = (namespace) => ({
  resourceAttributes: { verb: 'get', group: '', resource: 'pods', subresource: 'log', namespace },
});

async function start(t) {
  const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-reviewer-'));
  t.after(() => rm(directory, { recursive: true }));
  const [rbac, kubeconfig] = [new RbacDouble({ team: ['get pods/log shop'] }), join(directory, 'config')];
  const server = await rbac.serve(kubeconfig);
  t.after(() => server[Symbol.dispose]());
  t.mock.property(process, 'env', { ...process.env, KUBECONFIG: kubeconfig });
  const reviewer = await connectReviewer('logs', () => {});
  t.after(() => reviewer.close());
  const answer = (code, status) => {
    rbac.gate = rbac.authorizer = () => Promise.reject({ answer: [code, { status }] });
  };
  return { rbac, reviewer, answer };
}

test('an error of an authorizer is no denial', async (t) => {
  const { reviewer, answer } = await start(t);
  const review = (...answered) => answer(...answered) ?? reviewer.reviewAccess(TEAM, logsOf('shop'));
  assert.equal(await review(201, { allowed: false, reason: 'RBAC: clusterrole "x" not found' }), false);
  assert.equal(await review(201, { allowed: true, evaluationError: 'the first webhook failed' }), true);
  await assert.rejects(review(201, { allowed: false, evaluationError: 'webhook: EOF' }), /webhook: EOF/);
  await assert.rejects(review(201, { allowed: false, denied: true, evaluationError: 'failed closed' }));
  for (const code of [429, 500]) await assert.rejects(review(code, 'Failure'), /HTTP/);
});

test('an error of an authenticator does not make a token invalid', async (t) => {
  const { reviewer, answer } = await start(t);
  const review = (error) =>
    answer(201, { error: `[invalid bearer token, ${error}]` }) ?? reviewer.reviewToken('a');
  for (const error of [
    'service account token has expired',
    'oidc: verify token: oidc: token is expired',
    'unknown',
  ])
    assert.equal(await review(error), null);
  for (const error of [
    'Post "https://webhook/authenticate?timeout=30s": context deadline exceeded',
    'Post "https://webhook/authenticate": dial tcp 10.0.0.1:443: connect: connection refused',
    'an error on the server ("unknown") has prevented the request from succeeding',
    'oidc: authenticator not initialized',
  ])
    await assert.rejects(review(error), /an authenticator has failed/);
});

test('a review whose connection breaks does not end the others', async (t) => {
  const { rbac, reviewer } = await start(t);
  const [asked, gate] = [Promise.withResolvers(), Promise.withResolvers()];
  rbac.authorizer = (rule) => (/shop/.test(rule) ? (asked.resolve() ?? gate.promise) : assert.fail('breaks'));
  const slow = reviewer.reviewAccess(TEAM, logsOf('shop'));
  await asked.promise;
  await assert.rejects(reviewer.reviewAccess(TEAM, logsOf('bank')));
  gate.resolve();
  assert.equal(await slow, true);
});

test('namespaces and RoleBindings are listed in pages', async (t) => {
  const { rbac, reviewer } = await start(t);
  const names = Array.from({ length: 1001 }, (_, at) => `n${at}`);
  for (const namespace of names) {
    rbac.living.add(namespace);
    rbac.bound.push({ name: 'team', namespace }, { name: 'system:serviceaccount:n7:ci', namespace });
  }
  assert.deepEqual([await reviewer.namespaces(), rbac.lists.namespaces], [names, 3]);
  assert.deepEqual(await Array.fromAsync(reviewer.bindings()), rbac.bound);
  rbac.showsNamespaces = false;
  await assert.rejects(reviewer.namespaces(), /needs the RBAC rule/);
});
