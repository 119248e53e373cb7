// Fetches blocks of the search index from the other loggers. They travel in calls, which are small, so a block takes several.
import type { WireTransport } from '../peers/index.ts';
import type { SearchesOptions } from '../search/index.ts';

type CopyBlock = NonNullable<SearchesOptions['copyBlock']>;
type WantedBlock = Parameters<CopyBlock>[0];
type Transport = Pick<WireTransport, 'calls' | 'connectedIds'>;

/** A larger block is built from its records. Usual ones have about 1 MiB. */
const BLOCK_MAX_BYTES = 16 * 1024 * 1024;
/** A logger that does not answer makes the indexer wait for the call's timeout. So one that has failed is not asked for this long. */
const PAUSE_MS = 60_000;

export function blocksFrom(transport: Transport, now = (): number => performance.now()): CopyBlock {
  const failedMs = new Map<string, number>();
  /** Asked first: each logger cuts its blocks at other offsets, and only those of one fit together. */
  let lastSource: string | undefined;
  return async (wanted) => {
    const ids = [...transport.connectedIds()];
    for (const id of ids.toSorted((one, other) => +(other === lastSource) - +(one === lastSource))) {
      if (now() < (failedMs.get(id) ?? Number.NEGATIVE_INFINITY) + PAUSE_MS) continue;
      try {
        const block = await fetchBlock(transport, id, wanted);
        if (block === null) continue;
        lastSource = id;
        return block;
      } catch {
        failedMs.set(id, now());
      }
    }
    return null;
  };
}

/** Null also if the other logger replaces the block meanwhile. */
async function fetchBlock({ calls }: Transport, id: string, wanted: WantedBlock): Promise<Buffer | null> {
  const first = await calls.call(id, 'index-block', { ...wanted, at: 0 });
  if (first === null || first.sizeBytes > BLOCK_MAX_BYTES) return null;
  // With its own memory, which moves to the search thread.
  const bytes = Buffer.alloc(first.sizeBytes);
  for (let at = bytes.write(first.base64, 'base64'); at < bytes.length; ) {
    const part = await calls.call(id, 'index-block', { ...wanted, at });
    if (part?.from !== first.from || part.to !== first.to || part.sizeBytes !== first.sizeBytes) return null;
    const partBytes = bytes.write(part.base64, at, 'base64');
    if (partBytes === 0) return null;
    at += partBytes;
  }
  return bytes;
}
