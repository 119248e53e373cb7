// A pattern changes and deletes only what it generated, and shortens no age that a user chose.
import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { agreedTopics } from '../../../../src/logger/declared-topics.ts';
import { UNUSED_MS } from '../../../../src/storage/operations/routing.ts';
import { patternLogger } from '../../../support/patterns.ts';

const days = (count: number) => String(count * 86_400_000);
const pattern = (settings = {}) => ({
  name: 'pods.*',
  settings: { 'budget.bytes': '1Gi', 'otlp.format': 'line', 'retention.ms': '30d', ...settings },
});
/** As the chart declares them. */
const CHART = [
  pattern({ 'managed.by': 'pattern' }),
  { name: 'pods', settings: { 'retention.ms': null, 'retention.bytes': null } },
];
const SHARING = { 'budget.topic': 'pods', 'otlp.format': 'line' };
const GENERATED = { ...SHARING, 'managed.by': 'pattern', 'retention.ms': days(30) };

test("users' topics keep their settings and stay, whatever their names and settings", async () => {
  const { topics, declare, keep, given, names, route } = await patternLogger([]);
  const own = {
    'pods.audit': { 'retention.ms': '-1' },
    'pods.plain': {},
    'pods.declared': { 'retention.ms': '-1' },
    'pods.sharing': { 'budget.topic': 'pods' },
    'pods-archive': {},
  };
  for (const [name, settings] of Object.entries(own)) await topics.create(name, { settings });
  await declare([...CHART, 'pods.declared', 'pods-new']);
  await topics.create('pods.alike', { settings: SHARING });
  await topics.create('pods.later', { settings: { 'otlp.format': 'json' } });
  await topics.configure('pods.later', SHARING);
  await topics.create('pods.stepwise', { settings: { 'otlp.format': 'line' } });
  await topics.configure('pods.stepwise', { 'budget.topic': 'pods' });
  // Its type of timestamps already shows that no pattern has created it.
  await topics.create('pods.timed');
  await topics.configure('pods.timed', SHARING);
  const before = names();
  await route('shop');
  assert.deepEqual([await keep(), await keep(UNUSED_MS)], [[], []]);
  assert.deepEqual(names(), before);
  for (const [name, settings] of Object.entries({ ...own, 'pods-new': {}, 'pods.timed': SHARING }))
    assert.deepEqual(given(name), settings);
  for (const name of ['pods.alike', 'pods.later', 'pods.stepwise'])
    assert.deepEqual(given(name), { ...SHARING, 'managed.by': 'user' });
});

test("a key's records go to the parent while a user's topic has its name, until the user hands it over", async () => {
  const { topics, keep, given, route, warnings } = await patternLogger(CHART);
  const [, routed] = await Promise.all([topics.create('pods.audit'), route('audit')]);
  assert.deepEqual([routed.name, (await route('audit')).name], ['pods', 'pods']);
  assert.equal(warnings.length, 1);
  assert.match(warnings[0], /pods.audit was created by a user.*managed.by=pattern/);
  await topics.configure('pods.audit', { 'managed.by': 'pattern' });
  await keep();
  assert.deepEqual([(await route('audit')).name, given('pods.audit')], ['pods.audit', GENERATED]);
});

test('a parent without a pattern routes to the topics that users create', async () => {
  const { route } = await patternLogger(['pods', 'pods.shop']);
  assert.deepEqual([(await route('shop')).name, (await route('other')).name], ['pods.shop', 'pods']);
});

test('a client that chooses what a generated topic keeps takes it from the pattern, and it still gets its records', async () => {
  const { topics, keep, given, route, names } = await patternLogger(CHART);
  for (const key of ['set', 'replaced', 'searched']) await route(key);
  await keep();
  const year = { 'retention.ms': days(365) };
  await topics.configure('pods.set', year);
  await topics.configure('pods.replaced', year, { replace: true });
  await topics.configure('pods.searched', { 'search.timezone': 'UTC' });
  await keep();
  await keep(UNUSED_MS);
  assert.deepEqual(names(), ['pods', 'pods.set', 'pods.replaced']);
  for (const key of ['set', 'replaced'])
    assert.deepEqual(given((await route(key)).name), { ...SHARING, ...year, 'managed.by': 'user' });
});

