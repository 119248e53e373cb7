// Tests that links, downloads, the live list and statistics agree with the screen, and that the page tells "none" from "unknown".
import assert from 'node:assert/strict';
import { before, describe, it, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Page } from 'playwright-core';
import { collectedRequest } from '../support/ingest.ts';
import { lineAt, podOf } from '../support/shop-pods.ts';
import { assertAccessible, download, has, overflowing, press, queryOf, search, shows } from './browser.ts';
import { browserSuite, sendLines } from './suite.ts';

const HOUR_MS = 3_600_000;
const NOON_MS = Date.UTC(2026, 0, 31, 12);
const line = (time: number, msg: string, more = {}) => JSON.stringify({ level: 'info', time, msg, ...more });
const CELLS = '#statistics-rows :is(th, .number)';

describe('what the Logs view says is true', () => {
  const suite = browserSuite();
  let api: string;
  before(async () => {
    api = (await (await suite.startLoggers(1)).inSync()).api;
  });

  const send = (topic: string, lines: readonly string[]) => sendLines(api, topic, lines);

  function open(t: TestContext, address: string): Promise<Page> {
    return suite.open(t, `${api}/${address}`, { timezoneId: 'UTC' }, '#levels b');
  }

  async function copiedLink(page: Page): Promise<string> {
    await page.evaluate(
      "addEventListener('copy', (e) => { window.copied = e.clipboardData.getData('text/plain'); })",
    );
    await press(page, 'Copy link');
    await has(page, '#download-note', ['Link copied.']);
    return page.evaluate('window.copied');
  }

  const saved = async (page: Page) =>
    (await download(page, 'NDJSON'))
      .trimEnd()
      .split('\n')
      .map((row) => JSON.parse(row).message);

  /** Gives these hints to the answers of the routes that match. The rows have the route `search`. */
  const addHints = (page: Page, routes: string, hints: readonly object[], change = (answer) => answer) =>
    page.route(new RegExp(`/(?:${routes})\\?`), async (route) => {
      const response = await route.fetch();
      // A busy logger refuses a count, and the page asks again.
      if (!response.ok()) return route.fulfill({ response });
      const lines = (await response.text()).trim().split('\n');
      const last = JSON.parse(lines.pop());
      const changed = last.end ? { end: { ...last.end, hints } } : change({ ...last, hints });
      await route.fulfill({ body: `${[...lines, JSON.stringify(changed)].join('\n')}\n` });
    });

  it('links and downloads a paused list with its first and last lines, and without later ones', async (t) => {
    await send('paused', [line(Date.now() + HOUR_MS, 'ahead')]);
    const page = await open(t, '?topic=paused&live=off');
    // The request is held until there are lines on both sides of the start of its period.
    await page.route(
      /\/search\?/,
      async (route) => {
        const sinceMs = Date.parse(new URL(route.request().url()).searchParams.get('since'));
        await send('paused', [line(sinceMs - 1, 'outside'), line(sinceMs, 'first')]);
        await route.continue();
      },
      { times: 1 },
    );
    await press(page, 'Search');
    await shows(page, 'ahead', 'first');
    const link = await copiedLink(page);
    await shows(await open(t, new URL(link).search), 'ahead', 'first');

    // The page allows 2 s for the error of its clock.
    await sleep(4000);
    await send('paused', [line(Date.now(), 'later')]);
    assert.equal(await copiedLink(page), link);
    assert.deepEqual(await saved(page), ['ahead', 'first']);
  });

  it('links and downloads the rows that a live list has kept beyond its period', async (t) => {
    await send('aging', [line(Date.now() - HOUR_MS, 'outside')]);
    const page = await open(t, '?topic=aging&since=1s');
    await has(page, '#log-state', ['Live']);
    await send('aging', [line(Date.now(), 'kept')]);
    await shows(page, 'kept');
    await sleep(4000);
    assert.deepEqual(await saved(page), ['kept']);
    await page.goto(await copiedLink(page));
    await shows(page, 'kept');
  });

  it('saves the printed line, the namespace and the pod as CSV', async (t) => {
    await fetch(`${api}/api/v1/topics/printed`, { method: 'PUT' });
    await fetch(`${api}/v1/logs`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', 'dlog-topic': 'printed' },
      body: collectedRequest([lineAt(0, podOf('shop', 'web-0', 'app'), 'level=warn msg=slow')]),
    });
    const page = await open(t, '?topic=printed&since=all');
    const [names, row] = (await download(page, 'CSV')).split('\r\n');
    assert.match(names, /"offset","line","namespace","pod"$/);
    assert.match(row, /,0,"level=warn msg=slow","shop","web-0"$/);
  });

  it('tells of a new line that is older than all rows of a full live list, and leads to it', async (t) => {
    const startMs = Date.now() - 60_000;
    await send(
      'full',
      Array.from({ length: 100 }, (_, at) => line(startMs + at, `line ${at}`)),
    );
    const page = await open(t, '?topic=full');
    await has(page, '#log-state', ['Live']);
    await send('full', [line(Date.now(), 'fresh')]);
    await page.locator('#log').getByText('fresh').waitFor();
    assert.equal(await page.locator('#log-late').isVisible(), false);
    await send('full', [line(startMs - 60_000, 'delayed')]);
    await press(page, '1 new line is older than these rows');
    await shows(page, 'delayed');
    assert.equal(await page.locator('#log-late').isVisible(), false);
  });

  it('divides failed requests by requests', async (t) => {
    await send(
      'requests',
      ['status=200', 'status=502', 'msg=starting', 'msg=ready'].map((text) => `level=info ${text}`),
    );
    const page = await open(t, '?topic=requests&show=statistics');
    await page.locator('#line-fields summary', { hasText: 'status' }).waitFor();
    await page.locator('#chart-stat').selectOption('share');
    await has(page, CELLS, ['2', '1', '50%']);
  });

  it('shows the share of each service, whatever it calls its status, and leaves the query alone', async (t) => {
    const [web, pay] = [
      ['status=200', 'status=200'],
      ['statusCode=200', 'statusCode=503'],
    ];
    await send('named', [
      ...web.map((text) => `service=web ${text}`),
      ...pay.map((text) => `service=pay ${text}`),
      'service=job msg=done',
    ]);
    const page = await open(t, '?topic=named&show=statistics&by=service');
    await page.locator('#line-fields summary', { hasText: 'statusCode' }).waitFor();
    await page.locator('#chart-stat').selectOption('share');
    await has(page, CELLS, ['pay', '2', '1', '50%', 'web', '2', '0', '0%']);
    const among = 'status:>=100 OR statusCode:>=100';
    await has(page, '#levels b, #statistics-note', [
      `4 matches with ${among}`,
      `Only the lines that match ${among} are counted.`,
    ]);
    assert.deepEqual([await queryOf(page).inputValue(), await page.locator('#log .row').count()], ['', 5]);
    await page.locator('#chart-stat').selectOption('count');
    await has(page, CELLS, ['pay', '2', 'web', '2', 'job', '1']);
    assert.doesNotMatch(page.url(), /status/);
  });

  it('saves each pattern once, and nothing for an invalid query', async (t) => {
    const lines = (ago: number, msg: string) =>
      Array.from({ length: 30 }, (_, at) => line(Date.now() - ago - at, msg, { level: 'error' }));
    await send('changed', [
      ...lines(1.5 * HOUR_MS, 'usual'),
      ...lines(60_000, 'usual'),
      ...lines(60_000, 'novel'),
    ]);
    const page = await open(t, '?topic=changed&show=patterns');
    await has(page, '#patterns .pattern', ['novel', 'novel', 'usual']);
    const [, ...rows] = (await download(page, 'CSV')).trimEnd().split('\r\n');
    assert.deepEqual(
      rows.map((row) => row.split(',', 4).join()),
      ['"novel",30,0,"new"', '"usual",30,,'],
    );
    await search(page, 'level:error )');
    for (const tab of ['Patterns', 'Statistics', 'Lines']) {
      await press(page, tab);
      await page.locator('#download:disabled').waitFor();
      assert.equal(await page.getByText('Searching…').filter({ visible: true }).count(), 0, tab);
    }
  });

  it('keeps the counts on the screen when Live is switched off while the hidden list is held', async (t) => {
    await send('held', ['level=info msg=first']);
    const page = await open(t, '?topic=held');
    await page.locator('#log .opener').click();
    await press(page, 'Statistics');
    await send('held', ['level=error msg=second', 'level=error msg=third']);
    await has(page, '#levels b', ['3 matches']);
    const counted = page.waitForResponse(/search\/stats\?.*storedUntil/);
    await press(page, 'Live');
    assert.equal((await (await counted).json()).matches, 3);
    await has(page, CELLS, ['error', '2', 'info', '1']);
  });

  it('counts during an upgrade, when a logger of the last release refuses storedUntil', async (t) => {
    await send('mixed', ['level=info msg=first']);
    const page = await open(t, '?topic=mixed&live=off');
    const detail = 'unknown query parameter "storedUntil": expected q, since, until';
    await page.route(/storedUntil=/, (route) =>
      route.fulfill({ status: 400, json: { code: 'invalid-request', detail } }),
    );
    await send('mixed', ['level=info msg=second', 'level=info msg=second']);
    await search(page, 'second');
    await has(page, '#levels b', ['2 matches']);
    assert.deepEqual(await saved(page), ['second', 'second']);
  });

  it('does not bring back the lines of a deleted topic when its name is used again', async (t) => {
    for (const name of ['gone', 'stays']) await send(`pods.${name}`, [`level=info msg=${name}`]);
    const page = await open(t, '?topic=pods*&live=off');
    await shows(page, 'stays', 'gone');
    await fetch(`${api}/api/v1/topics/pods.gone`, { method: 'DELETE' });
    await shows(page, 'stays');
    await fetch(`${api}/api/v1/topics/pods.gone`, { method: 'PUT' });
    await page.getByRole('button', { name: 'Topics:' }).click();
    await page.locator('#log-topics').getByText('pods.gone').waitFor();
    await shows(page, 'stays');
  });

  it('wraps a long name of a topic, and keeps the other columns readable', async (t) => {
    const body = JSON.stringify({ settings: { 'retention.bytes': '134217728' } });
    await fetch(`${api}/api/v1/topics/${'x'.repeat(240)}`, {
      method: 'PUT',
      headers: { 'content-type': 'application/json' },
      body,
    });
    const page = await suite.open(t, `${api}/#topics`, {}, '#topics-rows tr');
    const setting = page.getByText('retention.bytes=128MiB');
    assert.ok((await setting.boundingBox()).height < 25);
    assert.deepEqual(await overflowing(page), []);
  });

  it('leads from Bob only to Bob, and from bob only to bob', async (t) => {
    const users = ['Bob', 'bob', 'bob', 'ann', 'A "b" (c/d)', 'a "B" (c/d)'];
    await send(
      'users',
      users.map((user, at) => line(NOON_MS + at, `line ${at}`, { user })),
    );
    const page = await open(t, '?topic=users&since=all&by=user&show=statistics');
    await page.locator('#line-fields summary', { hasText: 'user' }).click();
    for (const [within, name, matches] of [
      ['#statistics', 'Only user: Bob', '1 match'],
      ['#statistics', 'Only user: A "b" (c/d)', '1 match'],
      ['#levels', 'Only user: bob', '2 matches'],
      ['#fields', 'Hide user: Bob', '5 matches'],
    ]) {
      await page.locator(within).getByRole('button', { name, exact: true }).click();
      await has(page, '#levels b', [matches]);
      await search(page, '');
      await has(page, '#levels b', ['6 matches']);
    }
    await page.locator('#statistics').getByRole('button', { name: 'Only user: ann' }).click();
    assert.equal(await queryOf(page).inputValue(), 'user:="ann"');
  });

  it('tells spellings apart in an opened row, a completion and a cut list', async (t) => {
    const users = ['Bob', 'bob', 'bob', ...['a', 'b', 'c', 'd'].flatMap((user) => [user, user])];
    await send(
      'spellings',
      users.map((user, at) =>
        line(NOON_MS + at, `line ${at}`, { user, ...(user === 'bob' && { took: at }) }),
      ),
    );
    const page = await open(t, '?topic=spellings&since=all');
    const reset = async () => {
      await search(page, '');
      await has(page, '#levels b', ['11 matches']);
      await page.locator('#log .row').nth(10).waitFor();
    };
    for (const [text, name, messages] of [
      ['line 0', 'Only user: Bob', ['line 0']],
      ['line 2', 'Only user: bob', ['line 2', 'line 1']],
    ] as const) {
      await page.locator('#log .row', { hasText: text }).locator('.opener').click();
      await page.locator('#log').getByRole('button', { name, exact: true }).click();
      await shows(page, ...messages);
      await reset();
    }

    // The five most frequent values do not include Bob.
    await page.locator('#line-fields summary', { hasText: 'user' }).click();
    await page.locator('#fields').getByRole('button', { name: 'Only user: bob', exact: true }).click();
    await shows(page, 'line 2', 'line 1');
    await reset();

    await queryOf(page).fill('user:bo');
    await page.locator('#log-suggestions [role=option]', { hasText: /Bob/ }).click();
    await page.keyboard.press('Enter');
    await shows(page, 'line 0');

    // No line of Bob has the measured field.
    await page.goto(`${api}/?topic=spellings&since=all&show=statistics&by=user&stat=max&field=took`);
    await page.locator('#statistics').getByRole('button', { name: 'Only user: bob', exact: true }).click();
    await has(page, '#levels b', ['2 matches']);
  });

  it('picks sources whose names differ only in case', async (t) => {
    await fetch(`${api}/api/v1/topics/sources`, { method: 'PUT' });
    const pods = ['Web', 'web', 'db'];
    await fetch(`${api}/v1/logs`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', 'dlog-topic': 'sources' },
      body: collectedRequest(pods.map((pod, at) => lineAt(at, podOf('shop', pod, 'app'), `from ${pod}`))),
    });
    const page = await open(t, '?topic=sources&since=all');
    const box = (pod: string) => page.getByRole('checkbox', { name: `pod ${pod}`, exact: true });
    await page.locator('#sources .value', { hasText: /^web/ }).click();
    await shows(page, 'from web');
    await box('db').click();
    await shows(page, 'from db', 'from web');
    await page.reload();
    await box('Web').waitFor();
    assert.deepEqual(await Promise.all(pods.map((pod) => box(pod).isChecked())), [false, true, true]);
    await box('web').click();
    await shows(page, 'from db');
    await box('Web').click();
    await shows(page, 'from db', 'from Web');
    await search(page, '');
    await shows(page, 'from db', 'from web', 'from Web');
    await press(page, 'Hide pod: Web');
    await shows(page, 'from db', 'from web');
  });

  it('offers no filter for a value that the API has cut, because it would find nothing', async (t) => {
    const values = ['a'.repeat(255), 'b'.repeat(300)];
    await send(
      'statements',
      values.map((sql, at) => line(NOON_MS + at, `line ${at}`, { sql })),
    );
    const page = await open(t, '?topic=statements&since=all&by=sql&show=statistics');
    for (const within of ['#statistics', '#levels']) {
      await page
        .locator(within)
        .getByText(/^b+…\w+/)
        .first()
        .waitFor();
      assert.equal(await page.locator(within).getByRole('button', { name: 'Only sql: b' }).count(), 0);
    }
    await page.locator('#statistics').getByRole('button', { name: 'Only sql: a' }).click();
    await has(page, '#levels b', ['1 match']);
  });

  const PERIOD = `since=${NOON_MS}&until=${NOON_MS + HOUR_MS}`;
  const DELETED = { code: 'deleted-period', detail: 'Lines were deleted.', time: NOON_MS + HOUR_MS / 2 };
  const CAVEATS = [
    DELETED,
    { code: 'unknown-field', detail: 'No record has the field levl.' },
    { code: 'not-compared', detail: '3 values were not compared.' },
  ];
  const ALL = 'search|counts|stats|patterns|changes|trouble';

  it('shades a deleted period, and does not call it empty', async (t) => {
    await send('evicted', [line(NOON_MS, 'declined')]);
    await send('evicted', [line(DELETED.time, 'kept')]);
    const page = await open(t, `?topic=evicted&${PERIOD}`);
    await has(page, '#histogram .deleted, #deletion', []);
    await fetch(`${api}/api/v1/topics/evicted/records?below=1`, { method: 'DELETE' });
    await search(page, 'declined');
    const text = 'Lines in this time range may have been deleted. None of the remaining records matches.';
    await has(page, '#log-no-match b:visible', [text]);
    await has(page, '#deletion', ['Lines before 2026-01-31 12:30:00 may have been deleted']);
    const bars = await page.locator('#histogram > div').evaluateAll((all) => all.map((bar) => bar.className));
    assert.deepEqual(
      bars,
      bars.map((_, at) => (at < bars.length / 2 ? 'deleted' : '')),
    );
    await assertAccessible(page);
    await press(page, 'Statistics');
    await has(page, '#statistics-note', [text]);
    await press(page, 'Patterns');
    await has(page, '#patterns-note', [text]);
    await page.locator('#log-hints').getByText('not reported as new').waitFor();
    assert.equal(await page.locator('#log-hints p').count(), 1);
  });

  it('shows the hints of each view beside its matches, once', async (t) => {
    await send('hinted', [line(NOON_MS, 'paid', { took: 5 })]);
    const page = await open(t, `?topic=hinted&${PERIOD}`);
    for (const [routes, view] of [
      ['search', ''],
      ['search', '&order=highest&sort=took'],
      ['stats', '&show=statistics'],
      ['patterns', '&show=patterns'],
      ['trouble', ''],
      [ALL, '&show=patterns'],
    ]) {
      await addHints(page, routes, CAVEATS);
      await page.goto(`${api}/?topic=hinted&${PERIOD}${view}`);
      await has(page, '#levels b', ['1 match']);
      await has(
        page,
        '#log-hints p',
        CAVEATS.map(({ detail }) => detail),
      );
      await page.unrouteAll({ behavior: 'wait' });
    }
    await search(page, 'paid');
    await has(page, '#log-hints p', []);
  });

  it('shows no share for a group that has none', async (t) => {
    await send('shares', ['service=web status=200', 'service=mail msg=sent']);
    const page = await open(t, '?topic=shares&by=service&stat=share&share=status:>=500');
    await addHints(page, 'stats', [], (answer) => ({
      ...answer,
      groups: answer.groups
        .map((group) => (group.by[0] === 'mail' ? { ...group, share: undefined } : group))
        .toSorted((one, other) => one.by[0].localeCompare(other.by[0])),
    }));
    await press(page, 'Statistics');
    await has(page, '#statistics-rows :is(th, .number:nth-last-child(2))', ['mail', '–', 'web', '0%']);
    await has(page, '#levels > span', ['web0%']);
  });
});
