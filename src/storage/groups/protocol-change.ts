// A group changes its protocol while it runs, one member after the other. As in Kafka, it has the protocol of KIP-848 from the first
// such member until the last one has left. Meanwhile the coordinator assigns partitions to the classic members too: their JoinGroup
// counts as a heartbeat, and SyncGroup fetches the result.
import type { ClassicGroup } from './classic-group.ts';
import type { Joined, JoinRequest, Synced, SyncRequest } from './classic-member.ts';
import { type ConsumerGroup, isClassic } from './consumer-group.ts';
import { JOINING } from './consumer-heartbeat.ts';
import {
  decodeAssignment,
  decodeSubscription,
  encodeAssignment,
  type NamedPartitions,
} from './consumer-protocol.ts';
import { partitionKey, partitionsByTopic } from './partitions.ts';
import { GROUP_MAX_BYTES } from './room.ts';
import { indexOf } from './subscriptions.ts';
import {
  type StoredClassicGroup,
  type StoredConsumerGroup,
  type StoredConsumerMember,
  sizeOf,
} from './table.ts';
import { GroupRefusal, type GroupTopic } from './types.ts';

const CONSUMER = 'consumer';

/** Each member keeps what it may be reading, and is asked to join again. Throws GroupRefusal if the members are no plain consumers. */
export function asConsumerGroup(group: ClassicGroup, topics: readonly GroupTopic[]): StoredConsumerGroup {
  const refusal = (reason: string): GroupRefusal =>
    new GroupRefusal(
      'GROUP_ID_NOT_FOUND',
      `Group ${group.id} has members with the classic protocol ${reason}`,
    );
  if (group.protocolType !== CONSUMER) throw refusal('that are not consumers');
  const members: StoredConsumerMember[] = [];
  let sizeBytes = 0;
  for (const member of group.members.values()) {
    // It has never had partitions, and joins again.
    if (member.isNew) continue;
    const metadata = member.metadataFor(group.protocol);
    const subscription = decodeSubscription(metadata);
    const assignment = decodeAssignment(member.assignment);
    if (subscription === null || assignment === null || assignment.hasUserData)
      throw refusal('and a custom assignor');
    const assigned = keysOf(assignment.partitions, topics);
    const kept = new Set(assigned);
    const { id, instanceId, clientId, clientHost, rebalanceTimeoutMs, sessionTimeoutMs } = member;
    members.push({
      ...{ id, instanceId, clientId, clientHost, rebalanceTimeoutMs, sessionTimeoutMs },
      metadata: metadata.toString('base64'),
      rackId: null,
      topicNames: subscription.topicNames.toSorted(),
      topicRegex: null,
      assignor: null,
      epoch: group.generation,
      previousEpoch: group.generation,
      target: assigned,
      assigned,
      revoking: keysOf(subscription.owned, topics).filter((key) => !kept.has(key)),
    });
    sizeBytes += sizeOf(members.at(-1));
    if (sizeBytes > GROUP_MAX_BYTES) throw refusal('whose subscriptions are too large');
  }
  return { kind: 'consumer', epoch: group.generation + 1, protocol: group.protocol ?? undefined, members };
}

/** For a stable group whose members all have the classic protocol. */
export function asClassicGroup(group: ConsumerGroup, topics: readonly GroupTopic[]): StoredClassicGroup {
  const members = group.members.map((member) => {
    const { id, instanceId, clientId, clientHost, rebalanceTimeoutMs } = member;
    const { sessionTimeoutMs = 0, metadata = '' } = member;
    const assignment = assignmentOf(member, topics).toString('base64');
    return {
      id,
      instanceId,
      clientId,
      clientHost,
      sessionTimeoutMs,
      rebalanceTimeoutMs,
      metadata,
      assignment,
    };
  });
  const { epoch: generation, classicProtocol: protocol } = group;
  return { kind: 'classic', generation, protocolType: CONSUMER, protocol, leader: null, members };
}

/** The member is answered at once, and never leads. */
export async function joinAsClassic(
  group: ConsumerGroup,
  request: JoinRequest,
  { topics, newId }: { readonly topics: () => readonly GroupTopic[]; newId(): string },
): Promise<Joined> {
  const { instanceId, clientId, clientHost, sessionTimeoutMs, rebalanceTimeoutMs, protocols } = request;
  // The classic members need a protocol in common for the time when they are alone again.
  const isAlone = !group.members.some(
    (other) =>
      isClassic(other) &&
      other.id !== request.memberId &&
      (instanceId === null || other.instanceId !== instanceId),
  );
  const protocol = isAlone ? protocols[0] : protocols.find(({ name }) => name === group.classicProtocol);
  const subscription = protocol && decodeSubscription(protocol.metadata);
  if (request.protocolType !== CONSUMER || !protocol || !subscription)
    throw new GroupRefusal('INCONSISTENT_GROUP_PROTOCOL');
  const memberId = request.memberId || `${instanceId ?? clientId}-${newId()}`;
  if (request.memberId === '' && instanceId === null && request.takesMemberId)
    throw new GroupRefusal('MEMBER_ID_REQUIRED', 'Join again with this member id', { memberId });
  // A static member that was replaced must not take its place back.
  if (request.memberId !== '' && instanceId !== null) group.classicMember(request);
  const { epoch } = await group.heartbeat({
    ...{ memberId, instanceId, clientId, clientHost, rebalanceTimeoutMs },
    epoch: JOINING,
    rackId: null,
    topicNames: subscription.topicNames,
    topicRegex: '',
    assignor: null,
    owned: keysOf(subscription.owned, topics()),
    classic: { sessionTimeoutMs, protocol: protocol.name, metadata: protocol.metadata.toString('base64') },
  });
  return {
    memberId,
    generation: epoch,
    protocolType: CONSUMER,
    protocol: protocol.name,
    leader: null,
    skipAssignment: false,
    members: [],
  };
}

export async function syncAsClassic(
  group: ConsumerGroup,
  request: SyncRequest,
  topics: readonly GroupTopic[],
): Promise<Synced> {
  const member = await group.classicSync(request, request.generation);
  return {
    protocolType: CONSUMER,
    protocol: group.classicProtocol,
    assignment: assignmentOf(member, topics),
  };
}

/** Leaves out partitions that do not exist. */
function keysOf(named: NamedPartitions, topics: readonly GroupTopic[]): string[] {
  const index = indexOf(topics);
  const keys = named.flatMap(([name, partitions]) => {
    const topic = topics[index.get(name) ?? -1];
    if (topic === undefined) return [];
    return partitions
      .filter((at) => at >= 0 && at < topic.partitions)
      .map((at) => partitionKey(topic.id, at));
  });
  return [...new Set(keys)].sort();
}

function assignmentOf(
  { assigned, metadata = '' }: StoredConsumerMember,
  topics: readonly GroupTopic[],
): Buffer {
  const named = Array.from(partitionsByTopic(assigned)).flatMap(([topicId, partitions]) => {
    const topic = topics[indexOf(topics, 'id').get(topicId) ?? -1];
    return topic === undefined ? [] : [[topic.name, partitions] as const];
  });
  return encodeAssignment(named, Buffer.from(metadata, 'base64'));
}
