// When alerts start and end. test/monitoring/trouble-alerts.test.ts sends them to a real Alertmanager.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ALERTING_KINDS } from '../../../../src/common/contract/trouble.ts';
import { workloadAlertOf } from '../../../../src/pod-logs/alerts/alert.ts';
import { Ledger, ROUNDS } from '../../../../src/pod-logs/alerts/ledger.ts';

const NOW_MS = Date.parse('2027-01-03T12:50:00Z');
const POLICY = { sender: 'me', topics: ['pods*'], omitsCause: false, kinds: ALERTING_KINDS, limit: 10 };
const OLD = { since: NOW_MS - 600_000 };

const row = (workload: string, kind = 'crash', more = {}) => ({
  ...{ namespace: 'shop', workload, kind, problem: '4× exited with code 1', count: 4 },
  urgency: kind === 'crash' || kind === 'kubernetes' ? 'critical' : 'warning',
  ...{ since: NOW_MS - 30_000, cause: 'no rates', query: `workload:=${workload}`, ...more },
});
const listOf = (rows, more = {}) => ({
  rows,
  suspects: [],
  isCut: false,
  isWhole: true,
  description: '',
  ...more,
});
const nameOf = ({ labels }) =>
  [labels.cluster, labels.workload ?? labels.alertname, labels.kind].filter(Boolean).join(' ');

/** `changes` has what an Alertmanager would notify: + for an alert that starts, and - for one that ends. */
function setUp(policy = {}) {
  const ledger = new Ledger({ ...POLICY, ...policy });
  const active = new Set();
  function changes(): string[] {
    const { firing, resolved } = ledger.outgoing(NOW_MS);
    const started = firing.map(nameOf).filter((name) => !active.has(name) && active.add(name));
    const ended = resolved.map(nameOf).filter((name) => active.delete(name));
    return [...started.map((name) => `+${name}`), ...ended.map((name) => `-${name}`)];
  }
  /** Null is a failed search. */
  const rounds = (count: number, rows, more = {}): string[] =>
    Array.from({ length: count }, () => {
      if (rows === null) ledger.hold('no-leader', NOW_MS);
      else ledger.update(listOf(rows, more), NOW_MS);
      return changes();
    }).flat();
  return { ledger, rounds, changes };
}

test('an alert ends after two complete lists without its row, and can start again', () => {
  const { rounds } = setUp();
  assert.deepEqual(rounds(3, [row('cart')]), ['+cart crash']);
  assert.deepEqual([...rounds(1, []), ...rounds(1, [row('cart')]), ...rounds(1, [])], []);
  assert.deepEqual(rounds(1, []), ['-cart crash']);
  assert.deepEqual(rounds(3, [row('cart')]), ['+cart crash']);
});

test('failed searches and incomplete lists keep an alert alive', () => {
  const { ledger, rounds } = setUp();
  rounds(1, [row('cart')]);
  for (const rows of [[], null]) {
    rounds(1, [row('cart')]);
    rounds(1, []);
    assert.deepEqual(rounds(ROUNDS.incomplete - 1, rows, { isWhole: false }), []);
    assert.deepEqual(ledger.outgoing(NOW_MS).firing.map(nameOf), ['cart crash']);
  }
  assert.deepEqual(rounds(1000, null), ['+TroubleListCut']);
  assert.deepEqual(ledger.outgoing(NOW_MS).firing.map(nameOf), ['cart crash', 'TroubleListCut']);
});

test('after an outage, the backlog of the collectors ends no alert and starts none for a silence', () => {
  const { rounds } = setUp();
  rounds(1, [row('cart')]);
  rounds(20, null);
  const rows = [row('quiet', 'silence', OLD), row('new', 'crash', OLD)];
  assert.deepEqual(rounds(ROUNDS.recovery, rows), ['+new crash']);
  assert.deepEqual(rounds(1, rows), ['+quiet silence', '-cart crash', '-TroubleListCut']);
});

test('alerts start and end although every other search fails', () => {
  const { rounds } = setUp();
  rounds(1, [row('cart')]);
  const changes = [1, 2].flatMap(() => [...rounds(1, null), ...rounds(1, [row('old', 'silence', OLD)])]);
  assert.deepEqual(changes, ['+old silence', '-cart crash']);
});

