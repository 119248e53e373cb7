// What a request may take of memory, and the answer to one that is too large. All requests share one budget with the appends over HTTP
// (DLOG_MAX_PENDING_BYTES). A request counts with the bytes that have arrived, and then with its share until it is answered.
import { atOnce } from '../../common/lib/turns.ts';
import { KAFKA_ELEMENTS_MAX, WINDOW_BYTES } from '../../common/limits.ts';
import { KAFKA_ERRORS } from './errors.ts';
import { MalformedMessage } from './wire/bytes.ts';
import { encodeResponse, type RequestHeader, requestSteps } from './wire/codec.ts';
import type { Api } from './wire/fields.ts';
import type { FrameHead } from './wire/frames.ts';
import { APIS, type ApiName, apiNameOf } from './wire/schema.ts';

const KiB = 1024;
const MiB = 1024 * KiB;

export const LOGIN_REQUEST_MAX_BYTES = 8 * KiB;
/** A request up to this size needs no share, unless it appends: heartbeats and reads go on while the budget is spent. */
const FREE_BYTES = 16 * KiB;
/** A larger Fetch counts with its bytes until it has room in the account of wide-fetch.ts. */
export const FREE_FETCH_BYTES = 160 * KiB;
/** Of a request that is too large, this much is kept to address the error. */
export const KEPT_BYTES = 64 * KiB;
/** Besides its bytes, a request is in memory as strings, and its response repeats them. */
const COPIES = 3;
/** The objects of a request and of its response, for each of its bytes, and for the most elements that are decoded. */
const OBJECTS_FACTOR = 64;
const OBJECTS_MAX_BYTES = KAFKA_ELEMENTS_MAX * 336;

/**
 * A Produce request above the window of a follower counts twice, because its batches are read from the file again while it waits. But
 * only up to this part of the budget: a share of nearly all would never find room beside small appends.
 */
const LARGE_PART = 0.625;

/** A Produce request has a batch for each partition, and is not copied. */
export const maxBytesOf = (key: number, budgetBytes: number): number =>
  key === APIS.Produce.key ? budgetBytes : Math.max(MiB, Math.floor(budgetBytes / (COPIES + 1)));

/** A request's share of the budget; null if it needs none. */
export function shareOf({ key, sizeBytes }: FrameHead, budgetBytes: number): number | null {
  if (key === APIS.Produce.key)
    return sizeBytes <= WINDOW_BYTES
      ? sizeBytes
      : Math.max(sizeBytes, Math.min(2 * sizeBytes, Math.floor(LARGE_PART * budgetBytes)));
  if (key === APIS.Fetch.key) return sizeBytes <= FREE_FETCH_BYTES ? null : Math.min(budgetBytes, sizeBytes);
  return sizeBytes <= FREE_BYTES ? null : Math.min(budgetBytes, decodedBytesOf(sizeBytes));
}

/** The most memory that a request of this size takes, with its objects and those of its response. */
export const decodedBytesOf = (sizeBytes: number): number =>
  COPIES * sizeBytes + Math.min(OBJECTS_FACTOR * sizeBytes, OBJECTS_MAX_BYTES);

/** The beginning of a request: its last entries lack fields. */
interface Begun {
  readonly acks?: number;
  readonly topicData?: readonly { readonly partitionData?: readonly { readonly index?: number }[] }[];
  readonly topics?: readonly { readonly partitions?: readonly { readonly partitionIndex?: number }[] }[];
}

/** For the APIs that have errors only with the partitions. Null if the client expects no response. */
const BY_PARTITION: Partial<Record<ApiName, (request: Begun, errorMessage: string) => object | null>> = {
  Produce: ({ acks, topicData = [] }, errorMessage) =>
    acks === 0
      ? null
      : {
          responses: topicData.map(({ partitionData = [], ...topic }) => ({
            ...topic,
            partitionResponses: partitionData
              .filter(({ index }) => index !== undefined)
              .map(({ index }) => ({
                index,
                errorCode: KAFKA_ERRORS.MESSAGE_TOO_LARGE,
                errorMessage,
                baseOffset: -1,
              })),
          })),
        },
  OffsetCommit: ({ topics = [] }) => ({
    topics: topics.map(({ partitions = [], ...topic }) => ({
      ...topic,
      partitions: partitions
        .filter(({ partitionIndex }) => partitionIndex !== undefined)
        .map(({ partitionIndex }) => ({
          partitionIndex,
          errorCode: KAFKA_ERRORS.INVALID_COMMIT_OFFSET_SIZE,
        })),
    })),
  }),
};

/** Whether a response can refuse the whole request. Otherwise only a closed connection can, as in Kafka. */
export function canRefuse({ key, version }: Pick<FrameHead, 'key' | 'version'>): boolean {
  const name = apiNameOf(key);
  if (name === null) return false;
  const { versions, response }: Api = APIS[name];
  if (version < versions[0] || version > versions[1]) return false;
  const { errorCode } = response;
  return (
    name in BY_PARTITION ||
    (errorCode !== undefined && errorCode.since <= version && version <= errorCode.until)
  );
}

/** The response to a request that is too large, of which `header` may hold only the beginning; null if there is none. */
export function refusalOf(header: RequestHeader, errorMessage: string): readonly Buffer[] | null {
  const name = apiNameOf(header.key);
  if (name === null || !canRefuse(header)) return null;
  const api: Api = APIS[name];
  const byPartition = BY_PARTITION[name];
  const response = byPartition
    ? byPartition(beginningOf(api, header), errorMessage)
    : { errorCode: KAFKA_ERRORS.INVALID_REQUEST, errorMessage };
  return response && encodeResponse(api, header, response as never);
}

function beginningOf(api: Api, { version, body }: RequestHeader): Begun {
  const request = {};
  try {
    atOnce(requestSteps(api, { version, body: body.subarray(0, KEPT_BYTES) }, request));
  } catch (error) {
    if (!(error instanceof MalformedMessage)) throw error;
  }
  return request;
}
