import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { expiryMsOf, tokenIn } from '../../../../src/interfaces/kafka/credentials.ts';
import { LOGIN_REQUEST_MAX_BYTES } from '../../../../src/interfaces/kafka/request-sizes.ts';
import { bearerMessage, jwtOf } from '../../../support/jwt.ts';
import { SEED } from '../../../support/random.ts';

const bearerIn = (message: string) => tokenIn('OAUTHBEARER', Buffer.from(message.replaceAll('|', '\x01')));

test('the token is found among any extensions, whatever they and the header contain', async () => {
  const text = fc.stringMatching(/^(auth=Bearer |[ -{]){0,12}$/);
  const pairs = fc.array(
    fc.tuple(fc.stringMatching(/^[b-zA-Z]{1,6}$/), text).map((pair) => `${pair.join('=')}|`),
  );
  const header = fc.constantFrom('n,,', 'y,,', 'n,a=auth=3DBearer other,');
  const scheme = fc.constantFrom('Bearer ', 'bearer  ');
  const token = fc.stringMatching(/^[!-{]{1,40}$/);
  await fc.assert(
    fc.property(fc.record({ header, before: pairs, scheme, token, after: pairs }), (one) => {
      const message = `${one.header}|${one.before.join('')}auth=${one.scheme}${one.token}|${one.after.join('')}|`;
      assert.equal(bearerIn(message), one.token);
    }),
    { seed: SEED },
  );
});

test("the newline at the end of a token's file is not part of the token", () => {
  assert.equal(bearerIn('n,,|auth=Bearer one\n||'), 'one');
});

test('other messages have no token', () => {
  for (const message of [
    '',
    '|',
    'n,,||',
    'n,,|auth=Bearer one|',
    'n,,|auth=Bearer ||',
    'n,,|auth=Basic one||',
    'n,,|auth=Bearer one two||',
    'n,,|auth=Bearer one|auth=Bearer two||',
    'n,,|auth=Bearer one|no-pair||',
    'p=tls-unique,,|auth=Bearer one||',
    '\0user\0one',
  ])
    assert.equal(bearerIn(message), null, message);
  assert.equal(tokenIn('OAUTHBEARER', bearerMessage('x'.repeat(LOGIN_REQUEST_MAX_BYTES))), null);
});

test('only a number in the claim exp is an expiry', () => {
  assert.equal(expiryMsOf(jwtOf({ exp: 12 })), 12_000);
  for (const token of ['opaque', 'k8s-aws-v1.aHR0cHM', ...[{}, { exp: '12' }, null].map(jwtOf)])
    assert.equal(expiryMsOf(token), null, token);
});
