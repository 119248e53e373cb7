// `npm run test:soak -- --minutes 30 [--seed N]`: random faults, one or two at a time. Each round has its own
// load and its own history check, which bounds the memory for the check. Between rounds, every logger's
// memory, open files and lag are sampled; they must not grow. At the end, all logs are compared record by
// record. All soaks run on the README's install.
//
// With `--steady` it runs soak/steady.ts instead: a steady load of every kind. With
// `--worst-cases` it runs soak/worst-cases.ts: the costliest requests under the chart's memory limit, with
// `--only A,B` those whose names begin so.
import assert from 'node:assert/strict';
import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { parseArgs } from 'node:util';
import { Random } from '../support/random.ts';
import { Arena } from './arena.ts';
import { Gauges } from './gauges.ts';
import { FAULTS } from './nemesis/index.ts';
import { randomFault } from './random.ts';
import { healStanding, runFault } from './run-fault.ts';
import { steadySoak } from './soak/steady.ts';
import { worstCases } from './soak/worst-cases.ts';

const MS_PER_MINUTE = 60_000;
const SEEDS = 2 ** 31;
const EXIT_SIGNAL = 130;

const { values } = parseArgs({
  options: {
    minutes: { type: 'string' },
    seed: { type: 'string' },
    steady: { type: 'boolean' },
    'worst-cases': { type: 'boolean' },
    only: { type: 'string', default: '' },
  },
});
const minutes = Number(values.minutes ?? (values.steady ? 90 : 30));
assert.ok(minutes > 0, `--minutes ${values.minutes}: expected a number above 0`);
const random = new Random(
  values.seed === undefined ? Math.floor(Math.random() * SEEDS) : Number(values.seed),
);
const again = `npm run test:soak -- ${values.steady ? '--steady ' : ''}--minutes ${minutes} --seed ${random.seed}`;

for (const signal of ['SIGTERM', 'SIGINT'] as const)
  process.once(signal, () => void healStanding().finally(() => process.exit(EXIT_SIGNAL)));

if (values['worst-cases'])
  test('the worst cases: npm run test:soak -- --worst-cases', () => worstCases(values.only.split(',')));
else if (values.steady)
  test(`${minutes} minutes of steady load: ${again}`, () => steadySoak(minutes * MS_PER_MINUTE, random));
else test(`${minutes} minutes of faults by chance: ${again}`, faultsByChance);

async function faultsByChance(): Promise<void> {
  const faults = FAULTS.filter(({ needs, long }) => !long && (needs === 'kubectl' || process.env.LAB));
  const directory = await mkdtemp(join(tmpdir(), 'dlog-soak-'));
  await using arena = await Arena.open();
  const gauges = new Gauges(arena);
  const endMs = performance.now() + minutes * MS_PER_MINUTE;
  let acknowledged = 0;
  for (let round = 1; performance.now() < endMs; round += 1) {
    const fault = randomFault(faults, random);
    console.log(`round ${round}: ${fault.name}`);
    try {
      const run = { name: `s${round}`, directory, strikes: 1 };
      for (const result of await runFault(arena, fault, run)) acknowledged += result.acknowledged;
    } catch (error) {
      await arena.namespace.diagnose();
      throw new Error(`round ${round}, ${fault.name}: ${again}; the histories are in ${directory}`, {
        cause: error,
      });
    }
    // Only histories with anomalies are kept.
    for (const name of await readdir(directory)) await rm(join(directory, name));
    await gauges.sample();
  }
  console.log(`${acknowledged} appends acknowledged, 0 lost, 0 twice, 0 out of order`);
  console.log(gauges.table());
  gauges.assertFlat();
  await arena.sameLogs();
}
