// Three incidents with dlog, on the lines that the real collector sent.
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { stripVTControlCharacters } from 'node:util';
import { LogClient } from '../../../src/client/index.ts';
import { send, startApi } from '../../support/api.ts';
import { runInProcess } from '../../support/cli-in-process.ts';
import { POD_LOGS, sendPodLogs } from '../../support/pod-logs.ts';
import { TestLogger } from '../../support/test-logger.ts';

const END_MS = Date.UTC(2026, 0, 31, 12);
const secondsAgo = (seconds) => String(END_MS - 1000 * seconds);

describe("dlog on pods' logs", () => {
  const ends = [];
  let url: string;
  before(async () => {
    const logger = await TestLogger.open();
    logger.nowMs = END_MS;
    ({ url } = await startApi(
      { after: (end) => ends.push(end) },
      { logger, limits: { bodyBytes: 2 ** 23, recordBytes: 2 ** 20 } },
    ));
    await sendPodLogs(url, END_MS);
    await send(`${url}/api/v1/lines`, { method: 'POST', body: 'restarted deploy/mailer' });
  });
  after(() => Promise.all(ends.map((end) => end())));

  async function dlog(args, options?) {
    const ran = runInProcess([...args, '--url', url], options);
    assert.equal(await ran.done, null);
    return { ...ran, text: stripVTControlCharacters(ran.output) };
  }
  const onScreen = (...args) => dlog(args, { isScreen: true });
  const countOf = async (...args) => Number((await dlog(['search', '--count', ...args])).output);

  it('-n and a workload select the lines of their pods, and none that only mention them', async () => {
    const { byNamespace, byWorkload, errors, rollout } = POD_LOGS;
    assert.equal(await countOf('-n', 'shop'), byNamespace.shop);
    assert.equal(await countOf('deploy/checkout'), byWorkload.checkout);
    assert.equal(await countOf('-n', 'shop', 'deployment.apps/checkout', 'level:error'), errors.checkout);
    assert.equal(await countOf('sts/payments', 'level:error OR level:fatal'), errors.payments);
    assert.equal(await countOf('ds/ingress-nginx'), byWorkload['ingress-nginx']);
    assert.equal(await countOf('cronjob/invoices'), byWorkload.invoices);
    assert.equal(await countOf(`pod/${rollout.pod}`, 'KeyError'), rollout.errors);
    assert.deepEqual([await countOf('deploy/payments'), await countOf('-n', 'ops', 'deploy/cart')], [0, 0]);
  });

  it("job/NAME finds a CronJob's run", async () => {
    const { source } = JSON.parse((await dlog(['search', 'cronjob/invoices', '-n', '1'])).output);
    const lines = await countOf(`job/${source.pod.replace(/-\w+$/, '')}`);
    assert.equal(lines, await countOf(`pod/${source.pod}`));
    assert.ok(lines > 0 && lines < POD_LOGS.byWorkload.invoices);
  });

  it('without -n, a workload still finds the lines that contain the word', async () => {
    assert.equal(await countOf('deploy/mailer'), POD_LOGS.byWorkload.mailer + 1);
    assert.equal(await countOf('deploy/mailer', '-n', 'shop'), POD_LOGS.byWorkload.mailer);
    assert.equal(await countOf('deploy/mailer', 'OR', 'KeyError'), 1);
    assert.equal(await countOf('deploy/cart', 'failed', 'OR', 'restarted'), 1);
  });

  it('a terminal gets the pod, its container and the line with its trace', async () => {
    const { text } = await onScreen('search', 'deploy/cart', 'level:error', 'KeyError', '-n', '1');
    const [first, ...trace] = text.trimEnd().split('\n');
    assert.match(
      first,
      new RegExp(`^\\S+ \\S+ {2}ERROR {2}shop/${POD_LOGS.rollout.pod} server {2}.*Could not price`),
    );
    assert.equal(trace[0], '    │ Traceback (most recent call last):');
    assert.match(trace.at(-1), /^ {4}│ KeyError/);
  });

  it('--plain gives the lines without their envelopes, and a pipe gets both', async () => {
    const newest = ['search', 'sts/payments', '-n', '1'];
    const row = JSON.parse((await dlog(newest)).output);
    assert.equal((await dlog([...newest, '--plain'])).output, `${JSON.parse(row.value).message}\n`);
    assert.equal(row.line, JSON.parse(row.value).message);
    assert.partialDeepStrictEqual(row.source, { namespace: 'payments', workload_kind: 'StatefulSet' });
  });

  it('a pasted message is found within a workload', async () => {
    const { output } = await dlog(['search', 'deploy/cart', 'Traceback (most recent call last):', '-c']);
    assert.equal(Number(output), POD_LOGS.rollout.errors);
  });

  it('a part of a word gets the query that finds it', async () => {
    for (const command of ['search', 'logs']) {
      const { output, notes } = await dlog([command, '-n', 'shop', 'deploy/checkout', 'OException']);
      assert.equal(output, '');
      assert.match(notes.join('\n'), /Only whole words match.*\n +try '\*OException\*'/, command);
    }
  });

  it('a mistaken query gets a hint, with a query to try', async () => {
    for (const command of ['search', 'stats', 'fields', 'patterns']) {
      const { notes } = await dlog([command, '-n', 'ingress', 'staus:500']);
      assert.match(
        notes.join('\n'),
        /nothing matches in the namespace ingress .*\nhint: .*\n +try 'status:500'$/,
      );
    }
    assert.match((await onScreen('search', 'KeyError')).notes.at(-1), /write --topic pods$/);
  });

  it('patterns --changed shows the error of a rollout', async () => {
    const period = ['--since', secondsAgo(POD_LOGS.rollout.since)];
    const { text } = await dlog(['patterns', 'deploy/cart', '--changed', ...period]);
    assert.match(
      text,
      new RegExp(`^new +0 +${POD_LOGS.rollout.errors} +ERROR .*Could not price the cart`, 'm'),
    );
    assert.match(text, /ERROR +shop\/cart .*\n +KeyError: /);
    const { patterns, changed } = JSON.parse(
      (await dlog(['patterns', 'deploy/cart', '--changed', '--json', ...period])).output,
    );
    assert.ok(
      [patterns, changed.changes].every((list) =>
        list.some(({ count }) => count === POD_LOGS.rollout.errors),
      ),
    );
    const all = await dlog(['patterns', 'deploy/cart', ...period]);
    assert.ok(all.text.split('\n').length > text.split('\n').length);
  });

  it('the slow requests of a minute are found by their duration', async () => {
    assert.equal(await countOf('-n', 'ingress', 'request_time:>1s'), POD_LOGS.slowMinute.requests);
  });

  it('patterns from a sample say so, and are no failure', async (t) => {
    const found = JSON.parse((await dlog(['patterns', 'deploy/mailer', '--json'])).output);
    t.mock.method(LogClient.prototype, 'searchPatterns', async () => ({
      ...found,
      sampled: true,
      exact: false,
    }));
    const { notes } = await dlog(['patterns', 'deploy/mailer']);
    assert.match(String(notes), /estimates from a sample/);
  });

  it('--sort bytes finds the workload and the message that write the most', async () => {
    const printed = async (...args) => (await dlog(args)).output;
    const flood = ['-n', 'shop', 'deploy/mailer'];
    const [pattern, second] = JSON.parse(
      await printed('patterns', ...flood, '--sort', 'bytes', '--json'),
    ).patterns;
    const lines = await printed('search', ...flood, second.query, '--plain', '--all');
    // The line ends do not count.
    assert.equal(second.bytes, Buffer.byteLength(lines) - second.count);

    const stats = await onScreen('stats', '-A', '--by', 'workload', '--sort', 'bytes');
    const patterns = await onScreen('patterns', ...flood, '--sort', 'bytes');
    assert.match(stats.text, /^workload +COUNT +BYTES +BYTES PER .*\n\S+ +[\d,]+ +[\d.]+kB /);
    assert.match(
      patterns.text,
      new RegExp(`^COUNT +BYTES .*\\n[\\d,]+ +${Math.round(pattern.bytes / 1000)}kB +WARN`),
    );
    for (const { notes } of [stats, patterns]) assert.match(String(notes), /as written, before compression/);
    assert.doesNotMatch(String((await dlog(['stats', '-A'])).notes), /compression/);
    await assert.rejects(dlog(['patterns', '--changed', '--sort', 'bytes']), /cannot be used with/);
  });

  it('-A searches the pod logs, whether the namespaces share a topic or not', async (t) => {
    const { mock } = t.mock.method(LogClient.prototype, 'searchStats', () =>
      Promise.reject(new Error('asked')),
    );
    const shared = ['main', 'pods'].map((name) => ({ name, settings: {} }));
    const lists = [shared, [...shared, { name: 'pods.shop', settings: { 'budget.topic': 'pods' } }]];
    t.mock.method(LogClient.prototype, 'topics', async () => lists[mock.callCount()]);
    for (const _ of lists) await runInProcess(['stats', '-A', '--url', url]).done;
    assert.deepEqual(
      mock.calls.map(({ arguments: [{ topics }] }) => topics),
      [['main', 'pods'], ['pods*']],
    );
  });

  it('bytes from a sample are marked as estimates', async (t) => {
    const args = ['patterns', 'deploy/mailer', '--sort', 'bytes'];
    const found = JSON.parse((await dlog([...args, '--json'])).output);
    t.mock.method(LogClient.prototype, 'searchPatterns', async () => ({
      ...found,
      sampled: true,
      exact: false,
    }));
    assert.match(String((await dlog(args)).notes), /counts and bytes are estimates/);
  });

  it('a flood is one pattern, and hiding it leaves its cause', async () => {
    const warnings = ['-n', 'shop', 'deploy/mailer', 'level:warn'];
    const [flood] = JSON.parse((await dlog(['patterns', ...warnings, '--json'])).output).patterns;
    assert.equal(flood.count, POD_LOGS.flood.retries);
    const { output } = await dlog(['search', ...warnings, 'NOT', flood.query, '--plain']);
    assert.match(output, new RegExp(`^.*${POD_LOGS.flood.cause}.*\\n$`));
  });
});
