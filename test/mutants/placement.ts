// Faults that let `dlog health` succeed although a node cannot be spared, or that evict a pod that is needed.
import { mutantsOf, unit } from './faults.ts';

const KEEPER = 'src/logger/placement/keeper.ts';
const RISKS = 'src/logger/placement/risks.ts';

const keeper = unit('logger/placement/keeper');
const inspection = unit('logger/placement/inspection');

export const PLACEMENT_MUTANTS = mutantsOf({
  'a deleted Node ends the warning about the spread': [
    KEEPER,
    'this.#expectsSpread(component) || ',
    '',
    keeper,
  ],
  'a restart of all forgets the spread': [KEEPER, 'parts.notes.value.placement ?? ', '', keeper],
  'the spread is restored while a Consul server is silent': [
    KEEPER,
    '(await confirmWhole()) && ',
    '',
    keeper,
  ],
  'a stopping pod counts towards the spread': [
    RISKS,
    "if (deletion) return risk('is stopping');",
    '',
    inspection,
  ],
});
