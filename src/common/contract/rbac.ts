// The names by which Kubernetes' RBAC decides about topics. Loggers, dlog and the chart share them.

/** The API group of the resource `topics`, and the audience of tokens that only loggers accept. */
export const API_GROUP = 'distributed-logger';
export const AUDIENCE = 'distributed-logger';
/** Begins a further audience of a ServiceAccount's token, which names the user who has requested it. */
export const REQUESTER = 'distributed-logger/user:';

/** Holds lines of any namespace. `pods.NAMESPACE` holds those of one. */
export const PODS_TOPIC = 'pods';
export const isPodTopic = (name: string): boolean => name === PODS_TOPIC || name.startsWith(`${PODS_TOPIC}.`);

/**
 * `remote-pods.CLUSTER` and `remote-pods.CLUSTER.NAMESPACE` are the same for a remote Kubernetes cluster. The names do not begin with
 * `pods`, so no grant or query for the local pods includes them.
 */
const REMOTE_PREFIX = 'remote-pods.';
export const REMOTE_TOPICS = `${REMOTE_PREFIX}*`;
export const CLUSTER_NAME = /^[a-z\d]([a-z\d-]{0,61}[a-z\d])?$/;
export const remoteTopicOf = (cluster: string): string => REMOTE_PREFIX + cluster;
export const isRemoteTopic = (name: string): boolean => name.startsWith(REMOTE_PREFIX);

/**
 * Whether a topic holds pod logs that are stored by namespace, given its setting `budget.topic` and whether it has `budget.bytes`.
 * Stored data: a user's topic from before 0.10.0 may have the name of a remote cluster's, so the name alone does not decide.
 */
export function holdsPodLogs(name: string, budgetTopic: unknown, hasBudget: boolean): boolean {
  if (isRemoteTopic(name)) return Boolean(budgetTopic) || hasBudget;
  return budgetTopic === PODS_TOPIC || (name === PODS_TOPIC && hasBudget);
}

/** Where a topic of pod logs belongs. */
export interface PodPlace {
  /** The topic that all namespaces of its cluster share. */
  readonly shared: string;
  /** Empty for the shared topic itself. */
  readonly namespace: string;
}

/** Null for a topic that does not hold pod logs. */
export function podPlaceOf(topic: string): PodPlace | null {
  if (isPodTopic(topic)) return { shared: PODS_TOPIC, namespace: topic.slice(PODS_TOPIC.length + 1) };
  if (!isRemoteTopic(topic)) return null;
  const dot = topic.indexOf('.', REMOTE_PREFIX.length);
  const shared = dot < 0 ? topic : topic.slice(0, dot);
  return { shared, namespace: topic.slice(shared.length + 1) };
}

/** Loggers store the audit here, if it is declared with `managed.by=logger`. Otherwise it is an ordinary name. */
export const AUDIT_TOPIC = '__audit';
/** Each has the topic's `retention.bytes`, so the entries of one cannot push out those of another. */
export const AUDIT_PARTITIONS = ['changes', 'uses', 'refusals', 'strangers'] as const;

/** A user or ServiceAccount, in the fields of a SubjectAccessReview. */
export interface Subject {
  readonly user: string;
  readonly groups: string[];
  readonly uid?: string;
  readonly extra?: Record<string, string[]>;
}

/** What a subject wants to do, in the fields of a SubjectAccessReview. */
export type Attributes =
  | { readonly nonResourceAttributes: { readonly verb: string; readonly path: string } }
  | {
      readonly resourceAttributes: {
        readonly verb: string;
        readonly group: string;
        readonly resource: string;
        readonly subresource?: string;
        readonly namespace?: string;
        readonly name?: string;
      };
    };

/** A user or group that a RoleBinding names. A ServiceAccount has the name of its user. */
export interface Binding {
  readonly name: string;
  readonly namespace: string;
}

/** The API server. Calls reject if it gives no decision. */
export interface Reviewer {
  /** Null for a token that is not valid. Without `audience`, the token must be one for the API server itself. */
  reviewToken(token: string, audience?: string): Promise<Subject | null>;
  reviewAccess(subject: Subject, attributes: Attributes): Promise<boolean>;
  /** The creation time of a namespace, in milliseconds since 1970. Null if there is no such namespace. */
  createdMs(namespace: string): Promise<number | null>;
  namespaces(): Promise<string[]>;
  bindings(): AsyncIterable<Binding>;
}

/** The parameters that hold a query. The audit shows only digests of their text. */
export const QUERY_PARAMETERS = ['q', 'query', 'match[]', 'share'];
