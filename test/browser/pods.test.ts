// Walks through incidents on the lines that the real collector sent from a shop's pods, in a real Chromium.
import assert from 'node:assert/strict';
import { before, describe, it, type TestContext } from 'node:test';
import type { BrowserContextOptions, Page } from 'playwright-core';
import { collectedRequest } from '../support/ingest.ts';
import { PODS_SETTINGS, sendLines } from '../support/namespaces.ts';
import { POD_LOGS, podLogRequests, sendPodLogs } from '../support/pod-logs.ts';
import { EVENT, lineAt, podOf } from '../support/shop-pods.ts';
import { assertAccessible, download, has, overflowing, press, queryOf, search } from './browser.ts';
import { browserSuite } from './suite.ts';

const END_MS = Date.now();
/** The sidebar finds the names of fields in so many matches. */
const SAMPLE = 5000;

/** The recorded lines, read without the product's code. */
const LINES: { namespace: string; pod: string; text: string }[] = (await podLogRequests(END_MS))
  .flatMap((body) => JSON.parse(body).resourceLogs)
  .filter(({ resource }) => !resource.attributes.some(({ key }) => key === 'dlog.heartbeat'))
  .flatMap(({ resource, scopeLogs }) => {
    const named = (name: string) =>
      resource.attributes.find(({ key }) => key === `k8s.${name}.name`).value.stringValue;
    return scopeLogs
      .flatMap(({ logRecords }) => logRecords)
      .map(({ body }) => ({ namespace: named('namespace'), pod: named('pod'), text: body.stringValue }));
  });
const linesWith = (part: string) => LINES.filter(({ text }) => text.includes(part));
const number = ({ length }: readonly unknown[]): string => length.toLocaleString('en');

/** As the sidebar lists them. */
const countsOf = (lines: typeof LINES, name: 'namespace' | 'pod'): string[] =>
  [...Map.groupBy(lines, (line) => line[name])]
    .toSorted(
      ([oneName, one], [otherName, other]) => other.length - one.length || oneName.localeCompare(otherName),
    )
    .map(([value, all]) => `${value} ${number(all)}`);

