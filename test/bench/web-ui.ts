// Measures how long a first visit of the web UI takes, with the demo's pod logs and an empty browser cache.
import { startBrowser } from '../browser/browser.ts';
import { sendPodLogs } from '../support/pod-logs.ts';
import { median, round } from './numbers.ts';
import { Rig } from './rig.ts';
import { measured, type Usage } from './usage.ts';

const WARM_VISITS = 3;
const VISITS = 9;

export interface WebUiResult {
  readonly work: 'web-ui';
  readonly rowsMs: number;
  readonly chartMs: number;
  readonly usage: Usage;
}

/** Runs in the page: notes when each element first exists, since the start of the navigation. */
const WATCH = `window.shown = Promise.all(['#log .row', '#levels b'].map((selector) => new Promise((done) =>
  new MutationObserver(() => document.querySelector(selector) && done(performance.now())).observe(document, { childList: true, subtree: true }))))`;

export async function webUi(): Promise<WebUiResult> {
  await using rig = await Rig.start({ members: 1 });
  await using ends = new AsyncDisposableStack();
  const { api } = await rig.leader();
  await sendPodLogs(api);
  const browser = await startBrowser({ after: (end) => ends.defer(end) });
  async function visit(): Promise<number[]> {
    await using context = await browser.newContext({ viewport: { width: 1366, height: 768 } });
    const page = await context.newPage();
    await page.addInitScript(WATCH);
    await page.goto(api);
    const times: number[] = await page.evaluate('shown');
    // The next visit must not wait for the counts of this one.
    await page.locator('#line-fields summary').first().waitFor();
    return times;
  }
  const visits: number[][] = [];
  for (let done = 0; done < WARM_VISITS; done += 1) await visit();
  const { usage } = await measured(rig.pids, async () => {
    while (visits.length < VISITS) visits.push(await visit());
  });
  const [rowsMs, chartMs] = [0, 1].map((at) => round(median(visits.map((times) => times[at])), 0));
  return { work: 'web-ui', rowsMs, chartMs, usage };
}
