// npm run screenshots: takes the pictures of the views Logs, Trouble and Cluster for the documentation (docs/how-to/images) from loggers that it starts.
//   -- --url URL   takes one picture of a running cluster instead, and changes nothing there: cluster.png if the URL ends with #cluster,
//                  otherwise status-page.png. DLOG_TOKEN is its token, if it needs one.
//   -- DIRECTORY   writes there. Without --url, it adds more formats, states and sizes for a review.
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import type { Browser } from 'playwright-core';
import { demoLogsOf } from '../../src/tools/local-cluster/demo.ts';
import { sendPodLogs } from '../../src/tools/local-cluster/pod-logs.ts';
import { testConsul } from '../support/consul.ts';
import { eventually } from '../support/eventually.ts';
import type { LoggerProcess } from '../support/logger-process.ts';
import { Loggers } from '../support/loggers.ts';
import { SteadyProducer } from '../support/steady-producer.ts';
import { openPage, startBrowser } from './browser.ts';
import { accessLines, javaLines, pinoLines } from './samples.ts';

const SETTLE_MS = 1500;
const WAIT_MS = 120_000;
/** For the charts of the Cluster view. */
const WARM_MS = 40_000;
const { values, positionals } = parseArgs({ options: { url: { type: 'string' } }, allowPositionals: true });
const [given] = positionals;
const directory = given ?? fileURLToPath(new URL('../../docs/how-to/images/', import.meta.url));

const ends: (() => Promise<void>)[] = [];
const owner = { after: (end: () => Promise<void>) => void ends.push(end), diagnostic: console.error };

interface Looks {
  readonly width?: number;
  readonly colorScheme?: 'light' | 'dark';
}

async function take(
  browser: Browser,
  name: string,
  url: string,
  { width = 1280, colorScheme = 'light' }: Looks = {},
): Promise<void> {
  const { page } = await openPage(
    browser,
    url,
    { viewport: { width, height: 820 }, colorScheme },
    '#role:visible, #token[open]',
  );
  page.setDefaultTimeout(WAIT_MS);
  if (await page.locator('#token').isVisible()) {
    await page.locator('#token-value').fill(process.env.DLOG_TOKEN ?? '');
    await page.keyboard.press('Enter');
  }
  await page
    .locator('#levels b:visible, #trouble-view, .uplot:visible, #topics-rows tr:visible')
    .first()
    .waitFor();
  if ((await page.locator('#log .row').count()) > 0)
    await page.locator('#line-fields summary').first().waitFor({ state: 'attached' });
  await page.locator('[aria-busy=true]').first().waitFor({ state: 'detached' });
  await sleep(SETTLE_MS);
  await page.locator('#log-progress').waitFor({ state: 'hidden' });
  const path = join(directory, `${name}.png`);
  await page.screenshot({ path });
  console.log(path);
  await page.context().close();
}

async function send(api: string, topic: string, lines: readonly string[]): Promise<void> {
  await fetch(`${api}/api/v1/topics/${topic}`, { method: 'PUT' });
  await fetch(`${api}/api/v1/topics/${topic}/lines`, { method: 'POST', body: lines.join('\n') });
}

/** Until `first` leads again. Only a leader has all charts, so others would begin with empty ones. */
async function changeLeaders(loggers: Loggers, first: LoggerProcess): Promise<void> {
  await fetch(`${first.api}/api/v1/leader/transfer`, { method: 'POST' });
  for (;;) {
    const leader = await eventually('another leads', async () => {
      const present = await loggers.inSync();
      return present === first ? null : present;
    });
    await leader.kill();
    leader.start();
    if ((await loggers.inSync()) === first) return;
  }
}

async function takeOwn(browser: Browser): Promise<void> {
  const consul = await testConsul(owner);
  const loggers = await Loggers.start(owner, { consulUrls: consul.urls });
  SteadyProducer.start(owner, loggers.apis);
  const leader = await loggers.inSync();
  const { api } = leader;
  await send(api, 'shop', pinoLines());
  await send(api, 'orders', javaLines());
  await send(api, 'nginx', accessLines());
  const startMs = Date.now();
  await sendPodLogs(api, [...(await demoLogsOf(startMs))(startMs)]);
  await take(browser, 'status-page', `${api}/?topic=pods&since=15m&q=namespace:="depot"`);
  await take(browser, 'trouble', `${api}/?topic=pods&since=15m#trouble`);
  await sleep(WARM_MS);
  await changeLeaders(loggers, leader);
  await take(browser, 'cluster', `${api}/#cluster`);
  if (given === undefined) return;
  const views = {
    pods: '?topic=pods&q=level:error',
    patterns: '?topic=pods&since=15m&show=patterns',
    hint: '?topic=pods&q=staus:500',
    json: '?topic=shop',
    java: '?topic=orders',
    access: '?topic=nginx&q=checkout',
    statistics: '?topic=shop&show=statistics&stat=p95&field=duration&by=service',
    context: '?topic=orders#topic=orders&offset=154&context',
    trouble: '?topic=pods#trouble',
    topics: '#topics',
  };
  for (const [name, address] of Object.entries(views))
    for (const colorScheme of ['light', 'dark'] as const)
      for (const width of [1280, 390])
        await take(browser, `${name}-${colorScheme}-${width}`, `${api}/${address}`, { width, colorScheme });
  const [away, follower] = loggers.others(leader);
  await away!.kill();
  await take(browser, 'logger-away', `${follower!.api}/#cluster`, { width: 390 });
  await leader.kill();
  await take(browser, 'no-leader', `${follower!.api}/?topic=shop`);
}

try {
  await mkdir(directory, { recursive: true });
  const browser = await startBrowser(owner);
  if (values.url === undefined) await takeOwn(browser);
  else await take(browser, values.url.endsWith('#cluster') ? 'cluster' : 'status-page', values.url);
} finally {
  for (const end of ends.reverse()) await end();
}
process.exit();
