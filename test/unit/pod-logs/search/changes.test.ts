// What changed: causes, workloads, order, and that the index gives the answer of a scan.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { describe, it } from 'node:test';
import { Changes } from '../../../../src/pod-logs/search/aggregate/changes.ts';
import { entryOf } from '../../../../src/pod-logs/search/fields/parse.ts';
import { CAUSES, UNMASKED_CAUSES } from '../../../../src/pod-logs/search/filter/causes.ts';
import { PATTERNS } from '../../../../src/pod-logs/search/filter/patterns.ts';
import { codedOf, valueAt } from '../../../../src/pod-logs/search/summaries/coded.ts';
import { indexed } from '../../../support/search-block.ts';
import { loggerOf } from '../../../support/search-engine.ts';
import { ModelTopic, START_MS } from '../../../support/search-model.ts';

const json = JSON.stringify;
/** The period is the seconds from 0 to 30, and the earlier one those from -30. */
const OUTPUT = {
  kind: 'changes',
  limit: 50,
  stepMs: 1000,
  compared: { sinceMs: START_MS - 30_000, untilMs: START_MS, lengthRatio: 1 },
};
const nameOf = (n) => `u${String(n).replace(/./g, (digit) => 'ghijklmnop'[digit])}`;
const timeOf = (second) => START_MS + 1000 * second;

/** As a collector sends it. Each second has another pod. */
const collected = (workload, second, line, stream = 'stderr') =>
  json({
    time: new Date(timeOf(second)).toISOString(),
    severityNumber: 0,
    message: typeof line === 'string' ? line : json(line),
    attributes: { 'log.iostream': stream },
    resource: {
      attributes: {
        'k8s.namespace.name': 'shop',
        'k8s.deployment.name': workload,
        'k8s.pod.name': `${workload}-${second + 50}`,
      },
    },
  });
/** One line in each second. */
const during = (workload, from, to, lineOf) =>
  Array.from({ length: to - from }, (_, at) =>
    collected(workload, from + at, lineOf instanceof Function ? lineOf(at) : lineOf),
  );
const event = (workload, second, level, reason, text, more = {}) =>
  collected(workload, second, { level, reason, msg: `${reason}: ${text}`, ...more }, 'event');

/** Also checks that the index changes nothing, and that each query selects what was counted. */
async function changesIn(...lines) {
  const topic = new ModelTopic(1);
  topic.append([
    { partition: 0, laterMs: 1, codec: 'none', records: lines.flat().map((value) => ({ value })) },
  ]);
  using logger = loggerOf(topic, { sizes: { tailBytes: 1 } });
  const scanned = await logger.search({ query: '', output: OUTPUT });
  await logger.index();
  const found = await logger.search({ query: '', output: OUTPUT });
  assert.deepEqual([found.changes, found.events], [scanned.changes, scanned.events]);
  const countOf = async (query) =>
    (await logger.search({ query, output: { kind: 'rows', limit: 1000 } })).hits.length;
  for (const { query, count, before } of found.changes)
    assert.equal(await countOf(query), count + before, query);
  for (const { query, times } of found.events) assert.ok((await countOf(query)) >= times.length, query);
  const rows = found.changes.map(({ change, workloads, pattern, cause }) =>
    [change, workloads.map(({ workload }) => workload).sort(), pattern, cause].filter(Boolean).join(' | '),
  );
  return { ...found, rows };
}

const failed = (exception) =>
  `ERROR batch failed\nTraceback (most recent call last):\n  File "/app/a.py", line 3, in run\n${exception}`;
const reconciled = (error) => ({ level: 'error', msg: 'Reconciler error', error });

