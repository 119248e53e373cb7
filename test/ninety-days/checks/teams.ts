// Each team finds all its lines, and only its own.
import assert from 'node:assert/strict';
import { compareRows, pageOf, pathOf, search } from '../search.ts';
import { PRODUCTION } from '../story.ts';
import type { Check, World } from '../world.ts';

const FORBIDDEN = 403;

export function teamsCheck(world: World): Check {
  const { model, installation, random } = world;
  return async () => {
    const living = [...model.namespaces.values()];
    const pastNames = new Set(model.deletedNamespaces.map(({ name }) => name));
    const recreated = living.filter(({ name }) => pastNames.has(name));
    const sample = [
      model.namespaces.get(PRODUCTION),
      random.pick(living),
      living.at(-1),
      recreated[0],
      recreated.at(-1),
    ];
    for (const { name, team } of new Set(sample)) {
      const call = { token: team, at: random.pick(installation.loggers) };
      const lines = model.linesFor(team);
      const { rows } = await search(world, {}, () => call);
      compareRows(world, `the search of ${team}`, rows, lines);
      // The index alone answers this.
      const { matches } = JSON.parse(
        await installation.succeed(`/api/v1/search/counts?topic=pods.${name}`, call),
      );
      const least = lines.filter((line) => model.mustStay(line)).length;
      assert.ok(
        least <= matches && matches <= rows.length,
        `${team} counts ${matches} of ${rows.length} lines`,
      );
    }

    const { team } = model.deletedNamespaces.at(-1 - random.below(3));
    const { status, text } = await installation.call(pathOf({}), { token: team });
    if (status !== FORBIDDEN) compareRows(world, `the search of the former ${team}`, pageOf(text).rows, []);
  };
}
