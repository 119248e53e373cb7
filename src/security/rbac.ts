// Which RBAC rule gives a role on a topic. Pods' lines need the rule of `kubectl logs`, and no other rule opens them.
import { API_GROUP, type Attributes, isPodTopic, PODS_TOPIC } from '../contract/rbac.ts';
import type { AccessRole } from './permissions.ts';

/** Stand in the place of a topic's name, which they cannot be. */
export const ALL_TOPICS = '*';
export const METRICS = '/metrics';

/** The namespace whose lines a topic holds. Empty for any other topic. */
export const namespaceOf = (topic: string): string =>
  isPodTopic(topic) ? topic.slice(PODS_TOPIC.length + 1) : '';

/** `ownNamespace` is that of the loggers. */
export function attributesOf(role: AccessRole, topic: string, ownNamespace: string): Attributes {
  if (topic === METRICS) return { nonResourceAttributes: { verb: 'get', path: METRICS } };
  if (role === 'read' && isPodTopic(topic)) {
    // An empty namespace stands for all.
    const namespace = namespaceOf(topic);
    return {
      resourceAttributes: { verb: 'get', group: '', resource: 'pods', subresource: 'log', namespace },
    };
  }
  const name = topic.endsWith('*') ? '' : topic;
  return {
    resourceAttributes: { verb: role, group: API_GROUP, resource: 'topics', namespace: ownNamespace, name },
  };
}

/** The rule as it is written in a role, and where to bind it. */
export function ruleOf(attributes: Attributes): string {
  if ('nonResourceAttributes' in attributes) {
    const { path, verb } = attributes.nonResourceAttributes;
    return `{nonResourceURLs: [${path}], verbs: [${verb}]} in a ClusterRole`;
  }
  const { verb, group, resource, subresource, namespace, name } = attributes.resourceAttributes;
  const fields = [
    `apiGroups: [${group || "''"}]`,
    `resources: [${subresource ? `${resource}/${subresource}` : resource}]`,
    ...(name ? [`resourceNames: [${name}]`] : []),
    `verbs: [${verb}]`,
  ];
  return `{${fields.join(', ')}} in ${namespace ? `the namespace ${namespace}` : 'all namespaces'}`;
}