test('an old problem needs two lists, since the lines that end it may be late too', () => {
  for (const kind of ['crash', 'silence']) {
    const { rounds } = setUp();
    const [first, over, real] = ['first', 'over', 'real'].map((name) => row(name, kind, OLD));
    assert.deepEqual(rounds(1, [first]), [`+first ${kind}`]);
    assert.deepEqual(rounds(1, [first, over, real]), []);
    assert.deepEqual(rounds(1, [first, real]), [`+real ${kind}`]);
  }
});

test("after an outage, a backlog's problem waits for one round, even if that round fails", () => {
  for (const [next, expected] of [
    [[], []],
    [[row('cart', 'crash', OLD)], ['+cart crash']],
    [null, ['+cart crash']],
  ]) {
    const { rounds } = setUp();
    rounds(3, null);
    assert.deepEqual(rounds(1, [row('cart', 'crash', OLD)]), []);
    assert.deepEqual(rounds(1, next), expected);
  }
});

test('only a silence waits for a second list while the loggers do not keep up', () => {
  for (const kind of ALERTING_KINDS)
    for (const [before, isWhole] of [
      [null, false],
      [[], false],
    ]) {
      const { rounds } = setUp();
      rounds(3, before);
      const expected = kind === 'silence' ? [] : [`+cart ${kind}`];
      assert.deepEqual(rounds(1, [row('cart', kind, OLD)], { isWhole }), expected);
    }
});

test('another kind of the same severity changes only the annotations', () => {
  const { ledger, rounds } = setUp();
  rounds(1, [row('cart'), row('web', 'requests')]);
  const later = [row('cart', 'kubernetes', { cause: 'no image' }), row('web', 'errors')];
  assert.deepEqual(rounds(100, later), []);
  assert.equal(ledger.outgoing(NOW_MS).firing[0].annotations.cause, 'no image');
});

test('a crash of a workload with a warning gets its own alert, and the warning goes on', () => {
  const { rounds } = setUp();
  assert.deepEqual(rounds(1, [row('cart', 'errors')]), ['+cart errors']);
  assert.deepEqual(rounds(100, [row('cart')]), ['+cart crash']);
  assert.deepEqual(rounds(ROUNDS.fading, [row('cart', 'errors')]), ['-cart crash']);
  assert.deepEqual(rounds(ROUNDS.ending, []), ['-cart errors']);
});

test('a lesser problem between two crashes changes nothing, and replaces the crash if it lasts', () => {
  const { rounds } = setUp();
  rounds(1, [row('cart')]);
  assert.deepEqual([...rounds(ROUNDS.fading - 1, [row('cart', 'errors')]), ...rounds(1, [row('cart')])], []);
  assert.deepEqual(rounds(ROUNDS.fading, [row('cart', 'errors')]), ['+cart errors', '-cart crash']);
});

test('other kinds start no alert, and keep none alive for good', () => {
  const { rounds } = setUp({ kinds: ['crash'] });
  assert.deepEqual(rounds(1, [row('cart'), row('web', 'errors')]), ['+cart crash']);
  assert.deepEqual(rounds(ROUNDS.fading, [row('cart', 'kubernetes')]), ['-cart crash']);
});

test('workloads that differ in only one name have separate alerts', () => {
  const { ledger } = setUp();
  const rows = [{}, { cluster: 'west' }, { namespace: 'bank' }, { workload: 'web' }].map((more) =>
    row('cart', 'crash', more),
  );
  ledger.update(listOf(rows), NOW_MS);
  assert.equal(ledger.outgoing(NOW_MS).firing.length, 4);
});

test('at the limit, alerts keep their places, one alert says so, and warnings leave room for crashes', () => {
  const { rounds } = setUp({ limit: 2 });
  const [a, b, c] = ['a', 'b', 'c'].map((name) => row(name, 'errors'));
  assert.deepEqual(rounds(1, [a, b, c]), ['+a errors', '+b errors', '+TroubleListCut']);
  assert.deepEqual(rounds(5, [row('d'), c, b, a]), ['+d crash']);
  assert.deepEqual(rounds(5, [row('d'), c, b]), ['+c errors', '-a errors', '-TroubleListCut']);
});

