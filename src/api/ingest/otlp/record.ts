// A log record as JSON: what people look for comes first, and unset fields are left out. It is written as text, because an object would
// round 64-bit integers, reorder keys, and drop repeated ones and `__proto__`.
import { TOKEN } from '../../../contract/json-reader.ts';
import type {
  AnyValue,
  Attributed,
  Decoded,
  EntityRef,
  Int64,
  KeyValue,
  LogRecord,
  Text,
} from './messages.ts';
import { LEVELS, NUMBERS_PER_LEVEL } from './messages.ts';

/** What the records of one resource share, as members. */
export interface Origin {
  readonly service: string;
  readonly resource: Buffer;
}

export function originOf({ resource, schemaUrl }: Decoded['ResourceLogs']): Origin {
  const service = resource?.attributes?.find(({ key }) => key === 'service.name')?.value?.stringValue;
  const members =
    attributesOf(resource ?? {}) +
    list('entityRefs', resource?.entityRefs, entityOf) +
    text('schemaUrl', schemaUrl);
  return { service: text('service', service), resource: sharedMember('resource', members) };
}

export function scopeOf({ scope, schemaUrl }: Decoded['ScopeLogs']): Buffer {
  const members =
    text('name', scope?.name) +
    text('version', scope?.version) +
    attributesOf(scope ?? {}) +
    text('schemaUrl', schemaUrl);
  return sharedMember('scope', members);
}

/** Encoded once for all the records that repeat it. */
const sharedMember = (name: string, members: string): Buffer =>
  Buffer.from(members && `,"${name}":${objectOf(members)}`);

/** Puts records together, each in the memory of the one before. */
export class RecordWriter {
  readonly #maxBytes: number;
  #bytes = Buffer.alloc(0);

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** The value is valid until the next call. It is null if it would be too large. */
  write(
    record: LogRecord,
    { service, resource }: Origin,
    scope: Buffer,
  ): { value: Buffer | null; sizeBytes: number } {
    const own = membersOf(record, service);
    const membersBytes = Buffer.byteLength(own) + resource.length + scope.length;
    // The opening brace takes the place of the first comma.
    const sizeBytes = Math.max(1, membersBytes) + 1;
    if (sizeBytes > this.#maxBytes) return { value: null, sizeBytes };
    if (sizeBytes > this.#bytes.length)
      this.#bytes = Buffer.allocUnsafe(Math.min(2 * sizeBytes, this.#maxBytes));
    const value = this.#bytes.subarray(0, sizeBytes);
    const ownEnd = value.write(own);
    value.set(resource, ownEnd);
    value.set(scope, ownEnd + resource.length);
    value[0] = TOKEN.object;
    value[sizeBytes - 1] = TOKEN.objectEnd;
    return { value, sizeBytes };
  }
}

function membersOf(record: LogRecord, service: string): string {
  const { severityNumber = 0, severityText } = record;
  return (
    time('time', record.timeUnixNano) +
    text('level', LEVELS[Math.floor((severityNumber - 1) / NUMBERS_PER_LEVEL)] ?? severityText) +
    service +
    bodyOf(record.body) +
    text('eventName', record.eventName) +
    attributesOf(record) +
    id('traceId', record.traceId) +
    id('spanId', record.spanId) +
    number('flags', record.flags) +
    number('severityNumber', severityNumber) +
    text('severityText', severityText) +
    time('observedTime', record.observedTimeUnixNano)
  );
}

// Members. Each begins with a comma, or is empty.

const objectOf = (members: string): string => `{${members.slice(1)}}`;

const text = (name: string, value: Text | null | undefined): string =>
  value ? `,"${name}":${stringOf(value)}` : '';

const number = (name: string, value: number | undefined): string => (value ? `,"${name}":${value}` : '');

const id = (name: string, bytes: Buffer | undefined): string =>
  bytes?.length ? `,"${name}":"${bytes.toString('hex')}"` : '';

const list = <Item>(
  name: string,
  items: readonly Item[] | undefined,
  write: (item: Item) => string,
): string => (items?.length ? `,"${name}":[${joined(items, write)}]` : '');

/** `Array.join` would copy a long value once for each level that it is nested in. */
function joined<Item>(items: readonly Item[], write: (item: Item) => string): string {
  let all = '';
  for (const item of items) all += all === '' ? write(item) : `,${write(item)}`;
  return all;
}

const NANO_DIGITS = 9;

function time(name: string, nanoseconds: Int64 | undefined): string {
  const digits = nanoseconds?.toString() ?? '0';
  if (digits === '0') return '';
  const second = new Date(Number(digits.slice(0, -NANO_DIGITS)) * 1000)
    .toISOString()
    .slice(0, -'000Z'.length);
  return `,"${name}":"${second}${digits.slice(-NANO_DIGITS).padStart(NANO_DIGITS, '0')}Z"`;
}

function bodyOf(body: AnyValue | null | undefined): string {
  const value = anyOf(body);
  if (!body || value === 'null') return '';
  const isText = Object.hasOwn(body, 'stringValue') && typeof body.stringValue === 'string';
  return `,"${isText ? 'message' : 'body'}":${value}`;
}

const attributesOf = ({ attributes, droppedAttributesCount }: Attributed): string =>
  (attributes?.length ? `,"attributes":${mapOf(attributes)}` : '') +
  number('droppedAttributesCount', droppedAttributesCount);

const entityOf = ({ type, idKeys, descriptionKeys, schemaUrl }: EntityRef): string =>
  objectOf(
    text('type', type) +
      list('idKeys', idKeys, stringOf) +
      list('descriptionKeys', descriptionKeys, stringOf) +
      text('schemaUrl', schemaUrl),
  );

// Values. One that JSON lacks is an object with a single key that begins with `$`.

const stringOf = (value: Text): string =>
  typeof value === 'string' ? JSON.stringify(value) : `{"$string":"${value.toString('base64')}"}`;

function anyOf(value: AnyValue | null | undefined): string {
  if (!value) return 'null';
  // The unset fields of protobufjs's messages are inherited, and have default values.
  const has = (name: keyof AnyValue): boolean => Object.hasOwn(value, name);
  if (has('stringValue')) return stringOf(value.stringValue ?? '');
  if (has('intValue')) return String(value.intValue);
  if (has('boolValue')) return String(value.boolValue);
  if (has('doubleValue')) return doubleOf(value.doubleValue ?? 0);
  if (has('arrayValue')) return `[${joined(value.arrayValue?.values ?? [], anyOf)}]`;
  if (has('kvlistValue')) return mapOf(value.kvlistValue?.values ?? []);
  return has('bytesValue') ? `{"$bytes":"${value.bytesValue?.toString('base64')}"}` : 'null';
}

/** Always with a point or an exponent, which tells it from an integer. */
function doubleOf(value: number): string {
  if (!Number.isFinite(value)) return `{"$double":"${value}"}`;
  const written = Object.is(value, -0) ? '-0' : String(value);
  return /[.e]/.test(written) ? written : `${written}.0`;
}

const mapOf = (pairs: readonly KeyValue[]): string =>
  `{${joined(pairs, ({ key = '', value }) => `${JSON.stringify(keyOf(key))}:${anyOf(value)}`)}}`;

function keyOf(key: Text): string {
  if (typeof key !== 'string') return `$string:${key.toString('base64')}`;
  return key.startsWith('$') ? `$${key}` : key;
}
