// The core's view of the log: what is appended, what is on disk, and the pending change. One change at a time truncates
// the log, restarts it at another offset or stores an epoch entry. Until it ends, nothing is appended, promised or
// acknowledged.
import type { Effect } from './events.ts';
import type { Batches } from './messages.ts';
import { lastEpoch } from './position.ts';
import { emit, type State } from './state.ts';
import type { LogView, Position } from './types.ts';

/** Position of everything appended. */
export const position = (s: State): Position => ({ epoch: lastEpoch(s.log.epochs), end: s.log.end });

/** Position of what is on disk. Epoch entries always are, with all records below them. */
export const durablePosition = (s: State): Position => ({
  epoch: lastEpoch(s.log.epochs),
  end: s.log.syncedEnd,
});

/** No change is in progress and every appended byte is on disk. */
export const isSettled = (s: State): boolean => !s.log.changing && s.log.syncedEnd === s.log.end;

/** Syncs everything appended so far. One sync at a time; the next covers what was appended in the meantime. */
export function wantSync(s: State): void {
  if (s.log.syncing || s.log.changing || s.log.syncedEnd === s.log.end) return;
  s.log.syncing = true;
  emit(s, { type: 'sync' });
}

/** As leader: records were appended up to `end`. */
export function onAppended(s: State, end: number): void {
  s.log.end = end;
  wantSync(s);
}

/** As follower: appends batches of the leader. */
export function append(s: State, { end, batches }: Batches): void {
  emit(s, { type: 'append', end, batches });
  s.log.end = end;
  wantSync(s);
}

export function onAppendFailed(s: State, end: number): void {
  s.log.end = end;
}

/** A sync counts only in the generation in which it was issued: a later truncation makes it invalid. */
export function onSynced(s: State, end: number, generation: number): void {
  s.log.syncing = false;
  const current = generation === s.log.generation || !s.config.rules.generationChecked;
  if (current && end > s.log.syncedEnd) s.log.syncedEnd = Math.min(end, s.log.end);
  wantSync(s);
}

/** Rule 2: the log has on disk again everything it may have lost, because it has all that its leader had committed. */
export function becomeCertain(s: State): void {
  s.uncertain = false;
  s.givenUp = null;
}

export function change(
  s: State,
  effect: Extract<Effect, { type: 'truncate' | 'add-epoch' | 'reset' }>,
): void {
  s.log.changing = true;
  emit(s, effect);
}

export function onChanged(s: State, log: LogView): void {
  const { syncing, trimming } = s.log;
  s.log = { ...log, changing: false, syncing, trimming, trimAsked: log.first };
}

/** Deletes whole segments below `first`. One request at a time, and none twice. */
export function trim(s: State, first: number): void {
  if (first <= s.log.first || s.log.trimming || first <= s.log.trimAsked) return;
  s.log.trimming = true;
  s.log.trimAsked = first;
  emit(s, { type: 'trim', first });
}

export function onTrimmed(s: State, first: number): void {
  s.log.trimming = false;
  s.log.first = Math.max(s.log.first, first);
}

/** The commit never decreases. */
export function raiseCommit(s: State, commit: number): boolean {
  if (commit <= s.commit) return false;
  s.commit = commit;
  emit(s, { type: 'commit', commit });
  return true;
}

/** True if a log that ends at `end` can catch up with ours in a moment. */
export const isNear = (s: State, end: number): boolean => s.log.end - end <= s.config.timings.caughtUpRecords;
