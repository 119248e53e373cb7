import assert from 'node:assert/strict';
import { test } from 'node:test';
import { atOnce } from '../../../../src/common/lib/turns.ts';
import { errorCodeIn } from '../../../../src/interfaces/kafka/errors.ts';
import { canRefuse, refusalOf, shareOf } from '../../../../src/interfaces/kafka/request-sizes.ts';
import {
  decodeHeader,
  decodeRequest,
  decodeResponse,
  requestSteps,
} from '../../../../src/interfaces/kafka/wire/codec.ts';
import { APIS, apiNameOf } from '../../../../src/interfaces/kafka/wire/schema.ts';
import { encodeSample, samples } from '../../../support/kafka-messages.ts';
import { Random, SEED } from '../../../support/random.ts';

const REQUESTS = samples()
  .filter(({ direction }) => direction === 'request')
  .map((sample) => decodeHeader(encodeSample(sample).subarray(4)))
  .map((header) => ({ header, api: APIS[apiNameOf(header.key)!] }));

function outcomeOf(decode: () => object): unknown {
  try {
    return decode();
  } catch (error) {
    return (error as Error).name;
  }
}

test('decoding in steps gives the same as decoding at once, also for a damaged request', () => {
  const random = new Random(SEED);
  for (const { header, api } of REQUESTS) {
    const damaged = Buffer.from(header.body);
    damaged[random.below(damaged.length || 1)] = random.below(256);
    for (const body of [header.body, damaged])
      assert.deepEqual(
        outcomeOf(() => atOnce(requestSteps(api, { ...header, body }))),
        outcomeOf(() => decodeRequest(api, { ...header, body })),
      );
  }
});

test('a refusal is a valid response, wherever the request is cut off', () => {
  const random = new Random(SEED);
  for (const { header, api } of REQUESTS.filter((one) => canRefuse(one.header))) {
    const refused = (length: number) => {
      const chunks = refusalOf({ ...header, body: header.body.subarray(0, length) }, 'too large');
      return chunks && decodeResponse(api, header.version, Buffer.concat(chunks).subarray(4)).response;
    };
    refused(random.below(header.body.length + 1));
    const whole = refused(header.body.length);
    assert.ok(whole === null || errorCodeIn(whole) !== 0, `${header.key} in version ${header.version}`);
  }
});

test('a large Produce request counts twice, but never so much that only an idle logger would take it', () => {
  const sharesMiB = [8, 9, 20, 30, 64].map(
    (sizeMiB) => shareOf({ key: 0, version: 9, sizeBytes: sizeMiB * 2 ** 20 }, 2 ** 26) / 2 ** 20,
  );
  assert.deepEqual(sharesMiB, [8, 18, 40, 40, 64]);
});
