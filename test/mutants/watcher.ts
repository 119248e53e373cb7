// Faults in watching the Kubernetes API, and in recording Events and the problems of workloads.
import { mutantsOf, unit } from './faults.ts';

const CRASHES = 'src/pod-logs/watcher/workloads/crashes.ts';
const GAP = 'src/pod-logs/watcher/gap.ts';
const LOOP = 'src/pod-logs/shipping/sending-loop.ts';
const PROGRESS = 'src/pod-logs/watcher/progress.ts';
const PROBLEMS = 'src/pod-logs/watcher/workloads/problems.ts';
const REPORTER = 'src/pod-logs/watcher/workloads/reporter.ts';
const VERDICT = 'src/pod-logs/watcher/workloads/verdict.ts';
const WORKLOAD = 'src/pod-logs/watcher/workloads/workload.ts';
const SAVED = 'src/pod-logs/watcher/saved.ts';
const WATCH = 'src/common/kubernetes/watch.ts';
const WATCHER = 'src/pod-logs/watcher/watcher.ts';
const outages = unit('pod-logs/watcher/outages');
const reporter = unit('pod-logs/watcher/workloads/reporter');
const saved = unit('pod-logs/watcher/saved');
const watch = unit('common/kubernetes/watch');
const watcher = unit('pod-logs/watcher/watcher');
const verdict = unit('pod-logs/watcher/workloads/verdict');

export const WATCHER_MUTANTS = mutantsOf({
  "watcher: another namespace's warning counts": [
    PROBLEMS,
    'about.namespace !== metadata.namespace',
    'false',
    verdict,
  ],
  'watcher: a CronJob pages': [PROBLEMS, " && !workloadName.startsWith('k8s.cronjob')", '', verdict],
  'watcher: a ready moment ends an outage': [WORKLOAD, 'if (steady > 0 || wanted === 0) ', '', verdict],
  'watcher: a rollout that advances is short of pods': [
    WORKLOAD,
    'advances && this.#short',
    'false',
    verdict,
  ],
  'watcher: an outage is a warning first': [
    VERDICT,
    '!isOpen && isMostlyDown(down, nowMs)',
    'false',
    verdict,
  ],
  'watcher: a rollback leaves the crashes listed': [
    VERDICT,
    'if (!hasCrashedPod) return undefined;',
    '',
    verdict,
  ],
  'watcher: each crash is an occasion': [CRASHES, 'isOutOfMemory || isApart', 'true', verdict],
  "watcher: a new watcher overwrites the former one's record": [
    REPORTER,
    "'open' : 'provisional'",
    "'open' : 'open'",
    reporter,
  ],
  'watcher: an interrupted watch begins an outage': [
    WATCHER,
    'isCurrent = this.#podsResumed === null',
    'isCurrent = true',
    watcher,
  ],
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
    'src/pod-logs/watcher/outbox.ts',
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
  "watcher: the position passes a Job's unsent failure": [
    WATCHER,
    ' && this.#unsentRecords === 0',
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
  'watcher: a state counts at once': [REPORTER, 'verdict?.rule === this.#formerRule', 'true', verdict],
  "watcher: a static pod has the API's uid": [
    'src/pod-logs/shipping/pod-source.ts',
    'uid: uidOf(pod)',
    'uid: pod.metadata?.uid',
    unit('pod-logs/watcher/records'),
  ],
});
