// Names the logger that coordinates a consumer group.
//
// Versions: FindCoordinator 0-6.
// Deviations from Kafka:
//   - The leader coordinates all groups.
//   - Transactions and share groups are refused. The refusal names the logger that answers, which `dlog kafka check` relies on.

import { KAFKA_ERRORS } from '../errors.ts';
import { refuseTransaction } from '../transactions.ts';
import type { Handlers, KafkaContext } from '../types.ts';
import { mayDescribe } from './partition.ts';

/** Kafka's numbers for the types of keys. */
const GROUP = 0;
const TRANSACTION = 1;

export const coordinatorHandlers = {
  FindCoordinator({ keyType, key, coordinatorKeys }, context) {
    const node =
      keyType === GROUP ? context.leader() : context.nodes().find(({ id }) => id === context.nodeId);
    const outcome =
      keyType === GROUP
        ? { errorCode: groupError(node !== null, context), errorMessage: null }
        : keyType === TRANSACTION && (coordinatorKeys[0] ?? key) !== ''
          ? refuseTransaction(context)
          : {
              errorCode: KAFKA_ERRORS.INVALID_REQUEST,
              errorMessage: 'Only consumer groups have a coordinator',
            };
    const found = { nodeId: node?.id ?? -1, host: node?.host ?? '', port: node?.port ?? -1, ...outcome };
    // A request can have thousands of keys, so only the first gets the message.
    const coordinators = coordinatorKeys.map((one, at) => ({
      ...found,
      key: one,
      errorMessage: at === 0 ? outcome.errorMessage : null,
    }));
    return { ...found, coordinators };
  },
} satisfies Partial<Handlers>;

function groupError(hasLeader: boolean, context: KafkaContext): number {
  // Admin clients ask for the coordinator before they describe a group.
  if (!mayDescribe(context)) return KAFKA_ERRORS.GROUP_AUTHORIZATION_FAILED;
  return hasLeader ? KAFKA_ERRORS.NONE : KAFKA_ERRORS.COORDINATOR_NOT_AVAILABLE;
}
