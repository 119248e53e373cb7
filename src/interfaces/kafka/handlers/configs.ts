// Shows and changes settings. Every logger answers; a follower passes changes on to the leader.
//
// Versions: DescribeConfigs 1-4, AlterConfigs 0-2, IncrementalAlterConfigs 0-1, ListConfigResources 0-1.
// Deviations from Kafka:
//   - Only topics and brokers have settings, and those of brokers are read-only.
//   - DescribeConfigs refuses a resource that it is asked for twice, and sends no documentation.

import { TOPIC_NAME } from '../../../common/lib/text.ts';
import type { Edit } from '../../../consensus/peers/index.ts';
import { checkSettings, SETTINGS } from '../../../storage/operations/index.ts';
import { change, OPERATIONS } from '../changes.ts';
import { KAFKA_ERRORS } from '../errors.ts';
import { DONE, eachOnce, failed, outcome, repeated } from '../outcome.ts';
import { type AdminSource, type Described, describeBroker, describeTopic } from '../settings.ts';
import type { Handlers, KafkaContext, Outcome } from '../types.ts';
import { brokersOf } from './metadata.ts';
import { DESCRIBING, findTopic, mayDescribe, mayUse, unknownTopic, usableTopics } from './partition.ts';

/** Kafka's numbers for the types of resources. */
const TOPIC = 2;
const BROKER = 4;
/** Loggers of a broker, metrics of clients, and groups. None has a setting here. */
const OTHER_TYPES: readonly number[] = [8, 16, 32];

interface Resource {
  readonly resourceType: number;
  readonly resourceName: string;
}

const keyOf = ({ resourceType, resourceName }: Resource): string => `${resourceType} ${resourceName}`;

export const configHandlers = (source: AdminSource) =>
  ({
    async DescribeConfigs({ resources, includeSynonyms }, context) {
      const results = await eachOnce(resources, keyOf, async (resource, refusal) => {
        const { resourceType, resourceName, configurationKeys } = resource;
        const found = refusal ?? settingsOf(resource, source, context);
        if (!Array.isArray(found)) return { resourceType, resourceName, ...found, configs: [] };
        const asked = new Set(configurationKeys);
        const configs = found
          .filter(({ name }) => asked.size === 0 || asked.has(name))
          .map((setting) => (includeSynonyms ? setting : withoutSynonyms(setting)));
        return { resourceType, resourceName, ...DONE, configs };
      });
      return { results };
    },

    async AlterConfigs({ resources, validateOnly }, context) {
      const edited = resources.map(({ configs, ...resource }) => ({
        ...resource,
        configs: configs.map((config) => ({ ...config, configOperation: OPERATIONS.set })),
      }));
      return { responses: await alterEach(edited, { replace: true, validateOnly }, context) };
    },

    async IncrementalAlterConfigs({ resources, validateOnly }, context) {
      return { responses: await alterEach(resources, { replace: false, validateOnly }, context) };
    },

    async ListConfigResources({ resourceTypes }, context) {
      const refused = (errorCode: number) => ({ errorCode, configResources: [] });
      if (!mayDescribe(context)) return refused(KAFKA_ERRORS.CLUSTER_AUTHORIZATION_FAILED);
      if (resourceTypes.some((type) => type !== TOPIC && type !== BROKER && !OTHER_TYPES.includes(type)))
        return refused(KAFKA_ERRORS.UNSUPPORTED_VERSION);
      if (context.service.cluster.isFarBehind) return refused(KAFKA_ERRORS.LEADER_NOT_AVAILABLE);
      const all = [
        ...brokersOf(context).map(({ id }) => ({ resourceType: BROKER, resourceName: String(id) })),
        ...(await usableTopics(context, DESCRIBING)).map(({ name }) => ({
          resourceType: TOPIC,
          resourceName: name,
        })),
      ];
      // Version 0 asks for the metrics of clients alone.
      const asked = new Set(
        resourceTypes.length === 0 && context.version > 0 ? [TOPIC, BROKER] : resourceTypes,
      );
      return {
        errorCode: KAFKA_ERRORS.NONE,
        configResources: all.filter(({ resourceType }) => asked.has(resourceType)),
      };
    },
  }) satisfies Partial<Handlers>;

