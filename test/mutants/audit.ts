// Faults that let a client forge, erase or hide entries of the audit, or that store what a user has searched for.
import { mutantsOf, unit } from './faults.ts';

const AUDIT = 'src/common/security/audit.ts';
const CHANGES = 'src/storage/operations/topic-changes.ts';
const TRAIL = 'src/common/security/audit-trail.ts';
const WIRING = 'src/logger/audit.ts';
const wiring = unit('logger/audit');
const topic = unit('interfaces/http/audit-topic');
const trail = unit('common/security/audit-trail');

export const AUDIT_MUTANTS = mutantsOf({
  'clients write the audit': [
    'src/storage/operations/ownership.ts',
    'if (settings.isAudit)',
    'if (false)',
    topic,
  ],
  'an operator shortens the audit': [CHANGES, 'if (!isDeclared) refuseIfAudit(topic);', '', topic],
  "a client's topic passes for the audit": [CHANGES, ' || !isDeclared) throw', ') throw', topic],
  'a rule for topics opens the audit': [
    'src/common/security/permissions.ts',
    '!this.#readsAudit',
    'false',
    topic,
  ],
  'a team chooses its name in the audit': [
    'src/common/security/reviews.ts',
    'subject?.user.startsWith(',
    'Boolean(',
    topic,
  ],
  'a leaked secret is stored again': [
    'src/common/security/audit-reads.ts',
    'withoutText(value, key)',
    'value',
    trail,
  ],
  'anybody can compute the digest of a query': [
    'src/common/security/audit-reads.ts',
    "'sha256', key)",
    "'sha256', '')",
    trail,
  ],
  "a group's commits push out deletions": [AUDIT, ' && !/Group|Offset/.test(action)', '', trail],
  'a search hides one in other topics': [TRAIL, 'result, topics]', 'result]', trail],
  'audit entries wait without a bound': [TRAIL, ' || queue.chars >= WAITING_CHARS_MAX', '', trail],
  "all audit entries share the strangers' partition": [
    WIRING,
    'topic?.partitions[partition] ?? ',
    '',
    wiring,
  ],
  "followers' audit entries share one partition": [
    WIRING,
    'appendHere(call.partition',
    'appendHere(3',
    wiring,
  ],
  "strangers push out users' refusals": [AUDIT, "identity?.name ? 'refusals' : ", '', wiring],
  'a follower drops the audit entries that the leader refuses': [WIRING, 'problem !== null', 'false', wiring],
  'a follower drops audit entries while none leads': [
    WIRING,
    "throw new LoggerError('no-leader')",
    'return',
    wiring,
  ],
  "the audit goes into a user's topic": [WIRING, 'topic?.settings.isAudit', 'topic', wiring],
  'the last audit entries are not sent': [WIRING, '[trail.flush(), ', '[null, ', wiring],
  'audit entries that arrive during a call are dropped': [
    TRAIL,
    'splice(0, lines.length)',
    'splice(0)',
    trail,
  ],
  "one user's search hides another's": [TRAIL, '[identity?.name, ', '[', trail],
  'people behind one account share their audit entries': [TRAIL, 'identity?.requester, ', '', trail],
  'a search hides one from another address': [TRAIL, 'address, result', 'result', trail],
  'a failed search hides a successful one': [TRAIL, 'address, result', 'address', trail],
  'a prefix selects the audit': ['src/interfaces/http/search/scope.ts', '!settings.isAudit', 'true', topic],
});
