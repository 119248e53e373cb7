// The server, and the table of all handlers.
import { adminHandlers } from './handlers/admin.ts';
import { configHandlers } from './handlers/configs.ts';
import { deleteRecordsHandlers } from './handlers/delete-records.ts';
import { fetchHandlers } from './handlers/fetch.ts';
import { coordinatorHandlers } from './handlers/find-coordinator.ts';
import { groupAdminHandlers } from './handlers/group-admin.ts';
import { groupOffsetHandlers } from './handlers/group-offsets.ts';
import { groupHandlers } from './handlers/groups.ts';
import { metadataHandlers } from './handlers/metadata.ts';
import { offsetHandlers } from './handlers/offsets.ts';
import { produceHandlers } from './handlers/produce.ts';
import { topicHandlers } from './handlers/topics.ts';
import type { KafkaOptions } from './server.ts';
import type { AdminSource } from './settings.ts';

export { forwarding } from './changes.ts';
export { ElectionHold } from './election-hold.ts';
export { KafkaServer } from './server.ts';

export const kafkaHandlers = (source: AdminSource): KafkaOptions['handlers'] => ({
  ...metadataHandlers,
  ...coordinatorHandlers,
  ...produceHandlers,
  ...fetchHandlers,
  ...offsetHandlers,
  ...deleteRecordsHandlers,
  ...groupHandlers,
  ...groupOffsetHandlers,
  ...groupAdminHandlers,
  ...adminHandlers(source),
  ...configHandlers(source),
  ...topicHandlers(source),
});
