// Tests how a finding gets from one person to the next, in a real Chromium: links, ids, UTC and keys.
import assert from 'node:assert/strict';
import { before, describe, it, type TestContext } from 'node:test';
import type { BrowserContextOptions, Page } from 'playwright-core';
import { runInProcess } from '../support/cli-in-process.ts';
import { eventually } from '../support/eventually.ts';
import { assertAccessible, has, overflowing, press, queryOf, shows } from './browser.ts';
import { browserSuite, sendLines } from './suite.ts';

const ID = '4bf92f3577b34da6a3ce929d0e0e4736';
const line = (time: number, msg: string, more = {}) => JSON.stringify({ level: 'info', time, msg, ...more });
const NOON_MS = Date.UTC(2026, 0, 31, 12);
const TOPICS = {
  shop: [line(NOON_MS, 'paying', { requestId: ID }), line(NOON_MS + 1000, 'other', { requestId: 'a "b" *' })],
  bank: [line(NOON_MS - 86_400_000, 'locked', { req: { trace: ID } }), line(NOON_MS, 'a "b" *')],
  edge: [`2026-01-31T12:00:02Z refused ${ID}`],
  fresh: [line(Date.now() - 1_200_000, 'too old'), line(Date.now() - 60_000, 'seen')],
};

describe('handing on what the page shows', () => {
  const suite = browserSuite();
  let api: string;
  const send = (topic: string, lines: readonly string[]) => sendLines(api, topic, lines);
  before(async () => {
    api = (await (await suite.startLoggers(1)).inSync()).api;
    for (const [topic, lines] of Object.entries(TOPICS)) await send(topic, lines);
  });

  function open(t: TestContext, url: string, options: BrowserContextOptions = {}): Promise<Page> {
    return suite.open(t, url, options, '#levels b');
  }

  function dlogPage(t: TestContext, link: string): Promise<string> {
    const command = runInProcess(['page', '--url', api, link]);
    t.after(() => command.ending.abort());
    return eventually('it listens', () => command.output.trim() || null);
  }

  async function copied(page: Page, within: string, name: string): Promise<string> {
    await page.evaluate(
      "addEventListener('copy', (e) => { window.copied = e.clipboardData.getData('text/plain'); })",
    );
    await page.locator(within).getByRole('button', { name, exact: true }).press('Enter');
    await page.locator(within).getByText('Link copied.').waitFor();
    return page.evaluate('window.copied');
  }

  it("copies links without the secret of dlog page, which a colleague's dlog page opens", async (t) => {
    const mine = await dlogPage(t, '?topic=fresh&since=15m');
    const page = await open(t, mine);
    await shows(page, 'seen');
    const ofSearch = await copied(page, '#results-bar', 'Copy link');
    await page.locator('#log .line').click();
    const ofLine = await copied(page, '#log', 'Copy link to it');
    await page.getByRole('link', { name: 'Record 1' }).click();
    const ofRecord = await copied(page, '#record', 'Copy link');
    for (const link of [ofSearch, ofLine, ofRecord]) {
      assert.match(link, /^http:\/\/localhost\/\?topic=fresh&since=\d{4}-[^&]+&until=\d{4}-/);
      assert.ok(!link.includes(new URL(mine).pathname.slice(1, -1)), link);
    }

    await send('fresh', [line(Date.now() + 60_000, 'later')]);
    const theirs = await open(t, await dlogPage(t, ofLine));
    await has(theirs, '#context .hit .message', ['seen']);
    await shows(theirs, 'seen');
  });

  it('copies a link that simply opens where the page has a shared address', async (t) => {
    const page = await open(t, `${api}/?topic=shop&since=all&q=paying&column=requestId`);
    const link = await copied(page, '#results-bar', 'Copy link');
    assert.ok(link.startsWith(`${api}/?`), link);
    await has(await open(t, link), '#log td.column', [ID]);
  });

  it('finds a value everywhere, whatever its name, the topic, the period and the query', async (t) => {
    const narrowed = `${api}/?topic=shop&q=level:info&since=${NOON_MS}&until=${NOON_MS + 1500}&order=oldest`;
    const page = await open(t, narrowed, { viewport: { width: 390, height: 800 } });
    await page.locator('#log .line').first().click();
    await assertAccessible(page);
    assert.deepEqual(await overflowing(page), []);
    await page.getByRole('button', { name: `Find ${ID} everywhere` }).press('Enter');
    await shows(page, 'locked', 'paying', `refused ${ID}`);

    await page.goBack();
    await shows(page, 'paying', 'other');
    await page.locator('#log .line').last().click();
    await press(page, 'Find a "b" * everywhere');
    await shows(page, 'a "b" *', 'other');
  });

  it('finds an id that is in no field, also from the lines around a line', async (t) => {
    const page = await open(t, `${api}/?topic=edge&since=all#topic=edge&offset=0&context`);
    await page.locator('#context .hit .line').click();
    await press(page, `Find ${ID} everywhere`);
    await shows(page, `refused ${ID}`, 'paying', 'locked');
    assert.equal(await page.locator('#context').isVisible(), false);
  });

  it('shows and reads times in UTC on demand', async (t) => {
    const period = `since=2026-01-31T11:59:00Z&until=2026-01-31T12:01:00Z`;
    const page = await open(t, `${api}/?topic=shop&${period}`, { timezoneId: 'Asia/Kolkata' });
    const from = page.getByLabel('From', { exact: true });
    await has(page, '#log time', ['2026-01-31 17:30:01.000', '2026-01-31 17:30:00.000']);
    assert.equal(await from.inputValue(), '2026-01-31 17:29:00');
    await page.getByRole('button', { name: 'UTC', exact: true }).press('Space');
    await has(page, '#log time', ['2026-01-31 12:00:01.000', '2026-01-31 12:00:00.000']);
    await page.getByRole('columnheader', { name: 'Time (UTC)' }).waitFor();
    await page.locator('#histogram-ticks').getByText('12:00:00').waitFor();
    assert.equal(await from.inputValue(), '2026-01-31 11:59:00');
    await from.fill('2026-01-31T12:00:01');
    await press(page, 'Apply');
    await shows(page, 'other');
    await page.reload();
    await page.locator('#log .line').click();
    await page.getByText('shop · 2026-01-31 12:00:01.000 UTC', { exact: true }).waitFor();
    await assertAccessible(page);
  });

  it('goes from the query to the rows with Escape, which first closes the suggestions', async (t) => {
    const page = await open(t, `${api}/?topic=shop&since=all`);
    await page.locator('#line-fields summary').first().waitFor();
    await page.keyboard.press('/');
    await page.keyboard.type('requ');
    await has(page, '#log-suggestions bdi', ['requestId:']);
    await page.keyboard.press('Escape');
    assert.equal(await page.evaluate('document.activeElement.id'), 'log-query');
    for (const key of ['Escape', 'ArrowDown', 'Enter']) await page.keyboard.press(key);
    await has(page, '#log .row:has(.opened) .message', ['paying']);
    assert.equal(await queryOf(page).inputValue(), 'requ');
  });
});
