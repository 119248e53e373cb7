// `npm run test:faults`: faults in the README's install on the cluster of KUBECONFIG, one test each, with the image named by IMAGE.
// Faults of machines need LAB, the path of a command that makes them, and are skipped without it.
//   -- --only TEXT     faults whose name has this in it; may be repeated, and sets the order
//   -- --short         the most telling ones, about 45 minutes
//   -- --runs N        each so many times
//   -- --strikes N     so many times within each run, under one load if the fault allows that, which is faster
//   -- --failovers N   in place of the faults, so many deletions and kills of the leader in a row
//   -- --results FILE  where results are gathered, beside those that are there
//   -- --write         writes the table in test/bench/README.md from them
import { randomBytes } from 'node:crypto';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { thisMachine, writeSection } from '../bench/page.ts';
import { runFailovers } from './failovers.ts';
import type { Fault } from './fault.ts';
import { type Installation, Installations, openInstallation } from './installations.ts';
import { FAULTS, PAIRS } from './nemesis/index.ts';
import { optionsOf } from './options.ts';
import { type Measurement, missedGoals, renderFailovers, renderTable } from './page.ts';
import { assertNothingLost, healStanding, runFault } from './run-fault.ts';

const EXIT_SIGNAL = 130;
const options = optionsOf(process.argv.slice(2));

const flags = [
  options.failovers && `--failovers ${options.failovers}`,
  options.short && '--short',
  options.runs > 1 && `--runs ${options.runs}`,
  options.strikes > 1 && `--strikes ${options.strikes}`,
].filter(Boolean);
const measured = await earlierResults();

/** Those of the results file, to which this run adds its own. */
async function earlierResults(): Promise<Measurement> {
  const none = {
    machine: thisMachine(),
    command: ['npm run test:faults --', ...flags, '--write'].join(' '),
    results: [],
    failures: [],
  };
  if (options.results === null) return none;
  const text = await readFile(options.results, 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return '{}';
    throw error;
  });
  return { ...none, ...JSON.parse(text) };
}

for (const signal of ['SIGTERM', 'SIGINT'] as const)
  process.once(signal, () => {
    console.log(`${signal}: the fault that stands is healed, and the suite ends`);
    void healStanding().finally(() => process.exit(EXIT_SIGNAL));
  });

describe('faults', { concurrency: false }, () => {
  const { failovers } = options;
  const installations = new Installations(() => openInstallation({ hasViews: !failovers }));
  let directory: string;
  let hasFailed = false;
  let number = 0;
  // Values must differ from those of all earlier recordings of this log.
  const prefix = randomBytes(2).toString('hex');

  before(async () => {
    await installations.ready();
    directory = await mkdtemp(join(tmpdir(), 'dlog-faults-'));
  });

  after(async () => {
    // Last, because removing a broken installation can fail.
    await using _ = installations;
    if (directory === undefined) return;
    if (hasFailed) console.log(`The histories are kept in ${directory}`);
    else await rm(directory, { recursive: true, force: true });
    for (const name of missedGoals(options.faults, measured.results))
      console.log(`Slower than its goal: ${name}`);
    if (measured.results.length === 0 && measured.failures.length === 0) return;
    const section = failovers
      ? { name: 'failovers', table: renderFailovers(measured) }
      : { name: 'faults', table: renderTable(measured, [...FAULTS, ...PAIRS]) };
    console.log(section.table);
    if (options.write) await writeSection({ ...section, machine: measured.machine });
  });

  const strike = async (fault: Fault, { arena, views }: Installation): Promise<void> => {
    for (let strikes = options.strikes; strikes > 0;) {
      number += 1;
      const results = await runFault(arena, fault, {
        name: `${prefix}-${number}`,
        directory,
        strikes,
        views,
      });
      measured.results.push(...results);
      strikes -= results.length;
    }
  };

  const failOver = async (strikes: number, { arena }: Installation): Promise<void> => {
    const outcome = await runFailovers(arena, { name: prefix, directory, strikes });
    measured.results.push(...outcome.results);
    assertNothingLost(outcome);
  };

  const recorded = async (
    name: string,
    work: (installation: Installation) => Promise<void>,
  ): Promise<void> => {
    try {
      await installations.use(work);
    } catch (error) {
      hasFailed = true;
      measured.failures.push(name);
      throw error;
    } finally {
      if (options.results !== null) await writeFile(options.results, JSON.stringify(measured));
    }
  };

  if (failovers) {
    const name = `${failovers} failovers`;
    test(name, () => recorded(name, (installation) => failOver(failovers, installation)));
    return;
  }
  for (let run = 0; run < options.runs; run += 1)
    for (const fault of options.faults) {
      const skip =
        fault.needs === 'lab' && !process.env.LAB && 'LAB, a command for faults of machines, is not set';
      test(fault.name, { skip }, () => recorded(fault.name, (installation) => strike(fault, installation)));
    }
});
