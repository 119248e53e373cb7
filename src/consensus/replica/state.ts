// What a replica knows, in one record. A comment above each group of fields of State names the only files
// that change them; every file may read them. `leading` and everything in it is shared by the files of the
// leader: leadership, members, transfer, commit, sender and session. replica.ts and failure-detector.ts update its times.
// Nothing here is durable by itself: `durable` and `log` mirror what the driver reported.

import type { Effect, Fault, ReplicaRole, StepDownReason } from './events.ts';
import type { Batches, EpochEntryMessage, Heartbeat, PreVoteAnswer, Promised } from './messages.ts';
import { UNKNOWN_VERSION } from './position.ts';
import type { Rules } from './rules.ts';
import type { Timings } from './timings.ts';
import type {
  Claim,
  DurableState,
  EpochEntry,
  LeaderEntry,
  LogView,
  Member,
  MemberSet,
  MembersVersion,
  OffsetRange,
  Position,
  RegisterSnapshot,
  RegisterValue,
  Seed,
} from './types.ts';

export interface Config {
  readonly self: Member;
  /** Base URL of this logger's HTTP API, for the register. */
  readonly api: string;
  /** Ids of the first members; used only before a register exists, and to let the rest of them join. */
  readonly bootstrap: readonly string[];
  readonly timings: Timings;
  readonly rules: Rules;
  /** A new UUID at each call. */
  readonly newIncarnation: () => string;
  /** Set if a new log begins with a backup. Returns it, why it is not at hand, or null if the log may begin empty. */
  readonly seed?: () => Seed | string | null;
}

/** Our view of the log. `end` moves with each append; the rest moves when the driver reports. */
export interface LogState {
  first: number;
  end: number;
  /** Everything below this offset is on disk. */
  syncedEnd: number;
  generation: number;
  /** Durable, each with its records below it. */
  epochs: readonly EpochEntry[];
  /** A change of the log is in progress. Until it ends, nothing may be appended, promised or shown to a sender. */
  changing: boolean;
  /** A `sync` effect is unanswered. */
  syncing: boolean;
  trimming: boolean;
  /** Highest offset of a `trim` effect so far. Only whole segments are deleted, so `first` may stay below it. */
  trimAsked: number;
}

export interface Link {
  readonly link: number;
  readonly peer: Member;
  /** Its pre-vote has shown a log. This only decides what an operator is told. */
  hasLog?: boolean;
}

/** The leader with the highest claim that we know of, if it is another replica. */
export interface KnownLeader {
  readonly claim: Claim;
  readonly id: string;
  uid: string | null;
  api: string;
  /** It accepts records, so clients may be sent there. */
  established: boolean;
  heardMs: number;
  /** Until then it does not count as lost, connected or not: a new leader needs time to be heard. 0 once we heard it. */
  graceUntilMs: number;
  /** Its process reported that it does not lead, or its connection broke. */
  gone: boolean;
}

export interface Candidate {
  readonly attempt: number;
  /** The claim of the leader that named us in a transfer; null in any other election. */
  readonly transfer: Claim | null;
  /**
   * `pre-vote`: asks the others. `taking`: writes the register. `unsure`: the outcome of that write is unknown. `taken`: the
   * register names us, and we wait for the leader that hands over to us.
   */
  phase: 'pre-vote' | 'taking' | 'unsure' | 'taken';
  readonly startedMs: number;
  /** When the register was taken; 0 before. */
  takenMs: number;
  retryAtMs: number;
  /** The value whose index our write will check. Its members are the electorate (rule 6). */
  readonly seen: RegisterSnapshot;
  readonly answers: Map<string, PreVoteAnswer>;
  claim: Claim | null;
  value: RegisterValue | null;
  session: string | null;
  /** Rule 6, lost register: all members must promise, not just a majority. */
  quorum: 'majority' | 'all';
  /** Rule 6: an operator allowed this election without the missing members. */
  forced: boolean;
}

export interface Follower {
  readonly uid: string;
  readonly link: number;
  /** 0 while no stream is open. */
  stream: number;
  /** In this epoch it has our log on disk up to here. */
  position: Position;
  /** Rule 4: its log is a prefix of ours and the entry of this epoch is on its disk. */
  matched: boolean;
  /** The position in its promise. Valid until the first stream, because nothing changes its log before. */
  promised: Position | null;
  /** The version of the newest members that it reported as stored. */
  membersVersion: MembersVersion;
  retryAtMs: number;
}

export interface Change {
  readonly members: readonly Member[];
  phase: 'counting' | 'writing' | 'unsure' | 'saving';
  readonly startedMs: number;
  /** The version in the last write sent. In phase `saving`, the version in the write that succeeded. */
  version: MembersVersion;
}

