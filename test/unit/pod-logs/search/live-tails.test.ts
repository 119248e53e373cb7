// Live tails whose topics come and go, because each logger has reviewed other ones. Every request goes through the cursor's text.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LoggerError } from '../../../../src/common/errors.ts';
import { mustAwaitReviews } from '../../../../src/interfaces/http/search/positions.ts';
import { decodeCursor } from '../../../../src/pod-logs/search/index.ts';
import { Random, SEED } from '../../../support/random.ts';
import { loggerOf, rows } from '../../../support/search-engine.ts';
import { ModelTopic, START_MS } from '../../../support/search-model.ts';

const BY_TIME = { kind: 'rows-by-time', after: null };
const CURSOR_CHARS_MAX = 8192;

function world(count: number) {
  const topics = Array.from({ length: count }, (_, at) => new ModelTopic(at === 1 ? 2 : 1, `t${at}`));
  const logger = loggerOf(topics);
  let logMs = START_MS;
  let written = 0;
  return {
    logger,
    write(at: number, laterMs = 1): string {
      logMs += laterMs;
      written += 1;
      const value = `t${at} ${written}`;
      topics[at].partitions.at(-(written % 2)).append({ records: [{ value }], codec: 'none' }, logMs);
      return value;
    },
    hide(isHidden: (at: number) => boolean): void {
      const { shown = [], hidden = [] } = Object.groupBy(topics, (_, at) =>
        isHidden(at) ? 'hidden' : 'shown',
      );
      const gap = hidden.length > 0 ? new LoggerError('access-unavailable') : null;
      Object.assign(logger.scope, { topics: shown, hidden, gap, logEndMs: logMs });
    },
    async search(output, text?: string) {
      const cursor = text && decodeCursor(logger.scope, text);
      const end = await logger.search({ query: '', ...cursor, output: { ...output, ...cursor?.byTime } });
      assert.ok(end.follow.length < CURSOR_CHARS_MAX, `${end.follow.length} characters`);
      return { ...end, values: end.hits.map(({ members }) => JSON.parse(`{${members}}`).message) };
    },
    async readToEnd(follow: string, limit: number): Promise<string[]> {
      const page = await this.search(rows(limit), follow);
      return page.isComplete ? page.values : [...page.values, ...(await this.readToEnd(page.follow, limit))];
    },
    [Symbol.dispose]: logger[Symbol.dispose],
  };
}

for (const count of [8, 520])
  test(`a live tail of ${count} topics gets each new line once and no old one, whichever topics are under review`, async () => {
    const random = new Random(SEED);
    for (let round = 0; round < 12; round += 1) {
      using all = world(count);
      const hideSome = () => {
        const share = random.pick([0, 0.3, 0.7]);
        const hidesSilent = random.chance(0.3);
        all.hide((at) => (at < 8 ? at > 0 && random.chance(share) : hidesSilent));
      };
      for (let old = 0; old < 12; old += 1) all.write(random.below(6), random.below(2));
      hideSome();
      let { follow } = await all.search({ ...rows(1), ...random.pick([{}, BY_TIME]) });
      const due = [all.write(0)];
      const found = [];
      for (let step = 0; step < 14; step += 1) {
        for (let left = random.below(5); left > 0; left -= 1)
          due.push(all.write(random.below(8), random.below(2)));
        hideSome();
        const { positions } = decodeCursor(all.logger.scope, follow);
        if (mustAwaitReviews(all.logger.scope, positions)) continue;
        const page = await all.search(rows(random.pick([1, 2, 50])), follow);
        found.push(...page.values);
        follow = page.follow;
      }
      all.hide(() => false);
      found.push(...(await all.readToEnd(follow, 3)));
      assert.deepEqual(found.sort(), due.sort(), `SEED=${SEED}`);
    }
  });

test('a live tail of more busy topics than its cursor can list waits for the reviews', async () => {
  using all = world(700);
  all.write(0);
  all.hide((at) => at === 0);
  const { follow } = await all.search(rows(1));
  const mustWait = () => mustAwaitReviews(all.logger.scope, decodeCursor(all.logger.scope, follow).positions);
  assert.equal(mustWait(), false);
  const due = Array.from({ length: 699 }, (_, at) => all.write(at));
  assert.equal(mustWait(), true);
  all.hide((at) => at === 699);
  all.logger.scope.gap = null;
  assert.equal(mustWait(), false);
  assert.deepEqual(await all.readToEnd(follow, 650), due);
});

test('the mark does not pass a topic that was created while the search waited for its turn', async () => {
  using all = world(520);
  all.write(0);
  const { follow } = await all.search(rows(1));
  const [ofNew, later] = [all.write(519), all.write(0)];
  Object.assign(all.logger.scope, { topics: all.logger.scope.topics.slice(0, -1), isOutdated: () => true });
  const page = await all.search(rows(9), follow);
  all.hide(() => false);
  assert.deepEqual([page.values, await all.readToEnd(page.follow, 9)], [[later], [ofNew]]);
});

test('a hidden topic that does not know the time of its last record starts at the end of the log', async () => {
  using all = world(3);
  Object.defineProperty(all.logger.scope.topics[2].partitions[0], 'lastLogMs', { value: Infinity });
  all.write(0);
  all.write(2);
  all.hide((at) => at === 2);
  const { follow } = await all.search(rows(1));
  const due = [all.write(2)];
  all.hide(() => false);
  assert.deepEqual(await all.readToEnd(follow, 9), due);
});

test('the pages of the newest rows keep the position of a topic that one logger has not reviewed', async () => {
  for (const kind of [{}, BY_TIME]) {
    using all = world(3);
    const due = [2, 0, 0, 2].map((at) => all.write(at)).reverse();
    const first = await all.search({ ...rows(1), ...kind });
    all.hide((at) => at === 2);
    const second = await all.search({ ...rows(1), ...kind }, first.cursor);
    all.hide(() => false);
    const rest = await all.search({ ...rows(9), ...kind }, second.cursor);
    assert.deepEqual([...first.values, ...second.values, ...rest.values], due);
  }
});
