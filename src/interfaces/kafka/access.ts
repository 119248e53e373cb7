// What a request means for access: which topics Kubernetes must have decided about before its handler runs, and its audit line.
import { PODS_TOPIC } from '../../common/contract/rbac.ts';
import {
  type AccessRole,
  ALL_TOPICS,
  type AuditEntry,
  type AuditKind,
  inOrder,
  type Permissions,
} from '../../common/security/index.ts';
import type { LoggerService } from '../../storage/operations/index.ts';
import { OPEN_APIS, type Session } from './sasl.ts';
import type { ApiName } from './wire/schema.ts';

const DESCRIBING = ['read', 'operate'] as const;
const ANY_ROLE = ['read', 'produce', 'operate'] as const;
const TOPIC_RESOURCE = 2;

/** Unless they name topics, these concern all. */
const ON_ALL_TOPICS: Partial<Record<ApiName, readonly AccessRole[]>> = {
  Metadata: ANY_ROLE,
  DescribeTopicPartitions: ANY_ROLE,
  DescribeLogDirs: DESCRIBING,
  DescribeQuorum: DESCRIBING,
  ListConfigResources: DESCRIBING,
  ListGroups: DESCRIBING,
  ElectLeaders: ['operate'],
  AlterReplicaLogDirs: ['operate'],
};

/** Other APIs need `DESCRIBING`, and are audited only if they are refused. */
const MEANINGS: Partial<Record<ApiName, readonly [roles: readonly AccessRole[], kind?: AuditKind]>> = {
  InitProducerId: [['produce']],
  Produce: [['produce'], 'use'],
  Fetch: [['read'], 'use'],
  DeleteGroups: [DESCRIBING, 'change'],
  OffsetDelete: [DESCRIBING, 'change'],
  CreateTopics: [['operate'], 'change'],
  CreatePartitions: [['operate'], 'change'],
  DeleteTopics: [['operate'], 'deletion'],
  DeleteRecords: [['operate'], 'deletion'],
  AlterConfigs: [['operate'], 'deletion'],
  IncrementalAlterConfigs: [['operate'], 'deletion'],
};

type Named = Partial<Record<'name' | 'topic' | 'resourceName' | 'topicId', string | null>>;

/** The fields in which the APIs name topics. */
interface Naming extends Partial<Record<'topics' | 'topicData', readonly Named[] | null>> {
  readonly resources?: readonly (Named & { readonly resourceType: number })[];
  readonly topicNames?: readonly string[];
  /** DescribeGroups has only their ids here, which have none of these fields. */
  readonly groups?: readonly Naming[];
  readonly subscribedTopicNames?: readonly string[] | null;
  readonly subscribedTopicRegex?: string | null;
  readonly validateOnly?: boolean;
  readonly allowAutoTopicCreation?: boolean;
  readonly includeTopicAuthorizedOperations?: boolean;
}

function topicsIn(request: Naming, service: LoggerService): string[] {
  const { topics, topicData, resources = [], topicNames = [], groups = [] } = request;
  const nameOf = ({ name, topic, resourceName, topicId }: Named): string | undefined =>
    name || topic || resourceName || service.topics.find({ id: topicId ?? '' })?.name;
  const listed = topics ?? topicData ?? resources.filter((one) => one.resourceType === TOPIC_RESOURCE);
  const subscribed = request.subscribedTopicRegex ? [ALL_TOPICS] : (request.subscribedTopicNames ?? []);
  const ofGroups = groups.flatMap((group) => topicsIn(group, service));
  return [
    ...topicNames,
    ...listed.map(nameOf).filter((name) => name !== undefined),
    ...subscribed,
    ...ofGroups,
  ];
}

/** Null if the request need not wait. Rejects with Refusal. */
export function prepareAccess(
  session: Session,
  { name: api, version }: { readonly name: ApiName; readonly version: number },
  request: Naming,
  service: LoggerService,
): Promise<unknown> | null {
  const { identity } = session;
  // A renewal must not depend on the token that it replaces.
  if (identity?.prepare === undefined || OPEN_APIS.includes(api)) return null;
  // Clients ask for the brokers alone before they name a topic. Since version 1, an empty list does that.
  const isOfBrokers =
    api === 'DescribeCluster' || (api === 'Metadata' && version > 0 && request.topics?.length === 0);
  const roles = isOfBrokers ? [] : (ON_ALL_TOPICS[api] ?? MEANINGS[api]?.[0] ?? DESCRIBING);
  const names = api === 'DescribeQuorum' ? [] : topicsIn(request, service);
  const isOnAll = !isOfBrokers && names.length === 0 && api in ON_ALL_TOPICS;
  const need = { roles, names, patterns: isOnAll ? [PODS_TOPIC, ALL_TOPICS] : [] };
  const creates = request.allowAutoTopicCreation && names.some((name) => !service.topics.find({ name }));
  const review = async (): Promise<void> => {
    // The list of all topics waits for those that this logger does not have yet. Its handler reports a failure of that.
    if (isOnAll && api === 'Metadata') await service.cluster.caughtUp().catch(() => {});
    // These answers depend on each role, but can do without.
    if (creates || request.includeTopicAuthorizedOperations)
      await Promise.all(roles.map((role) => identity.prepare?.({ ...need, roles: [role] })));
    await session.review(need);
  };
  return inOrder(session, review());
}

type EntryOf = (error: string, permissions: Permissions) => Omit<AuditEntry, 'identity' | 'address'> | null;

/** Call it before the handler, after which the id of a deleted topic has no name, and the result with the response's first error. */
export function auditEntryOf(
  action: ApiName,
  request: Naming,
  service: LoggerService,
  isAuditOn: boolean,
): EntryOf | null {
  const usual = request.validateOnly ? undefined : MEANINGS[action]?.[1];
  if (!isAuditOn && usual !== 'deletion') return null;
  const topics = topicsIn(request, service);
  const isChange = usual === 'change' || usual === 'deletion';
  return (error, permissions) => {
    const lacksRole = usual !== undefined && !permissions.somewhere(MEANINGS[action]?.[0] ?? []);
    // A change may be refused for one topic and made for another, so its line must not be left out as a refusal's may.
    const isRefused = error.endsWith('_AUTHORIZATION_FAILED') && !(isChange && topics.length > 1);
    const kind = lacksRole || isRefused ? 'refusal' : usual;
    const detail = isChange ? JSON.stringify(request) : undefined;
    return kind === undefined
      ? null
      : { kind, action, topics, detail, outcome: error === 'NONE' ? 'ok' : error };
  };
}
