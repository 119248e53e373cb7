// The header fields in which a proxy names its user. People can often choose their content.
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { LoggerError } from '../../../src/common/errors.ts';
import { identify, Tokens } from '../../../src/common/security/index.ts';
import { RbacDouble } from '../../support/rbac.ts';
import { pure, target } from '../target.ts';

const tokens = new Tokens([{ token: 'proxy', proxy: { user: 'user', groups: 'groups', prefix: '' } }]);
const piece = fc.oneof(
  fc.constantFrom('system:masters', ',', ' ', '\t', '\xc2\xa0', '\xef\xbb\xbf', '\xff'),
  fc.string(),
);
const field = fc.array(piece, { maxLength: 4 }).map((pieces) => pieces.join(''));

export const proxy = target({
  name: 'proxy',
  about: 'the user and groups that a proxy names',
  shortCases: 200,
  cases: fc.record({ user: field, groups: field }),
  open: pure(async (headers: { user: string; groups: string }) => {
    const reviews = new RbacDouble({ 'system:masters': ['get pods/log'] }).reviews(() => ['pods']);
    const identity = identify({ tokens: () => tokens, reviews }, 'proxy', '', headers);
    if (identity instanceof LoggerError) return assert.equal(identity.code, 'unauthorized');
    await identity.prepare?.({ roles: ['read'], names: [], patterns: ['*'] });
    const permissions = identity.current();
    assert.ok(!(permissions instanceof LoggerError || permissions.somewhere(['read'])));
  }),
});