test("a pattern does not overwrite a client's change that is not committed yet", async () => {
  const { logger, topics, keep, given, route } = await patternLogger(CHART);
  await route('shop');
  logger.commits = false;
  const changed = topics.configure('pods.shop', { 'retention.ms': '-1' });
  await new Promise(setImmediate);
  logger.commits = true;
  await Promise.all([changed, keep().then(() => topics.create('commits'))]);
  assert.equal(given('pods.shop')['retention.ms'], '-1');
});

test('the topics of 0.5.0 follow a pattern that changes with the upgrade; those in doubt are kept', async () => {
  const { declare, given, createAsBefore } = await patternLogger([]);
  const month = { ...SHARING, 'retention.ms': days(30) };
  await createAsBefore('pods', { 'budget.bytes': '-1' });
  for (const key of ['a', 'b', 'c', 'd']) await createAsBefore(`pods.${key}`, month);
  await createAsBefore('pods.new', SHARING);
  await createAsBefore('pods.named', { ...SHARING, 'retention.ms': days(90) });
  await createAsBefore('pods.year', { ...SHARING, 'retention.ms': days(365) });
  await createAsBefore('pods.wide', month, 2);
  await createAsBefore('pods.keyed', { ...month, 'cleanup.policy': 'compact' });
  await declare([
    pattern({ 'retention.ms': '7d' }),
    { name: 'pods.named', settings: { 'retention.ms': '90d' } },
  ]);
  const stateOf = (key: string) => ['managed.by', 'retention.ms'].map((name) => given(`pods.${key}`)[name]);
  assert.deepEqual(['a', 'new', 'named', 'year', 'wide', 'keyed'].map(stateOf), [
    ['pattern', days(7)],
    ['pattern', days(7)],
    ['pattern', days(90)],
    ['user', days(365)],
    ['user', days(30)],
    [undefined, days(30)],
  ]);
});

test("users' topics do not decide which age the pattern of 0.5.0 gave", async () => {
  const { declare, given, createAsBefore } = await patternLogger([]);
  const year = { 'retention.ms': days(365) };
  await createAsBefore('pods', { 'budget.bytes': '-1' });
  for (const key of ['a', 'b']) await createAsBefore(`pods.${key}`, { ...SHARING, 'retention.ms': days(30) });
  await createAsBefore('pods.year', { ...SHARING, ...year });
  for (const key of ['x', 'y', 'z']) await createAsBefore(`pods.${key}`, year);
  await declare([pattern({ 'retention.ms': '7d' })]);
  assert.deepEqual(
    ['a', 'year', 'x'].map((key) => given(`pods.${key}`)['retention.ms']),
    [days(7), days(365), days(365)],
  );
});

for (const [what, parent, ageMs] of [
  ['its parent had no budget', {}, days(90)],
  ['it keeps everything', { 'budget.bytes': '-1' }, '-1'],
] as const)
  test(`a single topic that looks generated is a user's if ${what}`, async () => {
    const { declare, keep, given, createAsBefore } = await patternLogger([]);
    await createAsBefore('pods', parent);
    await createAsBefore('pods.audit', { ...SHARING, 'retention.ms': ageMs });
    await declare(CHART);
    await keep();
    assert.deepEqual(given('pods.audit'), { ...SHARING, 'retention.ms': ageMs, 'managed.by': 'user' });
  });

test('a declaration by name can keep a new topic from the pattern', async () => {
  const settings = { 'managed.by': 'user' };
  const { given, route } = await patternLogger([...CHART, { name: 'pods.audit', settings }]);
  assert.deepEqual([given('pods.audit'), (await route('audit')).name], [settings, 'pods']);
});

