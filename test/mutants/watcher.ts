// Faults in recording the states of pods.
import { mutantsOf, unit } from './faults.ts';

const STATES = 'src/events/states.ts';
const LOOP = 'src/shipping/sending-loop.ts';
const PROGRESS = 'src/events/progress.ts';
const watcher = unit('events/watcher');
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
  'watcher: a stored change is sent again': [PROGRESS, 'this.#stored.has(version) || ', '', watcher],
  'watcher: the position passes an unsent change': [
    PROGRESS,
    'this.#unsent.values().next().value ?? ',
    '',
    watcher,
  ],
  'watcher: a stop does not wait for the last response': [
    LOOP,
    'await Promise.race([sent, late]);',
    '',
    watcher,
  ],
  'watcher: a stop begins another batch': [LOOP, 'this.#isClosing = true;', '', watcher],
  'watcher: a stop leaves a batch partly sent': [
    'src/events/outbox.ts',
    'batch.isPartlySent = true;',
    '',
    watcher,
  ],
});
