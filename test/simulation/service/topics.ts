// Creates and deletes topics, through the service and through Kafka's protocol. A client takes "exists already" and "there is none" for
// success too, so these answers must also rest on committed commands.
import { LoggerError } from '../../../src/common/errors.ts';
import { KAFKA_ERRORS } from '../../../src/interfaces/kafka/errors.ts';
import { DEFAULT, namedIn, partitionsIn, type State, topicIn } from '../model.ts';
import { outcomeOf, type Question, Unanswered, type Visit } from './visit.ts';

export const TOPICS = ['orders', 'payments', 'audit'];

/** The committed states that the logger may have known during the request. */
const knownStates = ({ checker, before }: Visit): readonly State[] =>
  checker.ledger.statesFrom(before.commit.at);

function requireCreated(visit: Visit, name: string, id: string | null, isNew: boolean): void {
  const exists = (state: State): boolean => {
    const topic = namedIn(state, name);
    return topic !== undefined && (id === null || topic.id === id);
  };
  visit.require(knownStates(visit).some(exists), `${name} is said to exist, but that is not committed`);
  if (!isNew || id === null) return;
  const isOwn = !topicIn(visit.before.end, id) && !visit.checker.claimed.has(id);
  visit.require(isOwn, `${name} is said to be new, but another request created it`);
  visit.checker.claimed.add(id);
}

const createNamed =
  (name: string): Question =>
  async (visit) => {
    const { front, random } = visit;
    if (random.chance(0.5)) {
      const { id, isNew, topic: served } = await front.service.topics.create(name);
      const { first, commit } = served!.partition(0).offsets;
      requireCreated(visit, name, id, isNew);
      const topic = topicIn(visit.now.commit, id);
      if (topic) visit.requireOffset('the first offset', first, 'first', topic);
      if (topic) visit.requireOffset('the commit', commit, 'commit', topic);
      return;
    }
    const topics = [{ name, numPartitions: 1, replicationFactor: -1, assignments: [], configs: [] }];
    const created = await front.kafka('CreateTopics', { topics, validateOnly: false });
    const { errorCode, topicId = null } = created.topics[0]!;
    if (errorCode === KAFKA_ERRORS.TOPIC_ALREADY_EXISTS) return requireCreated(visit, name, null, false);
    visit.requireNoError(errorCode);
    requireCreated(visit, name, topicId, true);
  };

export const createTopic: Question = (visit) => createNamed(visit.random.pick(TOPICS))(visit);

/** Adds a partition or changes a setting. The audit compares the result with the model. */
export const changeTopic: Question = async (visit) => {
  const { front, random, topic } = visit;
  if (!front.isLeader) throw new Unanswered();
  if (topic.id === DEFAULT.id || random.chance(0.2))
    return await front.service.topics.configure(topic.name, { 'segment.ms': random.pick(['1', '2', null]) });
  const total = Math.min(3, partitionsIn(visit.before.commit, topic.name).length + 1);
  const outcome = await outcomeOf(
    () => front.service.topics.addPartitions(topic.name, total),
    'invalid-partitions',
  );
  const exist = knownStates(visit).some((state) => partitionsIn(state, topic.name).length >= total);
  visit.require(
    exist,
    `${topic.name} is said to have ${total} partitions (${outcome}), but that is not committed`,
  );
};

export const deleteNamed =
  (name: string): Question =>
  async (visit) => {
    const { front, random } = visit;
    // The HTTP API sends the client to the leader before it calls the service.
    if (!front.isLeader) throw new Unanswered();
    let wasThere: boolean;
    const isHttp = random.chance(0.5);
    if (isHttp)
      wasThere = !(
        (await outcomeOf(() => front.service.topics.delete(name), 'unknown-topic')) instanceof LoggerError
      );
    else {
      const { responses } = await front.kafka('DeleteTopics', { topics: [], topicNames: [name] });
      const { errorCode } = responses[0]!;
      wasThere = errorCode !== KAFKA_ERRORS.UNKNOWN_TOPIC_OR_PARTITION;
      if (wasThere) visit.requireNoError(errorCode);
    }
    const states = isHttp && !wasThere ? visit.states : knownStates(visit);
    const from = wasThere ? states.findIndex((state) => namedIn(state, name)) : 0;
    const isGone = from >= 0 && states.slice(from).some((state) => !namedIn(state, name));
    visit.require(
      isGone,
      `${name} is said to be ${wasThere ? 'deleted' : 'unknown'}, but that is not committed`,
    );
  };

export const deleteTopic: Question = (visit) => deleteNamed(visit.random.pick(TOPICS))(visit);

/** Metadata shows what is committed. */
export const describeTopic: Question = async (visit) => {
  const name = visit.random.pick(TOPICS);
  const { topics } = await visit.front.kafka('Metadata', { topics: [{ name, topicId: '' }] });
  const { errorCode, topicId, partitions } = topics[0]!;
  const known = namedIn(visit.before.commit, name);
  if (partitions.length > 0) return visit.require(topicId === known?.id, `${name} is shown as ${topicId}`);
  if (errorCode !== KAFKA_ERRORS.UNKNOWN_TOPIC_OR_PARTITION) visit.requireNoError(errorCode);
  visit.require(!known, `${name} is denied`);
};
