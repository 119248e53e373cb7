// Admission policies can require a label on every pod, so podLabels must miss none.
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { type Manifest, render } from '../support/tools.ts';
import { merged, type Values } from '../support/values.ts';

const EVERY_POD = {
  collector: { enabled: true },
  alerts: { alertmanagers: ['http://alertmanager:9093'] },
  bucket: { url: 's3://b1/logs' },
  export: { url: 's3://b1/table' },
};

const podOf = (object: Manifest) =>
  object.kind === 'Pod' ? object : (object.spec?.jobTemplate ?? object).spec?.template;

/** The value of a label in each pod, by the suffix of its workload's name. */
async function labelled(label: string, values: Values): Promise<Record<string, string | undefined>> {
  const workloads = (await render({ values: merged(EVERY_POD, values) })).filter(podOf);
  return Object.fromEntries(
    workloads.map((object) => [
      object.metadata.name.replace(/^distributed-logger-?/, '') || 'logger',
      podOf(object).metadata.labels[label],
    ]),
  );
}

describe('podLabels', () => {
  const ROLES = ['logger', 'consul', 'producer', 'collector', 'alerts'];
  const OTHERS = ['acl', 'export', 'secrets', 'test'];
  const all = (names: string[], value: string) => Object.fromEntries(names.map((name) => [name, value]));

  it('are on every pod', async () => {
    const found = await labelled('cost-center', { podLabels: { 'cost-center': '0042' } });
    assert.deepEqual(found, all([...ROLES, 'events', ...OTHERS], '0042'));
  });

  it('are overridden by those of a role, even by an empty one', async () => {
    const ofRoles = Object.fromEntries(ROLES.map((role) => [role, { podLabels: { team: '' } }]));
    const found = await labelled('team', { podLabels: { team: 'blue' }, ...ofRoles });
    assert.deepEqual(found, { ...all([...ROLES, 'events'], ''), ...all(OTHERS, 'blue') });
  });

  it('give the Job no sidecar, which would keep it from ending', async () => {
    const label = 'sidecar.istio.io/inject';
    const found = await labelled(label, { podLabels: { [label]: 'true' } });
    assert.deepEqual([found.logger, found.secrets], ['true', 'false']);
  });

  it('cannot replace a label that a selector uses', async () => {
    await assert.rejects(render({ values: { podLabels: { 'app.kubernetes.io/name': 'x' } } }), /podLabels/);
  });
});