export interface Transfer {
  readonly uid: string;
  /** When the leader gives up or, in phase `storing`, drains anyway. */
  deadlineMs: number;
  /** End of the log when the transfer began. The target is named only once it has everything below on disk. */
  readonly reachEnd: number;
  /**
   * `nearing`: the target catches up. `named`: it was told to take the register. `storing`: it has the register, and we store its
   * claim. `draining`: we accept no more records.
   */
  phase: 'nearing' | 'named' | 'storing' | 'draining';
  /** When the phase `draining` began; 0 before. */
  drainingSinceMs: number;
  /** The target's claim and address once it has the register; null before. */
  successor: { readonly claim: Claim; readonly entry: LeaderEntry } | null;
}

/** What a vote or a promise contains about the voter's log. */
export type VoterLog = Pick<Promised, 'position' | 'uncertain' | 'upperBound'>;

export interface Confirmation {
  readonly request: number;
  readonly round: number;
  readonly deadlineMs: number;
}

export interface Leadership {
  readonly claim: Claim;
  readonly quorum: 'majority' | 'all';
  /**
   * `promising`: collects promises. `adopting`: fetches what it lacks from the member with the highest position. `starting`:
   * stores the entry of its epoch. `serving`: accepts records.
   */
  phase: 'promising' | 'adopting' | 'starting' | 'serving';
  /** Rule 6: the members that count, as in the register. Changed only when the outcome of a write is known and stored. */
  members: readonly Member[];
  membersVersion: MembersVersion;
  session: string | null;
  /** Highest revision that we have tried to write. */
  revision: number;
  /** Highest revision known to be written. If the register has a lower one, Consul was restored from a backup. */
  settledRevision: number;
  readonly promises: Map<string, VoterLog>;
  readonly followers: Map<string, Follower>;
  /** For each follower that disconnected, by uid: the highest position that it had acknowledged in this epoch. */
  readonly acknowledged: Map<string, Position>;
  /** When each peer last answered in this epoch. */
  readonly heardMs: Map<string, number>;
  /** Grows as long as an adoption makes progress. */
  progress: number;
  adoptFrom: { readonly uid: string; readonly position: Position; readonly link: number } | null;
  /** Rule 3: end of the log when the epoch began; null before. */
  start: number | null;
  /** When the phase, the adoption or the commit last made progress, or when records began to wait. */
  movedMs: number;
  change: Change | null;
  transfer: Transfer | null;
  confirmations: Confirmation[];
  /** Identities of the replicas that answered the current round. */
  readonly confirmed: Set<string>;
  confirmRound: number;
}

/** The sending end of a stream (rule 4, and rule 2's adoption). */
export interface Sender {
  readonly link: number;
  readonly stream: number;
  readonly epoch: number;
  readonly purpose: 'follow' | 'adopt';
  phase: 'matching' | 'streaming';
}

/** The receiving end of a stream. */
export interface Receiver {
  readonly link: number;
  readonly stream: number;
  readonly claim: Claim;
  readonly purpose: 'follow' | 'adopt';
  phase: 'opening' | 'matching' | 'truncating' | 'ready';
  /** Entries are ignored from now on. */
  closed: boolean;
  /** Entries that wait until a change of the log has ended. */
  inbox: (Batches | EpochEntryMessage)[];
  inboxBytes: number;
  /** The sender's commit, as received in this stream; -1 before the first one. */
  leaderCommit: number;
  leaderFirst: number;
  acked: Position | null;
}

export interface State {
  readonly config: Config;

  // Changed by replica.ts.
  nowMs: number;
  links: Map<number, Link>;
  byUid: Map<string, Link>;
  /** Ids that should be members; null: those in the register and the configured ones. */
  wanted: readonly string[] | null;
  /** True once this logger stops: it no longer runs for leader. */
  retired: boolean;
  role: ReplicaRole;
  heartbeat: Heartbeat;

  // Changed by step-down.ts and replica.ts.
  roleReason: StepDownReason | null;

  // Changed by state.ts and replica.ts.
  effects: Effect[];

  // Changed by state.ts.
  tokens: number;
  streams: number;
  lastNote: string;
  faulted: boolean;

  // Changed by journal.ts.
  log: LogState;
  commit: number;
  /** Rule 2: the log may lack records that this replica acknowledged. `durable` follows. */
  uncertain: boolean;

  // Changed by promise.ts.
  /** In memory, raised at once; `durable` follows. Rule 2. */
  promised: Claim | null;
  durable: DurableState;
  storing: { readonly token: number; readonly state: DurableState } | null;
  /** A promise request whose answer waits for the disk. */
  promiseOwed: { readonly link: number; readonly claim: Claim; readonly electorate: MemberSet } | null;

  // Changed by register.ts.
  seen: RegisterSnapshot | null;
  /** The newest members known, from the register or from a leader; stored with the promise. */
  membersSeen: readonly Member[];
  /** The version of `membersSeen`. Never decreases, even across restarts. */
  membersVersion: MembersVersion;
  /** Epoch and revision of the newest register value seen since the start. */
  newest: { readonly epoch: number; readonly revision: number };
  reading: { readonly token: number; readonly seenIndex: number } | null;
  readWanted: boolean;
  readAtMs: number;
  writing: {
    readonly token: number;
    readonly kind: 'take' | 'retake' | 'change';
    readonly value: RegisterValue;
    readonly session: string;
  } | null;

