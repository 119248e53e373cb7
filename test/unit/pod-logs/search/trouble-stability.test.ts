// The list changes only when the facts do. `TROUBLE_STRIDE=1` asks for every second, `TROUBLE_SAMPLE` sets the number of workloads in a
// test, and `SEED` chooses other workloads, moments and shifts against the buckets.
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { DemoWatcher } from '../../../../src/tools/local-cluster/demo-watcher.ts';
import { podLogRequests } from '../../../../src/tools/local-cluster/pod-logs.ts';
import { FAILURES } from '../../../fixtures/failures/depot.ts';
import { storiesOf } from '../../../fixtures/trouble/program.ts';
import { PodStory } from '../../../support/pod-story.ts';
import { Random, SEED } from '../../../support/random.ts';
import { access, END_MS, HOUR, loggerWith, MINUTE } from '../../../support/trouble.ts';
import { linesIn, listerOf, momentsOf, stabilityOf } from '../../../support/trouble-stability.ts';

const SAMPLE = Number(process.env.TROUBLE_SAMPLE ?? 8);
const LARGE_BLOCKS = { sizes: { blockBytes: 1_000_000, tailBytes: 1 } };
const shifted = (random: Random) => END_MS - random.below(600_000);

/** Times are in seconds before the end of the stories. */
async function storiesIn(stories: PodStory[], from: number, to: number, stride: number, periodMs?: number) {
  using logger = loggerWith(stories, LARGE_BLOCKS);
  await logger.index();
  const moments = momentsOf(END_MS - 1000 * from, END_MS - 1000 * to, stride);
  const found = await stabilityOf(listerOf(logger, periodMs), moments, linesIn(stories), periodMs);
  assert.deepEqual(found.flaws, []);
  return found.stories;
}

const proxied = (name: string, status: number) =>
  `${access(status)} "-" "curl/8" 80 0.001 [shop-${name}-80] [] 10.1.0.7:80 0 0.001 ${status} 4f2a`;
const TEXTS = {
  requests: [access(200), access(503)],
  upstream: [proxied('web', 200), proxied('cart', 503)],
  errors: ['INFO served', "ERROR cannot load the cart: KeyError: 'currency'"],
  warnings: ['INFO served', 'WARN dial offers:80: connection refused'],
};

/** It works for half an hour, fails from about the age `from` on, and works again. */
function failing(random: Random, at: number, from: number, to: number): PodStory {
  const [kind, [good, bad]] = Object.entries(TEXTS)[at % 4];
  const gap = random.pick([0.5, 1, 2, 5, 12, 25]);
  const length = Math.max(25, gap * random.pick([12, 20, 40]));
  const story = new PodStory(`${kind}-${at}-every-${gap}-for-${length}`, shifted(random));
  return story.every(random.pick([4, 10]), from + 30 * MINUTE, to, good).every(gap, from, from - length, bad);
}

it('lists a failure of any length and rate as ongoing, and then as ended for the rest of the period', async () => {
  const random = new Random(SEED);
  const stories = Array.from({ length: SAMPLE }, (_, at) => failing(random, at, HOUR, -20 * MINUTE));
  const found = await storiesIn(stories, HOUR + 10 * MINUTE, -20 * MINUTE, 90);
  // The moments may miss the short time in which a brief failure goes on.
  for (const { name } of stories) assert.match(found[name] ?? '', /^-?o?e-?$/, name);
});

it('keeps a short failure in a long period, while its lines pass into the widest buckets', async () => {
  const random = new Random(SEED + 1);
  const stories = [0, 1, 2].map((at) => failing(random, at, 2 * HOUR, 0));
  const found = await storiesIn(stories, 80 * MINUTE, 10 * MINUTE, 240, 6 * 3_600_000);
  assert.deepEqual(Object.values(found), ['e', 'e', 'e']);
});

it('lists short bursts that repeat every few minutes as one failure, but not rarer ones', async () => {
  const retrying = (name: string, cycle: number, length: number) => {
    const story = new PodStory(name, END_MS).every(30, 3 * HOUR, 0, 'INFO served');
    for (let age = 2 * HOUR; age > 0; age -= cycle)
      story.every(4, age, age - length, 'ERROR dial db:5432: connection refused');
    return story;
  };
  const stories = [retrying('short', 300, 14), retrying('longer', 300, 35), retrying('rare', 900, 14)];
  assert.deepEqual(await storiesIn(stories, 20 * MINUTE, 0, 130), { short: 'o', longer: 'o' });
});

