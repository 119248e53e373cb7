// What the routes about the cluster show to an identity that may read only some namespaces. Log positions count the lines of all, and
// messages for operators can name any topic. Roles, addresses and lag stay, because clients need them.
import type { MemberStatus, Status } from '../../../common/contract/index.ts';

const HIDDEN = 'the details require permission to read all namespaces';

export const redactedMembers = (members: readonly MemberStatus[]): MemberStatus[] =>
  members.map((member) => ({ ...member, end: member.end && 0 }));

export const redactedStatus = (
  { bucket: _bucket, volumes: _volumes, ...status }: Status,
  readsDefaultTopic: boolean,
): Status => ({
  ...status,
  redacted: true,
  offsets: readsDefaultTopic ? status.offsets : { first: 0, commit: 0, end: 0 },
  damage: status.damage && HIDDEN,
  members: redactedMembers(status.members),
  warnings: (status.warnings ?? []).map((warning) => ({
    ...warning,
    message: `${warning.logger} reports ${warning.code}; ${HIDDEN}`,
  })),
  ...(status.risks && {
    risks: status.risks.map(({ runbook }) => ({
      message: `${status.id} reports a risk; ${HIDDEN}`,
      runbook,
    })),
  }),
});
