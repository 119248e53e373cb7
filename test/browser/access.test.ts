// Tests that the web UI offers only what a token allows, and clears what it no longer allows.
import assert from 'node:assert/strict';
import { mkdtemp, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { before, describe, it, type TestContext } from 'node:test';
import type { Page } from 'playwright-core';
import { LogClient } from '../../src/client/index.ts';
import { redactedStatus } from '../../src/interfaces/http/routes/redaction.ts';
import { eventually } from '../support/eventually.ts';
import { Loggers } from '../support/loggers.ts';
import { PODS_SETTINGS } from '../support/namespaces.ts';
import { has, press, queryOf, search, shows } from './browser.ts';
import { browserSuite } from './suite.ts';

const ADMIN = 'admin'.padEnd(32, 'x');
const USER = 'user'.padEnd(32, 'x');
const SECRETS = /salary|Ann Lee|payroll-job/;

describe('the web UI with tokens', () => {
  const suite = browserSuite();
  let directory: string;
  let api: string;

  /** `roles` has the limits of USER for each of its roles. */
  async function grant(roles: Record<string, string>): Promise<void> {
    for (const role of ['operate', 'produce', 'read']) {
      const own = role in roles ? `${USER} ${roles[role]}` : '';
      await writeFile(join(directory, '.next'), `${ADMIN}\n${own}\n`);
      await rename(join(directory, '.next'), join(directory, role));
    }
  }
  const permissionsOf = async (at: string, token: string) =>
    (await fetch(`${at}/api/v1/permissions`, { headers: { authorization: `Bearer ${token}` } })).json();

  before(async () => {
    directory = await mkdtemp(join(tmpdir(), 'distributed-logger-access-'));
    suite.owner.after(() => rm(directory, { recursive: true, force: true }));
    await grant({ read: '' });
    const environment = { DLOG_API_TOKENS_DIR: directory };
    const loggers = await Loggers.make(suite.owner, {
      consulUrls: suite.consul().urls,
      count: 2,
      environment,
    });
    for (const logger of loggers.all) logger.start();
    await using admin = new LogClient({ target: loggers.apis, token: ADMIN });
    await admin.createTopic('pods', { settings: PODS_SETTINGS });
    api = (await admin.status()).leader.api;
    for (const [topic, body] of [
      ['pods.payroll', 'level=warn msg=salary user="Ann Lee"'],
      ['pods.shop', 'level=info msg=sold'],
    ]) {
      await admin.createTopic(topic, { settings: { 'budget.topic': 'pods' } });
      const headers = { authorization: `Bearer ${ADMIN}` };
      assert.ok((await fetch(`${api}/api/v1/topics/${topic}/lines`, { method: 'POST', headers, body })).ok);
    }
    await admin.setGroupOffset('payroll-job', 'pods.payroll', 0);
  });

  async function open(t: TestContext, address: string, token = USER): Promise<Page> {
    await grant({ read: '' });
    await eventually('the token reads all', async () =>
      (await permissionsOf(api, USER)).read?.includes('pods.payroll'),
    );
    const page = await suite.open(t, `${api}/${address}`, {}, '#token[open]');
    await page.getByLabel('Token', { exact: true }).fill(token);
    await Promise.all([page.waitForEvent('load'), press(page, 'Use token')]);
    return page;
  }
  const losesSecrets = (page: Page) =>
    eventually('the page is cleared', async () => !SECRETS.test(await page.content()));

  for (const kept of ['produce', 'operate'])
    for (const address of [
      '?topic=pods.payroll',
      '?topic=pods.payroll&live=off&show=patterns',
      '#topic=pods.payroll&offset=0',
      '#topic=pods.payroll&offset=0&context',
      '#topics',
    ])
      it(`clears ${address} for a token that keeps only the role ${kept}`, async (t) => {
        const page = await open(t, address);
        await eventually('it shows the topic', async () => SECRETS.test(await page.content()));
        await grant({ [kept]: '' });
        // The role operate covers consumer groups, but not the list of topics.
        if (kept === 'operate' && address === '#topics') await has(page, '#topics-rows tr', []);
        else await losesSecrets(page);
      });

  it('clears one namespace that is lost, keeps the row of another open, and shows it again', async (t) => {
    const page = await open(t, '?topic=pods*&live=off');
    await shows(page, 'sold', 'salary');
    await page.locator('#line-fields summary[title=user]').click();
    await page.locator('#log .opener').first().click();
    await grant({ read: 'topics=pods.shop', produce: '' });
    await losesSecrets(page);
    await has(page, '#levels b, #log .row:has(.opened) .message', ['1 match', 'sold']);
    await page.getByRole('button', { name: 'Topics:' }).click();
    await has(page, '#log-topics .name', ['All topics', 'All pods', 'pods.shop']);
    await grant({ read: '' });
    await shows(page, 'sold', 'salary');
  });

  it('does not restore a query with Back after a sign-out', async (t) => {
    const page = await open(t, '?topic=pods.payroll&q=salary');
    for (const query of ['user:"Ann Lee"', 'salary OR sold']) await search(page, query);
    await page.goBack();
    assert.equal(await queryOf(page).inputValue(), 'user:"Ann Lee"');
    await page.locator('#token-open').click();
    await Promise.all([page.waitForEvent('load'), press(page, 'Forget token')]);
    for (const step of ['back', 'forward', 'forward']) {
      await page.evaluate(
        `new Promise((done) => { addEventListener('popstate', done); history.${step}(); })`,
      );
      await eventually('the address is empty', async () => page.url() === `${api}/`);
      assert.equal(await queryOf(page).inputValue(), '');
    }
  });

  it('offers the transfer only to a token that may operate', async (t) => {
    const reader = await open(t, '#cluster');
    await has(reader, '#transfer-hint', ['To transfer leadership, you need the role operate.']);
    assert.equal(await reader.locator('#transfer-open').isDisabled(), true);
    const admin = await open(t, '#cluster', ADMIN);
    await press(admin, 'Transfer leadership…');
    await admin.getByRole('dialog', { name: 'Transfer leadership' }).waitFor();
  });

  it('shows no zeros in place of the numbers that a team may not see', async (t) => {
    const page = await open(t, '#cluster');
    await page.locator('#charts').waitFor();
    await page.route('**/api/v1/status', async (route) =>
      route.fulfill({ json: redactedStatus(await (await route.fetch()).json(), false) }),
    );
    await has(page, '#redacted', ['Log positions and charts require permission to read all namespaces.']);
    await has(page, '#members-rows .wide, #charts', ['–', '–', '–', '–']);
    assert.equal(await page.getByText('Committed').count(), 0);
  });

  it('shows the volume of each logger, the history and the largest namespaces', async (t) => {
    const page = await open(t, '#topics');
    await has(page, '#storage dt', [
      'Stored pod logs',
      'History',
      'Volume of logger-0',
      'Volume of logger-1',
    ]);
    assert.match(
      await page.locator('#storage .volume').first().textContent(),
      /^\d+ % full[\d.]+ [GT]B free of [\d.]+ [GT]B$/,
    );
    await has(page, '#namespaces tbody th', ['payroll', 'shop']);
    await page.locator('#namespaces').getByRole('link', { name: 'shop' }).click();
    await shows(page, 'sold');
  });
});
