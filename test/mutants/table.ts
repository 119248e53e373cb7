// Faults that a change could bring back, as text replaced in the sources, each with the tests that must
// detect it. Faults that a named rule of the core prevents are in test/simulation/mutants.ts; this table has
// the others.

import { ACCESS_MUTANTS } from './access.ts';
import { ALERT_MUTANTS } from './alerts.ts';
import { AUDIT_MUTANTS } from './audit.ts';
import { BACKUP_MUTANTS } from './backups.ts';
import { BLOCK_COPY_MUTANTS } from './block-copies.ts';
import { BUCKET_MUTANTS } from './bucket.ts';
import { BUCKET_INDEX_MUTANTS } from './bucket-index.ts';
import { BUDGET_MUTANTS } from './budgets.ts';
import { CLEANER_MUTANTS } from './cleaner.ts';
import { COLLECTOR_MUTANTS } from './collector.ts';
import { COVERAGE_MUTANTS } from './coverage.ts';
import { DEPOSED_MUTANTS } from './deposed.ts';
import { EMBEDDED_MUTANTS } from './embedded.ts';
import { ERASURE_MUTANTS } from './erasure.ts';
import { EXPIRY_MUTANTS } from './expiry.ts';
import { KEEPING_MUTANTS } from './keeping.ts';
import { LINE_ERASURE_MUTANTS } from './line-erasure.ts';
import { LOG_FILE_MUTANTS } from './log-files.ts';
import { MERGED_DAYS_MUTANTS } from './merged-days.ts';
import { MERGING_MUTANTS } from './merging.ts';
import { OWNER_MUTANTS } from './owners.ts';
import { PACK_MUTANTS } from './packs.ts';
import { PARSER_MUTANTS } from './parser.ts';
import { PLACEMENT_MUTANTS } from './placement.ts';
import { PROOF_MUTANTS } from './proofs.ts';
import { REBUILD_MUTANTS } from './rebuild.ts';
import { REMOTE_MUTANTS } from './remote.ts';
import { REPEAT_MUTANTS } from './repeats.ts';
import { RESTORE_MUTANTS } from './restore.ts';
import { REVISION_MUTANTS } from './revisions.ts';
import { ROUTE_MUTANTS } from './routes.ts';
import { SCAN_MUTANTS } from './scans.ts';
import { SCRUB_MUTANTS } from './scrub.ts';
import { INDEX_MUTANTS } from './search-index.ts';
import { SERVICE_MUTANTS } from './service.ts';
import { SEVERAL_TOPICS_MUTANTS } from './several-topics.ts';
import { SHIPPING_MUTANTS } from './shipping.ts';
import { SOCKET_MUTANTS } from './sockets.ts';
import { SPACE_MUTANTS } from './space.ts';
import { STALL_MUTANTS } from './stalls.ts';
import { TROUBLE_MUTANTS } from './trouble.ts';
import { WATCHER_MUTANTS } from './watcher.ts';
import { WIRING_MUTANTS } from './wiring.ts';

/** What to run: test files, or the simulation with the seeds from 1 on, either a schedule or random use. */
export type Command =
  | { readonly tests: readonly string[] }
  | { readonly schedule: string; readonly seeds?: number }
  | { readonly mode: 'service' | 'packs' | 'bucket'; readonly seeds: number };

export interface SourceMutant {
  readonly file: string;
  /** Must occur exactly once in the file. */
  readonly find: string;
  readonly replace: string;
  /** Must fail with the mutant and pass without it. */
  readonly killedBy: Command;
}

const safety: Command = { tests: ['test/unit/consensus/replica/safety.test.ts'] };
const stories: Command = { tests: ['test/unit/consensus/replica/stories.test.ts'] };
const leaderless: Command = { tests: ['test/unit/consensus/replica/leaderless.test.ts'] };
const restored: Command = { tests: ['test/unit/consensus/replica/restored-consul.test.ts'] };

