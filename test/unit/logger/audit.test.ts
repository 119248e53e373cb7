// The way of an audit entry from any logger into its partition of the leader's log.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pino } from 'pino';
import { recordsOf } from '../../../src/common/batch/index.ts';
import { auditOf } from '../../../src/logger/audit.ts';
import { keepTopics } from '../../../src/storage/operations/index.ts';
import { loneLogger } from '../../support/test-logger.ts';

const ANN = { name: 'ann' };
/** In the order of their partitions. */
const ENTRIES = [
  { kind: 'deletion', identity: ANN, action: 'deleteTopic' },
  { kind: 'search', identity: ANN, action: 'search' },
  { kind: 'refusal', identity: ANN, action: 'read' },
  { kind: 'refusal', identity: null, action: 'append' },
];

async function withAuditTopic(t) {
  const logger = await loneLogger(t);
  const declared = { name: '__audit', settings: { 'managed.by': 'logger' } };
  assert.deepEqual(
    await keepTopics(
      async () => [declared],
      logger.service,
      () => {},
    ),
    [],
  );
  return logger;
}

/** Records the entries at the leader or at a follower, and stops both. Gives the appended actions by partition, and the output. */
async function audited({ log }, at, { isFull = false, hasLeader = true } = {}) {
  const { partitions } = log.tables.atEnd.named('__audit');
  const stored = partitions.map(() => []);
  const printed = [];
  const appends = {
    async appendBatch({ bytes }, number) {
      if (isFull) throw new Error('the volume is full');
      const actions = stored[partitions.findIndex((one) => one.number === number)];
      for (const { value } of recordsOf([bytes])) actions.push(JSON.parse(value).action);
    },
  };
  const stack = new AsyncDisposableStack();
  const served = new Map();
  const start = (id, role) => {
    const config = { id, audit: true, shutdownTimeoutMs: 100_000 };
    const out = pino({}, { write: (line) => printed.push(JSON.parse(line)) });
    const calls = { serve: (_, serve) => served.set(id, serve), call: (to, _, call) => served.get(to)(call) };
    return auditOf(
      { config, out, opened: { log }, material: { peerTls: () => ({ key: 'the private key' }) } },
      { replicated: { role }, transport: { calls } },
      appends,
      stack,
    );
  };
  const audits = {
    leader: start('leader', { kind: 'leader' }),
    follower: start('follower', { kind: 'follower', leader: hasLeader ? { id: 'leader' } : null }),
  };
  for (const entry of ENTRIES) audits[at].record({ ...entry, address: '::1', topics: ['a'], outcome: 'ok' });
  await stack.disposeAsync();
  return { stored, printed };
}

for (const at of ['leader', 'follower'])
  test(`each kind of entry of a ${at} reaches its own partition before the logger stops`, async (t) => {
    const { stored } = await audited(await withAuditTopic(t), at);
    assert.deepEqual(stored, [['deleteTopic'], ['search'], ['read'], ['append']]);
  });

test('a follower reports the entries that no leader has stored', async (t) => {
  const logger = await withAuditTopic(t);
  for (const trouble of [{ isFull: true }, { hasLeader: false }]) {
    const { printed } = await audited(logger, 'follower', trouble);
    assert.equal(printed.find(({ event }) => event === 'audit-lost')?.lost, ENTRIES.length);
  }
});

test("a user's topic of that name gets no entry, and the collector keeps the lines", async (t) => {
  const logger = await loneLogger(t);
  await logger.service.topics.create('__audit');
  const { stored, printed } = await audited(logger, 'leader');
  assert.deepEqual(stored, [[]]);
  assert.equal(
    printed.filter(({ event, storedIn }) => event === 'audit' && !storedIn).length,
    ENTRIES.length,
  );
});
