// `npm run test:faults`: faults in the README's install on the cluster of KUBECONFIG, one test each, with the image named by IMAGE.
// Faults of machines need LAB, the path of a command that makes them, and are skipped without it.
//   -- --only TEXT     faults whose name has this in it; may be repeated, and sets the order
//   -- --short         the most telling ones, about 30 minutes
//   -- --runs N        each so many times
//   -- --strikes N     so many times within each run, for faults that take no node and no disk away
//   -- --failovers N   in place of the faults, so many deletions and kills of the leader in a row
//   -- --results FILE  where results are gathered, beside those that are there
//   -- --write         writes the table in docs/reference/performance.md from them, unless a fault fails
import { randomBytes } from 'node:crypto';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { thisMachine, writeSection } from '../bench/page.ts';
import { Arena } from './arena.ts';
import { runFailovers } from './failovers.ts';
import type { Fault } from './fault.ts';
import { FAULTS, PAIRS } from './nemesis/index.ts';
import { optionsOf } from './options.ts';
import { type Measurement, missedGoals, renderFailovers, renderTable } from './page.ts';
import type { Result } from './result.ts';
import { assertNothingLost, healStanding, runFault } from './run-fault.ts';
import { Views } from './views.ts';

const EXIT_SIGNAL = 130;
const options = optionsOf(process.argv.slice(2));

const form = options.failovers ? `--failovers ${options.failovers} ` : options.short ? '--short ' : '';
const results: Result[] = [];
const measured: Measurement = {
  machine: thisMachine(),
  command: `npm run test:faults -- ${form}--write`,
  results: [],
};

/** The results of earlier runs from the results file, and of this run. */
async function gathered(): Promise<Measurement> {
  if (options.results === null) return { ...measured, results };
  const text = await readFile(options.results, 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return JSON.stringify(measured);
    throw error;
  });
  const before = JSON.parse(text) as Measurement;
  return { ...before, results: [...before.results, ...results] };
}

for (const signal of ['SIGTERM', 'SIGINT'] as const)
  process.once(signal, () => {
    console.log(`${signal}: the fault that stands is healed, and the suite ends`);
    void healStanding().finally(() => process.exit(EXIT_SIGNAL));
  });

describe('faults', { concurrency: false }, () => {
  let arena: Arena;
  let views: Views | undefined;
  let directory: string;
  let failures = 0;
  let number = 0;
  // Values must differ from those of all earlier recordings of this log.
  const prefix = randomBytes(2).toString('hex');

  before(async () => {
    directory = await mkdtemp(join(tmpdir(), 'dlog-faults-'));
    arena = await Arena.open();
    if (!options.failovers) views = await Views.open(arena);
  });

  after(async () => {
    await views?.[Symbol.asyncDispose]();
    await arena?.[Symbol.asyncDispose]();
    if (failures === 0) await rm(directory, { recursive: true, force: true });
    else console.log(`The histories are kept in ${directory}`);
    const all = await gathered();
    for (const name of missedGoals(options.faults, all.results)) console.log(`Slower than its goal: ${name}`);
    if (all.results.length === 0) return;
    const section = options.failovers
      ? { name: 'failovers', table: renderFailovers(all) }
      : { name: 'faults', table: renderTable(all, [...FAULTS, ...PAIRS]) };
    console.log(section.table);
    if (!options.write) return;
    // A failed fault has no row, so the table would say that nothing was lost.
    if (failures > 0) console.log('The page is not written, because a fault has failed');
    else await writeSection({ ...section, machine: all.machine });
  });

  const strike = async (fault: Fault): Promise<void> => {
    number += 1;
    const { strikes } = options;
    results.push(
      ...(await runFault(arena, fault, { name: `${prefix}-${number}`, directory, strikes, views })),
    );
    if (options.results === null) return;
    await writeFile(options.results, JSON.stringify(await gathered()));
    results.length = 0;
  };

  const failOver = async (strikes: number): Promise<void> => {
    const outcome = await runFailovers(arena, { name: prefix, directory, strikes });
    results.push(...outcome.results);
    assertNothingLost(outcome);
  };

  const diagnosed = async (work: Promise<void>): Promise<void> => {
    try {
      await work;
    } catch (error) {
      failures += 1;
      await arena.namespace.diagnose();
      throw error;
    }
  };

  const { failovers } = options;
  if (failovers) return void test(`${failovers} failovers`, () => diagnosed(failOver(failovers)));
  for (let run = 0; run < options.runs; run += 1)
    for (const fault of options.faults) {
      const skip =
        fault.needs === 'lab' && !process.env.LAB && 'LAB, a command for faults of machines, is not set';
      test(fault.name, { skip }, () => diagnosed(strike(fault)));
    }
});
