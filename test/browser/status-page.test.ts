// Tests the status page in a real Chromium with real loggers and a real Consul: during a failover and a
// planned transfer, by keyboard alone, and for accessibility with axe.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { Producer } from '../../src/client/index.ts';
import { damageFirstSegment } from '../support/damaged-log.ts';
import { eventually } from '../support/eventually.ts';
import { Loggers } from '../support/loggers.ts';
import { SteadyProducer } from '../support/steady-producer.ts';
import { assertAccessible, openPage, overflowing } from './browser.ts';
import { browserSuite } from './suite.ts';

const CALM = 30;
const ROWS = 100;
const READER = 'reader'.padEnd(32, 'x');
const WRITER = 'writer'.padEnd(32, 'x');
const OPERATOR = 'operator'.padEnd(32, 'x');

describe('the status page', () => {
  const { consul, browser } = browserSuite();

  it('shows the new leader after a failover, and continues the log', async (t) => {
    const loggers = await Loggers.start(t, { consulUrls: consul().urls });
    const producer = SteadyProducer.start(t, loggers.apis);
    await producer.more(CALM);
    const old = await loggers.inSync();
    const [survivor] = loggers.others(old);
    const { page, errors } = await openPage(browser(), survivor!.api);
    t.after(() => page.context().close());
    const fact = (name: string) => page.locator('#facts div', { hasText: name }).locator('dd');
    const lastOffset = async (): Promise<number> =>
      Number(await page.locator('#log .row').first().getAttribute('data-offset'));
    await page.locator('#log .row').first().waitFor();
    await page.getByRole('link', { name: `${old.id} leads` }).waitFor();
    assert.match((await fact('Leader').textContent()) ?? '', new RegExp(`^${old.id}$`));
    assert.match((await page.locator('#notice').textContent()) ?? '', new RegExp(`follows ${old.id}`));

    await old.kill();
    const leader = await loggers.inSync(loggers.all.map(({ id }) => id));
    await eventually('the page shows the new leader', async () =>
      (await fact('Leader').textContent()) === leader.id ? true : null,
    );
    await page.getByRole('link', { name: `${leader.id} leads` }).waitFor();
    const row = page.locator('#members tbody tr', { hasText: leader.id });
    await eventually('its row says so', async () => /★ leader/.test((await row.textContent()) ?? ''));
    await eventually('the history begins with it', async () =>
      ((await page.locator('#history tbody tr').first().textContent()) ?? '').includes(leader.id),
    );
    await page.getByText(new RegExp(`Leader changed \\d+ s ago: ${old.id} → ${leader.id}`)).waitFor();
    const { acks } = producer;
    const wanted = acks.at(-1)!.offset + CALM;
    await eventually('the log goes on', async () => (await lastOffset()) >= wanted);
    const offsets = await page
      .locator('#log .row')
      .evaluateAll((rows) => rows.map((row) => Number(row.getAttribute('data-offset'))));
    assert.ok(offsets.length <= ROWS, 'the page keeps a bounded number of rows');
    for (const [at, offset] of offsets.entries())
      assert.equal(offset, offsets[0]! - at, 'without holes or repeats over the failover');
    await page.getByRole('link', { name: `${leader.id} leads` }).click();
    await row.waitFor();
    assert.deepEqual(errors, []);
  });

  it('reports that the logger does not answer, and recovers by itself', async (t) => {
    const loggers = await Loggers.start(t, { consulUrls: consul().urls });
    const [logger] = loggers.others(await loggers.inSync());
    const { page, errors } = await openPage(browser(), logger!.api);
    t.after(() => page.context().close());
    const badge = page.locator('#role');
    const colours = (): Promise<string[]> =>
      page.evaluate(
        '[...document.querySelectorAll(".good, .leads")].map((node) => getComputedStyle(node).color)',
      );
    await page.locator('#notice.good').waitFor();
    assert.equal(await badge.textContent(), 'follower');
    const well = new Set(await colours());
    await logger!.kill();
    await page.getByText('This logger is not responding.').waitFor();
    assert.equal(await badge.textContent(), '⚠ offline');
    assert.match(await page.title(), /: offline/);
    const links = page.locator('#others a');
    const others = loggers.others(logger!);
    assert.deepEqual(
      await links.evaluateAll((all) => all.map((link) => link.getAttribute('href'))),
      others.map(({ api }) => `${api}/#cluster`),
      'links to the pages of the others',
    );
    const old = await colours();
    assert.ok(old.length > 0);
    assert.deepEqual(
      old.filter((colour) => well.has(colour)),
      [],
      'nothing of before looks well',
    );
    logger!.start();
    await page.locator('#notice.good').waitFor();
    assert.equal(await badge.textContent(), 'follower');
    assert.equal(await links.first().isVisible(), false);
    assert.deepEqual(errors, []);
  });

  it('reports a missing member on a follower’s page too', async (t) => {
    const loggers = await Loggers.start(t, { consulUrls: consul().urls });
    const [one, other] = loggers.others(await loggers.inSync());
    const { page } = await openPage(browser(), one!.api);
    t.after(() => page.context().close());
    await page.locator('#notice.good').waitFor();
    await other!.kill();
    await page.getByText(`${other!.id} is not connected to ${one!.id}.`).waitFor();
    assert.match((await page.locator('#notice').getAttribute('class')) ?? '', /warn/);
  });

  it('shows the consumer groups on a follower’s page too', async (t) => {
    const loggers = await Loggers.start(t, { consulUrls: consul().urls });
    const [follower] = loggers.others(await loggers.inSync());
    await using producer = new Producer({ target: loggers.apis });
    await producer.client.createTopic('orders');
    await using orders = new Producer({ target: loggers.apis, topic: 'orders' });
    await orders.send(['first', 'second', 'third']);
    await producer.client.setGroupOffset('billing', 'orders', 1);
    const { page, errors } = await openPage(browser(), `${follower!.api}/#topics`);
    t.after(() => page.context().close());
    await page.locator('#groups').getByText('orders: 2').waitFor();
    const status = async (query: string) =>
      (await fetch(`${follower!.api}/api/v1/groups${query}`, { redirect: 'manual' })).status;
    assert.equal(await status(''), 307, 'other clients are still redirected');
    assert.equal(await status('?forward=perhaps'), 400);
    assert.equal(await status('?forward=true&limit=0'), 400, 'the leader’s refusal is passed on');
    assert.deepEqual(errors, []);
  });

  it('reports damage in the log of its logger', async (t) => {
    const environment = { DLOG_SEGMENT_SIZE_BYTES: String(1024 * 1024) };
    // With other members, the logger would repair the damage from their copies.
    const loggers = await Loggers.start(t, { consulUrls: consul().urls, environment, count: 1 });
    const producer = new Producer({ target: loggers.apis });
    for (let count = 0; count < 8; count += 1) await producer.send(`${count} `.padEnd(300_000, '.'));
    await producer.close();
    const damaged = await loggers.inSync();
    await damaged.terminate();
    await damageFirstSegment(damaged.dataDir, 1000);
    damaged.start();
    await loggers.inSync();
    assert.equal((await fetch(`${damaged.api}/api/v1/log?offset=0&limit=1`)).status, 500);
    const { page, errors } = await openPage(browser(), `${damaged.api}/#cluster`);
    t.after(() => page.context().close());
    await page.getByText(`The log of ${damaged.id} is damaged`).waitFor();
    assert.match((await page.locator('#notice').getAttribute('class')) ?? '', /bad/);
    await page.locator('#facts div', { hasText: '⚠ damaged' }).waitFor();
    assert.deepEqual(errors, []);
  });

  it('can change things from its own pages, unlike pages of other sites', async (t) => {
    const loggers = await Loggers.start(t, { consulUrls: consul().urls, count: 1 });
    const { api } = await loggers.inSync();
    const stranger = createServer((_request, response) => {
      response.setHeader('content-type', 'text/html').end('<title>elsewhere</title><form></form>');
    }).listen(0, '127.0.0.1');
    t.after(() => stranger.close().closeAllConnections());
    await once(stranger, 'listening');
    const page = await browser().newPage();
    t.after(() => page.close());
    const send = (mode: string): Promise<number> =>
      page.evaluate(
        `fetch('${api}/api/v1/log', { method: 'POST', mode: '${mode}', body: 'x' }).then((answer) => answer.status)`,
      );
    const elsewhere = `http://127.0.0.1:${(stranger.address() as AddressInfo).port}/`;
    await page.goto(elsewhere);
    // The response is opaque, so the page learns nothing, but the request was sent.
    assert.equal(await send('no-cors'), 0);
    await page.evaluate(
      `Object.assign(document.forms[0], { action: '${api}/api/v1/register/rebuild', method: 'POST' }).submit()`,
    );
    await page.getByText('cross-site').waitFor();
    const stored = async () => (await loggers.all[0]!.status())?.offsets.end;
    assert.equal(await stored(), 0);
    for (const path of ['/', '/docs']) {
      await page.goto(api + path);
      assert.equal(await send('cors'), 200, path);
    }
    assert.equal(await stored(), 2);
  });

  it('reports that there is no leader', async (t) => {
    const loggers = await Loggers.start(t, { consulUrls: consul().urls });
    const [last, ...rest] = loggers.all;
    const { page } = await openPage(browser(), `${last!.api}/#cluster`);
    t.after(() => page.context().close());
    await Promise.all(rest.map((logger) => logger.kill()));
    await page.getByText('There is no leader: nothing can be appended').waitFor();
    await page.getByRole('link', { name: 'No leader' }).waitFor();
    assert.equal(await page.getByRole('button', { name: 'Transfer leadership' }).isDisabled(), true);
  });

  it('transfers leadership after a confirmation, also by keyboard alone', async (t) => {
    const loggers = await Loggers.start(t, { consulUrls: consul().urls });
    const leader = await loggers.inSync();
    const [target] = loggers.others(leader);
    const { page, errors } = await openPage(browser(), leader.api);
    t.after(() => page.context().close());
    const focused = (): Promise<string> => page.evaluate('document.activeElement.id');
    const tabTo = async (id: string): Promise<void> => {
      for (let presses = 0; presses < 40; presses += 1) {
        if ((await focused()) === id) return;
        await page.keyboard.press('Tab');
      }
      assert.fail(`${id} cannot be reached by the Tab key`);
    };
    await page.keyboard.press('Tab');
    assert.equal(await page.evaluate('document.activeElement.className'), 'skip');
    await tabTo('leader');
    await page.keyboard.press('Enter');
    await page.locator('#members').waitFor();
    await tabTo('transfer-open');
    const outline = await page.evaluate('getComputedStyle(document.activeElement).outlineStyle');
    assert.equal(outline, 'solid', 'the focus is visible');
    await page.keyboard.press('Enter');
    await page.getByRole('dialog', { name: 'Transfer leadership' }).waitFor();
    await page.keyboard.press('Escape');
    assert.equal(await focused(), 'transfer-open', 'the focus is back where it was');
    assert.equal((await leader.status())?.role, 'leader', 'nothing happened');
    await page.keyboard.press('Enter');
    await tabTo('transfer-to');
    await page.keyboard.type(target!.id);
    await page.keyboard.press('Tab');
    await page.keyboard.press('Tab');
    await page.keyboard.press('Enter');
    const next = await eventually('another leads', async () => {
      const status = await target!.status();
      return status?.role === 'leader' ? status : null;
    });
    assert.equal(next.id, target!.id);
    await page.getByText(`To transfer leadership, open the web UI of ${target!.id}.`).waitFor();
    const link = page.getByRole('link', { name: 'Open the leader’s web UI' });
    assert.equal(await link.getAttribute('href'), `${target!.api}/#cluster`);
    assert.deepEqual(errors, []);
  });

  it('asks for a token on 401, keeps it in the tab, and sends it with every call', async (t) => {
    const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-page-'));
    t.after(() => rm(directory, { recursive: true, force: true }));
    await writeFile(join(directory, 'read'), `${READER}\n${OPERATOR}\n`);
    await writeFile(join(directory, 'operate'), OPERATOR);
    await writeFile(join(directory, 'produce'), WRITER);
    const loggers = await Loggers.make(t, {
      consulUrls: consul().urls,
      count: 1,
      environment: { DLOG_API_TOKENS_DIR: directory },
    });
    const [logger] = loggers.all;
    logger!.start();
    const producer = new Producer({ target: loggers.apis, token: WRITER });
    t.after(() => producer.close());
    await producer.send('before the token');
    const { page, errors } = await openPage(browser(), logger!.api, {}, '#token[open]');
    t.after(() => page.context().close());
    const reads: string[] = [];
    page.on('request', (request) => {
      if (request.url().includes('/api/v1/search')) reads.push(request.headers().authorization ?? '');
    });
    const enter = async (text: string): Promise<void> => {
      await page.getByLabel('Token', { exact: true }).fill(text);
      await Promise.all([page.waitForEvent('load'), page.keyboard.press('Enter')]);
    };
    await page.getByText('The API needs a token.').first().waitFor();
    assert.equal(await page.locator('#members tbody tr').count(), 0, 'nothing is told without one');
    await assertAccessible(page);
    await enter('no-token-of-anybody');
    await page.getByText('The API rejects this token.').waitFor();
    await enter(READER);
    await page.locator('#notice.good').waitFor();
    await page.locator('#log .row', { hasText: 'before the token' }).waitFor();
    await producer.send('after the token');
    await page.locator('#log .row', { hasText: 'after the token' }).waitFor();
    assert.ok(reads.length > 0 && reads.every((sent) => sent === `Bearer ${READER}`), reads.join());
    assert.equal(await page.evaluate('Object.values(sessionStorage).join()'), READER);
    assert.equal(await page.evaluate('localStorage.length + document.cookie.length'), 0);
    assert.ok(!page.url().includes(READER), 'nor in the address');
    const other = await openPage(browser(), logger!.api, {}, '#token[open]');
    await other.page.context().close();

    await page.getByRole('button', { name: 'Token' }).click();
    await Promise.all([
      page.waitForEvent('load'),
      page.getByRole('button', { name: 'Forget token' }).click(),
    ]);
    await page.getByText('The API needs a token.').first().waitFor();
    assert.equal(await page.evaluate('sessionStorage.length'), 0);
    assert.deepEqual(errors, []);
  });

  it('cuts off no column, however long the names are', async (t) => {
    const loggers = await Loggers.start(t, { consulUrls: consul().urls });
    const { page, errors } = await openPage(browser(), `${(await loggers.inSync()).api}/#cluster`);
    t.after(() => page.context().close());
    await page.route(/\/api\/v1\/(status|history)$/, async (route) => {
      const response = await route.fetch();
      const body = (await response.text())
        .replaceAll('"logger-', '"distributed-logger-')
        .replaceAll('"epoch":1', '"epoch":1234')
        .replaceAll('"reason":"start"', '"reason":"connection-lost","withoutWritesMs":1234');
      await route.fulfill({ response, body });
    });
    await page.reload();
    await page.locator('#history', { hasText: 'distributed-logger-' }).waitFor();
    for (const width of [360, 390, 1160, 1280, 1600]) {
      await page.setViewportSize({ width, height: 900 });
      assert.deepEqual(await overflowing(page), [], `at ${width} px`);
    }
    // Until the next frame, a chart is as wide as it was before a resize.
    await page.locator('figure:last-child .uplot').waitFor({ state: 'attached' });
    const spills = `document.querySelector('figure:last-child .uplot').style.width = '900px';
      document.querySelector('main').scrollWidth > document.querySelector('main').clientWidth`;
    assert.equal(await page.evaluate(spills), false);
    // A request that is on its way when the loggers end would reject in the handler.
    await page.unrouteAll({ behavior: 'wait' });
    assert.deepEqual(errors, []);
  });

  for (const colorScheme of ['light', 'dark'] as const)
    it(`has no serious accessibility problem: ${colorScheme}, wide and narrow`, async (t) => {
      const loggers = await Loggers.start(t, { consulUrls: consul().urls });
      const producer = SteadyProducer.start(t, loggers.apis);
      await producer.more(ROWS);
      // At full pace the page would draw all its rows anew while axe reads them.
      producer.paceMs = 1000;
      const leader = await loggers.inSync();
      for (const width of [360, 1600]) {
        const viewport = { width, height: 900 };
        const { page, errors } = await openPage(browser(), leader.api, { colorScheme, viewport });
        const views = {
          Logs: '#line-fields summary',
          Trouble: '#trouble-view[aria-busy=false]',
          Topics: '#topics-rows tr',
          Cluster: '.uplot',
        };
        for (const [name, content] of Object.entries(views)) {
          await page.getByRole('link', { name, exact: true }).click();
          await page.locator(content).first().waitFor({ state: 'attached' });
          await assertAccessible(page);
          assert.deepEqual(await overflowing(page), [], `${name} at ${width} px`);
        }
        await page.getByRole('button', { name: 'Transfer leadership' }).click();
        await assertAccessible(page);
        assert.deepEqual(errors, []);
        await page.context().close();
      }
    });
});
