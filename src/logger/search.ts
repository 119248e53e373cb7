// Connects searching to the rest of a logger. Lines reach the leader alone, and their batches look like any others. So a logger that knows
// of topics that get lines tells the others, which then index them too.
import type { Logger as PinoLogger } from 'pino';
import type { Instruments } from '../common/lib/metrics.ts';
import { grouped } from '../common/lib/text.ts';
import { RESERVE_BYTES } from '../common/limits.ts';
import type { WireTransport } from '../consensus/peers/index.ts';
import { Searches, type SearchesOptions } from '../pod-logs/search/index.ts';
import { erasureIn, type SharedLog } from '../storage/log/index.ts';
import type { LoggerService } from '../storage/operations/index.ts';
import type { Check } from './health/checks.ts';
import { blocksFrom } from './index-copies.ts';

/** Repeated for loggers that have started since, or did not have the topic yet. */
const TELL_MS = 5000;
/** Far more than the newest lines, which always wait for their blocks. To scan so many takes seconds. */
const BEHIND_RECORDS = 1_000_000;
const BEHIND_MS = 5000;

export interface SearchParts {
  readonly dataDir: string;
  readonly log: Pick<SharedLog, 'headroomBytes' | 'tables'>;
  readonly service: LoggerService;
  readonly transport: Pick<WireTransport, 'calls' | 'connectedIds'>;
  readonly instruments: Instruments;
  readonly out: PinoLogger;
  readonly archive?: SearchesOptions['archive'];
}

export function startSearches(parts: SearchParts, stack: AsyncDisposableStack): Searches {
  const { dataDir, log, service, transport, instruments, out } = parts;
  const tell = (): void => {
    const ids = searches.linesTopics;
    for (const peer of ids.length > 0 ? transport.connectedIds() : [])
      transport.calls.call(peer, 'lines-topics', { ids }).catch(() => {});
  };
  let timer: NodeJS.Timeout | undefined;
  const onLinesTopic = (): void => {
    clearInterval(timer);
    timer = setTimeout(() => {
      tell();
      timer = setInterval(tell, TELL_MS);
    });
  };
  const searches = new Searches({
    service,
    directory: `${dataDir}/search`,
    log: out,
    reservedBytes: () => RESERVE_BYTES + log.headroomBytes,
    archive: parts.archive,
    copyBlock: blocksFrom(transport, () => {
      const leadership = service.cluster.leadership();
      return leadership.leading ? undefined : leadership.leader?.id;
    }),
    erasure() {
      const erasure = erasureIn(log.tables.committed);
      // Until its first step is done, the log still serves the records that tombstones have deleted.
      return erasure?.below === undefined ? undefined : erasure.id;
    },
    onLinesTopic,
  });
  transport.calls.serve('lines-topics', async (request) => {
    for (const id of request?.ids ?? []) searches.indexTopic(id);
    return {};
  });
  transport.calls.serve('index-block', async (request) => request && searches.blockPart(request, request.at));
  stack.defer(async () => {
    await searches.close();
    clearInterval(timer);
  });
  searchGauges(instruments, searches);
  return searches;
}

export const memoryCheck = (searches: Pick<Searches, 'lacksMemory'>): Check => ({
  code: 'memory-short',
  runbook: 'memory-short.md',
  find: () =>
    searches.lacksMemory
      ? 'The memory limit is too low for this load, so searches fail, and indexing and erasures wait. Raise it by half, such as from 512 to 768 MiB'
      : null,
});

export const indexCheck = (id: string, searches: Pick<Searches, 'index'>): Check => ({
  code: 'index-behind',
  runbook: 'index-behind.md',
  afterMs: BEHIND_MS,
  find() {
    const { problem, lag, indexed } = searches.index;
    if (problem !== null) return `${id} does not index new records, so its searches take longer: ${problem}`;
    if (lag < BEHIND_RECORDS) return null;
    const percent = Math.floor((100 * indexed) / (indexed + lag));
    return `${id} is building its search index, the newest records first: ${percent} % done, ${grouped(lag)} records left`;
  },
});

export function searchGauges({ read }: Instruments, searches: Pick<Searches, 'index'>): void {
  read('search_index_bytes', 'Size of the search index on this volume', () => searches.index.sizeBytes);
  read(
    'search_unindexed_records',
    'Records of indexed topics that searches must scan, including the last minutes of each partition',
    () => searches.index.lag,
  );
  read(
    'search_outdated_blocks',
    'Blocks of the search index that an earlier version wrote and that remain to be rebuilt, on this volume and in the bucket',
    () => searches.index.outdatedBlocks ?? 0,
  );
}
