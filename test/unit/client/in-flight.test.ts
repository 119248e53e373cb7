// Several batches in flight: refused, lost and unknown ones must affect neither the order nor exactly-once.
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { ClientError } from '../../../src/client/index.ts';
import {
  chances,
  large,
  nameIn,
  names,
  producerFor,
  Rules,
  settled,
  troubled,
  unanswered,
} from './batches.ts';
import {
  type Owner,
  problem,
  type Received,
  redirect,
  reset,
  ScriptedLogger,
  type Step,
  silence,
  stampIn,
} from './scripted-logger.ts';

/** Starts a producer with five requests in flight that the logger holds. */
async function withFiveHeld(t: Owner) {
  const rules = new Rules();
  const held: Received[] = [];
  const logger = await ScriptedLogger.start(t, [rules.step], (received) => void held.push(received));
  const { producer } = producerFor(t, logger.url);
  // Requests are pipelined only once the leader is known.
  await producer.send('first');
  const sent = names.map((name) => producer.send(large(name)));
  while (held.length < 5) await new Promise(setImmediate);
  return { rules, held, logger, sent };
}

describe('batches in flight', () => {
  it('five requests are pipelined on one connection', async (t) => {
    const { rules, held, logger, sent } = await withFiveHeld(t);
    await new Promise((resolve) => setTimeout(resolve, 50));
    assert.equal(held.length, 5);
    assert.equal(new Set(held.map(({ request }) => request.socket)).size, 1);
    assert.deepEqual(
      held.map((received) => stampIn(received).sequence),
      [1, 2, 3, 4, 5],
    );
    logger.otherwise = rules.step;
    for (const received of held) await rules.step(received);
    assert.deepEqual(await settled(sent), [1, 2, 3, 4, 5, 6, 7, 8]);
    assert.deepEqual(rules.stored, ['first', ...names]);
  });

  /** A logger that acknowledges the first request and refuses the second as overloaded. */
  async function withBusyLogger(t: Owner) {
    const rules = new Rules();
    const busy = problem('overloaded', { retryAfterMs: 5 });
    const logger = await ScriptedLogger.start(t, [rules.step, busy], rules.step);
    const { producer } = producerFor(t, logger.url);
    await producer.send('first');
    return { rules, producer };
  }

  it('after the oldest batch fails, the later ones are refused with sequence-gap and resent in order', async (t) => {
    const { rules, producer } = await withBusyLogger(t);
    assert.deepEqual(
      await settled(names.map((name) => producer.send(large(name)))),
      [1, 2, 3, 4, 5, 6, 7, 8],
    );
    assert.deepEqual(rules.stored, ['first', ...names]);
    assert.equal(producer.epoch, 0);
  });

  it('batches queued when one failed are sent only once, after all failed ones are stored', async (t) => {
    const { rules, producer } = await withBusyLogger(t);
    const many = [...names, ...names, ...names];
    await settled(many.map((name) => producer.send(large(name))));
    assert.deepEqual(rules.stored, ['first', ...many]);
    // The batches behind the failed one.
    assert.equal(rules.gaps, 4);
  });

  it('if the leader steps down between two batches, the later ones follow its redirect', async (t) => {
    const { rules, held, logger: old, sent } = await withFiveHeld(t);
    const next = await ScriptedLogger.start(t, [], rules.step);
    const toNext = redirect(() => next.url);
    old.otherwise = toNext;
    const [last, ...others] = held as [Received, ...Received[]];
    await rules.step(last);
    for (const received of others) await toNext(received);
    assert.deepEqual(await settled(sent), [1, 2, 3, 4, 5, 6, 7, 8]);
    assert.deepEqual(rules.stored, ['first', ...names]);
    assert.equal(old.appends().length, 1 + held.length);
  });

  it('a broken connection neither loses nor duplicates a batch', async (t) => {
    const rules = new Rules();
    const storeAndBreak: Step = async (received) => {
      // The batch is stored, but the response is lost.
      await unanswered(rules.step)(received);
      reset(received);
    };
    const script: Step[] = [rules.step, storeAndBreak, rules.step, reset];
    const logger = await ScriptedLogger.start(t, script, rules.step);
    const { producer } = producerFor(t, logger.url);
    assert.deepEqual(
      await settled(names.map((name) => producer.send(large(name)))),
      [0, 1, 2, 3, 4, 5, 6, 7],
    );
    assert.deepEqual(rules.stored, names);
  });

  it('after the oldest batch is refused for good, the later ones continue in a new epoch', async (t) => {
    const rules = new Rules();
    const refuse: Step = (received) =>
      nameIn(received) === 'b' ? problem('record-too-large')(received) : rules.step(received);
    const logger = await ScriptedLogger.start(t, [], refuse);
    const { producer } = producerFor(t, logger.url);
    assert.deepEqual(await settled(names.map((name) => producer.send(large(name)))), [
      0,
      'record-too-large refused',
      1,
      2,
      3,
      4,
      5,
      6,
    ]);
    assert.deepEqual(rules.stored, ['a', 'c', 'd', 'e', 'f', 'g', 'h']);
    assert.equal(producer.epoch, 1);
  });

  it('a sequence error stops the producer, and the later batches have an unknown outcome', async (t) => {
    const logger = await ScriptedLogger.start(t, [], problem('producer-fenced'));
    const { producer } = producerFor(t, logger.url);
    const [first, ...rest] = await settled(names.map((name) => producer.send(large(name))));
    assert.equal(first, 'producer-fenced refused');
    assert.deepEqual([...new Set(rest)].sort(), ['producer-fenced refused', 'producer-fenced unknown']);
  });

  it('an aborted close gives an unknown outcome to batches in flight and refuses the rest', async (t) => {
    const logger = await ScriptedLogger.start(t, [new Rules().step], () => {});
    const { producer } = producerFor(t, logger.url);
    await producer.send('first');
    const sent = names.slice(0, 3).map((name) => producer.send(large(name)));
    while (logger.received.length < 3) await new Promise(setImmediate);
    const closing = producer.close({ signal: AbortSignal.timeout(20) });
    assert.deepEqual(await settled(sent), ['aborted unknown', 'aborted unknown', 'aborted refused']);
    await closing;
  });

  it('random faults: every acknowledged record is stored once, at its offset, in order', async (t) => {
    const rules = new Rules();
    const chance = chances(Number(process.env.SEED ?? 1));
    const logger = await ScriptedLogger.start(t, [], troubled(rules, chance, 0.1, 0.05));
    const { producer } = producerFor(t, logger.url);
    const all = Array.from({ length: 60 }, (_, number) => `n${number}`);
    const sent: Promise<{ offset: number }>[] = [];
    for (const name of all) {
      await producer.room();
      sent.push(producer.send(large(name)));
    }
    assert.deepEqual(
      await settled(sent),
      all.map((_, number) => number),
    );
    assert.deepEqual(rules.stored, all);
  });
});

