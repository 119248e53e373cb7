// A pack in the log: a batch of the internal topic with one record. Its value is the command, and its only header holds the packed
// batches. They keep their epoch, time and producer, but no table ever sees them, so they are not counted twice.

import { encodeBatch, recordsOf } from '../../../common/batch/records.ts';
import { INTERNAL_TOPIC } from './commands.ts';
import type { PackCommand } from './pack-commands.ts';

const HEADER = 'batches';

type Packing = NonNullable<PackCommand['pack']>;

export const encodePack = (pack: Packing, batches: Buffer, timestampMs: number): Buffer =>
  encodeBatch(
    [{ value: Buffer.from(JSON.stringify({ pack })), headers: [{ key: HEADER, value: batches }] }],
    {
      timestampMs,
      producer: null,
      topic: INTERNAL_TOPIC,
    },
  );

/** Takes a batch of the internal topic. Null if it is no pack. `batches` is a view, and has topic offsets. */
export function decodePack(batch: Buffer): (Packing & { readonly batches: Buffer }) | null {
  const [record] = recordsOf([batch]);
  const batches = record?.headers.find(({ key }) => key === HEADER)?.value;
  return batches ? { ...JSON.parse(String(record.value)).pack, batches } : null;
}
