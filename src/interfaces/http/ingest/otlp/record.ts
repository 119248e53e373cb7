// A log record as JSON: what people look for comes first, and unset fields are left out. It is written as text, because an object would
// round 64-bit integers, reorder keys, and drop repeated ones and `__proto__`.
import { TOKEN } from '../../../../common/contract/json-reader.ts';
import { containerCrcOf } from '../repeats/container.ts';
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

/** What the records of one resource share. */
export interface Origin {
  /** These two are members. */
  readonly service: string;
  readonly resource: Buffer;
  /** Empty if it has none. */
  readonly namespace: string;
  /** A collector's heartbeat has done its work when the request arrives, so it is not stored. */
  readonly isHeartbeat: boolean;
  /** The key of its compact lines, and their header `otlp.resource` if they have no scope. */
  readonly key: Buffer | null;
  readonly header: Buffer;
  readonly containerCrc: number;
}

const NO_BYTES = Buffer.alloc(0);

export function originOf({ resource, schemaUrl }: Decoded['ResourceLogs']): Origin {
  const attributes = resource?.attributes ?? [];
  // Of a repeated attribute, a search shows the last.
  const attribute = (name: string) => attributes.findLast(({ key }) => key === name)?.value;
  const nameOf = (name: string): string => attribute(name)?.stringValue?.toString() ?? '';
  const service = text('service', attributes.find(({ key }) => key === 'service.name')?.value?.stringValue);
  const members =
    attributesOf(resource ?? {}) +
    list('entityRefs', resource?.entityRefs, entityOf) +
    text('schemaUrl', schemaUrl);
  const [namespace, pod] = [nameOf('k8s.namespace.name'), nameOf('k8s.pod.name')];
  const key = pod ? `${namespace}/${pod}/${nameOf('k8s.container.name')}` : nameOf('service.name');
  const shared = { service, resource: sharedMember('resource', members) };
  return {
    ...shared,
    namespace,
    isHeartbeat: nameOf('dlog.heartbeat') !== '',
    key: key ? unpooled(key) : null,
    containerCrc: containerCrcOf((name) => anyOf(attribute(name))),
    header: resourceHeaderOf(shared, NO_BYTES),
  };
}

export const resourceHeaderOf = (
  { service, resource }: Pick<Origin, 'service' | 'resource'>,
  scope: Buffer,
): Buffer => unpooled(objectOf(`${service}${resource}${scope}`));

/** The header `otlp.fields` of a compact line. */
export const fieldsHeaderOf = (record: LogRecord): Buffer =>
  unpooled(objectOf(levelOf(record) + detailsOf(record)));

/** For bytes that may be cached: a part of Node's pool would keep all of that in memory. */
function unpooled(content: string): Buffer {
  const bytes = Buffer.allocUnsafeSlow(Buffer.byteLength(content));
  bytes.write(content);
  return bytes;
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
  members ? unpooled(`,"${name}":${objectOf(members)}`) : NO_BYTES;

/** Puts records together, each in the memory of the one before. */
export class RecordWriter {
  #bytes = NO_BYTES;

  /** The value is valid until the next call. It is null if it would be too large. */
  write(
    record: LogRecord,
    { service, resource }: Origin,
    scope: Buffer,
    maxBytes: number,
  ): { value: Buffer | null; sizeBytes: number } {
    const own = membersOf(record, service);
    const membersBytes = Buffer.byteLength(own) + resource.length + scope.length;
    // The opening brace takes the place of the first comma.
    const sizeBytes = Math.max(1, membersBytes) + 1;
    if (sizeBytes > maxBytes) return { value: null, sizeBytes };
    if (sizeBytes > this.#bytes.length) this.#bytes = Buffer.allocUnsafe(Math.min(2 * sizeBytes, maxBytes));
    const value = this.#bytes.subarray(0, sizeBytes);
    const ownEnd = value.write(own);
    value.set(resource, ownEnd);
    value.set(scope, ownEnd + resource.length);
    value[0] = TOKEN.object;
    value[sizeBytes - 1] = TOKEN.objectEnd;
    return { value, sizeBytes };
  }
}

const membersOf = (record: LogRecord, service: string): string =>
  time('time', record.timeUnixNano) +
  levelOf(record) +
  service +
  bodyOf(record.body) +
  detailsOf(record) +
  time('observedTime', record.observedTimeUnixNano);

const levelOf = ({ severityNumber = 0, severityText }: LogRecord): string =>
  text('level', LEVELS[Math.floor((severityNumber - 1) / NUMBERS_PER_LEVEL)] ?? severityText);

const detailsOf = (record: LogRecord): string =>
  text('eventName', record.eventName) +
  attributesOf(record) +
  id('traceId', record.traceId) +
  id('spanId', record.spanId) +
  number('flags', record.flags) +
  number('severityNumber', record.severityNumber) +
  text('severityText', record.severityText);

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
  return `,"${textIn(body) === null ? 'body' : 'message'}":${value}`;
}

export const textIn = (body: AnyValue | null | undefined): string | null =>
  body && Object.hasOwn(body, 'stringValue') && typeof body.stringValue === 'string'
    ? body.stringValue
    : null;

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

export function anyOf(value: AnyValue | null | undefined): string {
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
