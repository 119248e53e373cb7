// The conditions of sections 1 to 8 of docs/internals/proofs.md that are neither a named rule nor in table.ts.
import { type Faults, mutantsOf, unit } from './faults.ts';

const MEMBERS = 'src/consensus/replica/members.ts';
const COMMIT = 'src/consensus/replica/commit.ts';
const RECEIVER = 'src/consensus/replica/receiver.ts';
const LEADERSHIP = 'src/consensus/replica/leadership.ts';
const RECOVER = 'src/storage/log/recovery/recover.ts';
const TAIL = 'src/storage/log/recovery/tail.ts';
const OPEN = 'src/storage/log/open-log.ts';

const safety = unit('consensus/replica/safety');
const stories = unit('consensus/replica/stories');
const tail = unit('storage/log/recovery/tail');
const recovery = unit('storage/log/recovery/recover');

const FAULTS: Faults = {
  'a write of the register does not check its index': [
    'src/consensus/consul/register.ts',
    'Index: seen.index }',
    'Index: seen.index + 1 }',
    unit('consensus/consul/register'),
  ],
  'a claim that was stored in advance counts while another write replaces it': [
    'src/consensus/replica/predicates.ts',
    ' && (!storing || covers(storing.state, promised))',
    '',
    safety,
  ],
  'a leader starts before what it adopts is on its disk': [
    LEADERSHIP,
    's.log.changing || comparePositions(durablePosition(s), from.position) !== 0',
    's.log.changing',
    safety,
  ],
  'an odd tail is removed before the logger is uncertain': [
    RECOVER,
    'if (hasOddTail || hasBadSlot)',
    'if (hasBadSlot)',
    recovery,
  ],
  'a whole batch with a wrong length is a torn write': [
    TAIL,
    'if (corrected) return',
    'if (false) return',
    tail,
  ],
  'a batch that ends with a zero is a torn write': [TAIL, '>= UNWRITTEN_MIN_BYTES', '>= 1', tail],
  'a few zeros inside a sector are a torn write': [TAIL, 'dataEnd % SECTOR_BYTES !== 0 ||', '', tail],
  'a last sector of zeros is a torn write, whatever the CRC shows': [
    TAIL,
    'return isExplainedByEnd(',
    'return true || isExplainedByEnd(',
    tail,
  ],
  'an upper bound leaves out batches whose header is destroyed': [
    TAIL,
    'isFirst && position',
    'position',
    tail,
  ],
  'a second odd tail lowers the upper bound': [OPEN, '> 0 ? former : found', '> 0 ? found : found', tail],
  'an unknown upper bound becomes known by a second odd tail': [
    OPEN,
    '(state.uncertain && !former)',
    'false',
    tail,
  ],
  'an epoch entry is lost with a slot of the mark': [
    RECOVER,
    'mark.former === null && !resumedReset',
    'false',
    tail,
  ],
  'a flipped bit makes a sealed segment older': [
    'src/storage/log/recovery/sealed.ts',
    '(correctedHeader(bytes, last) ?? last)',
    'last',
    tail,
  ],
  'a promise is answered when one copy has it': [
    'src/storage/log/disk/state-file.ts',
    'text;\n      await this.#copy();',
    'text;',
    unit('storage/log/disk/state-file'),
  ],
  'an upper bound is compared by its end alone': [
    'src/consensus/replica/predicates.ts',
    'comparePositions(position, upperBound)',
    'comparePositions(position, upperBound, false)',
    stories,
  ],
  'a promise does not say that its voter is uncertain': [
    'src/consensus/replica/promise.ts',
    '...newer, ...uncertainty(s) }',
    '...newer }',
    stories,
  ],
  "a leader's own promise counts though it is uncertain": [
    LEADERSHIP,
    'position(s), ...uncertainty(s) }',
    'position(s) }',
    safety,
  ],
  'a follower is certain before it has the commit on its disk': [
    RECEIVER,
    ' && s.log.syncedEnd >= receiver.leaderCommit',
    '',
    stories,
  ],
  'the promises of all members are not enough if some are uncertain': [
    'src/consensus/replica/predicates.ts',
    'if (votes.length === count) return true;',
    "if (votes.length === count && quorum === 'all') return true;",
    stories,
  ],
  'a follower serves what it has not synced': [
    RECEIVER,
    'matched ? s.log.syncedEnd : s.log.end',
    's.log.end',
    safety,
  ],
  "a leader's own records count before they are synced": [
    COMMIT,
    'return s.log.syncedEnd;',
    'return s.log.end;',
    safety,
  ],
  'a read is confirmed before the commit has reached the epoch': [
    COMMIT,
    's.commit >= (leading.start ?? 0) && ',
    '',
    safety,
  ],
  'a read is confirmed by a replica that has promised a higher epoch': [
    COMMIT,
    'if (sameClaim(claim, s.promised))',
    'if (s.promised)',
    safety,
  ],
  'a read is confirmed without the new members': [COMMIT, 'ready && joint && ', 'ready && ', safety],
  'the members change before the new set has the commit': [
    MEMBERS,
    'agreedEnd(s, leading) < s.commit && ',
    'false && ',
    stories,
  ],
  'a second change of members begins during the first': [
    MEMBERS,
    'leading.change ??= nextChange(s, leading);',
    'leading.change = nextChange(s, leading) ?? leading.change;',
    unit('consensus/replica/leaderless'),
  ],
  'only the new set must have stored a change of members': [
    MEMBERS,
    '[leading.members, members].every',
    '[members].every',
    safety,
  ],
  'a promise counts though its voter knows newer members': [
    LEADERSHIP,
    'if (!newerMembers) leading',
    'leading',
    safety,
  ],
  'a quarantined log keeps its uid': [
    OPEN,
    'formerUid, uid: randomUuid() }',
    'formerUid, uid: formerUid ?? randomUuid() }',
    recovery,
  ],
  'a torn first copy of the state file hides the second': [
    'src/storage/log/disk/state-file.ts',
    'first ?? parseState(two)',
    'first',
    unit('storage/log/disk/state-file'),
  ],
  'a starting process relies on records in the page cache': [
    RECOVER,
    'await rewrite(file, unsureFrom ?? scanned.position, scanned.position);',
    '',
    { tests: ['test/simulation/crash-steps.test.ts'] },
  ],
};

export const PROOF_MUTANTS = mutantsOf(FAULTS);
