// Sorting by a column, distinct counts and shares, in a real Chromium.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testConsul } from '../support/consul.ts';
import { Loggers } from '../support/loggers.ts';
import { assertAccessible, download, has, openPage, press, queryOf, startBrowser } from './browser.ts';

const LINES = [
  'service=cart user=ann status=200 took=900ms',
  'service=cart user=bob status=500 took=2s',
  'service=cart user=bob status=200 took=15ms',
  'service=cart user=eve status=404',
  'service=mail user=ann status=503 took=1m',
];
const CELLS = '#statistics-rows :is(th, .number)';

test('the slowest lines, distinct values and shares, each kept in the link', async (t) => {
  const browser = await startBrowser(t);
  const loggers = await Loggers.start(t, { consulUrls: (await testConsul(t)).urls, count: 1 });
  const [api] = loggers.apis;
  assert.equal((await fetch(`${api}/api/v1/lines`, { method: 'POST', body: LINES.join('\n') })).status, 200);
  const { page, errors } = await openPage(browser, `${api}/?column=took&column=user`, {}, '.row');
  const took = '.row [data-name="took"]';

  await press(page, 'took: show the highest first');
  await has(page, took, ['1m', '2s', '900ms', '15ms']);
  await has(page, '#log-state', ['The 4 highest of 4 values']);
  await has(page, '#log-head button.name[id^="log-sort"]', ['took ↓']);
  await assertAccessible(page);
  await press(page, 'took: show the lowest first');
  await page.reload();
  await has(page, took, ['15ms', '900ms', '2s', '1m']);
  assert.equal(await download(page, 'text'), `${[2, 0, 1, 4].map((at) => LINES[at]).join('\n')}\n`);
  await press(page, 'Remove the column took');
  await has(page, '.row [data-name="user"]', ['ann', 'eve', 'bob', 'bob', 'ann']);
  assert.doesNotMatch(page.url(), /order|sort/);

  await press(page, 'Statistics');
  await page.locator('#chart-by').selectOption('service');
  await page.locator('#chart-stat').selectOption('distinct');
  await has(page, CELLS, ['cart', '4', '3', 'mail', '1', '1']);
  await page.locator('#chart-stat').selectOption('share');
  await has(page, CELLS, ['mail', '1', '1', '100%', 'cart', '4', '1', '25%']);
  await page.locator('#chart-share').fill('status:404 OR status:500');
  await page.keyboard.press('Enter');
  await page.reload();
  await has(page, CELLS, ['cart', '4', '2', '50%', 'mail', '1', '0', '0%']);
  await assertAccessible(page);
  await page.locator('#statistics-rows .number button').click();
  await has(page, '.row [data-name="user"]', ['eve', 'bob']);
  assert.equal(
    await queryOf(page).inputValue(),
    'status:>=100 AND service:="cart" AND (status:404 OR status:500)',
  );
  assert.deepEqual(errors, []);
});

test('bytes lead from a service to its message, and are kept in the link', async (t) => {
  const browser = await startBrowser(t);
  const loggers = await Loggers.start(t, { consulUrls: (await testConsul(t)).urls, count: 1 });
  const [api] = loggers.apis;
  const long = `service=mail msg=bounced body=${'é'.repeat(985)}`;
  const short = 'service=cart msg=paid';
  const body = [long, short, short, short].join('\n');
  assert.equal((await fetch(`${api}/api/v1/lines`, { method: 'POST', body })).status, 200);
  const { page, errors } = await openPage(browser, `${api}/?show=statistics&by=service`, {}, '#statistics');

  await page.locator('#chart-stat').selectOption('bytes');
  await page.reload();
  await has(page, CELLS, ['mail', '1', '2.0 kB', 'cart', '3', '63 B']);
  await has(page, '#levels .quiet', ['2.0 kB', '63 B']);
  assert.match(await page.locator('#statistics-note').innerText(), /as written, before compression/);
  assert.match(await download(page, 'csv'), /"service","count","bytes"\r\n"mail",1,2000\r\n"cart",3,63\r\n$/);

  const numbers = '#patterns-others .number';
  await press(page, 'Patterns');
  await has(page, numbers, ['2.0 kB1 line', '63 B3 lines']);
  assert.match(await page.locator('#patterns-note').innerText(), /as written, before compression/);
  assert.match(await download(page, 'csv'), /,"bytes"\r\n"bounced",1,.*,2000\r\n"paid",3,.*,63\r\n$/);
  await assertAccessible(page);
  await press(page, 'Sort by lines');
  await has(page, numbers, ['3', '1']);
  await press(page, 'Sort by bytes');
  await page.reload();
  await has(page, numbers, ['2.0 kB1 line', '63 B3 lines']);
  assert.deepEqual(errors, []);
});