/** The batches a, b and c are in flight and stored. Only a is acknowledged before the connection breaks. */
async function withUnansweredStored(t: Owner) {
  const rules = new Rules();
  const held: Received[] = [];
  const logger = await ScriptedLogger.start(t, [rules.step], (received) => void held.push(received));
  const { producer } = producerFor(t, logger.url);
  await producer.send('first');
  const sent = ['a', 'b', 'c', 'd'].map((name) => producer.send(large(name)));
  while (held.length < 3) await new Promise(setImmediate);
  const [a, ...others] = held as [Received, ...Received[]];
  await rules.step(a);
  await sent[0];
  for (const received of others) await unanswered(rules.step)(received);
  return { rules, logger, producer, sent };
}

/** Two loggers that share a log and treat each attempt at random. */
async function troubledPair(t: Owner, chance: () => number) {
  const rules = new Rules();
  const late: Received[] = [];
  const urls: string[] = [];
  /** Refusals often follow a broken connection. */
  let refusals = 0;
  const lose = (received: Received): void => {
    refusals = 3;
    reset(received);
  };
  const step: Step = async (received) => {
    const luck = chance();
    // A request from a broken connection arrives late, behind others.
    if (late.length > 0 && chance() < 0.3) await unanswered(rules.step)(late.shift() as Received);
    if (refusals > 0 && chance() < 0.5) {
      refusals -= 1;
      return problem('unauthorized')(received);
    }
    if (luck < 0.06) return lose(received);
    if (luck < 0.12) {
      await unanswered(rules.step)(received);
      return lose(received);
    }
    if (luck < 0.18) {
      late.push(received);
      return lose(received);
    }
    if (luck < 0.22) return problem('overloaded', { retryAfterMs: 1 })(received);
    if (luck < 0.26) {
      if (chance() < 0.5) await unanswered(rules.step)(received);
      return problem('outcome-unknown', { retryAfterMs: 1 })(received);
    }
    if (luck < 0.29) return problem('record-too-large')(received);
    if (luck < 0.4)
      return redirect(() => urls.find((url) => !url.endsWith(portOf(received))) ?? '')(received);
    return rules.step(received);
  };
  for (const _ of ['one', 'other']) {
    const logger = await ScriptedLogger.start(t, [], step);
    urls.push(logger.url);
  }
  return { rules, urls, late };
}

