// Expired lines go, the budget holds, and nothing else is lost. The later checks of the day rely on the waiting that is done here.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '../../support/eventually.ts';
import { BUDGET_BYTES } from '../chart.ts';
import { MINUTE_MS } from '../clock.ts';
import { assertNone, idOf, type Line, OPERATOR } from '../model.ts';
import { search, textOf } from '../search.ts';
import type { Check, World } from '../world.ts';

/** Topics lose whole batches, and a merged one has up to a mebibyte. Two topics are that large. */
const EXCESS_BYTES = 2 * 2 ** 20;
/** Records in a bucket expire within this time. */
const BUCKET_PERIOD_MS = 5 * MINUTE_MS;

export function retentionCheck(world: World): Check {
  const { clock, model, installation } = world;
  async function keptLines(): Promise<Set<Line>> {
    const texts = (await search(world, {}, () => ({ token: OPERATOR }))).rows.map(textOf);
    model.compare(
      'the log',
      texts,
      model.linesFor(OPERATOR).filter(({ isGone }) => !isGone),
    );
    return new Set(texts.map((text) => model.lines.get(idOf(text))));
  }
  const overdue = (kept: Set<Line>): Line[] => [...kept].filter((line) => model.mustBeGone(line));
  const fitsBudget = (kept: Set<Line>): boolean =>
    model.hasBucket ||
    model.leastBytesOf([...kept].filter(({ source }) => source !== null)) <= BUDGET_BYTES + EXCESS_BYTES;
  /** The leader may have looked at the bucket right after the night, before it knew the others' clocks again. */
  async function passBucketPeriod(): Promise<void> {
    await clock.whilePaused(installation.loggers, () => clock.advance(BUCKET_PERIOD_MS));
    await installation.settle();
    // This only spaces the attempts: the cleaner runs once a second, and needs fresh readings of the clocks.
    await sleep(1500);
  }

  return async () => {
    let kept = new Set<Line>();
    await eventually('the cleaner is done', async () => {
      kept = await keptLines();
      if (overdue(kept).length === 0) return fitsBudget(kept);
      if (model.hasBucket) await passBucketPeriod();
      return false;
    }).catch((error) => {
      if (!error.message.startsWith('waited')) throw error;
      assertNone('the log still has the expired', overdue(kept));
      assert.fail('the namespaces exceed their budget');
    });
    for (const line of model.lines.values()) if (!kept.has(line)) line.isGone = true;
    // Each topic gets its lines in one partition, which loses the oldest first.
    for (const lines of Map.groupBy(model.lines.values(), ({ topic }) => topic).values()) {
      const older = lines.slice(0, lines.findLastIndex(({ isGone }) => isGone) + 1);
      assertNone(
        'the log has lost newer lines, but kept',
        older.filter(({ isGone, attempts }) => !isGone && attempts === 1),
      );
    }
    await installation.settle();
  };
}
