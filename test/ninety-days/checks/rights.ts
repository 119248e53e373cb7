// A binding gives its namespaces' lines and no others, ends when it is removed, and is not mistaken for a refusal while an authorizer fails.
import assert from 'node:assert/strict';
import { eventually } from '../../support/eventually.ts';
import type { Line } from '../model.ts';
import { compareRows, pageOf, pathOf, search } from '../search.ts';
import { PRODUCTION } from '../story.ts';
import type { Check, World } from '../world.ts';

const FORBIDDEN = 403;

export function rightsCheck(world: World): Check {
  const { model, installation, random } = world;
  let former: string | null = null;
  return async ({ number }) => {
    const at = random.pick(installation.loggers);
    const statusOf = async (token: string, topic: string) =>
      (await installation.call(`/api/v1/topics/${topic}/search?limit=1`, { token, at })).status;
    if (former !== null) assert.equal(await statusOf(former, `pods.${PRODUCTION}`), FORBIDDEN, former);

    // Nothing in the guest's name points to a namespace.
    const call = { token: `guest${number}`, at };
    const own = model.namespaces.get(PRODUCTION);
    const isKept = (line: Line): boolean => model.mustStay(line);
    const others = [...model.namespaces.values()].filter(
      (one) => one !== own && model.linesFor(one.team).some(isKept),
    );
    const [second, foreign] = [others.at(-1), others[0]];
    model.guests.set(call.token, [own, second]);
    model.failingReviews.add(`${call.token} ${second.name}`);
    const pinned = await search(world, { q: `namespace:="${PRODUCTION}"` }, () => call);
    compareRows(world, `the search of ${call.token} in one namespace`, pinned.rows, model.linesFor(own.team));
    const { end } = pageOf(await installation.succeed(pathOf({}), call));
    assert.deepEqual([end.complete, end.partial, end.hints[0].code], [false, true, 'access-unavailable']);

    model.failingReviews.clear();
    const { rows } = await eventually('all namespaces are decided', async () => {
      const found = await search(world, {}, () => call);
      return found.end.hints?.[0]?.code !== 'access-unavailable' && found;
    });
    compareRows(
      world,
      `the search of ${call.token}`,
      rows,
      [own, second].flatMap(({ team }) => model.linesFor(team)),
    );
    for (const topic of foreign === second ? ['pods'] : ['pods', `pods.${foreign.name}`])
      assert.equal(await statusOf(call.token, topic), FORBIDDEN, `${call.token} in ${topic}`);
    model.guests.delete(call.token);
    former = call.token;
  };
}