const portOf = ({ request }: Received): string => `:${request.socket.localPort}`;

const SENDS = 120;
const SEEDS = process.env.SEED
  ? [Number(process.env.SEED)]
  : Array.from({ length: 6 }, (_, seed) => seed + 1);

function assertTrue(stored: readonly string[], told: ReadonlyMap<string, number | string>): void {
  const numbers = stored.map((name) => Number(name.slice(1)));
  // Stored once, in the order of sending.
  assert.deepEqual(
    numbers,
    [...new Set(numbers)].sort((a, b) => a - b),
  );
  for (const [name, outcome] of told) {
    if (outcome === 'refused') assert.ok(!stored.includes(name), `${name} was refused, and is stored`);
    else if (outcome !== 'unknown') assert.equal(stored[outcome as number], name);
  }
  assert.equal(told.size, SENDS);
}

describe('the outcome of a send', () => {
  it('is unknown if a 401 follows an attempt that may have stored the batch, and later batches are not stored twice', async (t) => {
    const { rules, logger, sent } = await withUnansweredStored(t);
    logger.otherwise = problem('unauthorized');
    logger.breakConnections();
    const told = await settled(sent);
    // The last batch was sent separately and never stored.
    assert.deepEqual(told, [1, 'unauthorized unknown', 'unauthorized unknown', 'unauthorized refused']);
    assert.deepEqual(rules.stored, ['first', 'a', 'b', 'c']);
  });

  it('is unknown if no logger can be reached after an attempt that may have stored the batch', async (t) => {
    const { rules, logger, producer, sent } = await withUnansweredStored(t);
    await logger.stop();
    const closing = producer.close({ signal: AbortSignal.timeout(100) });
    assert.deepEqual((await settled(sent)).slice(0, 3), [1, 'aborted unknown', 'aborted unknown']);
    await closing;
    assert.deepEqual(rules.stored, ['first', 'a', 'b', 'c']);
  });

  it('is unknown if a batch that may be stored is aborted before it is the oldest', async (t) => {
    const { logger, producer, sent } = await withUnansweredStored(t);
    logger.otherwise = silence;
    const closing = producer.close({ signal: AbortSignal.abort(new Error('enough')) });
    assert.deepEqual((await settled(sent)).slice(0, 3), [1, 'aborted unknown', 'aborted unknown']);
    await closing;
  });

  for (const seed of SEEDS) {
    it(`matches the log under random faults (SEED=${seed})`, async (t) => {
      const chance = chances(seed * 7919);
      const { rules, urls, late } = await troubledPair(t, chance);
      const { producer } = producerFor(t, urls, { retryMaxMs: 5 });
      const told = new Map<string, number | string>();
      const sending: Promise<void>[] = [];
      for (let number = 0; number < SENDS; number += 1) {
        const name = `n${number}`;
        const signal = chance() < 0.1 ? AbortSignal.timeout(Math.floor(chance() * 20)) : undefined;
        const sent = producer.send(chance() < 0.6 ? large(name) : name, { signal });
        sending.push(
          sent.then(
            ({ offset }) => void told.set(name, offset),
            (error: unknown) => {
              assert.ok(error instanceof ClientError);
              assert.ok(['aborted', 'unauthorized', 'record-too-large'].includes(error.code), error.code);
              told.set(name, error.outcome);
            },
          ),
        );
        if (chance() < 0.15) await sent.catch(() => {});
      }
      if (chance() < 0.3) await producer.close({ signal: AbortSignal.timeout(10) });
      await Promise.all(sending);
      for (const received of late.splice(0)) await unanswered(rules.step)(received);
      assertTrue(rules.stored, told);
    });
  }
});
