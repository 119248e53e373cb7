// Runs a headless Chromium for a test and stops it when its owner ends. If a page logs an error or violates
// its own content security policy, the test that opened it fails.
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { isDeepStrictEqual } from 'node:util';
import axe from 'axe-core';
import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core';
import { eventually } from '../support/eventually.ts';

/** The headless shell comes first. The whole browser draws its own window for each test, which takes two seconds of processor time. */
const PLACES = [
  '/usr/bin/chromium-headless-shell',
  '/usr/bin/chromium',
  '/usr/bin/chromium-browser',
  '/usr/bin/google-chrome',
];
/** Chromium then contacts only the pages that a test opens. */
const NO_TRAFFIC = [
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
];
/** Chromium logs these errors when a logger is unavailable, which the tests cause on purpose. */
const EXPECTED = /Failed to load resource|net::ERR_/;

export interface Owner {
  after(end: () => Promise<void>): void;
}

/** The browser named by CHROMIUM, or the one installed. */
export async function startBrowser(owner: Owner): Promise<Browser> {
  const executablePath = process.env.CHROMIUM ?? PLACES.find((path) => existsSync(path));
  if (executablePath === undefined)
    throw new Error('no Chromium: install Debian’s package chromium-headless-shell, or name one by CHROMIUM');
  const browser = await chromium.launch({ executablePath, args: NO_TRAFFIC });
  owner.after(() => browser.close());
  return browser;
}

export interface Watched {
  readonly page: Page;
  /** Errors that the page has logged or thrown. */
  readonly errors: readonly string[];
}

/** Opens a page. Resolves once it shows the status of its logger, or an element that matches `shown`. */
export async function openPage(
  browser: Browser,
  api: string,
  options: BrowserContextOptions = {},
  shown = '#role',
): Promise<Watched> {
  const context = await browser.newContext({ viewport: { width: 1280, height: 900 }, ...options });
  const page = await context.newPage();
  const errors: string[] = [];
  page.on('pageerror', (error) => void errors.push(String(error)));
  page.on('console', (message) => {
    if (message.type() === 'error' && !EXPECTED.test(message.text())) errors.push(message.text());
  });
  await page.goto(api);
  await page.locator(shown).first().waitFor();
  return { page, errors };
}

/** Waits until the elements have these texts. */
export async function has(page: Page, selector: string, wanted: readonly string[]): Promise<void> {
  const texts = () => page.locator(selector).allTextContents();
  await eventually(selector, async () => isDeepStrictEqual(await texts(), wanted) || null).catch(() => {});
  assert.deepEqual(await texts(), wanted);
}

/** Waits until the list has these messages. */
export const shows = (page: Page, ...messages: string[]) => has(page, '#log .message', messages);

export const press = (page: Page, name: string) =>
  page.getByRole('button', { name, exact: true }).first().click();
export const queryOf = (page: Page) => page.getByRole('combobox', { name: 'Query' });

export async function search(page: Page, query: string): Promise<void> {
  await queryOf(page).fill(query);
  await page.keyboard.press('Enter');
}

export async function download(page: Page, format: string): Promise<string> {
  await press(page, 'Download');
  const choice = page.locator('#downloads').getByRole('button', { name: new RegExp(`^${format} `, 'i') });
  const [file] = await Promise.all([page.waitForEvent('download'), choice.click()]);
  return readFile(await file.path(), 'utf8');
}

interface Violation {
  readonly id: string;
  readonly impact: string;
  readonly nodes: readonly { readonly html: string; readonly failureSummary: string }[];
}

/** Fails if axe reports a serious or critical violation of its rules for WCAG 2.2 A and AA. */
export async function assertAccessible(page: Page): Promise<void> {
  // The content security policy forbids inline scripts and those of other origins, but the debugger can still
  // evaluate one.
  if (await page.evaluate('typeof axe === "undefined"')) await page.evaluate(axe.source);
  // Without `resultTypes`, axe also describes every element that passes.
  const violations = (await page.evaluate(
    'axe.run({ runOnly: ["wcag2a", "wcag2aa", "wcag21aa", "wcag22aa", "best-practice"], resultTypes: ["violations"] }).then((r) => r.violations)',
  )) as Violation[];
  const serious = violations.filter(({ impact }) => ['serious', 'critical'].includes(impact));
  assert.deepEqual(
    serious.map(({ id, nodes }) => [
      id,
      ...nodes.slice(0, 3).map(({ html, failureSummary }) => `${html}: ${failureSummary}`),
    ]),
    [],
  );
}

/** The ids of the areas that scroll sideways, once the page has had a frame to follow a resize. */
export async function overflowing(page: Page): Promise<string[]> {
  await page.evaluate('new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))');
  return page
    .locator('html, main, .scroll')
    .evaluateAll((all) => all.filter((one) => one.scrollWidth > one.clientWidth).map((one) => one.id));
}
