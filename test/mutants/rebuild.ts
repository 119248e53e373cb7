// Each of these removes one condition that protects the index rebuild from a rare failure.
import { mutantsOf } from './faults.ts';

const REBUILDER = 'src/pod-logs/search/indexer/rebuilder.ts';
const ARCHIVER = 'src/pod-logs/search/indexer/archiver.ts';
const INDEX = 'src/pod-logs/search/blocks/partition-index.ts';
const ENGINE = 'src/pod-logs/search/thread/engine.ts';
const faults = { tests: ['test/compat/rebuild-faults.test.ts'] };
const rebuild = { tests: ['test/compat/rebuild.test.ts'] };

export const REBUILD_MUTANTS = mutantsOf({
  'rebuild: an unreadable block stops it': [REBUILDER, '?.atMs ?? 0) <= nowMs', '?.atMs ?? 0) >= 0', faults],
  'rebuild: a block is never tried again': [REBUILDER, 'performance.now() + waitMs', 'Infinity', faults],
  'rebuild: the delay does not grow': [
    REBUILDER,
    '2 * (this.#retries.get(block)?.waitMs ?? RETRY_MS.first / 2)',
    'RETRY_MS.first',
    faults,
  ],
  'rebuild: the delay has no limit': [REBUILDER, 'Math.min(RETRY_MS.max, ', 'Math.min(Infinity, ', faults],
  'rebuild: it goes on after a failure': [REBUILDER, '!isRebuilt || ', '', faults],
  'rebuild: it goes on under strain': [REBUILDER, ' || update !== this.#latest) break', ') break', faults],
  'rebuild: it begins under strain': [REBUILDER, 'isStrained || ', '', rebuild],
  'rebuild: a partial update ends it': [REBUILDER, 'if (update.isPartial) return;', '', faults],
  'rebuild: two run at once': [REBUILDER, 'this.#working ??=', 'this.#working =', faults],
  'rebuild: it competes with missing blocks': [REBUILDER, ' || isIndexing())', ')', faults],
  'rebuild: it reads a removed block': [
    REBUILDER,
    'if (!index.has(block)) return;\n    const reader',
    'const reader',
    faults,
  ],
  'rebuild: it reads expired records': [
    REBUILDER,
    'Math.max(block.from, partition.first)',
    'block.from',
    rebuild,
  ],
  'rebuild: it drops the records of a second block': [
    REBUILDER,
    'from = one.head.to',
    'from = block.to',
    faults,
  ],
  'rebuild: a final block is final no more': [REBUILDER, 'block.isFinal === 1', 'false', faults],
  'rebuild: it outgrows its share of the volume': [
    REBUILDER,
    'indexes.makeRoom(reservedBytes, index.sizeBytes - beforeBytes);',
    '',
    faults,
  ],
  'rebuild: it never pauses': [REBUILDER, 'pauseMs > 0 && isBusy()', 'false', faults],
  'rebuild: a pause has no limit': [REBUILDER, 'Math.min(PAUSE_MS_MAX, ', 'Math.min(Infinity, ', faults],
  'rebuild: a draft stays on a full volume': [INDEX, 'removeFile(draft);', '', faults],
  'rebuild: a draft passes for a block': [INDEX, 'path === this.#pathOf(block) && ', '', faults],
  'rebuild: a damaged stamp counts': [
    'src/pod-logs/search/blocks/revision.ts',
    '? revision : 0',
    '? revision : revision',
    faults,
  ],
  'rebuild: a search reads the replacement of its block': [
    'src/pod-logs/search/blocks/searched-index.ts',
    'this.local.has(block)',
    'true',
    faults,
  ],
  'rebuild: a strained leader replaces objects': [ARCHIVER, 'isStrained || ', '', faults],
  'rebuild: a follower replaces objects': [
    ARCHIVER,
    'if (!place.isWriter) return this.#pause();',
    '',
    faults,
  ],
  'rebuild: objects compete with missing blocks': [
    ENGINE,
    'isIndexing() || this.rebuilder',
    'this.rebuilder',
    faults,
  ],
  'rebuild: objects do not wait for the volume': [ENGINE, ' || this.rebuilder.isWorking', '', faults],
  'rebuild: an unreadable object stops it': [ARCHIVER, 'void this.#postponed.add(object.key)', '', rebuild],
  'rebuild: an object is never tried again': [ARCHIVER, 'this.#postponed.clear();', '', rebuild],
  'rebuild: an outdated block is uploaded as current': [
    ARCHIVER,
    'head, revisionOf(bytes))',
    'head)',
    faults,
  ],
  'rebuild: an outdated block replaces its object': [ARCHIVER, '!isOutdated(block) && ', '', faults],
  'rebuild: a damaged file is uploaded without end': [
    ARCHIVER,
    'gap.from === former?.from && gap.to === former.to',
    'false',
    faults,
  ],
  'rebuild: a missing file stops it': [
    ARCHIVER,
    'isUsable ? attempt(() => readFileSync(block.path))',
    'isUsable ? readFileSync(block.path)',
    faults,
  ],
  'rebuild: it uploads a block that is in no backup': [
    ARCHIVER,
    ' && block.lastLogMs < place.untilMs',
    '',
    faults,
  ],
  'rebuild: it indexes records that are in no backup': [
    ARCHIVER,
    ' || built.head.lastLogMs >= place.untilMs',
    '',
    faults,
  ],
  'rebuild: a pass has no time limit': [ARCHIVER, 'performance.now() > endMs', 'false', faults],
  'rebuild: a pass takes all objects': [ARCHIVER, 'due.slice(0, REBUILT_MAX.objects)', 'due', faults],
  'rebuild: a failed upload is repeated at once': [ARCHIVER, 'performance.now() + RETRY_MS', '0', faults],
  'rebuild: an object is deleted when a part is replaced': [
    ARCHIVER,
    'current.covers(keptOf(object, first))',
    'current.at(object.from)',
    faults,
  ],
  'rebuild: expired records keep an object outdated': [
    ARCHIVER,
    'current.covers(keptOf(object, first))',
    'current.covers(object)',
    rebuild,
  ],
  'rebuild: replaced objects crowd the archive': [ARCHIVER, 'if (isCrowded || ', 'if (', faults],
  'rebuild: it trusts a listing that was cut': [
    ARCHIVER,
    'if (!this.#parts.archive.isComplete) return this.#pause();',
    '',
    faults,
  ],
  'rebuild: a follower keeps using outdated objects': [
    ARCHIVER,
    'this.#parts.archive.outdatedBlocks > 0 || ',
    '',
    rebuild,
  ],
});
