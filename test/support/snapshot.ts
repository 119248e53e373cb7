// A snapshot in one step. A logger encodes its own in turns.
import { atOnce } from '../../src/common/lib/turns.ts';
import type { ProducerTable } from '../../src/storage/log/tables/producers.ts';
import { encodingOf } from '../../src/storage/log/tables/snapshot.ts';
import { TopicTable } from '../../src/storage/log/tables/topic-table.ts';

export const encodeSnapshot = (table: ProducerTable, offset: number): Buffer =>
  atOnce(encodingOf(table, offset, new TopicTable()));
