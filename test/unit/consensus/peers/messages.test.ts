import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { MalformedFrame } from '../../../../src/consensus/peers/frames.ts';
import { decodeMessage, encodeMessage } from '../../../../src/consensus/peers/messages.ts';
import type { Message } from '../../../../src/consensus/replica/index.ts';
import { EXAMPLES } from './examples.ts';

const NONE = Buffer.alloc(0);
const headerOf = (message: Message): Record<string, unknown> => {
  const { header } = encodeMessage(message);
  return JSON.parse(JSON.stringify(header)) as Record<string, unknown>;
};
const payloadOf = (message: Message): Buffer => Buffer.concat(encodeMessage(message).payload);

/** Values that are invalid for most fields. */
const NEVER = [undefined, null, '', -1, 1.5, 2 ** 53, 'x'.repeat(5000), {}, [[]], { epoch: -1 }] as const;
/** Exceptions: fields for which some of these values are valid. */
const TAKEN: Readonly<Record<string, readonly unknown[]>> = {
  'pre-vote.transfer': [null],
  'follow.from': [null],
  'drained.seen': [undefined],
  'drained.heldMs': [undefined],
  'pre-vote-answer.membersVersion': [undefined],
  'promise.electorate': [undefined],
  'promised.newerMembers': [undefined],
  'commit.members': [undefined],
  'commit.shared': [undefined],
};

/** The paths of all values inside a header. */
function* paths(value: unknown, path: readonly string[] = []): Generator<readonly string[]> {
  if (typeof value !== 'object' || value === null) return;
  for (const [name, inner] of Object.entries(value)) {
    yield [...path, name];
    yield* paths(inner, [...path, name]);
  }
}

function set(target: unknown, path: readonly string[], value: unknown): void {
  const [name, ...rest] = path;
  const object = target as Record<string, unknown>;
  if (rest.length > 0) set(object[name!], rest, value);
  else if (value === undefined) delete object[name!];
  else object[name!] = value;
}

describe('a message', () => {
  for (const message of EXAMPLES)
    it(`${message.type}: an invalid value in any field is rejected`, () => {
      assert.deepEqual(decodeMessage(headerOf(message), payloadOf(message)), message);
      for (const path of paths(headerOf(message)))
        for (const value of NEVER) {
          const name = path.at(-1)!;
          if (TAKEN[`${message.type}.${path.join('.')}`]?.includes(value)) continue;
          // JSON arrays cannot have holes.
          if (value === undefined && /^\d+$/.test(name)) continue;
          const header = headerOf(message);
          set(header, path, value);
          assert.throws(
            () => decodeMessage(header, payloadOf(message)),
            MalformedFrame,
            `${message.type}.${path.join('.')} = ${String(value).slice(0, 20)}`,
          );
        }
    });

  it('of a later version may have additional fields', () => {
    const header = { ...headerOf(EXAMPLES[0]!), later: { any: 'thing' } };
    assert.equal(decodeMessage(header, NONE).type, EXAMPLES[0]!.type);
  });

  it('keeps the names that earlier versions use on the wire', () => {
    const wire = (type: Message['type']) => headerOf(EXAMPLES.find((message) => message.type === type)!);
    const names = (type: Message['type']) => [wire(type).type, ...Object.keys(wire(type)).sort()];
    const stream = ['epoch', 'stream', 'type'];
    assert.deepEqual(names('epoch-entry'), ['pair', ...['pair', ...stream].sort()]);
    assert.deepEqual(names('restart'), ['restart', ...['first', 'pairs', 'producers', ...stream].sort()]);
    assert.equal(wire('truncate').type, 'cut');
    assert.ok(names('tail').includes('pairs'));
    assert.ok(!names('tail').includes('epochs'));
  });

  it('must have exactly the payload that its header describes', () => {
    for (const message of EXAMPLES) {
      const more = Buffer.concat([payloadOf(message), Buffer.from('x')]);
      assert.throws(() => decodeMessage(headerOf(message), more), MalformedFrame, message.type);
      const payload = payloadOf(message);
      if (payload.length > 0)
        assert.throws(() => decodeMessage(headerOf(message), payload.subarray(1)), MalformedFrame);
    }
  });

  it('with epochs that do not increase, or an end before its start, is rejected', () => {
    const tail = EXAMPLES.find(({ type }) => type === 'tail')!;
    const wrong = [
      [
        { epoch: 2, start: 1 },
        { epoch: 2, start: 2 },
      ],
      [
        { epoch: 2, start: 5 },
        { epoch: 3, start: 4 },
      ],
    ];
    for (const epochs of wrong)
      assert.throws(() => decodeMessage({ ...headerOf(tail), pairs: epochs }, NONE), MalformedFrame);
    const batches = EXAMPLES.find(({ type }) => type === 'batches')!;
    assert.throws(
      () => decodeMessage({ ...headerOf(batches), from: 44 }, payloadOf(batches)),
      MalformedFrame,
    );
  });

  it('of an unknown or missing type is rejected', () => {
    for (const header of [
      null,
      7,
      'ack',
      [],
      {},
      { type: 7 },
      { type: 'nack' },
      { type: '__proto__' },
      { type: 'toString' },
    ])
      assert.throws(() => decodeMessage(header, NONE), MalformedFrame);
  });
});
