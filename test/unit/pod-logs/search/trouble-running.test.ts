// Pods that run: which repeated failures are trouble, what causes them, and which row comes first.
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Scans } from '../../../../src/pod-logs/search/trouble/scans.ts';
import type { PodStory } from '../../../support/pod-story.ts';
import { access, ageOf, app, HOUR, loggerWith, rowOf, rowsOf, troubleOf } from '../../../support/trouble.ts';

const lines =
  (...texts: (string | object)[]) =>
  (ago: number, story: PodStory) =>
    story.writes(ago, ...texts);
const chatty = (from: number) => app().every(1, from, 0, 'INFO served');
const TRACE =
  'Traceback (most recent call last):\n  File "job.py", line 3, in run\n    rate = rates[name]\nKeyError: \'CHF\'';
const NAMES = ['anna', 'boris', 'chloe', 'dmitri', 'elif', 'farid', 'greta'];

describe('a failure that repeats', () => {
  const BROKEN: Record<string, [PodStory, problem: RegExp, cause: RegExp, since: number]> = {
    'ends each job of a worker': [
      app().every(30, 900, 0, lines(TRACE, ...Array(12).fill('INFO step'))),
      /^30 errors/,
      /CHF/,
      900,
    ],
    'is an exception in 4% of the lines': [
      chatty(600).every(24, 600, 0, lines(TRACE)),
      /^25 errors, 4%/,
      /CHF/,
      600,
    ],
    'is a warning of a chatty caller whose peer is down': [
      chatty(400).every(
        30,
        400,
        0,
        lines({ level: 'warn', msg: 'no offers', error: 'dial offers:80: connection refused' }),
      ),
      /^14 failures, 3%/,
      /offers:80/,
      400,
    ],
    'is new, and names another user each time': [
      chatty(900).every(20, 300, 0, (ago, story) =>
        story.writes(ago, `ERROR ${NAMES[ago % 7]} has no basket row`),
      ),
      /^15 errors/,
      /no basket row/,
      300,
    ],
    'comes every five minutes, and is all that the program writes': [
      app().every(300, 2 * HOUR, 0, 'WARN cannot renew the licence'),
      /^24 failures/,
      /licence/,
      2 * HOUR,
    ],
    'began half a minute ago, and has not paused': [
      app().every(1, 25, 0, 'WARN call failed'),
      /^25 failures/,
      /call/,
      25,
    ],
    'has followed a wordy start': [
      app()
        .writes(600, ...Array(500).fill('INFO loading'))
        .every(30, 599, 0, 'ERROR sync failed'),
      /^20 errors/,
      /sync/,
      599,
    ],
    'takes over from a usual one with the same message': [
      app()
        .every(
          20,
          1800,
          660,
          lines({ level: 'error', msg: 'sync', error: 'conflict' }, ...Array(3).fill('INFO done')),
        )
        .every(5, 600, 0, lines({ level: 'error', msg: 'sync', error: 'forbidden' })),
      /^\d+ errors/,
      /forbidden/,
      600,
    ],
    'has no message': [
      app().every(10, 300, 0, lines({ level: 'error', what: 'disk full' })),
      /^30 errors/,
      /disk full/,
      300,
    ],
    'is worded differently each time': [
      app().every(10, 300, 0, (ago, story) => story.writes(ago, `ERROR ${NAMES[ago % 7]}`)),
      /^30 errors/,
      /ERROR/,
      300,
    ],
    'is a status in http.resp.status': [
      app().every(10, 300, 0, lines({ msg: 'done', 'http.resp.status': 500 })),
      /^30× 5xx/,
      /:500/,
      300,
    ],
  };
  for (const [name, [story, problem, cause, since]] of Object.entries(BROKEN))
    it(`is trouble if it ${name}`, async () => {
      const row = await rowOf(story);
      assert.match(row.problem, problem);
      assert.match(row.cause, cause);
      assert.deepEqual([ageOf(row.since), row.ended], [since, undefined]);
    });

  const HEALTHY: Record<string, PodStory> = {
    'announces the end of an API': app().every(
      60,
      HOUR,
      0,
      'WARN Basket v1 is deprecated, and unavailable from v3 on',
    ),
    'came in bursts, the last ten minutes ago': app().every(800, 2300, 600, (ago, story) =>
      story.every(5, ago, ago - 90, 'ERROR the check failed'),
    ),
    'stopped three minutes ago, with all other lines': app().every(10, 1800, 180, 'ERROR the check failed'),
    'was all that a controller wrote until an hour ago': app().every(
      15,
      6600,
      4200,
      'ERROR cannot read the lease',
    ),
    'lasted for a shorter time than it has been absent': chatty(300).every(1, 75, 50, 'ERROR call failed'),
    'is an exception in barely more than 2% of a few hundred lines': chatty(600).every(
      44,
      600,
      0,
      lines(TRACE),
    ),
    'has always been a small part of the work': chatty(600).every(20, 600, 0, 'ERROR payment failed'),
    "is a probe's connection": app().every(10, 900, 0, 'http: TLS handshake error from 10.0.0.1:4000: EOF'),
  };
  for (const [name, story] of Object.entries(HEALTHY))
    it(`is no trouble now if it ${name}`, async () => {
      assert.deepEqual(
        (await rowsOf(story)).filter(({ ended }) => ended === undefined),
        [],
      );
    });
});

