// The record batch format, for code that builds or checks batches without a log: the API and the client. It is separate
// from index.ts because that loads the file system and node:sqlite, which a client does not need.
export {
  bytesCrc,
  HEADER_SIZE_BYTES,
  isCompressed,
  PRODUCER_EPOCH_MAX,
  PRODUCER_ID_MAX,
  SEQUENCE_MAX,
  writeHeader,
} from './batch.ts';
export { type Fault, judgeCompressed, judgeOffered, type Offer, type OfferedLimits } from './offered.ts';
export { ABSENT, FIXED_RECORD_BYTES, VarintReader, varintSize, writeVarint } from './records.ts';
