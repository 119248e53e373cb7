// Random faults from a seed: single ones, and pairs that can be combined.
import { messageOf } from '../../src/common/errors.ts';
import { historyNow } from '../../src/tools/verify/index.ts';
import type { Random } from '../support/random.ts';
import type { Arena } from './arena.ts';
import type { Fault, Strike } from './fault.ts';
import { both } from './nemesis/pairs.ts';

const PAIR_PROBABILITY = 0.3;

/** Excludes pairs that would hit the same target, or that need what the other takes away. */
const together = (first: Fault, second: Fault): boolean => first !== second && !first.alone && !second.alone;

export function randomFault(faults: readonly Fault[], random: Random): Fault {
  const first = random.pick(faults);
  if (!random.chance(PAIR_PROBABILITY)) return first;
  const fitting = faults.filter((second) => together(first, second));
  if (first.alone || fitting.length === 0) return first;
  return pairOf(first, random.pick(fitting));
}

async function attempt({ name }: Fault, strike: Strike): Promise<number> {
  try {
    return await strike.make();
  } catch (error) {
    console.log(`not made: ${name}: ${messageOf(error)}`);
    return historyNow();
  }
}

/**
 * Drops the checks made during a fault, since they only hold for single faults: with a second process frozen,
 * for example, a disconnected pod cannot be asked whether it still leads.
 */
const unasked = ({ during: _, ...rest }: Strike): Strike => rest;

const pairOf = (first: Fault, second: Fault): Fault => ({
  name: `${first.name} + ${second.name}`,
  needs: first.needs === 'lab' || second.needs === 'lab' ? 'lab' : 'kubectl',
  prepare: async (arena: Arena) => {
    const one = unasked(await first.prepare(arena));
    const other = unasked(await second.prepare(arena));
    // With two faults, it is unknown which logger will lead, and the second fault's target may be gone.
    return { ...both(one, { ...other, make: () => attempt(second, other) }), newLeader: false };
  },
});