describe('a short outage', () => {
  const server = (name: string, from: number, to: number, failed = access(503)) =>
    app(name)
      .every(5, from + 120, from, access(200))
      .every(2, from, to, failed);
  const recovered = (name, from, to, failed?) => server(name, from, to, failed).every(20, to, 0, access(200));

  it('is listed as ended if it was steady, unlike a burst and the probes of a slow start', async () => {
    const rows = await rowsOf([
      recovered('recent', 270, 90),
      recovered('older', 1500, 1320),
      server('abandoned', 270, 90),
      recovered('blip', 130, 90),
      recovered('burst', 100, 90).every(0.2, 100, 90, access(503)),
      recovered('partly', 270, 90).every(4, 270, 90, access(200)),
      recovered('starting', 270, 90, access(503).replace('/cart', '/readyz')),
    ]);
    assert.deepEqual(
      rows.map((row) => [row.workload, row.count, ageOf(row.since), ageOf(row.ended)]).sort(),
      [
        ['abandoned', 90, 270, 83],
        ['blip', 20, 130, 83],
        ['older', 90, 1500, 1313],
        ['partly', 90, 270, 83],
        ['recent', 90, 270, 83],
      ],
    );
  });

  it('of probes alone is listed after five minutes, and at once if other requests failed first', async () => {
    const probe = access(503).replace('/cart', '/readyz');
    const rows = await rowsOf([
      server('starting', 200, 0, probe),
      server('stuck', 330, 0, probe),
      server('removed', 200, 160).every(2, 160, 0, probe),
    ]);
    assert.deepEqual(rows.map(({ workload }) => workload).sort(), ['removed', 'stuck']);
  });

  for (const path of ['/readyz', '/cart'])
    it(`of ${path} does not hide an earlier, long one`, async () => {
      const story = server('restarted', 1500, 1100)
        .every(10, 1100, 270, access(200))
        .every(2, 270, 90, access(503).replace('/cart', path))
        .every(20, 90, 0, access(200));
      const row = await rowOf(story);
      assert.deepEqual([row.kind, row.count, ageOf(row.since)], ['requests', 200, 1500]);
    });
});

describe('a status in JSON within a message', () => {
  it('makes no request', async () => {
    const story = app().every(30, 600, 0, 'info: a webhook answered, will retry {"status":503}');
    assert.deepEqual(await rowsOf(story.every(2, 600, 0, 'info: job done')), []);
  });

  it('hides no outage, nor its cause', async () => {
    const refusal = 'error: the provider rejected the key {"status":401}';
    const story = app()
      .every(10, 600, 0, lines(access(500), refusal))
      .every(1, 600, 0, 'info: polled the queue {"status":200}');
    const { problem, cause } = await rowOf(story);
    assert.deepEqual([problem, cause], ['60× 5xx, 100% of requests', refusal]);
  });
});

