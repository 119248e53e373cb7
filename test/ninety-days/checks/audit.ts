// The audit keeps each deletion for its whole retention, names who searched but not the text, and opens only to its auditor.
import assert from 'node:assert/strict';
import { eventually } from '../../support/eventually.ts';
import { OPERATOR } from '../model.ts';
import { pathOf, search } from '../search.ts';
import { PRODUCTION } from '../story.ts';
import type { Check, World } from '../world.ts';

const FORBIDDEN = 403;

export function auditCheck(world: World): Check {
  const { model, installation, random } = world;
  const find = async (token: string | undefined, topic: string, q: string) =>
    (await search(world, { topic, q }, () => ({ token, at: random.pick(installation.loggers) }))).rows;
  const entries = async (q: string) =>
    (await find(model.auditors.at(-1), '__audit', q)).map(({ value }) => JSON.parse(value));

  async function compareDeletions(): Promise<void> {
    const found = (await entries('action:deleteTopic outcome:ok')).map(({ topics }) => topics[0]);
    const { kept, expired } = model.auditedDeletions();
    for (const topic of kept) assert.ok(found.includes(topic), `the audit lacks the deletion of ${topic}`);
    // Records in a bucket may expire minutes later.
    for (const topic of model.hasBucket ? [] : expired)
      assert.ok(!found.includes(topic), `the audit still has the deletion of ${topic}`);
  }

  return async (day) => {
    const { team } = model.namespaces.get(PRODUCTION);
    const [secret, mark] = [`leaked${random.bytes(8).toString('hex')}`, `pod:day-${day.number}`];
    await find(team, 'pods*', `${mark} ${secret}`);
    const entry = await eventually('the search is audited', async () => (await entries(`"${mark}"`))[0]);
    assert.deepEqual([entry.kind, entry.user, entry.topics], ['search', team, [`pods.${PRODUCTION}`]]);
    assert.deepEqual([await entries(secret), await find(undefined, '*', `"${mark}"`)], [[], []]);

    const isSettled = () =>
      compareDeletions().then(
        () => true,
        () => false,
      );
    await eventually('the cleaner is done', isSettled).catch(compareDeletions);

    for (const token of [team, OPERATOR, ...model.auditors.slice(0, -1)]) {
      const { status } = await installation.call(pathOf({ topic: '__audit' }), { token });
      assert.equal(status, FORBIDDEN, `${token} reads the audit`);
    }
    const lines = await installation.call(pathOf({ topic: `pods.${PRODUCTION}` }), {
      token: model.auditors.at(-1),
    });
    assert.equal(lines.status, FORBIDDEN, "the auditor reads a namespace's lines");
    const deletion = await installation.call('/api/v1/topics/__audit', { method: 'DELETE' });
    assert.equal(deletion.status, FORBIDDEN, 'the administrator deletes the audit');
  };
}