test('a name below a pattern waits with it for a majority', async (t) => {
  const directory = await mkdtemp(`${tmpdir()}/patterns-`);
  t.after(() => rm(directory, { recursive: true }));
  await writeFile(`${directory}/topics`, JSON.stringify([pattern()]));
  const sources = { topics: ['pods.shop', 'pods-archive'], topicsFile: `${directory}/topics` };
  assert.deepEqual((await agreedTopics(sources, () => false)).agreed, [{ name: 'pods-archive' }]);
});

const withoutAge = { name: 'pods.*', settings: { 'budget.bytes': -1 } };
for (const [what, earlierMs, declared, expected] of [
  ['replaces a shorter default', days(365), CHART, [days(365), days(365)]],
  ['may be no limit', '-1', CHART, ['-1', '-1']],
  ['does not shorten the default', days(1), CHART, [days(1), days(30)]],
  [
    "replaces the log's age",
    days(365),
    [pattern({ 'retention.ms': null }), CHART[1]],
    [days(365), days(365)],
  ],
  ['holds for a pattern without an age', days(365), [withoutAge], [days(365), days(365)]],
  ['gives way to an age that is declared for all', days(365), [pattern()], [days(30), days(30)]],
])
  test(`the age that a user gave the parent before the pattern ${what}`, async () => {
    const { topics, declare, keep, given, route } = await patternLogger(['pods']);
    await topics.configure('pods', { 'retention.ms': earlierMs });
    await declare(declared);
    await route('shop');
    await keep();
    assert.deepEqual([given('pods')['retention.ms'], given('pods.shop')['retention.ms']], expected);
  });

test('an age that was only declared for the pattern goes with its declaration', async () => {
  const { declare, given, route } = await patternLogger([pattern({ 'retention.ms': '90d' })]);
  await route('shop');
  await declare(CHART);
  assert.deepEqual([given('pods')['retention.ms'], given('pods.shop')], [undefined, GENERATED]);
});

test("an age that was declared for the parent alone does not replace the log's when its declaration goes", async () => {
  const main = { name: 'pods', settings: { 'retention.ms': '1d' } };
  const ageless = pattern({ 'retention.ms': null });
  const { declare, given, route } = await patternLogger([main]);
  await declare([ageless, main]);
  await route('shop');
  await declare([ageless, CHART[1]]);
  assert.equal(given('pods.shop')['retention.ms'], undefined);
});

const gibibytes = (count: number) => String(count * 2 ** 30);
for (const [what, earlierBytes, expected] of [
  ['replaces a smaller default budget', gibibytes(6), gibibytes(6)],
  ['may be no limit', '-2', '-1'],
  ['does not lower the default budget', '1000', gibibytes(1)],
])
  test(`the size that a user gave the parent before the pattern ${what}, until a budget is declared`, async () => {
    const { topics, declare, keep, given } = await patternLogger(['pods']);
    await topics.configure('pods', { 'retention.bytes': earlierBytes });
    assert.deepEqual([await declare(CHART), await keep()], [[], []]);
    assert.deepEqual(
      [given('pods')['budget.bytes'], given('pods')['retention.bytes']],
      [expected, undefined],
    );
    await declare([pattern({ 'budget.bytes': '2Gi' })]);
    assert.equal(given('pods')['budget.bytes'], gibibytes(2));
  });

test('only the parent gets the topics to which a budget yields, and only while they are declared', async () => {
  const { declare, keep, given, route } = await patternLogger([pattern({ 'budget.yields.to': 'a,b' })]);
  await route('shop');
  assert.deepEqual(await keep(), []);
  assert.deepEqual(
    [given('pods')['budget.yields.to'], given('pods.shop')['budget.yields.to']],
    ['a,b', undefined],
  );
  assert.match(`${await declare([pattern({ 'budget.yields.to': 'a,,b' })])}`, /expected topic names/);
  await declare([pattern({})]);
  assert.equal(given('pods')['budget.yields.to'], undefined);
});
