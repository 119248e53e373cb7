// Faults that make an answer depend on the index, or on the logger that a block was copied from.
import { mutantsOf, unit } from './faults.ts';

const CANDIDATES = 'src/pod-logs/search/scan/candidates.ts';
const COPIER = 'src/pod-logs/search/indexer/copier.ts';
const TAILS = 'src/pod-logs/search/indexer/tails.ts';
const SLOTS = 'src/pod-logs/search/summaries/slots.ts';
const SUMMARY = 'src/pod-logs/search/summaries/summary.ts';

const periods = unit('pod-logs/search/periods');
const followers = unit('pod-logs/search/followers');
const copies = unit('pod-logs/search/copied-blocks');
const askedWith = (field: string) =>
  [
    COPIER,
    'nameOf(partition)',
    `nameOf({ ...partition, ${field} })`,
    unit('pod-logs/search/copier'),
  ] as const;

export const INDEX_MUTANTS = mutantsOf({
  'copy: a block is asked for under its name from before an erasure': askedWith('erasedBelow: 0'),
  'copy: a block is asked for under its name from before an erasure of keys': askedWith('keysErasedBy: 0'),
  'copy: a block is asked for without the pattern of its topic': askedWith('reading: null'),
  'copy: a damaged block is copied again': [COPIER, 'spent.add({ from, to });', '', followers],
  'copy: a useless block is asked for again at once': [
    COPIER,
    'performance.now() + PAUSE_MS',
    '0',
    followers,
  ],
  "copy: a block is sent beyond the follower's commit": [COPIER, 'to > (commit ?? to)', 'false', followers],
  'copy: a new block may have another revision': [
    COPIER,
    ' || revisionOf(copy.bytes) !== PARSER_REVISION',
    '',
    copies,
  ],
  'copy: only each tail is bounded, and not their sum': [
    TAILS,
    'isLarge = leftBytes',
    'isLarge = sizeBytes',
    followers,
  ],
  'copy: a follower waits for a leader that is far behind': [
    TAILS,
    'performance.now() + BEHIND_MS',
    '0',
    followers,
  ],
  'copy: a follower that is searched waits': [TAILS, 'served.index.isQueried', 'false', followers],
  "period: a summary's ends a millisecond late": [SUMMARY, '>= period.untilMs', '> period.untilMs', periods],
  "period: a summary's begins a millisecond early": [
    SUMMARY,
    '< period.sinceMs',
    '< period.sinceMs - 1',
    periods,
  ],
  "period: a slot's ends a millisecond late": [SLOTS, '>= untilMs', '> untilMs', periods],
  "period: a slot's begins a millisecond late": [SLOTS, '< sinceMs', '<= sinceMs', periods],
  'period: a slot lacks its last millisecond': [SLOTS, 'nextMs - 1', 'nextMs - 2', periods],
  "period: a block's ends a millisecond late": [CANDIDATES, 'maxMs < untilMs', 'maxMs <= untilMs', periods],
});