const plainSettings = new WeakMap<Described, Described>();

/** Topics that share a setting's object share the result too. */
function withoutSynonyms(setting: Described): Described {
  return plainSettings.getOrInsertComputed(setting, () => ({ ...setting, synonyms: [] }));
}

function settingsOf(
  { resourceType, resourceName: name }: Resource,
  source: AdminSource,
  context: KafkaContext,
): Described[] | Outcome {
  if (!mayDescribe(context)) return unauthorized(resourceType);
  if (resourceType === TOPIC) {
    if (!mayUse({ name }, context, DESCRIBING)) return unauthorized(resourceType);
    if (!TOPIC_NAME.test(name)) return outcome(KAFKA_ERRORS.INVALID_TOPIC_EXCEPTION);
    const topic = findTopic({ name }, context);
    if (topic === null) return outcome(unknownTopic({ name }, context, KAFKA_ERRORS.LEADER_NOT_AVAILABLE));
    return describeTopic(topic.settings, source, context);
  }
  if (resourceType !== BROKER)
    return OTHER_TYPES.includes(resourceType)
      ? []
      : outcome(KAFKA_ERRORS.INVALID_REQUEST, 'This resource type is not supported');
  // Without a name, the client asks for what was changed for all brokers while they ran.
  if (name === '') return [];
  if (name === String(context.nodeId)) return describeBroker(source, context);
  return outcome(
    KAFKA_ERRORS.INVALID_REQUEST,
    `This is broker ${context.nodeId}, which can describe only its own settings`,
  );
}

const unauthorized = (resourceType: number): Outcome =>
  outcome(
    resourceType === TOPIC
      ? KAFKA_ERRORS.TOPIC_AUTHORIZATION_FAILED
      : KAFKA_ERRORS.CLUSTER_AUTHORIZATION_FAILED,
  );

type Edited = Resource & { readonly configs: readonly Edit[] };

const alterEach = (
  resources: readonly Edited[],
  how: { readonly replace: boolean; readonly validateOnly: boolean },
  context: KafkaContext,
): Promise<(Resource & Outcome)[]> =>
  eachOnce(resources, keyOf, async (resource, duplicate) => {
    const { resourceType, resourceName, configs } = resource;
    const edits = configs.flatMap((edit) => {
      if (edit.configOperation !== OPERATIONS.delete) return [edit];
      // As in Kafka, an unknown setting is simply not set. MirrorMaker may delete any that its source knows.
      return SETTINGS.has(edit.name) ? [{ ...edit, value: null }] : [];
    });
    const result =
      duplicate ??
      refusalOf({ ...resource, configs: edits }, context) ??
      (await change({ kind: 'configure', topic: resourceName, edits, ...how }, context));
    return { resourceType, resourceName, ...result };
  });

/** Also bounds what is passed on to the leader. */
function refusalOf(
  { resourceType, resourceName: name, configs }: Edited,
  context: KafkaContext,
): Outcome | null {
  const invalid = (message: string): Outcome => outcome(KAFKA_ERRORS.INVALID_REQUEST, message);
  if (!mayUse({ name }, context, ['operate'])) return unauthorized(resourceType);
  if (resourceType !== TOPIC) return invalid('Only the settings of topics can be changed');
  if (!TOPIC_NAME.test(name)) return outcome(KAFKA_ERRORS.INVALID_TOPIC_EXCEPTION);
  if (findTopic({ name }, context) === null && !context.service.topics.mayMiss({ name }))
    return outcome(KAFKA_ERRORS.UNKNOWN_TOPIC_OR_PARTITION);
  if (repeated(configs.map((config) => config.name)).size > 0) return invalid('A setting is named twice');
  if (
    configs.some(
      ({ configOperation }) => configOperation < OPERATIONS.set || configOperation > OPERATIONS.subtract,
    )
  )
    return invalid('There is no such operation');
  const edits = configs.filter(({ configOperation }) => configOperation !== OPERATIONS.delete);
  if (edits.some(({ value }) => value === null)) return invalid('The value of a setting must not be null');
  try {
    checkSettings(Object.fromEntries(configs.map((config) => [config.name, config.value])));
    return null;
  } catch (error) {
    return failed(error);
  }
}
