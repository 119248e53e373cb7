// dlog trouble and dlog logs assume Kubernetes, but must also work beside `npm start -- --demo`.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseArguments } from '../../../src/cli/arguments.ts';
import { CliError, NoKubeconfig } from '../../../src/cli/failures.ts';
import { KubeLoggers } from '../../../src/cli/kube/index.ts';
import { run } from '../../../src/cli/run.ts';
import { freePorts } from '../../../src/tools/local-cluster/ports.ts';
import { startPods } from '../../support/shop-pods.ts';

test('only a command that does not ask for Kubernetes may use the logger on this machine', () => {
  const urlsOf = (line: string) => parseArguments(line.split(' '), {}).withoutKubeconfig;
  for (const line of ['trouble -A', 'logs -n shop'])
    assert.ok(urlsOf(line).includes('http://127.0.0.1:8081'));
  for (const flag of ['--kube', '--context one', '--release logs', '--kubeconfig file'])
    assert.equal(urlsOf(`trouble ${flag}`), undefined);
});

test('it does so if there is no kubeconfig and that logger answers, but not if the kubeconfig is wrong', async (t) => {
  const { url } = await startPods(t);
  const [closed] = await freePorts(1);
  const notes = [];
  const terminal = { signal: t.signal, out() {}, note: (text) => notes.push(text) };
  const trouble = (local) =>
    run({ ...parseArguments(['trouble', '-A'], {}), withoutKubeconfig: [local] }, terminal);
  let failure = new NoKubeconfig('kube-config', 'there is none');
  t.mock.method(KubeLoggers, 'open', () => Promise.reject(failure));
  await trouble(url);
  assert.match(notes.join(), /Checked 0 workloads/);
  await assert.rejects(trouble(`http://127.0.0.1:${closed}`), failure);
  failure = new CliError('kube-config', 'it cannot be read');
  await assert.rejects(trouble(url), failure);
});
