// Faults that let a client forge, erase or hide entries of the audit, or that store what a user has searched for.
import { mutantsOf, unit } from './faults.ts';

const CHANGES = 'src/service/topic-changes.ts';
const TRAIL = 'src/security/audit-trail.ts';
const topic = unit('api/audit-topic');
const trail = unit('security/audit-trail');

export const AUDIT_MUTANTS = mutantsOf({
  'clients write the audit': ['src/service/ownership.ts', 'if (settings.isAudit)', 'if (false)', topic],
  'an operator shortens the audit': [CHANGES, 'if (!isDeclared) refuseIfAudit(topic);', '', topic],
  "a client's topic passes for the audit": [CHANGES, ' || !isDeclared) throw', ') throw', topic],
  'a rule for topics opens the audit': ['src/security/permissions.ts', '!this.#readsAudit', 'false', topic],
  'a team chooses its name in the audit': [
    'src/security/reviews.ts',
    'subject?.user.startsWith(',
    'Boolean(',
    topic,
  ],
  'a leaked secret is stored again': ['src/security/audit-reads.ts', 'withoutText(value)', 'value', trail],
  "a group's commits push out deletions": [TRAIL, ' && !/Group|Offset/.test(action)', '', trail],
  'a search hides one in other topics': [TRAIL, 'result, topics]', 'result]', trail],
  'audit entries wait without a bound': [TRAIL, ' || queue.chars >= WAITING_CHARS_MAX', '', trail],
});