describe('a service behind an ingress', () => {
  const proxied = (name: string, status: number) =>
    `${access(status)} "-" "curl/8" 80 0.001 [shop-${name}-80] [] 10.1.0.7:80 0 0.001 ${status} 4f2a`;
  const ingress = () =>
    app('ingress')
      .every(1, 600, 0, proxied('web', 200))
      .every(50, 600, 0, lines(proxied('flaky', 502), proxied('flaky', 200)));

  it('is named if it fails all of its requests, with 3% of the traffic', async () => {
    const row = await rowOf(ingress().every(30, 600, 0, proxied('cart', 503)));
    assert.deepEqual(
      [row.problem, ageOf(row.since), row.ended],
      ['20× 5xx, 100% of requests to shop-cart-80', 600, undefined],
    );
    assert.match(row.query, /upstream:="shop-cart-80"/);
  });

  it('keeps the row beside errors that came with it, but not beside later ones', async () => {
    const withErrorsSince = (ago: number) =>
      rowOf(
        ingress().every(30, 600, 0, proxied('cart', 503)).every(2, ago, 0, 'ERROR no space left on device'),
      );
    assert.match((await withErrorsSince(600)).problem, /to shop-cart-80$/);
    assert.equal((await withErrorsSince(200)).cause, 'ERROR no space left on device');
  });

  it('is not if it fails only some, or is hardly asked', async () => {
    const story = ingress()
      .every(5, 1500, 600, proxied('web', 200))
      .every(120, 1500, 0, proxied('retired', 503));
    assert.deepEqual(await rowsOf(story), []);
  });
});

describe('the cause of 5xx', () => {
  const failing = () => app().every(20, 2400, 600, access(200)).every(10, 600, 0, access(503));
  const OLD = 'ERROR cannot send the metrics';
  const CAUSES: Record<string, [PodStory, RegExp]> = {
    'no error that was as frequent before': [failing().every(15, 2400, 0, OLD), /GET \/cart.* 503/],
    'the new error beside a more frequent old one': [
      failing().every(8, 2400, 0, OLD).every(30, 600, 0, 'ERROR pool is empty'),
      /^ERROR pool is empty$/,
    ],
    'no rare error of which nothing earlier is known': [
      app().every(10, 600, 0, access(503)).every(50, 600, 0, OLD),
      / 503 /,
    ],
    'no crash that the pod has got past': [
      failing().writes(620, 'ERROR no gateway yet').exits(620, 1),
      / 503 /,
    ],
    'the reason in a line with the status': [
      app().every(
        10,
        300,
        0,
        lines(...['dial: connection refused', 'served'].map((msg) => ({ msg, status: 502 }))),
      ),
      /^dial: connection refused \(status=502\)$/,
    ],
  };
  for (const [name, [story, cause]] of Object.entries(CAUSES))
    it(`is ${name}`, async () => {
      const row = await rowOf(story);
      assert.equal(row.kind, 'requests');
      assert.match(row.cause, cause);
    });
});

describe('the rows', () => {
  it('of one urgency begin with the workload that the errors of others name', async () => {
    const rows = await rowsOf([
      app('cart').crashLoops(600, 0, 'ERROR the server "store-rw" has no free connection for /api/cart'),
      app('report', { namespace: 'office' }).crashLoops(
        600,
        0,
        'ERROR store.shop.svc:5432 has no free connection',
      ),
      ...['api', 'server', 'store'].map((name) => app(name).every(10, 300, 0, 'ERROR no free connection')),
    ]);
    assert.deepEqual(
      rows.map(({ workload }) => workload),
      ['report', 'cart', 'store', 'api', 'server'],
    );
  });

  it('have their causes though an earlier workload takes all the time that it gets', async (t) => {
    using logger = loggerWith([
      app('slow').every(10, 300, 0, 'ERROR why'),
      app('quick').every(10, 300, 0, 'WARN call failed'),
    ]);
    const { newest } = Scans.prototype;
    let nowMs = performance.now();
    t.mock.method(performance, 'now', () => nowMs);
    t.mock.method(Scans.prototype, 'newest', function (limit, wanted) {
      if (wanted.workload.name === 'slow') nowMs = this.deadlineMs;
      return newest.call(this, limit, wanted);
    });
    const { trouble, complete } = await troubleOf(logger);
    assert.deepEqual([trouble.map(({ cause }) => cause), complete], [['WARN call failed', undefined], false]);
  });
});
