// Switches for the rules of the protocol. The product always runs with all of them. Only the simulation
// (test/simulation) turns single rules off, to prove that its checks detect the fault that each rule
// prevents.

export interface Rules {
  /** Rule 2: a promise is answered only when it is on disk. */
  readonly promiseStored: boolean;
  /** Rule 2: the answer waits until every appended byte is on disk, and its position includes it. */
  readonly promiseCoversAll: boolean;
  /** Rule 2: after a promise to a higher claim, entries of older streams are ignored. */
  readonly promiseCheckedOnAppend: boolean;
  /** Rule 2: after a promise, no acknowledgement for a lower epoch is sent. */
  readonly lateAckVoid: boolean;
  /** Rule 2: positions compare by epoch first, not by their end alone. */
  readonly positionByEpoch: boolean;
  /** Rule 2: the leader adopts the highest position before its epoch starts. */
  readonly adoptHighest: boolean;
  /** Rule 2: an uncertain voter does not count like a certain one. */
  readonly certainCounted: boolean;
  /** Rule 2: an uncertain voter counts only if a voter's position reaches its upper bound, or all members promise. */
  readonly boundReached: boolean;
  /** Rule 1: a process that restarts never resumes an epoch. */
  readonly noResumption: boolean;
  /** Rule 3: an epoch entry is stored only after all records below its start. */
  readonly epochAfterLog: boolean;
  /** Rule 4: matching is skipped only if the leader's log contains the whole log. An equal end does not prove that. */
  readonly wholeLogShared: boolean;
  /** Rule 4: a follower truncates what its leader lacks. */
  readonly followerTruncates: boolean;
  /** Rule 4: a follower acknowledges after fsync. */
  readonly ackAfterSync: boolean;
  /** Rule 4: a follower adopts the leader's commit only once matched. */
  readonly commitOnceMatched: boolean;
  /** Rule 5: only acknowledgements of matched followers in this epoch count. */
  readonly ownEpochOnly: boolean;
  /** Rule 5: nothing is committed below the start of the epoch. */
  readonly epochStart: boolean;
  /** Rule 5: majorities, not single acknowledgements. */
  readonly majority: boolean;
  /** Rule 5: a sync counts only in the generation in which it was issued. */
  readonly generationChecked: boolean;
  /** Rule 6: both sets count during a change. */
  readonly jointCounting: boolean;
  /** Rule 6: joint counting ends only when the outcome is known. */
  readonly jointUntilKnown: boolean;
  /** Rule 6: joint counting ends only when majorities of both sets have stored the new one. */
  readonly changeKnown: boolean;
  /** Rule 6: the version of the newest known members is kept across restarts. */
  readonly versionStored: boolean;
  /** Rule 6: a register is old when a voter knows a later epoch or newer members. */
  readonly votersAsked: boolean;
  /** Rule 6: a voter does not count for a claim if it knows newer members than the electorate. */
  readonly electorateChecked: boolean;
  /** Rule 6: a member is its uid, not its id. */
  readonly uidChecked: boolean;
}

export const ALL_RULES: Rules = {
  promiseStored: true,
  promiseCoversAll: true,
  promiseCheckedOnAppend: true,
  lateAckVoid: true,
  positionByEpoch: true,
  adoptHighest: true,
  certainCounted: true,
  boundReached: true,
  noResumption: true,
  epochAfterLog: true,
  wholeLogShared: true,
  followerTruncates: true,
  ackAfterSync: true,
  commitOnceMatched: true,
  ownEpochOnly: true,
  epochStart: true,
  majority: true,
  generationChecked: true,
  jointCounting: true,
  jointUntilKnown: true,
  changeKnown: true,
  versionStored: true,
  votersAsked: true,
  electorateChecked: true,
  uidChecked: true,
};
