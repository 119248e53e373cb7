// The messages with which Kafka's clients log in. Damaged ones give no token, or one that they contain.
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { expiryMsOf, MECHANISMS, tokenIn } from '../../../src/interfaces/kafka/credentials.ts';
import { bearerMessage, jwtOf } from '../../support/jwt.ts';
import { byteDamage, damageBytes } from '../mutate.ts';
import { pure, target } from '../target.ts';

export const sasl = target({
  name: 'sasl',
  about: 'the messages of PLAIN and OAUTHBEARER, and the claims of a token',
  shortCases: 500,
  cases: fc.record({
    claims: fc.oneof(fc.jsonValue(), fc.record({ exp: fc.jsonValue() })),
    mechanism: fc.constantFrom(...MECHANISMS),
    damages: fc.array(byteDamage, { maxLength: 3 }),
  }),
  open: pure(({ claims, mechanism, damages }) => {
    const whole =
      mechanism === 'PLAIN' ? Buffer.from(`\0user\0${jwtOf(claims)}`) : bearerMessage(jwtOf(claims));
    const message = damageBytes(whole, damages);
    const token = tokenIn(mechanism, message) ?? '';
    assert.ok(message.toString().includes(token));
    assert.ok(!Number.isNaN(expiryMsOf(token)));
  }),
});
