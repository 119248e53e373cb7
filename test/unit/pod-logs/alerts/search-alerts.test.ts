// When the alerts of searches start and end, and how searches that fail are kept apart.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { ClientError } from '../../../../src/client/index.ts';
import { ROUNDS } from '../../../../src/pod-logs/alerts/ledger.ts';
import { Matches } from '../../../../src/pod-logs/alerts/matches.ts';
import { createSenderMetrics } from '../../../../src/pod-logs/alerts/metrics.ts';
import { SearchAlerts } from '../../../../src/pod-logs/alerts/search-alerts.ts';
import { Searches } from '../../../../src/pod-logs/alerts/searches.ts';
import { Selection } from '../../../../src/pod-logs/alerts/selection.ts';

const WORDING = { sender: 'me', topics: ['pods*'], omitsCause: false };
const searchOf = (name: string) => ({ name, query: 'declined', atLeast: 1, severity: 'warning' });
const SEARCH = searchOf('Declined');
const matchOf = (workload: string) => ({ names: { workload }, count: 1, firstMs: 0, lastMs: 1, query: '' });
const nameOf = ({ labels }) => labels.workload ?? `${labels.alertname} ${labels.search}`;
/** Of five minutes. */
const WINDOW_ROUNDS = 10;

function setUp(searches = [SEARCH]) {
  const alerts = new SearchAlerts(searches, WORDING);
  let nowMs = Date.now();
  /** Null is a failed search. Gives the alerts that are sent as firing. */
  function rounds(count: number, workloads: string[] | null, gap = null): string[] {
    for (let done = 0; done < count; done += 1) {
      nowMs += 30_000;
      if (workloads === null) alerts.hold(SEARCH, null, nowMs);
      else alerts.update(SEARCH, { matches: workloads.map(matchOf), gap }, null, nowMs);
    }
    return alerts.outgoing(nowMs).firing.map(nameOf);
  }
  return { alerts, rounds, outgoing: () => alerts.outgoing(nowMs) };
}

test('an alert fires for five minutes at least, and ends after two results without its lines', () => {
  const { rounds, outgoing } = setUp();
  rounds(1, ['late', 'cart']);
  assert.deepEqual(rounds(WINDOW_ROUNDS - 1, ['cart']), ['late', 'cart']);
  assert.deepEqual(rounds(1, []), ['cart']);
  assert.deepEqual(rounds(1, []), []);
  assert.deepEqual(outgoing().resolved.map(nameOf), ['late', 'cart']);
  rounds(1, ['cart']);
  assert.deepEqual(outgoing().resolved.map(nameOf), ['late']);
});

test('a failed or incomplete search ends nothing, and neither does the backlog after an outage', () => {
  const { rounds } = setUp();
  rounds(1, ['cart']);
  assert.deepEqual(rounds(100, ['web'], 'slow'), ['cart', 'web']);
  assert.deepEqual(rounds(100, null), ['cart', 'web']);
  assert.deepEqual(rounds(ROUNDS.recovery + ROUNDS.ending - 1, []), ['cart', 'web']);
  assert.deepEqual(rounds(1, []), []);
});

test('a new sender continues its own alerts, and ends those of a search that it no longer has', () => {
  const earlier = setUp();
  earlier.rounds(1, ['cart', 'over']);
  const { firing } = earlier.outgoing();
  const theirs = {
    ...firing[0],
    labels: { ...firing[0].labels, workload: 'theirs' },
    annotations: { sender: 'other' },
  };
  const { alerts, rounds, outgoing } = setUp();
  alerts.adopt([...firing, theirs]);
  assert.deepEqual(rounds(1, ['cart']), ['cart']);
  assert.deepEqual(rounds(1, null), ['cart', 'over']);
  rounds(WINDOW_ROUNDS, ['cart']);
  // A replica may respond late.
  alerts.adopt(firing);
  assert.deepEqual(rounds(1, null), ['cart']);
  assert.equal(outgoing().firing[0].startsAt, firing[0].startsAt);

  const without = setUp([]);
  without.alerts.adopt(firing);
  assert.deepEqual(without.outgoing().resolved.map(nameOf), ['cart', 'over']);
});

test('workloads that come and go give a bounded number of alerts', () => {
  const { rounds } = setUp();
  const counts = [0, 1, 2].map(
    (round) =>
      rounds(
        1,
        Array.from({ length: 100 }, (_, at) => `${round}-${at}`),
      ).length,
  );
  assert.deepEqual(counts, [100, 200, 201]);
});