describe('what changed', () => {
  it('has a new cause under a known message, and a known error in other workloads', async () => {
    const { rows } = await changesIn(
      during('worker', -30, 30, failed('TimeoutError: after 5 s')),
      during('worker', 27, 30, failed("KeyError: 'tenant'")),
      during('operator', -30, 30, reconciled('the object has been modified')),
      during('operator', 28, 30, reconciled('secret "tls" not found')),
      during('cart', -30, 30, 'ERROR pool is empty'),
      collected('mailer', 5, 'ERROR pool is empty'),
      collected('search', 6, 'ERROR pool is empty'),
    );
    assert.deepEqual(rows, [
      "new | worker | ERROR batch failed | KeyError: 'tenant'",
      'new | operator | Reconciler error | secret "tls" not found',
      'new | mailer,search | ERROR pool is empty',
    ]);
  });

  it('has nothing for new ids, addresses, pods and names in a cause', async () => {
    const { rows } = await changesIn(
      during('operator', -30, 30, (n) =>
        reconciled(`pod cart-7d9f8b6c${n}-xkqpz: dial tcp 10.0.${n}.1:${40_000 + n}: timeout after ${n}ms`),
      ),
      during('operator', -30, 30, (n) => reconciled(`deployment "${nameOf(n)}" has been modified`)),
      during('cart', -30, 30, (n) => ({ msg: 'paid', err: [null, '', false, 0][Math.floor(n / 15)] })),
    );
    assert.deepEqual(rows, []);
  });

  it('has what stopped, also within the period, but not what is rare or comes in bursts', async () => {
    const { rows } = await changesIn(
      during('cart', -30, 0, 'INFO order paid'),
      during('mailer', -30, 15, 'INFO mail sent'),
      during('cart', -30, -25, 'INFO cache warmed'),
      [-25, -10, 5].flatMap((second) => Array(20).fill(collected('invoices', second, 'INFO invoice sent'))),
    );
    assert.deepEqual(rows, ['stopped | mailer | INFO mail sent', 'stopped | cart | INFO order paid']);
  });

  it('is ordered by severity, and no workload hides another', async () => {
    const { rows } = await changesIn(
      during('cart', 0, 30, 'INFO new feature'),
      during('cart', -30, 0, 'INFO old feature'),
      during('cart', 1, 30, 'ERROR no stock'),
      during('cart', 0, 30, 'ERROR no price'),
      [-1, ...Array(12).keys()].map((second) => collected('cart', second, 'WARN slow')),
      collected('mailer', 9, 'ERROR no sender'),
      collected('pricing', 9, 'panic: nil map'),
      collected('import', 9, 'cannot open the file'),
      event('import', 10, 'error', 'Error', 'Container app exited with code 3'),
    );
    assert.deepEqual(rows, [
      'new | pricing | panic: nil map',
      'new | cart | ERROR no stock',
      'new | mailer | ERROR no sender',
      'new | cart | ERROR no price',
      'new | import | cannot open the file',
      'rising | cart | WARN slow',
      'stopped | cart | INFO old feature',
      'new | cart | INFO new feature',
    ]);
  });

  it("lists the period's crashes and rollouts, and takes warnings of Kubernetes for changes", async () => {
    const scaled = (second, how) => event('cart', second, 'info', 'ScalingReplicaSet', `Scaled ${how}`);
    const exited = (second, code, more?) =>
      event('cart', second, 'error', 'Error', `Container app exited with code ${code}`, more);
    const { rows, events } = await changesIn(
      [exited(-3, 1), exited(9, 2, { error: 'no config' }), exited(4, 1), exited(4, 1)],
      [scaled(2, 'up replica set cart-5f6d from 0 to 1'), scaled(3, 'up replica set cart-5f6d from 1 to 2')],
      scaled(5, 'down replica set cart-77b from 1 to 0'),
      event('mailer', 7, 'warn', 'Failed', 'secret "smtp" not found'),
      collected('forger', -1, { level: 'error', reason: 'Error', stream: 'event', msg: 'exited' }),
      collected('forger', 1, { level: 'error', reason: 'Error', stream: 'event', msg: 'exited' }),
    );
    assert.deepEqual(rows, ['new | mailer | Failed: secret "smtp" not found']);
    assert.deepEqual(
      events.map(({ kind, workload, message, times }) => [kind, workload, message, times]),
      [
        ['crash', 'cart', 'Error: Container app exited with code 2: no config', [4, 9].map(timeOf)],
        ['rollout', 'cart', 'ScalingReplicaSet: Scaled up replica set cart-5f6d from 0 to 1', [timeOf(2)]],
      ],
    );
  });

  it('takes the service for a workload, whatever its name', async () => {
    const lineOf = (service) => json({ time: timeOf(1), level: 'error', service, msg: 'broke' });
    const { changes } = await changesIn(lineOf('a "b" 1{} c'), lineOf(undefined));
    assert.deepEqual(changes[0].workloads.map(json).sort(), [json({ workload: 'a "b" 1{} c' }), '{}']);
  });

  it('keeps twins apart that differ only in their namespace or their workload', async () => {
    const line = collected('cart', 1, 'ERROR broke');
    const { changes } = await changesIn(line, line.replace('shop', 'bank'), line.replace('cart', 'mail'));
    const places = changes[0].workloads.map(({ namespace, workload }) => `${namespace}/${workload}`);
    assert.deepEqual(places.sort(), ['bank/cart', 'shop/cart', 'shop/mail']);
  });

  it('keeps a single new error when memory is full, and calls nothing new that it may have forgotten', () => {
    const changes = new Changes(OUTPUT);
    const flood = Array.from({ length: 2000 }, (_, n) =>
      collected('cart', n < 1000 ? 1 : -1, `${nameOf(n % 1000)} `.repeat(2)),
    );
    for (const line of [collected('cart', 2, 'ERROR no stock'), ...flood.flatMap((one) => [one, one])]) {
      changes.take(entryOf(line, START_MS), { offsetAt: () => 0 }, 0, { partition: { index: 0 } });
      while (changes.sizeBytes > 100_000) changes.shrink();
    }
    const found = changes.result(true);
    assert.deepEqual([found.exact, found.changes.map(({ pattern }) => pattern)], [false, ['ERROR no stock']]);
    assert.deepEqual(changes.result(false).changes, []);
  });
});