  // Changed by session.ts.
  opening: boolean;
  /** Sessions of past leaderships. */
  pastSessions: { readonly session: string; readonly fromMs: number; readonly untilMs: number }[];

  // Changed by session.ts and election.ts.
  /** Opened in advance, because a takeover would otherwise wait for the round trip. Each leadership uses one. */
  session: string | null;

  // Changed by session.ts, transfer.ts and step-down.ts.
  openAtMs: number;

  // Changed by failure-detector.ts.
  leader: KnownLeader | null;
  /** When the leader was lost; null while there is one. */
  lostSinceMs: number | null;

  // Changed by election.ts.
  yieldUntilMs: number;
  attempts: number;
  /** The answers to the last pre-vote that failed. */
  lastAnswers: ReadonlyMap<string, PreVoteAnswer>;

  // Changed by election.ts and step-down.ts. electorate.ts and transfer.ts also change its fields.
  candidate: Candidate | null;

  // Changed by transfer.ts, election.ts and step-down.ts.
  /** Our leader asked us to take over; valid until `untilMs`. */
  takeOver: { readonly claim: Claim; readonly untilMs: number } | null;

  // Changed by election.ts, step-down.ts and failure-detector.ts.
  electionAtMs: number;

  // Changed by leaderless.ts.
  /** Rule 6: the operator allows a rebuild until then. */
  rebuild: { readonly empty: boolean; readonly untilMs: number } | null;

  // Changed by leaderless.ts and journal.ts.
  /** Rule 2: until then, the operator allows an election without these offsets. `becomeCertain` ends it earlier. */
  givenUp: (OffsetRange & { readonly untilMs: number }) | null;

  // Changed by leadership.ts and step-down.ts.
  leading: Leadership | null;

  // Changed by sender.ts.
  senders: Map<number, Sender>;

  // Changed by receiver.ts.
  receiver: Receiver | null;
  /** The leader to notify once its members are stored here. Like an acknowledgement, void after a higher promise. */
  membersOwed: {
    readonly link: number;
    readonly epoch: number;
    readonly stream: number;
    readonly version: MembersVersion;
  } | null;
}

export interface Initial {
  readonly log: LogView;
  readonly commit: number;
  readonly durable: DurableState;
}

export function createState(config: Config, { log, commit, durable }: Initial, nowMs: number): State {
  const promised =
    durable.promisedIncarnation === null
      ? null
      : { epoch: durable.promisedEpoch, incarnation: durable.promisedIncarnation };
  const promisedEpoch = promised?.epoch ?? 0;
  return {
    config,
    nowMs,
    effects: [],
    log: { ...log, changing: false, syncing: false, trimming: false, trimAsked: 0 },
    commit,
    promised,
    durable,
    storing: null,
    uncertain: durable.uncertain === true,
    promiseOwed: null,
    links: new Map(),
    byUid: new Map(),
    seen: null,
    membersSeen: durable.members,
    membersVersion: config.rules.versionStored ? durable.membersVersion : UNKNOWN_VERSION,
    membersOwed: null,
    newest: { epoch: 0, revision: 0 },
    reading: null,
    readWanted: false,
    readAtMs: 0,
    writing: null,
    session: null,
    opening: false,
    openAtMs: 0,
    pastSessions: [],
    leader: null,
    lostSinceMs: null,
    yieldUntilMs: 0,
    electionAtMs: 0,
    candidate: null,
    attempts: 0,
    takeOver: null,
    lastAnswers: new Map(),
    rebuild: null,
    givenUp: null,
    retired: false,
    leading: null,
    senders: new Map(),
    receiver: null,
    wanted: null,
    role: { kind: 'leaderless', epoch: promisedEpoch },
    roleReason: null,
    heartbeat: { promisedEpoch, claim: null, established: false },
    lastNote: '',
    tokens: 0,
    streams: 0,
    faulted: false,
  };
}

export const emit = (s: State, effect: Effect): void => {
  s.effects.push(effect);
};

export const nextToken = (s: State): number => {
  s.tokens += 1;
  return s.tokens;
};

export const nextStream = (s: State): number => {
  s.streams += 1;
  return s.streams;
};

/** Emits a line for the log, unless it repeats the last one. */
export const note = (s: State, text: string): void => {
  if (text === s.lastNote) return;
  s.lastNote = text;
  emit(s, { type: 'note', text });
};

/** Stops this replica for good: it ignores every later event. */
export const fault = (s: State, kind: Fault, text: string): void => {
  emit(s, { type: 'fault', fault: kind, text });
  s.faulted = true;
};
