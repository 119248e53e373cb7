// The choices of topics that stand for pod logs.
import type { TopicInfo } from '../../common/contract/index.ts';
import {
  holdsPodLogs,
  isRemoteTopic,
  PODS_TOPIC,
  podPlaceOf,
  REMOTE_TOPICS,
} from '../../common/contract/rbac.ts';

/** The topic `pods` and those of the namespaces, as far as the user may read them. */
export const ALL_PODS = `${PODS_TOPIC}*`;
/** The same for the local cluster and the remote ones. */
export const ALL_CLUSTERS = `${ALL_PODS},${REMOTE_TOPICS}`;

/** In a table or a menu. A query finds the others by their namespace. */
export const TOPICS_SHOWN_MAX = 1000;

export const isOfPods = ({ name, settings }: TopicInfo): boolean =>
  holdsPodLogs(name, settings['budget.topic'], 'budget.bytes' in settings);

export const hasNamespaceTopics = (topics: readonly TopicInfo[]): boolean =>
  topics.some((topic) => isOfPods(topic) && !isRemoteTopic(topic.name));

export const hasRemoteTopics = (topics: readonly TopicInfo[]): boolean =>
  topics.some((topic) => isOfPods(topic) && isRemoteTopic(topic.name));

/** Whether this choice of topics follows the namespaces as they come and go. */
export const isAllPods = (topic: string): boolean => topic === ALL_PODS || topic === ALL_CLUSTERS;

/** What a visit without a search shows. Null for the default topic. */
export function firstChoiceAmong(topics: readonly TopicInfo[]): string | null {
  if (hasRemoteTopics(topics)) return ALL_CLUSTERS;
  if (hasNamespaceTopics(topics)) return ALL_PODS;
  return topics.some(({ name }) => name === PODS_TOPIC) ? PODS_TOPIC : null;
}

/** `choice` has names and prefixes, with commas between them. */
export function chosenAmong(topics: readonly TopicInfo[], choice: string): TopicInfo[] {
  const wanted = choice.split(',');
  return topics.filter(({ name }) =>
    wanted.some((one) => (one.endsWith('*') ? name.startsWith(one.slice(0, -1)) : name === one)),
  );
}

export const areOfSeveralClusters = (topics: readonly TopicInfo[]): boolean =>
  new Set(topics.flatMap(({ name }) => podPlaceOf(name)?.shared ?? [])).size > 1;
