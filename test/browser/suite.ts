// The setup that the tests of one `describe` share: a Consul, a browser, and the loggers that they ask for.
import assert from 'node:assert/strict';
import { after, before, type TestContext } from 'node:test';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import { sharedConsul } from '../support/consul.ts';
import { Loggers } from '../support/loggers.ts';
import { openPage, startBrowser } from './browser.ts';

/** Call it within `describe`, before the hooks that use it. */
export function browserSuite() {
  const consul = sharedConsul();
  const ends: (() => Promise<void>)[] = [];
  const owner = { after: (end: () => Promise<void>) => void ends.push(end), diagnostic: console.error };
  let browser: Browser;
  before(async () => {
    browser = await startBrowser(owner);
  });
  after(async () => {
    for (const end of ends.reverse()) await end();
  });
  return {
    consul,
    /** It ends things after the last test, in reverse order. */
    owner,
    browser: () => browser,
    startLoggers: (count: number) => Loggers.start(owner, { consulUrls: consul().urls, count }),
    /** Opens a page for one test, which fails if the page logs an error. */
    async open(
      t: TestContext,
      url: string,
      options: BrowserContextOptions = {},
      shown?: string,
    ): Promise<Page> {
      const { page, errors } = await openPage(browser, url, options, shown);
      t.after(async () => {
        await page.unrouteAll({ behavior: 'ignoreErrors' });
        await page.context().close();
        assert.deepEqual(errors, []);
      });
      return page;
    },
  };
}

/** Creates the topic if it is missing. */
export async function sendLines(api: string, topic: string, lines: readonly string[]): Promise<void> {
  await fetch(`${api}/api/v1/topics/${topic}`, { method: 'PUT' });
  const answer = await fetch(`${api}/api/v1/topics/${topic}/lines`, {
    method: 'POST',
    body: lines.join('\n'),
  });
  assert.equal(answer.status, 200);
}
