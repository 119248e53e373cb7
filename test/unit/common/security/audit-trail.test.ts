// What reaches the audit's topic, and what happens while the leader takes nothing.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { REFUSALS_PER_SECOND, USE_PERIOD_MS } from '../../../../src/common/security/audit.ts';
import { digestKeyOf, storedDetailOf } from '../../../../src/common/security/audit-reads.ts';
import { WAITING_CHARS_MAX } from '../../../../src/common/security/audit-trail.ts';
import { Audit, AuditTrail } from '../../../../src/common/security/index.ts';
import { Random, SEED } from '../../../support/random.ts';

const [CHANGES, USES, REFUSALS, STRANGERS] = [0, 1, 2, 3];

function auditing() {
  const state = {
    nowMs: 0,
    hasTopic: true,
    obstacle: null,
    printed: [],
    warnings: [],
    stored: [[], [], [], []],
  };
  const now = () => state.nowMs;
  const trail = new AuditTrail({
    id: 'logger-0',
    clock: { now, wall: now },
    hasTopic: () => state.hasTopic,
    warn: (fields) => state.warnings.push(fields),
    async append(partition, lines) {
      if (state.obstacle) throw new Error(state.obstacle);
      state.stored[partition].push(...lines.map((line) => JSON.parse(line)));
    },
  });
  const audit = new Audit({ info: (fields) => state.printed.push(fields) }, true, now, trail);
  const usual = { identity: { name: 'ada' }, address: '10.0.0.1', topics: ['pods.shop'], outcome: 'ok' };
  const record = (kind, action, more = {}) => audit.record({ ...usual, kind, action, ...more });
  const search = (action, query, more = {}) =>
    record('search', action, { asked: new URLSearchParams(query), detail: query, ...more });
  const pass = (ms = 0) => {
    state.nowMs += ms;
    return trail.flush();
  };
  return Object.assign(state, { trail, record, search, pass });
}

const PICKED = 'since=1h&q=panic AND namespace:="shop"';

test('the requests of one action on the page are one entry, and each is still printed', async () => {
  const { search, pass, stored, printed } = auditing();
  search('search', PICKED);
  search('searchCounts', PICKED);
  search('searchValues', 'since=1h&q=panic&field=namespace');
  search('searchValues', `${PICKED}&field=pod`);
  search('searchFields', PICKED);
  search('searchValues', `${PICKED}&field=status`);
  search('search', 'q=panic AND namespace:="shop"&cursor=next', { outcome: 'open' });
  await pass(USE_PERIOD_MS);
  assert.deepEqual(
    stored.flat().map(({ action, user }) => [action, user]),
    [['search', 'ada']],
  );
  assert.deepEqual(
    printed.map(({ storedIn }) => storedIn),
    Array(7).fill('__audit'),
  );
});

const OTHER_READS = {
  'another text': ['search', 'since=1h&q=password AND namespace:="shop"'],
  'another namespace': ['search', 'since=1h&q=panic AND namespace:="bank"'],
  'another period': ['search', `${PICKED}&until=2026-01-01`],
  'other topics': ['search', PICKED, { topics: ['pods.shop', 'pods.bank'] }],
  'another user': ['search', PICKED, { identity: { name: 'bob' } }],
  'another person behind the same account': [
    'search',
    PICKED,
    { identity: { name: 'ada', requester: 'bob' } },
  ],
  'another outcome': ['search', PICKED, { outcome: 'not-ready' }],
  'another address': ['search', PICKED, { address: '10.0.0.2' }],
  'the cursor of another query': ['search', 'q=password&cursor=next'],
  'a summary of more lines': ['searchValues', 'since=1h&q=panic&field=email'],
  'the sources of another text': ['searchValues', 'since=1h&q=password&field=pod'],
  'the lines around a match': ['searchContext', `${PICKED}&offset=7`],
  'a query of Loki': ['lokiQueryRange', `${PICKED}&query={app="web"}`],
};
for (const [what, [action, query, more]] of Object.entries(OTHER_READS))
  test(`a search does not hide ${what}`, async () => {
    const { search, pass, stored } = auditing();
    search('search', PICKED);
    search(action, query, more);
    await pass();
    assert.equal(stored[USES].length, 2);
  });

test('a count hides neither the rows nor the values of a field', async () => {
  const { search, pass, stored } = auditing();
  for (const action of ['searchCounts', 'searchValues', 'search']) search(action, PICKED);
  await pass();
  assert.equal(stored[USES].length, 3);
});

test('a page that stays open has an entry for each period, and so has a search that is repeated', async () => {
  const { search, pass, stored } = auditing();
  search('search', PICKED);
  for (let round = 0; round < 4; round += 1) {
    await pass(USE_PERIOD_MS / 2);
    for (const action of ['searchCounts', 'searchFields']) search(action, PICKED);
  }
  for (const action of ['search', 'search']) search(action, PICKED);
  await pass();
  assert.deepEqual(
    stored[USES].map(({ action }) => action),
    ['search', 'searchCounts', 'searchCounts', 'search'],
  );
});

