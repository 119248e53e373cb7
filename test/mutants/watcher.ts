// Faults in watching the Kubernetes API, and in recording Events and the states of pods.
import { mutantsOf, unit } from './faults.ts';

const STATES = 'src/events/states.ts';
const GAP = 'src/events/gap.ts';
const LOOP = 'src/shipping/sending-loop.ts';
const PROGRESS = 'src/events/progress.ts';
const READINESS = 'src/events/readiness.ts';
const SAVED = 'src/events/saved.ts';
const WATCH = 'src/kubernetes/watch.ts';
const WATCHER = 'src/events/watcher.ts';
const outages = unit('events/outages');
const readiness = unit('events/readiness');
const saved = unit('events/saved');
const watch = unit('kubernetes/watch');
const watcher = unit('events/watcher');
const states = unit('events/states');

export const WATCHER_MUTANTS = mutantsOf({
  "watcher: another namespace's warning counts": [STATES, '{namespace}/', '{0}/', states],
  'watcher: a crash is not saved': [
    STATES,
    'undefined }, recorded, crashMs',
    'undefined }, recorded',
    states,
  ],
  'watcher: a replaced pod erases an outage': [
    READINESS,
    'wantedMs > REPLACING_MS',
    'wantedMs > 0',
    readiness,
  ],
  'watcher: a ready moment ends an outage': [READINESS, 'worksMs >= LASTING_MS', 'worksMs >= 0', readiness],
  'watcher: an interrupted watch begins an outage': [
    WATCHER,
    'this.#podsResumed === null ? ',
    'true ? ',
    watcher,
  ],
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
  'watch: no check after a failure': [
    WATCH,
    'if (position) await checkPosition(api, resource, position);',
    '',
    watch,
  ],
  'watch: no check after a silent watch': [WATCH, 'position === from || !isWhole', '!isWhole', watch],
  'watch: no check after an early end': [WATCH, 'position === from || !isWhole', 'position === from', watch],
  'watch: objects count as old after a restore': [
    WATCH,
    "[present, 'restored', '']",
    "[present, 'restored', position]",
    watch,
  ],
  'watch: one that ends at once is no failure': [
    WATCH,
    "throw new Error('the watch ended at once');",
    ';',
    watch,
  ],
  'watch: the wait never gets short again': [
    WATCH,
    'if (hasLasted(SHORT_WATCH_MS)) failures = 0;',
    '',
    watch,
  ],
  'watch: Retry-After is ignored': [WATCH, 'Math.min(askedMs, RETRY_AFTER_MAX_MS) + ', '', watch],
  'watch: each page reports the gap': [WATCH, 'gap = undefined;', '', watch],
  'watcher: a state is saved before its line is stored': [
    WATCHER,
    'if (this.#unsentStates === 0) ',
    '',
    watcher,
  ],
  'watcher: states are sent during a list': [WATCHER, '!this.isCurrent || ', '', watcher],
  'watcher: a page ends the list of pods': [
    WATCHER,
    'position && list !== undefined',
    'list !== undefined',
    watcher,
  ],
  'watcher: a rollout is reported as a loss': [
    GAP,
    'if (endMs - sinceMs <= HISTORY_MS) return false;',
    'if (endMs - sinceMs <= HISTORY_MS) return true;',
    watcher,
  ],
  'outage: it is reported as a loss': [GAP, 'failedMs - sinceMs > HISTORY_MS', 'true', outages],
  'outage: it hides that Events have expired': [GAP, ' || endMs - sinceMs > EVENT_TTL_MS', '', outages],
  'outage: a partition passes for one': [GAP, '.flatMap(writesOf)', '.flatMap(() => [])', outages],
  'outage: it never ends': [WATCHER, 'if (news[1]) this.#failedMs = null;', '', outages],
  'outage: a quiet watch of pods does not end it': [
    WATCH,
    'setTimeout(onSteady,',
    'setTimeout(() => {},',
    outages,
  ],
  'outage: a broken watch of pods ends it': [WATCH, 'clearTimeout(steady);', '', outages],
  'watcher: the position passes an unsent notice': [WATCHER, 'this.#events.hold()', '() => {}', watcher],
  'watcher: a watch that is behind counts as current': [
    WATCHER,
    'isPresent ? readMs : Math.min(newestMs, readMs)',
    'readMs',
    watcher,
  ],
  'watcher: the Events of a backup are repeated': [WATCHER, 'this.#newSinceMs <= 0 ||', 'true ||', watcher],
  'watcher: Events pass an interrupted watch of pods': [
    WATCHER,
    'if (this.#podsResumed === null) return;',
    'return;',
    watcher,
  ],
  'watcher: an Event overtakes a waiting one': [WATCHER, '[reads.at(-1), ', '[', watcher],
  'watcher: a failed save counts as no change': [SAVED, "    lastSaved = '';\n", '', saved],
  'watcher: saves overlap': [SAVED, 'saving.then(save, save)', 'save()', saved],
  'watcher: a state counts at once': [STATES, ' || nowMs - seenMs < SETTLING_MS', '', states],
  'watcher: a crash hides that a pod was stuck': [
    STATES,
    'if (!isStuck(tracked.recorded?.state))',
    'if (true)',
    states,
  ],
  "watcher: a static pod has the API's uid": [
    'src/shipping/pod-source.ts',
    'uid: uidOf(pod)',
    'uid: pod.metadata?.uid',
    unit('events/records'),
  ],
});
