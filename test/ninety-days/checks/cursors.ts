// A cursor skips and repeats nothing: at any logger, on a later day, and at a follower that is behind.
import { OPERATOR } from '../model.ts';
import { compareRows, pageOf, pathOf, search } from '../search.ts';
import type { Day } from '../story.ts';
import { type Check, collect, type World } from '../world.ts';

const PAGES = 5;

export function cursorsCheck(world: World): Check {
  const { model, installation, random } = world;
  let yesterday: { readonly follow: string; readonly lineCount: number } | null = null;
  return async (day) => {
    await continueBehind(world, day);
    const { loggers, followers } = installation;
    const lines = model.linesFor(OPERATOR);
    if (yesterday !== null) {
      const call = { token: OPERATOR, at: random.pick(followers) };
      const { rows } = await search(world, { cursor: yesterday.follow }, () => call);
      compareRows(world, "yesterday's cursor", rows, lines.slice(yesterday.lineCount));
    }

    const limit = String(Math.ceil(lines.filter(({ isGone }) => !isGone).length / PAGES));
    const order = random.pick([{}, { order: 'oldest' }, { sort: 'time' }]);
    const inTurn = (page: number) => ({ token: OPERATOR, at: loggers[page % loggers.length] });
    const { rows } = await search(world, { limit, ...order }, inTurn);
    compareRows(world, `the pages of ${JSON.stringify(order)}`, rows, lines);

    const { end } = pageOf(await installation.succeed(pathOf({ limit: '1' }), { token: OPERATOR }));
    yesterday = { follow: end.follow, lineCount: lines.length };
  };
}

/** The follower is paused while a new namespace writes, and the second page waits for it when it continues. */
async function continueBehind(world: World, day: Day): Promise<void> {
  const { model, installation, random } = world;
  const { leader, followers } = installation;
  const follower = random.pick(followers);
  follower.pause();
  await collect(world, day, [{ namespace: day.newcomer, lines: 10, lineBytes: 40 }], { at: leader });
  model.applyBudget(day.flood && `pods.${day.flood.namespace}`);
  const behind = { at: follower, onSent: () => follower.resume() };
  const word = `day${day.number}`;
  const first = pageOf(await installation.succeed(pathOf({ q: word, limit: '3' })));
  const rest = await search(world, { q: word, cursor: first.end.cursor }, () => behind);
  const lines = model.linesFor(OPERATOR).filter(({ text }) => text.includes(` ${word} `));
  compareRows(world, 'a cursor at a follower that is behind', [...first.rows, ...rest.rows], lines);
  await installation.settle();
}