describe('the Logs view on the lines of pods', () => {
  const suite = browserSuite();
  let api: string;
  before(async () => {
    const loggers = await suite.startLoggers(1);
    api = (await loggers.inSync()).api;
    await sendPodLogs(api, END_MS);
  });

  function open(t: TestContext, address: string, options: BrowserContextOptions = {}): Promise<Page> {
    const viewport = { width: 1280, height: 800 };
    return suite.open(t, `${api}/${address}`, { viewport, ...options }, '#levels b');
  }
  const listOf = (name: string) => `#sources details:has(summary bdi:text-is("${name}")) .value`;
  const pick = (page: Page, name: string, value: string) =>
    page.locator(listOf(name), { hasText: value }).first().click();
  const matches = (page: Page, lines: readonly unknown[]) =>
    has(page, '#levels b', [`${number(lines)} matches`]);

  it('opens on the pods, but keeps the meaning of links to the default topic', async (t) => {
    const page = await open(t, '');
    await matches(page, LINES);
    assert.equal(new URL(page.url()).search, '?topic=pods');
    await page.goto(`${api}/?since=all`);
    await page.locator('#log-empty').waitFor();
  });

  it('picks a namespace, a workload and a pod, with counts over more lines than its sample', async (t) => {
    assert.ok(LINES.length > SAMPLE);
    const page = await open(t, '?topic=pods');
    await has(page, listOf('namespace'), countsOf(LINES, 'namespace'));
    await page.locator('#line-fields summary[title="template"]').click();
    const mails = ['receipt', 'shipped'].map((name) => `${name} ${number(linesWith(`template=${name}`))}`);
    await has(page, '#line-fields [open] .value', mails);

    await pick(page, 'namespace', 'shop');
    await matches(
      page,
      LINES.filter(({ namespace }) => namespace === 'shop'),
    );
    await pick(page, 'workload', 'checkout');
    const checkout = LINES.filter(({ pod }) => pod.startsWith('checkout-'));
    await has(page, listOf('pod'), countsOf(checkout, 'pod'));
    await pick(page, 'pod', checkout[0].pod);
    await matches(
      page,
      checkout.filter(({ pod }) => pod === checkout[0].pod),
    );
    await has(page, listOf('namespace'), countsOf(LINES, 'namespace'));
    await assertAccessible(page);

    // The operator's lines name the shop's pods, but it runs in another namespace.
    await pick(page, 'namespace', 'ops');
    await matches(page, linesWith('"controller":"pod"'));
    assert.equal(await queryOf(page).inputValue(), 'namespace:="ops"');
    assert.match((await page.locator('#log .text').last().textContent()) ?? '', / namespace=shop pod=/);
    await pick(page, 'namespace', 'ops');
    await matches(page, LINES);
  });

  it('fits 18 short lines on a screen, each with its pod and without its envelope', async (t) => {
    const page = await open(t, '?topic=pods&q=level:info "Loaded cart"');
    const { y, height } = (await page.locator('#log .row').nth(17).boundingBox())!;
    assert.ok(y + height <= 800, `the 18th row ends at ${y + height} px`);
    const [, level, pod, text] = await page.locator('#log .line').first().locator('td').allTextContents();
    assert.equal(level, 'info');
    assert.match(pod, /^cart…\w{5}$/);
    assert.match(text, /^\[cart\] Loaded cart user=\d+ items=\d total=[\d.]+EUR$/);
  });

  it('shows an error with its cause, and the frames and the envelope on demand', async (t) => {
    const page = await open(t, '?topic=pods&q=level:error "Could not place"');
    const row = page.locator('#log .row').first();
    const lines = (await row.locator('.message').textContent())?.split('\n') ?? [];
    assert.equal(lines.length, 3);
    assert.match(lines[2], /^Caused by: java\.io\.IOException.*\+\d+ lines$/);
    await row.click();
    assert.equal(
      await row.locator('.written').textContent(),
      linesWith(/order=\d+ /.exec(lines[0])![0]).find(({ text }) => text.includes('Caused by'))?.text,
    );
    const uid = row.getByText('resource.attributes.k8s.pod.uid');
    assert.equal(await uid.isVisible(), false);
    await row.getByText('Labels and envelope').click();
    await uid.waitFor();
    await assertAccessible(page);
    await row.getByRole('button', { name: 'Hide workload: checkout' }).click();
    await page.locator('#log-no-match').waitFor();
  });

  it('puts the error that came with a rollout first among the patterns', async (t) => {
    const page = await open(
      t,
      `?topic=pods&q=level:error&show=patterns&since=${END_MS - POD_LOGS.rollout.since * 1000}&until=${END_MS}`,
    );
    const errors = linesWith("KeyError: 'currency'");
    await has(page, '#patterns-changed td.number', [`${number(errors)}new`]);
    await page.locator('#patterns-others').getByText('card declined').first().waitFor();
    await assertAccessible(page);
    const [first] = (await download(page, 'NDJSON')).split('\n');
    assert.partialDeepStrictEqual(JSON.parse(first), {
      count: errors.length,
      before: 0,
      change: 'new',
      level: 'error',
    });
    await page
      .locator('#patterns-changed')
      .getByRole('button', { name: /^Keep .*Could not price/ })
      .click();
    await matches(page, errors);
    await page.locator('#log .message').getByText("KeyError: 'currency'").first().waitFor();
  });

  it('goes from slow requests to the warning that began with them', async (t) => {
    const { since, until, requests, poolWarnings } = POD_LOGS.slowMinute;
    const page = await open(
      t,
      `?topic=pods&q=request_time:>1s&since=${END_MS - since * 1000}&until=${END_MS - until * 1000}`,
    );
    await has(page, listOf('workload'), [`ingress-nginx ${requests}`]);
    await queryOf(page).fill('');
    // The recent queries are offered on top of the tabs.
    await queryOf(page).blur();
    await press(page, 'Patterns');
    const warning = page.locator('#patterns-changed tr', { hasText: 'connection pool exhausted' });
    assert.equal(await warning.locator('.number').textContent(), `${poolWarnings}new`);
    assert.equal(await warning.locator('.pod').textContent(), 'payments-0');
  });

  it('hides a flood, and finds the one line within it, dark and narrow', async (t) => {
    const page = await open(t, '?topic=pods&q=level:warn', {
      colorScheme: 'dark',
      viewport: { width: 390, height: 800 },
    });
    await press(page, 'Filters');
    await pick(page, 'workload', 'mailer');
    await press(page, 'Patterns');
    await has(page, '#patterns-others td.number', [number(linesWith('delivery failed')), '1']);
    await assertAccessible(page);
    assert.deepEqual(await overflowing(page), []);
    await page
      .locator('#patterns-others')
      .getByRole('button', { name: /^Hide delivery failed/ })
      .click();
    await has(page, '#patterns-others .pattern', ['certificate of the relay has expired']);
    await page.locator('#patterns-others .example').click();
    await has(page, '#context .hit .message', ['certificate of the relay has expired']);
  });

  it('says why a mistaken query finds nothing, and tries the corrected one', async (t) => {
    const page = await open(t, '?topic=pods');
    await search(page, 'staus:500');
    await page.locator('#log-hints').getByText('staus').waitFor();
    await assertAccessible(page);
    await press(page, 'Try status:500');
    await matches(page, linesWith('HTTP/1.1" 500 '));
    await has(page, '#log-hints p', []);
  });

  it('downloads the lines as the pods wrote them, the oldest first', async (t) => {
    const page = await open(t, '?topic=pods&q=KeyError');
    const written = linesWith('KeyError').map(({ text }) => `${text}\n`);
    assert.equal(await download(page, 'text'), written.toSorted().join(''));
    const [row] = (await download(page, 'NDJSON')).split('\n');
    assert.equal(JSON.parse(JSON.parse(row).value).resource.attributes['k8s.namespace.name'], 'shop');
  });

  it('keeps markup in the names of pods, in patterns and in hints as text', async (t) => {
    const hostile = '<img src=x onerror=alert(one)> "a\\b" OR *';
    const kubernetes = { namespace_name: hostile, pod_name: hostile, container_name: 'app' };
    const body = [hostile, 'other'].map((log) => JSON.stringify({ log, kubernetes })).join('\n');
    await fetch(`${api}/api/v1/topics/hostile`, { method: 'PUT' });
    await fetch(`${api}/api/v1/topics/hostile/lines`, { method: 'POST', body });
    const page = await open(t, '?topic=hostile&show=patterns');
    await pick(page, 'pod', hostile);
    await has(page, '#sources [aria-pressed="true"]', [`${hostile} 2`]);
    await page
      .locator('#patterns-changed')
      .getByRole('button', { name: /^Keep <img/ })
      .click();
    await has(page, '#log .line td:not(.time)', [hostile, hostile]);
    await search(page, 'pod:>1s');
    await page.locator('#log-hints').getByText('<img src').first().waitFor();
    assert.equal(await page.locator('img').count(), 0);
  });

  it("shows a crash after its container's last lines, with repeated Events folded", async (t) => {
    const pod = podOf('shop', 'importer-0', 'main');
    const body = collectedRequest([
      lineAt(3, pod, '{"msg":"exited"}', EVENT),
      ...Array.from({ length: 40 }, (_, at) => lineAt(4 + at, pod, '{"msg":"BackOff"}', EVENT)),
      lineAt(1, pod, 'copy 10%\r\u001b[2Kcopy 100%'),
      lineAt(2, pod, 'out of cheese'),
    ]);
    await fetch(`${api}/api/v1/topics/crashes`, { method: 'PUT' });
    const headers = { 'content-type': 'application/json', 'dlog-topic': 'crashes' };
    await fetch(`${api}/v1/logs`, { method: 'POST', headers, body });
    const page = await open(t, '?topic=crashes&since=all&q=exited#topic=crashes&offset=0&context');
    await has(page, '#context .message', ['copy 100%', 'out of cheese', 'exited', 'BackOff']);
    await has(page, '#context .hit mark', ['exited']);
    assert.match(await page.locator('#context .row').last().innerText(), /\(40 times\)/);
  });

  // Last, since it changes the topics.
  it('opens on all namespaces once each has a topic, follows new ones, and shows their usage', async (t) => {
    const body = JSON.stringify({ settings: { ...PODS_SETTINGS, 'budget.bytes': -1 } });
    await fetch(`${api}/api/v1/topics/pods`, {
      method: 'PATCH',
      headers: { 'content-type': 'application/json' },
      body,
    });
    await sendLines(api, 'small', ['one line']);
    const page = await open(t, '');
    await has(page, '#log-topic-names', ['All pods']);
    await matches(page, [...LINES, 'one line']);
    await has(page, '#log-state', ['Live']);
    await sendLines(api, 'large', ['a namespace that is new', 'and has more lines']);
    await page.locator('#log .row', { hasText: 'a namespace that is new' }).waitFor();
    await page.getByRole('link', { name: 'Topics', exact: true }).click();
    await has(page, '#topics-rows tr:nth-last-child(-n + 2) th', ['pods.large', 'pods.small']);
    assert.match(await page.locator('#topics-rows tr').last().innerText(), /\d+ B\s+0\/s\s+[\d.]+ (s|min)/);
  });
});
