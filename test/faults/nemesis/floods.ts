// Faults while one node's pods are hard to collect. That takes processor time from the loggers, so these faults have no goal for the gap.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Arena } from '../arena.ts';
import type { Fault, Strike } from '../fault.ts';
import { killCollectors } from './collectors.ts';
import { freeze, kill } from './pods.ts';

/** The flood begins after 5 s, and its pod needs a moment to start. */
const HEAD_START_MS = 8000;

function besideFlood(arena: Arena, node: string, plan: Strike, jobs?: number): Strike {
  let printing: Promise<void>;
  return {
    ...plan,
    async make() {
      printing = arena.lines.printHeavily(node, jobs);
      await Promise.race([printing, sleep(HEAD_START_MS)]);
      return plan.make();
    },
    async heal() {
      await plan.heal();
      await printing;
    },
  };
}

const ofLeader = (name: string, strikeOf: typeof kill): Fault => ({
  name: `flood, rotations and short Jobs + ${name} of the leader`,
  needs: 'kubectl',
  alone: true,
  async prepare(arena) {
    const leader = await arena.leader();
    return besideFlood(arena, leader.node, await strikeOf(arena, leader.name, true));
  },
});

/** Without Jobs, whose files could come and go while no collector runs. */
const OF_BOTH: Fault = {
  name: "flood and rotations + SIGKILL of the leader and of that node's collector",
  needs: 'kubectl',
  alone: true,
  async prepare(arena) {
    const leader = await arena.leader();
    const ofLogger = await kill(arena, leader.name, true);
    const own = (await arena.collectors()).filter(({ node }) => node === leader.node);
    const ofCollector = killCollectors(arena, own);
    const make = async () => {
      const struckMs = await ofLogger.make();
      // The collector now has a request without a response.
      await ofCollector.make();
      return struckMs;
    };
    return besideFlood(arena, leader.node, { ...ofLogger, make, heal: ofCollector.heal }, 0);
  },
};

export const FLOODS: readonly Fault[] = [ofLeader('SIGKILL', kill), ofLeader('SIGSTOP', freeze), OF_BOTH];
