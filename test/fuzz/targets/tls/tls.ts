// Attacks the TLS listeners of a logger (API, replication, heartbeats) with bytes that are not TLS, or with
// TLS that is damaged, cut or incomplete at any point of the handshake. Each connection must end in time
// without help, each failed handshake must be counted, and valid clients must still be served.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import * as fc from 'fast-check';
import { until } from '../../../support/until.ts';
import { byteDamage } from '../../mutate.ts';
import { type Rig, target } from '../../target.ts';
import { type Intruder, intrude } from './intruder.ts';
import { Listeners, NAMES } from './listeners.ts';

/** The server never sees a client that resets its connection before it is accepted. */
const mayBeUnseen = ({ next }: Intruder): boolean => next === 'reset';

class Tls implements Rig<readonly Intruder[]> {
  readonly #listeners: Listeners;

  constructor(listeners: Listeners) {
    this.#listeners = listeners;
  }

  async run(intruders: readonly Intruder[]): Promise<void> {
    const before = this.#listeners.failures();
    const ends = await Promise.all(intruders.map((one) => intrude(one, this.#listeners)));
    await until('nobody is connected', () => this.#listeners.connections === 0);
    for (const kind of ['api', 'peer'] as const) {
      const mine = intruders.flatMap((one, at) =>
        (one.listener === 'api') === (kind === 'api')
          ? [{ one, end: ends[at] as (typeof ends)[number] }]
          : [],
      );
      // The server finishes the handshake last, so it can still fail after the client saw it succeed.
      const sure = mine.filter(({ one, end }) => !end.greeted && !mayBeUnseen(one)).length;
      const counted = (): number => this.#listeners.failures()[kind] - before[kind];
      await until(`${sure} failed handshakes of ${kind} are counted`, () => counted() >= sure);
      assert.ok(counted() <= mine.length, `${counted()} failures of ${mine.length} connections`);
    }
    for (const [at, { answer }] of ends.entries())
      if (answer !== '') assert.match(answer, /^HTTP\/1\.1 (200|400|408) /, JSON.stringify(intruders[at]));
    assert.equal(this.#listeners.links, 0, 'somebody without a hello has become a peer');
    for (const name of NAMES) await this.#listeners.honest(name);
  }

  async close(): Promise<void> {
    await this.#listeners.close();
    // The heartbeat thread exits slightly later.
    await sleep(0);
  }
}

const intruder: fc.Arbitrary<Intruder> = fc.record({
  listener: fc.constantFrom('api', 'api', 'peer', 'beat'),
  speaks: fc.constantFrom('tls', 'tls', 'tls', 'tls', 'http', 'bytes', 'nothing'),
  shown: fc.constantFrom('good', 'good', 'foreign', 'none'),
  bytes: fc.uint8Array({ maxLength: 600 }),
  at: fc.nat({ max: 3 }),
  damages: fc.array(byteDamage, { maxLength: 2 }),
  // Each intruder that only waits takes the whole handshake time-out.
  next: fc.oneof(
    { weight: 6, arbitrary: fc.constantFrom('go-on', 'half-close', 'reset') },
    { weight: 1, arbitrary: fc.constantFrom('stop', 'drip') },
  ),
});

export const tls = target<readonly Intruder[]>({
  name: 'tls',
  about: 'connections to the TLS ports of API and peers: no TLS, damaged and cut handshakes, eight at once',
  shortCases: 25,
  cases: fc.array(intruder, { minLength: 1, maxLength: 8 }),
  open: async () => new Tls(await Listeners.open()),
});
