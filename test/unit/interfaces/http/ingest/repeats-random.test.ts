// A sender's requests through lost answers, partly stored requests, failovers and late older requests.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { requestOf, type Sent, SMALL_BATCHES, setUp } from '../../../../support/collector-requests.ts';
import { Random, SEED } from '../../../../support/random.ts';

const ROUNDS = Number(process.env.ROUNDS ?? 2);
const LINES = 240;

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
    return { text: random.pick(['same', 'same', 'other', '']), at };
  });
}

/** After each success, the log must have exactly the lines that were sent. */
async function ship(t, format: string, random: Random, all: Sent[]): Promise<void> {
  const { post, storePartly, lines, failOver } = await setUp(t, format, SMALL_BATCHES);
  const answered: Buffer[] = [];
  const disturb = async () => {
    if (random.chance(0.4)) await failOver();
    if (answered.length > 0 && random.chance(0.3)) assert.equal(await post(random.pick(answered)), 200);
  };
  for (let sent = 0; sent < all.length;) {
    const part = all.slice(sent, sent + random.pick([1, 2, 5, 30, 60]));
    sent += part.length;
    const body = requestOf(part);
    await disturb();
    while (random.chance(0.5)) {
      await storePartly(body, random.pick([0, 1, 2, Infinity]));
      await disturb();
    }
    assert.equal(await post(body), 200);
    answered.push(body);
    assert.deepEqual(namesOf(await lines()), namesOf(all.slice(0, sent)), `SEED=${random.seed}`);
  }
}

const CASES = { times: equalTimes, texts: equalTexts, 'texts and times': equalTextsAndTimes };

for (const format of ['line', 'json'])
  describe(`in the form ${format}, through random faults`, () => {
    for (const [name, print] of Object.entries(CASES))
      test(`lines with equal ${name} are stored once and in order`, async (t) => {
        for (let seed = SEED; seed < SEED + ROUNDS; seed += 1) {
          const random = new Random(seed);
          await ship(t, format, random, print(random));
        }
      });
  });
