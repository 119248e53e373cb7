// The list of the fields of all matches comes from the columns. These tests compare it with that of a logger without an index.

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { after, test } from 'node:test';
import fc from 'fast-check';
import { PARSER_REVISION, stampOf } from '../../../src/search/blocks/revision.ts';
import { Records } from '../../../src/search/records/records.ts';
import { compactOf } from '../../support/logql-model.ts';
import { Random, SEED } from '../../support/random.ts';
import { damage, loggerOf } from '../../support/search-engine.ts';
import { inputOf, ModelTopic, record, START_MS } from '../../support/search-model.ts';

const random = new Random(SEED);
const USERS = Array.from({ length: 3000 }, () => `u${random.hex()}`);
const output = { kind: 'fields', limit: 1000, values: 5, sample: Number.POSITIVE_INFINITY };
let nowMs = START_MS;

/** A pod's line with ids, and now and then with something that the columns lack. */
function podRecord(more = {}) {
  const rare = random.weighted<object>([
    [200, {}],
    [4, { user: random.zipf(USERS) }],
    [2, { tags: Array.from({ length: random.pick([2, 3, 12]) }, () => random.pick(['a', 'b', 'c'])) }],
    [2, { sql: 'select '.repeat(random.pick([50, 1500])) + random.pick(['a', 'b']) }],
    [1, Object.fromEntries(Array.from({ length: 30 }, () => [`key${random.below(200)}`, random.below(3)]))],
  ]);
  const [level, status] = [random.pick(['info', 'info', 'info', 'warn']), random.pick([200, 404, '5ms'])];
  const line = JSON.stringify({ level, msg: 'served', status, id: random.uuid(), ...rare, ...more });
  const resource = { attributes: { 'k8s.namespace.name': 'shop', 'k8s.pod.name': `web-${random.below(3)}` } };
  nowMs += 1;
  return compactOf({ value: JSON.stringify({ resource }), line, ns: BigInt(nowMs) * 1_000_000n });
}

function append(topic, count, recordOf = () => podRecord()) {
  for (let left = count; left > 0; left -= 100)
    topic.partition(0).append({ records: Array.from({ length: 100 }, recordOf), codec: 'none' }, nowMs);
}

const [mixed, shop] = [new ModelTopic(1, 'mixed'), new ModelTopic(1, 'shop')];
const logger = loggerOf([mixed, shop], { sizes: { tailBytes: 1, partBytes: 20_000, columns: 100 } });
const plain = loggerOf([mixed, shop]);
after(() => {
  for (const one of [logger, plain]) one[Symbol.dispose]();
});
const others = fc.sample(record, { seed: SEED, numRuns: 600 });
append(mixed, others.length, () => inputOf(others.pop()));
append(shop, 300, () => podRecord({ msg: 'no route to 10.0.0.7' }));
append(shop, 300, () => podRecord({ msg: `order ${random.hex()} was paid` }));
await logger.index();
append(shop, 13_000);
await logger.index();
append(shop, 200);

/** Only the values of these ids may differ, and they must not be called exact. */
async function compare(request = {}, ids = ['id', 'time']) {
  const [found, expected] = [
    await logger.search({ query: '', output, ...request }),
    await plain.search({ query: '', output: { ...output, sample: 1e9 }, ...request }),
  ];
  const comparable = ({ fields, matches, exact }) => ({
    matches,
    exact,
    fields: fields.map((field) => (ids.includes(field.name) ? { ...field, distinct: 0, values: [] } : field)),
  });
  assert.deepEqual(comparable(found), comparable(expected));
  return found;
}

test('the fields of all matches are those of a plain scan, and most lines are not read', async ({ mock }) => {
  const { fields, matches } = await compare();
  assert.deepEqual(fields.find(({ name }) => name === 'message').values[1], {
    value: 'no route to 10.0.0.7',
    count: 300,
  });
  const read = mock.method(Records.prototype, 'lazyEntryAt');
  await logger.search({ query: '', output });
  assert.ok(read.mock.callCount() < matches / 2, `${read.mock.callCount()} lines were read`);
});

test('a query and a period count only their matches', async () => {
  await compare({ query: 'NOT tags:c', sinceMs: START_MS + 150, untilMs: nowMs - 500 });
});

test('up to 10,000 matches give exact ids', async () => {
  const { fields } = await compare({ query: 'level:warn' }, []);
  assert.ok(fields.every(({ exact }) => exact));
});

test('an outdated and a damaged block are read instead', async () => {
  const [file] = logger.files();
  const bytes = readFileSync(file);
  const stampAt = bytes.indexOf(stampOf(PARSER_REVISION));
  writeFileSync(file, bytes.fill(0, stampAt, stampAt + 8));
  damage(logger.files().slice(-1), 'flip', 400);
  logger.restart();
  await compare();
});

test('an id with a frequent value is counted in full, and so is a field that is partly an envelope', async () => {
  const topic = new ModelTopic(1, 'orders');
  using own = loggerOf(topic, { sizes: { tailBytes: 1, partBytes: 20_000 } });
  const header = { key: 'zone', value: Buffer.from('a') };
  append(topic, 100, () => ({ value: '{"zone":"b"}' }));
  append(topic, 11_000, () => ({
    value: JSON.stringify({ user: random.chance(0.5) ? 'u4711' : random.uuid() }),
    headers: [header],
  }));
  const requests = [
    { query: '', output },
    { query: 'user:*', output },
  ];
  const fieldsOf = async (request) => (await own.search(request)).fields;
  const expected = await Array.fromAsync(requests, fieldsOf);
  await own.index();
  assert.deepEqual(await Array.fromAsync(requests, fieldsOf), expected);
});

test('a field that is like an id in the newest matches keeps the frequent value of older ones', async () => {
  const topic = new ModelTopic(1, 'logins');
  using own = loggerOf(topic, { sizes: { tailBytes: 1, partBytes: 20_000 } });
  const login = (user) => ({ value: JSON.stringify({ msg: 'login', user }) });
  append(topic, 2000, () => login('u4711abc'));
  append(topic, 23_000, () => login(random.uuid()));
  const topOf = async () => {
    const { fields, matches } = await own.search({ query: '', output });
    const { count, exact, values } = fields.find(({ name }) => name === 'user');
    assert.deepEqual([matches, count, exact, values[0].value], [25_000, 25_000, false, 'u4711abc']);
    return values[0].count;
  };
  // Without an index, it takes three watched values to notice the change.
  assert.ok((await topOf()) >= 2000 - 3 * 61);
  await own.index();
  assert.equal(await topOf(), 2000);
});
