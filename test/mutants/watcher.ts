// Faults in recording the states of pods.
import { mutantsOf, unit } from './faults.ts';

const STATES = 'src/events/states.ts';
const states = unit('events/states');

export const WATCHER_MUTANTS = mutantsOf({
  "watcher: another namespace's warning counts": [
    STATES,
    ' && tracked.namespace === metadata.namespace',
    '',
    states,
  ],
  'watcher: a crash is not saved': [STATES, 'recorded, crashMs });', 'recorded });', states],
  'watcher: a pod that a list has counts as deleted': [STATES, 'tracked.list === list', 'false', states],
});
