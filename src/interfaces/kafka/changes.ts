// The changes of topics that clients ask of any broker, not of the controller: automatic creation, and settings. A follower passes them on to
// the leader, as Kafka's brokers do.
import { LoggerError, messageOf } from '../../common/errors.ts';
import type { Change, Configure, Edit, PeerCalls } from '../../consensus/peers/index.ts';
import {
  type LoggerService,
  type LogOffset,
  SETTINGS,
  type SettingChanges,
} from '../../storage/operations/index.ts';
import { KAFKA_ERRORS } from './errors.ts';
import { DONE, failed, outcome, warnIfDeferred } from './outcome.ts';
import type { KafkaContext, Outcome } from './types.ts';

/** Kafka's numbers for the operations on a setting. */
export const OPERATIONS = { set: 0, delete: 1, append: 2, subtract: 3 } as const;

/** On any logger. The caller has checked the client's role. */
export async function change(wanted: Change, context: KafkaContext): Promise<Outcome> {
  const { service, forward } = context;
  await service.cluster.leaderKnown();
  const result = service.cluster.leadership().leading ? perform(wanted, service) : forward(wanted);
  return warnIfDeferred(await result, context);
}

async function perform(wanted: Change, service: LoggerService): Promise<Outcome> {
  try {
    if (wanted.kind === 'configure') await configure(wanted, service);
    else await service.topics.autoCreate(wanted.topic);
    return DONE;
  } catch (error) {
    return failed(error);
  }
}

async function configure({ topic, edits, replace, validateOnly }: Configure, service: LoggerService) {
  await service.cluster.caughtUp();
  const { given } = service.topics.named(topic).settings;
  const changes: SettingChanges = Object.fromEntries(
    edits.map((edit) => [edit.name, valueAfter(edit, given)]),
  );
  await service.topics.configure(topic, changes, { replace, validateOnly });
}

function valueAfter({ name, configOperation, value }: Edit, given: SettingChanges): string | null {
  if (configOperation === OPERATIONS.delete) return null;
  if (configOperation === OPERATIONS.set) return value;
  const kind = SETTINGS.get(name);
  if (kind?.type !== 'list') throw new LoggerError('invalid-setting', `${name} is no list`);
  const [present, named] = [itemsOf(given[name] ?? kind.default), itemsOf(value ?? '')];
  return configOperation === OPERATIONS.append
    ? [...new Set([...present, ...named])].join()
    : present.filter((item) => !named.includes(item)).join();
}

const itemsOf = (list: string): string[] =>
  list
    .split(',')
    .map((item) => item.trim())
    .filter((item) => item !== '');

export interface ForwardingParts {
  readonly service: LoggerService;
  readonly calls: PeerCalls;
  readonly commit: () => LogOffset;
  /** Resolves once this logger's commit has reached the offset, or after a short time. */
  readonly reached: (commit: LogOffset) => Promise<unknown>;
}

/** Serves the changes that other loggers pass on, and returns the function that passes them on from here. */
export function forwarding({ service, calls, commit, reached }: ForwardingParts): KafkaContext['forward'] {
  calls.serve('topic-change', async (request) => {
    const result =
      request !== null
        ? await perform(request, service).catch((error) =>
            outcome(KAFKA_ERRORS.UNKNOWN_SERVER_ERROR, messageOf(error)),
          )
        : outcome(KAFKA_ERRORS.INVALID_REQUEST, 'The leader does not know this change');
    return { ...result, commit: commit() };
  });
  return async (wanted) => {
    const leadership = service.cluster.leadership();
    if (leadership.leading || leadership.leader === null) return outcome(KAFKA_ERRORS.NOT_CONTROLLER);
    const reply = await calls
      .call(leadership.leader.id, 'topic-change', wanted)
      .catch((error) => ({ ...failed(error), commit: 0 }));
    // The client's next request may ask this logger for the result.
    await reached(reply.commit);
    return outcome(reply.errorCode, reply.errorMessage);
  };
}
