// Runs the parsers of the routes for shippers without a server.

import { atOnce, type Steps } from '../../src/common/lib/turns.ts';
import { Batches, type RecordSink } from '../../src/interfaces/http/ingest/batches.ts';
import type { Destination, Router } from '../../src/interfaces/http/ingest/destinations.ts';
import { readLines } from '../../src/interfaces/http/ingest/lines.ts';
import type { OtlpEncoding } from '../../src/interfaces/http/ingest/otlp/encoding.ts';
import { JSON_ENCODING, readLogs } from '../../src/interfaces/http/ingest/otlp/index.ts';

const RECORD_BYTES = 1024 * 1024;

function collect(read: (sink: RecordSink) => Steps<number>): { values: Buffer[]; oversized: number } {
  const values: Buffer[] = [];
  const oversized = atOnce(read({ add: (value) => void values.push(Buffer.from(value)) }));
  return { values, oversized };
}

export const linesIn = (body: string | Buffer, type = '', recordBytes = RECORD_BYTES) =>
  collect((sink) => readLines(Buffer.from(body), type, recordBytes, sink));

export const logsIn = (encoding: OtlpEncoding, body: string | Buffer, recordBytes = RECORD_BYTES) =>
  collect((sink) =>
    readLogs(encoding, Buffer.from(body), routerTo({ sink, recordBytes, takesLines: false } as Destination)),
  );

const routerTo = (main: Destination): Router => ({
  main,
  *of() {
    yield;
    return main;
  },
});

/** The batches of a request, without compression, offsets or log times. */
export function otlpBatches(encoding: OtlpEncoding, body: string | Buffer, takesLines = true): Buffer[] {
  const sink = new Batches(null, body.length);
  atOnce(readLogs(encoding, Buffer.from(body), routerTo({ sink, recordBytes: RECORD_BYTES, takesLines })));
  sink.close();
  return sink.full.map(({ bytes }) => bytes);
}

export interface CollectedLine {
  /** The attributes of its resource, such as `k8s.pod.name`. */
  readonly resource: Readonly<Record<string, string>>;
  /** Since 1970. A time before September 2001 gives the JSON form. */
  readonly nanos: bigint;
  readonly line: string;
  /** Further members of its log record, in OTLP's JSON. */
  readonly more?: object;
}

const attributesOf = (given: Readonly<Record<string, string>>): object[] =>
  Object.entries(given).map(([key, stringValue]) => ({ key, value: { stringValue } }));

/** A request in JSON, as from a collector. */
export const collectedRequest = (lines: readonly CollectedLine[]): string =>
  JSON.stringify({
    resourceLogs: lines.map(({ resource, nanos, line, more }) => {
      const attributes = attributesOf({ 'log.iostream': 'stdout' });
      const record = { timeUnixNano: String(nanos), body: { stringValue: line }, attributes, ...more };
      return { resource: { attributes: attributesOf(resource) }, scopeLogs: [{ logRecords: [record] }] };
    }),
  });

export const collectedBatches = (lines: readonly CollectedLine[], takesLines = true): Buffer[] =>
  otlpBatches(JSON_ENCODING, collectedRequest(lines), takesLines);

/** A field of protobuf with a length, encoded without the library. */
export function field(id: number, ...parts: (Buffer | string)[]): Buffer {
  const content = Buffer.concat(parts.map((part) => Buffer.from(part)));
  const head = [(id << 3) | 2];
  let rest = content.length;
  for (; rest >= 0x80; rest >>>= 7) head.push((rest & 0x7f) | 0x80);
  return Buffer.concat([Buffer.from([...head, rest]), content]);
}

/** A request in protobuf with the encoded fields of one ScopeLogs. */
export const protobufRequest = (...fields: Buffer[]): Buffer => field(1, field(2, ...fields));

/** A request in JSON with these log records, each an object or its text. */
export const jsonRequest = (...records: (object | string)[]): string =>
  `{"resourceLogs":[{"scopeLogs":[{"logRecords":[${records.map((one) => (typeof one === 'string' ? one : JSON.stringify(one)))}]}]}]}`;