it('lists a failure that outlasts the flood of all errors for as long as its own end is in the period', async () => {
  // The times, in seconds from the first, are those of an operator of OpenShift while its API server restarted.
  const early = [0, 26, 52, 182, 208, 234, 346, 458, 505];
  const late = [872, 898, 1106, 1132, 1158, 1393];
  const others = [302, 464, 512];
  const firstMs = END_MS - (END_MS % 3_600_000) - 3_600_000 + 566_000;
  const failed = (name: string, lateText: (at: number) => string) => {
    const story = new PodStory(name, firstMs).every(30, 10 * MINUTE, -40 * MINUTE, 'INFO served');
    for (const at of early) story.writes(-at, refused());
    for (const at of others) story.writes(-at, 'ERROR reconciliation was given up');
    for (const at of late) story.writes(-at, lateText(at));
    return story;
  };
  const refused = () => 'ERROR cannot get the lock: dial api:443: connection refused';
  const stories = [failed('lasting', refused), failed('over', () => 'ERROR no such customer')];
  stories[1].writes(-480, refused());
  using logger = loggerWith(stories, LARGE_BLOCKS);
  await logger.index();
  const endsAt = async (since: number, until: number) => {
    const rows = await listerOf(logger, 1000 * (until - since))(firstMs + 1000 * until);
    return Object.fromEntries(
      rows.map(({ workload, ended }) => [workload, ended && (ended - firstMs) / 1000]),
    );
  };
  assert.deepEqual(await endsAt(-1500, 2100), { lasting: 1394, over: 514 });
  assert.deepEqual(await endsAt(1200, 2100), { lasting: 1394 });
  assert.deepEqual(await endsAt(1400, 2100), {});
  assert.deepEqual(await endsAt(600, 1420), { lasting: undefined });
});

it('lists a silence from its tenth minute on, and never a namespace that fell silent as a whole', async () => {
  const random = new Random(SEED);
  const silent = (name: string, namespace: string, endMs: number, minutes: number) =>
    new PodStory(name, endMs, { namespace }).every(20, 2 * HOUR + minutes * MINUTE, 2 * HOUR, 'took 1');
  const endMs = shifted(random);
  const stories = [
    silent('brief', 'one', shifted(random), 17),
    silent('too-brief', 'two', shifted(random), 12),
    silent('first', 'apart', endMs - 200_000, 40),
    silent('second', 'apart', endMs, 40),
    silent('deleted', 'together', endMs - 50_000, 40),
    silent('deleted-too', 'together', endMs, 40),
  ];
  assert.deepEqual(await storiesIn(stories, 2 * HOUR + 10 * MINUTE, 30 * MINUTE, 120), {
    brief: '-o',
    first: '-o',
    second: '-o',
  });
});

it('is stable for real programs, while they write and after their last lines', async () => {
  const random = new Random(SEED);
  const set = random.pick(['first', 'second', 'third', 'fourth', 'fifth', 'sixth']);
  const { PROGRAMS } = await import(`../../../fixtures/trouble/${set}.ts`);
  const recorded = await import(`../../../fixtures/trouble/${set}.json`, { with: { type: 'json' } });
  const stories = storiesOf(PROGRAMS, recorded.default, shifted(random))
    .map((story) => ({ story, place: random.next() }))
    .sort((one, other) => one.place - other.place)
    .slice(0, SAMPLE)
    .map(({ story }) => story);
  assert.notDeepEqual(await storiesIn(stories, 36 * MINUTE, -70 * MINUTE, 200), {});
});

const valuesOf = (attributes = []) =>
  Object.fromEntries(attributes.map(({ key, value }) => [key, value.stringValue ?? value.intValue]));

it('keeps the broken workloads of the demo after its last line, and blames no other', async () => {
  const endMs = shifted(new Random(SEED));
  const recording = new PodStory('demo', endMs);
  const requests = await podLogRequests(endMs);
  for (const body of [...requests, new DemoWatcher().requestOf(requests, endMs)])
    for (const { resource, scopeLogs } of JSON.parse(body).resourceLogs)
      for (const record of scopeLogs.flatMap(({ logRecords }) => logRecords))
        recording.lines.push({
          timeMs: Number(BigInt(record.timeUnixNano ?? record.observedTimeUnixNano) / 1_000_000n),
          resource: valuesOf(resource.attributes),
          stream: valuesOf(record.attributes)['log.iostream'],
          text: record.body?.stringValue ?? '',
        });
  using logger = loggerWith([recording], LARGE_BLOCKS);
  await logger.index();
  const moments = momentsOf(endMs, endMs + 15 * 60_000, 90);
  const { flaws, stories } = await stabilityOf(listerOf(logger), moments, () => false);
  // A row of Warning Events has no ended state. It leaves when Kubernetes stops repeating them.
  assert.deepEqual(
    flaws.filter((flaw) => !/^catalog \(kubernetes: .* vanishes without/.test(flaw)),
    [],
  );
  for (const { name } of FAILURES)
    assert.match(stories[name] ?? '', name === 'catalog' ? /^o[e-]?$/ : /^oe?$/, name);
  assert.equal(stories.checkout, undefined);
});
