// The requests that tests of topics have in common.
import { errorNameOf } from '../../src/interfaces/kafka/errors.ts';
import type { KafkaClient } from './kafka-client.ts';

export const wish = (name: string, others: object = {}) => ({
  name,
  numPartitions: -1,
  replicationFactor: -1,
  assignments: [],
  configs: [],
  ...others,
});

export const configsOf = (values: Record<string, string | null>) =>
  Object.entries(values).map(([name, value]) => ({ name, value }));

/** Resolves with the name of the error. */
export async function createTopic(client: KafkaClient, name: string, others: object = {}): Promise<string> {
  const { topics } = await client.ask('CreateTopics', 7, { topics: [wish(name, others)] });
  return errorNameOf(topics[0]!.errorCode);
}

export async function metadataOf(client: KafkaClient, name: string, allowAutoTopicCreation = false) {
  const { topics } = await client.ask('Metadata', 12, {
    topics: [{ name, topicId: '' }],
    allowAutoTopicCreation,
    includeClusterAuthorizedOperations: false,
    includeTopicAuthorizedOperations: false,
  });
  const { errorCode, partitions } = topics[0]!;
  return errorCode === 0 ? partitions.map(({ partitionIndex }) => partitionIndex) : errorNameOf(errorCode);
}

export const TOPIC_RESOURCE = 2;

export async function settingsOf(client: KafkaClient, resourceName: string, resourceType = TOPIC_RESOURCE) {
  const resources = [{ resourceType, resourceName, configurationKeys: null }];
  const { results } = await client.ask('DescribeConfigs', 4, { resources, includeSynonyms: true });
  return Object.fromEntries(results[0]!.configs.map((config) => [config.name, config]));
}

/** Each edit is a name, the number of an operation and a value. Resolves with the name of the error. */
export async function alter(
  client: KafkaClient,
  resourceName: string,
  ...edits: [string, number, string | null][]
) {
  const configs = edits.map(([name, configOperation, value]) => ({ name, configOperation, value }));
  const resources = [{ resourceType: TOPIC_RESOURCE, resourceName, configs }];
  const { responses } = await client.ask('IncrementalAlterConfigs', 1, { resources, validateOnly: false });
  return errorNameOf(responses[0]!.errorCode);
}
