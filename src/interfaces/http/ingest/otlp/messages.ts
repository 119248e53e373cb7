// The messages of OTLP's logs, from opentelemetry-proto (logs, common, resource and collector/logs, v1), and google.rpc.Status. The string
// table indexes are left out: they belong to profiles, and receivers of logs must ignore them.

export interface Field {
  readonly id: number;
  readonly type: string;
  readonly rule?: 'repeated';
}

const one = (id: number, type: string): Field => ({ id, type });
const many = (id: number, type: string): Field => ({ id, type, rule: 'repeated' });

export const MESSAGES = {
  ExportLogsServiceRequest: { resourceLogs: many(1, 'ResourceLogs') },
  ResourceLogs: {
    resource: one(1, 'Resource'),
    scopeLogs: many(2, 'ScopeLogs'),
    schemaUrl: one(3, 'string'),
    deprecatedScopeLogs: many(1000, 'ScopeLogs'),
  },
  ScopeLogs: {
    scope: one(1, 'InstrumentationScope'),
    logRecords: many(2, 'LogRecord'),
    schemaUrl: one(3, 'string'),
  },
  Resource: {
    attributes: many(1, 'KeyValue'),
    droppedAttributesCount: one(2, 'uint32'),
    entityRefs: many(3, 'EntityRef'),
  },
  EntityRef: {
    schemaUrl: one(1, 'string'),
    type: one(2, 'string'),
    idKeys: many(3, 'string'),
    descriptionKeys: many(4, 'string'),
  },
  InstrumentationScope: {
    name: one(1, 'string'),
    version: one(2, 'string'),
    attributes: many(3, 'KeyValue'),
    droppedAttributesCount: one(4, 'uint32'),
  },
  LogRecord: {
    timeUnixNano: one(1, 'fixed64'),
    // An enum, of which unknown values are kept too.
    severityNumber: one(2, 'int32'),
    severityText: one(3, 'string'),
    body: one(5, 'AnyValue'),
    attributes: many(6, 'KeyValue'),
    droppedAttributesCount: one(7, 'uint32'),
    flags: one(8, 'fixed32'),
    traceId: one(9, 'bytes'),
    spanId: one(10, 'bytes'),
    observedTimeUnixNano: one(11, 'fixed64'),
    eventName: one(12, 'string'),
  },
  KeyValue: { key: one(1, 'string'), value: one(2, 'AnyValue') },
  AnyValue: {
    stringValue: one(1, 'string'),
    boolValue: one(2, 'bool'),
    intValue: one(3, 'int64'),
    doubleValue: one(4, 'double'),
    arrayValue: one(5, 'ArrayValue'),
    kvlistValue: one(6, 'KeyValueList'),
    bytesValue: one(7, 'bytes'),
  },
  ArrayValue: { values: many(1, 'AnyValue') },
  KeyValueList: { values: many(1, 'KeyValue') },
  ExportLogsServiceResponse: { partialSuccess: one(1, 'ExportLogsPartialSuccess') },
  ExportLogsPartialSuccess: { rejectedLogRecords: one(1, 'int64'), errorMessage: one(2, 'string') },
  Status: { code: one(1, 'int32'), message: one(2, 'string') },
} as const satisfies Record<string, Record<string, Field>>;

/** Severity numbers count from 1, four for each of these. */
export const LEVELS = ['trace', 'debug', 'info', 'warn', 'error', 'fatal'];
export const NUMBERS_PER_LEVEL = 4;

export type MessageName = keyof typeof MESSAGES;

export const fieldsOf = (name: MessageName): Readonly<Record<string, Field>> => MESSAGES[name];

/** Bytes, if a string of protobuf is not UTF-8. */
export type Text = string | Buffer;
/** Its `toString` gives the decimal digits. That is slow for protobufjs's Long, which has `isZero`. */
export type Int64 = { toString(): string; isZero?(): boolean };

export interface AnyValue {
  readonly stringValue?: Text | null;
  readonly boolValue?: boolean | null;
  readonly intValue?: Int64 | null;
  readonly doubleValue?: number | null;
  readonly arrayValue?: { readonly values?: readonly AnyValue[] } | null;
  readonly kvlistValue?: { readonly values?: readonly KeyValue[] } | null;
  readonly bytesValue?: Buffer | null;
}

export interface KeyValue {
  readonly key?: Text;
  readonly value?: AnyValue | null;
}

export interface Attributed {
  readonly attributes?: readonly KeyValue[];
  readonly droppedAttributesCount?: number;
}

export interface EntityRef {
  readonly schemaUrl?: Text;
  readonly type?: Text;
  readonly idKeys?: readonly Text[];
  readonly descriptionKeys?: readonly Text[];
}

export interface Resource extends Attributed {
  readonly entityRefs?: readonly EntityRef[];
}

export interface Scope extends Attributed {
  readonly name?: Text;
  readonly version?: Text;
}

export interface LogRecord extends Attributed {
  readonly timeUnixNano?: Int64;
  readonly observedTimeUnixNano?: Int64;
  readonly severityNumber?: number;
  readonly severityText?: Text;
  readonly body?: AnyValue | null;
  readonly flags?: number;
  readonly traceId?: Buffer;
  readonly spanId?: Buffer;
  readonly eventName?: Text;
}

/** The messages that are decoded at once. Lists of records are left out: they are walked. */
export interface Decoded {
  readonly ResourceLogs: { readonly resource?: Resource | null; readonly schemaUrl?: Text };
  readonly ScopeLogs: { readonly scope?: Scope | null; readonly schemaUrl?: Text };
  readonly LogRecord: LogRecord;
}