test('lists that stay incomplete count as cut', () => {
  const { rounds } = setUp();
  assert.deepEqual(rounds(ROUNDS.incomplete - 1, [], { isWhole: false }), []);
  assert.deepEqual(rounds(1, [], { isWhole: false }), ['+TroubleListCut']);
});

test('alerts that a cut list leaves out are checked in turn, and only that ends them', () => {
  const { ledger, rounds, changes } = setUp();
  rounds(1, [row('a'), row('b'), row('c')]);
  const checked = [1, 2, 3, 4].flatMap(() => {
    rounds(1, [], { isWhole: false, isCut: true });
    const [first] = ledger.unchecked();
    ledger.recheck(listOf(first.workload === 'b' ? [] : [row(first.workload)]), [first], NOW_MS);
    return [first.workload, ...changes()];
  });
  assert.deepEqual(checked, ['a', 'b', 'b', '-b crash', 'c']);
});

test('a row that was not examined gets an alert only after a search of its own, and each has its turn', () => {
  const { ledger, rounds, changes } = setUp();
  const suspects = Array.from({ length: 30 }, (_, at) => row(`app-${at}`, 'crash', OLD));
  const started = [1, 2, 3].flatMap(() => {
    const early = rounds(1, [], { isWhole: false, suspects });
    const asked = ledger.unchecked().slice(0, 10);
    ledger.recheck(listOf(asked.filter(({ workload }) => workload === 'app-25')), asked, NOW_MS);
    return [early, changes()];
  });
  assert.deepEqual(started, [['+TroubleListCut'], [], [], [], [], ['+app-25 crash']]);
});

test('a replica that responds late gives its labels to an unsent alert, and revives no ended one', () => {
  const earlier = setUp();
  earlier.ledger.update(listOf([row('cart'), row('over')]), NOW_MS);
  const { firing } = earlier.ledger.outgoing(NOW_MS);
  const { ledger, rounds, changes } = setUp();
  ledger.update(listOf([row('cart', 'kubernetes')]), NOW_MS);
  ledger.adopt(firing);
  assert.deepEqual([...changes(), ...rounds(ROUNDS.ending, [row('cart', 'kubernetes')])], ['+cart crash']);
  ledger.adopt(firing);
  assert.deepEqual([ledger.size, ledger.outgoing(NOW_MS).resolved.map(nameOf)], [1, ['over crash']]);
});

/** The alerts that an earlier sender has left in Alertmanager. */
function leftBehind(rows, policy = {}) {
  const { ledger } = setUp(policy);
  ledger.update(listOf(rows), NOW_MS);
  return ledger.outgoing(NOW_MS).firing;
}

test("only the sender's own alerts are adopted, within its limit, and without a cause that it must omit", () => {
  const { ledger, rounds } = setUp({ limit: 1, omitsCause: true });
  ledger.adopt(leftBehind([row('theirs')], { sender: 'other' }));
  ledger.adopt(leftBehind(['a', 'b', 'c', 'd'].map((name) => row(name))));
  assert.deepEqual(ledger.outgoing(NOW_MS).firing, []);
  assert.deepEqual(rounds(1, null), ['+a crash', '+b crash', '+c crash']);
  assert.doesNotMatch(JSON.stringify(ledger.outgoing(NOW_MS)), /no rates/);
});

test('a replica that responds late does not change the labels of an alert that was sent', () => {
  const { ledger, rounds } = setUp();
  rounds(1, [row('cart', 'kubernetes')]);
  ledger.adopt(leftBehind([row('cart')]));
  assert.deepEqual(rounds(1, [row('cart', 'kubernetes')]), []);
});

test('a single failure neither shortens the recovery from an outage, nor adds to earlier failures', () => {
  const { rounds } = setUp();
  rounds(1, [row('cart')]);
  rounds(20, null);
  assert.deepEqual([...rounds(1, []), ...rounds(1, null), ...rounds(ROUNDS.recovery - 2, [])], []);
  assert.deepEqual(rounds(1, []), ['-cart crash', '-TroubleListCut']);
  rounds(1, [row('cart')]);
  rounds(1, []);
  rounds(1, null);
  assert.deepEqual(rounds(1, []), ['-cart crash']);
});

test('a silence needs two lists if the first search has failed', () => {
  const { rounds } = setUp();
  rounds(1, null);
  assert.deepEqual(rounds(1, [row('old', 'silence', OLD)]), []);
});