/** `finds` has the function that stands for each search. */
function running(finds, requireReadable = async () => {}) {
  const all = Object.entries(finds).map(([name, find]) => ({
    search: searchOf(name),
    find,
    requireReadable,
  }));
  const alerts = new SearchAlerts(
    all.map(({ search }) => search),
    WORDING,
  );
  const searches = new Searches(all, alerts, { note() {} }, createSenderMetrics({ version: '0', node: '0' }));
  async function rounds(count: number): Promise<string[]> {
    for (let done = 0; done < count; done += 1) await Promise.race([Promise.all(searches.start()), turn()]);
    return alerts.outgoing(Date.now()).firing.map(nameOf);
  }
  return { searches, rounds };
}

test('costly searches get an alert, run one at a time, and delay no other', async (t) => {
  const slow = { matches: [], gap: 'slow' };
  let result = slow;
  const costly = t.mock.fn(() => result);
  const cheap = t.mock.fn(() => ({ matches: [], gap: null }));
  const names = ['A', 'B', 'C', 'D', 'E'];
  const { rounds } = running({ ...Object.fromEntries(names.map((name) => [name, costly])), Cheap: cheap });
  assert.deepEqual(await rounds(3), []);
  assert.deepEqual(
    await rounds(1),
    names.map((name) => `AlertSearchFailing ${name}`),
  );
  const hanging = Promise.withResolvers();
  result = hanging.promise;
  await rounds(5);
  assert.deepEqual([costly.mock.callCount(), cheap.mock.callCount()], [4 * names.length + 1, 9]);
  hanging.resolve(slow);
  await turn();
  assert.equal(costly.mock.callCount(), 5 * names.length);
});

test('an outage of the loggers is not blamed on a search', async () => {
  const find = () => Promise.reject(new ClientError('no-leader', 'no leader', { outcome: 'refused' }));
  const { searches, rounds } = running({ A: find });
  searches.loggersWork = false;
  assert.deepEqual(await rounds(10), []);
  searches.loggersWork = true;
  assert.deepEqual(await rounds(4), ['AlertSearchFailing A']);
});

test('a lost permission ends no alert', async (t) => {
  t.mock.timers.enable({ apis: ['Date'], now: Date.now() });
  let matches = [matchOf('cart')];
  const { searches, rounds } = running({ A: () => ({ matches, gap: null }) }, () =>
    Promise.reject(new Error('no topic')),
  );
  searches.loggersWork = false;
  await rounds(1);
  matches = [];
  t.mock.timers.tick(600_000);
  assert.deepEqual(await rounds(10), ['cart']);
});

test('a search with an unknown field is reported, and still fires and resolves', async (t) => {
  t.mock.timers.enable({ apis: ['Date'], now: Date.now() });
  const search = { ...SEARCH, query: 'levl:error OR declined' };
  const detail = 'No record has the field levl. Did you mean level?';
  let hints = [{ code: 'unknown-field', detail }];
  let groups = [{ by: [null, 'shop', 'cart'], count: 1, buckets: [{ time: 0, count: 1 }] }];
  const client = {
    async searchStats({ query, storedSince }) {
      if (storedSince !== undefined) return { complete: true, exact: true, groups: [], groupCount: 0 };
      if (query !== search.query) return { complete: true, exact: true, groups, groupCount: groups.length };
      if (hints === null) throw new Error('busy');
      return { hints };
    },
    async *search() {},
  };
  const selection = new Selection({ query: '', topics: ['pods*'] });
  const matches = new Matches(search, client, selection, new AbortController().signal);
  matches.requireReadable = async () => {};
  const alerts = new SearchAlerts([search], WORDING);
  const metrics = createSenderMetrics({ version: '0', node: '0' });
  let noted: string;
  const searches = new Searches([matches], alerts, { note: (_, text) => (noted = text) }, metrics);
  async function rounds(count: number) {
    for (let done = 0; done < count; done += 1) {
      t.mock.timers.tick(30_000);
      await Promise.all(searches.start());
    }
    const [{ value }] = (await metrics.searchUnknownFields.get()).values;
    return [alerts.outgoing(Date.now()).firing.map(nameOf), value, noted];
  }
  const doubt = `The search Declined runs, but may never match as intended. ${detail}`;
  assert.deepEqual(await rounds(1), [['cart'], 1, doubt]);
  [groups, hints] = [[], null];
  assert.deepEqual(await rounds(WINDOW_ROUNDS + 1), [[], 1, doubt]);
  hints = [];
  assert.deepEqual(await rounds(1), [[], 0, 'The search Declined works']);
});
