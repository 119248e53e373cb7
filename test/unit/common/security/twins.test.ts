import { mock } from 'node:test';
import { Audit } from '../../../../src/common/security/audit.ts';
import { AuditTrail } from '../../../../src/common/security/audit-trail.ts';
import { RETRY_MS, VALID_MS } from '../../../../src/common/security/lease.ts';
import { Reviews } from '../../../../src/common/security/reviews.ts';
import { digestOf } from '../../../../src/common/security/tokens.ts';
import { testTwins } from '../../../support/twins.ts';

const now = () => 0;
const SUBJECT = { user: 'ada', uid: '1', groups: ['all', 'shop'], extra: { scopes: ['full'] } };
const OTHER_SUBJECT = { user: 'bob', uid: '2', groups: ['all', 'bank'], extra: { scopes: ['info'] } };
const LONG = 'e'.repeat(900);

testTwins(
  'logins',
  { head: 'a', claims: 'a', signature: 'a' },
  { head: 'b', claims: 'b', signature: 'b' },
  (...both) => {
    const reviews = new Reviews({ now });
    const tokens = both.map((parts) => Object.values(parts).join(`.${LONG}`));
    const [first, second] = tokens.map((token) => reviews.identityOf(token, digestOf(token), '10.0.0.1'));
    return first === second;
  },
);

testTwins('the rights of subjects', SUBJECT, OTHER_SUBJECT, (first, second) => {
  const reviews = new Reviews({ now });
  return reviews.rightsOf(first) === reviews.rightsOf(second);
});

testTwins(
  'the reviews of one subject',
  { role: 'read', topic: 'pods.shop' },
  { role: 'produce', topic: 'pods.bank' },
  async (first, second) => {
    let isGranting = true;
    let nowMs = 0;
    const reviewer = {
      reviewAccess: async (_, attributes) => isGranting && /shop|bank/.test(JSON.stringify(attributes)),
      createdMs: async () => 1,
    };
    const rights = new Reviews({ now: () => nowMs, reviewer, namespace: 'logs', topics: () => [] }).rightsOf({
      user: 'ada',
      groups: [],
    });
    await rights.prepare({ roles: [first.role], names: [first.topic], patterns: [] });
    isGranting = false;
    await rights.prepare({ roles: [second.role], names: [second.topic], patterns: [] });
    // The permissions are made from the answers again.
    nowMs += RETRY_MS;
    return rights.current().allows([second.role], second.topic);
  },
);

testTwins('the subjects that one token has in turn', SUBJECT, OTHER_SUBJECT, async (...subjects) => {
  let nowMs = 0;
  const reviews = new Reviews({ now: () => nowMs, reviewer: { reviewToken: async () => subjects.shift() } });
  const rightsOf = mock.method(reviews, 'rightsOf').mock;
  const login = reviews.identityOf('token', 'digest', '10.0.0.1');
  await login.prepare();
  nowMs += VALID_MS;
  await login.prepare();
  return rightsOf.callCount() === 1;
});

const USE = { name: 'ada', address: '10.0.0.1', action: 'read', outcome: 'ok', topics: ['pods.shop'] };
const OTHERS = {
  name: 'bob',
  requester: 'eve',
  address: '10.0.0.2',
  action: 'tail',
  outcome: 'not-ready',
  topics: ['pods.bank'],
};
const entryOf = ({ name, requester, ...rest }) => ({ kind: 'use', identity: { name, requester }, ...rest });

testTwins('the uses that the audit has printed', USE, OTHERS, (...both) => {
  const printed = [];
  const audit = new Audit({ info: (fields) => printed.push(fields) }, true, now);
  for (const use of both) audit.record(entryOf(use));
  return printed.length === 1;
});

testTwins('the uses that the audit has stored', USE, { ...OTHERS, detail: 'q=secret' }, async (...both) => {
  const stored = [];
  const append = async (_, lines) => void stored.push(...lines);
  const trail = new AuditTrail({ id: 'logger-0', clock: { now, wall: now }, hasTopic: () => true, append });
  for (const use of both) trail.add(entryOf(use), {});
  await trail.flush();
  return stored.length === 1;
});
