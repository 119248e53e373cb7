// The schedules about the leader Service. They last minutes of simulated time and hardly use the disk, so they run on the model of the log.
import { testsInThread } from '../support/thread-tests.ts';
import { ROUTE_SCHEDULES } from './routes/schedules.ts';
import { simulate } from './simulation.ts';

const test = testsInThread(import.meta.url);
/** These need more seeds, because a faulty leader can pass them by chance. */
const BY_CHANCE = ['randomPodFaults', 'transferToRoutable'];

for (const schedule of Object.keys(ROUTE_SCHEDULES))
  test(`schedule ${schedule}: the Service reaches a leader if it can, and leadership comes to rest`, async () => {
    const seeds = BY_CHANCE.includes(schedule) ? 12 : 4;
    for (let seed = 1; seed <= seeds; seed += 1) await simulate({ seed, steps: 0, schedule, log: 'model' });
  });
