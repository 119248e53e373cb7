// The metrics of leadership and of the pod label. reactions.ts updates the counters; the gauges are read at each scrape.
import { LEADERSHIP_REASONS } from '../common/contract/index.ts';
import { beginAtZero, bit, FAST_SECONDS, type Instruments } from '../common/lib/metrics.ts';
import type { LabelKeeper } from './label-keeper.ts';
import type { Replicated } from './role.ts';
import type { Routing } from './routing.ts';

/** Bucket bounds for a takeover, which takes 10 ms to 10 s. */
const SLOW_SECONDS = [0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 20, 30];

// Label values whose counters are shown from the start, at 0.
const STEP_DOWN_REASONS = [
  'higher-epoch',
  'register',
  'transferred',
  'quiet',
  'stuck',
  'same-epoch',
  'no-promises',
  'adoption',
  'retired',
];
const PATCH_RESULTS = ['ok', 'conflict', 'error'];

export type LeadershipMetrics = ReturnType<typeof leadershipMetrics>;

export const leadershipMetrics = ({ counter, histogram }: Instruments) => ({
  leaderChanges: counter('leader_changes_total', 'Leader changes that this logger has seen'),
  elections: beginAtZero(
    counter('elections_total', 'Elections won by this logger, by the reason for the change', ['reason']),
    LEADERSHIP_REASONS,
  ),
  writeInterruption: histogram(
    'write_interruption_seconds',
    'How long no append could be committed before this logger became the leader; elections after its own start are not counted',
    [],
    SLOW_SECONDS,
  ),
  leadershipLost: beginAtZero(
    counter('leadership_lost_total', 'Times this logger stopped leading', ['reason']),
    STEP_DOWN_REASONS,
  ),
  electionDuration: histogram(
    'election_duration_seconds',
    'Duration of the elections won by this logger: from the loss of the leader, or the start, until it accepts appends',
    [],
    SLOW_SECONDS,
  ),
  memberChanges: beginAtZero(
    counter('member_changes_total', 'Members added or removed by this logger as the leader', ['change']),
    ['added', 'removed'],
  ),
  labelPatches: beginAtZero(
    counter('label_patches_total', 'Patches of pod labels', ['result']),
    PATCH_RESULTS,
  ),
  labelPatchDuration: histogram(
    'label_patch_duration_seconds',
    'Duration of the patches of pod labels',
    [],
    FAST_SECONDS,
  ),
});

interface GaugedParts {
  readonly replicated: Pick<Replicated, 'role' | 'members' | 'state'>;
  readonly log: { readonly uid: string };
  readonly label: Pick<LabelKeeper, 'state'>;
  readonly routing: Pick<Routing, 'isJudged' | 'obstacle'>;
}

export function leadershipGauges(
  { read, readEach }: Instruments,
  { replicated, log, label, routing }: GaugedParts,
): void {
  read('is_leader', '1 while this logger leads', () => bit(replicated.role.kind === 'leader'));
  read('has_leader', '1 while this logger knows a leader, which may be itself', () => {
    const { role } = replicated;
    return bit(role.kind === 'leader' || role.leader !== null);
  });
  read('epoch', 'Highest epoch that this logger knows', () => replicated.role.epoch);
  read(
    'promised_epoch',
    'Highest epoch that this logger has promised to follow',
    () => replicated.state.promised?.epoch ?? 0,
  );
  read('is_member', '1 while this logger is a member, as far as it knows', () =>
    bit(replicated.members.some(({ uid }) => uid === log.uid)),
  );
  read('members', 'Members that this logger knows', () => replicated.members.length);
  readEach(
    'leader_routed',
    '1 while the leader Service routes to this leader, else 0 with the reason; absent on followers and if labels are off',
    ['reason'],
    () => {
      const { isJudged, obstacle } = routing;
      return isJudged ? [[obstacle ?? '', bit(obstacle === null)]] : [];
    },
  );
  read('label_in_sync', '1 while the pod label is right, or labels are off', () => {
    const { enabled, inSync } = label.state();
    return bit(!enabled || inSync);
  });
  read(
    'label_wanted_leader',
    '1 while this pod should have the leader label; absent if labels are off',
    () => {
      const { enabled, wanted } = label.state();
      return enabled ? bit(wanted === 'leader') : null;
    },
  );
  read('label_observed_leader', '1 while this pod had the leader label when it was last read', () => {
    const { enabled, observed } = label.state();
    return enabled && observed !== null ? bit(observed === 'leader') : null;
  });
}