describe('the cause of a line', () => {
  const stack = 'TypeError: x is null\n    at pay (/app/a.js:3:1)';
  const CASES = [
    [
      json({ level: 50, msg: 'failed', err: { type: 'TypeError', message: 'x is null', stack } }),
      'TypeError: x is null',
    ],
    [json({ level: 'error', message: 'failed', stack }), 'TypeError: x is null'],
    [json({ event: 'failed', exception: failed('S3Error: gone 7') }), 'S3Error: gone 7'],
    [json({ msg: 'failed', error: 'no stock\nsee the log' }), 'no stock'],
    ['level=error msg=failed err="dial 10.0.0.1: refused"', 'dial 10.0.0.1: refused'],
    ['E0131 12:00:00.000000 1 a.go:3] "Reconciler error" err="no secret"', 'no secret'],
    ['level=info msg=done err=<nil>', ''],
    [json({ msg: 'done', stack: 'prod', error: null }), ''],
  ];
  it('is its error field, or the exception of its trace', () => {
    for (const [line, cause] of CASES) assert.equal(UNMASKED_CAUSES.ofEntry(entryOf(line, 0)), cause, line);
  });

  it('is the same from the index, as its level is, also where that has masked values', async () => {
    const traces = readdirSync('test/fixtures/traces').flatMap((name) =>
      readFileSync(`test/fixtures/traces/${name}`, 'utf8').split('\n=====\n'),
    );
    const lines = [
      ...CASES.map(([line]) => line),
      ...traces,
      ...traces.map((msg) => json({ level: 30, msg })),
    ];
    const varied = [1, 2, 3].flatMap((n) => lines.map((line) => line.replaceAll(/\d+/g, (one) => one + n)));
    for (const budgetBytesMin of [0, 100_000, 1e7]) {
      using one = await indexed(
        [...lines, ...varied].map((line) => ({ value: Buffer.from(line) })),
        { budgetBytesMin },
      );
      const [causeAt, levels] = [CAUSES.ofBlock(one.block), codedOf(one.block, 'level')];
      for (const [row, entry] of one.entries.entries()) {
        assert.equal(causeAt(row) ?? CAUSES.ofEntry(entry), CAUSES.ofEntry(entry));
        assert.equal(valueAt(levels, row), entry.level);
      }
    }
  });
});

describe("real programs' crashes", () => {
  /** By file: the level of each record with a trace or a crash, and a part of its pattern or cause. */
  const EXPECTED = {
    c: 'error no such pixel|error Aborted|error Assertion|error Aborted|error double free|error Aborted|error Segmentation',
    dotnet: 'error FormatException|error FormatException',
    'go-crashes': 'fatal does not exist|fatal deadlock|error index out of range',
    'java-crashes': 'error OutOfMemoryError|warn NumberFormatException',
    'node-crashes': 'error ENOENT|error left-pad|error UnhandledPromiseRejection|warn socket hang up',
    php: 'fatal no template',
    'python-crashes':
      "error KeyError|error 'tenant' -> RuntimeError|error KeyError|error KeyError: 'tenant'|error KeyError|warn KeyError|error Segmentation|error SyntaxError",
    'python-retries':
      "error 'host' -> Exception: no database|warn no database|error no database|info KeyError",
    'python-loguru': "error KeyError: 'currency'|error RuntimeError: no price",
    ruby: 'error key not found',
    rust: 'error ParseIntError|error left == right|error ParseIntError|error overflowed|error stock is negative',
  };
  const recordsOf = (name) =>
    readFileSync(`test/fixtures/traces/${name}.txt`, 'utf8').trimEnd().split('\n=====\n');

  for (const [name, expected] of Object.entries(EXPECTED))
    it(`have their level and cause: ${name}`, () => {
      const entries = recordsOf(name)
        .map((record) => entryOf(collected('app', 0, record), START_MS))
        .filter(({ level, message }) => level !== 'info' || message.includes('Traceback'));
      const all = expected.split('|').map((one) => /(\w+) (.*)/.exec(one));
      assert.deepEqual(
        entries.map(({ level }) => level),
        all.map(([, level]) => level),
      );
      for (const [at, entry] of entries.entries())
        assert.ok(`${PATTERNS.ofEntry(entry)} ${CAUSES.ofEntry(entry)}`.includes(all[at][2]), entry.message);
    });

  it('are errors also if a shipper has joined them to a line, or a logger calls them info', () => {
    const [line, uncaught] = recordsOf('python-crashes');
    const panic = recordsOf('go-crashes').at(-2).slice('2026/12/29 16:40:43 '.length);
    const levels = [
      `${line}\n${uncaught}`,
      `working\n${uncaught}`,
      { level: 'INFO', msg: panic },
      `WARN slow\n${uncaught}`,
      'Aborted connection 7',
      'INFO thread started',
    ].map((one) => entryOf(collected('app', 0, one), START_MS).level);
    assert.deepEqual(levels, ['error', 'error', 'error', 'warn', null, 'info']);
  });
});
