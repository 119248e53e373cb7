// What a request means for access: which topics Kubernetes must have decided about before its handler runs, and its audit line.
import {
  type AccessRole,
  type AuditEntry,
  type AuditKind,
  inOrder,
  type Permissions,
  ROLES,
} from '../security/index.ts';
import type { LoggerService } from '../service/index.ts';
import { OPEN_APIS, type Session, undecided } from './sasl.ts';
import type { ApiName } from './wire/schema.ts';

/** Other APIs need the role read, and are audited only if they are refused. */
const MEANINGS: Partial<Record<ApiName, readonly [roles: readonly AccessRole[], kind?: AuditKind]>> = {
  Metadata: [ROLES],
  InitProducerId: [['produce']],
  Produce: [['produce'], 'use'],
  Fetch: [['read'], 'use'],
  DeleteGroups: [['read', 'operate'], 'change'],
  OffsetDelete: [['read', 'operate'], 'change'],
  CreateTopics: [['operate'], 'change'],
  CreatePartitions: [['operate'], 'change'],
  DeleteTopics: [['operate'], 'deletion'],
  DeleteRecords: [['operate'], 'deletion'],
  AlterConfigs: [['operate'], 'deletion'],
  IncrementalAlterConfigs: [['operate'], 'deletion'],
};

type Named = Partial<Record<'name' | 'topic' | 'resourceName' | 'topicId', string | null>>;

/** The fields in which the APIs name topics. */
interface Naming extends Partial<Record<'topics' | 'topicData' | 'resources', readonly Named[] | null>> {
  readonly topicNames?: readonly string[];
  readonly validateOnly?: boolean;
}

function topicsIn(
  { topics, topicData, resources, topicNames = [] }: Naming,
  service: LoggerService,
): string[] {
  const nameOf = ({ name, topic, resourceName, topicId }: Named): string | never[] =>
    name || topic || resourceName || service.topics.find({ id: topicId ?? '' })?.name || [];
  return [...topicNames, ...(topics ?? topicData ?? resources ?? []).flatMap(nameOf)];
}

/** Null if the request need not wait. Rejects with Refusal. */
export function prepareAccess(
  session: Session,
  api: ApiName,
  request: Naming,
  service: LoggerService,
): Promise<void> | null {
  const { identity } = session;
  // A renewal must not depend on the token that it replaces.
  if (identity?.prepare === undefined || OPEN_APIS.includes(api)) return null;
  const topics = topicsIn(request, service);
  const review = () => identity.prepare?.(MEANINGS[api]?.[0] ?? ['read'], topics) ?? undefined;
  // The list of all topics waits for those that this logger does not have yet. Its handler reports a failure of that.
  const reviewing =
    api === 'Metadata' && request.topics === null
      ? service.cluster.caughtUp().then(review, review)
      : review();
  return inOrder(session, reviewing?.catch(() => Promise.reject(undecided())) ?? null);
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
