// "Try it out" at /docs, on the leader and on a follower, from which the browser cannot follow a redirect.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Browser } from 'playwright-core';
import { startApi } from '../support/api.ts';
import { openPage, startBrowser } from './browser.ts';

/** Sends the example append from a page, and returns the answer that the page shows. */
async function appendFrom(browser: Browser, docs: string): Promise<string> {
  const { page, errors } = await openPage(browser, docs, {}, '#operations-log-append');
  const append = page.locator('#operations-log-append');
  await append.locator('.opblock-summary-control').click();
  await append.getByRole('button', { name: 'Try it out' }).click();
  await append.getByRole('button', { name: 'Execute' }).click();
  const answer = await append.locator('.live-responses-table .response').textContent();
  assert.deepEqual(errors, []);
  await page.context().close();
  return answer ?? '';
}

test('/docs of a follower names the page from which an append works', async (t) => {
  const leader = await startApi(t);
  const follower = await startApi(t);
  follower.logger.follow({ id: 'logger-1', api: leader.url });
  const browser = await startBrowser(t);
  const refused = await appendFrom(browser, `${follower.url}/docs`);
  const [, docs] =
    /logger-1 is the leader: send the request from its API page, (http[^"]*)"/.exec(refused) ?? [];
  assert.ok(docs !== undefined, refused);
  assert.match(await appendFrom(browser, docs), /"offset": 0,\s*"count": 2/);
});
