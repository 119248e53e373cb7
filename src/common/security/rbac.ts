// Which RBAC rule gives a role on a topic. Pods' lines need the rule of `kubectl logs`, and no other rule opens them.
// The topics of a remote cluster follow the rules of ordinary topics, plus one rule for the whole cluster.
import {
  API_GROUP,
  type Attributes,
  AUDIT_TOPIC,
  isPodTopic,
  isRemoteTopic,
  PODS_TOPIC,
  podPlaceOf,
} from '../contract/rbac.ts';
import { TOPIC_NAME } from '../lib/text.ts';
import {
  type AccessRole,
  ALL_TOPICS,
  GROUPS,
  type Grant,
  METRICS,
  Permissions,
  ROLES,
} from './permissions.ts';

const POD_TOPICS = [PODS_TOPIC, `${PODS_TOPIC}.*`];
/** No group has a longer id, so Kubernetes is not asked about one. */
const GROUP_RIGHT_MAX_CHARS = GROUPS.length + 249;

/** The subject of one review. */
export type Question = readonly [role: AccessRole, topic: string];

/** A topic that a request needs, and that is not allowed so far. */
export interface Lack {
  readonly roles: readonly AccessRole[];
  readonly topic: string;
  readonly isNamed: boolean;
  /** Multiplies the times for which its denials count. */
  readonly periods: number;
  /** The topic belongs to a remote cluster whose namespaces have the same owners as the local ones. */
  readonly isSame?: boolean;
}

/** The namespace whose lines a topic holds. Empty for any other topic. */
export const namespaceOf = (topic: string): string =>
  isPodTopic(topic) ? topic.slice(PODS_TOPIC.length + 1) : '';

/** Stands for the rule that gives the role on all topics of this kind. */
const wideOf = (role: AccessRole, topic: string): string =>
  role === 'read' && isPodTopic(topic) ? PODS_TOPIC : ALL_TOPICS;

/** `remote-pods.CLUSTER.*`, which a role lists literally in `resourceNames`. */
const isWholeCluster = (role: AccessRole, topic: string): boolean =>
  role === 'read' && isRemoteTopic(topic) && podPlaceOf(topic)?.namespace === '*';

export const isWide = (role: AccessRole, topic: string): boolean =>
  topic === METRICS ||
  topic.startsWith(GROUPS) ||
  topic === wideOf(role, topic) ||
  isWholeCluster(role, topic);

/** The rules that open a remote cluster's topic, besides those of any topic. */
function remoteQuestionsOf({ topic, isSame }: Lack): Question[] {
  const place = isRemoteTopic(topic) ? podPlaceOf(topic) : null;
  if (place === null) return [];
  const questions: Question[] = [['read', `${place.shared}.*`]];
  if (isSame) questions.push(['read', PODS_TOPIC]);
  if (isSame && place.namespace !== '') questions.push(['read', `${PODS_TOPIC}.${place.namespace}`]);
  return questions;
}

/** What the allowed reads open in remote clusters. `same` has the shared topics of the clusters with namespace sameness. */
function remoteGrantsFrom(allowed: ReadonlyMap<string, number>, same: readonly string[]): Grant[] {
  const named = [...allowed.keys()].filter((topic) => isWholeCluster('read', topic));
  const whole = [
    ...named.map((topic) => topic.slice(0, -'.*'.length)),
    ...(allowed.has(PODS_TOPIC) ? same : []),
  ];
  const grants = whole.map((shared): Grant => ({ role: 'read', topics: [shared, `${shared}.*`] }));
  const sinceMs = new Map<string, number>();
  for (const shared of same)
    for (const [topic, firstMs] of allowed)
      if (namespaceOf(topic) !== '') sinceMs.set(`${shared}.${namespaceOf(topic)}`, firstMs);
  if (sinceMs.size > 0) grants.push({ role: 'read', topics: [...sinceMs.keys()], sinceMs });
  return grants;
}

/** The rules that may allow a topic, the widest first. Those to produce to or operate one namespace's topic are rare, and count only if it is named. */
export function questionsOf(lack: Lack): Question[] {
  const { roles, topic, isNamed } = lack;
  const questions: Question[] = [];
  for (const role of roles) {
    if (topic === METRICS) questions.push([role, METRICS], [role, PODS_TOPIC]);
    if (topic === ALL_TOPICS) questions.push([role, wideOf(role, PODS_TOPIC)]);
    if (role !== 'read' || topic !== AUDIT_TOPIC) questions.push([role, wideOf(role, topic)]);
    if (topic.startsWith(GROUPS) && role === 'operate' && topic.length <= GROUP_RIGHT_MAX_CHARS)
      questions.push([role, GROUPS], [role, topic]);
    if (role === 'read') questions.push(...remoteQuestionsOf(lack));
    if (TOPIC_NAME.test(topic) && (isNamed || role === 'read' || !isPodTopic(topic)))
      questions.push([role, topic]);
  }
  return questions;
}

/** `allowed` has the questions that Kubernetes has answered with yes, each with the time of its first lines. */
export function permissionsFrom(
  allowed: Record<AccessRole, ReadonlyMap<string, number>>,
  same: readonly string[] = [],
): Permissions {
  const grants = ROLES.flatMap((role): Grant[] => {
    const [hasPods, hasOthers] = [allowed[role].has(wideOf(role, PODS_TOPIC)), allowed[role].has(ALL_TOPICS)];
    if (hasPods && hasOthers) return [{ role }];
    const sinceMs = new Map([...allowed[role]].filter(([topic]) => !isWide(role, topic)));
    return [
      ...(hasOthers ? [{ role, except: POD_TOPICS }] : []),
      ...(hasPods ? [{ role, topics: POD_TOPICS }] : []),
      ...(sinceMs.size > 0 ? [{ role, topics: [...sinceMs.keys()], sinceMs }] : []),
    ];
  });
  grants.push(...remoteGrantsFrom(allowed.read, same));
  const seesTotals = allowed.read.has(PODS_TOPIC) || allowed.operate.has(ALL_TOPICS);
  const [readsMetrics, readsAudit] = [allowed.read.has(METRICS), allowed.read.has(AUDIT_TOPIC)];
  const deletable = new Set([...allowed.operate.keys()].filter((name) => name.startsWith(GROUPS)));
  return new Permissions(grants, { readsMetrics, seesTotals, readsAudit, deletable });
}

/** `own` is the loggers' namespace. A user's topic that only has the audit's name keeps the rule of other topics. */
export function attributesOf(role: AccessRole, topic: string, own: string, isUsers = false): Attributes {
  if (topic === METRICS) return { nonResourceAttributes: { verb: 'get', path: METRICS } };
  if (topic.startsWith(GROUPS)) {
    const name = topic.slice(GROUPS.length);
    return {
      resourceAttributes: { verb: 'delete', group: API_GROUP, resource: 'groups', namespace: own, name },
    };
  }
  if (role === 'read' && isPodTopic(topic)) {
    // An empty namespace stands for all.
    const namespace = namespaceOf(topic);
    return {
      resourceAttributes: { verb: 'get', group: '', resource: 'pods', subresource: 'log', namespace },
    };
  }
  const name = topic.endsWith('*') && !isWholeCluster(role, topic) ? '' : topic;
  const resource = role === 'read' && topic === AUDIT_TOPIC && !isUsers ? 'audit' : 'topics';
  return { resourceAttributes: { verb: role, group: API_GROUP, resource, namespace: own, name } };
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