test('only a whole list ends the alert about a cut list, and forgets the incomplete ones', () => {
  const { ledger, rounds } = setUp();
  rounds(1, [], { isWhole: false, isCut: true });
  rounds(1, []);
  assert.deepEqual(rounds(3, [], { isWhole: false }), []);
  assert.deepEqual(ledger.outgoing(NOW_MS).firing.map(nameOf), ['TroubleListCut']);
  assert.deepEqual(rounds(1, []), ['-TroubleListCut']);
  assert.deepEqual(rounds(ROUNDS.incomplete - 1, [], { isWhole: false }), []);
});

test('a recheck starts no alert for a silence, which depends on the other workloads', () => {
  const { ledger, changes } = setUp();
  ledger.recheck(listOf([row('quiet', 'silence')]), [row('quiet')], NOW_MS);
  assert.deepEqual(changes(), []);
});

test('an alert that may be over is not sent, and its end is one that every Alertmanager accepts', () => {
  const { ledger, rounds } = setUp();
  rounds(1, [row('cart', 'crash', { since: NOW_MS })]);
  rounds(1, []);
  assert.deepEqual(ledger.outgoing(NOW_MS).firing, []);
  rounds(1, []);
  const [{ startsAt, endsAt }] = ledger.outgoing(NOW_MS).resolved;
  assert.ok(startsAt <= endsAt && Date.parse(endsAt) <= NOW_MS - 30_000, `${startsAt} to ${endsAt}`);
  rounds(1, [row('cart')]);
  assert.deepEqual(ledger.outgoing(NOW_MS).resolved, []);
});

test('a problem that is not urgent starts no alert, and keeps none alive for good', () => {
  const { rounds } = setUp();
  assert.deepEqual(rounds(3, [row('cart', 'kubernetes', { urgency: 'none' })]), []);
  assert.deepEqual(rounds(1, [row('cart', 'kubernetes', { urgency: 'critical' })]), ['+cart kubernetes']);
  assert.deepEqual(rounds(ROUNDS.fading - 1, [row('cart', 'crash', { urgency: 'none' })]), []);
  assert.deepEqual(rounds(1, [row('cart', 'crash', { urgency: 'none' })]), ['-cart kubernetes']);
});

test('a CronJob that keeps failing gets a critical alert beside its warning, with another name', () => {
  const { ledger, rounds } = setUp();
  rounds(1, [row('sync', 'crash', { urgency: 'warning' })]);
  rounds(2 * ROUNDS.fading, [row('sync', 'crash', { urgency: 'critical' })]);
  assert.deepEqual(
    ledger.outgoing(NOW_MS).firing.map(({ labels }) => `${labels.alertname} ${labels.severity}`),
    ['WorkloadFailed warning', 'WorkloadCrashing critical'],
  );
});

test('each kind and severity has its documented name', () => {
  const namesOf = (urgency, kinds) =>
    kinds.map((kind) => workloadAlertOf(row('cart', kind, { urgency }), POLICY, NOW_MS).labels.alertname);
  assert.deepEqual(namesOf('critical', ['crash', 'kubernetes', 'requests']), [
    'WorkloadCrashing',
    'WorkloadStuck',
    'WorkloadFailingMostRequests',
  ]);
  assert.deepEqual(namesOf('warning', ALERTING_KINDS), [
    'WorkloadFailed',
    'WorkloadFailed',
    'WorkloadFailingRequests',
    'WorkloadLoggingErrors',
    'WorkloadStoppedLogging',
  ]);
});

const stuck = (seconds: number, urgency = 'warning', kind = 'kubernetes') => [
  row('cart', kind, { urgency, since: NOW_MS - 1000 * seconds }),
];

test('the warning of a workload that goes down later resolves with the critical alert', () => {
  const { ledger, rounds } = setUp();
  rounds(1, stuck(400));
  rounds(100, stuck(900, 'critical'));
  rounds(ROUNDS.ending, []);
  const { firing, resolved } = ledger.outgoing(NOW_MS);
  assert.deepEqual(
    [firing, resolved.map(({ labels }) => labels.alertname)],
    [[], ['WorkloadFailed', 'WorkloadStuck']],
  );
});

