// Two readers with random leads, through lost answers, partly stored requests, failovers and late older requests.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { by, requestOf, type Sent, SMALL_BATCHES, setUp } from '../../../support/collector-requests.ts';
import { Random, SEED } from '../../../support/random.ts';

const ROUNDS = Number(process.env.ROUNDS ?? 2);
const LINES = 240;
/** Only `all` sends the later lines, and it leaves the last ones unmarked. */
const FIRST_LINES = 120;
const MARKED_LINES = 180;

const namesOf = (lines: Sent[]) => lines.map(({ text, at }) => `${text} at ${at}`);
const printed = (lineOf: (index: number) => Sent) =>
  Array.from({ length: LINES }, (_, index) => lineOf(index));

/** Several lines share a time, and the clock steps back. */
const equalTimes = () => printed((index) => ({ text: `line ${index}`, at: Math.floor((index % 100) / 20) }));

/** The steps of the clock are those that a short hash of the time would miss. */
function equalTexts(random: Random): Sent[] {
  const step = random.pick([1, 2 ** 20, 1_048_573]);
  return printed((index) => ({ text: random.pick(['same', 'same', 'other', '']), at: index * step }));
}

/** As CRI-O writes them. */
function equalTextsAndTimes(random: Random): Sent[] {
  const chanceOfWrite = random.pick([0.02, 0.1, 0.4]);
  let at = 0;
  return printed(() => {
    if (random.chance(chanceOfWrite)) at += 1;
    return { text: random.pick(['same', 'same', 'other', '']), at, isTimeShared: true };
  });
}

function missingOf(wanted: Sent[], stored: Sent[]): string[] {
  const left = Map.groupBy(namesOf(stored), (name) => name);
  return namesOf(wanted).filter((name) => left.get(name)?.pop() === undefined);
}

/** Returns the stored lines. The pod may be deleted at any time, so each success must leave all that either reader has sent. */
async function ship(t, format: string, random: Random, all: Sent[], chanceOfFailover: number) {
  const { post, storePartly, lines, failOver } = await setUp(t, format, SMALL_BATCHES);
  const readers = [
    by('first', all.slice(0, FIRST_LINES)),
    [...by('all', all.slice(0, MARKED_LINES)), ...all.slice(MARKED_LINES)],
  ].map((own) => ({ own, sent: 0 }));
  const read = () => {
    const reader = random.pick(readers);
    const part = reader.own.slice(reader.sent, reader.sent + random.pick([1, 2, 5, 30]));
    reader.sent += part.length;
    return part;
  };
  const answered: Buffer[] = [];
  const disturb = async () => {
    if (random.chance(chanceOfFailover)) await failOver();
    if (answered.length > 0 && random.chance(0.3)) assert.equal(await post(random.pick(answered)), 200);
  };
  while (readers.some(({ own, sent }) => sent < own.length)) {
    const body = requestOf(read(), read(), read());
    await disturb();
    while (random.chance(0.5)) {
      await storePartly(body, random.pick([0, 1, 2, Infinity]));
      await disturb();
    }
    assert.equal(await post(body), 200);
    answered.push(body);
    const acknowledged = all.slice(0, Math.max(...readers.map(({ sent }) => sent)));
    assert.deepEqual(missingOf(acknowledged, await lines()), [], `lines are lost with SEED=${random.seed}`);
  }
  return lines();
}

const CASES = [
  { name: 'equal times are stored once and in order', print: equalTimes },
  { name: 'equal texts are stored once and in order', print: equalTexts },
  {
    name: 'equal texts and times are stored once and in order by one leader',
    print: equalTextsAndTimes,
    chanceOfFailover: 0,
  },
  { name: 'equal texts and times are never dropped', print: equalTextsAndTimes, mayDouble: true },
];

for (const format of ['line', 'json'])
  describe(`in the form ${format}, through random faults`, () => {
    for (const { name, print, chanceOfFailover = 0.4, mayDouble } of CASES)
      test(`lines with ${name}`, async (t) => {
        for (let seed = SEED; seed < SEED + ROUNDS; seed += 1) {
          const random = new Random(seed);
          const all = print(random);
          const stored = await ship(t, format, random, all, chanceOfFailover);
          if (!mayDouble) assert.deepEqual(namesOf(stored), namesOf(all), `SEED=${seed}`);
        }
      });
  });
