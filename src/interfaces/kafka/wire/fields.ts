// Functions for schema.ts: each declares one field of a Kafka message, and the TypeScript type of the message
// follows from its fields. Names, versions, tags and defaults are those of Kafka's message definitions.

interface TypeOf {
  readonly bool: boolean;
  readonly int8: number;
  readonly int16: number;
  readonly uint16: number;
  readonly int32: number;
  /** Offsets and times: a number, exact up to 2^53. */
  readonly int64: number;
  /** An int64 that needs all of its bits: producer ids. */
  readonly bigint64: bigint;
  readonly string: string;
  /** 16 bytes in base64url without padding, as Kafka's tools print them. */
  readonly uuid: string;
  readonly bytes: Buffer;
}
type Scalar = keyof TypeOf;

/** `Out` is what decoding returns, `In` what encoding takes. A message to encode may leave out an optional field. */
export interface Field<Out = unknown, In = unknown, Optional extends boolean = boolean> {
  readonly kind: Scalar | 'records' | 'struct' | 'array';
  /** The versions that have the field; `until` is the last one. */
  readonly since: number;
  readonly until: number;
  /** The first version in which it may be null. */
  readonly nullableSince: number;
  /** Null for an ordinary field, which is always sent and has a fixed position. */
  readonly tag: number | null;
  /** The value if the field is not sent. */
  readonly default: unknown;
  /** The fields of a struct. */
  readonly fields: Fields;
  /** The element of an array. */
  readonly element: Field | null;
  /** Only for the type checker. */
  readonly types?: { readonly out: Out; readonly in: In; readonly optional: Optional };
}

export type Fields = { readonly [name: string]: Field };

interface Options<Value> {
  readonly since?: number;
  readonly until?: number;
  /** True, or the first version in which it may be null. */
  readonly nullable?: true | number;
  readonly tag?: number;
  /** Also makes the field optional for the encoder. Without it an absent field decodes as 0, false, '' or []. */
  readonly default?: Value | null;
}
type OrNull<Chosen, Value> = Chosen extends { readonly nullable: true | number } ? Value | null : Value;
type IsOptional<Chosen> = Chosen extends { readonly tag: number } | { readonly default: unknown }
  ? true
  : false;
type Declared<Chosen, Out, In = Out> = Field<OrNull<Chosen, Out>, OrNull<Chosen, In>, IsOptional<Chosen>>;

function field(
  kind: Field['kind'],
  zero: unknown,
  options: Options<unknown> = {},
  inner: Partial<Pick<Field, 'fields' | 'element'>> = {},
): Field {
  return {
    kind,
    since: options.since ?? 0,
    until: options.until ?? Infinity,
    nullableSince: options.nullable === true ? 0 : (options.nullable ?? Infinity),
    tag: options.tag ?? null,
    default: options.default === undefined ? zero : options.default,
    fields: inner.fields ?? {},
    element: inner.element ?? null,
  };
}

const scalar =
  <Kind extends Scalar>(kind: Kind, zero: TypeOf[Kind]) =>
  <const Chosen extends Options<TypeOf[Kind]>>(options?: Chosen) =>
    field(kind, zero, options) as Declared<Chosen, TypeOf[Kind]>;

export const bool = scalar('bool', false);
export const int8 = scalar('int8', 0);
export const int16 = scalar('int16', 0);
export const uint16 = scalar('uint16', 0);
export const int32 = scalar('int32', 0);
export const int64 = scalar('int64', 0);
export const bigint64 = scalar('bigint64', 0n);
export const string = scalar('string', '');
export const uuid = scalar('uuid', 'AAAAAAAAAAAAAAAAAAAAAA');
export const bytes = scalar('bytes', Buffer.alloc(0));

/**
 * Record batches. They are decoded as a view of the request and encoded from views, never copied. Kafka's definition
 * allows null to be sent for "no records", but librdkafka and kafka-python fail on it, so the encoder does not take it.
 */
export const records = () =>
  field('records', [], { nullable: true }) as Field<Buffer | null, readonly Buffer[], false>;

export const struct = <Inner extends Fields, const Chosen extends Options<never>>(
  fields: Inner,
  options?: Chosen,
) =>
  field('struct', decodedDefaults(fields), options, { fields }) as Declared<
    Chosen,
    Decoded<Inner>,
    Encodable<Inner>
  >;

export const array = <Out, In, const Chosen extends Options<readonly []>>(
  element: Field<Out, In>,
  options?: Chosen,
) => field('array', [], options, { element }) as Declared<Chosen, readonly Out[], readonly In[]>;

const decodedDefaults = (fields: Fields): unknown =>
  Object.fromEntries(Object.entries(fields).map(([name, inner]) => [name, inner.default]));

export type Decoded<Message extends Fields> = {
  readonly [Name in keyof Message]: Message[Name] extends Field<infer Out, unknown> ? Out : never;
};

type OptionalNames<Message extends Fields> = {
  [Name in keyof Message]: Message[Name] extends Field<unknown, unknown, true> ? Name : never;
}[keyof Message];
type InputOf<One> = One extends Field<unknown, infer In> ? In : never;

export type Encodable<Message extends Fields> = {
  readonly [Name in Exclude<keyof Message, OptionalNames<Message>>]: InputOf<Message[Name]>;
} & { readonly [Name in OptionalNames<Message>]?: InputOf<Message[Name]> | undefined };

/** One of Kafka's APIs, as this project serves it. */
export interface Api<Request extends Fields = Fields, Response extends Fields = Fields> {
  readonly key: number;
  /** The lowest and the highest version. */
  readonly versions: readonly [min: number, max: number];
  /** The first version with compact lengths and tagged fields. */
  readonly flexibleSince: number;
  readonly request: Request;
  readonly response: Response;
}

/** Keeps the types of both messages. */
export const api = <Request extends Fields, Response extends Fields>(
  definition: Api<Request, Response>,
): Api<Request, Response> => definition;
