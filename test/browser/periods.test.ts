// Tests that a period is two instants, also where the clocks change, and that everything on a paused page covers the same lines.
import assert from 'node:assert/strict';
import { before, describe, it, type TestContext } from 'node:test';
import type { BrowserContextOptions, Page } from 'playwright-core';
import { download, has, press, queryOf, search, shows } from './browser.ts';
import { browserSuite, sendLines } from './suite.ts';

const line = (time: number, msg: string, more = {}) => JSON.stringify({ level: 'info', time, msg, ...more });
const numbered = (length: number, from = 0) =>
  Array.from({ length }, (_, at) => line(Date.now() - 600_000 + from + at, `line ${from + at}`));
/** In Berlin, the clocks go back from 03:00 to 02:00 at 01:00 UTC. */
const AUTUMN_MS = Date.UTC(2026, 9, 25, 0, 30);
const CELLS = '#statistics-rows :is(th, .number)';

describe('the period of the Logs view', () => {
  const suite = browserSuite();
  let api: string;
  const send = (topic: string, lines: readonly string[]) => sendLines(api, topic, lines);
  before(async () => {
    api = (await (await suite.startLoggers(1)).inSync()).api;
    await send(
      'autumn',
      Array.from({ length: 15 }, (_, at) => line(AUTUMN_MS + (at - 1) * 300_000, `tick ${at - 1}`)),
    );
  });

  function open(t: TestContext, address: string, options: BrowserContextOptions = {}): Promise<Page> {
    return suite.open(t, `${api}/?${address}`, { timezoneId: 'Europe/Berlin', ...options }, '#levels b');
  }
  const fieldsOf = (page: Page) =>
    Promise.all(['#log-from', '#log-to'].map((id) => page.locator(id).inputValue()));
  const periodOf = (page: Page) =>
    ['since', 'until'].map((name) => new URL(page.url()).searchParams.get(name));
  const savedLines = async (page: Page) => (await download(page, 'text')).trimEnd().split('\n').length;

  it('keeps the offsets of two pasted times that read alike', async (t) => {
    const page = await open(t, 'topic=autumn&since=all');
    await page.locator('#log-range').selectOption('custom');
    await page.context().grantPermissions(['clipboard-write']);
    for (const [id, text] of [
      ['#log-from', '2026-10-25T00:30:00Z'],
      ['#log-to', '2026-10-25T01:30:00Z'],
    ]) {
      await page.evaluate((copied) => navigator.clipboard.writeText(copied), text);
      await page.locator(id).press('ControlOrMeta+v');
    }
    assert.deepEqual(await fieldsOf(page), ['2026-10-25 02:30:00 UTC+2', '2026-10-25 02:30:01 UTC+1']);
    await press(page, 'Apply');
    await has(page, '#levels b', ['13 matches']);
    await has(page, '#log .row:is(:first-of-type, :last-of-type) time', [
      '2026-10-25 02:30:00.000 UTC+1',
      '2026-10-25 02:30:00.000 UTC+2',
    ]);
    await page.getByRole('columnheader', { name: 'Time (UTC+2 and UTC+1)' }).waitFor();
  });

  for (const [timezoneId, since, until, shown] of [
    [
      'Europe/Berlin',
      '2026-10-25T01:10:00.000Z',
      '2026-10-25T01:50:00.500Z',
      ['2026-10-25 02:10:00 UTC+1', '2026-10-25 02:50:00.500 UTC+1'],
    ],
    [
      'Europe/Berlin',
      '2026-10-24T22:00:00.000Z',
      '2026-10-25T04:00:00.000Z',
      ['2026-10-25 00:00:00 UTC+2', '2026-10-25 05:00:00 UTC+1'],
    ],
    [
      'Europe/Berlin',
      '2026-10-25T02:00:00.000Z',
      '2026-10-25T04:00:00.000Z',
      ['2026-10-25 03:00:00', '2026-10-25 05:00:00'],
    ],
    [
      'Europe/London',
      '2026-10-25T00:30:00.000Z',
      '2026-10-25T01:30:00.000Z',
      ['2026-10-25 01:30:00 UTC+1', '2026-10-25 01:30:00 UTC'],
    ],
    [
      'America/St_Johns',
      '2026-11-01T03:45:00.000Z',
      '2026-11-01T04:45:00.000Z',
      ['2026-11-01 01:15:00 UTC-2:30', '2026-11-01 01:15:00 UTC-3:30'],
    ],
  ] as const)
    it(`does not move on Apply: ${since} in ${timezoneId}`, async (t) => {
      const page = await open(t, `topic=autumn&since=${since}&until=${until}`, { timezoneId });
      assert.deepEqual(await fieldsOf(page), shown);
      await Promise.all([page.waitForRequest(/\/search\?/), press(page, 'Apply')]);
      assert.deepEqual(periodOf(page), [since, until]);
    });

  it('explains a time that the clocks skip, and takes it with an offset', async (t) => {
    const page = await open(t, 'topic=autumn&since=2026-01-01&until=2026-12-01');
    await page.locator('#log-from').fill('2026-03-29 02:30');
    await press(page, 'Apply');
    await page.getByText('This time does not exist in your time zone').waitFor();
    assert.deepEqual(periodOf(page), ['2026-01-01', '2026-12-01']);
    await page.locator('#log-from').fill('2026-03-29 02:30 UTC+1');
    await press(page, 'Apply');
    assert.equal(periodOf(page)[0], '2026-03-29T01:30:00.000Z');
  });

  it('counts, lists and saves the same lines with Live off, whatever arrives', async (t) => {
    await send('paused', numbered(11));
    const page = await open(t, 'topic=paused&live=off');
    // These lines are inside the period, as those of a collector that is behind.
    await page.route(
      /\/search\/counts\?/,
      async (route) => {
        await send('paused', numbered(2, 11));
        await route.continue();
      },
      { times: 1 },
    );
    await Promise.all([page.waitForResponse(/\/search\/counts\?/), press(page, 'Search')]);
    await press(page, 'Statistics');
    await has(page, CELLS, ['info', '11']);
    await press(page, 'Patterns');
    await has(page, '#patterns-others td.number', ['11']);
    await press(page, 'Lines');
    await has(page, '#levels b', ['11 matches']);
    assert.deepEqual([await page.locator('#log .row').count(), await savedLines(page)], [11, 11]);
    await press(page, 'Search');
    await has(page, '#levels b', ['13 matches']);
    assert.deepEqual([await page.locator('#log .row').count(), await savedLines(page)], [13, 13]);
  });

  it('keeps the rows of a live list that is being read when Live is switched off', async (t) => {
    await send('frozen', numbered(2));
    const page = await open(t, 'topic=frozen');
    await send('frozen', numbered(1, 2));
    await shows(page, 'line 2', 'line 1', 'line 0');
    await page.locator('#log .opener').first().click();
    await page.getByText('Paused while you read').waitFor();
    await send('frozen', numbered(1, 3));
    assert.equal(await savedLines(page), 3);
    await press(page, 'Live');
    await has(page, '#levels b', ['3 matches']);
    await has(page, '#log .row:has(.opened) .message', ['line 2']);
    await press(page, 'Live');
    await has(page, '#levels b', ['4 matches']);
  });

  it('adds older records below the place of the reader of a live list', async (t) => {
    await send('long', numbered(250));
    const page = await open(t, 'topic=long');
    await page.locator('#log-further').scrollIntoViewIfNeeded();
    await page.getByText('Paused while you read').waitFor();
    await send('long', numbered(5, 250));
    const topOfLast = async () => (await page.locator('#log .row[data-offset="150"]').boundingBox())?.y;
    const top = await topOfLast();
    await press(page, 'Older records');
    await has(page, '#log .row:is(:first-of-type, :last-of-type) .message', ['line 249', 'line 50']);
    assert.equal(await topOfLast(), top);
  });

  it('stays live on a phone until the first row has scrolled away', async (t) => {
    await send('phone', numbered(60));
    const page = await open(t, 'topic=phone', { viewport: { width: 390, height: 700 } });
    await page
      .locator('#log .row')
      .first()
      .evaluate((row) => row.scrollIntoView());
    for (const offset of [60, 61]) {
      await send('phone', numbered(1, offset));
      await has(page, '#log .row:first-of-type .message', [`line ${offset}`]);
    }
    await page
      .locator('#log .row')
      .nth(5)
      .evaluate((row) => row.scrollIntoView());
    await page.getByText('Paused while you read').waitFor();
  });

  it('leaves the search with the first Back after the lines around a record', async (t) => {
    const page = await open(t, 'topic=autumn&since=all');
    await search(page, '"tick 3"');
    await shows(page, 'tick 3');
    await page.locator('#log .opener').click();
    for (const links of [['Surrounding lines'], ['Record 4', 'Later ›', 'Surrounding lines']]) {
      for (const name of links) await page.getByRole('link', { name }).last().click();
      await page.locator('#context .hit').waitFor();
      await press(page, 'Close');
      await page.locator('dialog').waitFor({ state: 'detached' });
    }
    await page.goBack();
    await has(page, '#levels b', ['15 matches']);
    assert.equal(await queryOf(page).inputValue(), '');
  });

  it('keeps what is being typed through the renewals of a live search', async (t) => {
    await send('typed', ['status=200']);
    const page = await open(t, 'topic=typed&stat=share&share=status:500');
    await page.locator('#log-range').selectOption('custom');
    const fields = ['#log-query', '#log-from', '#chart-share'].map((id) => page.locator(id));
    for (const field of fields) await field.fill('unfinished');
    await send('typed', ['status=500']);
    await has(page, '#levels b', ['2 matches']);
    for (const field of fields) assert.equal(await field.inputValue(), 'unfinished');
  });
});