test("an entry has a query's terms on the source, and digests of the rest", () => {
  const detailOf = (name, query) =>
    storedDetailOf(new URLSearchParams({ [name]: query }), Buffer.from('key'));
  // printf hunter2 | openssl dgst -sha256 -hmac key
  assert.equal(detailOf('q', 'namespace:shop level:error hunter2'), 'q=namespace:shop level:error #05d210d8');
  assert.equal(detailOf('q', '"hunter2" AND NOT pod:="web-0"'), 'q="#05d210d8" AND NOT pod:="web-0"');
  assert.equal(detailOf('query', '{app="web"} |= `hunter2`'), 'query={app="web"} |= `#05d210d8`');
  const random = new Random(SEED);
  const forms = [
    'S',
    'password:S',
    '"a S b"',
    '/S/',
    'my-app:S',
    'db://app:S@host',
    '{a="b"} |~ "S"',
    '(S OR x)',
  ];
  for (let round = 0; round < 500; round += 1) {
    const secret = random.bytes(random.whole(8, 40)).toString(random.pick(['hex', 'base64', 'base64url']));
    const detail = detailOf(
      random.pick(['q', 'query', 'match[]', 'share']),
      random.pick(forms).replace('S', secret),
    );
    for (let at = 0; at + 7 <= secret.length; at += 1)
      assert.ok(!detail.includes(secret.slice(at, at + 7)), `${detail} has a part of ${secret}`);
  }
});

test('digests are equal only for the same text and the same secret', () => {
  const digest = (secret, q = 'hunter2') => storedDetailOf(new URLSearchParams({ q }), digestKeyOf(secret));
  assert.equal(digest('one'), digest('one'));
  const others = [digest('one'), digest('one', 'hunter3'), digest('two'), digest(), digest()];
  assert.equal(new Set(others).size, others.length);
});

test('the output has the same fields as the topic, and no text of a query', async () => {
  const { search, record, pass, stored, printed } = auditing();
  const asked = new URLSearchParams('q=hunter2&share=hunter3');
  record('deletion', 'deleteRecords', { asked, detail: 'below=7' });
  search('searchStatistics', String(asked));
  for (const identity of [{ name: 'ada' }, null]) record('refusal', 'search', { asked, identity });
  await pass();
  assert.deepEqual(
    JSON.parse(JSON.stringify(printed.map(({ storedIn: _, ...fields }) => fields))),
    stored.flat().map(({ time: _, id: __, msg: ___, ...fields }) => fields),
  );
  assert.equal(printed[0].detail, 'below=7');
  assert.doesNotMatch(JSON.stringify(printed), /hunter/);
});

test('only what needs the role operate shares a partition with deletions, and each change is stored', async () => {
  const { record, pass, stored } = auditing();
  for (const action of ['deleteTopic', 'deleteTopic', 'DeleteRecords']) record('deletion', action);
  for (const action of ['transfer', 'setGroupOffset', 'OffsetDelete', 'DeleteGroups'])
    record('change', action);
  record('login', 'SaslAuthenticate');
  record('refusal', 'deleteTopic');
  for (const identity of [null, { name: null }]) record('refusal', 'deleteTopic', { identity });
  await pass();
  assert.deepEqual(
    stored.map((entries) => entries.map(({ action }) => action).join()),
    [
      'deleteTopic,deleteTopic,DeleteRecords,transfer',
      'setGroupOffset,OffsetDelete,DeleteGroups,SaslAuthenticate',
      'deleteTopic',
      'deleteTopic,deleteTopic',
    ],
  );
});

test("the deletion of one group over Kafka's protocol does not hide that of another", async () => {
  const { record, pass, stored } = auditing();
  for (const detail of ['mine', 'mine', 'theirs']) record('change', 'DeleteGroups', { topics: [], detail });
  await pass();
  assert.equal(stored[USES].map(({ detail }) => detail).join(), 'mine,theirs');
});

test("a stranger's refusals are small, and a flood of them is counted", async () => {
  const { record, pass, stored } = auditing();
  for (let count = 0; count < 2400; count += 1) {
    const chosen = { topics: [`topic-${count}`], asked: new URLSearchParams({ field: `field-${count}` }) };
    record('refusal', 'search', { identity: null, outcome: 'unauthorized', ...chosen });
  }
  await pass(USE_PERIOD_MS);
  const gap = stored[STRANGERS].pop();
  assert.deepEqual(
    [stored[STRANGERS].length, gap.leftOut],
    [REFUSALS_PER_SECOND, 2400 - REFUSALS_PER_SECOND],
  );
  assert.doesNotMatch(JSON.stringify(stored), /topic-|field-/);
});

test('without a leader, entries wait within a bound for each partition, and the rest is reported', async () => {
  const state = auditing();
  const { record, search, pass, stored, warnings, trail } = state;
  state.obstacle = 'no leader';
  const count = 3000;
  record('refusal', 'read', { outcome: 'forbidden' });
  await pass();
  for (let made = 0; made < count; made += 1) search('search', `q=word${made}`);
  record('deletion', 'deleteTopic');
  await pass();
  trail.reportUnsent();
  assert.deepEqual(warnings.at(-1), { event: 'audit-lost', lost: count + 2, reason: 'no leader' });
  state.obstacle = null;
  await pass();
  await pass();
  const gap = stored[USES].pop();
  assert.deepEqual([gap.kind, gap.leftOut + stored[USES].length], ['gap', count]);
  assert.equal(warnings.at(-2).lost, gap.leftOut);
  assert.ok(gap.leftOut > 0 && JSON.stringify(stored[USES]).length < 1.01 * WAITING_CHARS_MAX);
  assert.deepEqual([stored[CHANGES].length, stored[REFUSALS].length], [1, 1]);
});

test('without the topic, nothing waits, and the collector is not told to leave the line out', async () => {
  const state = auditing();
  state.hasTopic = false;
  state.record('deletion', 'deleteTopic');
  await state.pass();
  assert.deepEqual([state.stored.flat(), state.printed.map(({ storedIn }) => storedIn)], [[], [undefined]]);
});
