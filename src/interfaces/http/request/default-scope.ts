// The topics of a search or Loki query that names none. A caller who can read pod logs searches all the topics that it can read.
// Any other caller searches the default topic, and so does not learn whether the log has pod logs.
import { holdsPodLogs, podPlaceOf } from '../../../common/contract/rbac.ts';
import { remembered } from '../../../common/lib/bounded-cache.ts';
import { ALL_TOPICS, type Permissions } from '../../../common/security/index.ts';
import type { ServedTopic } from '../../../storage/operations/index.ts';
import type { Target } from './rule.ts';

export const unnamed = (defaultTopic: string): Target => ({
  names: [],
  patterns: [ALL_TOPICS],
  fallback: defaultTopic,
});

export const podLogsIn = remembered((all: readonly ServedTopic[]): readonly ServedTopic[] =>
  all.filter(({ name, settings }) => holdsPodLogs(name, settings.budgetTopic, settings.budgetBytes !== null)),
);

/** The reader of a new namespace has the right to a topic that does not exist yet. */
export const readsPodLogs = (permissions: Permissions, all: readonly ServedTopic[]): boolean =>
  podLogsIn(all).some(({ name }) => permissions.onTopic(['read'], name)) ||
  permissions.namesOn('read').some((name) => podPlaceOf(name) !== null);