export const SOURCE_MUTANTS: Readonly<Record<string, SourceMutant>> = {
  'a promise counts though its connection is lost before the epoch starts': {
    file: 'src/consensus/replica/leadership.ts',
    find: "  if (leading.phase === 'promising' || leading.phase === 'adopting') leading.promises.delete(identity);\n",
    replace: '  void identity;\n',
    killedBy: { schedule: 'promiseThenBreak' },
  },
  'the driver says that a promise is stored when the save begins': {
    file: 'src/logger/driver/log-runner.ts',
    find: 'void this.#untilRoom(() => this.#state.save(state)).then(() =>',
    replace: 'void this.#untilRoom(() => this.#state.save(state));\n    void Promise.resolve().then(() =>',
    killedBy: { schedule: 'promiseBeforeDisk' },
  },
  'another incarnation of the promised epoch is promised too': {
    file: 'src/consensus/replica/predicates.ts',
    find: 'claim.epoch > promisedEpoch(s) || sameClaim(claim, s.promised)',
    replace: 'claim.epoch >= promisedEpoch(s)',
    killedBy: safety,
  },
  'a refusal by the own epoch is ignored': {
    file: 'src/consensus/replica/step-down.ts',
    find: "  stepDown(s, 'same-epoch');\n",
    replace: '',
    killedBy: restored,
  },
  'a register is not old though a voter knows a later epoch': {
    file: 'src/consensus/replica/electorate.ts',
    find: 'given.knownEpoch > epoch ||',
    replace: '',
    killedBy: safety,
  },
  'joint counting ends before the new members are stored by the leader': {
    file: 'src/consensus/replica/members.ts',
    find: 'if (!sameMembers(s.durable.members, members) || !areMembersStored(s, { version })) return false;',
    replace: '',
    killedBy: safety,
  },
  'a register is rebuilt though its members do not agree': {
    file: 'src/consensus/replica/electorate.ts',
    find: 'return given?.yes !== true || !agrees(s, given);',
    replace: 'return given?.yes !== true;',
    killedBy: safety,
  },
  'a majority of the promises is enough for a rebuild': {
    file: 'src/consensus/replica/electorate.ts',
    find: "candidate.quorum = 'all';",
    replace: "candidate.quorum = 'majority';",
    killedBy: stories,
  },
  'a first start does not wait for the answer of each connected logger': {
    file: 'src/consensus/replica/electorate.ts',
    find: 'if (!allAnswered(s, candidate) || !',
    replace: 'if (!',
    killedBy: safety,
  },
  'a rebuild by an operator leaves out a connected member that is ahead': {
    file: 'src/consensus/replica/electorate.ts',
    find: ' || !hasWaited(s) || !allAgree(s, candidate)) return null;',
    replace: ') return null;',
    killedBy: safety,
  },
  'a log begins empty though a connected logger has records': {
    file: 'src/consensus/replica/electorate.ts',
    find: 'empty || (candidate.forced && position.end === 0)',
    replace: 'empty || candidate.forced',
    killedBy: leaderless,
  },
  'loggers that read a register begin empty once it is deleted': {
    file: 'src/consensus/replica/electorate.ts',
    find: 'candidate.forced = s.rebuild?.empty === true;',
    replace: 'candidate.forced = true;',
    killedBy: leaderless,
  },
  'a confirmation joins the round under way': {
    file: 'src/consensus/replica/commit.ts',
    find: 'const round = leading.confirmRound + 1;',
    replace: 'const round = Math.max(1, leading.confirmRound);',
    killedBy: safety,
  },
  'the lock is retaken with the old members after a change': {
    file: 'src/consensus/replica/session.ts',
    find: 'const { members, version } = settledMembers(leading);',
    replace: 'const { members, membersVersion: version } = leading;',
    killedBy: safety,
  },
  'a leader leads before its own promise is on disk': {
    file: 'src/consensus/replica/leadership.ts',
    find: 'if (!promiseHolds(s) || !isSettled(s)) return;',
    replace: 'if (!isSettled(s)) return;',
    killedBy: safety,
  },
  'who was removed from the members may run': {
    file: 'src/consensus/replica/predicates.ts',
    find: '  isMember(s, value && !isOld(s, value) ? value.members : s.membersSeen) ||\n  (value === null && (s.membersSeen.length === 0 || s.rebuild?.empty === true));',
    replace: '  isMember(s, value?.members ?? []) || true;',
    killedBy: safety,
  },
  'the driver answers linearizable reads without asking a majority': {
    file: 'src/logger/driver/driver.ts',
    find: '    await this.#requests.confirm();\n',
    replace: '',
    killedBy: { schedule: 'replacedReader' },
  },
  'appends that were held reach the log after the leadership': {
    file: 'src/logger/driver/driver.ts',
    find: 'effect.held || this.#replica.state.leading === null',
    replace: 'effect.held',
    killedBy: { schedule: 'heldAppends' },
  },
  'a commit below the start of the epoch is called current': {
    file: 'src/logger/driver/status.ts',
    find: 'if (!epochEntry || commit < epochEntry.start) return false;',
    replace: 'if (!epochEntry) return false;',
    killedBy: { tests: ['test/unit/logger/driver/status.test.ts'] },
  },
  "a truncation misses a producer's batch right at its end": {
    file: 'src/storage/log/tables/producers.ts',
    find: '.offset >= offset;',
    replace: '.offset > offset;',
    killedBy: { tests: ['test/unit/storage/log/tables/producers.test.ts'] },
  },
  'a damaged batch of a peer is appended': {
    file: 'src/logger/driver/log-runner.ts',
    find: 'if (problem === null) continue;',
    replace: 'if (problem !== "") continue;',
    killedBy: { tests: ['test/unit/logger/driver/log-runner.test.ts'] },
  },
  'epoch entries are removed before the records above them': {
    file: 'src/logger/driver/log-runner.ts',
    find: 'if (end < this.#log.end) await this.#log.truncate(end);\n    if ((this.#log.epochs.at(-1)?.epoch ?? 0) > sharedEpoch) await this.#log.truncateEpochsAbove(sharedEpoch);',
    replace:
      'if ((this.#log.epochs.at(-1)?.epoch ?? 0) > sharedEpoch) await this.#log.truncateEpochsAbove(sharedEpoch);\n    if (end < this.#log.end) await this.#log.truncate(end);',
    killedBy: { tests: ['test/unit/logger/driver/log-runner.test.ts'] },
  },
  'a truncation keeps the producer table': {
    file: 'src/storage/log/tables/tables.ts',
    find: 'if (this.#producers.touchedFrom(end))',
    replace: 'if (!this.#producers.touchedFrom(end))',
    killedBy: { tests: ['test/unit/storage/log/truncate.test.ts'] },
  },
  'what was found in the state file is not stored again': {
    file: 'src/storage/log/disk/state-file.ts',
    find: 'for (const at of [0, middle])',
    replace: 'for (const at of [0, middle].slice(2))',
    killedBy: { schedule: 'promiseInCache' },
  },
  'records are stamped by the clock of the leader': {
    file: 'src/logger/driver/log-time.ts',
    find: 'return Math.floor(this.#settled ? advanced(this.#settled, nowMs) : this.#estimate(nowMs));',
    replace: 'return Math.floor(this.#options.wall());',
    killedBy: { schedule: 'leapingClock' },
  },
  'log time settles on the first clocks heard': {
    file: 'src/logger/driver/log-time.ts',
    find: 'if (notPassedMs - reachedMs <= CLOCKS_AGREE_MS)',
    replace: 'if (Number.isFinite(reachedMs))',
    killedBy: { schedule: 'splitClocksFromStart' },
  },
  'the settled time of another logger is ignored': {
    file: 'src/logger/driver/log-time.ts',
    find: '    this.#told = told;\n',
    replace: '',
    killedBy: { schedule: 'splitClocksAfterRestart' },
  },
  'the clock of Consul is ignored': {
    file: 'src/logger/driver/driver.ts',
    find: 'options.consulTimeMs?.() ?? null',
    replace: 'null',
    killedBy: { schedule: 'splitClocksFromStart' },
  },
  'of two clocks the later one is taken': {
    file: 'src/logger/driver/log-time.ts',
    find: 'return nearestMs;',
    replace: 'return notPassedMs;',
    killedBy: { schedule: 'splitClocksOfTwo' },
  },
  'the clock of Consul outvotes the members': {
    file: 'src/logger/driver/log-time.ts',
    find: 'if (notPassedMs - reachedMs <= CLOCKS_AGREE_MS)',
    replace:
      'if (this.#options.consul() !== null)\n this.#settled = { timeMs: this.#options.consul() ?? 0, atMs: nowMs };\n if (false)',
    killedBy: { tests: ['test/unit/logger/driver/log-time.test.ts'] },
  },
  'a clock that is behind the log is believed': {
    file: 'src/logger/driver/log-time.ts',
    find: 'clockMs >= lastTimestampMs() - CLOCK_WRONG_MS',
    replace: 'clockMs >= 0',
    killedBy: { tests: ['test/unit/logger/driver/log-time.test.ts'] },
  },
  'an echo from before a pause counts as a fresh clock reading': {
    file: 'src/consensus/peers/heartbeat-sender.ts',
    find: 'isStale ? null : wallMs',
    replace: 'wallMs',
    killedBy: { tests: ['test/unit/consensus/peers/heartbeats.test.ts'] },
  },
  'a slow link counts as a pause': {
    file: 'src/consensus/peers/pause-detector.ts',
    find: 'this.#resumedMs - askedMs',
    replace: 'arrivedMs - askedMs',
    killedBy: { tests: ['test/unit/consensus/peers/pause-detector.test.ts'] },
  },
  'a suspended logger keeps its log time': {
    file: 'src/logger/driver/log-time.ts',
    find: '    this.#settled = told;\n',
    replace: '',
    killedBy: { tests: ['test/unit/logger/driver/log-time.test.ts'] },
  },
  'the clocks of the first members count as a majority': {
    file: 'src/logger/driver/log-time.ts',
    find: 'Math.max(uids.length, wanted())',
    replace: 'uids.length',
    killedBy: { schedule: 'splitClocksOfFive' },
  },
  'retention goes by the clock of the leader': {
    file: 'src/logger/driver/log-time.ts',
    find: 'return Math.min(reachedMs, this.#settled?.timeMs ?? reachedMs);',
    replace: 'return this.#options.wall() + 0 * reachedMs;',
    killedBy: { schedule: 'leapingClock' },
  },
  'a promise is saved while the second copy is in doubt': {
    file: 'src/storage/log/disk/state-file.ts',
    find: '    await this.#copy();\n    const text',
    replace: '    const text',
    killedBy: { tests: ['test/unit/storage/log/disk/state-file.test.ts'] },
  },
  'a topic is created though there is one with its name': {
    file: 'src/storage/log/tables/topic-table.ts',
    find: ' && !this.named(name)',
    replace: '',
    killedBy: { tests: ['test/unit/storage/log/tables/default-name.test.ts'] },
  },
  'a topic inherits the producers of a deleted one with its number': {
    file: 'src/storage/log/tables/producers.ts',
    find: 'lastBatch(entry).offset > createdAt',
    replace: 'createdAt >= -1',
    killedBy: { schedule: 'topicCreatedAgain' },
  },
  'a topic goes on at the end of a deleted one with its number': {
    file: 'src/storage/log/tables/topic-table.ts',
    find: 'this.#ends[number] = 0;',
    replace: '',
    killedBy: { schedule: 'topicCreatedAgain' },
  },
  'a number is used again before its deletion is committed': {
    file: 'src/storage/log/tables/topics.ts',
    find: 'numbersFreeBelow(this.#commit,',
    replace: 'numbersFreeBelow(this.#end,',
    killedBy: { schedule: 'numberOfUndoneDeletion' },
  },
  'a partition keeps the runs of a deleted one with its number': {
    file: 'src/storage/log/segments/topic-runs.ts',
    find: 'endOf(known) === batch.offset ?',
    replace: 'true ?',
    killedBy: { schedule: 'numberPassedOn' },
  },
  'an append to a deleted topic reaches the next one with its number': {
    file: 'src/storage/operations/partition-access.ts',
    find: 'this.#isIn(atEnd) || !atEnd.isOpen(number)',
    replace: 'atEnd',
    killedBy: { tests: ['test/unit/storage/operations/topic-changes.test.ts'] },
  },
  'a producer has the same sequences in all topics': {
    file: 'src/storage/log/tables/producers.ts',
    find: '(BigInt(topic) << BigInt(KEY_ID_BITS)) | id',
    replace: 'id',
    killedBy: { schedule: 'producerOfTwoTopics' },
  },
  "a group's commit is acknowledged before it is stored": {
    file: 'src/storage/groups/coordinator.ts',
    find: 'await this.#offsetChanges.whileStoring(id, store([{ commitOffsets: { group: id, offsets } }]));',
    replace: 'store([{ commitOffsets: { group: id, offsets } }]).catch(() => {});',
    killedBy: { schedule: 'offsetAfterTruncation' },
  },
  "a replaced leader reports a group's offsets": {
    file: 'src/storage/groups/coordinator.ts',
    find: ', this.#parts.confirmLeadership()',
    replace: '',
    killedBy: { schedule: 'replacedCoordinator' },
  },
  'a commit that a rename overtakes stays under the former name': {
    file: 'src/storage/log/tables/topic-table.ts',
    find: 'underNewName(command, this.#renamed)',
    replace: 'command',
    killedBy: { schedule: 'offsetAfterRename' },
  },
  'a batch is written before its format level': {
    file: 'src/storage/log/segments/writer.ts',
    find: 'while (!format.isStored) await format.store();',
    replace: '',
    killedBy: { tests: ['test/unit/storage/log/format/format.test.ts'] },
  },
  "a new topic inherits a group's offset in a deleted one": {
    file: 'src/storage/log/tables/topic-table.ts',
    find: 'this.#groups.deleteTopic(name);',
    replace: '',
    killedBy: { schedule: 'offsetOfDeletedTopic' },
  },
  "a group's generation starts over after a failover": {
    file: 'src/storage/groups/classic-group.ts',
    find: 'this.#generation = stored.generation;',
    replace: '',
    killedBy: { schedule: 'generationAfterFailover' },
  },
  "a group's assignment is answered before it is stored": {
    file: 'src/storage/groups/classic-group.ts',
    find: 'await this.#parts.store([this.#stored(assignmentOf)]);',
    replace: 'this.#parts.after(50, () => void this.#parts.store([this.#stored(assignmentOf)]));',
    killedBy: { schedule: 'generationAfterFailover' },
  },
  "a group's epoch starts over after a failover": {
    file: 'src/storage/groups/consumer-group.ts',
    find: 'this.#epoch = stored?.epoch ?? 0;',
    replace: '',
    killedBy: { schedule: 'memberEpochAfterFailover' },
  },
  "a group's partitions share one offset": {
    file: 'src/storage/groups/offsets.ts',
    find: 'held === undefined || partitionOf(held) === partitionOf(offset)',
    replace: 'true',
    killedBy: { schedule: 'partitionsAfterFailover' },
  },
  'a group does not notice added partitions': {
    file: 'src/storage/operations/groups.ts',
    find: ' && partitions.length === known.partitions',
    replace: '',
    killedBy: { schedule: 'partitionsAfterFailover' },
  },
  'a member gets a partition that its former owner may still read': {
    file: 'src/storage/groups/consumer-group.ts',
    find: '[...other.state.assigned, ...other.state.revoking]',
    replace: 'other.state.assigned',
    killedBy: { schedule: 'partitionsAfterFailover' },
  },
  'Fetch reports offsets of a topic that was deleted during the read': {
    file: 'src/interfaces/kafka/handlers/fetch.ts',
    find: 'log !== null && isDeleted(log, context.service)',
    replace: 'false',
    killedBy: { schedule: 'readsDuringDeletion' },
  },
  'Fetch waits for a topic that was deleted during the read': {
    file: 'src/interfaces/kafka/handlers/fetch.ts',
    find: 'if (due.some(({ log }) => isDeleted(log, service))) return;',
    replace: '',
    killedBy: { schedule: 'readsDuringDeletion' },
  },
  'a replaced leader denies a topic that its successor has created': {
    file: 'src/storage/operations/topic-changes.ts',
    find: 'if (topics.find({ name }) === undefined) await replicated.confirmLeadership();',
    replace: 'void replicated;',
    killedBy: { schedule: 'deletionAtReplacedLeader' },
  },
  ...PROOF_MUTANTS,
  ...SERVICE_MUTANTS,
  ...BUCKET_MUTANTS,
  ...BUCKET_INDEX_MUTANTS,
  ...EMBEDDED_MUTANTS,
  ...REVISION_MUTANTS,
  ...REBUILD_MUTANTS,
  ...PARSER_MUTANTS,
  ...MERGED_DAYS_MUTANTS,
  ...BACKUP_MUTANTS,
  ...KEEPING_MUTANTS,
  ...BUDGET_MUTANTS,
  ...RESTORE_MUTANTS,
  ...ROUTE_MUTANTS,
  ...REMOTE_MUTANTS,
  ...REPEAT_MUTANTS,
  ...SCRUB_MUTANTS,
  ...PACK_MUTANTS,
  ...SPACE_MUTANTS,
  ...STALL_MUTANTS,
  ...SOCKET_MUTANTS,
  ...PLACEMENT_MUTANTS,
  ...SEVERAL_TOPICS_MUTANTS,
  ...COVERAGE_MUTANTS,
  ...WIRING_MUTANTS,
  ...COLLECTOR_MUTANTS,
  ...LOG_FILE_MUTANTS,
  ...SHIPPING_MUTANTS,
  ...ACCESS_MUTANTS,
  ...OWNER_MUTANTS,
  ...EXPIRY_MUTANTS,
  ...DEPOSED_MUTANTS,
  ...SCAN_MUTANTS,
  ...ALERT_MUTANTS,
  ...AUDIT_MUTANTS,
  ...INDEX_MUTANTS,
  ...BLOCK_COPY_MUTANTS,
  ...TROUBLE_MUTANTS,
  ...WATCHER_MUTANTS,
  ...CLEANER_MUTANTS,
  ...ERASURE_MUTANTS,
  ...LINE_ERASURE_MUTANTS,
  ...MERGING_MUTANTS,
};

/** The source with the mutant applied; null if it does not apply. */
export function mutated(source: string, { find, replace }: SourceMutant): string | null {
  const parts = source.split(find);
  return parts.length === 2 ? parts.join(replace) : null;
}
