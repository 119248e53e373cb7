// Large Fetch requests have their own parser. It must refuse a damaged one, or read what the general decoder reads.
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { atOnce } from '../../../src/common/lib/turns.ts';
import { MalformedMessage } from '../../../src/interfaces/kafka/wire/bytes.ts';
import { decodeHeader, decodeRequest } from '../../../src/interfaces/kafka/wire/codec.ts';
import { FetchParts } from '../../../src/interfaces/kafka/wire/fetch-parts.ts';
import { APIS, type RequestOf } from '../../../src/interfaces/kafka/wire/schema.ts';
import { encodeSample, samples } from '../../support/kafka-messages.ts';
import { byteDamage, damageBytes } from '../mutate.ts';
import { pure, target } from '../target.ts';

const REQUESTS = samples()
  .filter(({ direction }) => direction === 'request')
  .map((sample) => decodeHeader(encodeSample(sample).subarray(4)))
  .filter(({ key }) => key === APIS.Fetch.key);

/** Without the tagged fields of partitions, which only the general decoder reads. Null if it is malformed. */
function contentOf(decode: () => RequestOf<'Fetch'>): object | null {
  try {
    const { topics, ...rest } = decode();
    const named = topics.flatMap(({ partitions, ...topic }) =>
      partitions.map((one) => ({ ...topic, ...one, replicaDirectoryId: null, highWatermark: null })),
    );
    return { ...rest, named };
  } catch (error) {
    if (error instanceof MalformedMessage) return null;
    throw error;
  }
}

export const fetchParts = target({
  name: 'fetch-parts',
  about: 'the partitions of large Fetch requests',
  shortCases: 500,
  cases: fc.record({ which: fc.nat(REQUESTS.length - 1), damages: fc.array(byteDamage, { maxLength: 3 }) }),
  open: pure(({ which, damages }) => {
    const request = { ...REQUESTS[which], body: damageBytes(REQUESTS[which].body, damages) };
    const expected = contentOf(() => decodeRequest(APIS.Fetch, request));
    const found = contentOf(() => {
      const parts = new FetchParts(request);
      const rest = atOnce(parts.locate());
      return { ...rest, topics: atOnce(parts.decode([...Array(parts.count).keys()])) };
    });
    if (expected !== null) assert.deepEqual(found, expected);
  }),
});
