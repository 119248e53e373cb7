// Fetches blocks of the search index from the other loggers. They travel in calls, which are small, so a block takes several.
import type { WireTransport } from '../consensus/peers/index.ts';
import type { SearchesOptions } from '../pod-logs/search/index.ts';

type CopyBlock = NonNullable<SearchesOptions['copyBlock']>;
type WantedBlock = Parameters<CopyBlock>[0];
type Transport = Pick<WireTransport, 'calls' | 'connectedIds'>;

/** A larger block is built from its records. Usual ones have about 1 MiB. */
const BLOCK_MAX_BYTES = 16 * 1024 * 1024;
/** A logger that does not answer makes the indexer wait for the call's timeout. So one that has failed is not asked for this long. */
const PAUSE_MS = 60_000;

export function blocksFrom(
  transport: Transport,
  leaderId: () => string | undefined,
  now = (): number => performance.now(),
): CopyBlock {
  const failedMs = new Map<string, number>();
  /** Asked first, after the leader: loggers may cut their blocks at different offsets, and only those of one fit together. */
  let lastSource: string | undefined;
  return async (wanted) => {
    const leader = leaderId();
    const rankOf = (id: string): number => 2 * +(id === leader) + +(id === lastSource);
    const ids = [...transport.connectedIds()].filter((id) => wanted.revision === undefined || id === leader);
    let answer: 'later' | null = null;
    for (const id of ids.sort((one, other) => rankOf(other) - rankOf(one))) {
      if (now() < (failedMs.get(id) ?? Number.NEGATIVE_INFINITY) + PAUSE_MS) continue;
      try {
        const block = await fetchBlock(transport, id, wanted);
        if (block === 'later' && id === leader) answer = block;
        if (block === null || block === 'later') continue;
        lastSource = id;
        return block;
      } catch {
        failedMs.set(id, now());
      }
    }
    return answer;
  };
}

/** `later` also if the other logger replaces the block meanwhile. */
async function fetchBlock({ calls }: Transport, id: string, wanted: WantedBlock): ReturnType<CopyBlock> {
  const first = await calls.call(id, 'index-block', { ...wanted, at: 0 });
  if (first === null || first === 'later') return first;
  if (first.sizeBytes > BLOCK_MAX_BYTES) return null;
  // With its own memory, which moves to the search thread.
  const bytes = Buffer.alloc(first.sizeBytes);
  for (let at = bytes.write(first.base64, 'base64'); at < bytes.length;) {
    const part = await calls.call(id, 'index-block', { ...wanted, at });
    if (part === null || part === 'later') return part;
    if (part.from !== first.from || part.to !== first.to || part.sizeBytes !== first.sizeBytes)
      return 'later';
    const partBytes = bytes.write(part.base64, at, 'base64');
    if (partBytes === 0) return null;
    at += partBytes;
  }
  return bytes;
}
