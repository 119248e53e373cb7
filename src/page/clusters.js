// Whether the searched topics belong to several Kubernetes clusters. Only then does the page offer and show the cluster of a line.
import { ALL_PODS, PODS_TOPIC } from './view.js';

/** @import { TopicInfo } from '../contract/index.ts' */

/** As in contract/rbac.ts. */
const REMOTE_PREFIX = 'remote-pods.';
/** The pods of the local cluster and of the remote ones, as far as the user may read them. */
export const ALL_CLUSTERS = `${ALL_PODS},${REMOTE_PREFIX}*`;

let areSeveral = false;

/** A user's topic may have such a name too, but a cluster's topics have a budget. @param {readonly TopicInfo[]} topics */
export const hasRemoteTopics = (topics) =>
  topics.some(
    ({ name, settings }) =>
      name.startsWith(REMOTE_PREFIX) && ('budget.topic' in settings || 'budget.bytes' in settings),
  );

/** Whether this choice of topics follows the namespaces as they come and go. @param {string} topic */
export const isAllPods = (topic) => topic === ALL_PODS || topic === ALL_CLUSTERS;

/** @param {readonly TopicInfo[]} searched */
export function noteClusters(searched) {
  const clusters = searched.flatMap(({ name }) => {
    const [first, second] = name.split('.');
    if (name.startsWith(REMOTE_PREFIX)) return [second];
    return first === PODS_TOPIC ? [''] : [];
  });
  areSeveral = new Set(clusters).size > 1;
}

export const hasSeveralClusters = () => areSeveral;
