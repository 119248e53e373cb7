// Programs keep working: whatever the running programs of the last release serve, today's serve too.
import { type TestContext, test } from 'node:test';
import { sharedConsul } from '../support/consul.ts';
import { lastRelease } from '../support/releases.ts';
import { assertKept } from './kept.ts';
import { type Served, servedBy } from './served.ts';
import { TODAY, type Version } from './versions.ts';

/** One line that each list must have, so that an empty list cannot pass. */
const KNOWN: Record<keyof Served, string> = {
  routes: 'GET /api/v1/status 200 application/json .members[].lag',
  answers: '0 POST /api/v1/log: body.offset: number',
  dlog: 'dlog tail --from x: exits with 64',
  metrics: 'distributed_logger_follower_lag_records{follower}',
};

const ATTEMPTS = 3;
const consul = sharedConsul();

/** Stops the programs before it returns, so that one version runs at a time. */
async function examine(t: TestContext, version: Version): Promise<Served> {
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    await using ends = new AsyncDisposableStack();
    const owner = {
      after: (end: () => Promise<void>) => ends.defer(end),
      diagnostic: (text: string) => t.diagnostic(text),
    };
    const served = await servedBy(owner, version, consul().urls);
    if (served !== null) return served;
  }
  throw new Error('no leader has lasted for all calls');
}

test("today's programs serve", async (t) => {
  const today = await examine(t, TODAY);
  const released = await examine(t, await lastRelease());
  for (const [part, known] of Object.entries(KNOWN))
    await t.test(`the ${part} of the last release`, () =>
      assertKept(part, known, released[part], today[part]),
    );
});
