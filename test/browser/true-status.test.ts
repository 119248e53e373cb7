// Tests in a real Chromium that the page says what is true about transfers, groups, tokens and topics, and that it keeps its layout.
import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { before, describe, it, type TestContext } from 'node:test';
import type { Page } from 'playwright-core';
import { Producer } from '../../src/client/index.ts';
import { addressOf } from '../../src/interfaces/web/view.ts';
import type { LoggerProcess } from '../support/logger-process.ts';
import { Loggers } from '../support/loggers.ts';
import { assertAccessible, has, press, queryOf, search } from './browser.ts';
import { browserSuite } from './suite.ts';

const ADMIN = 'admin'.padEnd(32, 'x');
const READER = 'reader'.padEnd(32, 'x');
const LINES = ['Ann Lee', 'say "hi" now'].map((user) => JSON.stringify({ level: 'info', msg: 'paid', user }));

describe('what the page says about its state', () => {
  const suite = browserSuite();
  let loggers: Loggers;
  let producer: Producer;
  before(async () => {
    loggers = await suite.startLoggers(3);
    producer = new Producer({ target: loggers.apis });
    suite.owner.after(() => producer.close());
    await producer.client.createTopic('orders');
    await send('orders');
    await producer.client.setGroupOffset('billing', 'orders', 1);
  });

  async function send(topic: string): Promise<void> {
    await using writer = new Producer({ target: loggers.apis, topic });
    await writer.send(LINES);
  }

  function open(t: TestContext, url: string, shown?: string): Promise<Page> {
    return suite.open(t, url, {}, shown);
  }

  const follower = async () => loggers.others(await loggers.inSync())[0] as LoggerProcess;

  it('ends the search for a missing topic on a follower, and begins it when the topic appears', async (t) => {
    const { api } = await follower();
    const page = await open(t, `${api}/?topic=orders,later&order=highest&sort=took&columns=took`);
    await has(page, '#log-state', ['there is no topic "later" on this logger']);
    await page.goto(`${api}/?topic=later`);
    await has(page, '#log-state', ['there is no topic "later" on this logger']);
    await producer.client.createTopic('later');
    await send('later');
    await page.locator('#log .row').first().waitFor();
  });

  it('names the missing topic or partition of a record on a follower', async (t) => {
    const page = await open(t, `${(await follower()).api}/?topic=orders`);
    for (const [topic, partition, text] of [
      ['absent', 0, 'there is no topic "absent" on this logger'],
      ['orders', 1, 'orders has no partition 1 on this logger'],
    ] as const) {
      await page.evaluate(`location.hash = '${addressOf({ topic, partition, offset: 0 })}'`);
      await has(page, '#record-error', [text]);
    }
  });

  it('takes a redirect for a missing topic only if the topic is missing', async (t) => {
    const page = await open(t, `${(await follower()).api}/?topic=orders`);
    await page.locator('#log .row').first().waitFor();
    await page.route('**/api/v1/search?*', (route) =>
      route.fulfill({ status: 302, headers: { location: '/' } }),
    );
    await search(page, 'paid');
    await has(page, '#log-state', ['The request was redirected; trying again']);
    await page.goto(new URL('?topic=absent', page.url()).href);
    await has(page, '#log-state', ['there is no topic "absent" on this logger']);
  });

  it('completes the whole value around the caret, and nothing in a phrase', async (t) => {
    const page = await open(t, `${(await follower()).api}/?topic=orders`);
    await page.locator('#line-fields summary', { hasText: 'user' }).waitFor();
    const type = async (text: string) => {
      const caret = text.indexOf('|') - 1;
      await queryOf(page).fill(text.slice(0, caret) + text.slice(caret + 2));
      await page.evaluate(`document.activeElement.setSelectionRange(${caret}, ${caret})`);
      await page.keyboard.type(text.charAt(caret));
    };
    for (const [typed, completed] of [
      ['user:"An|"', 'user:="Ann Lee"'],
      ['(user:="An|y one") msg:"paid"', '(user:="Ann Lee") msg:"paid"'],
      ['user:"An| msg:"paid"', 'user:="Ann Lee" msg:"paid"'],
      ['user:An|y paid', 'user:="Ann Lee" paid'],
      ['user:"say \\"h|i\\" now" paid', 'user:="say \\"hi\\" now" paid'],
    ] as const) {
      await type(typed);
      await page.locator('#log-suggestions [role=option]', { hasText: 'user:=' }).click();
      assert.equal(await queryOf(page).inputValue(), completed, typed);
    }
    await type('"the use|"');
    assert.equal(await page.locator('#log-suggestions [role=option]').count(), 0);
    await type('"the" use|');
    await has(page, '#log-suggestions bdi', ['user:']);
  });

  it('moves no row when the live list pauses', async (t) => {
    const page = await open(t, `${(await follower()).api}/?topic=orders`);
    await page.locator('#levels b').first().waitFor();
    const row = page.locator('#log .row').first();
    const notice = page.getByText('Paused while you read');
    for (const width of [390, 900, 1024, 1100, 1280]) {
      await page.setViewportSize({ width, height: 900 });
      await has(page, '#log-state', ['Live']);
      const top = (await row.boundingBox())?.y as number;
      await row.locator('.opener').click();
      await notice.waitFor();
      assert.equal((await row.boundingBox())?.y, top, `at ${width} px`);
      if (width === 1280) await assertAccessible(page);
      await press(page, 'Resume');
      await notice.waitFor({ state: 'hidden' });
    }
  });

  it('lists the offsets of only the first partitions', async (t) => {
    await producer.client.createTopic('many', { partitions: 200 });
    await producer.client.createTopic('few', { partitions: 4 });
    const page = await open(t, `${(await follower()).api}/#topics`);
    const first = [0, 1, 2, 3].map((partition) => `${partition}: empty at 0`).join(' · ');
    await has(page, '#topics-rows tr:has(a:text-is("few")) td:nth-child(7)', [first]);
    await has(page, '#topics-rows tr:has(a:text-is("many")) td:nth-child(7)', [`${first} · 196 more`]);
  });

  /** Opens the topic payroll of a logger that needs tokens. `revoke` removes READER from them. */
  async function openGuarded(t: TestContext) {
    const directory = await mkdtemp(join(tmpdir(), 'distributed-logger-page-'));
    t.after(() => rm(directory, { recursive: true, force: true }));
    await writeFile(join(directory, 'read'), `${READER}\n${ADMIN}\n`);
    for (const role of ['operate', 'produce']) await writeFile(join(directory, role), ADMIN);
    const environment = { DLOG_API_TOKENS_DIR: directory };
    const guarded = await Loggers.make(t, { consulUrls: suite.consul().urls, count: 1, environment });
    guarded.all[0]!.start();
    await using admin = new Producer({ target: guarded.apis, token: ADMIN });
    await admin.send('ready');
    await admin.client.createTopic('payroll');
    await using payroll = new Producer({ target: guarded.apis, token: ADMIN, topic: 'payroll' });
    await payroll.send(LINES);
    const page = await open(t, `${guarded.apis[0]}/?topic=payroll`, '#token[open]');
    const enter = async (text: string) => {
      await page.getByLabel('Token', { exact: true }).fill(text);
      await press(page, 'Use token');
    };
    const searchAs = async (token: string) => {
      await enter(token);
      await page.locator('#log .row').first().waitFor();
      await search(page, 'user:"Ann Lee"');
      await has(page, '#log-state', ['Live']);
    };
    return { page, enter, searchAs, revoke: () => writeFile(join(directory, 'read'), ADMIN) };
  }

  async function assertKeepsNothing(page: Page): Promise<void> {
    const kept = `${page.url()} ${await page.content()} ${await queryOf(page).inputValue()}`;
    assert.doesNotMatch(kept, /payroll|Ann Lee|logger-0/);
    assert.equal(await page.evaluate('sessionStorage.length + localStorage.length'), 0);
  }

  it('refuses a wrong token, and keeps the link for the right one', async (t) => {
    const { page, enter } = await openGuarded(t);
    for (const wrong of ['”', '\u200b', ' ', 'é']) {
      await enter(`ab${wrong}${READER}`);
      await has(page, '#token-reason', [
        `Character 3 (${wrong}) cannot be part of a token. Paste the token without quotes or spaces.`,
      ]);
    }
    assert.equal(await page.evaluate('sessionStorage.length'), 0);
    await Promise.all([page.waitForEvent('load'), enter('mistyped'.padEnd(32, 'x'))]);
    await has(page, '#token-reason', ['The API rejects this token.']);
    await has(page, '#notice', ['The API rejects this token: press Token.']);
    await Promise.all([page.waitForEvent('load'), enter(` ${READER} `)]);
    await has(page, '#log .message', ['paid', 'paid']);
  });

  it('keeps nothing after signing out', async (t) => {
    const { page, searchAs } = await openGuarded(t);
    await searchAs(READER);
    await page.locator('#token-open').click();
    await Promise.all([page.waitForEvent('load'), press(page, 'Forget token')]);
    await has(page, '#token-reason', ['The API needs a token.']);
    await assertKeepsNothing(page);
  });

  /** Gives the next requests for the status a 401, and waits until the page has its status again. */
  async function rejectStatus(page: Page, times: number, json: object): Promise<void> {
    await page.route('**/api/v1/status', (route) => route.fulfill({ status: 401, json }), { times });
    await page.locator('#app.old').waitFor({ state: 'attached' });
    await page.locator('#app:not(.old)').waitFor({ state: 'attached' });
  }

  it('keeps the token and the link if rejections of the token do not last', async (t) => {
    const { page, searchAs } = await openGuarded(t);
    await searchAs(READER);
    for (let round = 0; round < 2; round += 1) await rejectStatus(page, 3, { code: 'unauthorized' });
    assert.equal(await queryOf(page).inputValue(), 'user:"Ann Lee"');
    assert.equal(await page.evaluate('sessionStorage.length'), 1);
  });

  it('keeps the link if the session of a proxy ends', async (t) => {
    const { page } = await openGuarded(t);
    await page.setExtraHTTPHeaders({ authorization: `Bearer ${READER}` });
    await page.reload();
    await page.locator('#log .row').first().waitFor();
    await rejectStatus(page, 6, { code: 'unauthorized' });
    assert.match(page.url(), /payroll/);
  });

  it('signs out when the token is removed, but not when another logger rejects it', async (t) => {
    const { page, searchAs, revoke } = await openGuarded(t);
    await searchAs(READER);
    await page.route('**/api/v1/topics', (route) => route.fulfill({ status: 401, json: {} }), { times: 1 });
    await page.locator('#token[open]').waitFor();
    for (let round = 0; round < 2; round += 1) await page.waitForResponse('**/api/v1/status');
    assert.equal(await page.locator('#log .row').count(), 1);

    await revoke();
    await page.getByText('The API no longer accepts your token, so you were signed out.').waitFor();
    await has(page, '#notice', ['The API needs a token: press Token.']);
    await assertKeepsNothing(page);
    await page.reload();
    await has(page, '#token-reason', ['The API needs a token.']);
  });

  it('reports a transfer that does not complete, and none that does', async (t) => {
    const leader = await loggers.inSync();
    const [target, other] = loggers.others(leader) as [LoggerProcess, LoggerProcess];
    const { epoch } = (await leader.status())!;
    const page = await open(t, `${leader.api}/#cluster`);
    const state = page.locator('#transfer-state');
    const transfer = async () => {
      await press(page, 'Transfer leadership…');
      await page.locator('#transfer-to').selectOption(target.id);
      await press(page, 'Transfer now');
    };
    // The leader has begun a transfer, and gives it up.
    const json = { to: target.id, epoch: epoch + 1 };
    await page.route('**/leader/transfer', (route) => route.fulfill({ status: 202, json }), { times: 1 });
    await transfer();
    await state.getByText(`Transferring leadership to ${target.id}…`).waitFor();
    const failed = `The transfer to ${target.id} did not complete:`;
    await state.getByText(`${failed} ${leader.id} leads in epoch ${epoch}.`).waitFor();

    await transfer();
    await page.getByRole('link', { name: `${target.id} leads` }).waitFor();
    await state.waitFor({ state: 'hidden' });

    // Another logger wins the epoch.
    await loggers.inSync();
    await page.goto(`${target.api}/#cluster`);
    const lost = { to: leader.id, epoch: epoch + 2 };
    await page.route('**/leader/transfer', (route) => route.fulfill({ status: 202, json: lost }));
    await press(page, 'Transfer leadership…');
    await press(page, 'Transfer now');
    await producer.client.transfer({ to: other.id });
    await state
      .getByText(`${leader.id} did not complete: ${other.id} leads in epoch ${epoch + 2}.`)
      .waitFor();
  });

  it('marks the groups as old without a leader, also after a reload', async (t) => {
    const survivor = await follower();
    const page = await open(t, `${survivor.api}/#topics`);
    const lag = page.locator('#groups').getByText('orders: 1');
    const hint = page.locator('#groups-hint');
    await lag.waitFor();
    await Promise.all(loggers.others(survivor).map((logger) => logger.kill()));
    await hint.getByText(/cannot be read: there is no leader\. The values below are from \d/).waitFor();
    assert.equal(await lag.isVisible(), true);
    await page.reload();
    await hint
      .getByText('The consumer groups cannot be read: there is no leader.', { exact: true })
      .waitFor();
    for (const logger of loggers.others(survivor)) logger.start();
    await lag.waitFor();
    await has(page, '#groups-hint', ['']);
  });
});
