// Faults in the collector's queue, its turns, and its decisions about pods.
import { type Faults, mutantsOf, unit } from './faults.ts';

const COLLECTOR = 'src/pod-logs/collector/collector.ts';
const PACE = 'src/pod-logs/collector/pace.ts';
const LISTING = 'src/pod-logs/collector/listing.ts';
const QUEUE = 'src/pod-logs/collector/queue.ts';
const STORE = 'src/pod-logs/collector/store.ts';
const RESERVE = 'src/pod-logs/collector/reserve.ts';
const DRIVER = 'src/pod-logs/collector/driver.ts';
const CONSENT = 'src/pod-logs/collector/consent.ts';
const PODS = 'src/pod-logs/collector/pods.ts';

const store = unit('pod-logs/collector/store');
const queue = unit('pod-logs/collector/queue');
const jobs = unit('pod-logs/collector/deleted-jobs');
const consent = unit('pod-logs/collector/consent');
const pods = unit('pod-logs/collector/pods');
const scenarios = unit('pod-logs/collector/collector');
const simulation = { tests: ['test/simulation/collector.test.ts'] };

const FAULTS: Faults = {
  'the collector’s queue applies positions that its snapshot has replaced': [
    QUEUE,
    'if (number > this.#through) this.#apply',
    'this.#apply',
    scenarios,
  ],
  'the collector’s queue removes positions that no snapshot has': [
    QUEUE,
    'if (number <= this.#through) this.#store',
    'this.#store',
    simulation,
  ],
  'the collector’s queue keeps a stored request': [
    QUEUE,
    'this.#store.truncate(nameOf(batch.number), batch.sizeBytes - settled.bytes);',
    '',
    simulation,
  ],
  'the collector’s queue sends a damaged request': [QUEUE, 'crc32(body) === listed.crc', 'true', scenarios],
  'the collector reads on while its disk is full': [
    PACE,
    'this.failed !== null || this.isFull(lane)',
    'false',
    scenarios,
  ],
  'the collector lets a flood fill the queue': [
    PACE,
    'queue.batchesOf(header) < BATCHES_AHEAD',
    'true',
    scenarios,
  ],
  'the collector takes an unlisted directory for deleted': [LISTING, 'unlisted.push(start);', '', scenarios],
  'the collector reads before it knows the pod': [
    COLLECTOR,
    'if (!source.isIdentified) return;',
    '',
    consent,
  ],
  'collector store: a batch is renamed before it is synced': [
    STORE,
    'writeFileSync(file, bytes);\n        fdatasyncSync(file);',
    'writeFileSync(file, bytes);',
    store,
  ],
  'collector store: a truncation is not synced': [
    STORE,
    'ftruncateSync(file, sizeBytes);\n        fdatasyncSync(file);',
    'ftruncateSync(file, sizeBytes);',
    store,
  ],
  'collector store: a rename is not synced': [
    STORE,
    "pathOf(name));\n      withFile(directory, 'r', fsyncSync);",
    'pathOf(name));',
    store,
  ],
  'collector store: the former process’s rename is not synced': [
    STORE,
    "withFile(directory, 'r', fsyncSync);\n  return {",
    'return {',
    store,
  ],
  'collector store: a deleted directory goes unnoticed': [
    STORE,
    "=== 'ENOENT') onDeleted();",
    "=== 'ENOENT');",
    store,
  ],
  'collector store: the reserve is not synced': [RESERVE, 'fdatasyncSync(descriptor);', '', store],
  'collector queue: the former process’s truncation is not synced': [
    QUEUE,
    'batch.requests.length < requests.length',
    'false',
    queue,
  ],
  'collector queue: a rewrite gives a damaged request a new checksum': [
    QUEUE,
    'later.length = 0;',
    '',
    queue,
  ],
  'collector queue: a rewrite drops the positions': [
    QUEUE,
    'header ?? { positions: {} }',
    '{ positions: {} }',
    queue,
  ],
  'collector queue: a read error counts as damage': [
    QUEUE,
    'if (!(error instanceof Damaged)) throw error;',
    '',
    queue,
  ],
  'collector queue: an unknown version is read': [QUEUE, 'header.version !== VERSION', 'false', queue],
  'collector queue: numbers begin again after a snapshot': [QUEUE, 'this.#last = this.#through;', '', queue],
  'collector queue: a deferred batch overtakes an earlier one': [
    QUEUE,
    '(batches[0]?.number ?? Infinity)',
    'Infinity',
    queue,
  ],
  'collector queue: a stop leaves a deferred batch that waited': [
    DRIVER,
    'stop.\n        this.#startSending();',
    'stop.',
    queue,
  ],
  'collector queue: tiny requests fill the disk with files': [
    QUEUE,
    'Math.max(plainBytes, REQUEST_MIN_BYTES)',
    'plainBytes',
    scenarios,
  ],
  'collector queue: another topic is written after a failed write': [
    COLLECTOR,
    'if (this.#pace.failed !== null && this.#pace.failed !== lane) return;',
    '',
    queue,
  ],
  'collector queue: the driver reads after its stop': [DRIVER, 'if (this.#isStopping) return;', '', queue],
  'collector jobs: deleted files wait for slow loggers': [
    COLLECTOR,
    'if (source.isIdentified) this.#chooseLane(tracked, nowMs);',
    '',
    jobs,
  ],
  'collector jobs: deferred lines overtake those in memory': [
    COLLECTOR,
    'lane.shares.has(tracked) && this.#pace.failed === null',
    'false',
    jobs,
  ],
  'collector jobs: a static pod that is back overtakes its deferred lines': [
    COLLECTOR,
    'this.#parts.queue.deferredOf(lane.topic.header) > 0',
    'false',
    jobs,
  ],
  'collector jobs: deferred batches stop the other containers': [
    PACE,
    'if (queue.deferredOf(header) > 0)',
    'if (false)',
    jobs,
  ],
  'collector jobs: new lines of an idle pod leave no trace': [
    PACE,
    'lane.hasUnsaved && !hasRoom',
    'false',
    jobs,
  ],
  'collector jobs: a new container leaves no trace': [
    PACE,
    'lane.isUrgent || lane.isDeferred',
    'lane.isDeferred',
    jobs,
  ],
  'collector jobs: a full disk leaves no trace': [
    COLLECTOR,
    'this.#reserve();\n      return;',
    'return;',
    jobs,
  ],
  'collector jobs: the reserve replaces the position of a running pod': [
    COLLECTOR,
    'if (!mayExist(files',
    'if (true || !mayExist(files',
    jobs,
  ],
  'collector jobs: an obsolete reserve is used': [RESERVE, 'list?.batch === batch', 'list', jobs],
  'collector pods: an unanswered question counts as absence': [
    PODS,
    'pods !== null && pod === undefined',
    'pod === undefined',
    consent,
  ],
  'collector pods: a pod with the same name answers for another': [
    PODS,
    'directoryOf(one) === directory',
    'true',
    consent,
  ],
  'collector pods: a late response replaces a newer opt-out': [
    PODS,
    ' && !this.#known.has(directory)',
    '',
    pods,
  ],
  'collector pods: an unknown pod counts as deleted': [PODS, 'named.length > 0 && ', '', pods],
  'collector pods: a saved opt-out is forgotten': [
    CONSENT,
    "withheld === 'opted-out')) return OPTED_OUT",
    "withheld === 'opted-out')) return NO_ATTRIBUTES",
    consent,
  ],
  'collector pods: a restart during an outage forgets an opt-out': [
    COLLECTOR,
    'saved === undefined ? withheldOf(tracked) : saved.withheld',
    'withheldOf(tracked)',
    consent,
  ],
  'collector pods: a static pod does not wait for its mirror pod': [
    CONSENT,
    "absentMs < ABSENT_WAIT_MS ? 'wait' : NO_ATTRIBUTES",
    'NO_ATTRIBUTES',
    consent,
  ],
  'collector pods: a Job is given up before the watch can report it': [
    CONSENT,
    "absentMs < ABSENT_WAIT_MS ? 'wait' : 'unnamed'",
    "'unnamed'",
    consent,
  ],
  'collector pods: every start skips deleted pods silently': [COLLECTOR, 'saved.size === 0', 'true', consent],
  'collector pods: a start without positions skips deleted pods silently': [
    CONSENT,
    "mayHaveMissed ? 'missed' : OPTED_OUT",
    'OPTED_OUT',
    consent,
  ],
  'collector pods: a notice is stored before its pod is known': [
    COLLECTOR,
    'if (!source.isIdentified && container.files.losses.length > 0) return undefined;',
    '',
    consent,
  ],
  'collector rare: a failed batch stays on the disk if its retry is empty': [
    COLLECTOR,
    ' || this.#pace.failed !== null)\n        queue.add',
    ')\n        queue.add',
    queue,
  ],
  'collector rare: the end of a static pod erases its new position': [
    COLLECTOR,
    ' && !isEnding(key)',
    '',
    jobs,
  ],
  'collector rare: the position of an excluded container stays for ever': [
    COLLECTOR,
    'this.#lanes[0]?.changed.set(key, null);',
    'void 0;',
    queue,
  ],
  'collector rare: a stop leaves the lines that wait for a trace': [
    COLLECTOR,
    'tracked.container.flush(false)',
    '0',
    scenarios,
  ],
  'collector rare: an error of the disk ends the sending': [
    DRIVER,
    'await insist(() => queue.settle(channel, sequel), this.#onQueueError);',
    'queue.settle(channel, sequel);',
    queue,
  ],
};

export const COLLECTOR_MUTANTS = mutantsOf(FAULTS);
