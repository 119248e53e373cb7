// Faults in budgets, and in the topics that are created and deleted on demand.
import { mutantsOf, unit } from './faults.ts';

const POLICY = 'src/storage/cleaner/policy.ts';
const BUDGETS = 'src/storage/cleaner/budgets.ts';
const ALLOWANCES = 'src/storage/cleaner/allowances.ts';
const TABLE = 'src/storage/log/tables/topic-table.ts';
const ROUTING = 'src/storage/operations/routing.ts';
const PATTERNS = 'src/storage/operations/patterns.ts';
const OWNERSHIP = 'src/storage/operations/ownership.ts';

const patterns = unit('storage/operations/patterns');
const returning = unit('storage/operations/returning');
const firstOffsets = unit('storage/log/tables/first-offset');
const allowances = unit('storage/cleaner/allowances');
const room = unit('storage/operations/budget-room');
const budgets = unit('storage/cleaner/budgets');
const routing = unit('storage/operations/routing');

export const BUDGET_MUTANTS = mutantsOf({
  'a budget cuts below the fair share': [
    POLICY,
    'Math.ceil(shareBytes)',
    'Math.ceil(shareBytes / 4)',
    budgets,
  ],
  'a budget may exceed the log': [POLICY, 'Math.min(budgetBytes, maxBytes)', 'budgetBytes', budgets],
  'an empty budget takes room': [POLICY, 'Math.min(budgetBytes, usedBytes)', 'budgetBytes', budgets],
  'a budget that does not fit is accepted': [
    'src/storage/operations/topic-changes.ts',
    'this.#requireRoomForBudget(name, checked);',
    '{}',
    room,
  ],
  "a pattern's budget is refused": [
    'src/storage/operations/topic-changes.ts',
    "pattern !== 'parent'",
    'true',
    room,
  ],
  'allowances are never recorded': [
    'src/storage/cleaner/expiry.ts',
    'commands.push(...records);',
    '{}',
    budgets,
  ],
  'allowances are never recorded with a bucket': [
    'src/storage/cleaner/saved-expiry.ts',
    'commands.push(...records);',
    '{}',
    budgets,
  ],
  'an allowance follows a flood at once': [
    ALLOWANCES,
    'Math.max(grownBytes, settledBytes)',
    'Infinity',
    allowances,
  ],
  'an allowance never grows in a full budget': [
    ALLOWANCES,
    'Math.max(grownBytes, settledBytes)',
    'grownBytes',
    allowances,
  ],
  'a flood gets only a 64th': [ALLOWANCES, 'RESERVE_SHARE = 1 / 8', 'RESERVE_SHARE = 1 / 64', allowances],
  "a flood's allowance grows beside the reserve": [
    ALLOWANCES,
    'usedBytes < FULL_SHARE * budgetBytes',
    'true',
    allowances,
  ],
  'a flood among the largest topics goes unnoticed': [
    BUDGETS,
    'sumOf(partitions.map(recentRecordsOf))',
    '0',
    budgets,
  ],
  'a failed measurement ends an allowance': [ALLOWANCES, 'formerBytes / factor', '0', allowances],
  "a young budget's allowances lag behind": [ALLOWANCES, 'Math.max(byAge, ', 'Math.max(1, ', allowances],
  'a budget cuts a compacted topic': [BUDGETS, '!topic?.settings.deletes', '!topic', budgets],
  "each partition gets its topic's share of a budget": [
    BUDGETS,
    'fairShareOf(sizes, kept[member] as number)',
    'kept[member]',
    budgets,
  ],
  'a topic in a budget is refused': [
    'src/storage/cleaner/cleaner.ts',
    'budgetOwnerOf(topic, committed) !== undefined',
    'false',
    budgets,
  ],
  "a flood in a budget counts towards the log's size": [
    'src/storage/cleaner/size-expiry.ts',
    'share === undefined',
    'true',
    budgets,
  ],
  "the log's size lowers a budget in a bucket": [
    'src/storage/cleaner/expiry.ts',
    'committed.bucket === null',
    'true',
    budgets,
  ],
  'a budget leaves no room for a flood': [
    'src/storage/cleaner/cleaner.ts',
    'FLOOD_ROOM_SHARE = 1 / 8',
    'FLOOD_ROOM_SHARE = 0',
    budgets,
  ],
  'a budget ignores the bucket': ['src/storage/cleaner/saved-expiry.ts', 'own && givesWay', 'false', budgets],
  'a cut does not say by which budget it went': [
    'src/storage/cleaner/expiry.ts',
    '...place, offset, asOf',
    '...place, offset',
    'budgetOnItsWay',
  ],
  'a cut outlives a raised budget': [TABLE, 'this.#endBudget(topic, offset)', '{}', 'budgetOnItsWay'],
  'a cut outlives a deleted budget': [TABLE, 'this.#endBudget(gone, offset);', '', 'budgetOnItsWay'],
  'a budget needs no format level': [
    'src/storage/log/format/commands.ts',
    "name === 'budget.bytes' || ",
    '',
    routing,
  ],
  'a topic of a budget is deleted with an uncommitted record': [
    ROUTING,
    '=== log.tables.endOf(',
    '=== log.tables.commitOf(',
    routing,
  ],
  'a declared topic of a budget is deleted': [
    'src/storage/operations/declared-topics.ts',
    ' && !names.has(name)',
    '',
    routing,
  ],
  "a pattern takes over a user's topic": [PATTERNS, 'topic.settings.isGenerated && ', '', patterns],
  '`pods.*` matches `pods-archive`': [PATTERNS, '}.`);', '}`);', patterns],
  "a pattern deletes a user's topic": [ROUTING, '!newest?.settings.isGenerated', '!newest', patterns],
  'a topic is deleted when one of its partitions is empty': [
    ROUTING,
    'partitions.every(isEmpty)',
    'partitions.some(isEmpty)',
    returning,
  ],
  'the idle time never restarts': [ROUTING, 'since?.records !== records', 'since === undefined', returning],
  'routing does not restart the idle time': [ROUTING, 'this.#unusedSince.delete(topic);', '', routing],
  "a group's offset does not keep a topic": [ROUTING, 'atEnd.groups.isRead(name)', 'false', returning],
  'empty topics use up the partitions': [ROUTING, 'emptyMax, lacking, 0', 'emptyMax, 0', returning],
  'a topic that returns begins at offset 0': [
    ROUTING,
    'keepsOffsets: true',
    'keepsOffsets: false',
    returning,
  ],
  'a snapshot forgets where generated topics begin': [
    TABLE,
    'table.#firstOffset = firstOffset;',
    '',
    firstOffsets,
  ],
  'a truncation forgets where generated topics begin': [
    TABLE,
    'copy.#firstOffset = this.#firstOffset;',
    '',
    firstOffsets,
  ],
  "a topic that begins above 0 continues its predecessor's runs": [
    'src/storage/log/segments/topic-runs.ts',
    'endOf(known) === batch.offset',
    'batch.offset > 0',
    firstOffsets,
  ],
  'a backup counts each new topic from 0': [
    'src/storage/bucket/save.ts',
    'next = partition.firstOffset',
    'next = 0',
    firstOffsets,
  ],
  "a pattern overwrites a user's change that is on its way": [
    'src/storage/operations/topic-changes.ts',
    "pattern === 'member' && !former.isGenerated",
    'false',
    patterns,
  ],
  "a user's topic passes for one of 0.5.0": [OWNERSHIP, '!isGenerated || replace', 'replace', patterns],
  'a pattern adopts a topic in doubt': [PATTERNS, 'doubtful.has(name)', 'false', patterns],
  "a user's topic gets the lines of a namespace": [ROUTING, 'topic !== parent &&', 'false &&', patterns],
  'a pattern forgets the earlier age': [PATTERNS, '...earlier, ...own', '...own', patterns],
  'a budget takes the last partitions': [
    ROUTING,
    'used + SPARE_PARTITIONS < PARTITIONS_MAX',
    'used < PARTITIONS_MAX',
    routing,
  ],
});
