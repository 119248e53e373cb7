// The checks on an index block that one logger copies from another. search-index.ts has the faults in when a follower asks for a block.
import { mutantsOf, unit } from './faults.ts';

const BLOCK = 'src/pod-logs/search/blocks/block.ts';
const COPIER = 'src/pod-logs/search/indexer/copier.ts';
const INDEXER = 'src/pod-logs/search/indexer/indexer.ts';
const REBUILDER = 'src/pod-logs/search/indexer/rebuilder.ts';
const TRANSFER = 'src/logger/index-copies.ts';

const blocks = unit('pod-logs/search/copied-blocks');
const followers = unit('pod-logs/search/followers');
const transfer = unit('logger/index-copies');

export const BLOCK_COPY_MUTANTS = mutantsOf({
  "block copy: it is not compared with the logger's own records": [
    COPIER,
    '=== head.lastLogMs',
    '!== null',
    blocks,
  ],
  'block copy: it may be older than the own records': [
    COPIER,
    '=== head.lastLogMs',
    '>= head.lastLogMs',
    blocks,
  ],
  'block copy: it may be newer than the own records': [
    COPIER,
    '=== head.lastLogMs',
    '<= head.lastLogMs',
    blocks,
  ],
  'block copy: it may begin after the wanted offset': [COPIER, 'head.from <= offset && ', '', blocks],
  'block copy: it may end before the wanted offset': [COPIER, ' && offset < head.to', '', blocks],
  'block copy: it may end beyond the commit': [COPIER, ' || head.to > partition.commit', '', blocks],
  'block copy: its head may be damaged': [BLOCK, 'isIntact && endOfBuckets', 'endOfBuckets', blocks],
  'block copy: it may be truncated': [BLOCK, ' && endOfBuckets(head) === file.length', '', blocks],
  'block copy: it may be shorter than a head': [
    BLOCK,
    'if (file.length < HEAD_BYTES) return null;',
    '',
    blocks,
  ],
  'block copy: it may replace the block below a gap': [COPIER, ' || copy.head.from < gap.from', '', blocks],
  'block copy: the rest of the block above a gap is copied too': [
    COPIER,
    'above && !isOutdated(above) ? above.to : ',
    '',
    blocks,
  ],
  'block copy: the rest of an outdated block above a gap is built': [
    COPIER,
    ' && !isOutdated(above)',
    '',
    blocks,
  ],
  'block copy: a gap gets a damaged block again': [COPIER, ' || this.#isSpent(index, offset)', '', blocks],
  'block copy: a tail gets a damaged block again': [COPIER, 'this.#isSpent(index, offset) || ', '', blocks],
  'block copy: a damaged tail is not remembered': [COPIER, 'this.#spend(served, copy.head);', '', blocks],
  'block copy: only the last copy is remembered': [COPIER, 'span.to > partition.first', 'false', blocks],
  'block copy: a leader waits for another logger': [COPIER, 'isFollower ? copy : null', 'copy', blocks],
  'block copy: it is sent to another version of the index': [
    COPIER,
    ' || version !== INDEX_VERSION',
    '',
    blocks,
  ],
  'block copy: it is sent to another revision of the parser': [
    COPIER,
    ' || (revision ?? PARSER_REVISION) !== PARSER_REVISION',
    '',
    blocks,
  ],
  'block copy: it is sent although it lacks compacted records': [
    COPIER,
    'block !== null && !isWhole(block)',
    'false',
    blocks,
  ],
  'block copy: an outdated block is sent as a new one': [
    COPIER,
    ' || (revision !== undefined && isOutdated(block))',
    '',
    blocks,
  ],
  'block copy: a logger that cannot wait is told to wait': [COPIER, 'commit !== undefined && ', '', blocks],
  'block copy: a part is read beyond the end of the block': [
    COPIER,
    'if (at >= sizeBytes) return null;',
    '',
    blocks,
  ],
  'block copy: a missing file fails the call': [
    COPIER,
    'attempt(() => file.unchecked(at, Math.min(PART_BYTES, sizeBytes - at)))',
    'file.unchecked(at, Math.min(PART_BYTES, sizeBytes - at))',
    blocks,
  ],
  'block copy: a follower waits for a topic that is not indexed': [
    INDEXER,
    'if (partition === undefined || ',
    'if (partition === undefined) return true;\n    if (',
    followers,
  ],
  'block copy: a follower waits for a former leader': [INDEXER, ' || this.#isFollower || ', ' || ', blocks],
  'block copy: a follower waits for a leader that cannot write': [
    INDEXER,
    ' || this.#failed.has(index)',
    '',
    followers,
  ],
  'block copy: a follower waits for a block that the leader has no room for': [
    INDEXER,
    'offset >= lowOf({ partition, index })',
    'true',
    followers,
  ],
  'block copy: a follower waits for a former leader to rebuild': [
    REBUILDER,
    '!this.#latest?.isFollower && ',
    '',
    blocks,
  ],
  'block copy: a follower waits for a strained leader to rebuild': [
    REBUILDER,
    '!this.#latest?.isStrained && ',
    '',
    blocks,
  ],
  'block copy: a follower waits for a rebuild that has failed': [
    REBUILDER,
    ' && !this.#retries.has(block)',
    '',
    blocks,
  ],
  'block copy: it replaces a block that was removed meanwhile': [
    REBUILDER,
    ' && index.has(oldest)',
    '',
    blocks,
  ],
  'block copy: any logger is asked for a tail': [
    TRANSFER,
    'wanted.revision === undefined || id === leader',
    'true',
    transfer,
  ],
  'block copy: a follower waits for another follower': [
    TRANSFER,
    "'later' && id === leader",
    "'later'",
    transfer,
  ],
  'block copy: a logger that has failed is asked again at once': [
    TRANSFER,
    'failedMs.set(id, now());',
    '',
    transfer,
  ],
  'block copy: it may have any size': [TRANSFER, 'first.sizeBytes > BLOCK_MAX_BYTES', 'false', transfer],
  'block copy: its parts may begin at different offsets': [
    TRANSFER,
    'part.from !== first.from || ',
    '',
    transfer,
  ],
  'block copy: its parts may end at different offsets': [TRANSFER, 'part.to !== first.to || ', '', transfer],
  'block copy: its parts may come from files of different sizes': [
    TRANSFER,
    ' || part.sizeBytes !== first.sizeBytes',
    '',
    transfer,
  ],
  'block copy: a block that is deleted meanwhile counts as a failure': [
    TRANSFER,
    "if (part === null || part === 'later') return part;",
    "if (part === 'later') return part;",
    transfer,
  ],
  'block copy: an empty part is skipped': [
    TRANSFER,
    'if (partBytes === 0) return null;',
    'if (partBytes === 0) break;',
    transfer,
  ],
});
