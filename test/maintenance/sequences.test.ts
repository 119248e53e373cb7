// Seeded sequences of maintenance. SEQUENCES lists them as SEED:STEPS. The seed fixes the steps, but not the cluster's timing.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Maintenance, NEEDS_LAB } from './maintenance.ts';
import { Rules } from './rules.ts';
import { describeStep, generateSequence, type Step } from './sequence.ts';

const { SEQUENCES = '1:50,2:50,3:50,4:50' } = process.env;
assert.match(SEQUENCES, /^\d+:\d+(,\d+:\d+)*$/, 'SEQUENCES must look like 1:50,2:50');

async function performAll(maintenance: Maintenance, rules: Rules, steps: Step[], signal: AbortSignal) {
  for (const [index, step] of steps.entries()) {
    if (signal.aborted) return;
    console.log(`${new Date().toISOString()} step ${index + 1}: ${describeStep(step)}`);
    await maintenance.perform(step);
    await sleep(step.pauseMs);
    if (!step.overlaps) {
      if (step.action === 'reconnect') await rules.serversRejoin(step.node);
      await rules.appendsResume();
      await rules.healthIsRight();
    }
    if (!step.isPlanned) continue;
    if (!steps[index + 1]?.isPlanned) {
      await rules.appendsResume();
      await rules.linesAreAsPrinted();
    }
    rules.noAppendFailed();
  }
  await rules.nothingIsLost();
}

for (const sequence of SEQUENCES.split(',')) {
  const [seed, length] = sequence.split(':').map(Number);
  const { volumes, steps } = generateSequence(seed, length);
  const replay = `SEQUENCES=${sequence} npm run test:maintenance -- test/maintenance/sequences.test.ts`;
  test(`${length} steps on ${volumes} volumes: ${replay}`, NEEDS_LAB, async () => {
    await using maintenance = await Maintenance.open(volumes);
    const rules = new Rules(maintenance);
    const ended = new AbortController();
    const work = [performAll(maintenance, rules, steps, ended.signal), rules.watchEvictions(ended.signal)];
    try {
      await Promise.race(work);
    } catch (error) {
      console.log(error);
      await maintenance.arena.namespace.diagnose();
      throw error;
    } finally {
      ended.abort();
      await Promise.allSettled(work);
    }
  });
}
