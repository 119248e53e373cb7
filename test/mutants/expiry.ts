// Faults that let a cache keep or use an entry for too long.
import { mutantsOf, unit } from './faults.ts';

const BLOCKS = 'src/pod-logs/search/blocks/block-cache.ts';
const FETCHED = 'src/pod-logs/search/blocks/fetched-files.ts';
const PAUSED = 'src/interfaces/http/search/paused.ts';
const PODS = 'src/pod-logs/watcher/pods.ts';
const SCHEDULER = 'src/pod-logs/search/thread/scheduler.ts';
const TROUBLE = 'src/interfaces/http/search/trouble.ts';
const PURGE = 'ttlAutopurge: true';

const blocks = unit('pod-logs/search/blocks/block-cache');
const fetched = unit('pod-logs/search/blocks/fetched-files');
const paused = unit('interfaces/http/search-long');
const pods = unit('pod-logs/watcher/pods');
const scheduler = unit('pod-logs/search/thread/scheduler');
const trouble = unit('interfaces/http/search-trouble');

export const EXPIRY_MUTANTS = mutantsOf({
  'expiry: a paused search stays open': [PAUSED, `${PURGE},`, '', paused],
  'expiry: only an evicted search is closed': [PAUSED, "reason !== 'delete'", "reason === 'evict'", paused],
  'expiry: a search that lost a topic stays open': [PAUSED, 'paused.run[Symbol.dispose]();', '', paused],
  'expiry: a list of trouble stays in memory': [TROUBLE, `${PURGE},`, '', trouble],
  'expiry: a list of trouble is shared at any age': [
    TROUBLE,
    'performance.now() - known.startMs',
    '0',
    trouble,
  ],
  'expiry: the age of a search is kept for ever': [SCHEDULER, ', ttl: 15_000', '', scheduler],
  'expiry: the age of a search outlives its end': [
    SCHEDULER,
    'this.#unfinished.delete(keyOf(job))',
    'void 0',
    scheduler,
  ],
  'expiry: a fetched file stays on the volume': [FETCHED, `${PURGE},`, '', fetched],
  'expiry: a second write deletes a fetched file': [FETCHED, 'noDisposeOnSet: true,', '', fetched],
  'expiry: a deleted pod stays in memory': [PODS, `${PURGE},`, '', pods],
  'expiry: a trim keeps all blocks': [BLOCKS, 'cache.trim();', 'void cache;', blocks],
  'expiry: the use of a block does not count': [BLOCKS, 'entry.usedMs = performance.now();', '', blocks],
  'expiry: a full cache keeps its entries': [
    'src/common/lib/bounded-cache.ts',
    'this.#values.clear();',
    '',
    unit('common/lib/bounded-cache'),
  ],
  'expiry: a repeated warning stays silent': [
    'src/common/lib/rate-limited-log.ts',
    ' && nowMs - last.atMs < REPEAT_AFTER_MS',
    '',
    unit('common/lib/rate-limited-log'),
  ],
});