test('an alert starts when it is raised, however old its problem is', () => {
  assert.equal(Date.parse(leftBehind([row('cart', 'crash', OLD)])[0].startsAt), NOW_MS);
});

test('an adopted alert loses a cause that may be from a remote cluster', () => {
  const { ledger, rounds } = setUp({ remoteCauses: ['twin'] });
  ledger.adopt(leftBehind(['prod', 'twin'].map((cluster) => row('cart', 'crash', { cluster }))));
  rounds(1, null);
  assert.deepEqual(
    ledger.outgoing(NOW_MS).firing.map(({ annotations }) => annotations.cause),
    [undefined, 'no rates'],
  );
});

const outageIn = (cluster: string, more = {}) =>
  row('proxy', 'requests', {
    cluster,
    problem: '90× 5xx, 100% of requests to secret-a, since, secret-b:80',
    query: 'workload:=proxy AND (upstream:="secret-a" OR upstream:="secret-b:80") AND status:[500 TO 599]',
    cause: 'secret text',
    ...more,
  });

test('no field of an alert has log text of a remote cluster, unless that is allowed', () => {
  const policy = { ...POLICY, externalUrl: 'https://logs.example', remoteCauses: ['twin'] };
  const alertOf = (cluster, remote?) => workloadAlertOf(outageIn(cluster, { remote }), policy, NOW_MS);
  const alert = alertOf('prod', 'prod');
  assert.doesNotMatch(JSON.stringify(alert), /secret/);
  assert.equal(
    alert.annotations.summary,
    'prod/shop/proxy: 90× 5xx, 100% of requests to certain upstreams, since 12:49 UTC',
  );
  assert.equal(
    new URL(alert.generatorURL).searchParams.get('q'),
    'cluster:="prod" AND (namespace:="shop" AND (workload:="proxy" OR pod:="proxy" OR service:="proxy"))',
  );
  for (const { annotations } of [alertOf('twin', 'twin'), alertOf('local')])
    for (const name of ['summary', 'link', 'cause']) assert.match(annotations[name], /secret/);
});

test('no field of an adopted alert keeps log text that may be from a remote cluster', () => {
  const { ledger, rounds } = setUp({ remoteCauses: ['twin'] });
  const earlier = leftBehind([outageIn('prod'), outageIn('twin')]);
  ledger.adopt(earlier.map((alert) => ({ ...alert, generatorURL: alert.annotations.link })));
  rounds(1, null);
  const [prod, twin] = ledger.outgoing(NOW_MS).firing;
  assert.doesNotMatch(JSON.stringify(prod), /secret/);
  assert.match(prod.generatorURL, /proxy.*since=2027/);
  assert.deepEqual(twin.annotations, earlier[1].annotations);
});

test('labels are well formed, and a cause is bounded', () => {
  const [{ labels, annotations }] = leftBehind([row('a\ud800', 'crash', { cause: 'x'.repeat(5000) })]);
  assert.deepEqual([labels.workload, annotations.cause.length], ['a\ufffd', 1000]);
});

test('ended alerts are kept within a bound', () => {
  const { ledger, rounds } = setUp({ limit: 2 });
  for (let at = 0; at < 50; at += 1) rounds(ROUNDS.ending, [row(`app-${at}`)]);
  assert.equal(ledger.outgoing(NOW_MS).resolved.length, 5);
  assert.equal(ledger.outgoing(NOW_MS + 2 * 3_600_000).resolved.length, 0);
});

test('the summary of a partial row gives its count and its start as bounds', () => {
  const summaryOf = (more) =>
    workloadAlertOf(row('cart', 'crash', { partial: true, ...more }), POLICY, NOW_MS).annotations.summary;
  assert.match(
    summaryOf({ problem: 'at least 4× exited with code 1' }),
    /^shop\/cart exited at least 4 times with code 1 since [\d:]+ UTC or earlier$/,
  );
  assert.match(
    summaryOf({ problem: 'at least 1× ran out of memory', rollout: NOW_MS }),
    /^shop\/cart ran out of memory at least once since the rollout at [\d:]+ UTC or earlier$/,
  );
});

