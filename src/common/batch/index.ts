// Kafka's record batch v2, in which records are sent, stored and served. Clients and loggers share it, so it loads neither storage
// nor server.
export {
  baseOffsetOf,
  batchesOf,
  batchesProblem,
  bytesCrc,
  clearOddTopic,
  contentCrc,
  crcOf,
  endOffsetOf,
  HEADER_SIZE_BYTES,
  hasCreateTime,
  isCompressed,
  PRODUCER_EPOCH_MAX,
  PRODUCER_ID_MAX,
  readHeader,
  SEQUENCE_MAX,
  SEQUENCE_MODULUS,
  stampBatch,
  stampProducer,
  stampTime,
  topicOf,
  writeHeader,
} from './batch.ts';
export { hasColumns } from './columns/reader.ts';
export { ColumnsWriter } from './columns/writer.ts';
export { compressedBatch, isFinal, ZSTD_LEVELS } from './compress.ts';
export { createTimeRange, type TimeRange } from './create-times.ts';
export {
  LABEL_MAX_BYTES,
  LINE_TIME_MIN_MS,
  type Line,
  type LineLabels,
  LineReader,
  labelBytesOf,
  OWN,
} from './lines.ts';
export { isMergeable, isMerged, mergedBatch, unmerged } from './merged.ts';
export { type Fault, judgeCompressed, judgeOffered, type Offer, type OfferedLimits } from './offered.ts';
export { countOf } from './originals.ts';
export { inspectBatch, plainBatch, plainBatches, smallPlainBatch } from './plain.ts';
export {
  ABSENT,
  CREATE_TIME_MAX_MS,
  countRecords,
  encodeBatch,
  NO_TIME,
  readBlob,
  recordsOf,
  type StoredRecord,
  storedRecordsOf,
  VarintReader,
  varintSize,
  varlongSize,
  writeVarint,
  writeVarlong,
} from './records.ts';
export { batchSince, emptyBatchBelow } from './since.ts';
export { KEYS_PER_STEP, type KeyedRecord, keyedRecordsOf, thinned } from './thinned.ts';
export type * from './types.ts';
export { changesForConsumers, wholeBatches } from './whole.ts';
export { BatchWriter, encodeLargeValue, HeaderWriter } from './writer.ts';