test('the summary is one sentence', () => {
  const summaryOf = (kind: string, more) =>
    workloadAlertOf(row('cart', kind, more), POLICY, NOW_MS).annotations.summary;
  assert.equal(
    summaryOf('crash', { rollout: NOW_MS - 300_000 }),
    'shop/cart exited 4 times with code 1 since the rollout at 12:45 UTC',
  );
  assert.equal(
    summaryOf('crash', { silentSince: NOW_MS }),
    'shop/cart exited 4 times with code 1 since 12:49 UTC; its collector has been silent since 12:50 UTC',
  );
  assert.equal(
    summaryOf('crash', { problem: '1× ran out of memory', cluster: 'west' }),
    'west/shop/cart ran out of memory once since 12:49 UTC',
  );
  assert.equal(
    summaryOf('crash', { problem: '3× was killed for its probe' }),
    'shop/cart was killed for its probe 3 times since 12:49 UTC',
  );
  assert.equal(
    summaryOf('kubernetes', { problem: '5× Kubernetes warns' }),
    'shop/cart: Kubernetes has warned 5 times since 12:49 UTC',
  );
  assert.equal(
    summaryOf('errors', { problem: '90× the same error' }),
    'shop/cart: 90× the same error, since 12:49 UTC',
  );
  assert.equal(
    summaryOf('kubernetes', { problem: 'cannot start', since: NOW_MS - 86_400_000, orEarlier: true }),
    'shop/cart: cannot start, since 2027-01-02 12:50 UTC or earlier',
  );
});

test("a warning about a workload's lines does not hide one about its pods", () => {
  const { rounds } = setUp();
  const stuck = row('cart', 'kubernetes', { urgency: 'warning' });
  assert.deepEqual(rounds(2, [row('cart', 'errors')]), ['+cart errors']);
  assert.deepEqual(rounds(2 * ROUNDS.fading, [stuck]), ['+cart kubernetes']);
  assert.deepEqual(rounds(ROUNDS.fading, [row('cart', 'errors')]), ['-cart kubernetes']);
  assert.deepEqual(rounds(2, []), ['-cart errors']);
});

test('failed searches and incomplete lists add up to a warning, after five minutes if the rounds are slow', () => {
  const { rounds } = setUp();
  assert.deepEqual([...rounds(5, null), ...rounds(4, [], { isWhole: false })], []);
  assert.deepEqual(rounds(1, null), ['+TroubleListCut']);
  const { ledger, changes } = setUp();
  const changesAt = (seconds: number) => {
    ledger.hold('no-answer', NOW_MS + 1000 * seconds);
    return changes();
  };
  assert.deepEqual([0, 299, 300].map(changesAt), [[], [], ['+TroubleListCut']]);
});

const blind = (minutes: number, more = {}) => ({ blind: true, since: NOW_MS - minutes * 60_000, ...more });

test('each cluster that has been blind for ten minutes gets one warning, and other alerts still resolve', () => {
  const { ledger, rounds } = setUp();
  assert.deepEqual(rounds(30, [row('cart')], { unwatched: [blind(9.9)] }), ['+cart crash']);
  const unwatched = [blind(10), blind(10, { cluster: 'eu' }), blind(10, { cluster: 'us', blind: false })];
  assert.deepEqual(rounds(5, [], { unwatched }), [
    '+TroubleListBlind',
    '+eu TroubleListBlind',
    '-cart crash',
  ]);
  assert.deepEqual([ledger.size, ledger.unchecked()], [0, []]);
  assert.deepEqual(rounds(ROUNDS.ending, [], { unwatched: [blind(11)] }), ['-eu TroubleListBlind']);
});

test('the warning about a blind cluster outlasts a failover and a restart of the sender', () => {
  const earlier = setUp();
  earlier.rounds(1, [], { unwatched: [blind(10, { cluster: 'eu' })] });
  const { firing } = earlier.ledger.outgoing(NOW_MS);
  const { ledger, rounds } = setUp();
  ledger.adopt(firing);
  assert.deepEqual(rounds(3, [], { unwatched: [blind(0, { cluster: 'eu', blind: false })] }), [
    '+eu TroubleListBlind',
  ]);
  assert.deepEqual([...rounds(2, null), ...rounds(20, [], { unwatched: [blind(2, { cluster: 'eu' })] })], []);
  assert.deepEqual(ledger.outgoing(NOW_MS).firing[0].labels, firing[0].labels);
  assert.deepEqual(rounds(ROUNDS.ending, []), ['-eu TroubleListBlind']);
});
